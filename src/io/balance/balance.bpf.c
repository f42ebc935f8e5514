/* The kernel's half of services: at the ingress and egress of interfaces, behind the fence.
 *
 *   in, on the node that holds the VIP     a client's packet is sent to the backend of its flow, or of its slot, and a backend's answer back
 *   in, where routers send it, too         likewise for services in mode direct; the rest is passed on to who holds the VIP
 *   in, on a node that has a backend       what the VIP's owner sent on as it was is given to the backend
 *   out, on a node that has a backend      its answer gets the VIP as its source
 *
 * Nothing of this without a running lease, on frames for other hosts, or for a VIP that neither the fence's set nor the table of places
 * has on this host: who only looks at address and port answers for a VIP that it has not (a client's old ARP entry, a switch that floods).
 * What belongs to a service and cannot be sent on is dropped, as the host would answer it with a RST.
 *
 * Loads on Linux 6.1 and later, with CAP_BPF and CAP_NET_ADMIN. Without CAP_PERFMON the verifier of older kernels is strict about the stack
 * (see ../fence/fence.bpf.c): all that is larger than a register lies in memory of the processor's own instead. No helper is used that asks
 * for a GPL licence. */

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
#include "io/fence/map.h"
#include "io/fence/lease.bpf.h"
#include "placement/slot_hash.h"

#include "io/balance/maps.bpf.h"
#include "io/balance/packet.bpf.h"
#include "io/balance/path.bpf.h"
#include "io/balance/socket.bpf.h"
#include "io/balance/client.bpf.h"
#include "io/balance/answer.bpf.h"
#include "io/balance/error.bpf.h"

static __always_inline struct service_value *find_service(struct work *work)
{
    work->service.vip[0] = work->packet.target[0];
    work->service.vip[1] = work->packet.target[1];
    work->service.port = work->packet.target_port;
    work->service.protocol = work->packet.protocol;
    work->service.family = work->packet.family;
    if (work->service_changes == work->changes && work->service_of.vip[0] == work->service.vip[0] && work->service_of.vip[1] == work->service.vip[1] &&
        work->service_of.port == work->service.port && work->service_of.protocol == work->service.protocol &&
        work->service_of.family == work->service.family) {
        return &work->service_value;
    }
    struct service_value *found = bpf_map_lookup_elem(&services, &work->service);
    if (!found) {
        return NULL;
    }
    work->service_value = *found;
    work->service_of = work->service;
    work->service_changes = work->changes;
    return &work->service_value;
}

/* For a service that every node can forward. */
static __always_inline bool is_direct(struct work *work)
{
    struct service_value *service = work->has_ports ? find_service(work) : NULL;
    return service && service->flags & SERVICE_ANY_NODE;
}

/* What answers a client, to where that is. */
static __always_inline int give_answer(struct __sk_buff *skb, struct work *work, const struct place *place, struct origin *origin)
{
    answer_as_vip(work, origin);
    if (!origin->ifindex) {
        __u32 way = find_near(work, work->next.target);
        origin->ifindex = way ? way : place->ifindex;
    }
    return send_on(skb, work, origin->ifindex, 0);
}

/* held: by this node, which may do so now. Else the address may be on an interface all the same, and the host would refuse what comes. */
static __always_inline int for_vip(struct __sk_buff *skb, struct work *work, const struct place *place, bool held)
{
    if (is_icmp(work)) {
        return work->has_transport ? icmp(skb, work, place, held) : TC_ACT_UNSPEC;
    }
    if (!work->has_ports) {
        return TC_ACT_UNSPEC;
    }
    struct service_value *service = find_service(work);
    int done = !service ? NOT_TAKEN : held ? to_backend(skb, work, service) : TC_ACT_SHOT;
    if (done != NOT_TAKEN) {
        return done;
    }
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->packet);
    if (origin) {
        if (!held) {
            return TC_ACT_SHOT;
        }
        return give_answer(skb, work, place, origin);
    }
    if (!is_from_backend(work) || has_socket(skb, work, false)) {
        return TC_ACT_UNSPEC;
    }
    return drop(COUNT_UNKNOWN);
}

/* The VIP is elsewhere, or on its way: what its owner sends on is for a backend here. NOT_TAKEN: it is not. */
static __always_inline int for_backend(struct __sk_buff *skb, struct work *work, const struct place *place)
{
    if (!is_from_node(work)) {
        return NOT_TAKEN;
    }
    if (is_icmp(work)) {
        return place->state == PLACE_ELSEWHERE ? icmp(skb, work, place, true) : NOT_TAKEN;
    }
    struct service_value *service = work->has_ports ? find_service(work) : NULL;
    return service && service->local ? from_owner(skb, work, service, place) : NOT_TAKEN;
}

/* A client that talks to a backend of this host at its own address, from a port from which it came through a VIP before: the answers are not
 * the VIP's any more. */
