/* Whether this broker sees the same store as the others. A mistyped URL or a share that is not
 * mounted gives it one that accepts uploads just as well.
 *
 * A broker puts a marker object with its id into its store before it uploads. So the cluster's
 * store has the marker of every broker that has finished an upload, and the one with the lowest id
 * is the reference. Without that marker, a broker uploads and deletes nothing, locally or remotely.
 *
 * If the first uploads of a cluster go to different stores at the same moment, they finish. The
 * brokers then agree on one reference, and those with another store stop. */
#include "remote/remote_int.h"

#include "base/say.h"

#include <stdio.h>

#define NAME_BYTES 64

static void marker_name(const struct markers *markers, int32_t broker_id, char name[NAME_BYTES])
{
	char id[UUID_TEXT_LEN + 1];

	snprintf(name, NAME_BYTES, "kavka-%s-%d.marker", uuid_format(markers->topic_id, id),
		 broker_id);
}

struct markers markers_current(const struct remote *remote)
{
	return (struct markers){remote->topic.id, remote->topic.min_uploader_id};
}

static bool markers_eq(struct markers a, struct markers b)
{
	return uuid_eq(a.topic_id, b.topic_id) && a.reference_id == b.reference_id;
}

int markers_check(const struct markers *markers, struct remote_store *store, struct err *err)
{
	char name[NAME_BYTES];
	int rc;

	if (markers->reference_id == NO_UPLOADER)
		return 0;
	marker_name(markers, markers->reference_id, name);
	rc = store->keep_marker(store, name, false, err);
	if (rc != E_NOT_FOUND)
		return rc;
	return err_set(err, rc,
		       "this is not the store that broker %d has uploaded to: it lacks %s (correct "
		       "the URL or the mount; if the store is right, create that object)",
		       markers->reference_id, name);
}

int markers_add(const struct markers *markers, struct remote_store *store, int32_t broker_id,
		struct err *err)
{
	char name[NAME_BYTES];
	int rc = markers_check(markers, store, err);

	if (rc < 0 || broker_id == markers->reference_id)
		return rc;
	marker_name(markers, broker_id, name);
	return store->keep_marker(store, name, true, err);
}

/* ---- The shard's own check ------------------------------------------------------------------- */

static void check_run(struct env_work *work)
{
	struct remote *remote = CONTAINER_OF(work, struct remote, check.work);

	work->rc = markers_check(&remote->check.pending, remote->store, &remote->check.err);
}

static void check_done(struct env_work *work)
{
	struct remote *remote = CONTAINER_OF(work, struct remote, check.work);
	struct store_check *check = &remote->check;

	check->is_running = false;
	if (remote->is_stopped)
		return;
	if (work->rc < 0) {
		say_error("uploads and retention of tiered topics are suspended: %s",
			  err_message(&check->err));
		backoff_fail(&check->backoff, remote);
		return;
	}
	check->passed = check->pending;
	check->backoff = (struct backoff){0};
}

bool store_is_verified(const struct remote *remote)
{
	if (remote->topic.min_uploader_id == NO_UPLOADER)
		return metadata_topic_is_all_loaded(remote);
	return markers_eq(remote->check.passed, markers_current(remote));
}

void store_check_tick(struct remote *remote)
{
	struct store_check *check = &remote->check;

	if (check->is_running || remote->topic.min_uploader_id == NO_UPLOADER ||
	    store_is_verified(remote) || !backoff_is_over(&check->backoff, remote))
		return;
	check->is_running = true;
	check->pending = markers_current(remote);
	check->err = (struct err){0};
	check->work = (struct env_work){.run = check_run, .done = check_done};
	remote->store->submit(remote->store, remote->shard, REMOTE_POOL_READ, &check->work);
}
