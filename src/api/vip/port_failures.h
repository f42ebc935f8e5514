#ifndef VIPD_API_VIP_PORT_FAILURES_H
#define VIPD_API_VIP_PORT_FAILURES_H

/* Groups the failing ports of the table, so that one fault of a node is one sentence, however many VIPs have
 * that port. See docs/design/problems.md. */

#include "api/request/call.h"
#include "table/vip/readiness.h"

constexpr unsigned PORT_FAILURES_MAX = 32;

/* One port that fails on one node. */
struct port_failure
{
    int node;
    int vip;                        /* one of its VIPs, and if possible one that the node owns */
    const struct learnt_port *port; /* of that VIP */
    uint32_t n_vips;
    bool is_paused; /* All these VIPs are paused. */
};

struct port_failures
{
    unsigned n;
    struct port_failure items[PORT_FAILURES_MAX];
    uint64_t further_nodes; /* These nodes fail ports for which the list has no room. */
};

/* Returns the nodes whose verdicts on the VIP's ports matter: they run, and the VIP's settings allow them.
 * A disabled VIP has none, and a pause leaves the owner out. */
uint64_t api_find_nodes_for_ports(const struct table *table, const struct vip *vip);

/* Lists the ports that fail on the bit set `nodes`. */
void api_list_port_failures(const struct table *table, uint64_t nodes, struct port_failures *ret);

/* Returns the VIP's first port that fails on `node`, but not on its owner, or NULL. */
const struct learnt_port *api_find_port_lost_by_move(const struct table *table, int slot, int node);

/* Lists the ports that the moves would take to a node on which they fail. */
void api_list_ports_lost_by_moves(const struct table *table, const struct move *moves, uint32_t n_moves,
                                  struct port_failures *ret);

/* Returns a text such as "80/tcp", in the call's arena. */
const char *api_format_port(const struct api_call *call, const struct learnt_port *port);

/* Returns a sentence that names the port, the VIP, the node and the sign, in the call's arena. */
const char *api_describe_port_failure(const struct api_call *call, const struct port_failure *failure);

/* Returns the same as a map. */
struct value *api_make_port_failure_row(const struct api_call *call, const struct port_failure *failure);

#endif
