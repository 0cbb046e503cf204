/* profile: clusters by name (kaf's config, rpk's profile). */
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/connection/profile.h"
#include "cmd/cli/connection/protect.h"
#include "cmd/cli/connection/setting_keys.h"
#include "cmd/cli/output.h"
#include "cmd/profile/identify.h"
#include "cmd/profile/import.h"

#include "base/near.h"
#include "base/redact.h"
#include "base/warning.h"
#include "client/config/librdkafka.h"
#include "output/json_out.h"
#include "output/print.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct profile_args {
	struct output_args output;
	const char *bootstrap_server, *from, *name;
	bool use, secrets;
};

#define AT(field) offsetof(struct profile_args, field)

static int profile_list(struct run *run, void *args);
static int profile_show(struct run *run, void *args);
static int profile_add(struct run *run, void *args);
static int profile_import(struct run *run, void *args);
static int profile_set(struct run *run, void *args);
static int profile_use(struct run *run, void *args);
static int profile_current(struct run *run, void *args);
static int profile_remove(struct run *run, void *args);

static const struct opt output_opts[] = {OPTS_OUTPUT, OPT_END};

static const struct opt quiet_opts[] = {
	{"quiet", OPT_FLAG, AT(output.quiet), .help = "Print data, warnings and errors only."},
	OPT_END,
};

static const struct opt show_opts[] = {
	OPTS_OUTPUT,
	{"secrets", OPT_FLAG, AT(secrets), .help = "Also print passwords."},
	OPT_END,
};

#define OPT_SERVER \
	{ \
		"bootstrap-server", \
		OPT_STRING, \
		AT(bootstrap_server), \
		.arg = "servers", \
		.brief = 'b', \
		.help = "A comma-separated list of bootstrap brokers (host:port)."}, \
		{"from", \
		 OPT_STRING, \
		 AT(from), \
		 .arg = "config file", \
		 .complete = COMPLETE_FILE, \
		 .help = "Import the configs of this properties file."}, \
	{ \
		"quiet", OPT_FLAG, AT(output.quiet), \
			.help = "Print data, warnings and errors only." \
	}

static const struct opt add_opts[] = {
	OPT_SERVER,
	{"use", OPT_FLAG, AT(use), .help = "Make it the current profile."},
	OPT_END,
};

static const struct opt set_opts[] = {OPT_SERVER, OPT_END};

static const struct opt import_opts[] = {
	{"name", OPT_STRING, AT(name), .arg = "name",
	 .summary = "The profile's name, or a prefix for several",
	 .help = "The profile's name, or a prefix for the names of a YAML file's clusters."},
	{"bootstrap-server", OPT_STRING, AT(bootstrap_server), .arg = "servers", .brief = 'b',
	 .help = "The bootstrap brokers (host:port), if the file names none."},
	{"use", OPT_FLAG, AT(use), .help = "Make the tool's current cluster the current profile."},
	{"quiet", OPT_FLAG, AT(output.quiet), .help = "Print data, warnings and errors only."},
	OPT_END,
};

#define SUB(label, rows, function, ...) \
	VERB(label, .opts = (rows), .run = (function), .args_size = sizeof(struct profile_args), \
	     .complete_words = COMPLETE_PROFILE, __VA_ARGS__)

static const struct command *const profile_verbs[] = {
	SUB("list", output_opts, profile_list, .also = "ls", .summary = "list all profiles",
	    .is_read_only = true),
	SUB("show", show_opts, profile_show, .also = "print describe cat", .words = "[name]",
	    .summary = "show the configs of a profile", .is_read_only = true),
	SUB("add", add_opts, profile_add, .also = "create new", .words = "name [key=value ...]",
	    .summary = "create a profile"),
	SUB("set", set_opts, profile_set, .words = "name key=value ...",
	    .summary = "set configs of a profile; key= removes the key"),
	SUB("use", quiet_opts, profile_use, .also = "select switch", .words = "name",
	    .summary = "set the current profile"),
	SUB("current", quiet_opts, profile_current,
	    .summary = "print the name of the current profile", .is_read_only = true),
	SUB("remove", quiet_opts, profile_remove, .also = "delete rm", .words = "name ...",
	    .summary = "remove profiles"),
	VERB("import", .words = "tool [file]", .complete_words = COMPLETE_FILE,
	     .summary = "import from kcat, librdkafka, java, rpk, kaf or kafkactl",
	     .opts = import_opts, .args_size = sizeof(struct profile_args), .run = profile_import),
	NULL,
};

