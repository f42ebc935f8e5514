/* Whether the cluster survives the loss of any one node: for each the planner is asked what it would do, and what would be left
 * without a place. With many VIPs and nodes that is more than the loop has time for at once, so it goes node by node, and what
 * is known stays known until the table changes, or who is usable, or who depends on whom. */

#include "api/cluster/survey.h"

#include "api/api.h"
#include "api/problems/own.h"
#include "api/request/call.h"
#include "api/service/service_standby.h"
#include "ownership/core.h"
#include "ownership/standing/standing.h"
#include "ownership/view/lost_vips.h"
#include "table/service/resting.h"
#include "table/role.h"
#include "table/vip/stateless.h"
#include "wire/value.h"

bool api_has_survey(const char *op)
{
    return streq(op, "status") || streq(op, "doctor");
}

static uint64_t get_unrunnable_roles(const struct api_view *view, int node)
{
    return view->table->roles != 0 ? api_get_unrunnable_checks(view, node) & view->table->roles : 0;
}

static bool is_current(const struct api_view *view, const struct api_survey *survey)
{
    if (survey->changed != view->table->changed || survey->changed == 0 || survey->usable != api_get_usable_nodes(view)) {
        return false;
    }
    FOR_NODES(node, view->table) {
        if (survey->unrunnable[node] != get_unrunnable_roles(view, node)) {
            return false;
        }
    }
    for (int node = 0; node < survey->next; node++) {
        if (view->table->nodes[node].used && survey->lost_with[node] != standing_find_lost_nodes(view->core, 1ull << node, view->now)) {
            return false;
        }
    }
    return true;
}

/* What is lost already is nothing that could be survived. */
static bool is_here(const struct api_view *view, int node)
{
    enum node_state state = view->table->nodes[node].used ? api_get_node_state(view, node) : NODE_STATE_DOWN;

    return state != NODE_STATE_DOWN && state != NODE_STATE_FENCED;
}

/* Returns the nodes that the VIP could not follow to, even if their server were promoted. */
static uint64_t find_nodes_without_role(const struct table *table, const struct api_survey *survey, const struct vip *vip)
{
    uint64_t roles = table_checks_of(table, vip) & table->roles & table->required;
    uint64_t nodes = 0;

    FOR_BITS(check, roles) {
        FOR_NODES(node, table) {
            nodes |= (uint64_t)has_bit(survey->unrunnable[node], check) << node;
        }
    }
    return nodes;
}

/* The planner expects another node to get the roles of a lost one. Adds the VIPs to `lost` for which that is in vain, and returns their number. */
static uint32_t add_vips_without_successor(const struct api_view *view, const struct api_survey *survey, int node, uint64_t *lost)
{
    const struct table *table = view->table;
    uint64_t left = survey->usable & ~survey->lost_with[node];
    uint32_t n_added = 0;

    if (table->roles == 0) {
        return 0;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->owner != node || bitset_test(lost, slot) || !role_can_move_vip(table, vip, left)) {
            continue;
        }
        if (!role_can_move_vip(table, vip, left & ~find_nodes_without_role(table, survey, vip))) {
            bitset_assign(lost, slot, true);
            n_added++;
        }
    }
    return n_added;
}

/* The planner prefers nodes that fail fewer ports, so if its choice fails one, no other node is ready. Its plan must be in the scratch. */
static void find_unready_successors(const struct api_view *view, struct api_survey *survey, int node)
{
    FOR_VIPS(slot, vip, view->table) {
        if (vip->owner == SLOT_NONE || !vip->settings.enabled || vip_is_paused(vip) || !has_bit(survey->lost_with[node], vip->owner)) {
            continue;
        }
        int successor = view->scratch->plan.target[slot];
        if (api_find_port_lost_by_move(view->table, slot, successor) == NULL) {
            continue;
        }
        if (survey->unready[node].n_vips == 0) {
            survey->unready[node].vip = slot;
            survey->unready[node].node = successor;
        }
        survey->unready[node].n_vips++;
    }
}

/* Returns whether the plan in the scratch gives each of the `lost` VIPs to a node, as a last resort. */
static bool have_last_resorts(const struct api_view *view, const uint64_t *lost, uint64_t lost_nodes)
{
    FOR_VIPS(slot, vip, view->table) {
        int successor = view->scratch->plan.target[slot];

        if (bitset_test(lost, slot) && (!vip->settings.stateless || successor < 0 || has_bit(lost_nodes, successor))) {
            return false;
        }
    }
    return true;
}

static void look_at(const struct api_view *view, struct api_survey *survey, int node)
{
    uint64_t *lost = view->scratch->taken;

    survey->lost_with[node] = standing_find_lost_nodes(view->core, 1ull << node, view->now);
    uint32_t n_lost = lost_vips_find(view->core, node, view->now, &view->scratch->plan, view->scratch->moves, lost);
    n_lost += add_vips_without_successor(view, survey, node, lost);
    find_unready_successors(view, survey, node);
    uint32_t n_named = 0;
    for (int slot = 0; slot < view->table->vips_end && n_named < MIN(n_lost, API_SURVEY_NAMED); slot++) {
        if (bitset_test(lost, slot)) {
            survey->named[node][n_named++] = (uint16_t)slot;
        }
    }
    survey->stranded[node] = n_lost;
    survey->last_resorts |= (uint64_t)(n_lost > 0 && have_last_resorts(view, lost, survey->lost_with[node])) << node;
}

