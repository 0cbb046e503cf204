/* lab: a cluster of several nodes on this machine, to learn from and to break. */
#include "cmd/lab/lab_int.h"

#include "base/env.h"
#include "output/json_out.h"

#include <stdlib.h>
#include <sys/stat.h>

#define LOG_BYTES_MAX (16 << 20)

#define AT(field) offsetof(struct lab_args, field)

#define OPTS_LAB \
	{"name", OPT_STRING, AT(name), .arg = "name", .offer_values = offered_labs, \
	 .help = "The name of the lab, if there are several; defaults to lab."}, \
	{"dir", OPT_STRING, AT(dir), .arg = "directory", .complete = COMPLETE_FILE, \
	 .help = "The lab's directory; defaults to $KAVKA_LAB_DIR, then to one under " \
		 "$XDG_STATE_HOME/kavka/labs or ~/.local/state/kavka/labs."}

#define OPT_QUIET \
	{"quiet", OPT_FLAG, AT(output.quiet), .help = "Print data, warnings and errors only."}

static const struct opt up_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	OPTS_SETUP("3", "the first free range starting at 9092, 9192 and so on"),
	{"students", OPT_STRING, AT(students), .arg = "count or file", .flags = OPT_OWN,
	 .complete = COMPLETE_FILE,
	 .summary = "Enrol students: a number or a CSV file",
	 .help = "Enrol this many students, or those in a CSV file, each with a user, a prefix and "
		 "quotas; implies --secure."},
	{"listen", OPT_STRING, AT(listen), .arg = "host", .flags = OPT_OWN,
	 .summary = "The host advertised to other machines",
	 .help = "The name or IPv4 address at which other machines reach the brokers; implies "
		 "--secure."},
	{"no-profile", OPT_FLAG, AT(no_profile), .help = "Do not modify the connection profiles."},
	OPT_END,
};

static const struct opt add_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	{"brokers", OPT_INT, AT(brokers), .arg = "count", .brief = 'n', .value = "1", .min = 1,
	 .max = LAB_ENDS_MAX - 2, .help = "The number of brokers."},
	{"rack", OPT_STRING, AT(rack), .arg = "name", .help = "The rack of the new brokers."},
	OPT_END,
};

static const struct opt quiet_opts[] = {OPTS_LAB, OPT_QUIET, OPT_END};
static const struct opt restart_opts[] = {
	OPTS_LAB,
	OPT_QUIET,
	{"apache", OPT_STRING, AT(apache), .arg = "directory", .complete = COMPLETE_FILE,
	 .summary = "Run Apache Kafka from this directory",
	 .help = "Switch the nodes to the Apache Kafka installed in this directory, keeping their "
		 "data."},
	{"kavka", OPT_FLAG, AT(kavka), .help = "Switch the nodes to kavka, keeping their data."},
	OPT_END,
};
static const struct opt ps_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	{"draw", OPT_FLAG, AT(draw), .brief = 'd',
	 .help = "Draw the replicas and leaders on each broker."},
	OPT_END,
};
static const struct opt list_opts[] = {OPTS_OUTPUT, OPT_END};

static const struct opt class_opts[] = {OPTS_LAB, OPTS_OUTPUT, OPT_END};
static const struct opt join_opts[] = {
	{"name", OPT_STRING, AT(name), .arg = "name",
	 .help = "The name of the profile to create; defaults to class."},
	OPT_QUIET,
	OPT_END,
};

static const struct opt settings_opts[] = {
	{"name", OPT_STRING, AT(name), .arg = "name", .complete = COMPLETE_PROFILE,
	 .help = "The profile of the class; defaults to the current one."},
	OPT_END,
};
static const struct opt assign_opts[] = {
	OPTS_LAB,
	OPT_QUIET,
	{"remove", OPT_FLAG, AT(remove), .help = "Withdraw the assigned lesson of this name."},
	OPT_END,
};
static const struct opt grade_opts[] = {
	OPTS_LAB,
	{"output", OPT_STRING, AT(output.format), .arg = "format", .complete = COMPLETE_WORDS,
	 .words = "table json csv", .help = "The output format: table, json or csv."},
	{"json", OPT_FLAG, AT(output.json), .help = "Short for --output json."},
	OPT_QUIET,
	{"step", OPT_INT, AT(step), .arg = "number", .min = 1, .max = INT32_MAX,
	 .summary = "Grade only this step, even if it is transient",
	 .help = "Grade only this step, by its present state, even if its evidence is transient."},
	{"dry-run", OPT_FLAG, AT(dry_run), .help = "Show the grades without recording any pass."},
	OPT_END,
};

