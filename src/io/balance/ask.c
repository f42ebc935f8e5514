/* What this node says to the ends of a connection: whether a silent client is still there, that the connection has ended, that a packet was too big.
 *
 * The question is that of TCP's own keepalive (RFC 9293, 3.8.4): an empty segment from the VIP, numbered as one that the client has already got.
 * A client answers with an ACK, or with a RST if its connection is gone, and the programs see either on its way to the backend. What they note of the
 * flow last may be a second old, so the numbers may be a little behind; they stay within the window that firewalls on the way accept.
 *
 * A flow that this node has only been told of has no numbers before the client speaks. A question with any others is answered, too: with a RST if the
 * connection is gone, else with an ACK that has the numbers. But a firewall may drop it, so silence says nothing then.
 *
 * A connection ends when its backend fails, when the port, the VIP or the service is removed, or when the client is not allowed any more. Then every
 * packet of its client is held back, and brings the exact numbers by which both ends accept a RST: that is why silent clients are asked at once.
 * The client gets it from the VIP; its backend gets it as the client's own, by the way of all that the client says.
 *
 * Segments go to `lo`, where the program of services sends them on: so the host's packet filter, which knows no such connection, does not drop them.
 *
 * Failure modes: no packet socket: nobody is asked or told. A RST is lost: the next packet of either end brings another one. */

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
#include "wire/checksum.h"

#define SILENT_DRAINS_S 15 /* somebody may wait for the end of the drain */
#define SILENT_S 900       /* as long as IPVS takes a silent connection for open */
#define QUESTIONS_MAX 5
#define QUESTIONS_END_MAX 8 /* the first ones come soon after one another */
#define EACH_WALK_MAX 8192
#define HOPS 64
#define STAMP_LATER 10000 /* the backend's clock has ticked less often since, at 1000 a second: it may have answered the client's SYN several times */

struct segment
{
    struct tcphdr tcp;
    uint32_t stamp[3];
};

/* From the tuple's source to its target, with so many bytes behind; its size. */
static size_t make_header(const struct tuple *tuple, uint8_t protocol, size_t size, uint8_t ret[sizeof(struct ip6_hdr)])
{
    if (tuple->family == 4) {
        struct iphdr ip = {.version = 4, .ihl = sizeof ip / 4, .ttl = HOPS, .protocol = protocol, .tot_len = htons((uint16_t)(sizeof ip + size)),
                           .frag_off = htons(IP_DF)};
        memcpy(&ip.saddr, tuple->source, sizeof ip.saddr);
        memcpy(&ip.daddr, tuple->target, sizeof ip.daddr);
        ip.check = htons(checksum_of((const uint8_t *)&ip, sizeof ip));
        memcpy(ret, &ip, sizeof ip);
        return sizeof ip;
    }
    struct ip6_hdr ip = {.ip6_plen = htons((uint16_t)size), .ip6_nxt = protocol, .ip6_hlim = HOPS};
    ip.ip6_vfc = 6 << 4;
    memcpy(&ip.ip6_src, tuple->source, sizeof ip.ip6_src);
    memcpy(&ip.ip6_dst, tuple->target, sizeof ip.ip6_dst);
    memcpy(ret, &ip, sizeof ip);
    return sizeof ip;
}

#define MESSAGE_MAX 64

/* The tuple's target is reached by the interface; 0: it is a VIP here, and the packet as good as one from outside. */
static void say(const struct balance *balance, const struct tuple *tuple, uint32_t ifindex, uint8_t protocol, const void *message, size_t size)
{
    const struct sockaddr_ll lo = {.sll_family = AF_PACKET, .sll_ifindex = LO_IFINDEX};
    uint8_t frame[ETH_HLEN + sizeof(struct ip6_hdr) + MESSAGE_MAX] = {0};
    if (ifindex) {
        big_endian_put(frame + 2, ifindex, 4);
        big_endian_put(frame + ETH_ALEN, SAID_MAC, ETH_ALEN);
    }
    big_endian_put(frame + 2 * ETH_ALEN, tuple->family == 4 ? ETHERTYPE_IP : ETHERTYPE_IPV6, 2);
    size_t header = make_header(tuple, protocol, size, frame + ETH_HLEN);
    memcpy(frame + ETH_HLEN + header, message, size);
    (void)!sendto(balance->ask_fd, frame, ETH_HLEN + header + size, 0, (const struct sockaddr *)&lo, sizeof lo);
}

static void say_segment(const struct balance *balance, const struct tuple *tuple, uint32_t ifindex, struct segment *segment)
{
    size_t size = segment->tcp.doff * 4u;
    segment->tcp.source = tuple->source_port;
    segment->tcp.dest = tuple->target_port;
    segment->tcp.check = htons(checksum_with_addresses((const uint8_t *)tuple->source, (const uint8_t *)tuple->target, IPPROTO_TCP, (const uint8_t *)segment, size));
    say(balance, tuple, ifindex, IPPROTO_TCP, segment, size);
}

static struct tuple answer_to(const struct tuple *packet)
{
    return (struct tuple){.source = {packet->target[0], packet->target[1]}, .target = {packet->source[0], packet->source[1]},
                          .source_port = packet->target_port, .target_port = packet->source_port, .protocol = packet->protocol, .family = packet->family};
}

