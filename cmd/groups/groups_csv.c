/* The CSV files of --reset-offsets: written by --export, read by --from-file. */
#include "cmd/groups/groups_int.h"

#include "base/mem.h"
#include "base/text_file.h"

#include <stdlib.h>
#include <string.h>

#define RESET_FILE_BYTES_MAX (64 * 1024 * 1024)
#define RESET_FILE_COLUMNS 4

/* Takes the next field from *text (RFC 4180): unquotes and terminates it in place, and counts its
 * newlines in *line. Returns whether the row has another field. */
static bool csv_field(char **text, unsigned *line)
{
	char *from = *text, *to = *text, end;

	if (*from == '"') {
		for (from++; *from && (*from != '"' || from[1] == '"'); from++) {
			from += *from == '"';
			*line += *from == '\n';
			*to++ = *from;
		}
		from += *from == '"';
	}
	for (; *from && *from != ',' && *from != '\n'; from++)
		if (*from != '\r' || (from[1] && from[1] != '\n'))
			*to++ = *from;
	end = *from;
	*to = '\0';
	*line += end == '\n';
	*text = from + (end != '\0');
	return end == ',';
}

/* Takes the next row from *text; returns how many columns it has. Surplus ones are not stored. */
static unsigned csv_split(char **text, unsigned *line, char *columns[RESET_FILE_COLUMNS])
{
	unsigned count = 0;

	do {
		if (count < RESET_FILE_COLUMNS)
			columns[count] = *text;
		count++;
	} while (csv_field(text, line));
	return count;
}

static int csv_row(char *const *columns, unsigned count, unsigned number, const char *path,
		   bool one_group, struct reset_row *out, struct err *err)
{
	char *end, *partition_end;
	unsigned at = count - 3;
	long partition;

	if (count < 3 || count > 4 || (count == 3 && !one_group))
		return err_set(
			err, E_USAGE, "%s:%u: %s", path, number,
			one_group ? "not topic,partition,offset or group,topic,partition,offset"
				  : "not group,topic,partition,offset");
	*out = (struct reset_row){.group = count == 4 ? str_of(columns[0]) : STR_NULL,
				  .topic = str_of(columns[at])};
	partition = strtol(columns[at + 1], &partition_end, 10);
	out->offset = strtoll(columns[at + 2], &end, 10);
	if (partition_end == columns[at + 1] || *partition_end || partition < 0 ||
	    partition > INT32_MAX || end == columns[at + 2] || *end)
		return err_set(err, E_USAGE, "%s:%u: partition or offset is no number", path,
			       number);
	out->partition = (int32_t)partition;
	return 0;
}

int reset_file_read(struct groups *g, bool one_group, struct reset_row **out, size_t *count,
		    struct err *err)
{
	const char *path = g->args->from_file;
	struct reset_row *rows = NULL;
	struct arena *a = g->arena;
	size_t len, cap = 0;
	unsigned line = 1;
	char *data, *text;
	int rc;

	*count = 0;
	rc = text_file_read(path, RESET_FILE_BYTES_MAX, &data, &len);
	if (rc < 0 && g->run->is_apache)
		return err_set(err, rc, "java.io.IOException: Unable to read file %s", path);
	if (rc < 0)
		return err_sys(err, rc, "%s", path);
	text = arena_strndup(a, data, len);
	free(data);
	while (rc == 0 && *text) {
		char *columns[RESET_FILE_COLUMNS];
		unsigned number = line, column_count = csv_split(&text, &line, columns);

		if (column_count == 1 && *columns[0] == '\0')
			continue;
		if (*count == cap)
			rows = grow_array(rows, *count, &cap, sizeof(*rows));
		rc = csv_row(columns, column_count, number, path, one_group, &rows[*count], err);
		*count += rc == 0;
	}
	*out = arena_memdup(a, rows, *count * sizeof(*rows));
	free(rows);
	return rc;
}
