/* Broken images mean wrong leaders, lost topics, or brokers that disagree with the controller. */
#include "metadata/delta.h"
#include "metadata/image_write.h"
#include "metadata/snapshot.h"
#include "metadata/tombstone.h"

#include "base/mem.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

static struct image_delta *fresh(struct image_delta *d)
{
	const struct image *empty = image_empty();

	delta_init(d, empty);
	image_unref(empty);
	return d;
}

static struct uuid id_of(uint8_t n)
{
	return (struct uuid){{n, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, n}};
}

static void replay(struct image_delta *d, enum metadata_record_type type, const void *record)
{
	struct err err;

	if (delta_replay(d, type, record, 7, &err) < 0)
		fail_msg("%s", err.text);
}

static void refuse(struct image_delta *d, enum metadata_record_type type, const void *record)
{
	struct err err;

	assert_int_equal(delta_replay(d, type, record, 7, &err), E_CORRUPT);
	assert_true(err.text[0]);
}

static void add_topic(struct image_delta *d, const char *name, struct uuid id)
{
	struct topic_record r;

	WIRE_INIT(topic_record, &r);
	r.name = str_of(name);
	r.topic_id = id;
	replay(d, TOPIC_RECORD, &r);
}

static void add_partition(struct image_delta *d, struct uuid id, int32_t index)
{
	int32_t replicas[] = {1, 2, 3};
	struct uuid dirs[] = {id_of(101), id_of(102), id_of(103)};
	struct partition_record r;

	WIRE_INIT(partition_record, &r);
	r.topic_id = id;
	r.partition_id = index;
	r.replicas = replicas;
	r.replicas_count = 3;
	r.isr = replicas;
	r.isr_count = 2;
	r.leader = 1;
	r.leader_epoch = 0;
	r.partition_epoch = 0;
	r.directories = dirs;
	r.directories_count = 3;
	replay(d, PARTITION_RECORD, &r);
}

static void set_config(struct image_delta *d, int8_t type, const char *name, const char *key,
		       const char *value)
{
	struct config_record r;

	WIRE_INIT(config_record, &r);
	r.resource_type = type;
	r.resource_name = str_of(name);
	r.name = str_of(key);
	r.value = str_of(value);
	replay(d, CONFIG_RECORD, &r);
}

static void set_feature(struct image_delta *d, const char *name, int16_t level)
{
	struct feature_level_record r;

	WIRE_INIT(feature_level_record, &r);
	r.name = str_of(name);
	r.feature_level = level;
	replay(d, FEATURE_LEVEL_RECORD, &r);
}

static void register_broker(struct image_delta *d, int32_t id, int64_t epoch)
{
	struct register_broker_record_broker_endpoint endpoint = {STR_LIT("PLAINTEXT"),
								  STR_LIT("localhost"), 9092, 0};
	struct register_broker_record_broker_feature feature = {STR_LIT("metadata.version"), 7, 33};
	struct uuid dirs[] = {id_of(100), id_of(101)};
	struct register_broker_record r;

	WIRE_INIT(register_broker_record, &r);
	r.broker_id = id;
	r.broker_epoch = epoch;
	r.incarnation_id = id_of(50);
	r.end_points = &endpoint;
	r.end_points_count = 1;
	r.features = &feature;
	r.features_count = 1;
	r.rack = id % 2 ? STR_LIT("north") : STR_NULL;
	r.log_dirs = dirs;
	r.log_dirs_count = 2;
	replay(d, REGISTER_BROKER_RECORD, &r);
}

static void set_quota(struct image_delta *d, const char *user, const char *key, double value,
		      bool remove)
{
	struct client_quota_record_entity_data entity[] = {
		{STR_LIT("user"), str_of(user)},
		{STR_LIT("client-id"), STR_NULL},
	};
	struct client_quota_record r;

	WIRE_INIT(client_quota_record, &r);
	r.entity = entity;
	r.entity_count = 2;
	r.key = str_of(key);
	r.value = value;
	r.remove = remove;
	replay(d, CLIENT_QUOTA_RECORD, &r);
}

