/* Broken here: partitions are empty after a start, although their records are in one of the log
 * directories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/replica_int.h"
#include "unit/broker/replica/world.h"

#define PARTITIONS 8

/* Reading this directory's names fails after the first few, once the directory is loaded. */
static const char *unlisted;
static const struct world *listing_world;

struct list_some {
	int (*each)(void *ctx, const char *name, bool is_dir);
	void *ctx;
	int left;
};

static int list_some(void *ctx, const char *name, bool is_dir)
{
	struct list_some *some = ctx;

	return some->left-- > 0 ? some->each(some->ctx, name, is_dir) : -EIO;
}

static int broken_list(struct env *env, const char *path,
		       int (*each)(void *ctx, const char *name, bool is_dir), void *ctx)
{
	struct list_some some = {each, ctx, 3};

	if (!unlisted || !listing_world->set || strcmp(path, unlisted) != 0)
		return env_posix_ops.list(env, path, each, ctx);
	return env_posix_ops.list(env, path, list_some, &some);
}

static int setup(void **state)
{
	int rc = world_setup(state, 2);

	unlisted = NULL;
	listing_world = *state;
	world_ops.list = broken_list;
	return rc;
}

static struct partition *part(struct world *w, int32_t index)
{
	return replica_set_find(w->set, world_id(1), index);
}

/* Partitions in both directories, each with five records. */
static void filled(struct world *w)
{
	world_topic(w, "orders", world_id(1));
	for (int32_t i = 0; i < PARTITIONS; i++)
		world_partition(w, world_id(1), i, 1, 1);
	world_apply(w);
	for (int32_t i = 0; i < PARTITIONS; i++)
		assert_int_equal(world_append(w, part(w, i), 5, 1).error, KERR_NONE);
}

static void move_aside(struct world *w, unsigned dir, const char *from, const char *to)
{
	char old[160], new[160];

	snprintf(old, sizeof(old), "%s/%s", w->paths[dir], from);
	snprintf(new, sizeof(new), "%s/%s", w->paths[dir], to);
	assert_int_equal(rename(old, new), 0);
}

static void test_other_folders_are_left_alone(void **state)
{
	static const char *const names[] = {"lost+found", "backup", "orders-00", "orders-1.old"};
	struct world *w = *state;
	char path[160];

	filled(w);
	world_stop(w, true);
	for (unsigned i = 0; i < 2 * ARRAY_LEN(names); i++) {
		snprintf(path, sizeof(path), "%s/%s", w->paths[i % 2], names[i / 2]);
		assert_int_equal(mkdir(path, 0700), 0);
	}
	world_start(w);
	for (int32_t i = 0; i < PARTITIONS; i++)
		assert_int_equal(partition_log_end_offset(part(w, i)), 5);
	for (unsigned i = 0; i < 2 * ARRAY_LEN(names); i++) {
		snprintf(path, sizeof(path), "%s/%s", w->paths[i % 2], names[i / 2]);
		assert_int_equal(rmdir(path), 0);
	}
}

static bool owns_partition_of_shard(void *ctx, struct uuid topic_id UNUSED, int32_t index)
{
	return index == *(const int32_t *)ctx;
}

static void test_shards_spread_new_partitions_together(void **state)
{
	struct world *w = *state;
	struct replica_set *sets[PARTITIONS];
	int32_t shards[PARTITIONS], none = -1;
	unsigned counts[2] = {0};

	w->set->options.owns = owns_partition_of_shard;
	w->set->options.ctx = &none;
	w->set->options.dir_chosen = NULL;
	world_topic(w, "orders", world_id(1));
	for (int32_t i = 0; i < PARTITIONS; i++)
		world_partition(w, world_id(1), i, 1, 1);
	world_apply(w);
	for (int32_t i = 0; i < PARTITIONS; i++) {
		struct replica_options options = w->set->options;

		shards[i] = i;
		options.ctx = &shards[i];
		sets[i] = replica_set_new(&options);
		replica_set_apply(sets[i], NULL, w->image);
		replica_set_open_now(sets[i], world_id(1), i);
		counts[replica_set_find(sets[i], world_id(1), i)->dir]++;
	}
	for (int32_t i = 0; i < PARTITIONS; i++)
		replica_set_free(sets[i]);
	assert_int_equal(counts[0], counts[1]);
}

/* A partition whose directory is unknown may be in that one, so none starts empty. */
static void test_a_directory_that_cannot_be_read_is_offline(void **state)
{
	struct world *w = *state;
	unsigned online_count = 0;
	bool clean[2];

	filled(w);
	world_stop(w, true);
	unlisted = w->paths[1];
	world_start(w);
	assert_int_equal(w->dir_failed_count, 1);
	assert_int_equal(w->dir_failed, 1);
	for (int32_t i = 0; i < PARTITIONS; i++) {
		if (part(w, i)->role == PARTITION_OFFLINE)
			continue;
		online_count++;
		assert_int_equal(part(w, i)->dir, 0);
		assert_int_equal(partition_log_end_offset(part(w, i)), 5);
	}
	assert_int_equal(online_count, PARTITIONS / 2);
	/* New partitions can use the other directory, which closes cleanly. */
	world_topic(w, "payments", world_id(2));
	world_partition(w, world_id(2), 0, 1, 1);
	world_apply(w);
	assert_int_equal(world_append(w, replica_set_find(w->set, world_id(2), 0), 1, 1).error,
			 KERR_NONE);
	(void)replica_set_close(w->set, clean);
	assert_true(clean[0]);
	assert_false(clean[1]);
	world_stop(w, false);
	unlisted = NULL;
	world_start(w);
	for (int32_t i = 0; i < PARTITIONS; i++)
		assert_int_equal(partition_log_end_offset(part(w, i)), 5);
}