static const struct opt profile_opts[] = {OPT_END};

static const struct example profile_examples[] = {
	{"kavka profile add work -b broker1:9092", "create a profile"},
	{"kavka profile use work", "make it the default for all commands"},
	{"kavka topics list --profile work", "use it for one command"},
	{"kavka profile set work protect=confirm", "ask before data is deleted"},
	{0},
};

static const struct first_step profile_first_steps[] = {
	{STAGE_BROKER, "kavka profile add prod -b host:9092 --use", "or use an existing cluster"},
	{0},
};

const struct command cmd_profile = {
	.name = "profile",
	.summary = "manage named connection profiles for clusters",
	.opts = profile_opts,
	.args_size = sizeof(struct profile_args),
	.verbs = profile_verbs,
	.section = SECTION_GENERAL,
	.examples = profile_examples,
	.first_steps = profile_first_steps,
};

/* ---- Helpers ------------------------------------------------------------------------------ */

static int profile_words(const struct run *run, unsigned min, unsigned max, struct err *err)
{
	if (run->word_count < min)
		return err_set(err, E_USAGE, "say: %s %s", run->name, run->command->words);
	if (run->word_count > max)
		return err_set(err, E_USAGE, "unexpected argument '%s'", run->words[max]);
	return 0;
}

/* Notes a variable that keeps commands from using the profile that is presented as current. */
static void profile_note_override(const struct run *run, const char *name)
{
	const char *servers = getenv(BOOTSTRAP_VARIABLE), *other = getenv(PROFILE_VARIABLE);

	if (servers && *servers)
		output_note(run, BOOTSTRAP_VARIABLE " is set: commands use %s, not profile %s",
			    servers, name);
	else if (other && *other && strcmp(other, name) != 0)
		output_note(run, PROFILE_VARIABLE " is set: commands use profile %s, not %s", other,
			    name);
}

static int profile_make_current(const struct run *run, struct profiles *p, const char *name,
				struct err *err)
{
	int rc = profiles_use(p, name, err);

	if (rc == 0)
		profile_note_override(run, name);
	return rc;
}

/* Opens the file, does `change` to it and saves it. */
static int profile_change(struct run *run, const struct profile_args *args,
			  int (*change)(struct run *run, const struct profile_args *args,
					struct profiles *p, struct err *err))
{
	struct profiles *p;
	struct err err = {0};
	int rc = profiles_open(&p, &err);

	if (rc == 0) {
		rc = change(run, args, p, &err);
		if (rc == 0)
			rc = profiles_save(p, &err);
		profiles_free(p);
	}
	if (rc == E_USAGE)
		return help_usage(run, &err);
	return rc < 0 ? help_failure(run, &err) : EXIT_OK;
}

/* A mistyped key would be without effect, and nobody would notice. */
static int key_check(const char *key, const char *value, struct err *err)
{
	struct client_config *config;
	struct near near;
	int rc;

	if (setting_is_of_service(key) || strcmp(key, PROTECT_ID_KEY) == 0)
		return 0;
	if (strcmp(key, PROTECT_KEY) == 0)
		return protect_check_value(value, err);
	if (!redact_is_name(key))
		return err_set(err, E_INVALID,
			       "a line is not a config (a value that spans lines needs a backslash "
			       "at the end of each)");
	if (librdkafka_unsupported(key))
		return err_set(err, E_INVALID, "%s is not supported: %s", key,
			       librdkafka_unsupported(key));
	if (client_config_find(key) < 0) {
		near_init(&near, key);
		near_offer(&near, PROTECT_KEY);
		for (int i = 0; i < CC_COUNT; i++)
			near_offer(&near, client_config_rows[i].name);
		if (near.best)
			return err_set(err, E_INVALID, "unknown config '%s'; did you mean %s?", key,
				       near.best);
		return err_set(err, E_INVALID, "unknown config '%s'", key);
	}
	config = client_config_new(CLIENT_ADMIN | CLIENT_PRODUCER | CLIENT_CONSUMER);
	rc = client_config_set(config, key, value, err);
	client_config_free(config);
	return rc;
}

