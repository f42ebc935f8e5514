/*
 * Converts each script, process, file and weighted interface that keepalived tracks to a vipd health check. A
 * definition that is tracked with several different weights becomes one check for each weight.
 *
 * A check is the same on all nodes. If the nodes run different commands, or only some of them track the
 * definition, the check is a program that branches on $VIPD_NODE.
 */

#include <string.h>

#include "import/keepalived/keepalived_unit.h"

/* This is the default interval of a vrrp_script. Process checks use it too: keepalived gets a kernel event
 * when a process exits, and polling once a second detects that nearly as well. */
#define DEFAULT_INTERVAL_MS 1000

/* The test that the nodes of a failover unit (VRRP instances whose addresses move together) run for one
 * tracked script, process, file or interface. */
struct merged_test
{
    const struct ka_config *config;        /* first node that performs a test, or NULL if none does */
    const struct ka_statement *definition; /* that node's definition */
    const char *command;                   /* shell code for all nodes */
    bool differs_by_node;
    bool is_reversed; /* `command` negates the test. */
};

/* Returns the statement that names the script, process or file, or NULL if a definition has none.
 */
static const struct ka_statement *find_test_statement(enum tracked_kind kind,
                                                      const struct ka_statement *definition)
{
    const struct ka_statement *test = NULL;

    switch (kind) {
    case TRACKED_SCRIPT:
        test = statement_find_last(definition, "script");
        break;
    case TRACKED_PROCESS:
        test = statement_find_last(definition, "process");
        break;
    case TRACKED_FILE:
        test = statement_find_last(definition, "file");
        break;
    case TRACKED_INTERFACE:
        break;
    }
    return test != NULL && test->n_words > 1 ? test : NULL;
}

static const char *get_process_name(struct import *import, const struct ka_statement *process)
{
    return IMPORT_PRINT(import, "%.*s", TARGET_PROCESS_MAX, path_skip_directory(process->words[1]));
}

/* Returns a command that fails if a tracked file contains a number other than 0. */
static const char *format_file_test(struct import *import, const struct ka_statement *file)
{
    const struct ka_statement *initial = statement_find_last(file->parent, "init_file");

    if (initial != NULL) {
        NOTE_STATEMENT(import, IMPORT_LOST, initial,
                       "vipd does not create this file. The check passes while the file is missing");
    }
    return IMPORT_PRINT(import, "! grep -qsE '^[[:space:]]*[-+]?0*[1-9]' -- %s",
                        shell_quote_word(&import->arena, file->words[1]));
}

static const char *format_test_command(struct import *import, enum tracked_kind kind,
                                       const struct ka_statement *test)
{
    switch (kind) {
    case TRACKED_SCRIPT:
        return statement_parse_command(import, test);
    case TRACKED_PROCESS:
        if (test->n_words > 2) {
            NOTE_STATEMENT(import, IMPORT_LOST, test,
                           "the check ignores the arguments, so any process named '%s' makes it pass",
                           get_process_name(import, test));
        }
        return script_format_process_test(import, get_process_name(import, test));
    case TRACKED_FILE:
        return format_file_test(import, test);
    case TRACKED_INTERFACE:
        break;
    }
    return IMPORT_PRINT(import, "grep -qsxE 'up|unknown' /sys/class/net/%s/operstate",
                        shell_quote_word(&import->arena, test->words[0]));
}

/* Returns the shell command that performs the test of a definition, or NULL, after a note, if there is none.
 */
static const char *read_test_command(struct import *import, enum tracked_kind kind,
                                     const struct ka_statement *definition)
{
    if (kind == TRACKED_INTERFACE) {
        return format_test_command(import, kind, definition);
    }
    const struct ka_statement *test = find_test_statement(kind, definition);
    if (test == NULL) {
        NOTE_STATEMENT(import, IMPORT_WARNING, definition,
                       "%s does not specify anything to test, so it is omitted",
                       statement_get_word(definition, 1));
        return NULL;
    }
    const char *command = format_test_command(import, kind, test);
    if (script_tests_keepalived(import, command)) {
        NOTE_STATEMENT(import, IMPORT_LOST, test,
                       "this script tests whether keepalived is running, so it would fail on every node "
                       "after the migration. The cluster detects by itself when vipd exits");
        return NULL;
    }
    return command;
}