/* RFC 1191, 4; RFC 4443, 3.2: with as much of the packet as its sender looks at. */
void ask_smaller(const struct balance *balance, const struct too_big *packet)
{
    const struct tuple answer = answer_to(&packet->packet);
    const bool ipv6 = answer.family == 6;
    size_t header = ipv6 ? sizeof(struct ip6_hdr) : sizeof(struct iphdr), size = 8 + header + 8;
    uint8_t message[MESSAGE_MAX] = {ipv6 ? ICMP6_PACKET_TOO_BIG : ICMP_DEST_UNREACH, ipv6 ? 0 : ICMP_FRAG_NEEDED};
    big_endian_put(message + 4, packet->mtu, 4);
    (void)make_header(&packet->packet, (uint8_t)packet->packet.protocol, packet->size - ETH_HLEN - header, message + 8);
    memcpy(message + 8 + header, &packet->packet.source_port, 2);
    memcpy(message + 8 + header + 2, &packet->packet.target_port, 2);
    memcpy(message + 8 + header + 4, &packet->sequence, 4);
    uint16_t sum = ipv6 ? htons(checksum_with_addresses((const uint8_t *)answer.source, (const uint8_t *)answer.target, IPPROTO_ICMPV6, message, size))
                        : htons(checksum_of(message, size));
    memcpy(message + 2, &sum, sizeof sum);
    if (balance->ask_fd >= 0) {
        say(balance, &answer, packet->from, ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP, message, size);
    }
}

/* From the VIP to the client, wherever that is. */
static void say_to_client(const struct balance *balance, const struct tuple *key, const struct flow_value *flow, struct segment *segment)
{
    const struct tuple answer = answer_to(key);
    const struct fence_key vip = tuple_vip(key);
    const struct addr client = endpoint_of(key->source, 0, key->family).addr;
    struct place place = {0};
    uint32_t ifindex = flow->ifindex ? flow->ifindex : client_ifindex(balance, &client);
    if (!ifindex && bpf_map_lookup_elem(MAP_FD(balance, places), &vip, &place) == 0) {
        ifindex = place.ifindex;
    }
    if (ifindex) {
        say_segment(balance, &answer, ifindex, segment);
    }
}

/* Who has agreed on timestamps may drop a segment without. */
static void ask(const struct balance *balance, const struct tuple *key, const struct flow_value *flow)
{
    bool stamped = flow->stamp || flow->echo;
    struct segment question = {
        .tcp = {.seq = htonl(ntohl(flow->acknowledged) - 1), .ack_seq = flow->sequence, .ack = 1, .window = UINT16_MAX,
                .doff = stamped ? sizeof question / 4 : sizeof question.tcp / 4},
        .stamp = {htonl(TCP_STAMP_OPTION), htonl(ntohl(flow->echo) + STAMP_LATER), flow->stamp},
    };
    say_to_client(balance, key, flow, &question);
}

void ask_reset(const struct balance *balance, const struct tuple *key, const struct flow_value *flow)
{
    struct segment to_client = {.tcp = {.seq = flow->acknowledged, .rst = 1, .doff = sizeof to_client.tcp / 4}};
    struct segment to_backend = {.tcp = {.seq = flow->sequence, .rst = 1, .doff = sizeof to_backend.tcp / 4}};
    if (key->protocol == IPPROTO_TCP && balance->ask_fd >= 0) {
        say_segment(balance, key, 0, &to_backend);
        say_to_client(balance, key, flow, &to_client);
    }
}

static void list(struct asking *asking, const struct tuple *key, const struct flow_value *flow)
{
    if (asking->ret->n < BALANCE_SILENT_MAX) {
        struct flow_copy *ended = &asking->ret->flows[asking->ret->n++];
        copy_make(key, flow, ended);
        ended->ended = true;
    }
}

/* When a client has been silent for long enough to be asked. */
static uint32_t patience_s(const struct flow_value *flow, enum ask_why why)
{
    return why == ASK_ENDS ? 0 : why == ASK_DRAINS ? SILENT_DRAINS_S : flow->kind == FLOW_LINK ? SILENT_S : UINT32_MAX;
}

void ask_client(struct asking *asking, const struct tuple *key, const struct flow_value *flow, enum ask_why why)
{
    uint32_t idle_s = asking->now_s > flow->seen_s ? asking->now_s - flow->seen_s : 0;
    int fd = MAP_FD(asking->balance, flows);
    bool unanswered = flow->answer_flags / FLOW_ASKED >= (why == ASK_ENDS ? QUESTIONS_END_MAX : QUESTIONS_MAX);
    struct flow_value now;
    if (!asking->ret || key->protocol != IPPROTO_TCP || !(flow->flags & FLOW_ANSWERED) || idle_s < patience_s(flow, why) || asking->balance->ask_fd < 0) {
        return;
    }
    if (flow->flags & FLOW_OVER || (unanswered && why != ASK_ENDS)) {
        if (flow->acknowledged) {
            list(asking, key, flow);
        }
        return;
    }
    if (asking->asked == EACH_WALK_MAX || bpf_map_lookup_elem(fd, key, &now) != 0 || now.seen_s != flow->seen_s) {
        return; /* it has spoken since */
    }
    now.answer_flags += FLOW_ASKED;
    now.flags |= unanswered ? FLOW_OVER : 0; /* its backend is told by the numbers that there are */
    if (bpf_map_update_elem(fd, key, &now, BPF_EXIST) == 0 && !unanswered) { /* before the answer, which takes that away */
        ask(asking->balance, key, &now);
        asking->asked++;
    }
}