static void skip_unused_slots(const struct api_view *view, struct api_survey *survey)
{
    while (survey->next < NODES_MAX && !view->table->nodes[survey->next].used) {
        survey->next++;
    }
}

bool api_survey_step(const struct api_view *view, struct api_survey *survey)
{
    if (!is_current(view, survey)) {
        *survey = (struct api_survey){ .changed = view->table->changed, .usable = api_get_usable_nodes(view) };
        FOR_NODES(node, view->table) {
            survey->unrunnable[node] = get_unrunnable_roles(view, node);
        }
    }
    skip_unused_slots(view, survey);
    /* Only the loss of an owner takes the planner, so a step ends with the first of those. */
    while (survey->next < NODES_MAX) {
        int node = survey->next++;
        look_at(view, survey, node);
        skip_unused_slots(view, survey);
        if ((survey->lost_with[node] & core_owners(view->core)) != 0) {
            break;
        }
    }
    return survey->next == NODES_MAX;
}

/* Puts a service into `loss` that may have no working backend after the node's failure, if there is one. */
static void find_lost_service(const struct api_call *call, struct node_loss *loss)
{
    loss->standby = SLOT_NONE;
    loss->service = resting_find_dependent_service(call->table, loss->node);
    if (loss->service != NULL) {
        return;
    }
    const struct unfit_standby unfit = api_find_unfit_standby(call, loss->node);
    if (unfit.service != NULL) {
        loss->service = unfit.service;
        loss->standby = unfit.node;
    }
}

static struct port_failure get_unready_successor(const struct table *table, const struct api_survey *survey, int node)
{
    struct port_failure failure = { .node = survey->unready[node].node, .vip = survey->unready[node].vip, .n_vips = survey->unready[node].n_vips };

    if (failure.n_vips > 0) {
        failure.port = api_find_port_lost_by_move(table, failure.vip, failure.node);
    }
    return failure.port != NULL ? failure : (struct port_failure){ 0 };
}

bool api_list_node_losses(const struct api_call *call, struct node_losses *ret)
{
    const struct api_survey *survey = call->view->survey;

    ret->n = 0;
    if (survey == NULL || survey->next != NODES_MAX || !is_current(call->view, survey) || call->view->local) {
        return false;
    }
    bool needs_quorum = !stateless_covers_all_vips(call->table);
    for (int node = 0; node < NODES_MAX; node++) {
        if (!is_here(call->view, node)) {
            continue;
        }
        struct node_loss loss = {
            .node = node,
            .keeps_quorum = standing_find_survivors(call->core, 1ull << node, call->now).has_quorum && !api_survivor_lacks_arbiter(call, node),
            .n_unheld = survey->stranded[node],
            .named_vips = survey->named[node],
            .has_last_resort = has_bit(survey->last_resorts, node),
            .unready = get_unready_successor(call->table, survey, node),
        };
        find_lost_service(call, &loss);
        if ((needs_quorum && !loss.keeps_quorum) || loss.n_unheld > 0 || loss.service != NULL || loss.unready.n_vips > 0) {
            ret->items[ret->n] = loss;
            ret->n++;
        }
    }
    return ret->n > 0 || !needs_quorum || !api_is_first_trial_pending(call);
}

static struct value *make_loss_row(const struct api_call *call, const struct node_loss *loss)
{
    struct value *names = value_array(call->arena);

    FOR_FIRST(slot, loss->named_vips, MIN(loss->n_unheld, API_SURVEY_NAMED)) {
        value_say(call->arena, names, "%s", call->table->vips[*slot].name);
    }
    struct value *row = value_row(call->arena, "node %s, quorum %d, unheld %u, vips %p", call->table->nodes[loss->node].name, loss->keeps_quorum, loss->n_unheld, names);
    if (loss->has_last_resort) {
        value_put_bool(call->arena, row, "last_resort", true);
    }
    if (loss->service != NULL) {
        value_fill(call->arena, row, "service %s", loss->service->name);
    }
    if (loss->standby != SLOT_NONE) {
        value_fill(call->arena, row, "standby %s", call->table->nodes[loss->standby].name);
    }
    if (loss->unready.n_vips > 0) {
        value_put(call->arena, row, "unready", api_make_port_failure_row(call, &loss->unready));
    }
    return row;
}

/* Returns whether a VIP or a service outlasts the failure of its server only if another one is promoted. */
static bool needs_promotion(const struct table *table)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] != '\0' && service->check.role) {
            return true;
        }
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->owner != SLOT_NONE && (table_checks_of(table, vip) & table->roles & table->required) != 0) {
            return true;
        }
    }
    return false;
}

void api_put_node_loss_analysis(const struct api_call *call, struct value *result)
{
    struct value *rows = value_array(call->arena);
    struct node_losses losses;

    if (!api_list_node_losses(call, &losses)) {
        value_fill(call->arena, result, "survives %p, losses %p", value_nil(call->arena), rows);
        return;
    }
    FOR_FIRST(loss, losses.items, losses.n) {
        value_push(call->arena, rows, make_loss_row(call, loss));
    }
    value_fill(call->arena, result, "survives %d, losses %p, needs_promotion %d?", losses.n == 0, rows, needs_promotion(call->table));
}