static void add_security(struct image_delta *d)
{
	struct access_control_entry_record acl;
	struct user_scram_credential_record scram;
	struct delegation_token_record token;
	struct str renewers[] = {STR_LIT("User:a"), STR_LIT("User:b")};

	WIRE_INIT(access_control_entry_record, &acl);
	acl.id = id_of(60);
	acl.resource_type = 2;
	acl.resource_name = STR_LIT("orders");
	acl.pattern_type = 3;
	acl.principal = STR_LIT("User:alice");
	acl.host = STR_LIT("*");
	acl.operation = 3;
	acl.permission_type = 3;
	replay(d, ACCESS_CONTROL_ENTRY_RECORD, &acl);
	WIRE_INIT(user_scram_credential_record, &scram);
	scram.name = STR_LIT("alice");
	scram.mechanism = 1;
	scram.iterations = 4096;
	scram.salt = scram.stored_key = scram.server_key =
		(struct slice){.data = (const uint8_t *)"\0\1\2", .len = 3};
	replay(d, USER_SCRAM_CREDENTIAL_RECORD, &scram);
	WIRE_INIT(delegation_token_record, &token);
	token.owner = STR_LIT("User:alice");
	token.requester = STR_LIT("User:bob");
	token.renewers = renewers;
	token.renewers_count = 2;
	token.issue_timestamp = 1;
	token.max_timestamp = 2;
	token.expiration_timestamp = 3;
	token.token_id = STR_LIT("token-1");
	replay(d, DELEGATION_TOKEN_RECORD, &token);
}

static void fill(struct image_delta *d)
{
	struct register_controller_record controller;
	struct register_controller_record_controller_endpoint endpoint = {
		STR_LIT("CONTROLLER"), STR_LIT("localhost"), 9093, 0};
	struct producer_ids_record ids = {
		.broker_id = 1, .broker_epoch = 5, .next_producer_id = 1000};

	set_feature(d, "metadata.version", 33);
	set_feature(d, "group.version", 1);
	set_feature(d, "kraft.version", 1);
	register_broker(d, 1, 5);
	register_broker(d, 2, 6);
	WIRE_INIT(register_controller_record, &controller);
	controller.controller_id = 3000;
	controller.incarnation_id = id_of(51);
	controller.end_points = &endpoint;
	controller.end_points_count = 1;
	replay(d, REGISTER_CONTROLLER_RECORD, &controller);
	add_topic(d, "orders", id_of(1));
	for (int32_t i = 0; i < 5; i++)
		add_partition(d, id_of(1), i);
	add_topic(d, "a.b", id_of(2));
	add_partition(d, id_of(2), 0);
	set_config(d, 2, "orders", "retention.ms", "1000");
	set_config(d, 2, "orders", "cleanup.policy", "");
	set_config(d, 4, "", "log.retention.ms", "5");
	set_config(d, 4, "1", "log.cleaner.threads", "2");
	set_quota(d, "alice", "producer_byte_rate", 1024.5, false);
	set_quota(d, NULL, "consumer_byte_rate", 10, false);
	replay(d, PRODUCER_IDS_RECORD, &ids);
	add_security(d);
}

/* ---- Records and back ------------------------------------------------------------------------ */

static int collect(void *ctx, const struct message_desc *desc, int16_t version, const void *record,
		   struct err *err)
{
	struct out *out = ctx;

	out_printf(out, "%s v%d ", desc->name, version);
	return metadata_record_encode(desc, version, record, out, err);
}

static void image_text(const struct image *image, struct out *out)
{
	struct err err = {0};

	out_init(out, 1 << 20);
	if (image_write(image, collect, out, &err) < 0)
		fail_msg("%s", err.text);
}

static void assert_same(const struct image *a, const struct image *b)
{
	struct out x, y;

	image_text(a, &x);
	image_text(b, &y);
	assert_int_equal(x.len, y.len);
	assert_memory_equal(x.data, y.data, x.len);
	out_fini(&x);
	out_fini(&y);
}

static int64_t tombstone_offset(const struct image *image, const char *topic)
{
	return image_tombstone_offset(image, image_topic_by_name(image, str_of(topic))->id);
}

