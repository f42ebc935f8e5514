/* What keepalived tracks, as health checks of the cluster. One that is tracked with several weights becomes several checks. */

#include "import/keepalived_unit.h"

#define EVERY_DEFAULT_MS 1000 /* for a process, too: keepalived is told by the kernel, and a look a second is as good for one that died */

static unsigned count(struct import *import, const struct statement *block, const char *keyword)
{
    const struct statement *at = statement_last(block, keyword);
    unsigned value = at != NULL ? value_number(import, at, 1, 1, INT32_MAX, 1) : 1;

    return MIN(value, TARGET_COUNT_MAX);
}

/* What another node tracks under that name, or NULL. */
static const struct statement *same_definition(const struct ka_config *config, const struct tracked *tracked)
{
    FOR_STATEMENTS(at, config->root, tracked->definition->words[0])
    {
        if (streq(statement_word(at, 1), tracked->name)) {
            return at;
        }
    }
    return NULL;
}

/* The script, by node where their files differ in it; tells what else differs, which a check has once for all nodes. */
static const char *command_of(const struct unit *unit, const struct ka_config *own, const struct tracked *tracked, const char *command)
{
    struct import *import = unit->import;
    struct text cases = {.arena = &import->arena};
    const struct ka_config *last = NULL;
    bool differ = false;

    FOR_FIRST(member, unit->members, unit->n_members) {
        const struct ka_config *config = member->config;
        const struct statement *other = config != last ? same_definition(config, tracked) : NULL;

        last = config;
        if (other == NULL) {
            continue;
        }
        FOR_LINES(line, other)
        {
            const char *word = line->words[0];

            if (streq(word, "script")) {
                const char *there = value_command(import, line);

                differ |= !streq(command, there);
                text_print(&cases, "%s) %s\n;;\n", import->draft.nodes[config->node].name, there);
            } else if (!streq(word, "weight") && !streq(statement_value(tracked->definition, word), statement_word(line, 1))) {
                note(import, IMPORT_LOST, line->at, word, "node %s has another one, which counts: a check is the same on all nodes", import->draft.nodes[own->node].name);
            }
        }
    }
    return differ ? IMPORT_PRINT(import, "case $VIPD_NODE in\n%sesac", text_get(&cases)) : command;
}

static void read_script(const struct unit *unit, const struct ka_config *config, const struct tracked *tracked, const struct statement *script, struct draft_check *check)
{
    struct import *import = unit->import;
    const struct statement *timeout = statement_last(tracked->definition, "timeout");
    const char *command = command_of(unit, config, tracked, value_command(import, script)), *user = script_user(config->root, tracked->definition);

    check->fall = count(import, tracked->definition, "fall");
    check->rise = count(import, tracked->definition, "rise");
    script_check(import, command, user, script->at, check);
    uint32_t least_ms = target_least_ms(check->kind), every_ms = value_seconds(import, statement_last(tracked->definition, "interval"), EVERY_DEFAULT_MS);
    check->every_ms = every_ms < least_ms ? least_ms : MIN(every_ms, TARGET_EVERY_MAX_MS);
    check->timeout_ms = timeout != NULL ? value_seconds(import, timeout, check->every_ms) : check->kind == CHECK_EXEC ? check->every_ms : 0;
    if (check->timeout_ms > check->every_ms || (timeout != NULL && check->timeout_ms < TARGET_TIMEOUT_MIN_MS)) {
        check->timeout_ms = check->every_ms;
    }
    if (check->kind == CHECK_EXEC && user != NULL) {
        user_units(import, &(struct user_program){"check", check->name, user, (check->timeout_ms + 999) / 1000 + 1}, check->target, script->at);
    }
}

static bool read_process(struct import *import, const struct statement *block, const struct statement *process, struct draft_check *check)
{
    const struct statement *delay = statement_last(block, "terminate_delay");
    uint32_t delay_ms = value_seconds(import, delay != NULL ? delay : statement_last(block, "delay"), 0);
    const char *name = strrchr(process->words[1], '/') != NULL ? strrchr(process->words[1], '/') + 1 : process->words[1];
    struct target target;

    check->kind = CHECK_PROCESS;
    check->every_ms = EVERY_DEFAULT_MS;
    check->fall = MIN(1 + delay_ms / EVERY_DEFAULT_MS, TARGET_COUNT_MAX);
    check->target = IMPORT_PRINT(import, "%.*s", TARGET_PROCESS_MAX, name);
    if (process->n_words > 2) {
        note(import, IMPORT_LOST, process->at, "process", "the arguments are not looked at: any process '%s' will do", check->target);
    }
    return target_parse(CHECK_PROCESS, check->target, &target) == NULL;
}

const char *tracked_check(const struct unit *unit, const struct ka_config *config, const struct tracked *tracked, unsigned weight)
{
    struct import *import = unit->import;
    const struct statement *block = tracked->definition;
    const char *keyword = streq(block->words[0], "vrrp_script") ? "script" : "process";
    const struct statement *what = statement_last(block, keyword);
    struct draft_check check = {.name = NEW_NAME(import, checks, tracked->name), .fall = 1, .rise = 1, .at = block->at, .weight = weight, .origin = tracked->name, .origin_kind = keyword[0]};

    for (size_t i = 0; i < import->draft.n_checks; i++) {
        const struct draft_check *same = &import->draft.checks[i]; /* perhaps of another node's file */

        if (same->weight == weight && same->origin_kind == check.origin_kind && streq(same->origin, tracked->name)) {
            return same->name;
        }
    }
    if (what == NULL || what->n_words < 2 || (keyword[0] == 'p' && !read_process(import, block, what, &check))) {
        NOTE_STATEMENT(import, IMPORT_WARNING, block, "%s has no %s that can be asked for", tracked->name, keyword);
        return NULL;
    }
    if (keyword[0] == 's') {
        read_script(unit, config, tracked, what, &check);
    }
    return draft_add_check(import, &check);
}
