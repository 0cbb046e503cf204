/* If these fail, a resource shortage in the metadata log terminates the broker, or a damaged byte
 * there silently removes committed records. */
#include "raft/raft.h"
#include "wire/codec.h"

#include "base/blocking.h"
#include "base/mem.h"
#include "base/say.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define RECORDS 8
#define SHORTAGE_CALLS 3

/* Node 1 is the only voter; node 2 is a broker that fetches from it. */
struct node {
	struct env env;
	int32_t id;
	char dir[64];
	struct raft *raft;
	bool is_dead; /* nothing more is written */
};

static struct world {
	struct env_ops ops;
	int64_t now_us;
	int32_t segment_bytes;
	struct node voter, broker;
	/* Calls are counted down; the last SHORTAGE_CALLS fail. */
	int calls_left, shortage_rc;
	bool is_dir_unopenable;
	struct arena arena;
	struct raft_inbound request;
	uint64_t request_id;
	bool is_sent;
	const void *response;
	int32_t link_bytes_max; /* the response to a larger Fetch is too late; 0: no limit */
	int32_t fetch_bytes;    /* of the last Fetch */
} w;

static bool is_short(void)
{
	return w.calls_left > 0 && w.calls_left-- <= SHORTAGE_CALLS;
}

static int world_open(struct env *env, const char *path, unsigned flags)
{
	if (((struct node *)env->impl)->is_dead)
		return -EIO;
	if ((w.shortage_rc == -EMFILE || (flags & ENV_CREATE)) && is_short())
		return w.shortage_rc;
	return env_posix_ops.open(env, path, flags);
}

static ssize_t world_pwrite(struct env *env, int fd, const void *data, size_t len, int64_t pos)
{
	if (w.shortage_rc == -ENOSPC && is_short())
		return -ENOSPC;
	return env_posix_ops.pwrite(env, fd, data, len, pos);
}

static int world_fsync(struct env *env UNUSED, int fd UNUSED)
{
	return 0;
}

static int world_fsync_dir(struct env *env UNUSED, const char *path UNUSED)
{
	return w.is_dir_unopenable || (w.shortage_rc == -EMFILE && is_short()) ? -EMFILE : 0;
}

static int64_t world_mono_us(struct env *env UNUSED)
{
	return w.now_us;
}

static int64_t world_wall_ms(struct env *env UNUSED)
{
	return w.now_us / 1000;
}

static void world_random(struct env *env UNUSED, void *data, size_t len)
{
	memset(data, 0x5a, len);
}

static void world_wake(void *ctx UNUSED)
{
}

static void world_answer(struct raft_inbound *in, const void *response)
{
	w.response = message_copy(api_by_key((int)in->api)->response, &w.arena, response);
}

static void world_send(void *ctx UNUSED, const struct raft_request *request)
{
	if (w.request.body && !w.is_sent && !w.response)
		raft_forget(w.voter.raft, &w.request);
	w.request = (struct raft_inbound){
		.api = request->api,
		.body = message_copy(api_by_key((int)request->api)->request, &w.arena,
				     request->body),
		.listener = STR_LIT("CONTROLLER"),
		.arena = &w.arena,
		.answer = world_answer,
	};
	if (request->api == API_FETCH)
		w.fetch_bytes = ((const struct fetch_request *)request->body)->max_bytes;
	w.request_id = request->id;
	w.is_sent = true;
	w.response = NULL;
}

