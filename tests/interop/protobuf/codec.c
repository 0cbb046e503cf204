/* kavka's Protobuf schemas and codec as a filter, for compare.py.
 *
 *	protobuf_codec [IMPORT_PATH FILE]...	the files of a schema, references first
 *
 * Each line of input gets one line of output, which is "error: REASON" if it fails:
 *
 *	describe [NAME]		the fields of that message, or all types of the last file, as JSON
 *	read STYLE HEX		the JSON of message indexes and bytes; STYLE is mapping or details
 *	write STYLE NAME JSON	message indexes and bytes in hexadecimal */
#include "schema/plain.h"
#include "schema/protobuf.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BYTES_MAX (1 << 28)

static json_t *field_describe(const struct protobuf_field *f)
{
	return json_pack("{sI ss ss si ss? si sb sb sb sb sb}", "number", (json_int_t)f->number,
			 "name", f->name, "json_name", f->json_name, "type", f->type, "type_name",
			 f->named ? f->named->name : NULL, "oneof", f->oneof, "repeated",
			 f->is_repeated, "required", f->is_required, "packed", f->is_packed,
			 "presence", f->has_presence, "map", protobuf_field_is_map(f));
}

static json_t *type_describe(const struct protobuf_named *type)
{
	json_t *members = json_array();

	for (size_t i = 0; i < type->count; i++)
		json_array_append_new(members, type->is_enum
						       ? json_pack("[si]", type->values[i].name,
								   type->values[i].number)
						       : field_describe(&type->fields[i]));
	return members;
}

/* The types of a file are a list that begins at its root. */
static json_t *file_describe(const struct protobuf_named *root)
{
	json_t *types = json_object();

	for (const struct protobuf_named *n = root->next; n; n = n->next)
		json_object_set_new(types, n->name, type_describe(n));
	return types;
}

static int command_run(const struct protobuf_schema *schema, char *line, struct out *reply,
		       struct err *err)
{
	const char *verb = strsep(&line, " "), *word = strsep(&line, " ");
	enum protobuf_style style;
	struct out bytes;
	int rc;

	if (strcmp(verb, "describe") == 0) {
		const struct protobuf_named *type = word ? protobuf_schema_any(schema, str_of(word))
							 : protobuf_schema_find(schema, NULL, 0);
		json_t *json;
		char *text;

		if (!type)
			return err_set(err, E_NOT_FOUND, "no message %s", word);
		json = word ? type_describe(type) : file_describe(type);
		text = json_dumps(json, JSON_COMPACT);
		out_text(reply, text);
		free(text);
		json_decref(json);
		return 0;
	}
	if (!word || !line)
		return err_set(err, E_USAGE, "missing arguments");
	style = strcmp(word, "details") == 0 ? PROTOBUF_DETAILS : PROTOBUF_MAPPING;
	out_init(&bytes, BYTES_MAX);
	if (strcmp(verb, "write") == 0) {
		word = strsep(&line, " ");
		rc = protobuf_write(schema, style, word, str_of(line), &bytes, err);
		plain_hex(reply, (struct slice){.data = bytes.data, .len = bytes.len});
	} else {
		struct protobuf_indexes indexes;
		struct slice record;

		rc = plain_unhex(str_of(line), &bytes, err);
		record = (struct slice){.data = bytes.data, .len = bytes.len};
		if (rc == 0)
			rc = protobuf_indexes_read(&record, &indexes, err);
		if (rc == 0)
			rc = protobuf_read(schema, style, NULL, &indexes, record, reply, err);
	}
	out_fini(&bytes);
	return rc;
}

int main(int argc, char **argv)
{
	struct protobuf_schema *schema = protobuf_schema_new();
	struct err err = {0};
	char *text = NULL;
	size_t cap = 0;
	struct out reply;
	int rc = 0;

	for (int i = 1; rc == 0 && i + 1 < argc; i += 2) {
		FILE *file = fopen(argv[i + 1], "r");

		if (!file || getdelim(&text, &cap, '\0', file) < 0)
			rc = err_set(&err, E_NOT_FOUND, "cannot be read");
		else
			rc = protobuf_schema_add(schema, argv[i], text, &err);
		if (rc < 0)
			fprintf(stderr, "%s: %s\n", argv[i], err_message(&err));
		if (file)
			fclose(file);
	}
	if (rc == 0)
		protobuf_schema_link(schema);
	out_init(&reply, BYTES_MAX);
	while (rc == 0 && getline(&text, &cap, stdin) > 0) {
		text[strcspn(text, "\n")] = '\0';
		out_reset(&reply);
		if (command_run(schema, text, &reply, &err) < 0)
			printf("error: %s\n", err_message(&err));
		else
			printf("%.*s\n", (int)reply.len, (const char *)reply.data);
	}
	out_fini(&reply);
	free(text);
	protobuf_schema_free(schema);
	return rc < 0;
}
