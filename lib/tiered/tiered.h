/* Tiered log segments in an object store, in the layout of Aiven's plugin for Apache Kafka. Each is
 * three objects, named PREFIX TOPIC-TOPIC_ID/PARTITION/START_OFFSET-SEGMENT_ID and a suffix:
 *
 *	.log		the segment; the plugin may have compressed it in chunks
 *	.indexes	its indexes, back to back
 *	.rsm-manifest	tiered/manifest.h
 *
 * The manifest is written last and deleted first, so a segment that has one is complete.
 *
 * Calls block, and have the threading rules and the errors of object/object.h. Nothing is cached.
 */
#ifndef KAVKA_TIERED_TIERED_H
#define KAVKA_TIERED_TIERED_H

#include "base/props.h"
#include "object/object.h"
#include "tiered/manifest.h"

/* The value of remote.log.storage.manager.class.name that selects the plugin. */
#define TIERED_PLUGIN_CLASS "io.aiven.kafka.tieredstorage.RemoteStorageManager"

/* Fixed after tiered_store_open(). */
struct tiered_store {
	struct object_store *objects; /* for object_store_interrupt() and object_store_url() */
	char *key_prefix;
	int32_t chunk_bytes;
	unsigned custom_fields; /* a bit for each tag of the custom metadata to write */
};

struct tiered_options {
	/* As for object_store_open(). NULL: `settings` select the back end and the location. */
	const char *url;
	/* The plugin's, among others; may be NULL. */
	const struct props *settings;
	const char *settings_prefix; /* NULL: "rsm.config." */
	bool creates_directory;
};

/* Sends no request, and logs a warning for a setting that has no effect. E_INVALID; E_UNSUPPORTED,
 * which names the setting, for encryption and other back ends; -errno for a directory. */
MUST_USE int tiered_store_open(struct tiered_store **out, const struct tiered_options *options,
			       struct err *err);
void tiered_store_close(struct tiered_store *store);

/* ---- Writing --------------------------------------------------------------------------------- */

struct tiered_upload {
	struct tiered_segment segment;
	struct tiered_metadata metadata;
	struct object_piece log;                         /* a file */
	struct object_piece indexes[TIERED_INDEX_COUNT]; /* empty where there is none */
};

/* Verifies the checksums and offsets of all batches, uploads the three objects, and checks their
 * sizes in the store. E_CORRUPT: the local segment is damaged, and nothing was uploaded. After any
 * other error, call tiered_delete(). Appends to `custom_metadata`, unless that is NULL, what the
 * settings ask to keep in the segment's record: by default nothing. */
MUST_USE int tiered_upload(struct tiered_store *store, const struct tiered_upload *upload,
			   struct out *custom_metadata, const struct object_watch *watch,
			   struct err *err);

/* Deletes whatever exists of a segment, including unfinished uploads. */
MUST_USE int tiered_delete(struct tiered_store *store, const struct tiered_segment *segment,
			   const struct object_watch *watch, struct err *err);

/* ---- Reading --------------------------------------------------------------------------------- */

/* Free the result with tiered_manifest_fini(). Also the errors of tiered_manifest_parse(). */
MUST_USE int tiered_read_manifest(struct tiered_store *store, const struct tiered_segment *segment,
				  struct tiered_manifest *out, const struct object_watch *watch,
				  struct err *err);

/* Reads `len` bytes at `pos` of the uncompressed segment, within manifest->size_bytes. Of a
 * compressed one it fetches each chunk that the range touches, and needs memory for two chunks, so
 * such reads should be aligned to manifest->chunk_bytes. Batches are not verified. E_CORRUPT: the
 * object does not match the manifest. */
MUST_USE int tiered_read_log(struct tiered_store *store, const struct tiered_segment *segment,
			     const struct tiered_manifest *manifest, int64_t pos, void *data,
			     size_t len, const struct object_watch *watch, struct err *err);

/* Reads `range` of the indexes object: one of manifest->indexes, a part of one, or several adjacent
 * ones. An empty range needs no request. E_CORRUPT as above. */
MUST_USE int tiered_read_indexes(struct tiered_store *store, const struct tiered_segment *segment,
				 struct tiered_range range, void *data,
				 const struct object_watch *watch, struct err *err);

/* ---- Listing, without the cluster's metadata ------------------------------------------------- */

struct tiered_topic {
	struct str name;
	struct uuid id;
};

/* Gives in `arena` the topics with this name, or all if it is null. A name has several ids if the
 * topic was recreated. */
MUST_USE int tiered_list_topics(struct tiered_store *store, struct str name, struct arena *arena,
				struct tiered_topic **out, size_t *count,
				const struct object_watch *watch, struct err *err);

/* Gives in `arena` the partitions that have objects, in ascending order. */
MUST_USE int tiered_list_partitions(struct tiered_store *store, const struct tiered_topic *topic,
				    struct arena *arena, int32_t **out, size_t *count,
				    const struct object_watch *watch, struct err *err);

struct tiered_entry {
	struct tiered_segment segment; /* borrows the topic's name */
	bool is_complete;              /* it has a manifest */
	int64_t stored_bytes;          /* of its objects */
	int64_t modified_ms;           /* of the newest one */
};

/* Gives in `arena` the segments that have any object, in the order of their start offsets. They may
 * overlap, because each leader uploads its own segments. After an unclean election they may even
 * disagree: the records of the higher leader epoch are the partition's. */
MUST_USE int tiered_list_segments(struct tiered_store *store, const struct tiered_topic *topic,
				  int32_t partition, struct arena *arena, struct tiered_entry **out,
				  size_t *count, const struct object_watch *watch, struct err *err);

#endif
