/* keepalived's arithmetic of priorities, as preferences of the document.
 *
 * keepalived: the priority of an instance is its base, plus each positive weight of what passes, less each negative weight of what
 * fails, never below 1 nor above 254. The highest priority takes the addresses from a lower one, unless it says nopreempt. An
 * instance of priority 255 does not heed weights, and neither does one in a sync group without sync_group_tracking_weight; both
 * leave out what is tracked with one.
 *
 * The document: the preference is what the priority is when all passes, and a failing check takes its weight from it, whatever its
 * sign was. That moves the VIP to a node with a higher preference, and `failback: auto` moves it back. */

#include "import/keepalived_unit.h"

#define PREFER_OWNER 60000 /* more than all checks can take away */

struct standing /* of one node */
{
    bool takes_part;
    bool is_owner, nopreempt;
    unsigned base;
    int bonus; /* sum of the positive weights */
    uint32_t delay_ms;
};

struct object /* what the nodes of a unit track, under one name */
{
    const struct ka_config *config;
    struct tracked tracked; /* of the first node that has it */
    int weight[NODES_MAX];  /* without its sign */
    uint64_t nodes;
};

struct sum
{
    const struct unit *unit;
    struct standing standings[NODES_MAX];
    struct object *objects;
    size_t n_objects;
};

static int clamp(int priority)
{
    return priority < 1 ? 1 : MIN(priority, PRIORITY_MAX);
}

/* When all passes; less `lost`. */
static int effective(const struct standing *standing, int lost)
{
    return standing->is_owner ? PRIORITY_OWNER : clamp((int)standing->base + standing->bonus - lost);
}

/* ------------------------------------------------------------------ what is tracked */

static void add_object(struct sum *sum, const struct ka_config *config, const struct tracked *tracked)
{
    struct object *object = NULL;
    int weight = abs(tracked->weight);

    for (size_t i = 0; i < sum->n_objects && object == NULL; i++) {
        bool same = streq(sum->objects[i].tracked.definition->words[0], tracked->definition->words[0]) && streq(sum->objects[i].tracked.name, tracked->name);

        object = same ? &sum->objects[i] : NULL;
    }
    if (object == NULL) {
        APPEND(sum->unit->import, sum->objects, sum->n_objects, (struct object){.config = config, .tracked = *tracked});
        object = &sum->objects[sum->n_objects - 1];
    }
    if (!has_bit(object->nodes, config->node)) {
        object->nodes |= 1ull << config->node;
        object->weight[config->node] = weight;
        sum->standings[config->node].bonus += tracked->weight > 0 ? weight : 0;
    }
}

/* `ignored`: why keepalived does not heed weights there, or NULL. */
static void add_tracked(struct sum *sum, const struct unit_member *member, const struct tracked *tracked, const char *ignored)
{
    if (tracked->weight != 0 && ignored != NULL) {
        note(sum->unit->import, IMPORT_WARNING, tracked->at, tracked->name,
             "keepalived does not heed a weight %s, and leaves it out; so does the document. `require: [%s]` makes the VIP leave where it fails", ignored,
             draft_name(sum->unit->import, tracked->name));
    } else {
        add_object(sum, member->config, tracked);
    }
}

static void add_member(struct sum *sum, const struct unit_member *member)
{
    const struct ka_instance *instance = member->instance;
    const struct ka_sync *sync = member->instance->sync;
    struct standing *standing = &sum->standings[member->config->node];
    bool is_owner = instance->priority == PRIORITY_OWNER;

    if (standing->takes_part && standing->base != instance->priority) {
        note(sum->unit->import, IMPORT_WARNING, instance->at, "priority",
             "%u, while another instance that moves with it has %u: one preference counts for all of them, that of the first", instance->priority,
             standing->base);
    }
    if (!standing->takes_part) {
        *standing = (struct standing){.takes_part = true, .is_owner = is_owner, .base = instance->priority, .nopreempt = instance->nopreempt,
                                      .delay_ms = instance->preempt_delay_ms};
    }
    for (size_t i = 0; i < instance->tracks.n_tracked; i++) {
        add_tracked(sum, member, &instance->tracks.tracked[i],
                    is_owner ? "at priority 255" : sync != NULL && !sync->has_weights ? "in a sync group" : NULL);
    }
    for (size_t i = 0; sync != NULL && i < sync->tracks.n_tracked; i++) {
        struct tracked tracked = sync->tracks.tracked[i];

        tracked.weight = is_owner ? 0 : tracked.weight;
        add_tracked(sum, member, &tracked, NULL);
    }
}