static __always_inline void forget_vip(struct work *work)
{
    bool udp = work->packet.protocol == IPPROTO_UDP;
    if (!udp && (work->tcp_flags & (TCP_SYN | TCP_ACK)) != TCP_SYN) {
        return;
    }
    turn_round(work);
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->reply);
    if (!origin) {
        return;
    }
    work->next = work->reply;
    original(work, origin);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (udp || !flow || flow_flags(flow) & (FLOW_RESET | FLOW_FIN_CLIENT | FLOW_FIN_BACKEND)) {
        bpf_map_delete_elem(&replies, &work->next);
        bpf_map_delete_elem(&flows, &work->reply);
    }
}

/* An answer as the VIP to this host: of a backend that has the VIP, too, about its health (balance_probe()); or to a client behind this host, by such
 * a backend or by the node that has the VIP now. */
static __always_inline int answer_to_host(struct __sk_buff *skb, struct work *work, const struct place *place, struct origin *origin)
{
    bool own = origin->client[0] == work->packet.target[0] && origin->client[1] == work->packet.target[1];
    if (own) {
        answer_as_vip(work, origin); /* as the backend, in this case */
        return rewrite(skb, work) == 0 ? TC_ACT_UNSPEC : drop(COUNT_UNREADABLE);
    }
    if (has_socket(skb, work, false)) { /* the port has become a process's own */
        return TC_ACT_UNSPEC;
    }
    bool running = leased(work);
    if (place->state == PLACE_HERE && (!running || !is_here(work))) {
        return TC_ACT_SHOT;
    }
    return give_answer(skb, work, place, origin);
}

/* A backend has answered a client itself, as the VIP, which is here: the kernel would take such a packet neither for a process of this host nor for a
 * container. */
static __always_inline int answer_from_link(struct __sk_buff *skb, struct work *work)
{
    turn_round(work);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (!flow || flow->kind != FLOW_LINK) {
        return TC_ACT_UNSPEC;
    }
    CHECKED();
    if (!leased(work) || !is_here(work)) {
        return TC_ACT_SHOT;
    }
    work->next = work->packet;
    __u32 to = flow->ifindex ? flow->ifindex : find_near(work, work->next.target);
    return to ? send_on(skb, work, to, 0) : TC_ACT_UNSPEC;
}

/* To an address that is no VIP of services. */
static __always_inline int for_host(struct __sk_buff *skb, struct work *work, const struct balance_settings *setting)
{
    if (!(setting->local_ports || setting->answer_ports) || !(work->has_ports || work->is_fragment)) {
        return TC_ACT_UNSPEC;
    }
    keep_ports(work);
    work->vip.addr[0] = work->packet.source[0];
    work->vip.addr[1] = work->packet.source[1];
    int ordered = work->is_fragment && bpf_map_lookup_elem(&places, &work->vip) ? in_order(skb, work) : NOT_TAKEN;
    if (ordered != NOT_TAKEN) {
        return ordered;
    }
    if (!work->has_ports) {
        return TC_ACT_UNSPEC;
    }
    if (setting->answer_ports & BALANCE_PORT_BIT(work->packet.source_port)) {
        struct place *place = bpf_map_lookup_elem(&places, &work->vip);
        struct origin *origin = place ? bpf_map_lookup_elem(&replies, &work->packet) : NULL;
        if (origin) {
            return answer_to_host(skb, work, place, origin);
        }
        if (place && place->state == PLACE_HERE) {
            return answer_from_link(skb, work);
        }
    }
    if (setting->local_ports & BALANCE_PORT_BIT(work->packet.target_port)) {
        forget_vip(work);
    }
    return TC_ACT_UNSPEC;
}

/* A tag without a VLAN, which has the frame's priority (IEEE 802.1Q, 9.6), is taken off, as the host does later. False: it is a VLAN's. */
static __always_inline bool take_priority_off(struct __sk_buff *skb)
{
    return !(skb->vlan_tci & 0xfff) && bpf_skb_vlan_pop(skb) == 0;
}

