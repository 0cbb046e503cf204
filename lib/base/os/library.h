/* File names of shared libraries. The sources name a library by its ELF soname. */
#ifndef KAVKA_BASE_OS_LIBRARY_H
#define KAVKA_BASE_OS_LIBRARY_H

#define OS_LIBRARY_NAME_BYTES 64

/* The name on this system: `soname` itself, or what os_library_dylib_name() returns. */
const char *os_library_name(const char *soname, char name[OS_LIBRARY_NAME_BYTES]);
/* The name on macOS, which may be written to `name`: libcurl.4.dylib for libcurl.so.4. */
const char *os_library_dylib_name(const char *soname, char name[OS_LIBRARY_NAME_BYTES]);

#endif