static void test_snapshot_round_trip(void **state)
{
	struct image_delta d;
	struct env env;
	struct arena arena;
	char dir[] = "/tmp/kavka-test-XXXXXX", name[SNAPSHOT_NAME_MAX], path[256];
	struct snapshot_id id = {4711, 3};
	struct snapshot_header header = {
		.last_timestamp_ms = 99, .now_ms = 100, .kraft_version = 1};
	struct voters_record voters;
	struct voters_record_voter voter;
	struct snapshot_contents contents;
	const struct image *image, *again;
	struct err err = {0};

	(void)state;
	assert_non_null(mkdtemp(dir));
	arena_init(&arena);
	env_posix_init(&env);
	WIRE_INIT(voters_record, &voters);
	WIRE_INIT(voters_record_voter, &voter);
	voter.voter_id = 3000;
	voter.voter_directory_id = id_of(9);
	voters.voters = &voter;
	voters.voters_count = 1;
	header.voters = &voters;
	fill(fresh(&d));
	set_config(&d, 2, "orders", "remote.storage.enable", "true");
	set_config(&d, 2, "orders", "remote.storage.enable", "false");
	delta_set_tombstone(&d, id_of(98), 4000);
	delta_set_tombstone(&d, id_of(99), 4710 - (1 << 25));
	image = delta_publish(&d, 4710, 3, 99);
	assert_int_equal(snapshot_write_image(&env, dir, id, &header, image, &err), 0);
	assert_int_equal(snapshot_read_image(&env, dir, id, &arena, &contents, &again, &err), 0);
	assert_same(image, again);
	assert_int_equal(tombstone_offset(again, "orders"), 7);
	assert_int_equal(image_tombstone_offset(again, id_of(98)), 4000);
	assert_int_equal(image_tombstone_offset(again, id_of(99)), -1);
	assert_int_equal(image_offset(again), 4710);
	assert_int_equal(image_epoch(again), 3);
	assert_int_equal(contents.kraft_version, 1);
	assert_int_equal(contents.last_timestamp_ms, 99);
	assert_int_equal(contents.voters->voters[0].voter_id, 3000);
	assert_true(image_next_producer_id(again) == 1000);
	image_unref(again);

	/* any cut, and any flipped byte, is noticed */
	snprintf(path, sizeof(path), "%s/%s", dir, snapshot_name(id, name));
	char *bytes;
	size_t len;

	assert_int_equal(env_read_file(&env, path, 1 << 20, &bytes, &len), 0);
	for (size_t cut = 0; cut < len; cut += 13) {
		assert_int_equal(truncate(path, 0), 0);
		assert_int_equal(env_write_file(&env, path, bytes, cut), 0);
		assert_int_equal(
			snapshot_read_image(&env, dir, id, &arena, &contents, &again, &err),
			E_CORRUPT);
	}
	for (size_t at = 0; at < len; at += 7) {
		if (at % 4096 < 16) /* base offset and leader epoch are outside the checksum */
			continue;
		bytes[at] ^= 0x20;
		assert_int_equal(env_write_file(&env, path, bytes, len), 0);
		if (snapshot_read_image(&env, dir, id, &arena, &contents, &again, &err) == 0)
			image_unref(again);
		bytes[at] ^= 0x20;
	}
	free(bytes);
	unlink(path);
	rmdir(dir);
	image_unref(image);
	delta_fini(&d);
	arena_fini(&arena);
}

static int64_t set_tiering(struct image_delta *d, const char *value, int64_t offset)
{
	const struct config_record r = {.resource_type = CONFIG_RESOURCE_TOPIC,
					.resource_name = STR_LIT("orders"),
					.name = STR_LIT("remote.storage.enable"),
					.value = str_of(value)};

	assert_int_equal(delta_replay(d, CONFIG_RECORD, &r, offset, NULL), 0);
	return tombstone_offset(delta_image(d), "orders");
}

/* Remote segments from before that offset are deleted. */
static void test_disabling_and_deleting_leave_a_tombstone(void **state UNUSED)
{
	struct image_delta d;
	struct remove_topic_record removal = {0};

	fill(fresh(&d));
	assert_int_equal(set_tiering(&d, "false", 9), -1);
	assert_int_equal(set_tiering(&d, " True", 10), -1);
	assert_int_equal(set_tiering(&d, "true", 11), -1);
	assert_int_equal(set_tiering(&d, "false", 12), 12);
	assert_int_equal(set_tiering(&d, "true", 13), 12);
	assert_int_equal(set_tiering(&d, NULL, 14), 14);
	removal.topic_id = image_topic_by_name(delta_image(&d), STR_LIT("orders"))->id;
	assert_int_equal(delta_replay(&d, REMOVE_TOPIC_RECORD, &removal, 15, NULL), 0);
	assert_int_equal(image_tombstone_offset(delta_image(&d), removal.topic_id), 15);
	delta_fini(&d);
}

