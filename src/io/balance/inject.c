/* Packets that the daemon sends to the ends of a connection: keepalive probes, resets, and ICMP errors for
 * packets that are too big.
 *
 * A probe is that of TCP's keepalive (RFC 9293, 3.8.4): an empty segment from the VIP with a sequence number
 * that the client has already received. The client replies with an ACK, or with a RST if its connection is
 * gone, and the eBPF program sees either on its way to the backend. The recorded sequence numbers may be a
 * second old, which is within the window that firewalls accept.
 *
 * A flow received from another node has no sequence numbers until its client sends a packet. The client also
 * replies to a probe with wrong numbers: with a RST, or with an ACK that has the right ones. But a firewall
 * may drop such a probe, so a missing reply proves nothing.
 *
 * A connection must end when its backend fails, when its port, VIP or service is removed, or when its client
 * is no longer allowed. The eBPF program then drops the client's packets and records their exact sequence
 * numbers, which both ends need to accept a RST. That is why the idle clients of such connections are probed
 * at once. The client gets the RST from the VIP, and the backend gets one that is forwarded like a packet of
 * the client.
 *
 * All packets are sent to `lo`, where the eBPF program redirects them. So they bypass the host's packet
 * filter, which does not know the connection and would drop them.
 *
 * Without a packet socket nothing is sent. If a RST is lost, the next packet of either end causes another
 * one. */

#include <stdlib.h>
#include <string.h>

#include "io/balance/private.h"

#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/big_endian.h"
#include "io/balance/flow_open.h"
#include "wire/checksum.h"

#define DRAINING_IDLE_S 15 /* idle time before a client of a draining backend is probed */
#define DIRECT_IDLE_S 900  /* idle time before the client of a FLOW_LINK is probed; IPVS's TCP timeout */
#define PROBES_MAX 5

/*
 * The limit of probes for a connection that must be reset. It is higher than PROBES_MAX, because the first
 * of these probes follow each other quickly.
 */
#define RESET_PROBES_MAX 8
#define PROBES_PER_PASS_MAX 8192
#define HOP_LIMIT 64
#define PAYLOAD_MAX 64
#define ICMP_HEADER_SIZE 8
#define ICMP_QUOTED_SIZE 8 /* An ICMP error quotes this many bytes after the IP header. */

/*
 * A probe's TCP timestamp is this far ahead of the last one that the client has echoed. The backend may have
 * sent later timestamps, for example in repeated SYN-ACKs. But at 1000 ticks a second, none of them is this
 * far ahead.
 */
#define TIMESTAMP_ADVANCE_TICKS 10000

struct tcp_segment
{
    struct tcphdr tcp;
    uint32_t stamp[3];
};

/* Writes the IP header for a packet with this tuple and `size` bytes of payload. Returns the header's size.
 */
static size_t write_ip_header(const struct tuple *tuple, uint8_t protocol, size_t size,
                              uint8_t ret[sizeof(struct ip6_hdr)])
{
    if (tuple->family == 4) {
        struct iphdr ip = {.version = 4,
                           .ihl = sizeof ip / 4,
                           .ttl = HOP_LIMIT,
                           .protocol = protocol,
                           .tot_len = htons((uint16_t)(sizeof ip + size)),
                           .frag_off = htons(IP_DF)};
        memcpy(&ip.saddr, tuple->source, sizeof ip.saddr);
        memcpy(&ip.daddr, tuple->target, sizeof ip.daddr);
        ip.check = htons(checksum_compute((const uint8_t *)&ip, sizeof ip));
        memcpy(ret, &ip, sizeof ip);
        return sizeof ip;
    }
    struct ip6_hdr ip = {.ip6_plen = htons((uint16_t)size), .ip6_nxt = protocol, .ip6_hlim = HOP_LIMIT};
    ip.ip6_vfc = 6 << 4;
    memcpy(&ip.ip6_src, tuple->source, sizeof ip.ip6_src);
    memcpy(&ip.ip6_dst, tuple->target, sizeof ip.ip6_dst);
    memcpy(ret, &ip, sizeof ip);
    return sizeof ip;
}

/* Sends an IP packet out of the interface `ifindex`. If `ifindex` is 0, the destination is a VIP on this
 * host, and the packet is processed as if it had come from outside. */
static void send_ip_packet(const struct balance *balance, const struct tuple *tuple, uint32_t ifindex,
                           uint8_t protocol, const void *message, size_t size)
{
    const struct sockaddr_ll lo = {.sll_family = AF_PACKET, .sll_ifindex = LO_IFINDEX};
    uint8_t frame[ETH_HLEN + sizeof(struct ip6_hdr) + PAYLOAD_MAX] = {0};
    if (ifindex) {
        big_endian_put(frame + 2, ifindex, 4);
        big_endian_put(frame + ETH_ALEN, INJECTED_MAC, ETH_ALEN);
    }
    big_endian_put(frame + 2 * ETH_ALEN, tuple->family == 4 ? ETHERTYPE_IP : ETHERTYPE_IPV6, 2);
    size_t header_size = write_ip_header(tuple, protocol, size, frame + ETH_HLEN);
    memcpy(frame + ETH_HLEN + header_size, message, size);
    /* A failure is like a lost packet, which the callers tolerate. */
    (void)!sendto(balance->inject_fd, frame, ETH_HLEN + header_size + size, 0, (const struct sockaddr *)&lo,
                  sizeof lo);
}