static int node_open(struct node *n)
{
	static const struct quorum_voter voter = {1, "localhost", 9093};
	static const struct image_endpoint endpoint = {STR_LIT("CONTROLLER"), STR_LIT("localhost"),
						       9093, 0};
	struct raft_options options = {
		.env = &n->env,
		.metadata_dir = n->dir,
		.node_id = n->id,
		.voters = &voter,
		.voter_count = 1,
		.listener = STR_LIT("CONTROLLER"),
		.endpoints = &endpoint,
		.endpoint_count = n == &w.voter,
		.election_timeout_ms = 1000,
		.fetch_timeout_ms = 2000,
		.request_timeout_ms = 2000,
		.retry_backoff_ms = 20,
		.fetch_max_bytes = 1 << 20,
		.fetch_snapshot_max_bytes = 1 << 20,
		.segment_bytes = w.segment_bytes,
		.segment_ms = 1 << 30,
		.retention_bytes = -1,
		.retention_ms = -1,
		.wake = world_wake,
		.send = world_send,
	};
	struct err err = {0};

	n->is_dead = false;
	return raft_open(&n->raft, &options, &err);
}

static void node_init(struct node *n, int32_t id)
{
	*n = (struct node){.env = {&w.ops, n}, .id = id, .dir = "/tmp/kavka-test-XXXXXX"};
	assert_non_null(mkdtemp(n->dir));
	assert_int_equal(node_open(n), 0);
}

static void node_close(struct node *n)
{
	raft_close(n->raft);
	n->raft = NULL;
}

static void node_flip_file(const struct node *n, const char *name, off_t pos, int whence)
{
	char path[192];
	uint8_t byte;
	int fd;

	snprintf(path, sizeof(path), "%s/" METADATA_TOPIC "-0/%s", n->dir, name);
	fd = open(path, O_RDWR);
	pos = lseek(fd, pos, whence);
	assert_int_equal(pread(fd, &byte, 1, pos), 1);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, pos), 1);
	close(fd);
}

static void node_flip(const struct node *n, off_t pos, int whence)
{
	node_flip_file(n, "00000000000000000000.log", pos, whence);
}

static off_t node_file_size(const struct node *n, const char *name)
{
	char path[192];
	struct stat st;

	snprintf(path, sizeof(path), "%s/" METADATA_TOPIC "-0/%s", n->dir, name);
	assert_int_equal(stat(path, &st), 0);
	return st.st_size;
}

/* Raft learns of it at the next start. */
static void node_write_snapshot(struct node *n, struct snapshot_id id)
{
	struct snapshot_header header = {.now_ms = 1};
	const struct image *image = image_empty();

	assert_int_equal(snapshot_write_image(&n->env, raft_dir(n->raft), id, &header, image, NULL),
			 0);
	image_unref(image);
}

static void world_begin(int32_t segment_bytes)
{
	w = (struct world){.ops = env_posix_ops, .now_us = 1000000, .segment_bytes = segment_bytes};
	w.ops.open = world_open;
	w.ops.pwrite = world_pwrite;
	w.ops.fsync = world_fsync;
	w.ops.fsync_dir = world_fsync_dir;
	w.ops.mono_us = world_mono_us;
	w.ops.random = world_random;
	arena_init(&w.arena);
	node_init(&w.voter, 1);
	node_init(&w.broker, 2);
}

static void world_stop(void)
{
	node_close(&w.voter);
	node_close(&w.broker);
	w.request.body = w.response = NULL;
	w.is_sent = false;
}

static void world_end(void)
{
	char command[192];

	world_stop();
	arena_fini(&w.arena);
	snprintf(command, sizeof(command), "rm -rf '%s' '%s'", w.voter.dir, w.broker.dir);
	assert_int_equal(system(command), 0);
}

static void node_step(struct node *n)
{
	struct slice bytes;
	struct err err = {0};
	int rc = raft_tick(n->raft, &err);

	if ((rc < 0 && !log_is_shortage(rc)) ||
	    raft_read(n->raft, raft_log_start(n->raft), 100, &bytes, &err) < 0)
		fail_msg("%s", err.text);
	slice_unref(&bytes);
	raft_flush(n->raft);
}