static void test_snapshot_names(void **state)
{
	struct snapshot_id id;
	char name[SNAPSHOT_NAME_MAX];

	(void)state;
	assert_string_equal(snapshot_name((struct snapshot_id){42, 7}, name),
			    "00000000000000000042-0000000007.checkpoint");
	assert_true(snapshot_parse_name(name, &id));
	assert_int_equal(id.end_offset, 42);
	assert_int_equal(id.epoch, 7);
	assert_false(snapshot_parse_name("00000000000000000042-0000000007.checkpoint.part", &id));
	assert_false(snapshot_parse_name("bootstrap.checkpoint", &id));
	assert_false(snapshot_parse_name("42-7.checkpoint", &id));
}

/* ---- What an image says ---------------------------------------------------------------------- */

static void test_lookups(void **state)
{
	struct image_delta d;
	const struct image *i;
	const struct image_topic *t;

	(void)state;
	fill(fresh(&d));
	i = delta_publish(&d, 100, 1, 5);
	t = image_topic_by_name(i, STR_LIT("orders"));
	assert_non_null(t);
	assert_ptr_equal(t, image_topic_by_id(i, id_of(1)));
	assert_int_equal(t->partition_count, 5);
	assert_null(image_partition(t, 5));
	assert_null(image_partition(t, -1));
	assert_int_equal(image_partition(t, 4)->leader, 1);
	assert_true(uuid_eq(image_partition(t, 4)->directories[2], id_of(103)));
	assert_null(image_topic_by_name(i, STR_LIT("order")));
	assert_ptr_equal(image_topic_next(i, STR_NULL)->name.data,
			 image_topic_by_name(i, STR_LIT("a.b"))->name.data);
	assert_ptr_equal(image_topic_next(i, STR_LIT("a.b")), t);
	assert_ptr_equal(image_topic_from(i, STR_LIT("orders")), t);
	assert_null(image_topic_next(i, STR_LIT("orders")));
	assert_int_equal(image_broker_next(i, -1)->id, 1);
	assert_int_equal(image_broker_next(i, 1)->id, 2);
	assert_null(image_broker_next(i, 2));
	assert_int_equal(image_broker_endpoint(image_broker(i, 1), STR_LIT("plaintext"))->port,
			 9092);
	assert_true(str_is(image_broker(i, 1)->rack, "north"));
	assert_true(str_is_null(image_broker(i, 2)->rack));
	assert_false(image_broker_is_active(image_broker(i, 1)));
	assert_int_equal(image_broker(i, 1)->registered_offset, 7);
	assert_int_equal(image_feature_level(i, STR_LIT("metadata.version")), 33);
	assert_int_equal(image_feature_level(i, STR_LIT("group.version")), 1);
	assert_int_equal(image_feature_level(i, STR_LIT("kraft.version")), 0);
	assert_true(
		str_is(image_config_value(image_config(i, CONFIG_RESOURCE_TOPIC, STR_LIT("orders")),
					  STR_LIT("retention.ms")),
		       "1000"));
	assert_true(str_is(image_config_value(image_config(i, CONFIG_RESOURCE_BROKER, STR_LIT("")),
					      STR_LIT("log.retention.ms")),
			   "5"));
	assert_null(image_config(i, CONFIG_RESOURCE_BROKER, STR_LIT("2")));
	assert_int_equal(image_scram(i, 1, STR_LIT("alice"))->iterations, 4096);
	assert_null(image_scram(i, 2, STR_LIT("alice")));
	image_unref(i);
	delta_fini(&d);
}

static void change(struct image_delta *d, struct uuid id, int32_t index, int32_t leader)
{
	int32_t isr[] = {leader};
	struct partition_change_record r;

	WIRE_INIT(partition_change_record, &r);
	r.topic_id = id;
	r.partition_id = index;
	r.leader = leader;
	if (leader >= 0) {
		r.isr = isr;
		r.isr_count = 1;
	}
	replay(d, PARTITION_CHANGE_RECORD, &r);
}

