/* A detected disk snapshot must be remembered over a restart, until all replicas are open. */
#include "unit/broker/control_plane/cluster.h"

#include "server/server_int.h"

#define LONG_MS (6 * 60 * 1000)
#define START_MS 30000

static struct node *const broker = &the.nodes[4];
static struct server server;

/* Runs a shell command in the directory that holds those of the nodes. */
static void shell(const char *command)
{
	assert_int_equal(system(arena_printf(&broker->arena, "cd '%s' && %s", the.dir, command)),
			 0);
}

static bool has_file(void)
{
	char *path = arena_printf(&broker->arena, "%s/restored-from-snapshot", broker->dir);

	return access(path, F_OK) == 0;
}

/* Starts the broker, and returns its verdict before it is unfenced. */
static bool starts_restored(void)
{
	node_start(broker);
	server = (struct server){
		.config = broker->config,
		.dirs = &broker->log_dir,
		.dir_count = 1,
		.env = broker->env,
		.control = broker->control,
	};
	log_dir_use_offsets(broker->log_dir);
	restored_load(&server);
	UNTIL(START_MS, broker->caught_up);
	server.latest = broker->image;
	restored_detect(&server);
	UNTIL(START_MS, broker->ready);
	return server.disk_is_outdated;
}

static void stop_cleanly(void)
{
	int64_t epoch = control_broker_epoch(broker->control);

	assert_int_equal(log_dir_mark_clean(broker->log_dir, epoch, NULL), 0);
	node_stop(broker);
}

static void restore_snapshot(void)
{
	node_kill(broker);
	shell("rm -r 4 && mv snapshot 4");
}

static void restore_stopped_broker(void)
{
	stop_cleanly();
	shell("cp -R 4 snapshot");
	assert_false(starts_restored());
	assert_false(has_file());
	restore_snapshot();
}

static int setup(void **state UNUSED)
{
	static const char *const roles[] = {"controller", "controller", "controller", "broker"};

	cluster_init(4, roles, NULL);
	for (int i = 1; i <= 3; i++)
		node_start(&the.nodes[i]);
	assert_false(starts_restored());
	return 0;
}

static int teardown(void **state UNUSED)
{
	cluster_fini();
	return 0;
}

static void the_verdict_lasts_until_all_replicas_are_open(void **state UNUSED)
{
	restore_stopped_broker();
	assert_true(starts_restored());
	restored_clear(&server);
	assert_true(has_file());

	/* The clean-shutdown marker is gone, and the metadata log is current. */
	node_kill(broker);
	assert_true(starts_restored());

	log_dir_end_offsets(broker->log_dir);
	restored_clear(&server);
	assert_false(server.disk_is_outdated);
	node_kill(broker);
	assert_false(starts_restored());
}

static void a_snapshot_of_a_running_broker_is_remembered(void **state UNUSED)
{
	shell("cp -R 4 snapshot");
	cluster_run_for(LONG_MS);
	restore_snapshot();
	assert_true(starts_restored());
	node_kill(broker);
	assert_true(starts_restored());
}

static void the_verdict_holds_if_it_cannot_be_written(void **state UNUSED)
{
	restore_stopped_broker();
	shell("mkdir 4/restored-from-snapshot.tmp");
	assert_true(starts_restored());
	assert_false(has_file());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_verdict_lasts_until_all_replicas_are_open,
						setup, teardown),
		cmocka_unit_test_setup_teardown(a_snapshot_of_a_running_broker_is_remembered, setup,
						teardown),
		cmocka_unit_test_setup_teardown(the_verdict_holds_if_it_cannot_be_written, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
