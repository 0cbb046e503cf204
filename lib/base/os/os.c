#include "base/os/os_int.h"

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
