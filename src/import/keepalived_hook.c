/* keepalived's notify scripts as hooks: a program for each unit calls those of the node, with the
 * arguments that keepalived gives. */

#include "import/keepalived_unit.h"

#define HOOK_LIMIT_S 300 /* after which a script that runs as a user of its own is ended */

struct calls /* of one node */
{
    struct text take, backup, fault, stop;
    int node;
    bool has_fault; /* something is tracked without a weight, which would lower the priority alone */
};

/* `notify` is told of every state, with four arguments more. `type`: "INSTANCE" or "GROUP", of that name. */
static void add_calls(struct calls *calls, const struct ka_tracks *tracks, const char *type, const char *name, unsigned priority)
{
    const struct
    {
        const char *event, *state;
        struct text *to;
    } states[] = {{"notify_master", "MASTER", &calls->take}, {"notify_backup", "BACKUP", &calls->backup}, {"notify_fault", "FAULT", &calls->fault}, {"notify_stop", "STOP", &calls->stop}};

    for (size_t i = 0; i < tracks->n_tracked; i++) {
        calls->has_fault |= tracks->tracked[i].weight == 0;
    }
    for (size_t i = 0; i < 4 * tracks->n_notifies; i++) {
        const struct notify *notify = &tracks->notifies[i / 4];

        if (streq(notify->event, "notify")) {
            text_print(states[i % 4].to, "%s %s %s %s %u\n", notify->command, type, shell_word(calls->take.arena, name), states[i % 4].state, priority);
        } else if (streq(notify->event, states[i % 4].event)) {
            text_print(states[i % 4].to, "%s\n", notify->command);
        }
    }
}

/* Two blanks before each line. */
static const char *indent(struct arena *arena, const struct text *text)
{
    struct text ret = {.arena = arena};

    for (const char *line = text_get(text); *line != '\0'; line += strcspn(line, "\n") + 1) {
        text_print(&ret, "    %.*s\n", (int)strcspn(line, "\n"), line);
    }
    return ret.len > 0 ? text_get(&ret) : "    :\n";
}

/* What a node does when it has released the VIP. */
static const char *release(struct arena *arena, const struct calls *calls)
{
    const char *fault = calls->has_fault ? "health | lease) # a check or an interface failed, or there is no majority" : "lease) # an interface failed, or there is no majority";

    return calls->backup.len + calls->fault.len + calls->stop.len == 0
               ? ""
               : arena_print(arena, "case $VIPD_STOPPING$VIPD_REASON in\nyes*) # the daemon ends\n%s    ;;\n%s\n%s    ;;\n*)\n%s    ;;\nesac\n", indent(arena, &calls->stop),
                             fault, indent(arena, &calls->fault), indent(arena, &calls->backup));
}

/* The program that does on each node what its file says; NULL: there is nothing to do. */
static const char *program(const struct unit *unit, const struct calls *calls, size_t n, bool is_take)
{
    struct import *import = unit->import;
    const char *first = NULL;
    struct text cases = {.arena = &import->arena};
    bool differ = false;

    FOR_FIRST(call, calls, n) {
        const char *text = !is_take ? release(&import->arena, call) : call->take.len > 0 ? text_get(&call->take) : "";

        first = first != NULL ? first : text;
        differ |= !streq(first, text);
        text_print(&cases, "%s)\n%s;;\n", import->draft.nodes[call->node].name, text);
    }
    return differ ? IMPORT_PRINT(import, "case $VIPD_NODE in\n%sesac\n", text_get(&cases)) : first != NULL && first[0] != '\0' ? first : NULL;
}

/* The first notify script of the unit, or NULL; all have the user that it says. */
static const struct notify *first_notify(const struct unit *unit)
{
    const struct notify *first = NULL;

    FOR_MEMBERS(unit, member)
    {
        const struct ka_tracks *both[] = {&member->instance->tracks, member->instance->sync != NULL ? &member->instance->sync->tracks : NULL};

        for (size_t i = 0; i < 2 && both[i] != NULL; i++) {
            FOR_FIRST(notify, both[i]->notifies, both[i]->n_notifies) {
                first = first != NULL ? first : notify;
                if (notify->user != NULL && (first->user == NULL || !streq(first->user, notify->user))) {
                    note(unit->import, IMPORT_LOST, notify->at, "user", "all notify scripts of a VIP run as the same user, %s", first->user != NULL ? first->user : "vipd");
                }
            }
        }
    }
    return first;
}

void unit_hooks(const struct unit *unit, const char **ret_after_take, const char **ret_after_release)
{
    static const char *const SUFFIXES[] = {"master", "backup"};
    const char **rets[] = {ret_after_take, ret_after_release};
    struct import *import = unit->import;
    struct arena *arena = &import->arena;
    struct calls *calls = NULL;
    const struct notify *first = first_notify(unit);
    size_t n = 0;

    FOR_MEMBERS(unit, member)
    {
        const struct ka_instance *instance = member->instance;
        bool is_new = n == 0 || calls[n - 1].node != member->config->node; /* the members of a node follow each other */

        if (is_new) {
            APPEND(import, calls, n, (struct calls){{.arena = arena}, {.arena = arena}, {.arena = arena}, {.arena = arena}, member->config->node, false});
        }
        add_calls(&calls[n - 1], &instance->tracks, "INSTANCE", instance->name, member_priority(member));
        if (is_new && instance->sync != NULL) {
            add_calls(&calls[n - 1], &instance->sync->tracks, "GROUP", instance->sync->name, 0);
        }
    }
    for (int i = 0; i < 2 && first != NULL; i++) {
        const char *text = program(unit, calls, n, i == 0), *name = draft_name(import, arena_print(arena, "%s-%s", unit->name, SUFFIXES[i]));
        const struct user_program own = {"hook", name, first->user, HOOK_LIMIT_S};

        if (text == NULL) {
            continue;
        }
        *rets[i] = draft_program(import, "hooks.d", name, arena_print(arena, "#!/bin/sh\n# %s:%d\n%s%s", first->at.file, first->at.line, own.user != NULL ? user_call(import, &own) : "", text));
        if (own.user != NULL) {
            user_units(import, &own, *rets[i], first->at);
        }
    }
    if (first != NULL) {
        const char *take = *ret_after_take, *release_program = *ret_after_release;

        note(import, IMPORT_NOTE, first->at, "notify",
             "is called by programs of each node's hooks-dir, as the user %s, when a VIP is taken or released there (not when a node starts as backup); --nodes DIR writes them: %s%s%s",
             first->user != NULL ? first->user : OWN_USER, take != NULL ? take : "", take != NULL && release_program != NULL ? ", " : "", release_program != NULL ? release_program : "");
    }
}
