/* Inside of `kavka lab`: a cluster of several nodes on this machine, to learn from and to break.
 *
 *	lab.c		the subcommands and their options
 *	target.c	the options that select the lab in printed command lines
 *	setup.c		a new lab: its nodes, their ports, their files, formatted directories
 *	up.c		up, add: have it run, and wait until it serves
 *	down.c		down, reset
 *	directory.c	permissions and deletion of a lab's files
 *	steps.c		start, stop, kill, restart, pause, resume
 *	network.c	partition, heal, slow
 *	damage.c	damage
 *	inject.c	inject
 *	run.c		kavka run: a temporary lab; supervise.h has its lifetime
 *	review.h	kavka run --doctor
 *	ps.c		ps, list
 *	draw.c		ps --draw
 *	follow.c	log
 *	lesson_int.h	lesson
 *	traffic_int.h	traffic
 *	class_int.h	invite, join, settings, students, password, limit, assign, grade
 *	listen.c	the address of a lab that other machines use
 *	listed.c	the lab's profiles, by which other commands find it
 *	secure.h	users, certificates and ACLs
 *	registry.c	the lab's schema registry
 *	topic.c		the topics that a lab creates itself
 *	probing.c	what a node tells about the cluster
 *	agent.c		the agent: it starts the nodes and stands between them
 *	agent_node.c	the nodes as processes
 *
 * lab/lab.h has the files of a lab and the requests to its agent. */
#ifndef KAVKA_CMD_LAB_INT_H
#define KAVKA_CMD_LAB_INT_H

#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/output.h"

#include "base/buf.h"
#include "base/subprocess.h"
#include "lab/lab.h"

#include <sys/types.h>

/* In the directory of an Apache Kafka. */
#define APACHE_START "bin/kafka-server-start.sh"
#define LAB_DELAY_MS_MAX 600000
/* The directory of a lesson's database and worker, and the file that marks it as such. */
#define LAB_CONNECT_DIR "connect"
#define LAB_CONNECT_MARK ".kavka-lesson"

/* Of the connections that a lab makes for itself. */
#define LAB_CLIENT_ID "kavka-lab"

struct client;
struct connection;
struct create_topics_request_creatable_topic;
struct json_out;
struct metadata_response;
struct reassignments;

struct lab_args {
	struct output_args output;
	const char *name, *dir, *racks, *rack, *apache, *apache_nodes, *release_version;
	struct opt_list configs, topics;
	const char *topic, *group; /* of sample clients */
	int64_t rate;
	const char *error; /* this and the next three: of `inject` */
	int64_t count, delay_ms;
	bool lose_response;
	const char *answer, *typed, *students, *encoding, *listen;
	struct opt_list name_columns; /* this and the next three: of a class list */
	const char *email_column, *key_column;
	bool renames;
	int64_t brokers, controllers, first_id, port, registry_port, lines, step;
	bool no_profile, force, direct, kavka, secure, registry, tiered;
	bool follow, warnings, draw, list, check, remove, shows_apache, dry_run, is_final, reopens;
	bool doctor, doctor_strict; /* these and the next: of `kavka run` */
	const char *doctor_json;
};

