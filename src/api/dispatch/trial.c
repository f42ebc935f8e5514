/*
 * Dry runs: applies a command to a copy of the cluster's state, and runs the placement planner to find out
 * which VIPs would then move.
 */

#include "api/dispatch/trial.h"

#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/cluster/explain.h"
#include "api/request/call.h"
#include "api/review/result_warnings.h"
#include "api/service/service_plan.h"
#include "placement/plan.h"
#include "table/vip/track.h"
#include "table/vip/vip_texts.h"
#include "wire/value.h"

/*
 * Choosing the owners of new VIPs in advance saves one Raft log entry. If the VIP table has more entries
 * than this, copying it and planning take longer than that log entry would.
 */
#define DRY_RUN_VIPS_MAX 1000

#define OWN_ADDRESS_WARNINGS_MAX 20

/*
 * Computes which VIPs would move if the cluster's state were `after`, and stores the moves in
 * call->scratch->moves. Returns the moves as an array of rows.
 */
static struct value *predict_moves(const struct api_call *call, const struct table *after)
{
    struct plan_input input = api_make_plan_input(call->view);
    struct value *rows = value_array(call->arena);

    input.table = after;
    input.rebalance = plan_rebalances(after);
    input.patient = after->rebalance != 0;
    uint32_t n_moves = plan_moves(&input, &call->scratch->plan, call->scratch->moves, VIPS_MAX);
    for (uint32_t i = 0; i < n_moves && i < API_ROWS_MAX; i++) {
        value_push(call->arena, rows, api_make_move_row(call, after, &call->scratch->moves[i]));
    }
    return rows;
}

/*
 * Returns the direct effects of a change on services. If it has none, returns the effects that the predicted
 * VIP `moves` have on services.
 */
static struct value *predict_service_effects(const struct api_call *call, const struct table *after,
                                             const struct value *moves)
{
    uint64_t *unheld_vips = call->scratch->taken;
    struct value *rows = api_predict_change_effects_on_services(call, after);

    if (rows == NULL || rows->n > 0 || moves == NULL) {
        return rows;
    }
    memset(unheld_vips, 0, sizeof call->scratch->taken);
    FOR_FIRST(move, call->scratch->moves, moves->n) {
        bitset_assign(unheld_vips, move->vip, move->to == SLOT_NONE);
    }
    return api_predict_move_effects_on_services(call, call->scratch->moves, moves->n, unheld_vips, 0);
}

/*
 * Returns whether a dry run treats the interface `name` of `node` as up. If the node has reported the
 * interface's state, that state is used. Any other interface counts as up.
 */
static bool guess_link_is_up(const struct node *node, const char *name)
{
    bool up = true;

    FOR_FIRST(link, node->links, node->n_links) {
        if (streq(link->name, name)) {
            up = link->up;
        }
    }
    FOR_FIRST(tracked, node->tracked, node->n_tracked) {
        if (streq(tracked->name, name)) {
            up = tracked->up;
        }
    }
    return up;
}

/*
 * Gives each node in `after` an up or down state for every interface that a VIP tracks. Nodes report a newly
 * tracked interface only after the change is committed, so a dry run has to guess its state.
 */
static void guess_tracked_link_states(struct table *after)
{
    char names[TRACKED_MAX][DEV_SIZE];
    unsigned n_names = track_collect_interface_names(after, names);

    if (n_names == 0) {
        return;
    }
    n_names = MIN(n_names, TRACKED_MAX);
    FOR_ALL(node, after->nodes) {
        struct tracked_link links[TRACKED_MAX];

        for (unsigned i = 0; i < n_names; i++) {
            links[i] = (struct tracked_link){.up = guess_link_is_up(node, names[i])};
            memcpy(links[i].name, names[i], sizeof links[i].name);
        }
        memcpy(node->tracked, links, n_names * sizeof links[0]);
        node->n_tracked = (uint8_t)n_names;
    }
}

static void remove_address_from_node(struct node *node, const struct addr *addr)
{
    FOR_FIRST(link, node->links, node->n_links) {
        uint8_t n_kept = 0;

        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            if (!addr_equal(&prefix->addr, addr)) {
                link->prefixes[n_kept++] = *prefix;
            }
        }
        link->n_prefixes = n_kept;
    }
}