static void send_tcp_segment(const struct balance *balance, const struct tuple *tuple, uint32_t ifindex,
                             struct tcp_segment *segment)
{
    size_t size = segment->tcp.doff * 4u;
    segment->tcp.source = tuple->source_port;
    segment->tcp.dest = tuple->target_port;
    segment->tcp.check =
        htons(checksum_with_addresses((const uint8_t *)tuple->source, (const uint8_t *)tuple->target,
                                      IPPROTO_TCP, (const uint8_t *)segment, size));
    send_ip_packet(balance, tuple, ifindex, IPPROTO_TCP, segment, size);
}

static struct tuple reverse_tuple(const struct tuple *packet)
{
    return (struct tuple){.source = {packet->target[0], packet->target[1]},
                          .target = {packet->source[0], packet->source[1]},
                          .source_port = packet->target_port,
                          .target_port = packet->source_port,
                          .protocol = packet->protocol,
                          .family = packet->family};
}

/* Fills in the checksum of an ICMP or ICMPv6 message, and sends it. */
static void send_icmp_message(const struct balance *balance, const struct tuple *tuple, uint32_t ifindex,
                              uint8_t *message, size_t size)
{
    const bool ipv6 = tuple->family == 6;
    uint16_t checksum;

    if (ipv6) {
        checksum = htons(checksum_with_addresses(
            (const uint8_t *)tuple->source, (const uint8_t *)tuple->target, IPPROTO_ICMPV6, message, size));
    } else {
        checksum = htons(checksum_compute(message, size));
    }
    memcpy(message + 2, &checksum, sizeof checksum);
    if (balance->inject_fd >= 0) {
        send_ip_packet(balance, tuple, ifindex, ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP, message, size);
    }
}

/* The ICMP error quotes as much of the oversized packet as its sender needs (RFC 1191, 4; RFC 4443, 3.2). */
void inject_packet_too_big(const struct balance *balance, const struct too_big *packet)
{
    const struct tuple reply = reverse_tuple(&packet->packet);
    const bool ipv6 = reply.family == 6;
    const size_t ip_size = ipv6 ? sizeof(struct ip6_hdr) : sizeof(struct iphdr);
    const size_t size = ICMP_HEADER_SIZE + ip_size + ICMP_QUOTED_SIZE;
    uint8_t message[PAYLOAD_MAX] = {0};

    message[0] = ipv6 ? ICMP6_PACKET_TOO_BIG : ICMP_DEST_UNREACH;
    message[1] = ipv6 ? 0 : ICMP_FRAG_NEEDED;
    big_endian_put(message + 4, packet->mtu, 4);

    uint8_t *quoted = message + ICMP_HEADER_SIZE;
    quoted += write_ip_header(&packet->packet, (uint8_t)packet->packet.protocol,
                              packet->size - ETH_HLEN - ip_size, quoted);
    memcpy(quoted, &packet->packet.source_port, 2);
    memcpy(quoted + 2, &packet->packet.target_port, 2);
    memcpy(quoted + 4, &packet->sequence, 4);
    send_icmp_message(balance, &reply, packet->from, message, size);
}

void inject_route_probe(const struct balance *balance, const struct tuple *key)
{
    struct flow_value flow;
    struct backend_value backend;

    if (balance->inject_fd < 0 || bpf_map_lookup_elem(MAP_FD(balance, flows), key, &flow) != 0 ||
        flow.answer_flags & FLOW_ROUTED_BACK) {
        return;
    }
    if (bpf_map_lookup_elem(MAP_FD(balance, backends), &flow.backend, &backend) != 0 || !backend.ifindex) {
        return;
    }
    flow.answer_flags |= flow.answer_flags & FLOW_ROUTE_PROBED ? FLOW_ROUTE_PROBED_TWICE : FLOW_ROUTE_PROBED;
    if (bpf_map_update_elem(MAP_FD(balance, flows), key, &flow, BPF_EXIST) != 0) {
        return;
    }
    const struct tuple reply = make_reply_tuple(key, &backend, &flow);
    const struct tuple request = reverse_tuple(&reply);
    struct route_probe probe = {.type = key->family == 6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO,
                                .backend_port = reply.source_port,
                                .client_port = reply.target_port,
                                .protocol = key->protocol,
                                .magic = ROUTE_PROBE_MAGIC};
    send_icmp_message(balance, &request, backend.ifindex, (uint8_t *)&probe, sizeof probe);
}

/* Sends a segment from the VIP to the flow's client. If the interface to the client is unknown, it uses the
 * VIP's interface. */