/* The options that shape a new lab, for the tables of `lab up` and `kavka run`. */
#define OPTS_SETUP(brokers_default, port_default) \
	{"brokers", \
	 OPT_INT, \
	 AT(brokers), \
	 .arg = "count", \
	 .brief = 'n', \
	 .value = brokers_default, \
	 .min = 1, \
	 .max = LAB_ENDS_MAX - 1, \
	 .help = "The number of brokers."}, \
		{"topic", \
		 OPT_LIST, \
		 AT(topics), \
		 .arg = "topic", \
		 .brief = 't', \
		 .summary = "A topic to create, such as orders:3", \
		 .help = "A topic to create, as name[:partitions[:replicas]][:key=value...]; may " \
			 "be " \
			 "repeated."}, \
		{"config", OPT_LIST, AT(configs), .arg = "key=value", \
		 .help = "A config for all nodes; may be repeated."}, \
		{"port", \
		 OPT_INT, \
		 AT(port), \
		 .arg = "port", \
		 .min = 0, \
		 .max = 65535, \
		 .summary = "The port of the first broker", \
		 .help = "The port of the first broker, with the others on consecutive ports; 0 " \
			 "picks " \
			 "free ports. Defaults to " port_default "."}, \
		{"registry", OPT_FLAG, AT(registry), .help = "Also run a schema registry."}, \
		{"registry-port", \
		 OPT_INT, \
		 AT(registry_port), \
		 .arg = "port", \
		 .min = 1, \
		 .max = 65535, \
		 .help = "Also run a schema registry, on this port."}, \
		{"secure", OPT_FLAG, AT(secure), .summary = "Require authentication", \
		 .help = "Require clients to use TLS and authenticate as admin, alice or bob."}, \
		{"tiered", \
		 OPT_FLAG, \
		 AT(tiered), \
		 .flags = OPT_OWN, \
		 .summary = "Enable tiered storage", \
		 .help = "Enable tiered storage in a directory of the lab, with segments of 1 " \
			 "MiB."}, \
		{"first-node-id", \
		 OPT_INT, \
		 AT(first_id), \
		 .arg = "id", \
		 .value = "1", \
		 .min = 0, \
		 .max = LAB_FIRST_ID_MAX, \
		 .help = "The id of the first node; the others follow it."}, \
		{"controllers", \
		 OPT_INT, \
		 AT(controllers), \
		 .arg = "count", \
		 .value = "0", \
		 .min = 0, \
		 .max = LAB_ENDS_MAX - 2, \
		 .help = "The number of dedicated controllers; by default each broker is also a " \
			 "controller."}, \
		{"racks", \
		 OPT_STRING, \
		 AT(racks), \
		 .arg = "names", \
		 .summary = "Racks for the brokers, such as a,b,c", \
		 .help = "Racks to assign to the brokers round-robin, such as a,b,c."}, \
		{"release-version", OPT_STRING, AT(release_version), .arg = "version", \
		 .help = "The release version that sets the cluster's feature levels; defaults " \
			 "to the " \
			 "latest."}, \
		{"apache", \
		 OPT_STRING, \
		 AT(apache), \
		 .arg = "directory", \
		 .complete = COMPLETE_FILE, \
		 .summary = "Run Apache Kafka from this directory", \
		 .help = "An Apache Kafka installation to run on the nodes instead of kavka."}, \
		{"apache-nodes", \
		 OPT_STRING, \
		 AT(apache_nodes), \
		 .arg = "nodes", \
		 .needs = "apache", \
		 .help = "The nodes that run Apache Kafka, such as 2,3; defaults to all."}, \
		{"direct", OPT_FLAG, AT(direct), \
		 .help = "Let clients connect directly to the brokers, at full speed; their " \
			 "traffic " \
			 "cannot be delayed or partitioned."}

/* ---- lab.c ---- */

/* What this process and its children create from now on is private, which matters in a --dir that
 * other users may enter. */
void lab_restrict_umask(void);
/* target_locate(), lab_load(), and lab_make_private() as far as possible. */
MUST_USE int lab_open(struct lab *lab, struct arena *arena, const struct lab_args *args,
		      struct err *err);
/* The nodes that words mean: "1 2", "1,2", "all". `if_none`: what no word at all means; 0: an
 * error. E_USAGE with which there are. */
MUST_USE int lab_words(const struct run *run, const struct lab *lab, uint64_t if_none,
		       uint64_t *out, struct err *err);
/* An array of the ids of `nodes`. */
void lab_json_ids(struct json_out *j, const struct lab *lab, const char *key, uint64_t nodes);

/* E_INVALID for a temporary lab, whose lifetime only `kavka run` controls. */
MUST_USE int lab_check_permanent(const struct lab *lab, struct err *err);
/* For an error message: "see PATH", or in a temporary lab, whose files are about to be deleted, the
 * last line of that log. */
const char *lab_log_hint(const struct lab *lab, const char *path);

/* ---- target.c ---- */

/* lab_locate() with --name and --dir. From now on, every advised `kavka lab` selects that lab. */
MUST_USE int target_locate(struct lab *lab, struct arena *a, const struct lab_args *args,
			   struct err *err);
/* From now on, they select a student's class. `is_named`: the run has --name. */
void target_set_class(const struct lab *lab, bool is_named);
/* A lesson's command line, with the options without which a shell would run it on another lab or
 * cluster. The result may be in `a`. */
const char *target_select(struct arena *a, const struct lab *lab, const char *line);
/* For advise(): the running lab's cluster, as its administrator. NULL if it needs no options. */
const struct cluster_args *target_cluster(const struct lab *lab);
/* err_advise() for a remedy that needs a running lab, which it starts first if necessary. Borrows
 * `remedy` until the error is printed. */
void target_advise_running(const struct lab *lab, const struct err *err, const char *purpose,
			   struct advice *remedy);

/* ---- up.c ---- */

/* Starts those of `nodes` that do not run, and waits for all. */
MUST_USE int up_start(const struct lab *lab, uint64_t nodes, struct err *err);
/* The agent starts nodes with its own binary, even after an upgrade has replaced the file. */
void up_warn_of_other_binary(struct run *run, const struct lab *lab,
			     const struct lab_status *status);

/* ---- steps.c ---- */

/* Restarts the nodes that are running, one after the other. */
MUST_USE int step_restart_running(struct run *run, const struct lab *lab,
				  const struct lab_status *status, struct err *err);

