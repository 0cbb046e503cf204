#include "clients/node_table.h"

#include "base/mem.h"
#include "metadata/image.h"

#include <stdlib.h>
#include <string.h>

/* NULL if the node is not registered. */
static const struct uuid *incarnation_of(const struct image *image, int32_t node_id)
{
	const struct image_broker *broker = image_broker(image, node_id);

	if (broker)
		return &broker->incarnation_id;

	const struct image_controller *controller = image_controller(image, node_id);

	return controller ? &controller->incarnation_id : nullptr;
}

static struct node_row *node_table_find(const struct node_table *t, const struct node_login *login)
{
	for (size_t i = 0; i < t->count; i++)
		if (t->rows[i].node_id == login->node_id &&
		    t->rows[i].listener_type == login->listener_type)
			return &t->rows[i];
	return nullptr;
}

static void node_row_fini(struct node_row *row)
{
	free(row->principal);
	free(row->host);
}

void node_table_fini(struct node_table *t)
{
	for (size_t i = 0; i < t->count; i++)
		node_row_fini(&t->rows[i]);
	free(t->rows);
}

bool node_table_lacks(const struct node_table *t, const struct image *image,
		      const struct node_login *login)
{
	const struct uuid *incarnation_id = incarnation_of(image, login->node_id);
	const struct node_row *row = node_table_find(t, login);

	if (!incarnation_id)
		return false;
	return !row || !uuid_eq(row->incarnation_id, *incarnation_id) ||
	       strcmp(row->principal, login->principal) != 0 || strcmp(row->host, login->host) != 0;
}

void node_table_put(struct node_table *t, const struct image *image, const struct node_login *login)
{
	const struct uuid *incarnation_id = incarnation_of(image, login->node_id);

	if (!incarnation_id)
		return;
	node_table_expire(t, image);

	struct node_row *row = node_table_find(t, login);

	if (row) {
		node_row_fini(row);
	} else {
		t->rows = grow_array(t->rows, t->count, &t->cap, sizeof(*t->rows));
		row = &t->rows[t->count++];
	}
	*row = (struct node_row){
		.node_id = login->node_id,
		.listener_type = login->listener_type,
		.principal = xstrdup(login->principal),
		.host = xstrdup(login->host),
		.incarnation_id = *incarnation_id,
	};
}

void node_table_expire(struct node_table *t, const struct image *image)
{
	size_t kept = 0;

	for (size_t i = 0; i < t->count; i++) {
		struct node_row *row = &t->rows[i];
		const struct uuid *incarnation_id = incarnation_of(image, row->node_id);

		if (incarnation_id && uuid_eq(row->incarnation_id, *incarnation_id))
			t->rows[kept++] = *row;
		else
			node_row_fini(row);
	}
	t->count = kept;
}
