/*
 * The load balancer's eBPF programs. They run at the ingress and egress of interfaces, after the packet
 * fence (the eBPF program that enforces the lease).
 *
 * On the node that holds a VIP (its owner), the ingress program forwards a client's packet to a backend, and
 * a backend's reply to the client. A new flow gets its backend from the slot table, which maps a hash of the
 * client to a backend. Routers may also send the VIP's packets to another node. That node forwards them
 * itself for services in mode direct (direct server return), and passes the rest to the owner. On a
 * backend's node, the ingress program delivers the packets that the owner has forwarded unchanged, and the
 * egress program gives the replies the VIP as their source.
 *
 * A packet is not forwarded if this node's lease has expired, if the frame is addressed to another host, or
 * if neither the packet fence's set of VIPs nor the map `places` lists the VIP as being on this host.
 * Otherwise a stale ARP entry or a flooding switch would make this node serve a VIP that it does not hold. A
 * service's packet that cannot be forwarded is dropped, because the host's stack would reply with a RST.
 *
 * The programs load on Linux 6.1 and later with CAP_BPF and CAP_NET_ADMIN. Without CAP_PERFMON, older
 * verifiers are strict about the stack (see ../fence/fence.bpf.c), so everything larger than a register is
 * in per-CPU memory. No GPL-only helper is used.
 */

#include <stdbool.h>
#include <stddef.h>

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/ip.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "io/balance/flow_open.h"
#include "io/balance/map.h"
#include "io/fence/ebpf/map.h"
#include "io/fence/ebpf/lease.bpf.h"
#include "io/fence/ebpf/relay.bpf.h"
#include "placement/slot_hash.h"

#include "io/balance/maps.bpf.h"
#include "io/balance/packet.bpf.h"
#include "io/balance/path.bpf.h"
#include "io/balance/socket.bpf.h"
#include "io/balance/sticky.bpf.h"
#include "io/balance/outgoing.bpf.h"
#include "io/balance/handshake.bpf.h"
#include "io/balance/client.bpf.h"
#include "io/balance/answer.bpf.h"
#include "io/balance/error.bpf.h"
#include "io/balance/dnat.bpf.h"

/* Returns the service at the packet's destination address and port, or NULL. The last hit is cached. */
static __always_inline struct service_value *lookup_service(struct work *work)
{
    const __u16 port = bpf_ntohs(work->packet.target_port);

    if (work->service_changes == work->changes && work->cached_service_key.vip[0] == work->packet.target[0] &&
        work->cached_service_key.vip[1] == work->packet.target[1] && port >= work->service_value.first_port &&
        port <= work->service_value.last_port && work->cached_service_key.protocol == work->packet.protocol &&
        work->cached_service_key.family == work->packet.family) {
        return &work->service_value;
    }
    build_service_key(work, work->packet.target, work->packet.target_port, work->packet.protocol);
    struct service_value *found = bpf_map_lookup_elem(&services, &work->service);
    if (!found) {
        return NULL;
    }
    work->service_value = *found;
    if (!work->service_value.last_port) {
        work->service_value.first_port = work->service_value.last_port = port;
    }
    work->cached_service_key = work->service;
    work->service_changes = work->changes;
    return &work->service_value;
}

/*
 * Returns whether the packet is for a service in mode direct (direct server return). Any node can forward
 * such a packet, not only the VIP's owner.
 */
static __always_inline bool is_for_direct_service(struct work *work)
{
    struct service_value *service = NULL;
    if (work->has_ports) {
        service = lookup_service(work);
    }
    return service && service->flags & SERVICE_ANY_NODE;
}

/* Handles a packet for a VIP on this host. `held` says whether this node may hold the VIP now. If it may not,
 * the packets of services are dropped, because the address may still be configured and the host would reject
 * them. */
