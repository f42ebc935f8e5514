/* Reports the stateless VIPs that are served without a quorum. See without_quorum.h. */

#include "api/problems/without_quorum.h"

#include "table/vip/stateless.h"

#define NAMED_VIPS_MAX 5
#define NAMED_NODES_MAX 3

const char *api_name_vip_that_needs_quorum(const struct api_call *call)
{
    return stateless_is_used(call->table) ? "exclusive VIP" : "VIP";
}

void api_add_quorum_finding(const struct api_call *call, const char *message, const struct finding *finding)
{
    struct finding corrected = *finding;

    if (stateless_covers_all_vips(call->table)) {
        corrected.effect = "The VIPs need no quorum, but the configuration cannot be changed now.";
    }
    api_add_finding(call, message, &corrected);
}

void api_add_without_quorum_finding(const struct api_call *call)
{
    const char *first = NULL;
    const char *names = NULL;
    uint64_t holders = 0;
    uint32_t n_vips = 0;

    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (!problem_is_observed_as(problem, PROBLEM_SERVED_WITHOUT_QUORUM)) {
            continue;
        }
        const struct vip *vip = &call->table->vips[problem->subject];
        if (n_vips == 0) {
            first = vip->name;
            names = vip->name;
        } else if (n_vips < NAMED_VIPS_MAX) {
            names = api_format(call, "%s, %s", names, vip->name);
        }
        holders |= 1ull << problem->node;
        n_vips++;
    }
    if (n_vips == 0) {
        return;
    }
    const char *nodes = api_join_node_names(call, holders, NAMED_NODES_MAX);
    const char *message =
        api_format(call, "the stateless VIP %s is held by %s without a quorum", names, nodes);
    if (n_vips > 1) {
        message = api_format(call, "%u stateless VIPs are held by %s without a quorum: %s%s", n_vips, nodes,
                             names, n_vips > NAMED_VIPS_MAX ? ", ..." : "");
    }
    api_add_finding(call, message,
                    &(struct finding){
                        .cause = PROBLEM_SERVED_WITHOUT_QUORUM,
                        .vip = n_vips == 1 ? first : NULL,
                        .effect = "The VIP cannot be moved on request until its holder has a quorum again.",
                        .advice = "Start the nodes that are down, or repair their network or disks.",
                    });
}