/* Applies KEY=VALUE operands to `props`. An empty value clears the config under both its names. */
static int profile_read_pairs(const struct run *run, struct props *props, struct err *err)
{
	struct props pairs;
	int rc = 0;

	props_init(&pairs);
	for (unsigned i = 1; rc == 0 && i < run->word_count; i++)
		rc = props_set_pair(&pairs, redact_pair(run->words[i]), err);
	for (size_t i = pairs.count; i-- > 0;) {
		const char *key = pairs.items[i].key;

		if (*pairs.items[i].value)
			continue;
		props_set(props, key, "");
		props_set(props, librdkafka_kafka_key(key), "");
		props_remove(&pairs, key);
	}
	librdkafka_translate(&pairs);
	for (size_t i = 0; i < pairs.count; i++)
		props_set(props, pairs.items[i].key, pairs.items[i].value);
	props_fini(&pairs);
	return rc;
}

/* What the options and the words behind the name say, put into the profile. */
static int profile_fill(struct run *run, const struct profile_args *args, struct profiles *p,
			struct err *err)
{
	const char *host_check = client_config_rows[CC_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM].name;
	struct props props;
	int rc = 0;

	/* As from an unset variable: the profile would silently connect to the default server. */
	if (args->bootstrap_server && !*args->bootstrap_server)
		warning(WARN_CONSEQUENCE, "--bootstrap-server is empty; the default applies");
	props_init(&props);
	if (args->from)
		rc = librdkafka_read(&props, args->from, err);
	/* In a file, the empty value disables the check; below, it would remove the key. */
	if (props_get(&props, host_check) && !*props_get(&props, host_check))
		props_set(&props, host_check, "none");
	if (rc == 0)
		rc = profile_read_pairs(run, &props, err);
	profile_resolve_paths(&props, args->from);
	if (args->bootstrap_server)
		props_set(&props, "bootstrap.servers", args->bootstrap_server);
	/* A client would prefer a new profile's default server to the controllers. */
	if (run->command->run == profile_add && props_get(&props, "bootstrap.controllers") &&
	    !props_get(&props, "bootstrap.servers"))
		props_set(&props, "bootstrap.servers", "");
	if (identify_is_outdated(&props))
		props_set(&props, PROTECT_ID_KEY, "");
	for (size_t i = 0; rc == 0 && i < props.count; i++) {
		const char *key = props.items[i].key, *value = props.items[i].value;

		/* A line of a pasted key is read as a key without a value. */
		rc = *value || !redact_is_name(key) ? key_check(key, value, err) : 0;
		if (rc == 0)
			rc = profiles_set(p, run->words[0], key, *value ? value : NULL, err);
	}
	props_fini(&props);
	return rc;
}

/* ---- Changing ----------------------------------------------------------------------------- */

static int add_change(struct run *run, const struct profile_args *args, struct profiles *p,
		      struct err *err)
{
	const char *name = run->words[0];
	int rc;

	if (profiles_has(p, name))
		return err_set(err, E_EXISTS,
			       "profile '%s' already exists (kavka profile set changes it)", name);
	/* Made also when nothing is said of it. */
	rc = profiles_set(p, name, "bootstrap.servers", BOOTSTRAP_DEFAULT, err);
	if (rc == 0)
		rc = profile_fill(run, args, p, err);
	if (rc == 0 && args->use)
		rc = profile_make_current(run, p, name, err);
	if (rc == 0 && args->use)
		output_say("Added profile %s, the current one now.\n", name);
	else if (rc == 0)
		output_say("Added profile %s. It is not current; to switch: kavka profile use %s\n",
			   name, name);
	return rc;
}

static int profile_add(struct run *run, void *args)
{
	struct err err = {0};

	if (profile_words(run, 1, UINT32_MAX, &err) < 0)
		return help_usage(run, &err);

	int code = profile_change(run, args, add_change);

	if (code == EXIT_OK)
		identify_cluster(run, run->words[0]);
	return code;
}

struct import {
	struct run *run;
	const struct profile_args *args;
	struct profiles *profiles;
	unsigned count;
	bool has_switched;
};

static const char *import_name(const struct import *im, const struct imported_cluster *c)
{
	struct arena *a = &im->run->arena;
	char *name = arena_strdup(a, c->name);

	for (char *at = name; *at; at++)
		if (!isalnum((unsigned char)*at) && !strchr(PROFILE_NAME_PUNCTUATION, *at))
			*at = '_';
	if (!im->args->name)
		return name;
	if (c->is_named_after_file)
		return im->args->name;
	return arena_printf(a, "%s-%s", im->args->name, name);
}

