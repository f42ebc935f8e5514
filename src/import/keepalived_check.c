/*
 * Converts each vrrp_script and vrrp_track_process that keepalived tracks to a vipd health check. A
 * definition that is tracked with several different weights becomes one check for each weight.
 */

#include "import/keepalived_unit.h"

/* This is the default interval of a vrrp_script. Process checks use it too: keepalived gets a kernel event
 * when a process exits, and polling once a second detects that nearly as well. */
#define DEFAULT_INTERVAL_MS 1000

/* Returns the `rise` or `fall` of a vrrp_script, limited to vipd's maximum. The default is 1. */
static unsigned read_rise_or_fall(struct import *import, const struct ka_statement *definition,
                                  const char *keyword)
{
    unsigned count =
        statement_parse_number(import, statement_find_last(definition, keyword), 1, INT32_MAX, 1);

    return MIN(count, TARGET_COUNT_MAX);
}

/*
 * Compares a tracked script with the vrrp_script of the same name on every node. Returns `command` if all
 * nodes run the same command, and otherwise shell code that branches on $VIPD_NODE. Other differences
 * between the nodes are only reported in a note, because a vipd check has the same attributes on all nodes.
 */
static const char *merge_script_commands(const struct failover_unit *unit,
                                         const struct ka_config *first_config,
                                         const struct ka_tracked *tracked, const char *command)
{
    struct import *import = unit->import;
    const struct draft_node *nodes = import->draft.nodes;
    struct text cases = {.arena = &import->arena};
    const struct ka_config *config = NULL;
    bool commands_differ = false;

    FOR_MEMBERS(unit, member) {
        /* The VRRP instances of one node are consecutive in unit->members, so this visits each node once. */
        if (member->config == config) {
            continue;
        }
        config = member->config;
        const struct ka_statement *definition =
            statement_find_named(config->root, tracked->definition->words[0], tracked->name);
        if (definition == NULL) {
            continue;
        }
        FOR_LINES(line, definition) {
            const char *keyword = line->words[0];

            if (streq(keyword, "script")) {
                const char *node_command = statement_parse_command(import, line);

                if (!streq(command, node_command)) {
                    commands_differ = true;
                }
                text_append_format(&cases, "%s) %s\n;;\n", nodes[config->node].name, node_command);
            } else if (!streq(keyword, "weight") && !streq(statement_get_value(tracked->definition, keyword),
                                                           statement_get_word(line, 1))) {
                NOTE_STATEMENT(import, IMPORT_LOST, line,
                               "node %s has another one, which counts: a check is the same on all nodes",
                               nodes[first_config->node].name);
            }
        }
    }
    if (commands_differ) {
        return IMPORT_PRINT(import, "case $VIPD_NODE in\n%sesac", text_get_string(&cases));
    }
    return command;
}

/* Sets the interval and timeout of a check from a vrrp_script, within the limits for the check's kind. */
static void read_interval_and_timeout(struct import *import, const struct ka_statement *definition,
                                      struct draft_check *check)
{
    const struct ka_statement *timeout = statement_find_last(definition, "timeout");
    uint32_t interval_ms =
        statement_parse_duration_ms(import, statement_find_last(definition, "interval"), DEFAULT_INTERVAL_MS);
    uint32_t interval_min_ms = target_least_ms(check->kind);

    interval_ms = MIN(interval_ms, TARGET_EVERY_MAX_MS);
    check->every_ms = MAX(interval_ms, interval_min_ms);
    if (timeout == NULL) {
        check->timeout_ms = check->kind == CHECK_EXEC ? check->every_ms : 0;
        return;
    }
    check->timeout_ms = statement_parse_duration_ms(import, timeout, check->every_ms);
    if (check->timeout_ms > check->every_ms || check->timeout_ms < TARGET_TIMEOUT_MIN_MS) {
        check->timeout_ms = check->every_ms;
    }
}

