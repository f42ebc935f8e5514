/* Decides whether a backend is silent. See backend_silence.h. */

#include "daemon/services/backend_silence.h"

#define SILENT_CONNECTIONS_MIN 3 /* A backend is silent after this many unanswered connections in a row. */
#define SILENT_MIN_S 3           /* It must also have answered nobody for this long. */

/* A trial delays its client by a retransmission. So a service has one for each TRIAL_FLOWS_MIN connections,
 * but the pause between two trials has these bounds. */
#define TRIAL_FLOWS_MIN 50
#define TRIAL_PAUSE_MIN_S 2
#define TRIAL_PAUSE_MAX_S 10

struct pool_silence backend_silence_sum_up(const struct backend_silence *const *backends, size_t n)
{
    struct pool_silence pool = {0};

    for (size_t i = 0; i < n; i++) {
        pool.answered_s = MAX(pool.answered_s, backends[i]->answered_s);
        pool.replied_s = MAX(pool.replied_s, backends[i]->replied_s);
    }
    for (size_t i = 0; i < n; i++) {
        if (backends[i]->n_connections != 0 && backends[i]->since_s >= pool.answered_s) {
            pool.since_s =
                pool.n_connections == 0 ? backends[i]->since_s : MIN(pool.since_s, backends[i]->since_s);
            pool.n_connections += backends[i]->n_connections;
        }
    }
    return pool;
}

static bool is_pool_silent(const struct pool_silence *pool, uint32_t now_s)
{
    return pool->n_connections >= SILENT_CONNECTIONS_MIN && now_s >= pool->answered_s + SILENT_MIN_S;
}

static bool proves_silence(const struct balance_silence *evidence, const struct pool_silence *pool,
                           uint32_t now_s)
{
    if (now_s < evidence->answered_s + SILENT_MIN_S) {
        return false;
    }
    if (evidence->n_connections != 0 && is_pool_silent(pool, now_s)) {
        return true;
    }
    return evidence->n_connections >= SILENT_CONNECTIONS_MIN || evidence->lacks_route;
}

/* A protocol without replies, or a flood of bad requests, looks the same at every backend. */
static void update_hang(struct backend_silence *silence, const struct balance_silence *evidence,
                        const struct pool_silence *pool, uint32_t now_s)
{
    if (evidence->n_requests < SILENT_CONNECTIONS_MIN) {
        silence->replied_s = evidence->replied_s;
        silence->is_silent &= !silence->is_hung;
        silence->is_hung = false;
        return;
    }
    silence->replied_s = 0;
    bool has_other_replied = pool->replied_s > MAX(evidence->request_s, evidence->replied_s);
    if (!silence->is_hung && has_other_replied && now_s >= evidence->request_s + SILENT_MIN_S) {
        *silence = (struct backend_silence){.is_silent = true,
                                            .is_hung = true,
                                            .is_conclusive = true,
                                            .since_s = evidence->request_s,
                                            .excused_until_s = silence->excused_until_s};
    }
}

void backend_silence_update(struct backend_silence *silence, const struct balance_count *count,
                            const struct pool_silence *pool, bool is_udp, uint32_t now_s)
{
    const struct balance_silence *evidence = &count->silence;

    update_hang(silence, evidence, pool, now_s);
    if (silence->is_hung) {
        return;
    }
    if (is_udp) {
        /* A UDP server need not reply, so only the route probes are further evidence. */
        silence->since_s = silence->is_silent ? silence->since_s : now_s;
        silence->is_silent = count->lacks_route;
        silence->is_conclusive = true;
        return;
    }
    if (evidence->answered_s != silence->answered_s) {
        silence->answered_s = evidence->answered_s;
        silence->is_silent = false;
    }
    if (!silence->is_silent) {
        silence->since_s = evidence->first_s;
        silence->n_connections = evidence->n_connections;
    }
    if (!silence->is_silent && proves_silence(evidence, pool, now_s)) {
        silence->is_silent = true;
        silence->is_conclusive = false;
        if (pool->n_connections != 0) {
            silence->since_s = MIN(silence->since_s, pool->since_s);
        }
    }
    silence->is_conclusive |= evidence->is_conclusive;
}

bool backend_silence_has_answered(const struct backend_silence *silence)
{
    return !silence->is_silent && silence->answered_s != 0 && silence->answered_s >= silence->excused_until_s;
}

void backend_silence_excuse(struct backend_silence *silence, uint32_t now_s)
{
    silence->is_silent = false;
    silence->is_hung = false;
    silence->n_connections = 0;
    silence->excused_until_s = now_s;
}

static bool is_trial_due(const struct silence_trial *trial, uint64_t n_flows, uint32_t now_s)
{
    if (now_s >= trial->offered_s + TRIAL_PAUSE_MAX_S) {
        return true;
    }
    return now_s >= trial->offered_s + TRIAL_PAUSE_MIN_S && n_flows >= trial->n_flows + TRIAL_FLOWS_MIN;
}

int backend_silence_choose_trial(struct silence_trial *trial, uint32_t candidates, uint64_t n_flows,
                                 uint32_t now_s)
{
    if (candidates == 0 || !is_trial_due(trial, n_flows, now_s)) {
        return -1;
    }
    do {
        trial->position = (trial->position + 1) % BALANCE_BACKENDS_MAX;
    } while ((candidates >> trial->position & 1) == 0);
    trial->offered_s = now_s;
    trial->n_flows = n_flows;
    return trial->position;
}
