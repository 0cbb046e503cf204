#include "base/os/os_int.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define RANDOM_DIR "/proc/sys/kernel/random"
#define BOOT_ID_PATH RANDOM_DIR "/boot_id"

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

/* LXC and systemd-nspawn mount a file with a new id over the kernel's at each start of a
 * container, although the machine has not rebooted. */
static bool os_has_kernel_boot_id(void)
{
	struct stat dir, file;

	return os_is_linux() && stat(RANDOM_DIR, &dir) == 0 && stat(BOOT_ID_PATH, &file) == 0 &&
	       file.st_dev == dir.st_dev;
}

const char *os_boot_id(char id[OS_BOOT_ID_MAX])
{
	FILE *file = os_has_kernel_boot_id() ? fopen(BOOT_ID_PATH, "re") : NULL;

	if (!file || !fgets(id, OS_BOOT_ID_MAX, file))
		id[0] = '\0';
	if (file)
		fclose(file);
	return id;
}