/* Fills in a check from a vrrp_script. Returns false if the definition has no command. */
static bool convert_vrrp_script(const struct failover_unit *unit, const struct ka_config *config,
                                const struct ka_tracked *tracked, struct draft_check *check)
{
    struct import *import = unit->import;
    const struct ka_statement *script = statement_find_last(tracked->definition, "script");

    if (script == NULL || script->n_words < 2) {
        return false;
    }
    const char *command =
        merge_script_commands(unit, config, tracked, statement_parse_command(import, script));
    const char *user = script_find_user(config->root, tracked->definition);

    check->fall = read_rise_or_fall(import, tracked->definition, "fall");
    check->rise = read_rise_or_fall(import, tracked->definition, "rise");
    script_convert_to_check(import, command, user, script->at, check);
    read_interval_and_timeout(import, tracked->definition, check);
    if (check->kind == CHECK_EXEC && user != NULL) {
        /* systemd kills the script at least one second after vipd's own timeout. */
        struct user_program program = {
            .name = check->name, .user = user, .timeout_s = (check->timeout_ms + 999) / 1000 + 1};

        user_program_add_units(import, &program, check->target, script->at);
    }
    return true;
}

/* Fills in a check from a vrrp_track_process. Returns false if the definition has no valid process name. */
static bool convert_vrrp_track_process(struct import *import, const struct ka_statement *definition,
                                       struct draft_check *check)
{
    const struct ka_statement *process = statement_find_last(definition, "process");
    const struct ka_statement *delay = statement_find_last(definition, "terminate_delay");
    struct target target;

    if (process == NULL || process->n_words < 2) {
        return false;
    }
    if (delay == NULL) {
        delay = statement_find_last(definition, "delay");
    }
    uint32_t delay_ms = statement_parse_duration_ms(import, delay, 0);

    check->kind = CHECK_PROCESS;
    check->every_ms = DEFAULT_INTERVAL_MS;
    check->fall = MIN(1 + delay_ms / DEFAULT_INTERVAL_MS, TARGET_COUNT_MAX);
    check->target = IMPORT_PRINT(import, "%.*s", TARGET_PROCESS_MAX, path_skip_directory(process->words[1]));
    if (process->n_words > 2) {
        import_add_note(import, IMPORT_LOST, process->at, "process",
                        "the arguments are not looked at: any process '%s' will do", check->target);
    }
    return target_parse(CHECK_PROCESS, check->target, &target) == NULL;
}

const char *unit_add_tracked_check(const struct failover_unit *unit, const struct ka_config *config,
                                   const struct ka_tracked *tracked, unsigned weight)
{
    struct import *import = unit->import;
    const struct ka_statement *definition = tracked->definition;
    bool is_script = streq(definition->words[0], "vrrp_script");
    struct draft_check check = {
        .name = UNIQUE_NAME(import, checks, tracked->name),
        .fall = 1,
        .rise = 1,
        .weight = weight,
        .at = definition->at,
        .origin_name = tracked->name,
        .origin_kind = is_script ? DRAFT_ORIGIN_VRRP_SCRIPT : DRAFT_ORIGIN_VRRP_TRACK_PROCESS,
    };
    bool is_converted;

    /* An existing check is reused even if it was made from the file of another node. */
    FOR_FIRST(existing, import->draft.checks, import->draft.n_checks) {
        if (existing->weight == weight && existing->origin_kind == check.origin_kind &&
            streq(existing->origin_name, tracked->name)) {
            return existing->name;
        }
    }
    if (is_script) {
        is_converted = convert_vrrp_script(unit, config, tracked, &check);
    } else {
        is_converted = convert_vrrp_track_process(import, definition, &check);
    }
    if (!is_converted) {
        NOTE_STATEMENT(import, IMPORT_WARNING, definition, "%s has no %s that can be asked for",
                       tracked->name, is_script ? "script" : "process");
        return NULL;
    }
    return draft_add_check(import, &check);
}
