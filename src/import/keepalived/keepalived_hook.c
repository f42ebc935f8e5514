/*
 * Converts keepalived's notify scripts to vipd's user hooks. Each failover unit (a set of VRRP instances
 * whose addresses move together) gets one generated script for the hook `after-take` and one for
 * `after-release`. A generated script calls the notify scripts of the node that it runs on, with the
 * arguments that keepalived would pass.
 */

#include <string.h>

#include "import/keepalived/keepalived_unit.h"

/*
 * keepalived sets no time limit for a notify script, whereas vipd kills a hook's process group at its
 * timeout. So a generated script runs itself again in a session of its own. It waits for that run for a few
 * seconds, so that the exit status of a quick script is reported, and the scripts of one VIP start in their
 * order.
 */
#define DETACH_PROLOGUE                                                                                      \
    "# The scripts run in their own session. This hook waits up to 5 seconds for them; after that they "     \
    "keep running.\n"                                                                                        \
    "if [ $# = 0 ]; then\n"                                                                                  \
    "    timeout --foreground 5 setsid --fork --wait \"$0\" detached </dev/null >/dev/null 2>&1\n"           \
    "    status=$?\n"                                                                                        \
    "    [ $status = 124 ] && exit 0\n"                                                                      \
    "    exit $status\n"                                                                                     \
    "fi\n"
#define DETACHED_HOOK_TIMEOUT_MS 10000

/*
 * A note to the user gives this text as the user account of the notify scripts if keepalived.conf names
 * none. keepalived would then run the scripts as root, unless the host has a user keepalived_script.
 */
#define DEFAULT_USER_TEXT                                                                                    \
    "vipd, not as root (if it needs root, add `script_user root` to global_defs, and import again)"

/* The shell lines that call one node's notify scripts, for each VRRP state. */
struct notify_calls
{
    int node;
    struct text master;
    struct text backup;
    struct text fault;
    struct text stop;
    bool
        check_causes_fault; /* A script or process is tracked without a weight, so its failure means FAULT. */
};

static const struct ka_notify *find_notify_script(const struct ka_tracks *tracks, const char *event)
{
    FOR_FIRST(notify, tracks->notifies, tracks->n_notifies) {
        if (streq(notify->event, event)) {
            return notify;
        }
    }
    return NULL;
}

/*
 * Returns the script for a state's keyword, or NULL. keepalived runs notify_backup when a node recovers from
 * a fault, but vipd runs no hook then. So notify_backup replaces a missing notify_fault; otherwise nothing
 * would undo notify_master.
 */
static const struct ka_notify *find_script_for_state(struct import *import, const struct ka_tracks *tracks,
                                                     const char *keyword)
{
    const struct ka_notify *notify = find_notify_script(tracks, keyword);

    if (notify != NULL || !streq(keyword, "notify_fault")) {
        return notify;
    }
    notify = find_notify_script(tracks, "notify_backup");
    if (notify != NULL) {
        import_add_note(
            import, IMPORT_NOTE, notify->at, notify->event,
            "there is no notify_fault, so this script also runs when the node releases the VIP after a "
            "fault. keepalived runs it later, when the node recovers");
    }
    return notify;
}

/*
 * Appends to `calls` the shell lines that run the notify scripts of an instance or a sync group. A script
 * that is configured with the plain keyword `notify` is called in every state, with the arguments `type`
 * ("INSTANCE" or "GROUP"), `name`, the state and `priority`.
 */
static void add_notify_calls(struct import *import, struct notify_calls *calls,
                             const struct ka_tracks *tracks, const char *type, const char *name,
                             unsigned priority)
{
    const struct
    {
        const char *keyword;
        const char *name;
        struct text *lines;
    } states[] = {
        {"notify_master", "MASTER", &calls->master},
        {"notify_backup", "BACKUP", &calls->backup},
        {"notify_fault", "FAULT", &calls->fault},
        {"notify_stop", "STOP", &calls->stop},
    };

    FOR_FIRST(tracked, tracks->tracked, tracks->n_tracked) {
        if (tracked->weight == 0) {
            calls->check_causes_fault = true;
        }
    }
    /* keepalived starts the script of the state first, and then the general one. */
    FOR_ALL(state, states) {
        const struct ka_notify *specific = find_script_for_state(import, tracks, state->keyword);
        const struct ka_notify *general = find_notify_script(tracks, "notify");

        if (specific != NULL) {
            text_append_format(state->lines, "%s\n", specific->command);
        }
        if (general != NULL) {
            text_append_format(state->lines, "%s %s %s %s %u\n", general->command, type,
                               shell_quote_word(&import->arena, name), state->name, priority);
        }
    }
}

