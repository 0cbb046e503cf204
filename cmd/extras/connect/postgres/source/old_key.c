/* Refuses the updates and deletes whose old key is unknown.
 *
 * Of the old row, the WAL has only the columns of the replica identity, and an update that changes
 * none of them has no old row at all. If the key has other columns, a delete would get the key of
 * another row, and an update would leave its old key undeleted.
 *
 * A change that is published through a partitioned table has the identity of its partition, which
 * the change does not name. But before a partition's first change, pgoutput describes the root and
 * then that partition (maybe_send_schema()), so all partitions seen so far are considered. */
#include "cmd/extras/connect/postgres/source/source_int.h"

static bool identity_has(const struct cdc_table *table, const char *name)
{
	for (size_t i = 0; i < table->identity_count; i++)
		if (strcmp(table->identity_names[i], name) == 0)
			return true;
	return false;
}

/* A key column of `table` that is outside the identity of `origin`, or NULL. */
static const char *key_outside_identity(const struct cdc_table *table,
					const struct cdc_table *origin)
{
	if (origin->identity == 'f' || !table->key_schema)
		return NULL;
	for (size_t i = 0; i < table->key_schema->field_count; i++) {
		const char *name = table->columns[table->key_columns[i]].name;

		if (!identity_has(origin, name))
			return name;
	}
	return NULL;
}

/* It is judged at once, because after a migration only the partitions that change are described
 * again. */
void cdc_old_key_add_partition(const struct cdc_table *table, struct cdc_table *partition)
{
	/* pgoutput applies a publication's column list to a partition by the root's numbers, so it
	 * can omit a column of the primary key that they share. */
	const bool has_root_key =
		table->identity == 'd' && partition->identity == 'd' && table->identity_count > 0;
	const char *name = key_outside_identity(table, has_root_key ? table : partition);

	partition->root_oid = table->oid;
	/* Without an identity, its rows cannot change. */
	if (name && (partition->identity_count > 0 || has_root_key))
		partition->unlogged_key = arena_strdup(&partition->arena, name);
}

void cdc_old_key_prepare(struct cdc_table *table, struct map *tables)
{
	struct cdc_table *other;
	const char *name = NULL;
	bool has_partitions = false;

	if (table->knows_old_keys)
		return;
	table->knows_old_keys = table->logs_whole_rows = true;
	MAP_FOREACH (tables, other, struct cdc_table, node) {
		if (other->root_oid != table->oid)
			continue;
		has_partitions = true;
		table->logs_whole_rows &= other->identity == 'f';
		if (other->unlogged_key)
			name = other->unlogged_key;
	}
	if (!has_partitions) {
		table->logs_whole_rows = table->identity == 'f';
		name = key_outside_identity(table, table);
	}
	table->unlogged_key = name ? arena_strdup(&table->arena, name) : NULL;
	if (name)
		say_warn("key column %s.%s is not in the replica identity, so deletes and updates "
			 "lack its old value (set REPLICA IDENTITY FULL)",
			 table->id, name);
}

const char *cdc_old_key_gap(const struct cdc_table *table, const struct cdc_tuple *before)
{
	if (table->logs_whole_rows || !table->key_schema)
		return NULL;
	if (!before->cells)
		return table->unlogged_key;
	for (size_t i = 0; i < table->key_schema->field_count; i++)
		if (!before->cells[table->key_columns[i]].text.data)
			return table->columns[table->key_columns[i]].name;
	return NULL;
}

int cdc_old_key_check(const struct cdc_config *config, const struct cdc_table *table,
		      const struct pgoutput_message *change, struct data_value *old_key,
		      struct err *err)
{
	const bool is_update = change->type == PGOUTPUT_UPDATE;

	if (!config->is_strict || (!is_update && change->type != PGOUTPUT_DELETE))
		return 0;

	const char *missing = cdc_old_key_gap(table, &change->before);

	if (!missing)
		return 0;
	/* What is skipped of an update is only the delete that it may imply. */
	if (strpbrk(config->skipped_ops, is_update ? "ud" : "d") ||
	    (is_update && config->row_failures != CDC_FAILURE_FAIL)) {
		*old_key = data_value_null(NULL);
		return 0;
	}
	return err_set(err, E_MALFORMED,
		       "%s lacks the old value of the key column %s.%s (set REPLICA IDENTITY FULL, "
		       "also on partitions; for the earlier changes, set " CDC_SKIPPING
		       ", which skips such deletes and assumes that updates keep their key; if no "
		       "table needs deletes, set skipped.operations=t,d)",
		       is_update ? "an update" : "a delete", table->id, missing);
}
