/* Reading: bytes go straight into the frame that is under way and, behind it, into a buffer that
 * all connections of a thread share. Whole frames are sliced off there; what is left of the last
 * one is copied to a buffer of its own, which grows with the bytes that arrive. So a connection
 * that waits for the rest of a frame holds no more than about what it has sent.
 *
 * When the owner refuses a frame, the bytes from there on become the backlog, which is sliced
 * before anything else is read. The owner may refuse the frame for long, so backlogs are charged to
 * the memory budget, and reads become small while their account is exhausted. */
#include "net/conn_int.h"

#include "base/budget.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/spare.h"

#include <ctype.h>
#include <errno.h>
#include <sys/uio.h>

/* Room below which the thread's buffer is replaced. */
#define SHARED_MIN_BYTES (32 * 1024)
/* The buffer of a frame starts with this much room and doubles. */
#define FRAME_START_BYTES (16 * 1024)

static _Thread_local struct {
	struct buf *buf;
	size_t used;		/* bytes before belong to frames that were given out */
	unsigned conn_count;    /* of this thread: the last one frees the buffers */
} shared;

/* ---- Backlogs -------------------------------------------------------------------------------- */

static void backlog_free(struct buf *b)
{
	budget_release(BUDGET_WAITING, b->size);
	free(b);
}

static struct slice backlog_new(const uint8_t *data, size_t len)
{
	struct slice backlog = slice_copy(data, len);

	backlog.buf->release = backlog_free;
	budget_charge(BUDGET_WAITING, backlog.buf->size);
	return backlog;
}

/* ---- Life ------------------------------------------------------------------------------------ */

void conn_in_start(struct conn_impl *ci)
{
	(void)ci;
	if (shared.conn_count++ == 0)
		spares_add_user();
}

