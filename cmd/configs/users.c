/* users: list, create, alter and delete SCRAM users, with the requests of configs_scram.c. */
#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/admin/risks.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/cli/terminal/confirm.h"
#include "cmd/configs/configs_int.h"

#include "client/sasl_state.h"
#include "output/json_out.h"
#include "output/print.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

struct users_args {
	struct configs_args configs;
	struct cluster_args cluster;
	struct output_args output;
	const char *user, *password;
	struct opt_list mechanisms;
	int64_t iterations;
	bool force;
};

/* What the verbs get. */
struct users {
	struct configs *configs;
	struct users_args *args;
	const struct describe_user_scram_credentials_response *response;
};

#define AT(field) offsetof(struct users_args, field)

static int users_run(struct run *run, void *data);
static verb_fn users_list, users_change;

static const struct opt users_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"list", OPT_VERB, .help = "List the users and their mechanisms."},
	{"create", OPT_VERB, .help = "Create a user."},
	{"alter", OPT_VERB, .help = "Change a user's password."},
	{"delete", OPT_VERB, .help = "Delete a user's credentials."},
	{"user", OPT_STRING, AT(user), .arg = "name", .complete = COMPLETE_USER,
	 .flags = OPT_SELECTS, .help = "The user's name."},
	{"password-file", OPT_STRING, AT(configs.password_file), .arg = "file",
	 .complete = COMPLETE_FILE, .flags = OPT_NEEDS_VERB,
	 .help = "Read the password from this file's first line; - for stdin."},
	{"password", OPT_STRING, AT(password), .arg = "text", .brief = 'p', .flags = OPT_NEEDS_VERB,
	 .help = "The password, visible in the process list; by default it is prompted for."},
	{"mechanism", OPT_LIST, AT(mechanisms), .arg = "name", .brief = 'm',
	 .complete = COMPLETE_WORDS, .words = "SCRAM-SHA-256 SCRAM-SHA-512",
	 .flags = OPT_NEEDS_VERB,
	 .help = "SCRAM-SHA-256 or SCRAM-SHA-512; may be repeated. Defaults to all that the user "
		 "has; for a new user, to those that the listener offers, or else both."},
	{"iterations", OPT_INT, AT(iterations), .arg = "count", .min = ITERATIONS_MIN,
	 .max = ITERATIONS_MAX, .flags = OPT_NEEDS_VERB,
	 .help = "The iteration count; defaults to the current one, or 4096."},
	{"dry-run", OPT_FLAG, AT(configs.dry_run), .flags = OPT_NEEDS_VERB,
	 .help = "Only show what would be done."},
	OPT_FORCE,
	OPT_END,
};

#define CREDENTIAL_OPT_NAMES "password-file password mechanism iterations dry-run"

static const struct command *const users_verbs[] = {
	VERB("list", .also = "ls get describe show", .flag = "list", .act = users_list,
	     .is_read_only = true, .object = "user", .words = "[user]",
	     .summary = "list the users and their mechanisms",
	     .examples = EXAMPLES({"kavka users list", "list all users"})),
	VERB("create", .also = "add new", .flag = "create", .act = users_change, .object = "user",
	     .words = "user", .summary = "create a user", .options = CREDENTIAL_OPT_NAMES,
	     .examples =
		     EXAMPLES({"kavka users create alice --password-file -", "read it from stdin"},
			      {"kavka users create alice", "prompt for the password"})),
	VERB("alter", .flag = "alter", .act = users_change, .object = "user", .words = "user",
	     .summary = "change a user's password", .options = CREDENTIAL_OPT_NAMES " force",
	     .examples =
		     EXAMPLES({"kavka users alter alice --password-file -", "read it from stdin"})),
	VERB("delete", .also = "remove rm", .flag = "delete", .act = users_change, .object = "user",
	     .words = "user", .summary = "delete a user's credentials",
	     .options = "mechanism dry-run force",
	     .examples =
		     EXAMPLES({"kavka users list alice", "show the credentials"},
			      {"kavka users delete alice", "delete them; ACLs and quotas remain"})),
	NULL,
};

static const struct example users_examples[] = {
	{"kavka users create alice --password-file secret.txt", "create a SCRAM user"},
	{"kavka users list", "list all users"},
	{"kavka users delete alice", "delete the user"},
	{0},
};