/* ---- inject.c ---- */

/* The names of Kafka's error codes, each preceded by a blank. */
extern const char inject_error_names[];
/* A description of each fault that no request has got, whether it is pending or was healed. */
MUST_USE int inject_unfired(const struct lab *lab, struct opt_list *out, struct err *err);

/* ---- follow.c ---- */

/* The last lines of `lab log --warnings`, from the logs that can be read. */
void lab_write_warnings(struct out *out, const struct lab *lab, unsigned count_max);

/* ---- setup.c ---- */

/* Fills in nodes and ports, makes and formats all directories, saves. */
MUST_USE int setup_lab(struct lab *lab, const struct lab_args *args, struct err *err);
/* E_USAGE if one of the lab's --config values would weaken the security of a class. */
MUST_USE int setup_check_shared(const struct lab *lab, struct err *err);
/* Has `nodes` run what --apache and --kavka say, from their next start on. Changes nothing but
 * `lab`. */
MUST_USE int setup_apache(struct lab *lab, const struct lab_args *args, uint64_t nodes,
			  struct err *err);
/* Brokers more, behind those that are there. */
MUST_USE int setup_more(struct lab *lab, const struct lab_args *args, struct err *err);
/* A random free port; 0: none. For a temporary lab it stays reserved until this process exits. */
int setup_any_port(const struct lab *lab);
/* A free port for the schema registry: 8081, 8181 and so on, or with --port 0 any; 0: none. A
 * temporary lab gets 8081 only together with --port 9092. */
int setup_registry_port(const struct lab *lab, const struct lab_args *args);

/* ---- registry.c ---- */

const char *lab_registry_url(const struct lab *lab);
/* The same for a temporary lab's clients, with the credentials that a change needs, if any. */
const char *lab_registry_run_url(const struct lab *lab);
/* For the error of a lab that has no registry: advises adding one, if this user can. */
void lab_registry_advise(const struct lab *lab, const struct err *err);
/* Has the agent start the lab's registry, if it has or gets one, and waits until that serves. */
MUST_USE int lab_registry_up(struct lab *lab, const struct lab_args *args, struct err *err);

/* ---- listen.c ---- */

#define LISTEN_EVERYWHERE "0.0.0.0"

/* Validates the value of --listen. E_USAGE. */
MUST_USE int listen_check(const char *host, struct err *err);
/* Sets `host` (NULL: none) and `listens_everywhere` of a new lab. */
void listen_choose(struct lab *lab, const char *host);
/* Notes why a lab listens on all addresses, if it does. */
void listen_explain(const struct run *run, const struct lab *lab);
/* The IPv4 address to bind for a lab that has a `host`. E_NOT_FOUND, -EADDRNOTAVAIL. */
MUST_USE int listen_address(const struct lab *lab, struct arena *arena, const char **address,
			    struct err *err);
/* The lines of a config file with which clients on this machine reach the brokers; may be "". */
const char *listen_client_config(const struct lab *lab);

/* ---- topic.c ---- */

/* As the administrator, and past injected faults. */
MUST_USE int lab_connect(const struct lab *lab, struct connection *out, struct err *err);
/* With the default replication factor. A topic that exists is no error. */
MUST_USE int lab_topic_create(struct client *client, const char *name, int32_t partition_count,
			      struct err *err);

struct lab_topics {
	struct create_topics_request_creatable_topic *items;
	unsigned count;
};

/* The values of --topic. E_USAGE. */
MUST_USE int lab_topics_parse(struct lab_topics *out, struct arena *arena,
			      const struct opt_list *values, struct err *err);
/* Creates those that do not exist, and waits until every broker knows them. */
MUST_USE int lab_topics_create(const struct lab *lab, const struct lab_topics *topics,
			       struct err *err);

/* ---- probing.c ---- */

struct node_view {
	bool has_answered;
	uint64_t brokers;                /* that it sees alive */
	bool is_leader;                  /* of the metadata quorum, as it says itself */
	char quorum_fault[ERR_TEXT_MAX]; /* as the leader tells it; "": none */
};

/* Asks a node directly, past the agent. */
void probe_node(const struct lab *lab, const struct lab_node *node, int64_t timeout_ms,
		struct node_view *out);
/* All topics as this broker knows them, in the arena; NULL: no answer. */
struct metadata_response *probe_topics(const struct lab *lab, const struct lab_node *node,
				       int64_t timeout_ms, struct arena *a);
/* The reassignments of these topics; none if the controller does not respond. */
struct reassignments probe_moves(const struct lab *lab, const struct lab_node *node,
				 const struct metadata_response *topics, int64_t timeout_ms,
				 struct arena *a);
/* Sets a dynamic config of that broker. */
MUST_USE int probe_configure(const struct lab *lab, const struct lab_node *node, const char *key,
			     const char *value, struct err *err);
