#ifndef VIPD_API_PROBLEMS_PAIR_H
#define VIPD_API_PROBLEMS_PAIR_H

/* Reports the state of a pair (a cluster of two nodes) for `vipctl status` and `vipctl doctor`. That includes
 * the pair's arbiter, which decides which node takes over (docs/start/two-machines.md). */

#include <stddef.h>
#include <stdint.h>

#include "api/problems/arbiter_trial.h"
#include "table/pair.h"

struct api_call;
struct value;

#define API_ARBITER_DETAIL_SIZE 256

/* The advice for a pair that has or wants an exclusive VIP, and whose arbiter is unset. */
#define API_PAIR_CHOICES                                                                                     \
    "for automatic failover, add a witness or choose an arbiter (docs/start/two-machines.md); to fail over " \
    "only by hand, run vipctl settings set arbiter=none"

/* The last answer of the arbiter to this node. */
enum api_arbiter_state
{
    API_ARBITER_IDLE = 0, /* The arbiter program has not been run, or the gateway has not replied. */
    API_ARBITER_AGREED,
    API_ARBITER_REFUSED,
    API_ARBITER_FAILED,
};

/* A takeover by this node that the arbiter program has not recorded yet. */
struct api_owed_claim
{
    const char *arbiter; /* NULL if there is no such takeover */
    const char *peer;
    const char *failure; /* why the program's last run failed, or "" */
};

/* The state of a pair (a cluster of two nodes): the other node and the takeover terms from this node's Raft
 * log, and the arbiter's last answer. */
struct api_pair
{
    char peer[NAME_SIZE]; /* the other node's name, or "" if the pair has no takeover terms */
    uint64_t peer_id;
    struct pair_terms terms;
    struct api_owed_claim owed_claim;
    struct api_arbiter_trial trial;
    enum api_arbiter_state state;
    uint64_t age_ms; /* time since the arbiter program's last result */
    char
        detail[API_ARBITER_DETAIL_SIZE]; /* the program's output, or the address for which the peer replied */
};

/* Writes why a node that has just started waits for the other node of its pair. Returns `ret`. */
const char *api_describe_pair_wait(const struct api_pair *pair, char *ret, size_t size);

/* Returns whether this node is one of a pair, and receives no heartbeats from the other one. */
bool api_is_pair_peer_silent(const struct api_call *call);

/* Adds the problem that this node of a pair has no quorum, with the effect on the VIPs and advice for the
 * user. */
void api_add_silent_peer_problem(const struct api_call *call, int64_t since_ms);

/* Returns the command that lets the cluster continue without the nodes in the set `off`. */
const char *api_format_takeover_command(const struct api_call *call, uint64_t off);

/* Returns the command that takes over from the other node of a pair. It also names any further member that is
 * off. */
const char *api_format_takeover_from_peer(const struct api_call *call);

/* Adds a finding about whether this node can use the arbiter that the settings name, and a problem if the
 * arbiter has yet to record a takeover. */
void api_add_arbiter_finding(const struct api_call *call);

/* Adds a problem if the pair has an exclusive VIP, and nobody has chosen whether it has an arbiter. */
void api_add_missing_arbiter_problem(const struct api_call *call);

/* Adds a finding which warns that, with only two voters, the failure of one node takes VIPs down. Adds
 * nothing for a pair that has an arbiter. */
void api_add_two_voters_finding(const struct api_call *call);

/* Returns whether the node that would remain after the loss of `lost` cannot rely on the arbiter. */
bool api_survivor_lacks_arbiter(const struct api_call *call, int lost);

/* Adds the key `pair`, which names the arbiter, to the result of "status". Does nothing unless the cluster is
 * a pair whose takeover terms are in force. */
void api_put_pair(const struct api_call *call, struct value *result);

#endif