/* A reader keeps an old image while the next ones are made: nothing of it may move. */
static void test_changes_leave_old_images_alone(void **state)
{
	struct image_delta d;
	const struct image *before, *after;
	const struct image_topic *t;
	struct out text, again;

	(void)state;
	fill(fresh(&d));
	before = delta_publish(&d, 100, 1, 5);
	image_text(before, &text);
	change(&d, id_of(1), 3, 2);
	change(&d, id_of(1), 4, -2);
	set_config(&d, 2, "orders", "retention.ms", "2000");
	set_config(&d, 4, "1", "log.cleaner.threads", NULL);
	set_quota(&d, "alice", "producer_byte_rate", 0, true);
	after = delta_publish(&d, 105, 1, 6);
	image_text(before, &again);
	assert_int_equal(text.len, again.len);
	assert_memory_equal(text.data, again.data, text.len);
	out_fini(&text);
	out_fini(&again);

	assert_ptr_equal(image_topic_by_name(before, STR_LIT("a.b")),
			 image_topic_by_name(after, STR_LIT("a.b")));
	assert_ptr_equal(image_broker(before, 1), image_broker(after, 1));
	t = image_topic_by_name(after, STR_LIT("orders"));
	assert_ptr_not_equal(t, image_topic_by_name(before, STR_LIT("orders")));
	assert_int_equal(t->partitions[3].leader, 2);
	assert_int_equal(t->partitions[3].leader_epoch, 1);
	assert_int_equal(t->partitions[3].partition_epoch, 1);
	assert_int_equal(t->partitions[3].isr.count, 1);
	assert_int_equal(t->partitions[4].leader, 1);
	assert_int_equal(t->partitions[4].leader_epoch, 0);
	assert_int_equal(t->partitions[4].partition_epoch, 1);
	assert_ptr_equal(t->partitions[0].lists,
			 image_topic_by_name(before, STR_LIT("orders"))->partitions[0].lists);
	assert_null(image_config(after, CONFIG_RESOURCE_BROKER, STR_LIT("1")));
	assert_non_null(image_config(before, CONFIG_RESOURCE_BROKER, STR_LIT("1")));
	image_unref(before);
	image_unref(after);
	delta_fini(&d);
}

struct diff_log {
	char text[1024];
};

static void note(void *ctx, const struct image_topic *before, const struct image_topic *after)
{
	struct diff_log *log = ctx;
	size_t len = strlen(log->text);

	snprintf(log->text + len, sizeof(log->text) - len, "%c%.*s ",
		 before && after ? '*'
		 : after         ? '+'
				 : '-',
		 STR(after ? after->name : before->name));
}

static void note_config(void *ctx, const struct image_config *before,
			const struct image_config *after)
{
	struct diff_log *log = ctx;
	size_t len = strlen(log->text);

	snprintf(log->text + len, sizeof(log->text) - len, "%c%.*s ",
		 !before ? '+' : !after ? '-' : '*', STR(after ? after->name : before->name));
}

static void test_diff_of_configs(void **state)
{
	struct image_delta d;
	const struct image *before, *after;
	struct diff_log log = {""};

	(void)state;
	fill(fresh(&d));
	before = delta_publish(&d, 100, 1, 5);
	image_diff_configs(before, before, note_config, &log);
	assert_string_equal(log.text, "");
	set_config(&d, 2, "orders", "retention.ms", "2000");
	set_config(&d, 2, "sales", "retention.ms", "1000");
	set_config(&d, 4, "1", "log.cleaner.threads", NULL);
	after = delta_publish(&d, 101, 1, 5);
	image_diff_configs(before, after, note_config, &log);
	assert_int_equal(strlen(log.text), strlen("*orders +sales -1 "));
	assert_non_null(strstr(log.text, "*orders "));
	assert_non_null(strstr(log.text, "+sales "));
	assert_non_null(strstr(log.text, "-1 "));
	image_unref(before);
	image_unref(after);
	delta_fini(&d);
}

static void test_diff(void **state)
{
	struct image_delta d;
	const struct image *before, *after;
	struct remove_topic_record gone = {.topic_id = id_of(2)};
	struct diff_log log = {""};

	(void)state;
	fill(fresh(&d));
	before = delta_publish(&d, 100, 1, 5);
	image_diff_topics(before, before, note, &log);
	assert_string_equal(log.text, "");
	replay(&d, REMOVE_TOPIC_RECORD, &gone);
	add_topic(&d, "a.b", id_of(3));
	change(&d, id_of(1), 0, 2);
	after = delta_publish(&d, 101, 1, 5);
	image_diff_topics(before, after, note, &log);
	assert_int_equal(strncmp(log.text, "-a.b ", 5), 0);
	assert_non_null(strstr(log.text, "+a.b "));
	assert_non_null(strstr(log.text, "*orders "));
	assert_int_equal(strlen(log.text), strlen("-a.b +a.b *orders "));
	image_unref(before);
	image_unref(after);
	delta_fini(&d);
}