static __always_inline int handle_packet_for_vip(struct __sk_buff *skb, struct work *work,
                                                 const struct place *place, bool held)
{
    if (is_icmp_packet(work)) {
        if (work->has_transport) {
            return handle_icmp_packet(skb, work, place, held);
        }
        return TC_ACT_UNSPEC;
    }
    if (!work->has_ports) {
        return TC_ACT_UNSPEC;
    }
    struct service_value *service = lookup_service(work);
    int action = NOT_HANDLED;
    if (service) {
        if (!held) {
            return TC_ACT_SHOT;
        }
        action = forward_to_backend(skb, work, service);
    }
    if (action != NOT_HANDLED) {
        return action;
    }
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->packet);
    if (origin) {
        if (!held) {
            return TC_ACT_SHOT;
        }
        return forward_reply_to_client(skb, work, place, origin);
    }
    if (is_reply_of_unknown_flow(skb, work)) {
        return drop_packet(COUNT_UNKNOWN);
    }
    return TC_ACT_UNSPEC;
}

/* Handles a packet that another node has forwarded to a backend on this host, while this node does not hold
 * the VIP. Returns NOT_HANDLED for any other packet. */
static __always_inline int handle_packet_for_local_backend(struct __sk_buff *skb, struct work *work,
                                                           const struct place *place)
{
    if (!is_source_mac_of_node(work)) {
        return NOT_HANDLED;
    }
    if (is_icmp_packet(work)) {
        if (place->state == PLACE_ELSEWHERE) {
            return handle_icmp_packet(skb, work, place, true);
        }
        return NOT_HANDLED;
    }
    struct service_value *service = NULL;
    if (work->has_ports) {
        service = lookup_service(work);
    }
    if (service && service->local) {
        return handle_packet_from_owner(skb, work, service, place);
    }
    return NOT_HANDLED;
}

/*
 * Handles a client that contacts a backend on or behind this host at the backend's own address, from a source
 * port that it has used for the VIP before. This deletes the old flow, so that the replies do not get the VIP
 * as their source.
 */
static __always_inline void delete_flow_if_client_bypasses_vip(struct work *work)
{
    bool udp = work->packet.protocol == IPPROTO_UDP;
    if (!udp && (work->tcp_flags & (TCP_SYN | TCP_ACK)) != TCP_SYN) {
        return;
    }
    build_reversed_tuple(work);
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->reply);
    if (!origin) {
        return;
    }
    work->next = work->reply;
    build_flow_key_from_reply(work, origin);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (udp || !flow || flow_get_flags(flow) & (FLOW_RESET | FLOW_FIN_CLIENT | FLOW_FIN_BACKEND)) {
        bpf_map_delete_elem(&replies, &work->next);
        bpf_map_delete_elem(&flows, &work->reply);
    }
}

/*
 * Handles a reply from a VIP to an address of this host. There are two cases. The reply belongs to a health
 * check of a backend in mode direct (balance_redirect_health_check()). Or it is for a transit client (a
 * client behind this host, such as a container), and comes from a backend in mode direct or from the VIP's
 * new owner.
 */
static __always_inline int handle_reply_to_host(struct __sk_buff *skb, struct work *work,
                                                const struct place *place, struct origin *origin)
{
    bool is_health_check =
        origin->client[0] == work->packet.target[0] && origin->client[1] == work->packet.target[1];
    if (is_health_check) {
        /* For a health check, the new source is the backend's own address. */
        prepare_reply_rewrite(work, origin);
        if (rewrite_packet(skb, work) == 0) {
            return TC_ACT_UNSPEC;
        }
        return drop_packet(COUNT_UNREADABLE);
    }
    if (has_local_socket(skb, work, false)) { /* A process of this host now uses the client's port. */
        return TC_ACT_UNSPEC;
    }
    bool has_lease = is_lease_running(work);
    if (place->state == PLACE_HERE && (!has_lease || !is_vip_on_this_host(work))) {
        return TC_ACT_SHOT;
    }
    return forward_reply_to_client(skb, work, place, origin);
}

/* Forwards a reply that a backend in mode direct has sent from the VIP to a process or container of this
 * host. The kernel would drop it, because its source is a local address. */