/* Reports the settings, such as `interval`, in which one node's definition of a tracked script or process
 * differs from `first`, the definition from which the health check is made. */
static void report_differing_settings(struct import *import, const struct ka_statement *definition,
                                      const struct ka_statement *first)
{
    static const char *const KEYWORDS[] = {"interval", "timeout",         "rise",      "fall", "user",
                                           "delay",    "terminate_delay", "fork_delay"};

    FOR_ALL(keyword, KEYWORDS) {
        const struct ka_statement *own = statement_find_last(definition, *keyword);

        if (!streq(statement_get_word(own, 1), statement_get_value(first, *keyword))) {
            import_add_note(
                import, IMPORT_LOST, own != NULL ? own->at : definition->at, *keyword,
                "a check must be the same on all nodes, so the import uses the value from %s, line %d",
                first->at.file, first->at.line);
        }
    }
}

/* Returns the block in a node's file that defines a tracked script, process or file. An interface has no such
 * block, so the line that tracks it is returned. */
static const struct ka_statement *find_node_definition(const struct ka_config *config,
                                                       const struct ka_tracked *tracked)
{
    const struct ka_statement *definition =
        keepalived_find_definition(config->root, tracked->kind, tracked->name);

    return definition != NULL ? definition : tracked->definition;
}

/* Merges the tests of `tracking_nodes`. On the unit's other nodes, the resulting command always succeeds. */
static struct merged_test merge_tests_of_nodes(const struct failover_unit *unit,
                                               const struct ka_tracked *tracked, uint64_t tracking_nodes)
{
    struct import *import = unit->import;
    struct merged_test merged = {.differs_by_node = tracking_nodes != unit->nodes,
                                 .is_reversed = tracked->is_reversed};
    struct text cases = {.arena = &import->arena};
    uint64_t unread_nodes = tracking_nodes;

    FOR_MEMBERS(unit, member) {
        const struct ka_config *config = member->config;

        if (!has_bit(unread_nodes, config->node)) {
            continue;
        }
        unread_nodes &= ~(1ull << config->node);
        const struct ka_statement *definition = find_node_definition(config, tracked);
        const char *command = read_test_command(import, tracked->kind, definition);
        if (command == NULL) {
            merged.differs_by_node = true;
            continue;
        }
        if (tracked->is_reversed) {
            command = IMPORT_PRINT(import, "! (%s\n)", script_remove_need_for_root(import, command));
        }
        if (merged.config == NULL) {
            merged.config = config;
            merged.definition = definition;
            merged.command = command;
        } else if (!streq(command, merged.command)) {
            merged.differs_by_node = true;
        }
        report_differing_settings(import, definition, merged.definition);
        text_append_format(&cases, "%s) %s\n;;\n", import->draft.nodes[config->node].name,
                           script_format_last_command(import, script_remove_need_for_root(import, command)));
    }
    if (merged.differs_by_node) {
        merged.command = IMPORT_PRINT(import, SCRIPT_CASE_BY_NODE "%sesac", text_get_string(&cases));
    }
    return merged;
}

/* ---------------------------------------------------- The interval, timeout, `rise` and `fall` of a check */

/* Returns the `rise` or `fall` of a vrrp_script, limited to vipd's maximum. The default is 1. */
static unsigned read_rise_or_fall(struct import *import, const struct ka_statement *definition,
                                  const char *keyword)
{
    const struct ka_statement *statement = statement_find_last(definition, keyword);
    unsigned count = statement_parse_number(import, statement, 1, INT32_MAX, 1);

    if (count > TARGET_COUNT_MAX) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement, "`rise` and `fall` of a check can be at most %u",
                       TARGET_COUNT_MAX);
    }
    return MIN(count, TARGET_COUNT_MAX);
}