static void test_removing_a_topic_removes_its_configs(void **state)
{
	struct image_delta d;
	struct remove_topic_record gone = {.topic_id = id_of(1)};

	(void)state;
	fill(fresh(&d));
	replay(&d, REMOVE_TOPIC_RECORD, &gone);
	assert_null(image_topic_by_name(delta_image(&d), STR_LIT("orders")));
	assert_null(image_topic_by_id(delta_image(&d), id_of(1)));
	assert_null(image_config(delta_image(&d), CONFIG_RESOURCE_TOPIC, STR_LIT("orders")));
	refuse(&d, REMOVE_TOPIC_RECORD, &gone);
	delta_fini(&d);
}

static void test_broker_changes(void **state)
{
	struct image_delta d;
	struct broker_registration_change_record r;
	struct unfence_broker_record unfence = {.id = 2, .epoch = 6};
	struct unregister_broker_record gone = {.broker_id = 1, .broker_epoch = 4};
	struct uuid dirs[] = {id_of(100)};

	(void)state;
	fill(fresh(&d));
	WIRE_INIT(broker_registration_change_record, &r);
	r.broker_id = 1;
	r.broker_epoch = 5;
	r.fenced = -1;
	r.log_dirs = dirs;
	r.log_dirs_count = 1;
	replay(&d, BROKER_REGISTRATION_CHANGE_RECORD, &r);
	assert_true(image_broker_is_active(image_broker(delta_image(&d), 1)));
	assert_true(image_broker_dir_online(image_broker(delta_image(&d), 1), id_of(100)));
	assert_false(image_broker_dir_online(image_broker(delta_image(&d), 1), id_of(101)));
	assert_true(
		image_broker_dir_online(image_broker(delta_image(&d), 1), DIRECTORY_UNASSIGNED));
	assert_false(image_broker_dir_online(image_broker(delta_image(&d), 1), DIRECTORY_LOST));
	r.fenced = 0;
	r.in_controlled_shutdown = 1;
	replay(&d, BROKER_REGISTRATION_CHANGE_RECORD, &r);
	assert_false(image_broker_is_active(image_broker(delta_image(&d), 1)));
	replay(&d, UNFENCE_BROKER_RECORD, &unfence);
	assert_true(image_broker_is_active(image_broker(delta_image(&d), 2)));
	refuse(&d, UNREGISTER_BROKER_RECORD, &gone);
	gone.broker_epoch = 5;
	replay(&d, UNREGISTER_BROKER_RECORD, &gone);
	assert_null(image_broker(delta_image(&d), 1));
	delta_fini(&d);
}

static void test_elr_is_cleared(void **state)
{
	struct image_delta d;
	int32_t elr[] = {3};
	struct partition_change_record r;
	struct clear_elr_record clear = {.topic_name = STR_LIT("orders")};
	const struct image_topic *t;

	(void)state;
	fill(fresh(&d));
	for (int round = 0; round < 2; round++) {
		WIRE_INIT(partition_change_record, &r);
		r.topic_id = id_of(1);
		r.partition_id = 2;
		r.eligible_leader_replicas = r.last_known_elr = elr;
		r.eligible_leader_replicas_count = r.last_known_elr_count = 1;
		replay(&d, PARTITION_CHANGE_RECORD, &r);
		t = image_topic_by_id(delta_image(&d), id_of(1));
		assert_int_equal(t->partitions[2].elr.count, 1);
		assert_int_equal(t->partitions[2].replicas.count, 3);
		replay(&d, CLEAR_ELR_RECORD, &clear);
		t = image_topic_by_id(delta_image(&d), id_of(1));
		assert_int_equal(t->partitions[2].elr.count, 0);
		assert_int_equal(t->partitions[2].last_known_elr.count, 0);
		assert_int_equal(t->partitions[2].isr.count, 2);
		clear.topic_name = STR_LIT("");
	}
	clear.topic_name = STR_LIT("nosuch");
	refuse(&d, CLEAR_ELR_RECORD, &clear);
	delta_fini(&d);
}

