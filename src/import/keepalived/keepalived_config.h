#ifndef VIPD_IMPORT_KEEPALIVED_CONFIG_H
#define VIPD_IMPORT_KEEPALIVED_CONFIG_H

/* The VRRP configuration of one keepalived node, with keepalived's defaults filled in. */

#include "import/keepalived/keepalived.h"

#define ADVERT_INTERVAL_DEFAULT_MS 1000

#define PRIORITY_DEFAULT 100
#define PRIORITY_OWNER 255 /* priority of VRRP's address owner, which tracked weights never change */
#define PRIORITY_MAX 254   /* highest priority that any other instance can reach with weights */

enum tracked_kind
{
    TRACKED_SCRIPT = 0,
    TRACKED_PROCESS,
    TRACKED_FILE,
    TRACKED_INTERFACE, /* an interface with a weight; see ka_tracks.interfaces for the others */
};

/* A line of a track_script, track_process, track_file or track_interface block. */
struct ka_tracked
{
    enum tracked_kind kind;
    struct place at;
    const char *name;
    const struct ka_statement
        *definition;  /* top-level block of that name; for an interface, the line itself */
    int weight;       /* change of the priority; with 0, a failure puts the instance into the FAULT state */
    bool is_reversed; /* The test's result is negated. `weight` already has the opposite of the configured
                         sign. */
};

/* A script that keepalived runs when the state of an instance or sync group changes. */
struct ka_notify
{
    struct place at;
    const char *event;   /* keyword such as "notify_master", or "notify" for every change of state */
    const char *command; /* shell command of the script */
    const char *user;    /* user that runs the script, or NULL if the file names none */
};

/* The tracked scripts, processes and interfaces, and the notify scripts, of an instance or a sync group. */
struct ka_tracks
{
    struct ka_tracked *tracked;
    size_t n_tracked;
    const char **interfaces;
    size_t n_interfaces;
    struct ka_notify *notifies;
    size_t n_notifies;
};

struct ka_sync_group
{
    const struct ka_statement *block;
    const char *name;
    bool has_weights; /* The group has the keyword sync_group_tracking_weight. */
    struct ka_tracks tracks;
};

struct ka_address
{
    struct place at;
    const char *word; /* the address as it is written in the file */
    struct prefix prefix;
    const char *dev; /* interface from the address's `dev` option, or NULL */
};

struct ka_instance
{
    struct place at;
    const struct ka_statement *block;
    const char *name;
    const char *interface; /* interface of the instance, or NULL if the file names none */
    unsigned priority;
    unsigned virtual_router_id;
    bool nopreempt;
    bool has_vmac;
    bool has_vmac_on_other_interfaces; /* The instance has use_vmac_addr. */
    bool ignores_own_interface;        /* The instance has dont_track_primary. */
    uint32_t preempt_delay_ms;
    uint32_t advert_interval_ms; /* advert_int, or 0 if the nodes need not agree on it */
    const char *password;        /* the part of auth_pass that keepalived uses, or "" */
    struct ka_address *addresses;
    size_t n_addresses;
    struct name_index address_set; /* the text of each address */
    struct ka_tracks tracks;
    const struct ka_sync_group *sync; /* sync group that contains the instance, or NULL */
};

struct ka_config
{
    int node; /* index of the node in draft.nodes */
    const struct ka_statement *root;
    struct ka_instance *instances;
    size_t n_instances;
    struct ka_sync_group *sync_groups;
    size_t n_sync_groups;
    struct name_index sync_positions;    /* position in sync_groups, by the name of an instance */
    const struct ka_statement **servers; /* the virtual_server blocks */
    size_t n_servers;
    struct name_index server_positions; /* position in `servers`, by virtual_server_format_key() */
};

/* ------------------------------------------------------------------ keepalived_config.c */

/* Validates the keywords of a parsed file, and adds its VRRP instances to `config`. */
void keepalived_read_config(struct import *import, const struct ka_statement *root, struct ka_config *config);

/* Returns the top-level block that defines a tracked script, process or file, or NULL if there is none. */
const struct ka_statement *keepalived_find_definition(const struct ka_statement *root, enum tracked_kind kind,
                                                      const char *name);

/* Returns the address, port and protocol of a virtual_server, which identify it in the files of all nodes. */
const char *virtual_server_format_key(struct import *import, const struct ka_statement *server);

/* ------------------------------------------------------------------ keepalived_script.c */

/* Adds a warning if a command that runs in the daemon's sandbox names a path that it cannot see there. */
void script_warn_of_hidden_path(struct import *import, const char *command, struct place at,
                                const char *keyword);

/*
 * Sets the kind and the target of `check` so that the check is equivalent to a shell command. If no built-in
 * kind of check is equivalent, this generates a script for an `exec` check, which runs as `user` unless that
 * is NULL.
 */
void script_convert_to_check(struct import *import, const char *command, const char *user, struct place at,
                             struct draft_check *check);

/* Makes `check` an `exec` check whose program runs shell code of the importer, which needs no privileges. */
void script_add_generated_check_program(struct import *import, const char *code, struct place at,
                                        struct draft_check *check);

/* The first line of shell code that has a branch for each node. */
#define SCRIPT_CASE_BY_NODE "case $VIPD_NODE in\n"

/* Returns shell code that runs `command` as the last step of a check's program. The program is often named
 * after the server that it tests, so it must no longer be in the list of processes if the command reads that
 * list. Code that begins with SCRIPT_CASE_BY_NODE is returned unchanged, because each branch has this form
 * already. */
const char *script_format_last_command(struct import *import, const char *command);

/* Returns a shell command that needs no privileges, and succeeds if a process has this name. */
const char *script_format_process_test(struct import *import, const char *name);

/* Returns an equivalent of a command such as `killall -0 NAME` that needs no privileges, or else `command`.
 */
const char *script_remove_need_for_root(struct import *import, const char *command);

/* Returns whether a command only tests that keepalived itself runs. */
bool script_tests_keepalived(struct import *import, const char *command);

/* ------------------------------------------------------------------ keepalived_user.c */

/* Returns whether a string can be the name of a user. */
bool is_valid_user_name(const char *name);

/* Looks up the user that runs a script: the block's `user`, or else the global script_user.
 * Returns the user's name, or NULL if the file names no valid one. */
const char *script_find_user(const struct ka_statement *root, const struct ka_statement *script);

/*
 * A generated script, for a health check or user hook, that systemd runs as a user other than the daemon's.
 */
struct user_program
{
    bool is_hook;     /* The program belongs to a user hook, and not to a health check. */
    const char *name; /* name of the check or hook, which becomes a part of the systemd units' names */
    const char *user;
    unsigned timeout_s; /* time after which systemd kills the program of a check */
};

/*
 * Generates the first shell lines of such a script. If the script's systemd socket exists, these lines
 * connect to it, so that systemd runs the script again as the configured user. Returns a string in the
 * arena.
 */
const char *user_program_format_prologue(struct import *import, const struct user_program *program);

/* Generates the systemd socket and service units that run the script `file` as program->user. */
void user_program_add_systemd_units(struct import *import, const struct user_program *program,
                                    const char *file, struct place at);

#endif