static int import_cluster(void *ctx, struct imported_cluster *c, struct err *err)
{
	struct import *im = ctx;
	const char *name = import_name(im, c), *servers = props_get(&c->props, "bootstrap.servers");
	bool use = im->args->use && c->is_current;
	int rc;

	if (!servers)
		servers = im->args->bootstrap_server;
	if (!servers || !*servers) {
		warning(WARN_CONSEQUENCE,
			"skipped %s: it names no brokers (add --bootstrap-server)", name);
		return 0;
	}
	if (profiles_has(im->profiles, name)) {
		warning(WARN_CONSEQUENCE,
			"skipped %s: the profile exists (remove it, or add --name)", name);
		return 0;
	}
	rc = profiles_set(im->profiles, name, "bootstrap.servers", servers, err);
	for (size_t i = 0; rc == 0 && i < c->props.count; i++) {
		const struct prop *prop = &c->props.items[i];

		if (!setting_is_of_service(prop->key) && strcmp(prop->key, PROTECT_KEY) != 0 &&
		    strcmp(prop->key, PROTECT_ID_KEY) != 0 && client_config_find(prop->key) < 0)
			warning(WARN_CONSEQUENCE, "%s: skipped %s, which has no effect in kavka",
				name, prop->key);
		else
			rc = profiles_set(im->profiles, name, prop->key, prop->value, err);
	}
	if (rc == 0 && use)
		rc = profile_make_current(im->run, im->profiles, name, err);
	if (rc < 0)
		return rc;
	if (c->unsupported)
		warning(WARN_CONSEQUENCE,
			"%s: its %s cannot be imported; complete it with kavka profile set", name,
			c->unsupported);
	output_say("Imported profile %s%s.\n", name, use ? " and made it current" : "");
	im->count++;
	im->has_switched |= use;
	return 0;
}

static int import_change(struct run *run, const struct profile_args *args, struct profiles *p,
			 struct err *err)
{
	struct import im = {run, args, .profiles = p};
	const char *path = run->word_count > 1 ? run->words[1] : NULL;
	int rc = import_read(run->words[0], path, &run->arena, &im, import_cluster, err);

	if (rc == 0 && im.count == 0)
		return err_set(err, E_INVALID, "no profile was imported");
	if (rc == 0 && !im.has_switched)
		output_say("The current profile is unchanged; to switch: kavka profile use NAME\n");
	return rc;
}

static int profile_import(struct run *run, void *args)
{
	struct err err = {0};

	if (profile_words(run, 1, 2, &err) < 0)
		return help_usage(run, &err);
	return profile_change(run, args, import_change);
}

static int set_change(struct run *run, const struct profile_args *args, struct profiles *p,
		      struct err *err)
{
	struct props before;
	int rc;

	/* Only to tell when there is none. */
	props_init(&before);
	rc = profiles_read(p, run->words[0], &before, err);
	props_fini(&before);
	if (rc == 0 && run->word_count < 2 && !args->from && !args->bootstrap_server)
		return profile_words(run, 2, UINT32_MAX, err);
	return rc < 0 ? rc : profile_fill(run, args, p, err);
}

static int profile_set(struct run *run, void *args)
{
	struct err err = {0};

	if (profile_words(run, 1, UINT32_MAX, &err) < 0)
		return help_usage(run, &err);

	int code = profile_change(run, args, set_change);

	if (code == EXIT_OK)
		identify_cluster(run, run->words[0]);
	return code;
}

static int use_change(struct run *run, const struct profile_args *args, struct profiles *p,
		      struct err *err)
{
	(void)args;
	return profile_make_current(run, p, run->words[0], err);
}

static int profile_use(struct run *run, void *args)
{
	struct err err = {0};

	if (profile_words(run, 1, 1, &err) < 0)
		return help_usage(run, &err);
	return profile_change(run, args, use_change);
}

static int remove_change(struct run *run, const struct profile_args *args, struct profiles *p,
			 struct err *err)
{
	int rc = 0;

	(void)args;
	for (unsigned i = 0; rc == 0 && i < run->word_count; i++)
		rc = profiles_remove(p, run->words[i], err);
	return rc;
}

static int profile_remove(struct run *run, void *args)
{
	struct err err = {0};

	if (profile_words(run, 1, UINT32_MAX, &err) < 0)
		return help_usage(run, &err);
	return profile_change(run, args, remove_change);
}

/* ---- Showing ------------------------------------------------------------------------------ */

/* The name that a command run now would use; NULL: none. */
static const char *profile_in_effect(const struct profiles *p)
{
	const char *variable = getenv(PROFILE_VARIABLE);

	return variable && *variable ? variable : profiles_current(p);
}