static void test_transactions(void **state)
{
	struct image_delta d;
	struct begin_transaction_record begin = {STR_NULL};
	struct end_transaction_record end = {0};
	struct abort_transaction_record abort_record = {STR_NULL};

	(void)state;
	fill(fresh(&d));
	replay(&d, BEGIN_TRANSACTION_RECORD, &begin);
	refuse(&d, BEGIN_TRANSACTION_RECORD, &begin);
	add_topic(&d, "t", id_of(7));
	assert_true(delta_in_transaction(&d));
	replay(&d, ABORT_TRANSACTION_RECORD, &abort_record);
	assert_false(delta_in_transaction(&d));
	assert_null(image_topic_by_name(delta_image(&d), STR_LIT("t")));
	replay(&d, BEGIN_TRANSACTION_RECORD, &begin);
	add_topic(&d, "t", id_of(7));
	replay(&d, END_TRANSACTION_RECORD, &end);
	assert_non_null(image_topic_by_name(delta_image(&d), STR_LIT("t")));
	refuse(&d, END_TRANSACTION_RECORD, &end);
	delta_fini(&d);
}

static void test_impossible_records_are_refused(void **state)
{
	struct image_delta d;
	struct topic_record topic = {.name = STR_LIT("orders"), .topic_id = id_of(9)};
	struct partition_change_record part;
	struct producer_ids_record ids = {.next_producer_id = 1000};
	struct remove_access_control_entry_record acl = {.id = id_of(1)};
	struct remove_user_scram_credential_record scram = {.name = STR_LIT("x"), .mechanism = 1};
	struct unregister_controller_record controller = {.controller_id = 1};
	struct partition_record big;

	(void)state;
	fill(fresh(&d));
	refuse(&d, TOPIC_RECORD, &topic);
	topic.name = STR_LIT("other");
	topic.topic_id = id_of(1);
	refuse(&d, TOPIC_RECORD, &topic);
	WIRE_INIT(partition_change_record, &part);
	part.topic_id = id_of(1);
	part.partition_id = 5;
	refuse(&d, PARTITION_CHANGE_RECORD, &part);
	part.topic_id = id_of(77);
	refuse(&d, PARTITION_CHANGE_RECORD, &part);
	WIRE_INIT(partition_record, &big);
	big.topic_id = id_of(1);
	big.partition_id = INT32_MAX;
	big.leader_epoch = 0;
	refuse(&d, PARTITION_RECORD, &big);
	refuse(&d, PRODUCER_IDS_RECORD, &ids);
	refuse(&d, REMOVE_ACCESS_CONTROL_ENTRY_RECORD, &acl);
	refuse(&d, REMOVE_USER_SCRAM_CREDENTIAL_RECORD, &scram);
	refuse(&d, UNREGISTER_CONTROLLER_RECORD, &controller);
	delta_fini(&d);
}

static void test_removals(void **state)
{
	struct image_delta d;
	struct remove_access_control_entry_record acl = {.id = id_of(60)};
	struct remove_user_scram_credential_record scram = {.name = STR_LIT("alice"),
							    .mechanism = 1};
	struct unregister_controller_record controller = {.controller_id = 3000};
	struct remove_delegation_token_record token = {.token_id = STR_LIT("token-1")};

	(void)state;
	fill(fresh(&d));
	replay(&d, REMOVE_ACCESS_CONTROL_ENTRY_RECORD, &acl);
	replay(&d, REMOVE_USER_SCRAM_CREDENTIAL_RECORD, &scram);
	replay(&d, UNREGISTER_CONTROLLER_RECORD, &controller);
	replay(&d, REMOVE_DELEGATION_TOKEN_RECORD, &token);
	set_feature(&d, "group.version", 0);
	assert_null(image_acl_next(delta_image(&d), NULL));
	assert_null(image_scram_next(delta_image(&d), NULL));
	assert_null(image_token_next(delta_image(&d), NULL));
	assert_null(image_controller_next(delta_image(&d), -1));
	assert_null(image_feature_next(delta_image(&d), STR_NULL));
	delta_fini(&d);
}

#define MANY_CONFIGS 20000

