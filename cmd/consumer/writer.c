#include "cmd/consumer/writer.h"

#include "base/os/fd.h"
#include "output/print.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define READER_POLL_MS 10
#define READER_PATIENCE_MS 200

static void writer_polled(uv_poll_t *handle, int status, int events);

/* Polls for writability while output is buffered, and for the exit of the reader. */
static void writer_rewatch(struct writer *w)
{
	int events = w->is_gone || w->is_half_closed || print_to_terminal() ? 0 : UV_DISCONNECT;

	if (print_held() > 0 && !w->is_gone)
		events |= UV_WRITABLE;
	if (!w->is_async || events == w->events)
		return;
	w->events = events;
	if (events)
		uv_poll_start(&w->poll, events, writer_polled);
	else
		uv_poll_stop(&w->poll);
}

void writer_push(struct writer *w)
{
	if (print_push() < 0)
		consumer_wake(w->consumer);
	writer_rewatch(w);
}

static bool stdout_closes_within(int timeout_ms)
{
	struct pollfd p = {.fd = STDOUT_FILENO};

	return poll(&p, 1, timeout_ms) > 0;
}

bool writer_reader_is_gone(void)
{
	return stdout_closes_within(0);
}

static bool stdout_is_pipe(void)
{
	struct stat st;

	return fstat(STDOUT_FILENO, &st) == 0 && S_ISFIFO(st.st_mode);
}

int writer_unread_bytes(void)
{
	int unread_bytes = 0;

	return stdout_is_pipe() && ioctl(STDOUT_FILENO, FIONREAD, &unread_bytes) == 0 ? unread_bytes
										      : 0;
}

void writer_await_reader(struct writer *w)
{
	if (!w->is_async || !stdout_is_pipe())
		return;
	for (int waited_ms = 0; waited_ms < READER_PATIENCE_MS; waited_ms += READER_POLL_MS) {
		/* First, so that a reader that has just taken the rest has time to exit. */
		const bool is_drained = writer_unread_bytes() == 0;

		w->is_gone = stdout_closes_within(READER_POLL_MS);
		if (w->is_gone || is_drained)
			break;
	}
}

/* UV_DISCONNECT is also reported for a socket whose peer only stopped sending and still reads, as
 * systemd's journal does. If that reader goes away later, the next write fails. */
static void writer_polled(uv_poll_t *handle, int status, int events)
{
	struct writer *w = handle->data;

	if (events & UV_DISCONNECT)
		w->is_half_closed = true;
	if (status < 0 || (events & UV_DISCONNECT && writer_reader_is_gone())) {
		w->is_gone = true;
		consumer_wake(w->consumer);
		writer_rewatch(w);
	} else {
		writer_push(w);
	}
}

/* O_NONBLOCK belongs to the open file description, which other processes may share, so stdout is
 * reopened. A regular file never blocks for long and cannot be polled. */
void writer_start(struct writer *w, struct client *client, struct consumer *consumer)
{
	struct stat st = {0};
	int fd, flags;

	*w = (struct writer){.client = client, .consumer = consumer};
	if (fstat(STDOUT_FILENO, &st) < 0 || S_ISREG(st.st_mode))
		return;
	/* Writes to it must fail, which they would not once it is reopened. */
	if ((fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) == O_RDONLY)
		return;
	fd = os_fd_reopen(STDOUT_FILENO, O_WRONLY | O_NONBLOCK | O_NOCTTY);
	if (fd < 0 && print_to_terminal())
		return;
	if (fd < 0)
		fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0); /* a socket, or no /proc */
	flags = fd < 0 ? 0 : fcntl(fd, F_GETFL);
	if (fd < 0 || uv_poll_init(client_loop(client), &w->poll, fd) < 0) {
		close(fd);
		return;
	}
	w->poll.data = w;
	w->fd = fd;
	w->flags = flags;
	w->is_async = true;
	print_async(fd);
	writer_rewatch(w);
	uv_unref((uv_handle_t *)&w->poll);
}

void writer_stop(struct writer *w)
{
	if (!w->is_async)
		return;
	print_async(-1);
	uv_close((uv_handle_t *)&w->poll, NULL);
	fcntl(w->fd, F_SETFL, w->flags);
	close(w->fd);
	w->is_async = false;
}

static bool writer_has_room(void *ctx)
{
	const struct writer *w = ctx;

	return print_held() <= w->held_max || print_failed() < 0 || w->is_gone;
}

int writer_wait(struct writer *w, size_t held_max, struct err *err)
{
	int rc = 0;

	if (!w->is_async)
		return 0;
	w->held_max = held_max;
	writer_push(w);
	if (!writer_has_room(w))
		rc = client_wait(w->client, writer_has_room, w, -1);
	return rc < 0 ? err_set(err, rc, "%s", err_text(rc)) : 0;
}
