/* Refuses the updates and deletes whose old key is unknown.
 *
 * Of the old row, the WAL has only the columns of the replica identity, and an update that changes
 * none of them has no old row at all. If the key has other columns, a delete would get the key of
 * another row, and an update would leave its old key undeleted.
 *
 * A change that is published through a partitioned table has the identity of its partition, while
 * the columns are marked according to that of the root. */
#include "cmd/extras/connect/postgres/source/source_int.h"

static bool has_old_value(const struct cdc_table *table, size_t index,
			  const struct cdc_tuple *before)
{
	const struct cdc_column *column = &table->columns[index];

	if (before->cells)
		return before->cells[index].text.data ||
		       (column->is_identity && column->is_optional);
	/* Only a partition omits the old row despite FULL. It has the root's primary key. */
	return table->identity == 'f' ? column->key_rank > 0 : column->is_identity;
}

int cdc_old_key_check(const struct cdc_config *config, const struct cdc_table *table,
		      const struct pgoutput_message *change, struct data_value *old_key,
		      struct err *err)
{
	const bool is_update = change->type == PGOUTPUT_UPDATE;
	const char *missing = NULL;

	if (!config->is_strict || !table->key_schema ||
	    (!is_update && change->type != PGOUTPUT_DELETE))
		return 0;
	for (size_t i = 0; i < table->key_schema->field_count; i++)
		if (!has_old_value(table, table->key_columns[i], &change->before))
			missing = table->columns[table->key_columns[i]].name;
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
		       "also on partitions; until the earlier changes are read, " CDC_SKIPPING
		       " skips such deletes and assumes that updates keep their key)",
		       is_update ? "an update" : "a delete", table->id, missing);
}