/* ------------------------------------------------------------------ weights */

/* The node whose priority is the highest when all passes: the one that has the addresses; -1 without any. */
static int top_node(const struct sum *sum)
{
    int top = -1;

    for (int node = 0; node < NODES_MAX; node++) {
        if (sum->standings[node].takes_part && (top < 0 || effective(&sum->standings[node], 0) > effective(&sum->standings[top], 0))) {
            top = node;
        }
    }
    return top;
}

/* Whether the document puts every two nodes in keepalived's order, one of them failing the check. */
static bool same_order(const struct sum *sum, const struct object *object, int weight)
{
    for (int a = 0; a < NODES_MAX; a++) {
        for (int b = 0; b < NODES_MAX && sum->standings[a].takes_part; b++) {
            const struct standing *failing = &sum->standings[a], *other = &sum->standings[b];

            if (a == b || !other->takes_part || failing->is_owner || !has_bit(object->nodes, a)) {
                continue;
            }
            int theirs = effective(other, 0) - effective(failing, object->weight[a]);
            int ours = effective(other, 0) - (effective(failing, 0) - weight);
            if ((theirs > 0) != (ours > 0)) {
                return false;
            }
        }
    }
    return true;
}

/* The weight with which the document has the same order; the node's own where none has. */
static int fitting_weight(const struct sum *sum, const struct object *object, int node)
{
    int own = object->weight[node];

    if (same_order(sum, object, own)) {
        return own;
    }
    for (int weight = 1; weight <= 2 * PRIORITY_MAX; weight++) {
        if (same_order(sum, object, weight)) {
            return weight;
        }
    }
    note(sum->unit->import, IMPORT_WARNING, object->tracked.at, object->tracked.name,
         "its weight and the limits of priorities (1 to 254) order the nodes in a way that one weight cannot: %d is taken", own);
    return own;
}

enum moves /* what a failure of the check does on the node that has the addresses */
{
    MOVES_NOT = 0, /* the priority is still the highest */
    MOVES_BARRED,  /* it is not, and those that are higher say nopreempt */
    MOVES,
};

static enum moves moves(const struct sum *sum, const struct object *object, int top)
{
    enum moves result = MOVES_NOT;

    for (int node = 0; node < NODES_MAX; node++) {
        const struct standing *other = &sum->standings[node];

        if (node != top && other->takes_part && effective(other, 0) > effective(&sum->standings[top], object->weight[top])) {
            result = !other->nopreempt ? MOVES : result == MOVES_NOT ? MOVES_BARRED : result;
        }
    }
    return result;
}

static void require(const struct sum *sum, struct draft_wish *wish, const struct object *object, int weight)
{
    const char *check = tracked_check(sum->unit, object->config, &object->tracked, (unsigned)weight);

    if (check != NULL) {
        APPEND(sum->unit->import, wish->require, wish->n_require, check);
    }
}

/* Whether the user wrote the script, which may do more than look: as one that comes with the system. */
static bool is_own_script(const struct tracked *tracked)
{
    const char *command = statement_value(tracked->definition, "script");

    return strstr(command, ".sh") != NULL || (command[0] == '/' && strncmp(command, "/bin/", 5) != 0 && strncmp(command, "/sbin/", 6) != 0 &&
                                              strncmp(command, "/usr/bin/", 9) != 0 && strncmp(command, "/usr/sbin/", 10) != 0);
}