void conn_in_stop(struct conn_impl *ci)
{
	buf_unref(ci->frame);
	ci->frame = NULL;
	slice_unref(&ci->backlog);
	if (--shared.conn_count > 0)
		return;
	buf_unref(shared.buf);
	shared.buf = NULL;
	shared.used = 0;
	spares_remove_user();
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* Makes sure there is room to read into. */
static void shared_prepare(void)
{
	if (shared.buf && atomic_load(&shared.buf->ref_count) == 1)
		shared.used = 0;
	if (shared.buf && shared.buf->size - shared.used >= SHARED_MIN_BYTES)
		return;
	buf_unref(shared.buf);
	shared.buf = buf_new(CONN_READ_BYTES);
	shared.used = 0;
}

/* One read into the room of the frame under way, then into the shared buffer. */
static ssize_t conn_in_bytes(struct conn_impl *ci, struct iovec iov[2], struct err *err)
{
	struct iovec *at = iov[0].iov_len ? iov : iov + 1;
	ssize_t n;

	if (ci->tls)
		return tls_read(ci->tls, at->iov_base, at->iov_len, err);
	if (at == iov)
		n = readv(ci->fd, iov, 2);
	else
		n = recv(ci->fd, at->iov_base, at->iov_len, 0);
	if (n >= 0)
		return n;
	if (errno == EINTR || errno == EWOULDBLOCK)
		return -EAGAIN;
	return err_set(err, -errno, "%s", err_text(-errno));
}

/* Reads the size of a frame that starts in ci->head. */
static int conn_in_size(struct conn_impl *ci, const uint8_t *head, struct err *err)
{
	uint32_t size = be32(head);

	/* A TLS alert, or HTTP: no frame has such a size in practice. */
	if (memcmp(head, "HTTP", 4) == 0 || memcmp(head, "\x15\x03", 2) == 0)
		return err_set(err, E_MALFORMED, "the peer does not speak Kafka's protocol but %s",
			       head[0] == 'H' ? "HTTP"
					      : "TLS (see security.protocol)");
	if (size <= ci->conn->frame_bytes_max) {
		ci->frame_size = size;
		return 0;
	}
	if (memcmp(head, "\x16\x03", 2) == 0)
		return err_set(err, E_MALFORMED,
			       "TLS handshake on a connection without TLS (see security.protocol)");
	if (size > INT32_MAX)
		return err_set(err, E_MALFORMED, "frame of negative size");
	if (isprint(head[0]) && isprint(head[1]) && isprint(head[2]) && isprint(head[3]))
		return err_set(err, E_MALFORMED, "the peer does not speak Kafka's protocol: it "
			       "begins with '%.4s'", (const char *)head);
	return err_set(err, E_TOO_LARGE, "a frame of %u bytes exceeds the limit of %zu", size,
		       ci->conn->frame_bytes_max);
}

static void conn_in_give(struct conn_impl *ci, struct slice frame)
{
	ci->conn->ops->frame(ci->conn, frame);
}

/* The frame under way is complete. */
static void conn_in_finish(struct conn_impl *ci)
{
	struct buf *frame = ci->frame;

	assert(ci->frame_len == ci->frame_size);
	frame->release = spare_put;
	ci->frame = NULL;
	ci->head_len = 0;
	conn_in_give(ci, slice_of(frame, 0, ci->frame_size));
}

/* Room for more bytes of the frame under way. */
static struct iovec conn_in_room(struct conn_impl *ci)
{
	if (ci->head_len < 4)
		return (struct iovec){0};
	if (ci->frame_len == ci->frame->size) {
		size_t size = MIN(ci->frame_size, MAX(FRAME_START_BYTES, 2 * ci->frame->size));
		struct buf *spare = spare_take(ci->frame_size);

		if (spare) {
			memcpy(spare->data, ci->frame->data, ci->frame_len);
			buf_unref(ci->frame);
			ci->frame = spare;
		} else {
			ci->frame = buf_resize(ci->frame, size);
		}
	}
	return (struct iovec){ci->frame->data + ci->frame_len,
			      MIN(ci->frame->size, ci->frame_size) - ci->frame_len};
}

/* Keeps the start of a frame: its size and the bytes that are there. */
static void conn_in_keep(struct conn_impl *ci, const uint8_t *data, size_t len)
{
	size_t head_len = MIN(len, 4);

	memcpy(ci->head, data, head_len);
	ci->head_len = (unsigned)head_len;
	if (head_len < 4)
		return;
	ci->frame_len = len - 4;
	/* A large frame gets no room here, so that conn_in_room() looks for a spare buffer. */
	ci->frame = buf_new(ci->frame_size > SPARE_BYTES_MIN
				    ? ci->frame_len
				    : MIN(ci->frame_size, 2 * ci->frame_len));
	memcpy(ci->frame->data, data + 4, ci->frame_len);
}

/* Slices whole frames off `bytes`, which it takes: a part of the shared buffer, or the backlog. */
static int conn_in_slice(struct conn_impl *ci, struct slice bytes, struct err *err)
{
	const struct conn_ops *ops = ci->conn->ops;
	struct buf *buf = bytes.buf;
	const uint8_t *data = bytes.data;
	size_t len = bytes.len;
	bool is_shared = buf == shared.buf;
	int rc = 0;

	while (len >= 4) {
		size_t pos = (size_t)(data - buf->data), size;

		rc = conn_in_size(ci, data, err);
		if (rc < 0)
			break;
		size = ci->frame_size;
		if (ops->reserve && !ops->reserve(ci->conn, size)) {
			ci->backlog = is_shared ? backlog_new(data, len)
						: slice_of(buf_ref(buf), pos, len);
			conn_pause(ci->conn);
			len = 0;
			break;
		}
		if (len - 4 < size)
			break;
		if (size < CONN_COPY_BYTES) {
			conn_in_give(ci, slice_copy(data + 4, size));
		} else {
			/* Bytes behind it may be read over later, these not. */
			if (is_shared)
				shared.used = pos + 4 + size;
			conn_in_give(ci, slice_of(buf_ref(buf), pos + 4, size));
		}
		data += 4 + size;
		len -= 4 + size;
		if (ci->state == CONN_CLOSING)
			break;
	}
	if (rc == 0 && ci->state != CONN_CLOSING && len > 0)
		conn_in_keep(ci, data, len);
	buf_unref(buf);
	return rc;
}

/* What one read brought: `n` bytes, first into `room`, the rest into the shared buffer. */
static int conn_in_take(struct conn_impl *ci, size_t n, size_t room, struct err *err)
{
	size_t into_frame = MIN(n, room);
	size_t pos = shared.used, len = n - into_frame;

	ci->conn->bytes_in += n;
	if (room) {
		/* If the room was less than the frame, what follows is the frame's, too. */
		size_t part = MIN(len, ci->frame_size - ci->frame_len - into_frame);

		ci->frame_len += into_frame;
		if (part) {
			size_t need = ci->frame_len + part;

			ci->frame = buf_resize(ci->frame, MIN(ci->frame_size, 2 * need));
			memcpy(ci->frame->data + ci->frame_len, shared.buf->data + pos, part);
			ci->frame_len = need;
			pos += part;
			len -= part;
		}
		if (ci->frame_len == ci->frame_size)
			conn_in_finish(ci);
	} else if (ci->head_len > 0) {
		/* The read has left room for the first bytes of the size. */
		memcpy(shared.buf->data + pos, ci->head, ci->head_len);
		len += ci->head_len;
		ci->head_len = 0;
	}
	if (ci->state == CONN_CLOSING || len == 0)
		return 0;
	if (len == ci->conn->bytes_in && len >= 4 && ci->conn->ops->intercept &&
	    ci->conn->ops->intercept(ci->conn, shared.buf->data + pos, len))
		return 0;
	/* A callback may have closed other connections, but not this one: the buffer is still
	 * there. The reference is for one that ends the thread's last connection. */
	return conn_in_slice(ci, slice_of(buf_ref(shared.buf), pos, len), err);
}

/* Where a read puts what does not go into the `frame_room` bytes of the frame under way. */
static struct iovec conn_in_shared_room(struct conn_impl *ci, size_t frame_room)
{
	const struct conn_ops *ops = ci->conn->ops;
	size_t pos, len;

	shared_prepare();
	pos = shared.used + (frame_room ? 0 : ci->head_len);
	len = shared.buf->size - pos;
	/* What follows a large frame is the start of another, which would be copied. */
	if (frame_room && ci->frame_size > SPARE_BYTES_MIN)
		len = FRAME_START_BYTES;
	if ((ops->reserve && budget_room(BUDGET_WAITING) == 0) ||
	    (ops->is_short_of_memory && ops->is_short_of_memory(ci->conn)))
		len = CONN_COPY_BYTES;
	return (struct iovec){shared.buf->data + pos, len};
}

int conn_in_read(struct conn_impl *ci, struct err *err)
{
	size_t turn = 0;

	if (ci->backlog.buf) {
		struct slice backlog = ci->backlog;
		int rc;

		ci->backlog = SLICE_NULL;
		rc = conn_in_slice(ci, backlog, err);
		if (rc < 0 || ci->state == CONN_CLOSING)
			return rc;
	}
	while (turn < CONN_TURN_BYTES && !ci->is_paused) {
		struct iovec iov[2];
		ssize_t n;
		size_t asked;
		int rc;

		iov[0] = conn_in_room(ci);
		iov[1] = conn_in_shared_room(ci, iov[0].iov_len);
		asked = iov[0].iov_len + (ci->tls && iov[0].iov_len ? 0 : iov[1].iov_len);
		n = conn_in_bytes(ci, iov, err);
		if (n == -EAGAIN)
			return 0;
		if (n == 0 && ci->head_len == 0)
			return 1;
		if (n == 0)
			return err_set(err, -ECONNRESET, "closed by the peer inside a frame");
		if (n < 0)
			return (int)n;
		ci->conn->last_active_ms = ci->conn->last_received_ms = clock_mono_ms();
		turn += (size_t)n;
		rc = conn_in_take(ci, (size_t)n, iov[0].iov_len, err);
		if (rc < 0 || ci->state == CONN_CLOSING)
			return rc;
		/* The kernel had less than asked: no need to ask again (TLS gives one record). */
		if (!ci->is_paused && !ci->tls && (size_t)n < asked)
			return 0;
	}
	ci->want_read = true;
	if (!ci->is_paused)
		conn_next_turn(ci);
	return 0;
}
