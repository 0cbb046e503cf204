/* lib/object and lib/tiered as a command, for the tests in this folder.
 *
 *	object_client URL [rsm.config.NAME=VALUE | attempts=N | silence=MS]... COMMAND ARGUMENT...
 *
 *	put KEY FILE | put-if KEY FILE VERSION | get KEY | read KEY POS LEN | stat KEY | delete KEY
 *	list PREFIX | list-level PREFIX | abort PREFIX
 *	upload TOPIC FILE LAST_OFFSET	prints the custom metadata
 *	remove TOPIC			deletes a segment at offset 0
 *	log TOPIC | indexes TOPIC	of the topic's first segment
 *
 * SIGUSR1 interrupts the store. An error is printed as "CLASS: MESSAGE", with exit status 1. */
#include "base/mem.h"
#include "tiered/tiered.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static struct tiered_store *store;
static struct arena arena;
static struct out output;
static struct err err;

static int64_t number(const char *text)
{
	return strtoll(text, NULL, 10);
}

static struct object_piece file_piece(const char *path)
{
	int fd = open(path, O_RDONLY);

	assert(fd >= 0);
	return (struct object_piece){.fd = fd, .len = lseek(fd, 0, SEEK_END)};
}

static void *output_extend(size_t len)
{
	void *room = out_reserve(&output, len + 1);

	output.len += len;
	return room;
}

static int print_entry(void *ctx UNUSED, const char *key, const struct object_info *info UNUSED)
{
	out_printf(&output, "%s\n", key);
	return 0;
}

static int segment_upload(char **args)
{
	static const struct tiered_epoch epoch = {.leader_epoch = 3};
	struct tiered_upload upload = {
		.segment = {.topic = str_of(args[0]),
			    .topic_id = uuid_from_words(1, 2),
			    .id = uuid_from_words(3, 4)},
		.metadata = {number(args[2]), 5, 6, 1, &epoch, 1},
		.log = file_piece(args[1]),
	};

	for (int i = 0; i < TIERED_INDEX_COUNT; i++)
		upload.indexes[i] = (struct object_piece){
			.data = arena_printf(&arena, "index %d", i), .len = 7};
	return tiered_upload(store, &upload, &output, NULL, &err);
}

static int segment_read(const char *name, bool is_log)
{
	struct tiered_manifest m = {0};
	struct tiered_entry *entries = NULL;
	struct tiered_topic *topics;
	size_t count;
	int rc = tiered_list_topics(store, str_of(name), &arena, &topics, &count, NULL, &err);

	if (rc == 0 && count > 0)
		rc = tiered_list_segments(store, topics, 0, &arena, &entries, &count, NULL, &err);
	if (rc < 0 || !entries || count == 0)
		return rc;

	const struct tiered_segment *s = &entries->segment;

	rc = tiered_read_manifest(store, s, &m, NULL, &err);
	if (rc == 0 && is_log)
		rc = tiered_read_log(store, s, &m, 0, output_extend((size_t)m.size_bytes),
				     (size_t)m.size_bytes, NULL, &err);
	for (int i = 0; i < TIERED_INDEX_COUNT && rc == 0 && !is_log; i++) {
		rc = tiered_read_indexes(store, s, m.indexes[i],
					 output_extend((size_t)m.indexes[i].len), NULL, &err);
		out_byte(&output, ',');
	}
	tiered_manifest_fini(&m);
	return rc;
}

static int run(struct str command, char **args)
{
	struct object_store *objects = store->objects;
	struct object_info info = {0};
	const char *key = args[0];
	int rc;

	if (str_is(command, "put") || str_is(command, "put-if")) {
		const struct object_piece piece = file_piece(args[1]);

		if (!args[2])
			return object_put(objects, key, &piece, 1, NULL, &err);
		snprintf(info.version.tag, sizeof(info.version.tag), "%s", args[2]);
		rc = object_put_if(objects, key, &piece, &info.version, NULL, &err);
		out_text(&output, info.version.tag);
	} else if (str_is(command, "get")) {
		rc = object_get(objects, key, &output, NULL, &err);
	} else if (str_is(command, "read")) {
		size_t len = (size_t)number(args[2]);

		rc = object_read(objects, key, number(args[1]), output_extend(len), len, NULL,
				 &err);
	} else if (str_is(command, "stat")) {
		rc = object_stat(objects, key, &info, NULL, &err);
		out_printf(&output, "%" PRId64 " %s", info.size_bytes, info.version.tag);
	} else if (str_is(command, "delete")) {
		rc = object_delete(objects, key, NULL, &err);
	} else if (str_is(command, "list") || str_is(command, "list-level")) {
		rc = object_list(objects, key,
				 str_is(command, "list") ? OBJECT_LIST_ALL : OBJECT_LIST_LEVEL,
				 NULL, print_entry, NULL, &err);
	} else if (str_is(command, "abort")) {
		rc = object_abort_uploads(objects, key, 0, NULL, &err);
		out_printf(&output, "%d", rc);
	} else if (str_is(command, "upload")) {
		rc = segment_upload(args);
	} else if (str_is(command, "remove")) {
		rc = tiered_delete(store, &(struct tiered_segment){.topic = str_of(key)}, NULL,
				   &err);
	} else {
		rc = segment_read(key, str_is(command, "log"));
	}
	return rc;
}

static const char *error_class(int rc)
{
	switch (rc) {
	case E_NOT_FOUND: return "missing";
	case E_UNREACHABLE: return "transient";
	case E_AUTH: return "denied";
	case E_EXISTS: return "changed";
	case E_INTERRUPTED: return "interrupted";
	default: return "permanent";
	}
}

static void interrupt(int signal UNUSED)
{
	/* NOLINTNEXTLINE(bugprone-signal-handler): it only sets an atomic flag. */
	object_store_interrupt(store->objects);
}

/* Retries are not among the plugin's settings. */
static int store_open(const char *url, const struct props *settings)
{
	const char *attempts = props_get(settings, "attempts");
	const char *silence = props_get(settings, "silence");

	if (!attempts)
		return tiered_store_open(
			&store, &(struct tiered_options){.url = url, .settings = settings}, &err);

	const struct object_options options = {.attempt_count = (int)number(attempts),
					       .silence_ms = silence ? number(silence) : 0,
					       .part_bytes = 100,
					       .backoff_ms = 1};

	store = xcalloc(1, sizeof(*store));
	store->key_prefix = xstrdup("");
	store->chunk_bytes = 4096;
	return object_store_open(&store->objects, url, &options, &err);
}

int main(int argc, char **argv)
{
	struct props settings;
	char **arg = argv + 2;

	assert(argc >= 4);
	arena_init(&arena);
	out_init(&output, SIZE_MAX / 2);
	props_init(&settings);
	while (props_set_pair(&settings, *arg, NULL) == 0)
		arg++;

	int rc = store_open(argv[1], &settings);

	if (rc == 0) {
		signal(SIGUSR1, interrupt);
		rc = run(str_of(*arg), arg + 1);
	}
	if (rc < 0)
		fprintf(stderr, "%s: %s\n", error_class(rc), err_message(&err));
	else if (output.len > 0)
		fwrite(output.data, 1, output.len, stdout);
	tiered_store_close(store);
	props_fini(&settings);
	return rc < 0;
}
