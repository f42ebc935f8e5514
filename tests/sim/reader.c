/* The mode --answers: checks that the replies to clients are linearizable. While other clients make
 * changes, readers query any node that believes it is the leader. The mode has its own random generator,
 * so that it does not change the seeds of other modes.
 *
 * The Raft log orders all changes, so the replies are linearizable if:
 * - each read sees at least the entries that had been acknowledged or read before it was sent;
 * - no request is executed twice;
 * - a repeated request gets the log index of its first execution.
 *
 * An administrator's takeover may lose changes, and the logs of two epochs may differ at the same index. Only
 * the newest epoch is therefore checked. It inherits the history that its first leader had applied. */

#include <string.h>

#include "sim.h"

#define PENDING_READS_MAX 16 /* the limit for each node */
/* The hash table of executed requests has far more slots than a seed needs. */
#define REQUEST_SLOTS (2 * INDEX_MAX)

struct pending_read
{
    uint64_t min_index; /* the newest log index that any client knew when the read was sent */
    int n_takeovers;    /* the number of takeovers before the read was sent */
    uint64_t round, index;
    unsigned epoch;
    bool open;
};

static struct
{
    uint64_t newest_known_index; /* the newest log index that any client knows */
    int n_takeovers;
    struct pending_read pending_reads[SIM_NODES][PENDING_READS_MAX];
    struct
    {
        uint64_t round;
        /* the node's incarnation, because the numbers of read rounds start again after a restart */
        unsigned epoch;
    } confirmed[SIM_NODES];
    struct
    {
        uint64_t request, index;
    } done[REQUEST_SLOTS];
} history;

void reader_start_mode(void)
{
    if (world.answers) {
        memset(&history, 0, sizeof history);
        world_at(world.now + world.unit * 4, TIMER_READER, -1);
    }
}

void reader_begin_epoch(uint64_t applied)
{
    if (!world.answers) {
        return;
    }
    history.n_takeovers++;
    history.newest_known_index = MIN(history.newest_known_index, applied);
    for (size_t i = 0; i < countof(history.done); i++) {
        if (history.done[i].index > applied) {
            history.done[i].index = 0;
        }
    }
}

/* Sends a read to a random one of the nodes that believe they are the leader, and schedules the next read. */
void reader_send_read(void)
{
    int leaders[SIM_NODES];
    int n = 0;

    for (int i = 0; i < world.n; i++) {
        if (world.nodes[i].alive && node_leads(&world.nodes[i])) {
            leaders[n++] = i;
        }
    }
    if (n > 0) {
        int at = leaders[chance_below(&world.reader, (uint64_t)n)];
        struct timer *timer =
            world_at(world.now + chance_span(&world.reader, 50 * US, 2 * MS), TIMER_MESSAGE, at);
        timer->input = (struct input){
            .kind = INPUT_READ, .request = history.newest_known_index, .status = history.n_takeovers};
    }
    world_at(world.now + chance_span(&world.reader, world.unit / 32, world.unit / 4), TIMER_READER, -1);
}

static void check_and_reply_to_read(const struct sim_node *node, const struct pending_read *read)
{
    uint64_t applied = node->table->applied;

    world.stats->reads++;
    if (!takeovers_is_in_newest_epoch(node)) {
        return;
    }
    if (read->n_takeovers == history.n_takeovers && applied < read->min_index) {
        world_violated(VIOLATION_SAFETY, "%c answers as of %llu, and %llu was known before it was asked",
                       'a' + node->slot, (unsigned long long)applied, (unsigned long long)read->min_index);
    }
    history.newest_known_index = MAX(applied, history.newest_known_index);
}

void reader_handle_read(struct sim_node *node, const struct input *input)
{
    struct pending_read pending_read = {
        .min_index = input->request, .n_takeovers = input->status, .epoch = node->epoch, .open = true};

    if (!node_leads(node)) {
        return; /* A real client would retry at another node. */
    }
    if (!RULE(READ_ROUND)) {
        check_and_reply_to_read(node, &pending_read);
        return;
    }
    if (consensus_read(node->consensus, clock_own(node) / MS, &pending_read.round, &pending_read.index) !=
        0) {
        return;
    }
    for (int i = 0; i < PENDING_READS_MAX; i++) {
        struct pending_read *entry = &history.pending_reads[node->slot][i];
        if (!entry->open || entry->epoch != node->epoch) {
            *entry = pending_read;
            break;
        }
    }
    reader_reply_to_pending_reads(node);
}

void reader_confirm_round(struct sim_node *node, uint64_t round)
{
    history.confirmed[node->slot].round = round;
    history.confirmed[node->slot].epoch = node->epoch;
    reader_reply_to_pending_reads(node);
}

/*
 * Replies to each pending read of the node once its read round has confirmed the node's leadership and the
 * node has applied the read's log index. Drops the reads if the node is no longer the leader.
 */
void reader_reply_to_pending_reads(struct sim_node *node)
{
    uint64_t confirmed =
        history.confirmed[node->slot].epoch == node->epoch ? history.confirmed[node->slot].round : 0;

    if (!world.answers) {
        return;
    }
    for (int i = 0; i < PENDING_READS_MAX; i++) {
        struct pending_read *pending_read = &history.pending_reads[node->slot][i];
        if (!pending_read->open || pending_read->epoch != node->epoch) {
            continue;
        }
        if (!node_leads(node)) {
            pending_read->open = false;
        } else if (pending_read->round <= confirmed && pending_read->index <= node->table->applied) {
            pending_read->open = false;
            check_and_reply_to_read(node, pending_read);
        }
    }
}

/* Returns a pointer to the log index at which a request was executed, which is 0 if it has not been. Adds
 * the request to the hash table if it is new. */
static uint64_t *find_request_index(uint64_t request)
{
    size_t at = (size_t)(request * 0x9e3779b97f4a7c15ull >> 32) % REQUEST_SLOTS;

    while (history.done[at].request != 0 && history.done[at].request != request) {
        at = (at + 1) % REQUEST_SLOTS;
    }
    history.done[at].request = request;
    return &history.done[at].index;
}

/* Checks that a request which a node has just executed was not executed at another log index before. */
void reader_check_applied_request(const struct sim_node *node, uint64_t index, uint64_t request,
                                  const struct outcome *outcome)
{
    if (!world.answers || request == 0 || outcome->code != OUTCOME_DONE || outcome->index != index) {
        return;
    }
    if (!takeovers_is_in_newest_epoch(node)) {
        return;
    }
    uint64_t *first = find_request_index(request);
    if (*first != 0 && *first != index) {
        world_violated(VIOLATION_SAFETY, "a request that was done at %llu is done again at %llu",
                       (unsigned long long)*first, (unsigned long long)index);
    }
    *first = index;
}

/* Checks that the reply to a client's change has the log index at which the change was executed. */
void reader_check_change_reply(const struct sim_node *node, uint64_t request, const struct outcome *outcome)
{
    if (!world.answers || outcome->code != OUTCOME_DONE || !takeovers_is_in_newest_epoch(node)) {
        return;
    }
    uint64_t first = *find_request_index(request);
    /* The entries that a takeover commits precede its epoch, so their execution is not recorded. */
    bool is_inherited = first == 0 && outcome->index < node->table->epoch.index;
    if (first != outcome->index && !is_inherited) {
        world_violated(VIOLATION_SAFETY, "a change of %llu is answered with %llu", (unsigned long long)first,
                       (unsigned long long)outcome->index);
    }
    history.newest_known_index = MAX(outcome->index, history.newest_known_index);
}
