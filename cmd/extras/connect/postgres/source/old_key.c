/* Refuses the updates and deletes whose old key is unknown.
 *
 * Of the old row, the WAL has only the columns of the replica identity, and an update that changes
 * none of them has no old row at all. If the key has other columns, a delete would get the key of
 * another row, and an update would leave its old key undeleted. */
#include "cmd/extras/connect/postgres/source/source_int.h"

static bool has_old_value(const struct cdc_table *table, size_t index,
			  const struct cdc_tuple *before)
{
	const struct cdc_column *column = &table->columns[index];

	if (!before->cells)
		return column->is_logged;
	return before->cells[index].text.data || (table->logs_whole_rows && column->is_optional);
}

const struct cdc_column *cdc_old_key_gap(const struct cdc_table *table,
					 const struct cdc_tuple *before)
{
	for (size_t i = 0; table->key_schema && i < table->key_schema->field_count; i++)
		if (!has_old_value(table, table->key_columns[i], before))
			return &table->columns[table->key_columns[i]];
	return NULL;
}

int cdc_old_key_check(const struct cdc_config *config, const struct cdc_table *table,
		      const struct pgoutput_message *change, struct data_value *old_key,
		      struct err *err)
{
	const bool is_update = change->type == PGOUTPUT_UPDATE;

	if (!config->is_strict || (!is_update && change->type != PGOUTPUT_DELETE))
		return 0;

	const struct cdc_column *missing = cdc_old_key_gap(table, &change->before);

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
		       "also on partitions, and until the earlier changes are read " CDC_SKIPPING
		       ", which skips such deletes and assumes that updates keep their key; if no "
		       "table needs deletes, set skipped.operations=t,d)",
		       is_update ? "an update" : "a delete", table->id, missing->name);
}
