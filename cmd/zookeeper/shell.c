/* zookeeper shell: `ls` and `get` on the metadata (zookeeper-shell). Each command reads the
 * current metadata from the controller. */
#include "cmd/zookeeper/zookeeper_int.h"

#include "base/text_list.h"
#include "format/line_reader.h"
#include "output/print.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define CONNECT_WAIT_MS 10000
#define BLANKS " \t\r"

#define WRITING_COMMANDS "create set delete deleteall rmr setAcl setquota delquota reconfig addauth"

struct shell_args {
	bool is_recursive, ignored;
};

static const struct opt shell_opts[] = {
	{"recursive", OPT_FLAG, offsetof(struct shell_args, is_recursive), .brief = 'R',
	 .help = "With ls, print the paths of the whole subtree."},
	{"stat", OPT_FLAG, offsetof(struct shell_args, ignored), .brief = 's', .flags = OPT_OLD,
	 .help = "Ignored: nodes have no versions or timestamps."},
	{"server", OPT_FLAG, offsetof(struct shell_args, ignored), .flags = OPT_OLD,
	 .help = "Ignored; for compatibility with ZooKeeperMain."},
	OPT_END,
};

struct shell {
	const struct run *run;
	const char *connect;
	struct arena scratch; /* of one command */
	int exit_code;        /* of the last command */
	bool has_quit;
};

struct query {
	struct shell *shell;
	const char *verb, *path;
	bool is_recursive;
};

static int name_order(const void *a, const void *b)
{
	return strcmp((*(const struct znode *const *)a)->name,
		      (*(const struct znode *const *)b)->name);
}

/* NULL-terminated. */
static const struct znode **sorted_children(struct arena *a, const struct znode *node)
{
	size_t count = 0;

	for (const struct znode *child = node->children; child; child = child->next)
		count++;

	const struct znode **all = arena_array(a, count + 1, sizeof(const struct znode *));

	count = 0;
	for (const struct znode *child = node->children; child; child = child->next)
		all[count++] = child;
	qsort(all, count, sizeof(const struct znode *), name_order);
	return all;
}

static void print_children(struct arena *a, const struct znode *node)
{
	struct text_list names = text_list_of(a, ", ");

	for (const struct znode **child = sorted_children(a, node); *child; child++)
		text_list_add(&names, "%s", (*child)->name);
	print_text("[%s]\n", names.text);
}

/* ZooKeeper's order: all children, then the descendants of each. */
static void print_descendants(struct arena *a, const struct znode *node, const char *path)
{
	const struct znode **children = sorted_children(a, node);

	for (size_t i = 0; children[i]; i++)
		print_text("%s/%s\n", path, children[i]->name);
	for (size_t i = 0; children[i]; i++)
		print_descendants(a, children[i],
				  arena_printf(a, "%s/%s", path, children[i]->name));
}

static int query_answer(struct zookeeper_session *z, void *ctx, struct err *err)
{
	const struct query *q = ctx;
	struct arena *a = &q->shell->scratch;
	const struct znode *node = znode_find(znodes_build(z, a), q->path);

	if (!node)
		return err_set(err, E_NOT_FOUND, "Node does not exist: %s", q->path);
	if (strcmp(q->verb, "get") == 0) {
		if (node->note) {
			(void)print_flush();
			print_error("Note: %s\n", node->note);
		}
		print_json_text(str_of(node->data ? node->data : "null"));
		print_byte('\n');
	} else if (q->is_recursive) {
		print_text("%s\n", q->path);
		print_descendants(a, node, strcmp(q->path, "/") == 0 ? "" : q->path);
	} else {
		print_children(a, node);
	}
	return 0;
}

static int shell_call(const struct shell *s, zookeeper_work *work, void *ctx, struct err *err)
{
	int64_t wait_ms = s->run->timeout_ms > 0 ? s->run->timeout_ms : CONNECT_WAIT_MS;

	return zookeeper_run(s->connect, wait_ms, work, ctx, err);
}

static int shell_execute(struct shell *s, const char *const *words, unsigned count, struct err *err)
{
	struct query q = {.shell = s, .verb = words[0]};
	size_t len = strlen(q.verb);

	if (word_in("quit exit close", q.verb, len)) {
		s->has_quit = true;
		return 0;
	}
	if (strcmp(q.verb, "help") == 0) {
		print_text("\tget path\n\tls [-R] path\n\tquit\n");
		return 0;
	}
	if (word_in(WRITING_COMMANDS, q.verb, len))
		return err_set(err, E_USAGE,
			       "%s is not supported: this is a read-only view of KRaft metadata "
			       "(change it with kafka-topics, kafka-configs or kafka-acls)",
			       q.verb);
	if (!word_in("ls ls2 get", q.verb, len))
		return err_set(
			err, E_USAGE,
			"%s is not supported: kavka does not speak ZooKeeper's protocol (the "
			"commands are ls, get and quit)",
			q.verb);
	for (unsigned i = 1; i < count; i++) {
		q.is_recursive |= strcmp(words[i], "-R") == 0;
		if (words[i][0] != '-' && !q.path)
			q.path = words[i];
	}
	if (!q.path)
		return err_set(err, E_USAGE, "%s requires a path", q.verb);
	if (q.path[0] != '/')
		return err_set(err, E_USAGE, "Path must start with / character");
	return shell_call(s, query_answer, &q, err);
}

