/* lab: a cluster of several nodes on this machine, to learn from and to break. */
#include "cmd/extras/lab/lab_int.h"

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
	{"encoding", OPT_STRING, AT(encoding), .arg = "name", .flags = OPT_OWN, .needs = "students",
	 .help = "The encoding of a class list that is not UTF-8, such as windows-1252, "
		 "windows-1250, gbk or utf-16."},
	{"name-column", OPT_LIST, AT(name_columns), .arg = "column", .flags = OPT_OWN,
	 .needs = "students",
	 .help = "The title or number of the list's column of names; repeat it for a name in "
		 "several columns."},
	{"email-column", OPT_STRING, AT(email_column), .arg = "column", .flags = OPT_OWN,
	 .needs = "students",
	 .help = "The title or number of the column of the students' addresses, or none."},
	{"key-column", OPT_STRING, AT(key_column), .arg = "column", .flags = OPT_OWN,
	 .needs = "students",
	 .help = "The title or number of the column that identifies a student from now on."},
	{"rename", OPT_FLAG, AT(renames), .flags = OPT_OWN, .needs = "students",
	 .help = "Accept rows that contradict enrolled students: they are the same people."},
	{"dry-run", OPT_FLAG, AT(dry_run), .flags = OPT_OWN, .needs = "students",
	 .help = "Show who would be enrolled, without starting or changing the lab."},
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
static const struct opt reset_opts[] = {
	OPTS_LAB,
	OPT_QUIET,
	{"force", OPT_FLAG, AT(force), .summary = "Delete a class whose grades cannot be saved",
	 .help = "Delete a class even if its grades that are not final cannot be saved."},
	OPT_END,
};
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
static const struct opt students_opts[] = {
	OPTS_LAB,
	OPTS_OUTPUT,
	{"remove", OPT_FLAG, AT(remove), .summary = "Remove the named students",
	 .help = "Revoke the logins of the named students, and keep their grades and topics."},
	OPT_END,
};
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
	{"dry-run", OPT_FLAG, AT(dry_run), .summary = "Check the file without publishing it",
	 .help = "Only validate the file, and report what publishing it would change."},
	OPT_END,
};
static const struct opt grade_opts[] = {
	OPTS_LAB,
	{"output", OPT_STRING, AT(output.format), .arg = "format", .complete = COMPLETE_WORDS,
	 .words = "table json csv gradebook",
	 .help = "The output format: table, json, csv, or gradebook (CSV with a row for each "
		 "student and a column for each lesson)."},
	{"json", OPT_FLAG, AT(output.json), .help = "Short for --output json."},
	OPT_QUIET,
	{"step", OPT_INT, AT(step), .arg = "number", .min = 1, .max = INT32_MAX,
	 .summary = "Grade only this step, even if it is transient",
	 .help = "Grade only this step, by its present state, even if its evidence is transient."},
	{"dry-run", OPT_FLAG, AT(dry_run), .help = "With --final, show what it would freeze."},
	{"final", OPT_FLAG, AT(is_final),
	 .help = "Freeze the grades; an extension ends only for a student who is named."},
	{"reopen", OPT_FLAG, AT(reopens), .help = "Reopen the lesson's final grades."},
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
	 .unit = OPT_UNIT_MS, .summary = "Delay the response, such as by 2s",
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

#define NODES(usage) .words = (usage), .offer_names = offered_nodes
#define SUB(label, rows, function, ...) \
	VERB(label, .opts = (rows), .run = (function), .args_size = sizeof(struct lab_args), \
	     __VA_ARGS__)

static const struct command *const lab_verbs[] = {
	SUB("up", up_opts, lab_up_run, .also = "create new",
	    .summary = "start a lab, creating it if necessary", .words = "[brokers]",
	    .most_used =
		    "brokers controllers port topic config racks secure registry tiered students "
		    "listen name"),
	SUB("ps", ps_opts, lab_ps_run, .also = "status describe",
	    .summary = "show the nodes, their leadership and their connectivity"),
	SUB("stop", quiet_opts, lab_stop_run, NODES("node ..."),
	    .summary = "stop nodes gracefully (SIGTERM)"),
	SUB("kill", quiet_opts, lab_kill_run, NODES("node ..."), .summary = "kill nodes (SIGKILL)"),
	SUB("start", quiet_opts, lab_start_run, NODES("[node ...]"),
	    .summary = "start stopped nodes"),
	SUB("restart", restart_opts, lab_restart_run, NODES("[node ...]"),
	    .summary = "perform a rolling restart of nodes"),
	SUB("pause", quiet_opts, lab_pause_run, .also = "freeze", NODES("node ..."),
	    .summary = "suspend nodes (SIGSTOP)"),
	SUB("resume", quiet_opts, lab_resume_run, .also = "unpause continue", NODES("[node ...]"),
	    .summary = "resume suspended nodes (SIGCONT)"),
	SUB("partition", quiet_opts, lab_partition_run, .also = "cut split",
	    NODES("group [group ...]"), .summary = "partition the network between groups of nodes"),
	SUB("heal", quiet_opts, lab_heal_run,
	    .summary = "remove all network partitions, delays and request faults"),
	SUB("slow", quiet_opts, lab_slow_run, .also = "delay", NODES("node ... time"),
	    .summary = "add network latency to nodes"),
	SUB("log", log_opts, lab_log_run, .also = "logs", NODES("[node ...]"),
	    .summary = "show the log output of nodes"),
	SUB("lesson", lesson_opts, lab_lesson_run, .also = "lessons learn",
	    .summary = "learn Kafka in short interactive lessons", .words = "[lesson | file]",
	    .offer_words = offered_lessons),
	SUB("down", quiet_opts, lab_down_run, .summary = "stop all nodes and keep their data"),
	SUB("reset", reset_opts, lab_reset_run, .also = "delete destroy rm",
	    .summary = "stop all nodes and delete the lab"),
	SUB("add", add_opts, lab_add_run, .summary = "add brokers"),
	SUB("list", list_opts, lab_list_run, .also = "ls", .summary = "list all labs"),
	SUB("traffic", traffic_opts, lab_traffic_run,
	    .summary = "add, slow, stop and kill sample producers and consumers",
	    .words = "[add producer|consumer | slow|stop|kill ...]",
	    .offer_words = offered_traffic),
	SUB("invite", class_opts, lab_invite_run, .words = "[user ...]",
	    .summary = "print each student's join command"),
	SUB("join", join_opts, lab_join_run, .words = "invitation",
	    .summary = "join a teacher's lab as a student"),
	SUB("students", students_opts, lab_students_run, .words = "[user ...]",
	    .summary = "show the students and their self-reported progress"),
	SUB("damage", quiet_opts, lab_damage_run, .also = "corrupt",
	    NODES("node ... topic[:partition]"),
	    .summary = "flip a byte in a replica, to watch its repair"),
	SUB("inject", inject_opts, lab_inject_run, .words = "[request [node ...]]",
	    .complete_words = COMPLETE_REQUEST,
	    .summary = "inject errors, delays or lost responses into requests"),
	SUB("password", class_opts, lab_password_run, .words = "user",
	    .summary = "reset a student's password and print the new invitation"),
	SUB("limit", quiet_opts, lab_limit_run, .words = "count | none [user ...]",
	    .summary = "limit the partitions of students' topics"),
	SUB("assign", assign_opts, lab_assign_run, .words = "file | lesson",
	    .complete_words = COMPLETE_FILE, .summary = "publish a lesson to the students"),
	SUB("grade", grade_opts, lab_grade_run, .words = "[lesson [user ...]]",
	    .offer_words = offered_lessons, .summary = "check each student's work in the cluster"),
	SUB("settings", settings_opts, lab_settings_run, .words = "[client]",
	    .offer_words = offered_settings,
	    .summary = "print a student's settings for Java, Python or kcat"),
	NULL,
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
	.is_additive = true,
	.summary = "run a local cluster and inject faults into it",
	.opts = lab_opts,
	.args_size = sizeof(struct lab_args),
	.verbs = lab_verbs,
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
	int rc = target_locate(lab, arena, args, err);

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
		       "lab '%s' belongs to kavka run (lab stop and lab start control its nodes; "
		       "--name selects another lab)",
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
	const char *purpose;

	if (rc == E_USAGE && !err_advice(err, &purpose))
		return help_usage(run, err);
	return rc < 0 ? help_failure(run, err) : EXIT_OK;
}