unsigned check_rescale_rise_or_fall(unsigned count, uint32_t old_ms, uint32_t new_ms)
{
    unsigned scaled = (unsigned)(((uint64_t)count * old_ms + new_ms - 1) / new_ms);

    return MAX(scaled, MIN(count, 2));
}

/* Reads the interval or the timeout of a vrrp_script. Like keepalived, it takes 0 for one second. */
static uint32_t read_script_duration_ms(struct import *import, const struct ka_statement *statement,
                                        uint32_t default_ms)
{
    uint32_t ms = statement_parse_duration_ms(import, statement, default_ms);

    if (ms > TARGET_EVERY_MAX_MS) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "this time is reduced to one hour, which is the maximum for a check");
        return TARGET_EVERY_MAX_MS;
    }
    return ms > 0 ? ms : DEFAULT_INTERVAL_MS;
}

/* Sets the times and counts of a check from a vrrp_script. The check must have its kind already. */
static void read_script_timing_and_counts(struct import *import, const struct ka_statement *definition,
                                          struct draft_check *check)
{
    const struct ka_statement *timeout = statement_find_last(definition, "timeout");
    uint32_t interval_ms =
        read_script_duration_ms(import, statement_find_last(definition, "interval"), DEFAULT_INTERVAL_MS);
    uint32_t timeout_ms = read_script_duration_ms(import, timeout, interval_ms);
    bool can_be_slow = check->kind != CHECK_PROCESS && check->kind != CHECK_FILE;

    check->fall = read_rise_or_fall(import, definition, "fall");
    check->rise = read_rise_or_fall(import, definition, "rise");
    check->every_ms = MAX(interval_ms, target_least_ms(check->kind));
    if (can_be_slow) {
        check->every_ms = MAX(check->every_ms, timeout_ms);
    }
    if (can_be_slow || timeout != NULL) {
        timeout_ms = MAX(timeout_ms, TARGET_TIMEOUT_MIN_MS);
        check->timeout_ms = MIN(timeout_ms, check->every_ms);
    }
    if (check->every_ms == interval_ms) {
        return;
    }
    check->fall = check_rescale_rise_or_fall(check->fall, interval_ms, check->every_ms);
    check->rise = check_rescale_rise_or_fall(check->rise, interval_ms, check->every_ms);
    import_add_note(
        import, IMPORT_WARNING, timeout != NULL ? timeout->at : definition->at, "interval",
        "a check's interval cannot be shorter than its timeout, or than 1 s if it runs a program. This check "
        "therefore runs every %u ms instead of %u ms, with `fall: %u` and `rise: %u`",
        check->every_ms, interval_ms, check->fall, check->rise);
}

/* Returns how many runs of a check cover the delay `keyword` of a vrrp_track_process. If the block lacks that
 * keyword, its `delay` applies. */
static unsigned count_runs_in_delay(struct import *import, const struct ka_statement *definition,
                                    const char *keyword)
{
    const struct ka_statement *delay = statement_find_last(definition, keyword);

    if (delay == NULL) {
        delay = statement_find_last(definition, "delay");
    }
    unsigned n_runs = 1 + statement_parse_duration_ms(import, delay, 0) / DEFAULT_INTERVAL_MS;
    if (n_runs > TARGET_COUNT_MAX) {
        NOTE_STATEMENT(import, IMPORT_WARNING, delay,
                       "this delay is reduced to %u runs of the check, at one run per second",
                       TARGET_COUNT_MAX);
    }
    return MIN(n_runs, TARGET_COUNT_MAX);
}

/* -------------------------------------------------------- Converting tracked definitions to health checks */