static void send_segment_to_client(const struct balance *balance, const struct tuple *key,
                                   const struct flow_value *flow, struct tcp_segment *segment)
{
    const struct tuple reply = reverse_tuple(key);
    const struct fence_key vip = tuple_get_vip(key);
    const struct addr client = make_endpoint(key->source, 0, key->family).addr;
    struct place place = {0};
    uint32_t ifindex = flow->ifindex;

    if (!ifindex) {
        ifindex = find_client_ifindex(balance, &client);
    }
    if (!ifindex && bpf_map_lookup_elem(MAP_FD(balance, places), &vip, &place) == 0) {
        ifindex = place.ifindex;
    }
    if (ifindex) {
        send_tcp_segment(balance, &reply, ifindex, segment);
    }
}

/*
 * The probe has the TCP timestamps option if the connection uses it, because the client may then drop a
 * segment that lacks the option.
 */
static void send_keepalive_probe(const struct balance *balance, const struct tuple *key,
                                 const struct flow_value *flow)
{
    bool has_timestamps = flow->stamp || flow->echo;
    struct tcp_segment probe = {
        .tcp = {.seq = htonl(ntohl(flow->acknowledged) - 1),
                .ack_seq = flow->sequence,
                .ack = 1,
                .window = UINT16_MAX,
                .doff = has_timestamps ? sizeof probe / 4 : sizeof probe.tcp / 4},
        .stamp = {htonl(TCP_STAMP_OPTION), htonl(ntohl(flow->echo) + TIMESTAMP_ADVANCE_TICKS), flow->stamp},
    };
    send_segment_to_client(balance, key, flow, &probe);
}

void inject_client_challenge(const struct balance *balance, const struct tuple *key,
                             const struct flow_value *flow)
{
    struct tcp_segment challenge = {
        .tcp = {.ack_seq = flow_compute_challenge(key, flow), .ack = 1, .doff = sizeof challenge.tcp / 4}};

    if (balance->inject_fd >= 0) {
        send_segment_to_client(balance, key, flow, &challenge);
    }
}

void inject_tcp_resets(const struct balance *balance, const struct tuple *key, const struct flow_value *flow)
{
    struct tcp_segment to_client = {
        .tcp = {.seq = flow->acknowledged, .rst = 1, .doff = sizeof to_client.tcp / 4}};
    struct tcp_segment to_backend = {
        .tcp = {.seq = flow->sequence, .rst = 1, .doff = sizeof to_backend.tcp / 4}};
    if (key->protocol == IPPROTO_TCP && balance->inject_fd >= 0) {
        send_tcp_segment(balance, key, 0, &to_backend);
        send_segment_to_client(balance, key, flow, &to_client);
    }
}

static void add_dead_flow(struct keepalive_pass *pass, const struct tuple *key, const struct flow_value *flow)
{
    if (pass->dead_flows->n < BALANCE_DEAD_FLOWS_MAX) {
        struct flow_copy *ended = &pass->dead_flows->flows[pass->dead_flows->n++];
        make_flow_sync_record(key, flow, ended);
        ended->ended = true;
    }
}

/* Returns how long a client must have been idle before it is probed. */
static uint32_t get_idle_before_probe_s(const struct flow_value *flow, enum keepalive_reason reason)
{
    switch (reason) {
    case KEEPALIVE_RESET:
        return 0;
    case KEEPALIVE_DRAINING:
        return DRAINING_IDLE_S;
    case KEEPALIVE_IDLE:
        return flow->kind == FLOW_LINK ? DIRECT_IDLE_S : UINT32_MAX;
    }
    abort();
}

void inject_keepalive_if_due(struct keepalive_pass *pass, const struct tuple *key,
                             const struct flow_value *flow, enum keepalive_reason reason)
{
    if (!pass->dead_flows || pass->balance->inject_fd < 0) {
        return;
    }
    if (key->protocol != IPPROTO_TCP || !(flow->flags & FLOW_ANSWERED)) {
        return;
    }
    uint32_t idle_s = pass->now_s > flow->seen_s ? pass->now_s - flow->seen_s : 0;
    if (idle_s < get_idle_before_probe_s(flow, reason)) {
        return;
    }

    int probes_max = reason == KEEPALIVE_RESET ? RESET_PROBES_MAX : PROBES_MAX;
    bool timed_out = flow->answer_flags / FLOW_PROBE_UNIT >= probes_max;
    if (flow->flags & FLOW_MUST_RESET || (timed_out && reason != KEEPALIVE_RESET)) {
        if (flow->acknowledged) {
            add_dead_flow(pass, key, flow);
        }
        return;
    }
    if (pass->n_probes_sent == PROBES_PER_PASS_MAX) {
        return;
    }

    int fd = MAP_FD(pass->balance, flows);
    struct flow_value current;
    if (bpf_map_lookup_elem(fd, key, &current) != 0 || current.seen_s != flow->seen_s) {
        return; /* The flow has been deleted or has seen a packet since it was read. */
    }
    current.answer_flags += FLOW_PROBE_UNIT;
    if (timed_out) {
        /* The backend will be reset with the last known sequence numbers. */
        current.flags |= FLOW_MUST_RESET;
    }
    /* The probe is counted before it is sent, because the client's reply clears the count. */
    if (bpf_map_update_elem(fd, key, &current, BPF_EXIST) == 0 && !timed_out) {
        send_keepalive_probe(pass->balance, key, &current);
        pass->n_probes_sent++;
    }
}