const struct command cmd_users = {
	.name = "users",
	.also = "user",
	.verbs = users_verbs,
	.summary = "list, create, alter or delete SCRAM users",
	.section = SECTION_CLUSTER,
	.examples = users_examples,
	.most_used = CREDENTIAL_OPT_NAMES " json",
	.opts = users_opts,
	.args_size = sizeof(struct users_args),
	.run = users_run,
};

static int users_check(struct run *run, struct users_args *args, struct err *err)
{
	if (!verb_is_unique(run))
		return err_set(err, E_USAGE, "one of list, create, alter, delete is required");
	if (!verb_is(run, "list") && opt_require(run, "user", err) < 0)
		return E_USAGE;
	if ((args->user && !*args->user) || (args->password && !*args->password))
		return err_set(err, E_USAGE, "the name and the password must not be empty");
	if (config_check_user(str_of(args->user), err) < 0)
		return E_USAGE;
	for (unsigned i = 0; i < args->mechanisms.count; i++) {
		char *name = arena_strdup(&run->arena, args->mechanisms.items[i]);

		for (char *at = name; *at; at++)
			*at = (char)toupper((unsigned char)*at);
		if (!scram_is_mechanism(str_of(name)))
			return err_set(err, E_USAGE,
				       "--mechanism: expected SCRAM-SHA-256 or SCRAM-SHA-512");
		args->mechanisms.items[i] = name;
	}
	if (verb_is(run, "create alter") && opt_given_count(run, "password password-file") == 0 &&
	    !confirm_is_possible())
		return err_set(err, E_USAGE,
			       "without a terminal, --password-file or --password is required");
	return opt_conflict(run, "password", "password-file", err);
}

static int users_list(void *ctx, struct err *err UNUSED)
{
	static const char *const titles[] = {"USER", "MECHANISM", ">ITERATIONS"};
	const struct users *u = ctx;
	struct configs *c = u->configs;

	output_for_reader(c->run, &u->args->output, &c->format);
	grid_init(&c->grid, c->arena, titles, ARRAY_LEN(titles));
	for (int32_t i = 0; i < u->response->results_count; i++) {
		const struct describe_user_scram_credentials_response_result *r =
			&u->response->results[i];

		if (c->format == OUTPUT_JSON)
			scram_print_json(r);
		else if (c->format == OUTPUT_TEXT)
			print_text("%.*s\n", STR(r->user));
		for (int32_t n = 0; n < r->credential_infos_count; n++)
			grid_add(&c->grid, str_dup(c->arena, r->user).data,
				 scram_mechanism_name(r->credential_infos[n].mechanism),
				 grid_int(&c->grid, r->credential_infos[n].iterations));
	}
	if (c->format == OUTPUT_TABLE)
		grid_print(&c->grid);
	return 0;
}

static int users_prompt(struct arena *a, const char **password, struct err *err)
{
	const char *typed = getpass("Password: ");

	if (!typed || !*typed)
		return err_set(err, E_INVALID, "the password must not be empty");
	*password = arena_strdup(a, typed);
	typed = getpass("Repeat it: ");
	if (!typed || strcmp(typed, *password) != 0)
		return err_set(err, E_INVALID, "the passwords differ");
	return 0;
}

/* A listener without SCRAM does not reveal what the one for the new user offers. */
static struct opt_list users_offered_mechanisms(const struct configs *c)
{
	static const char *all[] = {"SCRAM-SHA-256", "SCRAM-SHA-512"};
	struct opt_list offered = {arena_array(c->arena, ARRAY_LEN(all), sizeof(*all)), 0};

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		if (word_in(client_sasl_offered(c->client), all[i], strlen(all[i])))
			offered.items[offered.count++] = all[i];
	return offered.count > 0 ? offered : (struct opt_list){all, ARRAY_LEN(all)};
}