static void convert_vrrp_script(struct import *import, const struct merged_test *test,
                                struct draft_check *check)
{
    struct place at = find_test_statement(TRACKED_SCRIPT, test->definition)->at;
    const char *user = script_find_user(test->config->root, test->definition);

    script_convert_to_check(import, test->command, user, at, check);
    read_script_timing_and_counts(import, test->definition, check);
    if (check->kind == CHECK_EXEC && user != NULL) {
        /* systemd kills the script at least one second after vipd's own timeout. */
        struct user_program program = {
            .name = check->name, .user = user, .timeout_s = (check->timeout_ms + 999) / 1000 + 1};

        user_program_add_systemd_units(import, &program, check->target, at);
    }
}

static void convert_vrrp_track_process(struct import *import, const struct merged_test *test,
                                       struct draft_check *check)
{
    const struct ka_statement *process = find_test_statement(TRACKED_PROCESS, test->definition);
    struct target target;

    check->kind = CHECK_PROCESS;
    check->target = get_process_name(import, process);
    check->every_ms = DEFAULT_INTERVAL_MS;
    check->fall = count_runs_in_delay(import, test->definition, "terminate_delay");
    check->rise = count_runs_in_delay(import, test->definition, "fork_delay");
    if (test->differs_by_node || test->is_reversed ||
        target_parse(CHECK_PROCESS, check->target, &target) != NULL) {
        script_add_generated_check_program(import, test->command, process->at, check);
    }
}

/* The check of a negated test fails when the test has succeeded `rise` times. */
static void reverse_counts(struct import *import, const struct ka_tracked *tracked, struct draft_check *check)
{
    unsigned rise = check->rise;

    check->rise = check->fall;
    check->fall = rise;
    if (check->weight != 0) {
        import_add_note(
            import, IMPORT_WARNING, tracked->at, tracked->name,
            "this check fails wherever the test succeeds, and vipd reports an outage if a VIP's only checks "
            "fail on every node. If that is your normal state, let the VIP also require a check of its "
            "application");
    }
    if (tracked->kind == TRACKED_SCRIPT) {
        import_add_note(
            import, IMPORT_WARNING, tracked->at, tracked->name,
            "because of `reverse`, the check passes while the script fails. But a script that times "
            "out fails the check, whereas keepalived treats it like any other failure");
    }
}

const char *failover_unit_add_tracked_check(const struct failover_unit *unit,
                                            const struct ka_tracked *tracked, uint64_t tracking_nodes,
                                            unsigned weight)
{
    struct import *import = unit->import;
    struct merged_test test = merge_tests_of_nodes(unit, tracked, tracking_nodes);

    if (test.config == NULL) {
        return NULL;
    }
    const char *identity =
        IMPORT_PRINT(import, "%d %s %u %s", (int)tracked->kind, tracked->name, weight, test.command);
    size_t existing = name_index_find(&import->seen, "check", identity);
    if (existing != NAME_INDEX_NONE) {
        return import->draft.checks[existing].name;
    }
    struct draft_check check = {
        .name = UNIQUE_NAME(import, checks, tracked->name), .weight = weight, .at = test.definition->at};
    switch (tracked->kind) {
    case TRACKED_SCRIPT:
        convert_vrrp_script(import, &test, &check);
        break;
    case TRACKED_PROCESS:
        convert_vrrp_track_process(import, &test, &check);
        break;
    case TRACKED_FILE:
    case TRACKED_INTERFACE:
        check.every_ms = DEFAULT_INTERVAL_MS;
        check.fall = 1;
        check.rise = 1;
        script_add_generated_check_program(import, test.command, check.at, &check);
        break;
    }
    if (tracked->is_reversed) {
        reverse_counts(import, tracked, &check);
    }
    const char *name = draft_add_check(import, &check);
    if (name != NULL) {
        name_index_add(&import->arena, &import->seen, "check", identity, import->draft.n_checks - 1);
    }
    return name;
}
