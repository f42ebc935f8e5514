/* What a change would come to: it is applied to a copy of the table, and the planner says what it would move then. */

#include "api/request/trial.h"

#include "api/api.h"
#include "api/request/call.h"
#include "api/service/service_change.h"
#include "api/service/service_plan.h"
#include "api/vip/explain.h"
#include "api/vip/group.h"
#include "placement/plan.h"
#include "table/track.h"
#include "table/vip_texts.h"
#include "wire/value.h"

/* The moves that would follow, as rows. */
static struct value *plan_after(const struct api_call *call, const struct table *after)
{
    struct plan_input input = api_make_plan_input(call->view);
    struct value *rows = value_array(call->arena);

    input.table = after;
    input.rebalance = plan_rebalances(after);
    input.patient = after->rebalance != 0;
    uint32_t n = plan_moves(&input, &call->scratch->plan, call->scratch->moves, VIPS_MAX);
    for (uint32_t i = 0; i < n && i < API_ROWS_MAX; i++) {
        value_push(call->arena, rows, api_make_move_row(call, after, &call->scratch->moves[i]));
    }
    return rows;
}

/* A change of services, or what the moves do to them. */
static struct value *services_after(const struct api_call *call, const struct table *after, const struct value *moves)
{
    uint64_t *nowhere = call->scratch->taken;
    struct value *rows = api_predict_change_effects_on_services(call, after);

    if (rows == NULL || rows->n > 0 || moves == NULL) {
        return rows;
    }
    memset(nowhere, 0, sizeof call->scratch->taken);
    FOR_FIRST(move, call->scratch->moves, moves->n) {
        bits_put(nowhere, move->vip, move->to == SLOT_NONE);
    }
    return api_predict_move_effects_on_services(call, call->scratch->moves, moves->n, nowhere, 0);
}

/* Interfaces that nothing tracked before: nodes tell of them once the change is done. Those that carry VIPs are as they are, others count as up, but for the loopback interface,
 * which is no uplink. */
static void assume_tracked(struct table *after)
{
    char names[TRACKED_MAX][DEV_SIZE];
    unsigned n = track_names(after, names);

    n = MIN(n, TRACKED_MAX);
    for (int slot = 0; slot < NODES_MAX && n > 0; slot++) {
        struct node *node = &after->nodes[slot];
        struct tracked_link known[TRACKED_MAX];
        unsigned n_known = node->n_tracked;

        memcpy(known, node->tracked, sizeof known);
        for (unsigned i = 0; i < n; i++) {
            struct tracked_link link = { .up = !streq(names[i], "lo") };

            memcpy(link.name, names[i], sizeof link.name);
            for (unsigned k = 0; k < node->n_links; k++) {
                link.up = streq(node->links[k].name, names[i]) ? node->links[k].up : link.up;
            }
            for (unsigned k = 0; k < n_known; k++) {
                link.up = streq(known[k].name, names[i]) ? known[k].up : link.up;
            }
            node->tracked[i] = link;
        }
        node->n_tracked = (uint8_t)n;
    }
}

struct api_effects api_trial(const struct api_view *view, const struct command *command, struct value_arena *arena, struct outcome *ret)
{
    const struct api_call call = API_INTERNAL_CALL(view, arena);
    struct table *copy = calloc(1, sizeof *copy);
    struct api_effects effects = { 0 };

    *ret = (struct outcome){ .code = OUTCOME_FAILED, .detail = "there is no memory to judge it" };
    if (copy != NULL) {
        table_copy(copy, view->table);
        table_apply(copy, view->table->applied + 1, command, ret);
        ret->index = 0;
        assume_tracked(copy);
        if (ret->code == OUTCOME_DONE) {
            effects.moves = plan_after(&call, copy);
            effects.services = services_after(&call, copy, effects.moves);
            effects.warnings = api_warn_of_split_groups(copy, arena, NULL);
            api_warn_of_unbracketed_ports(copy, arena, copy->applied, effects.warnings);
        }
    }
    free(copy);
    return effects;
}

#define TRIED_VIPS_MAX 1000 /* a copy of a larger table and its plan take longer than the log entry that they save */

void api_choose_owners(const struct api_call *call, struct command *command)
{
    struct table *after = &call->scratch->sandbox;
    struct plan_input input = api_make_plan_input(call->view);
    struct move *moves = call->scratch->moves;
    uint32_t n_vips = command->vip_add.n_vips;
    struct outcome outcome;

    if (call->table->format < 5 || call->table->vips_end > TRIED_VIPS_MAX || n_vips > ADD_OWNERS_MAX) {
        return;
    }
    table_copy(after, call->table);
    table_apply(after, after->applied + 1, command, &outcome);
    input.table = after;
    input.patient = true;
    uint32_t n = outcome.code == OUTCOME_DONE ? plan_moves(&input, &call->scratch->plan, moves, VIPS_MAX) : 0;
    FOR_FIRST(move, moves, n) {
        uint32_t k = 0;
        while (k < n_vips && table_vip_by_addr(after, &command->vip_add.vips[k].address.addr) != move->vip) {
            k++;
        }
        if (k == n_vips) {
            return;
        }
        command->vip_add.owners[k] = (uint8_t)(move->to + 1);
    }
    command->vip_add.planned = call->table->changed;
    command->vip_add.n_owners = (uint8_t)n_vips;
}
