/* Linked into builds with the thread sanitizer. libuv closes descriptors with syscall(), which the
 * sanitizer does not intercept, so it reports a race when another thread gets the same number. */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

static long (*libc_syscall)(long number, ...);

/* Not on first use: dlsym() is unsafe between fork() and exec(). */
__attribute__((constructor)) static void find_libc_syscall(void)
{
	libc_syscall = dlsym(RTLD_NEXT, "syscall");
}

long syscall(long number, ...)
{
	long arg[6];
	va_list args;

	va_start(args, number);
	for (int i = 0; i < 6; i++)
		arg[i] = va_arg(args, long);
	va_end(args);
	if (number == SYS_close)
		return close((int)arg[0]);
	return libc_syscall(number, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
}