static __always_inline int forward_direct_reply(struct __sk_buff *skb, struct work *work)
{
    build_reversed_tuple(work);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (!flow || flow->kind != FLOW_LINK) {
        return TC_ACT_UNSPEC;
    }
    COMPILER_BARRIER();
    if (!is_lease_running(work) || !is_vip_on_this_host(work)) {
        return TC_ACT_SHOT;
    }
    work->next = work->packet;
    __u32 to;
    if (flow->ifindex) {
        to = flow->ifindex;
    } else {
        to = find_client_interface(work, work->next.target);
    }
    if (to) {
        return rewrite_and_forward(skb, work, to, 0);
    }
    return TC_ACT_UNSPEC;
}

/* Handles a packet whose destination is not a VIP with services. */
static __always_inline int handle_packet_for_host(struct __sk_buff *skb, struct work *work,
                                                  const struct balance_settings *setting)
{
    if (!setting->backend_ports) {
        return TC_ACT_UNSPEC;
    }
    if (!work->has_ports && !work->is_fragment) {
        return handle_dnat_icmp(skb, work);
    }
    store_fragment_ports(work);
    work->vip.addr[0] = work->packet.source[0];
    work->vip.addr[1] = work->packet.source[1];
    int reorder_action = NOT_HANDLED;
    if (work->is_fragment && (bpf_map_lookup_elem(&places, &work->vip) || is_from_dnat_backend(work))) {
        reorder_action = reorder_fragments(skb, work);
    }
    if (reorder_action != NOT_HANDLED) {
        return reorder_action;
    }
    if (!work->has_ports) {
        return TC_ACT_UNSPEC;
    }
    if (setting->backend_ports & BALANCE_PORT_BIT(work->packet.source_port)) {
        int action = handle_dnat_reply(skb, work);
        if (action != NOT_HANDLED) {
            return action;
        }
    }
    if (setting->service_ports & BALANCE_PORT_BIT(work->packet.source_port)) {
        work->vip.addr[0] = work->packet.source[0];
        work->vip.addr[1] = work->packet.source[1];
        struct place *place = bpf_map_lookup_elem(&places, &work->vip);
        struct origin *origin = NULL;
        if (place) {
            origin = bpf_map_lookup_elem(&replies, &work->packet);
        }
        if (origin) {
            return handle_reply_to_host(skb, work, place, origin);
        }
        if (place && place->state == PLACE_HERE) {
            return forward_direct_reply(skb, work);
        }
    }
    const __u64 bypassed_ports = setting->local_ports | setting->dnat_ports;
    if (bypassed_ports & BALANCE_PORT_BIT(work->packet.target_port)) {
        delete_flow_if_client_bypasses_vip(work);
    }
    return TC_ACT_UNSPEC;
}

/* Removes a priority tag, which has VLAN id 0 (IEEE 802.1Q, 9.6), as the host would do later. Returns false
 * if the frame belongs to a VLAN. */
static __always_inline bool strip_priority_tag(struct __sk_buff *skb)
{
    return !(skb->vlan_tci & 0xfff) && bpf_skb_vlan_pop(skb) == 0;
}