/* Counts the opens and listings since the replica set was created; one of them fails. */
static struct {
	const struct world *world;
	int calls_left;
} shortage;

static bool is_short(void)
{
	return shortage.world->set && !shortage.world->set->image && shortage.calls_left-- == 0;
}

static int short_open(struct env *env, const char *path, unsigned flags)
{
	return is_short() ? -ENFILE : world_open(env, path, flags);
}

static int short_list(struct env *env, const char *path,
		      int (*each)(void *ctx, const char *name, bool is_dir), void *ctx)
{
	return is_short() ? -ENOMEM : env_posix_ops.list(env, path, each, ctx);
}

/* An earlier topic of the same name has left a longer log in the other directory: only its topic id
 * tells it from the replica. */
static void test_a_shortage_ends_the_scan_and_changes_nothing(void **state)
{
	struct world *w = *state;
	char command[600];
	unsigned dir;
	int n = 0;

	filled(w);
	dir = part(w, 0)->dir;
	world_append(w, part(w, 1), 2, 1);
	snprintf(command, sizeof(command),
		 "cp -r %s/orders-1 %s/orders-0 && printf 'version: 0\\ntopic_id: %s\\n' "
		 ">%s/orders-0/partition.metadata",
		 w->paths[part(w, 1)->dir], w->paths[1 - dir], "MkU3OEVBNTcwNTJENDM2Qg",
		 w->paths[1 - dir]);
	world_stop(w, true);
	assert_int_equal(system(command), 0);
	shortage.world = w;
	world_ops.open = short_open;
	world_ops.list = short_list;
	for (;; n++) {
		shortage.calls_left = n;
		w->scan_rc = 0;
		world_start(w);
		assert_int_equal(w->dir_failed_count, 0);
		assert_false(world_has_dir(w, dir, "-stray$"));
		if (w->scan_rc == 0)
			break;
		assert_true(log_is_shortage(w->scan_rc));
		assert_null(w->set->image);
		world_stop(w, false);
	}
	assert_true(n >= 4); /* two listings, two topic ids */
	assert_int_equal(partition_log_end_offset(part(w, 0)), 5);
	assert_true(world_has_dir(w, 1 - dir, "orders-0.*-stray$"));
}

/* Regardless of which directory the metadata names. */
static void test_the_copy_with_more_records_is_kept(void **state)
{
	struct world *w = *state;

	filled(w);
	for (unsigned assigned = 0; assigned < 2; assigned++) {
		unsigned dir = part(w, 0)->dir;
		int64_t end = partition_log_end_offset(part(w, 0));
		char command[400];

		world_stop(w, true);
		snprintf(command, sizeof(command), "cp -r %s/orders-0 %s/old", w->paths[dir],
			 w->root);
		assert_int_equal(system(command), 0);
		world_start(w);
		world_append(w, part(w, 0), 2, 1);
		world_stop(w, true);
		snprintf(command, sizeof(command), "mv %s/old %s/orders-0", w->root,
			 w->paths[1 - dir]);
		assert_int_equal(system(command), 0);
		world_assign(w, world_id(1), 0, assigned);
		world_start(w);
		assert_int_equal(part(w, 0)->dir, dir);
		assert_int_equal(partition_log_end_offset(part(w, 0)), end + 2);
		assert_true(world_has_dir(w, 1 - dir, "orders-0.*-stray$"));
	}
}

/* Only the future replica of a move is left. */
static void test_an_unfinished_copy_is_better_than_nothing(void **state)
{
	struct world *w = *state;
	unsigned dir;

	filled(w);
	dir = part(w, 0)->dir;
	world_assign(w, world_id(1), 0, 1 - dir);
	world_stop(w, true);
	move_aside(w, dir, "orders-0", "orders-0.0123456789abcdef0123456789abcdef-future");
	world_start(w);
	assert_int_equal(part(w, 0)->dir, dir);
	assert_int_equal(partition_log_end_offset(part(w, 0)), 5);
}

/* Leaves only the unfinished copy of an in-sync replica. */
static void keep_only_a_copy(struct world *w, int replica_count)
{
	unsigned dir;

	world_topic(w, "orders", world_id(1));
	world_partition(w, world_id(1), 0, 1, replica_count);
	world_apply(w);
	assert_int_equal(world_append(w, part(w, 0), 5, 1).error, KERR_NONE);
	dir = part(w, 0)->dir;
	world_stop(w, false);
	move_aside(w, dir, "orders-0", "orders-0.0123456789abcdef0123456789abcdef-future");
}

