/* Diagnoses this node's packet fence. */

#include "api/problems/own_fence.h"

#include "api/problems/finding.h"
#include "table/vip/vip_texts.h"

void api_diagnose_dropped_vip_packets(const struct api_call *call)
{
    const struct addr *vip = call->daemon->dropped_vip;

    if (vip == NULL) {
        return;
    }
    const char *address = vip->family != 0 ? api_format(call, "%s", ADDR_TEXT(vip)) : "a VIP";
    api_add_finding(
        call,
        api_format(call, "node %s keeps dropping packets for %s, which it does not hold", call->daemon->node,
                   address),
        &(struct finding){
            .cause = PROBLEM_VIP_PACKETS_DROPPED,
            .effect = "the senders get no reply, even if the node has a redirect or DNAT rule for the VIP",
            .advice = "If the node is a backend of another load balancer with direct server return, add the "
                      "VIP to its lo "
                      "(see docs/configure/firewalls.md). Otherwise, look for a router or client with an "
                      "outdated neighbour entry or route.",
        });
}

/* Returns the advice for a node whose kernel has refused each packet fence that `configured` permits. */
static const char *advise_on_missing_fence(enum config_fence configured)
{
    switch (configured) {
    case CONFIG_FENCE_KERNEL:
        return "remove `fence: kernel` from the node configuration file, so that vipd may use nftables; or "
               "boot a kernel that supports the eBPF packet fence";
    case CONFIG_FENCE_NFTABLES:
        return "remove `fence: nftables` from the node configuration file, so that vipd may use eBPF; or "
               "boot a kernel that supports nftables";
    case CONFIG_FENCE_AUTO:
    case CONFIG_FENCE_ADDRESSES:
        break;
    }
    return "vipd can use neither eBPF nor nftables: boot a kernel that supports one of them, or, in a "
           "container, allow vipd to use one";
}

void api_diagnose_packet_fence(const struct api_call *call)
{
    const char *why = call->daemon->fence_why;

    if (streq(call->daemon->fence, "none")) {
        bool is_witness = core_report(call->core)->witness;
        api_add_finding(
            call, why,
            &(struct finding){
                .check = "fence",
                .cause = is_witness ? PROBLEM_OK : PROBLEM_PACKET_FENCE,
                .ok = is_witness,
                .effect = is_witness ? "a witness does not need a packet fence"
                                     : "the node votes, but holds no VIP",
                .advice = is_witness ? NULL : advise_on_missing_fence(call->daemon->configured_fence),
            });
    } else if (streq(call->daemon->fence, "nftables") && call->daemon->fence_error[0] != '\0') {
        api_add_problem(call, PROBLEM_PACKET_FENCE,
                        "vipd retries every second; run nft list tables to see its tables", "%s",
                        call->daemon->fence_error);
    } else if (streq(call->daemon->fence, "nftables")) {
        api_add_ok_finding(call, CATEGORY_FENCE, "the packet fence uses nftables (%s)", why);
    } else if (streq(call->daemon->fence, "kernel") && why == NULL) {
        api_add_ok_finding(call, CATEGORY_FENCE, "the packet fence is active");
    } else {
        api_add_problem(call, PROBLEM_PACKET_FENCE,
                        "if vipd hangs, its VIPs stay up until their address lifetime (valid_lft) expires; "
                        "remove `fence: addresses` from the node configuration file, or find the program "
                        "that detached the packet fence",
                        "the packet fence is not active%s%s", why != NULL ? ": " : "",
                        why != NULL ? why : "");
    }
}

void api_diagnose_unclosed_ports(const struct api_call *call)
{
    int self = table_node_by_id(call->table, call->daemon->id);

    if (!streq(call->daemon->fence, "addresses") || self == SLOT_NONE || core_report(call->core)->witness) {
        return;
    }
    FOR_VIPS(slot, vip, call->table) {
        bool is_allowed = vip->settings.nodes == 0 || has_bit(vip->settings.nodes, self);

        if (is_allowed && table_get_vip_string(call->table, vip, VIP_SET_PORTS)[0] != '\0') {
            api_add_finding(call,
                            api_format(call,
                                       "node %s has no packet fence, so it cannot close the ports of VIP %s",
                                       call->daemon->node, vip->name),
                            &(struct finding){
                                .cause = PROBLEM_PORTS_NOT_CLOSED,
                                .effect = "while the node holds a VIP, all of that VIP's ports are open",
                                .advice = "remove `fence: addresses` from the node configuration file, or "
                                          "keep the VIP on other nodes with vipctl vip set --nodes",
                            });
            return;
        }
    }
}
