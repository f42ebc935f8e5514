/* Finds the TCP connections that a backend has left unanswered, and arranges the trials of silent backends.
 * See docs/design/services.md. */

#include "io/balance/private.h"

#include <netinet/in.h>

#include "io/balance/flow_open.h"
#include "placement/slots.h"

#define REPLY_TIMEOUT_S 2     /* A healthy backend replies to a SYN sooner than this. */
#define CHALLENGE_AGE_MAX_S 6 /* A client that has been quiet for longer gets no further challenge. */
#define CHALLENGES_MAX 8      /* challenges for the clients of one backend during one scan */

void silence_begin_pass(const struct balance *balance, uint64_t id, struct balance_count *count,
                        struct silence_pass *ret)
{
    *ret = (struct silence_pass){.count = count};
    /* A backend without an entry has had no flows. */
    (void)bpf_map_lookup_elem(MAP_FD(balance, handshakes), &id, &ret->last_handshake);
    if (ret->last_handshake.n_requests != 0 &&
        ret->last_handshake.first_request_s <= count->excused_until_s) {
        ret->last_handshake.n_requests = 0;
        /* After a failure, the next pass tries again. */
        (void)bpf_map_update_elem(MAP_FD(balance, handshakes), &id, &ret->last_handshake, BPF_EXIST);
    }
    count->unanswered = 0;
    count->silence = (struct balance_silence){.answered_s = ret->last_handshake.at_s,
                                              .replied_s = ret->last_handshake.replied_s,
                                              .n_requests = ret->last_handshake.n_requests,
                                              .request_s = ret->last_handshake.first_request_s};
}

static bool is_reply_overdue(const struct flow_value *flow, uint32_t now_s)
{
    if (!flow_is_connecting(flow) || flow->flags & FLOW_SYN_ACKED) {
        return false;
    }
    return flow->flags & FLOW_SYN_REPEATED || now_s >= flow->seen_s + REPLY_TIMEOUT_S;
}

static bool has_failed_route_probes(const struct flow_value *flow)
{
    return (flow->answer_flags & (FLOW_ROUTE_PROBED_TWICE | FLOW_ROUTED_BACK)) == FLOW_ROUTE_PROBED_TWICE;
}

/* With SNAT, a backend cannot tell a forged source from a real one, and must reply to both. Otherwise a
 * forged source explains a missing reply. A client's firewall may drop the challenge, so two weaker signs
 * together count too. */
static bool is_client_owed_reply(const struct flow_value *flow)
{
    if (flow->kind == FLOW_NAT || flow->flags & FLOW_CLIENT_EXISTS) {
        return true;
    }
    return flow->flags & FLOW_SYN_REPEATED && has_failed_route_probes(flow);
}

/* A backend's firewall may rightly drop what a scanner sends to the other ports of a range. */
static bool is_port_expected_open(const struct silence_pass *pass, const struct tuple *key,
                                  const struct flow_value *flow)
{
    if (pass->count->at.port != 0 || ntohs(key->target_port) == pass->count->main_port) {
        return true;
    }
    if (pass->last_handshake.at_s != 0) {
        return key->target_port == pass->last_handshake.port;
    }
    return has_failed_route_probes(flow);
}

static void challenge_client_if_due(const struct keepalive_pass *scan, const struct tuple *key,
                                    const struct flow_value *flow, struct silence_pass *pass)
{
    if (scan->dead_flows == NULL || pass->n_challenges == CHALLENGES_MAX ||
        scan->now_s > flow->seen_s + CHALLENGE_AGE_MAX_S) {
        return;
    }
    pass->n_challenges++;
    inject_client_challenge(scan->balance, key, flow);
}

static void note_unanswered_client(struct silence_pass *pass, uint16_t client)
{
    FOR_FIRST(other, pass->clients, pass->n_clients) {
        if (*other == client) {
            return;
        }
    }
    if (pass->n_clients < countof(pass->clients)) {
        pass->clients[pass->n_clients] = client;
        pass->n_clients++;
    }
}

/* Returns whether the backend is expected to accept this client. With SNAT, it cannot tell clients apart. */
static bool is_client_welcome(const struct silence_pass *pass, const struct tuple *key,
                              const struct flow_value *flow)
{
    if (flow->kind == FLOW_NAT) {
        return true;
    }
    if (pass->last_handshake.at_s != 0) {
        return tuple_hash_client(key) == pass->last_handshake.client;
    }
    return has_failed_route_probes(flow);
}

void silence_count_flow(const struct keepalive_pass *scan, const struct tuple *key,
                        const struct flow_value *flow, struct silence_pass *pass)
{
    struct balance_silence *silence = &pass->count->silence;

    if (!is_reply_overdue(flow, scan->now_s)) {
        return;
    }
    if (!is_client_owed_reply(flow)) {
        challenge_client_if_due(scan, key, flow, pass);
        return;
    }
    pass->count->unanswered++;
    if (flow->seen_s <= MAX(silence->answered_s, pass->count->excused_until_s) ||
        !is_port_expected_open(pass, key, flow)) {
        return;
    }
    silence->first_s = silence->n_connections == 0 ? flow->seen_s : MIN(silence->first_s, flow->seen_s);
    silence->n_connections++;
    note_unanswered_client(pass, tuple_hash_client(key));
    if (is_client_welcome(pass, key, flow) || pass->n_clients == SILENCE_CLIENTS_MIN) {
        silence->is_conclusive = true;
    }
    if (has_failed_route_probes(flow)) {
        silence->lacks_route = true;
    }
}

int balance_offer_trial(struct balance *balance, const struct endpoint *at, uint64_t seed)
{
    const uint64_t id = slots_compute_backend_id(at, seed);
    const struct backend_value *backend = shadow_map_lookup(&balance->backends, &id);

    if (backend == NULL) {
        return 0;
    }
    return bpf_map_update_elem(MAP_FD(balance, trials), &backend->table, &id, BPF_ANY);
}
