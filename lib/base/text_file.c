#include "text_file.h"

#include "err.h"
#include "limits.h"
#include "mem.h"

#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES_FIRST 65536

/* A regular file is read by position: outside Linux, /dev/fd/N shares its position with every
 * process that has the descriptor. */
static int read_all(int fd, size_t max, char **data, size_t *len)
{
	struct stat file;
	bool is_positional = fd != STDIN_FILENO && fstat(fd, &file) == 0 && S_ISREG(file.st_mode) &&
			     file.st_size > 0;
	size_t cap = 0;
	ssize_t n;

	*data = NULL;
	*len = 0;
	do {
		if (*len == cap) {
			cap = MIN(MAX(cap * 2, (size_t)READ_BYTES_FIRST), max + 1);
			*data = xrealloc(*data, cap + 1);
		}
		if (is_positional)
			n = pread(fd, *data + *len, cap - *len, (off_t)*len);
		else
			n = read(fd, *data + *len, cap - *len);
		if (n < 0)
			return -errno;
		*len += (size_t)n;
		if (*len > max)
			return E_TOO_LARGE;
	} while (n != 0);
	(*data)[*len] = '\0';
	return 0;
}

static int from_utf16(char **text, size_t *len)
{
	iconv_t converter = iconv_open("UTF-8", "UTF-16");
	size_t in_left = *len, out_left = *len * 3 / 2;
	char *out = xmalloc(out_left + 1), *in_at = *text, *out_at = out;
	int rc = 0;

	if (converter == (iconv_t)-1 ||
	    iconv(converter, &in_at, &in_left, &out_at, &out_left) == (size_t)-1)
		rc = E_MALFORMED;
	if (converter != (iconv_t)-1)
		iconv_close(converter);
	*out_at = '\0';
	free(*text);
	*text = out;
	*len = (size_t)(out_at - out);
	return rc;
}

static int to_utf8(char **text, size_t *len)
{
	static const char mark[] = "\xef\xbb\xbf";
	const char *at = *text;

	if (*len >= 2 && (memcmp(at, "\xff\xfe", 2) == 0 || memcmp(at, "\xfe\xff", 2) == 0))
		return from_utf16(text, len);
	if (*len >= strlen(mark) && memcmp(at, mark, strlen(mark)) == 0) {
		*len -= strlen(mark);
		memmove(*text, at + strlen(mark), *len + 1);
	}
	return 0;
}

int text_file_read(const char *path, size_t max, char **text, size_t *len)
{
	bool is_stdin = strcmp(path, "-") == 0;
	int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
	int rc;

	if (fd < 0)
		return -errno;
	rc = read_all(fd, max, text, len);
	if (!is_stdin)
		close(fd);
	if (rc == 0)
		rc = to_utf8(text, len);
	if (rc < 0)
		free(*text);
	return rc;
}