/* Returns an array with the notify calls of each node of a failover unit, and its length in *ret_n. */
static const struct notify_calls *collect_notify_calls(const struct failover_unit *unit, size_t *ret_n)
{
    struct arena *arena = &unit->import->arena;
    struct notify_calls *calls = NULL;
    const struct ka_sync_group *last_sync = NULL;
    size_t n = 0;

    FOR_MEMBERS(unit, member) {
        const struct ka_instance *instance = member->instance;
        /* The VRRP instances of one node are consecutive in a unit. */
        bool is_new_node = n == 0 || calls[n - 1].node != member->config->node;

        if (is_new_node) {
            const struct text empty = {.arena = arena};
            struct notify_calls node_calls = {.node = member->config->node,
                                              .master = empty,
                                              .backup = empty,
                                              .fault = empty,
                                              .stop = empty};

            APPEND(unit->import, calls, n, node_calls);
        }
        add_notify_calls(unit->import, &calls[n - 1], &instance->tracks, "INSTANCE", instance->name,
                         vrrp_instance_get_healthy_priority(member));
        if (is_new_node) {
            last_sync = NULL;
        }
        if (instance->sync != NULL && instance->sync != last_sync) {
            last_sync = instance->sync;
            add_notify_calls(unit->import, &calls[n - 1], &instance->sync->tracks, "GROUP",
                             instance->sync->name, 0);
        }
    }
    *ret_n = n;
    return calls;
}

/* Returns shell lines indented by four spaces, or the shell's empty command ":" if there are no lines. */
static const char *indent_shell_lines(struct arena *arena, const struct text *lines)
{
    struct text indented = {.arena = arena};

    if (lines->len == 0) {
        return "    :\n";
    }
    for (const char *line = text_get_string(lines); *line != '\0'; line = string_skip_past(line, '\n')) {
        text_append_format(&indented, "    %.*s\n", (int)strcspn(line, "\n"), line);
    }
    return text_get_string(&indented);
}

/* Returns the shell code that one node runs after it has released the VIP, or "" if it has nothing to run.
 * The code maps the reason for the release to keepalived's states STOP, FAULT and BACKUP. */
static const char *format_release_commands(struct arena *arena, const struct notify_calls *calls)
{
    const char *fault_case =
        calls->check_causes_fault
            ? "health | lease) # a check or an interface failed, or the node has no quorum"
            : "lease) # an interface failed, or the node has no quorum";

    if (calls->backup.len + calls->fault.len + calls->stop.len == 0) {
        return "";
    }
    return arena_printf(arena,
                        "case $VIPD_STOPPING$VIPD_REASON in\n"
                        "yes*) # the daemon is stopping\n"
                        "%s    ;;\n"
                        "%s\n"
                        "%s    ;;\n"
                        "*)\n"
                        "%s    ;;\n"
                        "esac\n",
                        indent_shell_lines(arena, &calls->stop), fault_case,
                        indent_shell_lines(arena, &calls->fault), indent_shell_lines(arena, &calls->backup));
}

/* Returns the shell code of the user hook `after-take` or `after-release`, which branches on $VIPD_NODE if
 * the nodes' scripts differ. Returns "" if no node has anything to run. */
static const char *format_hook_commands(struct import *import, const struct notify_calls *calls,
                                        size_t n_nodes, bool is_take)
{
    struct text cases = {.arena = &import->arena};
    const char *first_commands = "";
    bool nodes_differ = false;

    for (size_t i = 0; i < n_nodes; i++) {
        const char *commands;

        if (is_take) {
            commands = text_get_string(&calls[i].master);
        } else {
            commands = format_release_commands(&import->arena, &calls[i]);
        }
        if (i == 0) {
            first_commands = commands;
        } else if (!streq(commands, first_commands)) {
            nodes_differ = true;
        }
        text_append_format(&cases, "%s)\n%s;;\n", import->draft.nodes[calls[i].node].name, commands);
    }
    if (nodes_differ) {
        return IMPORT_PRINT(import, "case $VIPD_NODE in\n%sesac\n", text_get_string(&cases));
    }
    return first_commands;
}