static void world_step(void)
{
	w.now_us += 100000;
	node_step(&w.voter);
	node_step(&w.broker);
	if (w.is_sent) {
		w.is_sent = false;
		raft_receive(w.voter.raft, &w.request);
	}
	if (w.response && (w.link_bytes_max == 0 || w.fetch_bytes <= w.link_bytes_max)) {
		const void *response = w.response;

		w.request.body = w.response = NULL;
		raft_responded(w.broker.raft, w.request_id, response, 0);
	}
}

static bool try_append(void)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct slice value = {.data = (const uint8_t *)"\1\24\0\0", .len = 4};
	struct batch_builder batch;
	struct err err = {0};
	int64_t last_offset;

	if (raft_role(w.voter.raft) != RAFT_LEADER)
		return false;
	batch_builder_init(&batch, &options);
	assert_int_equal(batch_builder_add(&batch, 5, SLICE_NULL, value, NULL, 0), 0);
	return raft_append(w.voter.raft, &batch, &last_offset, &err) == 0;
}

/* Appends records, until the broker has them as committed. Returns the log end. */
static int64_t replicate(int count)
{
	for (int step = 0; step < 1000; step++) {
		world_step();
		if (count > 0)
			count -= try_append();
		else if (raft_high_watermark(w.broker.raft) == raft_log_end(w.voter.raft))
			break;
	}
	assert_int_equal(count, 0);
	assert_int_equal(raft_high_watermark(w.broker.raft), raft_log_end(w.voter.raft));
	return raft_log_end(w.voter.raft);
}

static void test_the_fetch_size_adapts_to_a_slow_link(void **state UNUSED)
{
	world_begin(1 << 20);
	replicate(1);
	w.link_bytes_max = 100000;
	replicate(2);
	w.link_bytes_max = 0;
	replicate(20);
	assert_int_equal(w.fetch_bytes, 1 << 20);
	world_end();
}

/* From the election on, with rolls: a shortage begins at each call in turn. */
static void test_a_shortage_passes(void **state UNUSED)
{
	static const int shortages[] = {-ENOSPC, -EMFILE};

	for (size_t i = 0; i < ARRAY_LEN(shortages); i++) {
		for (int n = 0, is_reached = true; is_reached; n++) {
			world_begin(300);
			w.shortage_rc = shortages[i];
			w.calls_left = n + SHORTAGE_CALLS;
			assert_int_equal(replicate(4), 1 + 4);
			is_reached = w.calls_left < SHORTAGE_CALLS;
			world_end();
		}
	}
}

/* Runs in the directory of the metadata log. */
static void node_shell(const struct node *n, const char *script)
{
	char *command = xasprintf("cd '%s'/*-0 && %s", n->dir, script);

	assert_int_equal(system(command), 0);
	free(command);
}

/* The voter starts again with an empty log, in a later epoch: the broker's log has diverged. With a
 * snapshot, the voter's log does not reach back to where they agree. The broker stays closed. */
static void diverge(struct snapshot_id snapshot)
{
	replicate(4);
	world_step();
	if (snapshot.end_offset > 0)
		node_write_snapshot(&w.voter, snapshot);
	world_stop();
	node_shell(&w.voter, "rm *.log *index *.snapshot leader-*");
	assert_int_equal(node_open(&w.voter), 0);
}

static void expect_refusal(const char *reason)
{
	int64_t end = raft_log_end(w.broker.raft);
	struct err err = {0};

	for (int step = 0; step < 100 && raft_failed(w.broker.raft, &err) == 0; step++)
		world_step();
	assert_int_equal(err.code, E_CORRUPT);
	assert_non_null(strstr(err.text, reason));
	assert_int_equal(raft_log_end(w.broker.raft), end);
	world_stop();
	assert_int_equal(node_open(&w.voter), 0);
}