/* It would make the other replicas truncate to where the move had got. */
static void test_an_unfinished_copy_does_not_lead(void **state)
{
	struct world *w = *state;

	keep_only_a_copy(w, 3);
	world_start(w);
	assert_int_equal(partition_log_end_offset(part(w, 0)), 5);
	assert_false(partition_is_leader(part(w, 0)));
}

/* The power went before the first sync of a new log, and only the name of its copy was stored. */
static void test_a_copy_without_records_proves_no_loss(void **state)
{
	struct world *w = *state;
	unsigned dir;

	world_topic(w, "orders", world_id(1));
	world_partition(w, world_id(1), 0, 1, 3);
	world_apply(w);
	dir = part(w, 0)->dir;
	world_stop(w, false);
	move_aside(w, dir, "orders-0", "orders-0.0123456789abcdef0123456789abcdef-future");
	world_start(w);
	assert_true(partition_is_leader(part(w, 0)));
	assert_false(world_has_dir(w, dir, "-future$"));
}

static void test_a_copy_without_records_hides_no_loss(void **state)
{
	struct world *w = *state;
	unsigned dir;

	filled(w);
	dir = part(w, 0)->dir;
	world_stop(w, true);
	world_partition(w, world_id(1), 0, 1, 3);
	move_aside(w, dir, "orders-0", "lost");
	assert_int_equal(
		mkdir(arena_printf(&w->arena, "%s/orders-0.%032d-future", w->paths[1 - dir], 0),
		      0700),
		0);
	world_start(w);
	assert_false(partition_is_leader(part(w, 0)));
	assert_false(world_has_dir(w, 1 - dir, "-future$"));
}

static int rename_full(struct env *env UNUSED, const char *from UNUSED, const char *to UNUSED)
{
	return -ENOSPC;
}

static void test_a_copy_on_a_full_disk_is_renamed_later(void **state)
{
	struct world *w = *state;

	keep_only_a_copy(w, 1);
	world_ops.rename = rename_full;
	world_start(w);
	assert_int_equal(w->dir_failed_count, 0);
	assert_null(part(w, 0)->log);
	world_ops.rename = env_posix_ops.rename;
	world_now_ms += 1000;
	replica_set_tick(w->set);
	assert_int_equal(partition_log_end_offset(part(w, 0)), 5);
	assert_true(partition_is_leader(part(w, 0)));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

static void test_a_directory_may_be_asked_for_in_advance(void **state)
{
	struct world *w = *state;

	world_topic(w, "later", world_id(9));
	for (int32_t i = 0; i < 4; i++) {
		replica_set_prefer_dir(w->set, STR_LIT("later"), i, 1);
		world_partition(w, world_id(9), i, 1, 1);
	}
	world_apply(w);
	for (int32_t i = 0; i < 4; i++) {
		replica_set_open_now(w->set, world_id(9), i);
		assert_int_equal(replica_set_find(w->set, world_id(9), i)->dir, 1);
	}
}

/* The copy is incomplete, and the whole log may come back with its disk. */
static void test_an_unfinished_copy_waits_for_an_offline_directory(void **state)
{
	struct world *w = *state;
	unsigned dir;

	filled(w);
	dir = part(w, 0)->dir;
	world_assign(w, world_id(1), 0, 1 - dir);
	world_stop(w, true);
	move_aside(w, dir, "orders-0", "orders-0.0123456789abcdef0123456789abcdef-future");
	unlisted = w->paths[1 - dir];
	world_start(w);
	assert_int_equal(part(w, 0)->role, PARTITION_OFFLINE);
	assert_true(world_has_dir(w, dir, "orders-0.*-future$"));
	assert_false(world_has_dir(w, dir, "orders-0$"));
}

static void test_the_copy_of_a_deleted_partition_is_discarded(void **state)
{
	struct world *w = *state;

	keep_only_a_copy(w, 1);
	world_remove_topic(w, world_id(1));
	world_start(w);
	for (unsigned dir = 0; dir < 2; dir++) {
		assert_false(world_has_dir(w, dir, "-future$"));
		assert_false(world_has_dir(w, dir, "-stray$"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_other_folders_are_left_alone),
		TEST(test_shards_spread_new_partitions_together),
		TEST(test_a_directory_that_cannot_be_read_is_offline),
		TEST(test_a_shortage_ends_the_scan_and_changes_nothing),
		TEST(test_the_copy_with_more_records_is_kept),
		TEST(test_an_unfinished_copy_is_better_than_nothing),
		TEST(test_an_unfinished_copy_does_not_lead),
		TEST(test_a_copy_without_records_proves_no_loss),
		TEST(test_a_copy_without_records_hides_no_loss),
		TEST(test_a_copy_on_a_full_disk_is_renamed_later),
		cmocka_unit_test_setup_teardown(test_a_directory_may_be_asked_for_in_advance, setup,
						world_teardown),
		TEST(test_an_unfinished_copy_waits_for_an_offline_directory),
		TEST(test_the_copy_of_a_deleted_partition_is_discarded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