/* Returns the first notify script of a failover unit, or NULL if it has none. */
static const struct ka_notify *find_first_notify_script(const struct failover_unit *unit)
{
    FOR_MEMBERS(unit, member) {
        const struct ka_instance *instance = member->instance;

        if (instance->tracks.n_notifies > 0) {
            return &instance->tracks.notifies[0];
        }
        if (instance->sync != NULL && instance->sync->tracks.n_notifies > 0) {
            return &instance->sync->tracks.notifies[0];
        }
    }
    return NULL;
}

/*
 * Adds a note for each notify script that is configured with a user other than `user`, because vipd runs all
 * notify scripts of a VIP as that one user. `user` may be NULL.
 */
static void report_conflicting_script_users(struct import *import, const struct ka_tracks *tracks,
                                            const char *user)
{
    FOR_FIRST(notify, tracks->notifies, tracks->n_notifies) {
        if (notify->user != NULL && (user == NULL || !streq(user, notify->user))) {
            import_add_note(
                import, IMPORT_LOST, notify->at, "user",
                "all notify scripts of a VIP must run as the same user, so this script runs as %s",
                user != NULL ? user : "vipd");
        }
    }
}

/*
 * Generates the script "UNIT-SUFFIX" in hooks.d, which runs `commands` as the user of the notify script
 * `first`. Returns the generated script's file name, or NULL if `commands` is empty.
 */
static const char *add_hook_program(const struct failover_unit *unit, const struct ka_notify *first,
                                    const char *suffix, const char *commands)
{
    struct import *import = unit->import;
    const char *name = draft_sanitize_name(import, IMPORT_PRINT(import, "%s-%s", unit->name, suffix));
    const struct user_program program = {.is_hook = true, .name = name, .user = first->user};
    const char *prologue = "";

    if (commands[0] == '\0') {
        return NULL;
    }
    if (program.user != NULL) {
        prologue = user_program_format_prologue(import, &program);
    } else {
        script_warn_of_hidden_path(import, commands, first->at, "notify");
    }
    const char *script = IMPORT_PRINT(import, "#!/bin/sh\n# %s:%d\n" DETACH_PROLOGUE "%s%s", first->at.file,
                                      first->at.line, prologue, commands);
    const char *file = draft_add_program(import, "hooks.d", name, script);
    if (program.user != NULL) {
        user_program_add_systemd_units(import, &program, file, first->at);
    }
    return file;
}

void failover_unit_convert_notify_scripts(const struct failover_unit *unit, struct draft_vip *vip)
{
    struct import *import = unit->import;
    const struct ka_notify *first = find_first_notify_script(unit);

    if (first == NULL) {
        return;
    }
    FOR_MEMBERS(unit, member) {
        report_conflicting_script_users(import, &member->instance->tracks, first->user);
        if (member->instance->sync != NULL) {
            report_conflicting_script_users(import, &member->instance->sync->tracks, first->user);
        }
    }
    size_t n_nodes;
    const struct notify_calls *calls = collect_notify_calls(unit, &n_nodes);
    const char *take =
        add_hook_program(unit, first, "master", format_hook_commands(import, calls, n_nodes, true));
    const char *release =
        add_hook_program(unit, first, "backup", format_hook_commands(import, calls, n_nodes, false));

    vip->after_take = take;
    vip->after_release = release;
    vip->hook_timeout_ms = DETACHED_HOOK_TIMEOUT_MS;
    import_add_note(import, first->user == NULL ? IMPORT_WARNING : IMPORT_NOTE, first->at, "notify",
                    "a hook runs this script as the user %s. It runs when the node takes or releases the "
                    "VIP, but not when a backup node starts, stops or fails a check. It has no time limit%s. "
                    "--nodes DIR writes the hook programs; copy them to each node's hooks-dir: %s%s%s",
                    first->user != NULL ? first->user : DEFAULT_USER_TEXT,
                    first->user != NULL ? "" : ", but is killed when vipd.service stops",
                    take != NULL ? take : "", take != NULL && release != NULL ? ", " : "",
                    release != NULL ? release : "");
}