static void shell_command(struct shell *s, const char *const *words, unsigned count)
{
	struct err err = {0};

	if (shell_execute(s, words, count, &err) < 0) {
		(void)print_flush();
		print_error("%s\n", err_message(&err));
		s->exit_code = help_exit_code(s->run, &err);
	} else if (!s->has_quit) {
		s->exit_code = EXIT_OK;
	}
}

static void shell_line(struct shell *s, struct str line)
{
	char *rest = arena_strndup(&s->scratch, line.data, line.len);
	const char **words = arena_array(&s->scratch, line.len + 1, sizeof(*words));
	unsigned count = 0;

	while (rest) {
		words[count] = strsep(&rest, BLANKS "\"'");
		count += words[count][0] != '\0';
	}
	if (count > 0)
		shell_command(s, words, count);
	arena_reset(&s->scratch);
}

static int shell_read_commands(struct shell *s, struct err *err)
{
	struct line_reader lines;
	struct str line;
	int rc = 1;

	line_reader_init(&lines, STDIN_FILENO);
	for (unsigned number = 0; rc > 0 && !s->has_quit; number++) {
		if (isatty(STDIN_FILENO))
			print_text("[zk: %s(CONNECTED) %u] ", s->connect, number);
		(void)print_flush();
		rc = line_reader_next(&lines, &line, err);
		while (rc == E_AGAIN) {
			rc = line_reader_fill(&lines, err);
			if (rc >= 0 || rc == -EINTR)
				rc = line_reader_next(&lines, &line, err);
		}
		if (rc > 0)
			shell_line(s, line);
	}
	line_reader_fini(&lines);
	return rc < 0 ? rc : 0;
}

static int only_connect(struct zookeeper_session *z UNUSED, void *ctx UNUSED,
			struct err *err UNUSED)
{
	return 0;
}

/* Scripts rely on these lines, for example by skipping to the one after WatchedEvent. */
static int shell_greet(const struct shell *s, bool has_command, struct err *err)
{
	if (s->run->is_apache)
		print_text("Connecting to %s\n", s->connect);
	(void)print_flush();

	int rc = shell_call(s, only_connect, NULL, err);

	if (rc < 0 || !s->run->is_apache)
		return rc;
	if (!has_command)
		print_text(
			"Welcome! This is not ZooKeeper, but a read-only view of KRaft metadata.\n"
			"The commands are ls, get and quit.\n");
	print_text("\nWATCHER::\n\nWatchedEvent state:SyncConnected type:None path:null\n");
	return 0;
}

static int shell_run(struct run *run, void *data)
{
	const struct shell_args *args = data;
	struct err err = {0};

	if (run->word_count == 0 && run->is_apache) {
		print_text("USAGE: %s zookeeper_host:port[/path] [args...]\n", run->name);
		return EXIT_FAILED;
	}
	if (run->word_count == 0) {
		err_set(&err, E_USAGE, "an address is required, such as localhost:2181");
		return help_usage(run, &err);
	}

	struct shell s = {.run = run, .connect = run->words[0]};
	int rc = shell_greet(&s, run->word_count > 1, &err);

	arena_init(&s.scratch);
	if (rc == 0 && run->word_count > 1) {
		/* `zookeeper-shell HOST "ls /"` is common too. */
		struct text_list line = text_list_of(&run->arena, " ");

		for (unsigned i = 1; i < run->word_count; i++)
			text_list_add(&line, "%s", run->words[i]);
		if (args->is_recursive)
			text_list_add(&line, "-R");
		shell_line(&s, str_of(line.text));
	} else if (rc == 0) {
		rc = shell_read_commands(&s, &err);
	}
	arena_fini(&s.scratch);
	return rc < 0 ? help_failure(run, &err) : s.exit_code;
}

static const struct example shell_examples[] = {
	{"kavka zookeeper shell localhost:2181 ls /brokers/ids", "list the live brokers"},
	{0},
};

const struct command cmd_zookeeper_shell = {
	.name = "shell",
	.alias = "zookeeper-shell",
	.java_class = "ZooKeeperMain",
	.dialect = JOPT,
	.summary = "show the controller's metadata as znodes",
	.words = "host:port[/chroot] [ls|get path]",
	.opts = shell_opts,
	.args_size = sizeof(struct shell_args),
	.run = shell_run,
	.examples = shell_examples,
};