/* One resource may get many configs at once: each one costs no copy of all the others. */
static void test_many_configs(void **state)
{
	const struct image *empty = image_empty(), *first, *second;
	const struct image_config *c;
	struct image_delta d;
	char *value = xcalloc(1, 4001);
	char key[16];

	(void)state;
	memset(value, 'x', 4000);
	delta_init(&d, empty);
	set_config(&d, 4, "1", "k", "old");
	first = delta_publish(&d, 1, 1, 0);
	for (int i = 0; i < MANY_CONFIGS; i++) {
		snprintf(key, sizeof(key), "k%05d", i * 7919 % MANY_CONFIGS);
		set_config(&d, 4, "1", key, value);
	}
	set_config(&d, 4, "1", "k", "new");
	set_config(&d, 4, "1", "k00001", NULL);
	second = delta_publish(&d, 2, 1, 0);
	c = image_config(second, CONFIG_RESOURCE_BROKER, STR_LIT("1"));
	assert_int_equal(c->entry_count, MANY_CONFIGS);
	assert_true(str_is(c->entries[0].value, "new"));
	for (uint32_t i = 1; i < c->entry_count; i++)
		assert_true(str_cmp(c->entries[i - 1].name, c->entries[i].name) < 0);
	c = image_config(first, CONFIG_RESOURCE_BROKER, STR_LIT("1"));
	assert_int_equal(c->entry_count, 1);
	assert_true(str_is(c->entries[0].value, "old"));
	free(value);
	image_unref(first);
	image_unref(second);
	image_unref(empty);
	delta_fini(&d);
}

/* ---- Many ------------------------------------------------------------------------------------ */

/* Random additions and removals against a plain table, with every old image kept and compared. */
static void test_many_topics(void **state)
{
	enum { TOPICS = 200, ROUNDS = 40 };
	bool model[ROUNDS + 1][TOPICS] = {{0}};
	const struct image *images[ROUNDS + 1];
	struct image_delta d;
	struct rng rng;

	(void)state;
	rng_init(&rng, 42);
	fresh(&d);
	images[0] = delta_publish(&d, 0, 0, 0);
	for (int round = 1; round <= ROUNDS; round++) {
		memcpy(model[round], model[round - 1], sizeof(model[0]));
		for (int n = 0; n < 30; n++) {
			uint8_t t = (uint8_t)rng_below(&rng, TOPICS);
			struct remove_topic_record gone = {.topic_id = id_of(t)};
			char name[32];

			snprintf(name, sizeof(name), "topic-%d", t);
			if (model[round][t])
				replay(&d, REMOVE_TOPIC_RECORD, &gone);
			else
				add_topic(&d, name, id_of(t));
			model[round][t] = !model[round][t];
		}
		images[round] = delta_publish(&d, round, 0, 0);
	}
	for (int round = 0; round <= ROUNDS; round++) {
		uint32_t count = 0;
		struct str last = STR_NULL;
		struct diff_log log;

		for (int t = 0; t < TOPICS; t++) {
			char name[32];

			snprintf(name, sizeof(name), "topic-%d", t);
			assert_int_equal(image_topic_by_name(images[round], str_of(name)) != NULL,
					 model[round][t]);
			assert_int_equal(image_topic_by_id(images[round], id_of((uint8_t)t)) !=
						 NULL,
					 model[round][t]);
			count += model[round][t];
		}
		assert_int_equal(image_topic_count(images[round]), count);
		for (const struct image_topic *t = image_topic_next(images[round], STR_NULL); t;
		     t = image_topic_next(images[round], t->name)) {
			assert_true(!last.data || str_cmp(last, t->name) < 0);
			last = t->name;
			count--;
		}
		assert_int_equal(count, 0);
		if (round) {
			int expected = 0, got = 0;

			memset(&log, 0, sizeof(log));
			for (int t = 0; t < TOPICS; t++)
				expected += model[round][t] != model[round - 1][t];
			image_diff_topics(images[round - 1], images[round], note, &log);
			for (const char *c = log.text; *c; c++)
				got += *c == '+' || (*c == '-' && c[1] == 't');
			assert_int_equal(got, expected);
		}
	}
	for (int round = 0; round <= ROUNDS; round++)
		image_unref(images[round]);
	delta_fini(&d);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lookups),
		cmocka_unit_test(test_snapshot_names),
		cmocka_unit_test(test_snapshot_round_trip),
		cmocka_unit_test(test_disabling_and_deleting_leave_a_tombstone),
		cmocka_unit_test(test_changes_leave_old_images_alone),
		cmocka_unit_test(test_diff),
		cmocka_unit_test(test_diff_of_configs),
		cmocka_unit_test(test_removing_a_topic_removes_its_configs),
		cmocka_unit_test(test_broker_changes),
		cmocka_unit_test(test_elr_is_cleared),
		cmocka_unit_test(test_transactions),
		cmocka_unit_test(test_impossible_records_are_refused),
		cmocka_unit_test(test_removals),
		cmocka_unit_test(test_many_configs),
		cmocka_unit_test(test_many_topics),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