/* The node was down while the other history began. */
static void test_committed_records_survive_restarts(void **state UNUSED)
{
	for (int has_snapshot = 0; has_snapshot < 2; has_snapshot++) {
		world_begin(1 << 20);
		diverge(has_snapshot ? (struct snapshot_id){3, 2} : SNAPSHOT_NONE);
		for (int start = 0; start < 2; start++) {
			assert_int_equal(node_open(&w.broker), 0);
			assert_int_equal(raft_log_end(w.broker.raft), 5);
			expect_refusal(has_snapshot ? "contradicts" : "truncating 5 committed");
			assert_int_equal(node_open(&w.broker), E_CORRUPT);
			node_shell(&w.broker, "rm truncation-refused");
		}
		node_shell(&w.broker, "rm -r \"$PWD\"");
		assert_int_equal(node_open(&w.broker), 0);
		replicate(1);
		world_end();
	}
}

static void test_a_snapshot_proves_its_records_committed(void **state UNUSED)
{
	world_begin(1 << 20);
	node_write_snapshot(&w.broker, (struct snapshot_id){3, 1});
	diverge(SNAPSHOT_NONE);
	node_shell(&w.broker, "rm committed-offset");
	assert_int_equal(node_open(&w.broker), 0);
	expect_refusal("truncating 3 committed");
	world_end();
}

static void voter_restart(void)
{
	node_close(&w.voter);
	w.now_us += 1000;
	assert_int_equal(node_open(&w.voter), 0);
	assert_int_equal(raft_tick(w.voter.raft, &(struct err){0}), 0);
	assert_int_equal(raft_role(w.voter.raft), RAFT_LEADER);
}

/* While the broker is closed, the voter goes on and replaces its whole log by a snapshot. */
static void voter_advance(int epoch_count)
{
	struct snapshot_header header = {.now_ms = 1};
	const struct image *image = image_empty();

	for (int i = 0; i < epoch_count; i++)
		voter_restart();
	for (int i = 0; i < RECORDS; i++)
		assert_true(try_append());
	struct raft *r = w.voter.raft;
	struct snapshot_id id = {raft_log_end(r), raft_epoch(r)};

	header.lineage = raft_lineage(r, id.end_offset, &w.arena);
	assert_int_equal(snapshot_write_image(&w.voter.env, raft_dir(r), id, &header, image, NULL),
			 0);
	image_unref(image);
	node_close(&w.voter);
	node_shell(&w.voter, "rm *.log *index *.snapshot leader-*");
	voter_restart();
}

/* The broker's last record is in the backup's last epoch, or in one whose number is used again.
 * After an upgrade, it is also in a snapshot without a lineage. */
static void test_a_snapshot_of_a_restored_voter_is_refused(void **state UNUSED)
{
	enum { SAME_EPOCH, REUSED_EPOCH, UPGRADED };

	for (int kind = SAME_EPOCH; kind <= UPGRADED; kind++) {
		world_begin(1 << 20);
		w.ops.wall_ms = world_wall_ms;
		replicate(1);
		node_shell(&w.voter, "cp -r . ../backup");
		if (kind != SAME_EPOCH) {
			world_stop();
			voter_restart();
			assert_int_equal(node_open(&w.broker), 0);
		}
		replicate(1);
		world_step();
		if (kind == UPGRADED)
			node_write_snapshot(&w.broker,
					    (struct snapshot_id){raft_log_end(w.broker.raft), 2});
		world_stop();
		node_shell(&w.voter, "rm * && cp ../backup/* .");
		voter_advance(1);
		assert_int_equal(node_open(&w.broker), 0);
		expect_refusal("another history");
		world_end();
	}
}

