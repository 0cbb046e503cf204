#include "base/file_version.h"

#include "base/os/file.h"

#include <sys/stat.h>

bool file_version_read(const char *path, struct file_version *out)
{
	struct stat file;

	*out = (struct file_version){0};
	if (!path || stat(path, &file) < 0 || !(S_ISREG(file.st_mode) || S_ISDIR(file.st_mode)))
		return false;
	out->device = (int64_t)file.st_dev;
	out->inode = (int64_t)file.st_ino;
	out->size_bytes = file.st_size;
	out->mtime_ms = os_file_mtime_ms(&file);
	out->ctime_ms = os_file_ctime_ms(&file);
	return true;
}