SEC("tc")
int vipd_balance_in(struct __sk_buff *skb)
{
    __u32 zero = 0, changes = FENCE_LEASE_CHANGES;
    struct work *work = bpf_map_lookup_elem(&memory, &zero);
    if (!work || (skb->pkt_type != PACKET_HOST && skb->tc_index != OWN_MARK) || (skb->vlan_present && !take_priority_off(skb)) || !read_addresses(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    volatile __u64 *vips_changes = bpf_map_lookup_elem(&lease, &changes);
    if (!setting || !vips_changes || has_yielded()) {
        return TC_ACT_UNSPEC;
    }
    work->vips_changes = *vips_changes; /* before the set is asked */
    work->vip.family = work->packet.family;
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    work->changes = setting->changes;
    work->has_ports = read_ports(skb, work);
    work->is_large = skb->len > setting->narrow && !skb->gso_size;
    struct path *path = work->has_ports && !work->is_large && is_ordinary(work) ? find_path(work) : NULL;
    if (path && is_known(path, work, skb->ifindex)) {
        return follow(skb, work, path);
    }
    struct place *place = find_place(work);
    if (!place) {
        return for_host(skb, work, setting);
    }
    CHECKED();
    keep_ports(work);
    work->from = skb->tc_index == OWN_MARK ? LOOPBACK : skb->ifindex;
    work->is_transit = place->ifindex && place->ifindex != skb->ifindex;
    bool running = leased(work);
    int ordered = work->is_fragment ? in_order(skb, work) : NOT_TAKEN;
    if (ordered != NOT_TAKEN) {
        return ordered;
    }
    if (work->is_transit && place->state != PLACE_HERE) {
        int done = from_transit(skb, work, place);
        if (done != NOT_TAKEN) {
            return done;
        }
    }
    if (running && place->state != PLACE_HERE) {
        int done = for_backend(skb, work, place);
        done = done == NOT_TAKEN && !(place->state == PLACE_ALONG && is_direct(work)) ? pass_on(skb, work, place) : done;
        if (done != NOT_TAKEN) {
            return done;
        }
    }
    if (place->state == PLACE_ELSEWHERE || (place->state == PLACE_ALONG && work->is_transit)) {
        return TC_ACT_UNSPEC;
    }
    bool here = place->until_s || place->state == PLACE_ALONG || is_here(work); /* until_s: it has left, and its connections are ended yet */
    return for_vip(skb, work, place, running && place->state != PLACE_BETWEEN && here);
}

/* Linux lets a socket use its route of IPv6 even though the address has come to this host since. */
static __always_inline bool is_old_route(struct work *work)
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
    if (skb->tc_index == SENT_MARK) {
        return TC_ACT_UNSPEC;
    }
    struct work *work = bpf_map_lookup_elem(&memory, &zero);
    if (!work) {
        return TC_ACT_UNSPEC;
    }
    if (skb->tc_index == NEW_HOP_MARK) {
        learn_hop(skb, work);
        return TC_ACT_UNSPEC;
    }
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    bool ipv6 = skb->protocol == bpf_htons(ETH_P_IPV6);
    if (!setting || has_yielded() || !(setting->local_ports || setting->has_direct || (ipv6 && setting->ports6)) || !read_addresses(skb, work) ||
        !read_ports(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    work->changes = setting->changes;
    keep_ports(work);
    if (ipv6 && setting->ports6 & BALANCE_PORT_BIT(work->packet.target_port) && !skb->ingress_ifindex && is_old_route(work)) {
        skb->tc_index = OWN_MARK;
        return (int)bpf_redirect(skb->ifindex, BPF_F_INGRESS);
    }
    if (!setting->has_direct && !(setting->local_ports & BALANCE_PORT_BIT(work->packet.source_port))) {
        return TC_ACT_UNSPEC;
    }
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->packet);
    if (!origin || (origin->vip[0] == work->packet.target[0] && origin->vip[1] == work->packet.target[1])) {
        return TC_ACT_UNSPEC; /* or the backend answers the VIP, which is elsewhere */
    }
    bool own = origin->vip[0] == work->packet.source[0] && origin->vip[1] == work->packet.source[1]; /* balance_probe() */
    bool running = leased(work);
    if (!own && !running) {
        return TC_ACT_SHOT;
    }
    answer_as_vip(work, origin);
    return rewrite(skb, work) == 0 ? TC_ACT_UNSPEC : drop(COUNT_UNREADABLE);
}

/* At the ingress of `lo`: this host's own processes, whose connections began when the VIP was elsewhere, and backends here that are to answer the
 * VIP. They are treated as if they came from outside. And what the daemon says as a VIP: the host's packet filter does not see it. */
SEC("tc")
int vipd_balance_lo(struct __sk_buff *skb)
{
    __u32 zero = 0;
    struct work *work = bpf_map_lookup_elem(&memory, &zero);
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    if (!work || !setting || !read_addresses(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    if (read_mac(work, ETH_ALEN) == SAID_MAC) {
        __u32 to = (__u32)read_mac(work, 0);
        skb->tc_index = to == LOOPBACK ? 0 : SENT_MARK;
        bpf_skb_change_type(skb, PACKET_HOST);
        return (int)bpf_redirect_neigh(to, NULL, 0, 0);
    }
    work->changes = setting->changes;
    work->vip.family = work->packet.family;
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    struct place *place = bpf_map_lookup_elem(&places, &work->vip);
    if (!place || !read_ports(skb, work)) {
        return TC_ACT_UNSPEC;
    }
    if (!find_service(work) && !bpf_map_lookup_elem(&replies, &work->packet)) {
        return TC_ACT_UNSPEC;
    }
    if (place->state == PLACE_ELSEWHERE || !place->ifindex) { /* for a moment, while the address comes or goes: the host would answer with a RST */
        bool begins = (work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN;
        return begins || has_socket(skb, work, false) ? TC_ACT_UNSPEC : TC_ACT_SHOT;
    }
    skb->tc_index = OWN_MARK;
    return (int)bpf_redirect(place->ifindex, BPF_F_INGRESS);
}

#include "io/balance/local.bpf.h"

char licence_text[] SEC("license") = "unspecified";
