/* The inventory of a compacted log: a file that lists its closed, flushed segments.
 *
 * Compaction leaves gaps between segments, so the offsets alone do not show that a segment was
 * removed or shortened while the broker was down.
 *
 * The file may omit segments, and may list some that retention has deleted. It is removed before
 * any other change to a closed segment, and is always created anew, so the order of names keeps it
 * true without a sync. One that fails its checksum is ignored.
 *
 *	for each segment:	int64 base offset, int64 size
 *	then:			uint32 CRC-32C of all that precedes it */
#include "base/buf.h"
#include "base/mem.h"
#include "log/log_int.h"
#include "wire/crc32c.h"

#include <errno.h>

#define ENTRY_BYTES 16
#define CRC_BYTES 4
#define FILE_BYTES_MAX ((size_t)64 * 1024 * 1024)

static char *inventory_path(const struct log *log)
{
	return xasprintf("%s/" LOG_INVENTORY_FILE, log->path);
}

int inventory_remove(struct log *log)
{
	struct env *env = log_env(log);
	char *path;
	int rc;

	if (!log->has_inventory)
		return 0;
	path = inventory_path(log);
	rc = env->ops->unlink(env, path);
	free(path);
	if (rc < 0 && rc != -ENOENT)
		return rc;
	log->has_inventory = false;
	log->inventory_limit = 0;
	return 0;
}

static int inventory_write(struct log *log, size_t count)
{
	struct env *env = log_env(log);
	char *path = inventory_path(log);
	int fd = env->ops->open(env, path, ENV_WRITE | ENV_CREATE), rc;
	size_t len = count * ENTRY_BYTES;
	uint8_t *data;

	free(path);
	if (fd < 0)
		return fd;
	log->has_inventory = true;
	data = xmalloc(len + CRC_BYTES);
	for (size_t i = 0; i < count; i++) {
		put_be64(data + i * ENTRY_BYTES, (uint64_t)log->segments[i]->base_offset);
		put_be64(data + i * ENTRY_BYTES + 8, (uint64_t)log->segments[i]->size_bytes);
	}
	put_be32(data + len, crc32c(data, len));
	rc = env_write(env, fd, data, len + CRC_BYTES, 0);
	env->ops->close(env, fd);
	free(data);
	return rc;
}

int inventory_update(struct log *log)
{
	size_t count = (size_t)MAX(log_segment_index(log, log->recovery_point), 0);
	bool is_compacted =
		log->config->cleanup_compact || log->cleaner_offset > log->segments[0]->base_offset;
	int64_t limit = is_compacted && count > 0 ? log->segments[count - 1]->base_offset + 1 : 0;
	int rc;

	if (limit == log->inventory_limit)
		return 0;
	rc = inventory_remove(log);
	if (rc < 0 || limit == 0)
		return rc;
	rc = inventory_write(log, count);
	if (rc == 0)
		log->inventory_limit = limit;
	return log_is_shortage(rc) ? 0 : rc;
}

/* Losses at either end of the log are detected by other means (loss.c). */
static void inventory_check_entry(struct log *log, int64_t base_offset, int64_t size_bytes)
{
	ssize_t index = log_segment_index(log, base_offset);
	struct segment *s = index >= 0 ? log->segments[index] : NULL;

	if (!s || s == log_active(log) || !log->options->is_replicated)
		return;
	if (s->base_offset == base_offset ? s->size_bytes < size_bytes : size_bytes > 0)
		s->precedes_loss = true;
}

static bool inventory_is_intact(const uint8_t *data, size_t len)
{
	return len % ENTRY_BYTES == CRC_BYTES &&
	       be32(data + len - CRC_BYTES) == crc32c(data, len - CRC_BYTES);
}

int inventory_check(struct log *log)
{
	char *path, *data;
	size_t len;
	int rc;

	if (!log->has_inventory)
		return 0;
	path = inventory_path(log);
	rc = env_read_file(log_env(log), path, FILE_BYTES_MAX, &data, &len);
	free(path);
	if (rc < 0)
		return log_is_shortage(rc) ? rc : 0;
	if (!inventory_is_intact((const uint8_t *)data, len))
		len = 0;
	for (size_t pos = 0; pos + ENTRY_BYTES <= len; pos += ENTRY_BYTES) {
		int64_t base_offset = (int64_t)be64(data + pos);

		inventory_check_entry(log, base_offset, (int64_t)be64(data + pos + 8));
		log->inventory_limit = base_offset + 1;
	}
	free(data);
	return 0;
}