/*
 * Prepares the dry run of a document. A node may still have the address of a new VIP as a host address, for
 * example while keepalived runs. This function removes such addresses from the nodes in `copy`, and adds a
 * message to `warnings` for each, up to OWN_ADDRESS_WARNINGS_MAX.
 */
static void assume_addresses_are_free(struct table *copy, const struct apply_command *apply,
                                      struct value_arena *arena, struct value *warnings)
{
    unsigned n_warnings = 0;

    FOR_FIRST(item, apply->vips, apply->n_vips) {
        const struct addr *addr = &item->spec.address.addr;
        int node = table_node_by_addr(copy, addr);

        if (node == SLOT_NONE || copy->vips[item->slot].used) {
            continue;
        }
        if (n_warnings < OWN_ADDRESS_WARNINGS_MAX) {
            value_say(arena, warnings,
                      "node %s has %s now; vipctl apply --when-free waits until it is removed there",
                      copy->nodes[node].name, ADDR_TEXT(addr));
            n_warnings++;
        }
        FOR_ALL(holder, copy->nodes) {
            remove_address_from_node(holder, addr);
        }
    }
}

struct api_effects api_trial(const struct api_view *view, const struct command *command,
                             struct value_arena *arena, struct outcome *ret)
{
    const struct api_call call = API_INTERNAL_CALL(view, arena);
    struct table *copy = calloc(1, sizeof *copy);
    struct api_effects effects = {0};

    *ret = (struct outcome){.code = OUTCOME_FAILED,
                            .cause = ERROR_OUT_OF_MEMORY,
                            .detail = "out of memory while validating the change"};
    if (copy == NULL) {
        return effects;
    }
    table_copy(copy, view->table);
    struct value *own_addresses = value_array(arena);
    if (command->type == COMMAND_APPLY) {
        assume_addresses_are_free(copy, &command->apply, arena, own_addresses);
    }
    table_apply(copy, view->table->applied + 1, command, ret);
    effects.would_change = ret->index > 0;
    ret->index = 0;
    guess_tracked_link_states(copy);
    if (ret->code == OUTCOME_DONE) {
        effects.moves = predict_moves(&call, copy);
        effects.services = predict_service_effects(&call, copy, effects.moves);
        effects.warnings = value_array(arena);
        api_warn_of_result(copy, copy->applied, NULL, arena, effects.warnings);
        api_append_warnings(arena, effects.warnings, own_addresses);
    }
    free(copy);
    return effects;
}

void api_choose_owners_of_new_vips(const struct api_call *call, struct command *command)
{
    struct table *after = &call->scratch->sandbox;
    struct plan_input input = api_make_plan_input(call->view);
    struct move *moves = call->scratch->moves;
    uint32_t n_vips = command->vip_add.n_vips;
    struct outcome outcome;

    if (call->request->dry_run) {
        return; /* A dry run lists the owners among the planner's moves, so the VIPs must still lack them. */
    }
    if (call->table->vips_end > DRY_RUN_VIPS_MAX || n_vips > ADD_OWNERS_MAX) {
        return;
    }
    table_copy(after, call->table);
    table_apply(after, after->applied + 1, command, &outcome);
    input.table = after;
    input.patient = true;
    uint32_t n_moves = 0;
    if (outcome.code == OUTCOME_DONE) {
        n_moves = plan_moves(&input, &call->scratch->plan, moves, VIPS_MAX);
    }
    FOR_FIRST(move, moves, n_moves) {
        uint32_t index = 0;
        while (index < n_vips &&
               table_vip_by_addr(after, &command->vip_add.vips[index].address.addr) != move->vip) {
            index++;
        }
        if (index == n_vips) {
            return; /* The planner would also move a VIP that already exists. */
        }
        command->vip_add.owners[index] = (uint8_t)(move->to + 1);
    }
    command->vip_add.planned = call->table->changed;
    command->vip_add.n_owners = (uint8_t)n_vips;
}