/* One change for each mechanism, in the syntax of `configs --add-config`. */
static struct changes
users_changes(struct run *run, const struct users_args *args,
	      const struct describe_user_scram_credentials_response_result *user)
{
	struct arena *a = &run->arena;
	size_t existing_count = (size_t)MAX(user->credential_infos_count, 0);
	size_t count = args->mechanisms.count ? args->mechanisms.count : existing_count;
	struct change *items = arena_array(a, count, sizeof(*items));

	for (size_t i = 0; i < count; i++) {
		const char *name;
		int iterations = ITERATIONS_MIN;

		if (args->mechanisms.count > 0)
			name = args->mechanisms.items[i];
		else
			name = scram_mechanism_name(user->credential_infos[i].mechanism);
		for (size_t n = 0; n < existing_count; n++)
			if (strcmp(name,
				   scram_mechanism_name(user->credential_infos[n].mechanism)) == 0)
				iterations = user->credential_infos[n].iterations;
		if (args->iterations > 0)
			iterations = (int)args->iterations;

		const char *value = arena_printf(a, "iterations=%d", iterations);

		if (args->password)
			value = arena_printf(a, "%s,password=%s", value, args->password);
		items[i] = (struct change){str_of(name), str_of(value), verb_is(run, "delete")};
	}
	return (struct changes){.items = items, .count = count};
}

static int users_change(void *ctx, struct err *err)
{
	static const struct describe_user_scram_credentials_response_result new_user;
	const struct users *u = ctx;
	struct users_args *args = u->args;
	struct configs *c = u->configs;
	const char *result = verb_is(c->run, "delete") ? "Deleted" : "Set";

	if (c->args->dry_run)
		result = verb_is(c->run, "delete") ? "Would delete" : "Would set";
	if (!verb_is(c->run, "delete") && !args->password && !args->configs.password_file &&
	    users_prompt(c->arena, &args->password, err) < 0)
		return err->code;
	if (verb_is(c->run, "create") && args->mechanisms.count == 0)
		args->mechanisms = users_offered_mechanisms(c);
	c->revokes_password = verb_is(c->run, "alter");
	c->changes = users_changes(c->run, args,
				   verb_is(c->run, "create") ? &new_user : u->response->results);
	if (scram_alter(c, &c->changes, err) < 0)
		return err->code;
	for (size_t i = 0; i < c->changes.count; i++) {
		struct str mechanism = c->changes.items[i].name;
		struct json_out j = {0};

		if (c->format != OUTPUT_JSON) {
			output_say("%s the %.*s credential of user %s.\n", result, STR(mechanism),
				   args->user);
			continue;
		}
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "user", args->user);
		json_out_str(&j, "mechanism", mechanism);
		if (c->args->dry_run)
			json_out_bool(&j, "dryRun", true);
		json_out_close(&j, '}');
		print_byte('\n');
	}
	return 0;
}

static int users_act(struct configs *c, struct users_args *args, struct err *err)
{
	struct describe_user_scram_credentials_response *response;
	bool exists = false;
	int rc = scram_fetch(c, &response, err);

	if (rc < 0)
		return rc;
	for (int32_t i = 0; i < response->results_count; i++) {
		int16_t error = response->results[i].error_code;

		if (error != KERR_NONE && error != KERR_RESOURCE_NOT_FOUND)
			return kafka_error_set(err, error, response->results[i].error_message);
		exists |= error == KERR_NONE;
	}
	if (verb_is(c->run, "create") && exists)
		return err_set(err, E_INVALID,
			       "user %s already exists (the verb alter changes the password)",
			       args->user);
	if (!verb_is(c->run, "create") && args->user && !exists)
		return err_set(err, E_NOT_FOUND, "user %s does not exist", args->user);
	return c->run->verb->act(&(struct users){c, args, response}, err);
}

static int users_run(struct run *run, void *data)
{
	struct users_args *args = data;
	struct configs c = {.run = run,
			    .policy = configs_policy_of(run),
			    .args = &args->configs,
			    .arena = &run->arena};
	struct connection connection;
	struct err err = {0};

	if (users_check(run, args, &err) < 0 || output_format(&args->output, &c.format, &err) < 0)
		return help_usage(run, &err);
	if (args->user)
		c.entities.names[c.entities.name_count++] = str_of(args->user);
	if (connect_admin(&connection, &args->cluster, &err) < 0)
		return help_failure(run, &err);
	c.client = connection.client;

	int rc = users_act(&c, args, &err);

	connect_close(&connection);
	return rc < 0 ? help_failure(run, &err) : EXIT_OK;
}