/* Waits until each of `nodes` serves, and sees all brokers of `brokers`. E_TIMEOUT says what is
 * missing and where to look; E_CLOSED: a process ended. */
MUST_USE int probe_until_ready(const struct lab *lab, uint64_t nodes, uint64_t brokers,
			       struct err *err);

/* Waits until no broker of `nodes` reports an under-replicated partition. E_TIMEOUT. */
MUST_USE int probe_until_in_sync(const struct lab *lab, uint64_t nodes, struct err *err);

/* Waits until every broker has the topic in its metadata. E_TIMEOUT. */
MUST_USE int probe_until_topic_known(const struct lab *lab, struct str name, struct err *err);

/* ---- draw.c ---- */

/* Prints which broker has which partition. */
void draw_partitions(struct run *run, const struct lab *lab, const struct lab_status *status);

/* ---- listed.c ---- */

/* Holds the profiles of a stopped lab, so that they return with the keys that the user added. */
#define LAB_PROFILES_FILE "lab.profiles"
#define LAB_NOTICES_FILE "notices.properties" /* see class_assign.c */

/* Makes the lab's profile the current one; says so, or why not. */
MUST_USE int listed_add(struct run *run, struct lab *lab, struct err *err);
/* Notes an environment variable that overrides the lab's profile. */
void listed_warn(struct run *run, const struct lab *lab);
/* Takes it away, if it is still the one that was written. */
MUST_USE int listed_remove(struct lab *lab, struct err *err);

/* ---- agent.c ---- */

/* Starts the agent in the background and waits until it answers. That of a temporary lab runs until
 * out->pipes[STDIN_FILENO] is closed, and then deletes the lab. */
MUST_USE int agent_launch(const struct lab *lab, struct subprocess *out, struct err *err);

/* ---- directory.c ---- */

/* Denies other users access to the lab's files, and to its directory if that holds nothing else. */
MUST_USE int lab_make_private(const struct lab *lab, struct err *err);
/* Deletes what belongs to the lab; a directory given by --dir may hold other things. */
MUST_USE int lab_remove(const struct lab *lab, struct err *err);
/* Deletes the whole directory of a temporary lab. */
MUST_USE int lab_remove_temporary(const struct lab *lab, struct err *err);
MUST_USE int lab_remove_node(const struct lab *lab, int id, struct err *err);
/* Deletes LAB_CONNECT_DIR if a lesson created it. */
MUST_USE int lab_remove_connect(const struct lab *lab, struct err *err);

/* ---- The subcommands ---- */

int lab_up_run(struct run *run, void *args);
int lab_add_run(struct run *run, void *args);
int lab_down_run(struct run *run, void *args);
int lab_reset_run(struct run *run, void *args);
int lab_start_run(struct run *run, void *args);
int lab_stop_run(struct run *run, void *args);
int lab_kill_run(struct run *run, void *args);
int lab_restart_run(struct run *run, void *args);
int lab_pause_run(struct run *run, void *args);
int lab_resume_run(struct run *run, void *args);
int lab_partition_run(struct run *run, void *args);
int lab_heal_run(struct run *run, void *args);
int lab_slow_run(struct run *run, void *args);
int lab_damage_run(struct run *run, void *args);
int lab_inject_run(struct run *run, void *args);
int lab_ps_run(struct run *run, void *args);
int lab_list_run(struct run *run, void *args);
int lab_traffic_run(struct run *run, void *args);
/* Shell completion: the actions of `lab traffic`. */
void offered_traffic(struct arena *arena,
		     void (*offer)(void *ctx, const char *word, const char *text), void *ctx);
int lab_log_run(struct run *run, void *args);
int lab_invite_run(struct run *run, void *args);
int lab_join_run(struct run *run, void *args);
int lab_students_run(struct run *run, void *args);
int lab_password_run(struct run *run, void *args);
int lab_limit_run(struct run *run, void *args);
int lab_assign_run(struct run *run, void *args);
int lab_grade_run(struct run *run, void *args);
int lab_settings_run(struct run *run, void *args);
/* Shell completion: the clients of `lab settings`. */
void offered_settings(struct arena *arena, offer_fn *offer, void *ctx);
int lab_lesson_run(struct run *run, void *args);
/* Shell completion: all labs; the nodes of the lab that `args` name. */
void offered_labs(struct arena *arena, offer_fn *offer, void *ctx);
void offered_nodes(struct run *run, void *args, offer_fn *offer, void *ctx);
/* Shell completion: the built-in lessons and their titles. */
void offered_lessons(struct arena *arena,
		     void (*offer)(void *ctx, const char *word, const char *text), void *ctx);

/* The end of a subcommand: prints the error, if there is one. */
int lab_end(const struct run *run, int rc, const struct err *err);

#endif