static void test_a_snapshot_is_verified_as_far_as_its_lineage_reaches(void **state UNUSED)
{
	enum { LINEAGE, LOG_ONLY, NEITHER };

	for (int kind = LINEAGE; kind <= NEITHER; kind++) {
		world_begin(1 << 20);
		replicate(2);
		world_step();
		if (kind != LINEAGE)
			node_write_snapshot(&w.voter, (struct snapshot_id){3, 1});
		world_stop();
		if (kind == NEITHER)
			node_shell(&w.voter, "rm *.log *index *.snapshot leader-*");
		voter_advance(2);
		voter_advance(2);
		assert_int_equal(node_open(&w.broker), 0);
		replicate(1);
		int64_t start = raft_log_start(w.broker.raft);

		assert_true(start > 0);
		assert_int_equal(raft_unverified_end(w.broker.raft), kind == NEITHER ? start : 0);
		node_shell(&w.broker, kind == NEITHER ? "test -s ../*.3-1-stray.log"
						      : "test ! -e ../*-stray.log");
		world_end();
	}
}

static void test_the_committed_offset_of_another_log_is_ignored(void **state UNUSED)
{
	world_begin(1 << 20);
	diverge(SNAPSHOT_NONE);
	node_shell(&w.broker, "printf '%019d %010d\\n' 5 0 >committed-offset");
	assert_int_equal(node_open(&w.broker), 0);
	replicate(1);
	world_end();
}

static void test_a_shortage_during_a_truncation_passes(void **state UNUSED)
{
	for (int i = 0; i < 4; i++) {
		for (int n = 0, is_reached = true; is_reached; n++) {
			int64_t end;

			world_begin(300);
			diverge(i / 2 ? (struct snapshot_id){20, 2} : SNAPSHOT_NONE);
			if (i / 2 == 0)
				node_shell(&w.broker, "rm committed-offset");
			assert_int_equal(node_open(&w.broker), 0);
			w.shortage_rc = i % 2 ? -ENOSPC : -EMFILE;
			w.calls_left = n + SHORTAGE_CALLS;
			end = replicate(1);
			assert_int_equal(raft_log_end(w.broker.raft), end);
			if (i / 2)
				node_shell(&w.broker, "test -s ../*-stray.log");
			is_reached = w.calls_left < SHORTAGE_CALLS;
			world_end();
		}
	}
}

/* The log is flushed to its end when it rolls, so only the new segment's name is at risk. */
static void test_nothing_is_committed_in_a_segment_whose_name_is_not_durable(void **state UNUSED)
{
	for (int is_shard = 0; is_shard < 2; is_shard++) {
		int64_t end;

		world_begin(1);
		end = replicate(1);
		blocking_allow(!is_shard);
		w.is_dir_unopenable = true;
		assert_true(try_append());
		for (int step = 0; step < 5; step++)
			world_step();
		blocking_allow(true);
		assert_int_equal(raft_high_watermark(w.voter.raft), end);
		w.is_dir_unopenable = false;
		assert_int_equal(replicate(0), end + 1);
		world_end();
	}
}

/* As after a crash between the download of a snapshot and the truncation. */
static void test_a_snapshot_of_a_later_epoch_replaces_a_longer_log(void **state UNUSED)
{
	world_begin(1 << 20);
	replicate(RECORDS);
	node_write_snapshot(&w.broker, (struct snapshot_id){3, 2});
	node_close(&w.broker);
	assert_int_equal(node_open(&w.broker), 0);
	assert_int_equal(raft_log_start(w.broker.raft), 3);
	assert_int_equal(raft_log_end(w.broker.raft), 3);
	world_end();
}

/* The voter refuses to start, or it has its whole log and an epoch that is not older. */
static void test_every_byte_of_the_files_beside_the_log(void **state UNUSED)
{
	char snapshot[SNAPSHOT_NAME_MAX];
	const char *names[] = {"quorum-state", "leader-epoch-checkpoint", snapshot};
	struct snapshot_id id = {3, 1};
	int64_t end;

	world_begin(1 << 20);
	end = replicate(RECORDS);
	node_write_snapshot(&w.voter, id);
	snapshot_name(id, snapshot);
	world_stop();
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		for (off_t pos = 0; pos < node_file_size(&w.voter, names[i]); pos++) {
			char *path = xasprintf("%s/" METADATA_TOPIC "-0/%s", w.voter.dir, names[i]);
			char *intact;
			size_t len;
			int rc;

			assert_int_equal(env_read_file(&w.voter.env, path, 4096, &intact, &len), 0);
			node_flip_file(&w.voter, names[i], pos, SEEK_SET);
			rc = node_open(&w.voter);
			if (rc == 0) {
				assert_int_equal(raft_log_end(w.voter.raft), end);
				assert_true(raft_epoch(w.voter.raft) >= 1);
				node_close(&w.voter);
			} else if (rc != E_CORRUPT) {
				assert_int_equal(rc, E_MALFORMED);
			}
			assert_int_equal(env_write_file(&w.voter.env, path, intact, len), 0);
			free(intact);
			free(path);
		}
	}
	world_end();
}

