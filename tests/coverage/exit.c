/* Linked into coverage builds with --wrap=_exit: gcov writes its counts only in exit(). */

/* NOLINTBEGIN(bugprone-reserved-identifier): gcov and the linker determine these names. */
void __gcov_dump(void);
_Noreturn void __real__exit(int status);
_Noreturn void __wrap__exit(int status);

void __wrap__exit(int status)
{
	__gcov_dump();
	__real__exit(status);
}
/* NOLINTEND(bugprone-reserved-identifier) */