static void weigh(const struct sum *sum, const struct object *object, int top, struct draft_wish *wish)
{
    struct import *import = sum->unit->import;
    const struct tracked *tracked = &object->tracked;
    int node = has_bit(object->nodes, top) ? top : __builtin_ctzll(object->nodes);

    if (object->weight[node] == 0) {
        require(sum, wish, object, 0);
        return;
    }
    if (!sum->unit->has_preference) {
        note(import, IMPORT_NOTE, tracked->at, tracked->name,
             "whether a weight of %d moves the VIP depends on the other nodes' priorities: it is taken to, so the check is required. "
             "`vipctl import a=FILE b=FILE` with every node's file reckons it", tracked->weight);
        require(sum, wish, object, 0);
        return;
    }
    enum moves result = node == top ? moves(sum, object, top) : MOVES_NOT;
    if (result != MOVES && node == top && sum->n_objects == 1 && is_own_script(tracked)) {
        note(import, IMPORT_NOTE, tracked->at, tracked->name,
             "a weight of %d moves nothing, so the script probably stops keepalived where the service fails: the check is required, and the VIP leaves a node where the script fails",
             tracked->weight);
        require(sum, wish, object, 0);
        return;
    }
    if (result == MOVES_BARRED) {
        note(import, IMPORT_WARNING, tracked->at, tracked->name,
             "its failing moves nothing: the node that would be next says nopreempt, which holds here, too; it is left out. `require: [%s]` "
             "makes the VIP leave where it fails", draft_name(import, tracked->name));
        return;
    }
    int weight = fitting_weight(sum, object, node);
    if (result == MOVES_NOT && node == top && sum->n_objects == 1) {
        note(import, IMPORT_NOTE, tracked->at, tracked->name, "a weight of %d is less than what is between the priorities: its failing moves nothing, in keepalived neither",
             tracked->weight);
    }
    require(sum, wish, object, weight);
}

unsigned member_priority(const struct unit_member *member)
{
    const struct ka_instance *instance = member->instance;
    const struct ka_sync *sync = member->instance->sync;
    int bonus = 0;

    for (size_t i = 0; i < instance->tracks.n_tracked && (sync == NULL || sync->has_weights); i++) {
        bonus += MAX(instance->tracks.tracked[i].weight, 0);
    }
    return instance->priority == PRIORITY_OWNER ? PRIORITY_OWNER : (unsigned)clamp((int)instance->priority + bonus);
}

/* ------------------------------------------------------------------ the whole */

static void prefer(const struct sum *sum, struct draft_wish *wish)
{
    for (int node = 0; node < NODES_MAX; node++) {
        const struct standing *standing = &sum->standings[node];

        if (standing->takes_part) {
            wish->prefer[node] = standing->is_owner ? PREFER_OWNER : (uint32_t)effective(standing, 0);
        }
    }
}

/* A document has room for a few preferred nodes only: the least preferred ones go. */
static void limit_prefers(const struct unit *unit, struct draft_wish *wish)
{
    int n = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        n += wish->prefer[node] != 0;
    }
    if (n > PREFERS_MAX) {
        note(unit->import, IMPORT_NOTE, unit->members[unit->first].instance->at, "priority",
             "%d nodes have one; the %d highest are preferences, the others come behind them", n, PREFERS_MAX);
    }
    for (; n > PREFERS_MAX; n--) {
        int least = -1;

        for (int node = 0; node < NODES_MAX; node++) {
            least = wish->prefer[node] != 0 && (least < 0 || wish->prefer[node] < wish->prefer[least]) ? node : least;
        }
        wish->prefer[least] = 0;
    }
}

void unit_wish(const struct unit *unit, struct draft_wish *ret)
{
    struct sum sum = {.unit = unit};

    *ret = (struct draft_wish){.failback_ms = DRAFT_FAILBACK_UNSAID};
    FOR_MEMBERS(unit, member)
    {
        add_member(&sum, member);
    }
    int top = top_node(&sum);
    FOR_FIRST(object, sum.objects, sum.n_objects) {
        weigh(&sum, object, top, ret);
    }
    if (unit->has_preference) {
        const struct standing *first = &sum.standings[top];

        prefer(&sum, ret);
        limit_prefers(unit, ret);
        ret->failback_ms = first->nopreempt ? 0 : first->delay_ms > 0 ? first->delay_ms : 1;
    }
}