static const struct opt log_opts[] = {
	OPTS_LAB,
	{"follow", OPT_FLAG, AT(follow), .brief = 'f', .help = "Keep printing new lines."},
	{"warnings", OPT_FLAG, AT(warnings), .help = "Print only warnings and errors."},
	{"lines", OPT_INT, AT(lines), .arg = "count", .brief = 'n', .value = "50", .min = 0,
	 .max = INT32_MAX, .help = "The number of most recent lines to print first."},
	OPT_END,
};

static const struct opt inject_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	{"error", OPT_STRING, AT(error), .arg = "name", .complete = COMPLETE_WORDS,
	 .words = inject_error_names + 1,
	 .summary = "Respond with this error, without executing",
	 .help = "Respond with this error, by name or number, without executing the request."},
	{"delay", OPT_INT, AT(delay_ms), .arg = "ms", .min = 0, .max = LAB_DELAY_MS_MAX,
	 .summary = "Delay the response, such as by 2s",
	 .help = "Delay the response by this time, such as 500ms or 2s."},
	{"lose-response", OPT_FLAG, AT(lose_response),
	 .summary = "Execute the request, then close the connection",
	 .help = "Execute the request, and close the connection instead of responding."},
	{"count", OPT_INT, AT(count), .arg = "requests", .brief = 'n', .value = "1", .min = 1,
	 .max = INT32_MAX, .help = "The number of requests to affect."},
	OPT_END,
};

static const struct opt traffic_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't', .value = "traffic",
	 .help = "The topic of the added clients; a missing one is created with six partitions."},
	{"group", OPT_STRING, AT(group), .arg = "group", .value = "traffic",
	 .help = "The group of the added consumers."},
	{"rate", OPT_INT, AT(rate), .arg = "records/s", .value = "10", .min = 1, .max = 10000,
	 .summary = "Records per second of each added producer",
	 .help = "The number of records that each added producer sends per second."},
	OPT_END,
};

static const struct opt lesson_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	{"list", OPT_FLAG, AT(list), .help = "List the lessons and your progress."},
	{"step", OPT_INT, AT(step), .arg = "number", .min = 1, .max = INT32_MAX,
	 .help = "Start at this step; defaults to where you left off."},
	{"apache", OPT_FLAG, AT(shows_apache),
	 .help = "Show the command lines of Apache Kafka's tools."},
	{"check", OPT_FLAG, AT(check),
	 .help = "Only check whether the step is complete; exit with status 1 if it is not."},
	{"answer", OPT_STRING, AT(answer), .arg = "text", .needs = "check",
	 .help = "The answer to the step's question."},
	{"run", OPT_STRING, AT(typed), .arg = "line",
	 .help = "Run only this line, as if it were typed in the lesson."},
	OPT_END,
};

/* How the operands of a subcommand are completed. */
#define OFFER_NONE .complete_words = COMPLETE_NONE
#define OFFER_REQUEST .complete_words = COMPLETE_REQUEST
#define OFFER_FILE .complete_words = COMPLETE_FILE
#define OFFER_LESSON .offer_words = offered_lessons
#define OFFER_CLIENT .offer_words = offered_settings
#define OFFER_NODE .offer_names = offered_nodes

#define LAB_SUB(id, text, usage, what, rows, others) \
	static const struct command lab_##id##_command = { \
		.name = #id, .also = others, .summary = text, .words = usage, \
		OFFER_##what, .opts = rows, \
		.args_size = sizeof(struct lab_args), .run = lab_##id##_run, \
	}