static __always_inline int handle_incoming_frame(struct __sk_buff *skb)
{
    __u32 zero = 0;
    struct work *work = bpf_map_lookup_elem(&memory, &zero);
    if (!work || (skb->pkt_type != PACKET_HOST && skb->tc_index != LOCAL_ORIGIN_MARK) ||
        (skb->vlan_present && !strip_priority_tag(skb)) || !read_ip_header(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    if (!setting) {
        return TC_ACT_UNSPEC;
    }
    work->vips_changes = lease[FENCE_LEASE_CHANGES]; /* It must be read before the set of VIPs. */
    work->vip.family = work->packet.family;
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    work->changes = setting->changes;
    work->has_ports = read_ports(skb, work);
    work->is_large = skb->len > setting->safe_frame_size && !skb->gso_size;
    struct path *path = NULL;
    if (work->has_ports && !work->is_large && may_use_fast_path(work)) {
        path = find_fast_path_entry(work);
    }
    if (path && is_fast_path_valid(path, work, skb->ifindex)) {
        return forward_by_fast_path(skb, work, path);
    }
    struct place *place = lookup_vip_state(work);
    if (!place) {
        return handle_packet_for_host(skb, work, setting);
    }
    COMPILER_BARRIER();
    store_fragment_ports(work);
    work->from = skb->tc_index == LOCAL_ORIGIN_MARK ? LOOPBACK_IFINDEX : skb->ifindex;
    work->is_transit = place->ifindex && place->ifindex != skb->ifindex;
    bool has_lease = is_lease_running(work);
    int reorder_action = NOT_HANDLED;
    if (work->is_fragment) {
        reorder_action = reorder_fragments(skb, work);
    }
    if (reorder_action != NOT_HANDLED) {
        return reorder_action;
    }
    if (work->is_transit && place->state != PLACE_HERE) {
        int action = handle_transit_packet(skb, work, place);
        if (action != NOT_HANDLED) {
            return action;
        }
    }
    if (has_lease && place->state != PLACE_HERE) {
        int action = handle_packet_for_local_backend(skb, work, place);
        if (action == NOT_HANDLED && !(place->state == PLACE_CO_FORWARDING && is_for_direct_service(work))) {
            action = forward_to_vip_owner(skb, work, place);
        }
        if (action != NOT_HANDLED) {
            return action;
        }
    }
    if (place->state == PLACE_ELSEWHERE || (place->state == PLACE_CO_FORWARDING && work->is_transit)) {
        return TC_ACT_UNSPEC;
    }
    /* If until_s is set, the VIP has left, but its connections are still being reset. */
    bool here = place->until_s || place->state == PLACE_CO_FORWARDING || is_vip_on_this_host(work);
    return handle_packet_for_vip(skb, work, place, has_lease && place->state != PLACE_IN_TRANSITION && here);
}

/* This function is not inlined, so that it shares no stack memory with the rest of the program. */
static __noinline int finish_deferred_frame(struct __sk_buff *skb)
{
    struct relay relay = {0};
    return relay_finish_deferred_frame(skb, &relay);
}

SEC("tc")
int vipd_balance_in(struct __sk_buff *skb)
{
    int action = handle_incoming_frame(skb);
    if (action == TC_ACT_UNSPEC && skb->tc_index == DEFERRED_MARK) {
        return finish_deferred_frame(skb);
    }
    return action;
}

/* Returns whether an outgoing packet is for a VIP that this node holds. Linux lets an IPv6 socket keep its
 * cached route after the destination has moved to this host. */
static __always_inline bool is_sent_by_stale_route(struct work *work)
{
    work->vip.family = work->packet.family;
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    struct place *place = bpf_map_lookup_elem(&places, &work->vip);
    return place && place->state == PLACE_HERE;
}

SEC("tc")
int vipd_balance_out(struct __sk_buff *skb)
{
    __u32 zero = 0;
    if (skb->tc_index == FORWARDED_MARK) {
        return TC_ACT_UNSPEC;
    }
    struct work *work = bpf_map_lookup_elem(&memory, &zero);
    if (!work) {
        return TC_ACT_UNSPEC;
    }
    if (skb->tc_index == NEW_HOP_MARK) {
        learn_next_hop(skb, work);
        return TC_ACT_UNSPEC;
    }
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    bool ipv6 = skb->protocol == bpf_htons(ETH_P_IPV6);
    if (!setting ||
        !(skb->ingress_ifindex || setting->local_ports || setting->has_direct || (ipv6 && setting->ports6)) ||
        !read_ip_header(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    if (!read_ports(skb, work)) {
        return translate_outgoing_icmp_error(skb, work, setting);
    }
    work->changes = setting->changes;
    store_fragment_ports(work);
    if (skb->ingress_ifindex && setting->service_ports & BALANCE_PORT_BIT(work->packet.source_port)) {
        record_outgoing_connection(work, skb->ingress_ifindex, skb->ifindex);
    }
    if (ipv6 && setting->ports6 & BALANCE_PORT_BIT(work->packet.target_port) && !skb->ingress_ifindex &&
        is_sent_by_stale_route(work)) {
        skb->tc_index = LOCAL_ORIGIN_MARK;
        return (int)bpf_redirect(skb->ifindex, BPF_F_INGRESS);
    }
    if (!setting->has_direct && !(setting->local_ports & BALANCE_PORT_BIT(work->packet.source_port))) {
        return TC_ACT_UNSPEC;
    }
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->packet);
    if (!origin || is_vip_of_origin(origin, work->packet.target)) {
        return TC_ACT_UNSPEC; /* The packet belongs to no flow, or is a NAT reply to a VIP on another node. */
    }
    /*
     * The entry leaves the packet's source address unchanged only if it belongs to a health check; see
     * balance_redirect_health_check().
     */
    bool is_health_check = is_vip_of_origin(origin, work->packet.source);
    bool has_lease = has_lease_for_origin(work, origin);
    if (!is_health_check && !has_lease) {
        return TC_ACT_SHOT;
    }
    prepare_reply_rewrite(work, origin);
    if (rewrite_packet(skb, work) == 0) {
        return TC_ACT_UNSPEC;
    }
    return drop_packet(COUNT_UNREADABLE);
}

/* Sends out a packet that the daemon has injected (inject.c). */
static __always_inline int send_injected_packet(struct __sk_buff *skb, struct work *work)
{
    const __u32 from = (__u32)read_mac_address(work, 0);
    work->next = work->packet;
    const __u32 to = choose_reply_interface(work, from);
    skb->tc_index = to == LOOPBACK_IFINDEX ? 0 : FORWARDED_MARK;
    bpf_skb_change_type(skb, PACKET_HOST);
    return (int)bpf_redirect_neigh(to, NULL, 0, 0);
}

/* Returns a fragment that the daemon has made (fragment.c) to the interface on which its packet had arrived.
 */
static __always_inline int return_fragment(struct __sk_buff *skb, struct work *work, __u32 ifindex)
{
    const bool is_from_this_host = read_mac_address(work, 0) == 0; /* That is the MAC address of `lo`. */
    skb->tc_index = is_from_this_host ? LOCAL_ORIGIN_MARK : 0;
    return (int)bpf_redirect(ifindex, BPF_F_INGRESS);
}

/*
 * The program at the ingress of `lo`. It redirects the packets that this host's processes send to a VIP, as
 * clients or as backends, to the VIP's interface, as if they had come from outside. It also sends out the
 * packets that the daemon injects (inject.c), so that they bypass the host's packet filter.
 */
SEC("tc")
int vipd_balance_lo(struct __sk_buff *skb)
{
    __u32 zero = 0;
    struct work *work = bpf_map_lookup_elem(&memory, &zero);
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    if (!work || !setting || !read_ip_header(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    const __u64 source_mac = read_mac_address(work, ETH_ALEN);
    if (source_mac == INJECTED_MAC) {
        return send_injected_packet(skb, work);
    }
    if (source_mac >> 32 == FRAGMENT_MAC_PREFIX) {
        return return_fragment(skb, work, (__u32)source_mac);
    }
    work->changes = setting->changes;
    work->vip.family = work->packet.family;
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    struct place *place = bpf_map_lookup_elem(&places, &work->vip);
    if (!place || !read_ports(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    if (!lookup_service(work) && !bpf_map_lookup_elem(&replies, &work->packet)) {
        return TC_ACT_UNSPEC;
    }
    store_fragment_ports(
        work); /* The next fragment may get here before this one reaches the VIP's interface. */
    /*
     * For a moment while the VIP is added or removed, its packets pass `lo` although `places` does not have
     * the VIP on an interface of this host. Packets of load-balanced connections are then dropped, because
     * the host's stack would reply with a RST.
     */
    if (place->state == PLACE_ELSEWHERE || !place->ifindex) {
        bool begins = (work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN;
        return begins || has_local_socket(skb, work, false) ? TC_ACT_UNSPEC : TC_ACT_SHOT;
    }
    skb->tc_index = LOCAL_ORIGIN_MARK;
    return (int)bpf_redirect(place->ifindex, BPF_F_INGRESS);
}

#include "io/balance/local.bpf.h"

char licence_text[] SEC("license") = "unspecified";