static const char *profile_servers(struct run *run, const struct profiles *p, const char *name)
{
	const char *servers = NULL;
	struct props props;

	props_init(&props);
	if (profiles_read(p, name, &props, NULL) == 0) {
		servers = props_get(&props, "bootstrap.servers");
		if (!servers)
			servers = props_get(&props, "bootstrap.controllers");
		servers = servers ? arena_strdup(&run->arena, servers) : NULL;
	}
	props_fini(&props);
	return servers;
}

static int profile_list(struct run *run, void *data)
{
	static const char *const titles[] = {"", "NAME", "SERVERS"};
	const struct profile_args *args = data;
	enum output_format format;
	struct profiles *p;
	struct err err = {0};
	const char *name, *current;
	struct grid g;

	if (output_format(&args->output, &format, &err) < 0)
		return help_usage(run, &err);
	if (profiles_open(&p, &err) < 0)
		return help_failure(run, &err);
	current = profile_in_effect(p);
	grid_init(&g, &run->arena, titles, ARRAY_LEN(titles));
	for (size_t i = 0; (name = profiles_name(p, i)); i++) {
		bool is_current = current && strcmp(name, current) == 0;
		const char *servers = profile_servers(run, p, name);
		struct json_out j = {0};

		grid_add(&g, is_current ? "*" : "", name, servers);
		if (is_current)
			grid_tone(&g, 1, TONE_GREEN);
		if (format != OUTPUT_JSON)
			continue;
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "name", name);
		json_out_bool(&j, "current", is_current);
		json_out_text(&j, "bootstrapServers", servers);
		json_out_close(&j, '}');
		print_byte('\n');
	}
	if (format != OUTPUT_JSON && g.row_count > 0)
		grid_print(&g);
	else if (g.row_count == 0)
		output_note(run, "%s has no profiles yet (kavka profile add creates one)",
			    profiles_path(p));
	if (current)
		profile_note_override(run, current);
	profiles_free(p);
	return EXIT_OK;
}

static void show_print(struct arena *a, const char *name, const struct props *props, bool secrets,
		       enum output_format format)
{
	struct json_out j = {0};

	if (format == OUTPUT_JSON) {
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "name", name);
		json_out_open(&j, "configs", '{');
	}
	for (size_t i = 0; i < props->count; i++) {
		const char *key = props->items[i].key, *value = props->items[i].value;

		if (!secrets)
			value = setting_redact(key, value, a);
		if (!secrets && !redact_is_name(key))
			key = REDACTED;
		if (format == OUTPUT_JSON)
			json_out_text(&j, key, value);
		else
			print_text("%s%s%s=%s\n", tone_on(TONE_CYAN), key, tone_off(), value);
	}
	if (format == OUTPUT_JSON) {
		json_out_close(&j, '}');
		json_out_close(&j, '}');
		print_byte('\n');
	}
}

static int profile_show(struct run *run, void *data)
{
	const struct profile_args *args = data;
	enum output_format format;
	struct profiles *p = NULL;
	struct props props;
	struct err err = {0};
	const char *name;
	int rc;

	if (output_format(&args->output, &format, &err) < 0 || profile_words(run, 0, 1, &err) < 0)
		return help_usage(run, &err);
	props_init(&props);
	rc = profiles_open(&p, &err);
	if (rc == 0) {
		name = run->word_count ? run->words[0] : profile_in_effect(p);
		rc = name ? profiles_read(p, name, &props, &err)
			  : err_set(&err, E_NOT_FOUND,
				    "a profile name is required: there is no current profile");
		if (rc == 0)
			show_print(&run->arena, name, &props, args->secrets, format);
		if (rc == 0 && str_is(str_of(profile_in_effect(p)), name))
			profile_note_override(run, name);
	}
	profiles_free(p);
	props_fini(&props);
	return rc < 0 ? help_failure(run, &err) : EXIT_OK;
}

static int profile_current(struct run *run, void *args)
{
	struct profiles *p;
	struct err err = {0};
	const char *name;

	(void)args;
	if (profiles_open(&p, &err) < 0)
		return help_failure(run, &err);
	name = profile_in_effect(p);
	if (name)
		print_text("%s\n", name);
	else
		err_set(&err, E_NOT_FOUND, "no profile is current (kavka profile use NAME)");
	/* A shell prompt captures the name, and would repeat the note on every line. */
	if (name && print_to_terminal())
		profile_note_override(run, name);
	profiles_free(p);
	return name ? EXIT_OK : help_failure(run, &err);
}