static const struct command lab_up_command = {
	.name = "up",
	.also = "create new",
	.summary = "start a lab, creating it if necessary",
	.words = "[brokers]",
	.opts = up_opts,
	.most_used = "brokers controllers port topic config racks secure registry tiered students "
		     "listen name",
	.args_size = sizeof(struct lab_args),
	.run = lab_up_run,
};

LAB_SUB(ps, "show the nodes, their leadership and their connectivity", NULL, NONE, ps_opts,
	"status describe");
LAB_SUB(stop, "stop nodes gracefully (SIGTERM)", "node ...", NODE, quiet_opts, NULL);
LAB_SUB(kill, "kill nodes (SIGKILL)", "node ...", NODE, quiet_opts, NULL);
LAB_SUB(start, "start stopped nodes", "[node ...]", NODE, quiet_opts, NULL);
LAB_SUB(restart, "perform a rolling restart of nodes", "[node ...]", NODE, restart_opts, NULL);
LAB_SUB(pause, "suspend nodes (SIGSTOP)", "node ...", NODE, quiet_opts, "freeze");
LAB_SUB(resume, "resume suspended nodes (SIGCONT)", "[node ...]", NODE, quiet_opts,
	"unpause continue");
LAB_SUB(partition, "partition the network between groups of nodes", "group [group ...]", NODE,
	quiet_opts, "cut split");
LAB_SUB(heal, "remove all network partitions, delays and request faults", NULL, NONE, quiet_opts,
	NULL);
LAB_SUB(slow, "add network latency to nodes", "node ... time", NODE, quiet_opts, "delay");
LAB_SUB(damage, "flip a byte in a replica, to watch its repair", "node ... topic[:partition]", NODE,
	quiet_opts, "corrupt");
LAB_SUB(inject, "inject errors, delays or lost responses into requests", "[request [node ...]]",
	REQUEST, inject_opts, NULL);
LAB_SUB(log, "show the log output of nodes", "[node ...]", NODE, log_opts, "logs");
LAB_SUB(add, "add brokers", NULL, NONE, add_opts, NULL);
LAB_SUB(down, "stop all nodes and keep their data", NULL, NONE, quiet_opts, NULL);
LAB_SUB(reset, "stop all nodes and delete the lab", NULL, NONE, quiet_opts, "delete destroy rm");
LAB_SUB(list, "list all labs", NULL, NONE, list_opts, "ls");
LAB_SUB(invite, "print each student's join command", "[user ...]", NONE, class_opts,
	NULL);
LAB_SUB(join, "join a teacher's lab as a student", "invitation", NONE, join_opts, NULL);
LAB_SUB(students, "show the students and their progress", "[user ...]", NONE, class_opts, NULL);
LAB_SUB(password, "reset a student's password and print the new invitation", "user", NONE,
	class_opts, NULL);
LAB_SUB(limit, "limit the partitions of students' topics", "count | none [user ...]", NONE,
	quiet_opts, NULL);
LAB_SUB(assign, "publish a lesson to the students", "file | --remove lesson", FILE, assign_opts,
	NULL);
LAB_SUB(grade, "check each student's work in the cluster", "[lesson [user ...]]", LESSON,
	grade_opts, NULL);
LAB_SUB(settings, "print a student's settings for Java, Python or kcat", "[client]", CLIENT,
	settings_opts, NULL);

static const struct command lab_traffic_command = {
	.name = "traffic",
	.summary = "add, slow, stop and kill sample producers and consumers",
	.words = "[add producer|consumer | slow|stop|kill ...]",
	.offer_words = offered_traffic,
	.opts = traffic_opts,
	.args_size = sizeof(struct lab_args),
	.run = lab_traffic_run,
};

static const struct command lab_lesson_command = {
	.name = "lesson",
	.also = "lessons learn",
	.summary = "learn Kafka in short interactive lessons",
	.words = "[lesson | file]",
	.offer_words = offered_lessons,
	.opts = lesson_opts,
	.args_size = sizeof(struct lab_args),
	.run = lab_lesson_run,
};

