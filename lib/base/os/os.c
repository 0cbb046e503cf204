#include "base/os/os_int.h"

#include <stdio.h>
#include <unistd.h>

bool os_is_linux(void)
{
#ifdef OS_LINUX
	return true;
#else
	return false;
#endif
}

bool os_has_proc(void)
{
	return os_is_linux() && access("/proc/self/fd", F_OK) == 0;
}

const char *os_boot_id(char id[OS_BOOT_ID_MAX])
{
	FILE *file = os_is_linux() ? fopen("/proc/sys/kernel/random/boot_id", "re") : NULL;

	if (!file || !fgets(id, OS_BOOT_ID_MAX, file))
		id[0] = '\0';
	if (file)
		fclose(file);
	return id;
}
