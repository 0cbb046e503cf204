/* --pipe: the records of each transaction go through a shell command, which is run once for them.
 * So it is known which of its lines belong to them, also if it holds lines back until its input
 * ends. Meanwhile the loop runs: the group hears of us however long the command takes. */
#include "cmd/copy/copy_int.h"

#include "base/mem.h"
#include "base/memory_file.h"
#include "format/line_reader.h"
#include "output/print.h"

#include <errno.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

struct pipe_run {
	uv_process_t process;
	uv_pipe_t from;
	struct out output;
	char chunk[64 * 1024];
	unsigned open_count; /* handles that libuv still has */
	int64_t status;
	int signal;
};

int piping_add(struct copying *c, const struct record_view *v, struct err *err)
{
	int rc;

	print_capture(&c->input, NULL);
	rc = formatter_print(c->options.formatter, v, err);
	print_capture(NULL, NULL);
	return rc;
}

/* ---- The command ----------------------------------------------------------------------------- */

static void handle_closed(uv_handle_t *handle)
{
	struct pipe_run *p = handle->data;

	p->open_count--;
}

static void process_ended(uv_process_t *process, int64_t status, int signal)
{
	struct pipe_run *p = process->data;

	p->status = status;
	p->signal = signal;
	uv_close((uv_handle_t *)process, handle_closed);
}

static void output_room(uv_handle_t *handle, size_t wanted UNUSED, uv_buf_t *buf)
{
	struct pipe_run *p = handle->data;

	*buf = uv_buf_init(p->chunk, sizeof(p->chunk));
}

static void output_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *buf)
{
	struct pipe_run *p = stream->data;

	if (len > 0)
		out_bytes(&p->output, buf->base, (size_t)len);
	else if (len < 0)
		uv_close((uv_handle_t *)stream, handle_closed);
}

static bool pipe_is_done(void *ctx)
{
	const struct pipe_run *p = ctx;

	return p->open_count == 0;
}

/* Does not wait for the command's children: they end when they write to the closed pipe. */
static void command_abandon(struct pipe_run *p)
{
	if (!uv_is_closing((uv_handle_t *)&p->process))
		uv_process_kill(&p->process, SIGKILL);
	if (!uv_is_closing((uv_handle_t *)&p->from))
		uv_close((uv_handle_t *)&p->from, handle_closed);
}

static int command_run(struct copying *c, struct pipe_run *p, struct err *err)
{
	char *argv[] = {(char *)"sh", (char *)"-c", (char *)(uintptr_t)c->options.pipe, NULL};
	uv_loop_t *loop = client_loop(c->source.client);
	int input = memory_file(c->input.data, c->input.len), rc;
	bool is_abandoned = false;
	uv_stdio_container_t stdio[] = {
		{.flags = UV_INHERIT_FD, .data.fd = input},
		{.flags = UV_CREATE_PIPE | UV_WRITABLE_PIPE,
		 .data.stream = (uv_stream_t *)&p->from},
		{.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO},
	};
	const uv_process_options_t options = {
		.file = "/bin/sh",
		.args = argv,
		.stdio = stdio,
		.stdio_count = 3,
		.exit_cb = process_ended,
	};

	if (input < 0)
		return err_set(err, -errno, "--pipe: %s", strerror(errno));
	uv_pipe_init(loop, &p->from, 0);
	p->process.data = p->from.data = p;
	p->open_count = 2;
	rc = uv_spawn(loop, &p->process, &options);
	close(input);
	if (rc < 0) {
		uv_close((uv_handle_t *)&p->process, handle_closed);
		uv_close((uv_handle_t *)&p->from, handle_closed);
	} else {
		uv_read_start((uv_stream_t *)&p->from, output_room, output_read);
	}
	while (!pipe_is_done(p)) {
		if (client_wait(c->source.client, pipe_is_done, p, -1) == E_INTERRUPTED) {
			command_abandon(p);
			is_abandoned = true;
		}
	}
	if (is_abandoned)
		return E_INTERRUPTED;
	return rc < 0 ? err_set(err, rc, "--pipe: %s", uv_strerror(rc)) : 0;
}

/* ---- What it printed ------------------------------------------------------------------------- */

static int send_line(struct copying *c, struct str to, struct str line, struct err *err)
{
	struct line_record record = {.partition = -1, .timestamp = -1};
	int rc = 0;

	if (c->options.is_pipe_json)
		rc = json_reader_parse(&c->json, line, &record, err);
	else
		record.value = (struct slice){.data = (const uint8_t *)line.data, .len = line.len};
	if (rc < 0 && line_is_blank(line))
		return 0;
	if (rc < 0)
		return err_add(err, rc, "--pipe: a line that it printed");
	return copying_send(c,
			    &(struct producer_record){
				    .topic = to,
				    .partition = -1,
				    .timestamp = record.timestamp,
				    .key = record.key,
				    .value = record.value,
				    .headers = record.headers,
				    .header_count = record.header_count,
			    },
			    err);
}

static int send_lines(struct copying *c, const struct out *output, struct err *err)
{
	const char *at = (const char *)output->data, *end = at + output->len;
	struct str to = c->dirty[0]->topic->target->name;
	int rc = 0;

	while (rc == 0 && at < end) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));
		const char *line_end = newline ? newline : end;

		rc = send_line(c, to, (struct str){at, (size_t)(line_end - at)}, err);
		at = line_end + 1;
	}
	return rc;
}

int piping_run(struct copying *c, struct err *err)
{
	struct pipe_run *p;
	int rc;

	if (c->input.len == 0)
		return 0;
	p = xcalloc(1, sizeof(*p));
	out_init(&p->output, SIZE_MAX / 2);
	rc = command_run(c, p, err);
	if (rc == 0 && p->signal)
		rc = err_set(err, E_INVALID, "--pipe: the command was ended by signal %d",
			     p->signal);
	else if (rc == 0 && p->status != 0)
		rc = err_set(err, E_INVALID, "--pipe: the command failed with exit status %d",
			     (int)p->status);
	if (rc == 0)
		rc = send_lines(c, &p->output, err);
	out_reset(&c->input);
	out_fini(&p->output);
	free(p);
	return rc;
}