static const struct command *const lab_subs[] = {
	&lab_up_command,    &lab_ps_command,     &lab_stop_command,
	&lab_kill_command,  &lab_start_command,  &lab_restart_command,
	&lab_pause_command, &lab_resume_command, &lab_partition_command,
	&lab_heal_command,  &lab_slow_command,   &lab_log_command,
	&lab_lesson_command,   &lab_down_command,   &lab_reset_command,
	&lab_add_command, &lab_list_command,  &lab_traffic_command,
	&lab_invite_command, &lab_join_command,  &lab_students_command,
	&lab_damage_command, &lab_inject_command, &lab_password_command,
	&lab_limit_command, &lab_assign_command, &lab_grade_command,
	&lab_settings_command, NULL,
};

static const struct opt lab_opts[] = {OPT_END};

static const struct example lab_examples[] = {
	{"kavka lab up", "start three local brokers"},
	{"kavka lab kill 2", "simulate a broker crash"},
	{0},
};

static const struct first_step lab_first_steps[] = {
	{STAGE_BROKER, "kavka lab up", "or a cluster, in the background"},
	{STAGE_LEARN, "kavka lab lesson", "short interactive lessons"},
	{0},
};

const struct command cmd_lab = {
	.name = "lab",
	.summary = "run a local cluster and inject faults into it",
	.opts = lab_opts,
	.args_size = sizeof(struct lab_args),
	.subs = lab_subs,
	.section = SECTION_SERVERS,
	.examples = lab_examples,
	.first_steps = lab_first_steps,
};

void lab_restrict_umask(void)
{
	umask(S_IRWXG | S_IRWXO);
}

int lab_open(struct lab *lab, struct arena *arena, const struct lab_args *args, struct err *err)
{
	int rc = lab_locate(lab, arena, args->name, args->dir, err);

	if (rc == 0)
		rc = lab_load(lab, err);
	if (rc < 0)
		return rc;
	lab_restrict_umask();
	/* An earlier release may have created the lab, and it can run for months. */
	(void)!lab_make_private(lab, NULL);
	return 0;
}

int lab_check_permanent(const struct lab *lab, struct err *err)
{
	if (!lab->is_temporary)
		return 0;
	return err_set(err, E_INVALID,
		       "lab '%s' belongs to kavka run (kavka lab stop and start control its "
		       "nodes; --name selects another lab)",
		       lab->name);
}

const char *lab_log_hint(const struct lab *lab, const char *path)
{
	const char *line;
	struct env env;
	char *text;
	size_t len;

	env_posix_init(&env);
	if (!lab->is_temporary || env_read_file(&env, path, LOG_BYTES_MAX, &text, &len) < 0)
		return arena_printf(lab->arena, "see %s", path);
	while (len > 0 && text[len - 1] == '\n')
		text[--len] = '\0';
	line = strrchr(text, '\n');
	line = arena_strdup(lab->arena, line ? line + 1 : text);
	free(text);
	return line;
}

int lab_words(const struct run *run, const struct lab *lab, uint64_t if_none, uint64_t *out,
	      struct err *err)
{
	*out = run->word_count == 0 ? if_none : 0;
	for (unsigned i = 0; i < run->word_count; i++) {
		int rc = ends_parse(out, run->words[i], lab_node_mask(lab), lab->first_id, err);

		if (rc < 0)
			return rc;
	}
	if (*out == 0)
		return err_set(err, E_USAGE, "a node is required: one of %s, or all",
			       lab_ids(lab->arena, lab_node_mask(lab), lab->first_id));
	return 0;
}

void lab_json_ids(struct json_out *j, const struct lab *lab, const char *key, uint64_t nodes)
{
	json_out_open(j, key, '[');
	for (unsigned i = 0; i < lab->node_count; i++)
		if (nodes & END_BIT(lab->nodes[i].end))
			json_out_int(j, NULL, lab->nodes[i].id);
	json_out_close(j, ']');
}

int lab_end(const struct run *run, int rc, const struct err *err)
{
	if (rc == E_USAGE)
		return help_usage(run, err);
	return rc < 0 ? help_failure(run, err) : EXIT_OK;
}