/* Read as version 0, it would lose the directory id of the vote. */
static void test_quorum_state_needs_its_version(void **state UNUSED)
{
	world_begin(1 << 20);
	replicate(1);
	world_stop();
	node_flip_file(&w.voter, "quorum-state", -6, SEEK_END);
	assert_int_equal(node_open(&w.voter), E_MALFORMED);
	world_end();
}

static void test_a_broker_fetches_damaged_records_again(void **state UNUSED)
{
	world_begin(1 << 20);
	replicate(RECORDS);
	world_stop();
	node_flip(&w.broker, -100, SEEK_END);
	assert_int_equal(node_open(&w.voter), 0);
	assert_int_equal(node_open(&w.broker), 0);
	replicate(1);
	world_end();
}

static void test_a_voter_never_drops_flushed_records(void **state UNUSED)
{
	for (int is_killed = 0; is_killed < 2; is_killed++) {
		world_begin(1 << 20);
		replicate(RECORDS);
		if (is_killed) {
			w.now_us += 60000000;
			node_step(&w.voter);
			w.voter.is_dead = true;
		}
		world_stop();
		node_flip(&w.voter, -2, SEEK_END);
		for (int start = 0; start < 2; start++)
			assert_int_equal(node_open(&w.voter), E_CORRUPT);
		world_end();
	}
}

static void test_a_snapshot_replaces_damaged_records(void **state UNUSED)
{
	int64_t end;

	world_begin(1 << 20);
	end = replicate(RECORDS);
	node_write_snapshot(&w.voter, (struct snapshot_id){end - 1, 1});
	world_stop();
	node_flip(&w.voter, 30, SEEK_SET);
	node_flip(&w.broker, 30, SEEK_SET);
	assert_int_equal(node_open(&w.voter), 0);
	assert_int_equal(raft_log_end(w.voter.raft), end);
	assert_int_equal(node_open(&w.broker), 0);
	replicate(1);
	world_end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_fetch_size_adapts_to_a_slow_link),
		cmocka_unit_test(test_a_shortage_passes),
		cmocka_unit_test(test_committed_records_survive_restarts),
		cmocka_unit_test(test_a_snapshot_proves_its_records_committed),
		cmocka_unit_test(test_a_snapshot_of_a_restored_voter_is_refused),
		cmocka_unit_test(test_a_snapshot_is_verified_as_far_as_its_lineage_reaches),
		cmocka_unit_test(test_the_committed_offset_of_another_log_is_ignored),
		cmocka_unit_test(test_a_shortage_during_a_truncation_passes),
		cmocka_unit_test(test_nothing_is_committed_in_a_segment_whose_name_is_not_durable),
		cmocka_unit_test(test_a_snapshot_of_a_later_epoch_replaces_a_longer_log),
		cmocka_unit_test(test_every_byte_of_the_files_beside_the_log),
		cmocka_unit_test(test_quorum_state_needs_its_version),
		cmocka_unit_test(test_a_broker_fetches_damaged_records_again),
		cmocka_unit_test(test_a_voter_never_drops_flushed_records),
		cmocka_unit_test(test_a_snapshot_replaces_damaged_records),
	};

	say_set_level(SAY_NONE);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
