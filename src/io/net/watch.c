#include "io/net/watch.h"

/* Two AF_PACKET sockets for each interface, bound to it: for ARP, with a filter for what is about VIPs, as each ARP request that anybody broadcasts
 * would wake the loop; and for IPv6, of which neighbour solicitations and advertisements alone pass. One for all protocols would be in the way of every packet, also of those that services send on. The kernel fence
 * passes all claims, and probes as long as the lease runs.
 *
 * Failure modes: the interface is removed: its socket reports ENETDOWN and then nothing; it is closed by the next
 * watch_set_links, which compares the index. More frames than are read: the kernel drops and counts them, and what is
 * missed is repeated by whoever announces.
 *
 * Closing such a socket waits until no processor is in the kernel's network code, and one may be there with a process that does not get it back.
 * So a thread closes them. */

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "io/net/device.h"
#include "io/process/worker.h"
#include "wire/arp_nd.h"

#define FRAMES_PER_TURN 64 /* of one interface */
#define FRAME_SIZE 2048    /* the rest of a longer one is of no interest */
#define RECEIVE_BUFFER (256 * 1024)
#define RANGES_MAX 64 /* of addresses that the filter takes: the kernel has little room for it (net.core.optmem_max) */

#ifndef PACKET_IGNORE_OUTGOING
#define PACKET_IGNORE_OUTGOING 23
#endif

#define VRRP 112 /* CARP has the same number */
#define IPV4_PROTOCOL 23 /* where a frame has it */
#define IPV6_PROTOCOL 20

static const uint16_t PROTOCOLS[] = {ETH_P_ARP, ETH_P_IPV6, ETH_P_IP};
#define PROTOCOLS_N 3 /* the last one is for VRRP alone */
#define PORTS_MAX (PROTOCOLS_N * LINKS_MAX)

struct port
{
    struct port *next;
    uv_poll_t poll;
    struct watch *watch;
    int fd;
    int ifindex;
    uint16_t protocol;
    char name[DEV_SIZE];
    bool wanted;
};

struct ranges /* of IPv4 addresses */
{
    bool all;
    unsigned n;
    struct range
    {
        uint32_t first, last;
    } of[RANGES_MAX];
};

struct watch
{
    struct ranges ranges;
    bool routers; /* VRRP is listened for */
    uv_loop_t *loop;
    struct watch_ops ops;
    void *ud;
    struct watch_stats stats;
    struct port *ports[PORTS_MAX];
    struct worker *closer;
    struct port *closing, *closed; /* with the closer; and those that wait for it */
    int open; /* ports that are not closed yet, those out of `ports` included; and one until watch_close() */
    uint8_t frame[FRAME_SIZE];
};

/* ---- the kernel's filter ---- */

#define RANGE_STEPS 3
#define FILTER_MAX (32 + 2 * RANGES_MAX * RANGE_STEPS)
_Static_assert(FILTER_MAX <= BPF_MAXINSNS, "the kernel takes it");

struct filter
{
    struct sock_filter steps[FILTER_MAX];
    unsigned short n;
};

static void step(struct filter *filter, uint16_t code, uint32_t k, uint8_t yes, uint8_t no)
{
    filter->steps[filter->n++] = (struct sock_filter){.code = code, .jt = yes, .jf = no, .k = k};
}

/* Takes the frame if the four bytes at that place are one of the addresses. */
static void take_addresses(struct filter *filter, uint32_t at, const struct ranges *ranges)
{
    step(filter, BPF_LD | BPF_W | BPF_ABS, at, 0, 0);
    for (unsigned i = 0; i < ranges->n; i++) {
        step(filter, BPF_JMP | BPF_JGE | BPF_K, ranges->of[i].first, 0, 2);
        step(filter, BPF_JMP | BPF_JGT | BPF_K, ranges->of[i].last, 1, 0);
        step(filter, BPF_RET | BPF_K, FRAME_SIZE, 0, 0);
    }
}

/* In classic BPF, for a socket of that protocol. Frames of a VLAN without an interface here are taken for another host's, and are none of this network.
 * Then ARP, by its addresses, or if it answers this host; ICMPv6 of type 135 or 136 directly behind IPv6; and VRRP. */
static void make_filter(struct filter *filter, uint16_t protocol, const struct ranges *ranges)
{
    filter->n = 0;
    step(filter, BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE), 0, 0);
    step(filter, BPF_ST, 0, 0, 0); /* for later: M[0] */
    step(filter, BPF_JMP | BPF_JEQ | BPF_K, PACKET_OTHERHOST, 0, 1);
    step(filter, BPF_RET | BPF_K, 0, 0, 0);
    if (protocol == ETH_P_ARP && !ranges->all) {
        step(filter, BPF_LD | BPF_H | BPF_ABS, 20, 0, 0); /* the operation */
        step(filter, BPF_JMP | BPF_JEQ | BPF_K, ARPOP_REPLY, 0, 3);
        step(filter, BPF_LD | BPF_MEM, 0, 0, 0);
        step(filter, BPF_JMP | BPF_JEQ | BPF_K, PACKET_HOST, 0, 1);
        step(filter, BPF_RET | BPF_K, FRAME_SIZE, 0, 0);
        take_addresses(filter, 28, ranges); /* the sender's */
        take_addresses(filter, 38, ranges); /* the target's */
        step(filter, BPF_RET | BPF_K, 0, 0, 0);
    } else if (protocol != ETH_P_ARP) {
        step(filter, BPF_LD | BPF_B | BPF_ABS, protocol == ETH_P_IP ? IPV4_PROTOCOL : IPV6_PROTOCOL, 0, 0);
        step(filter, BPF_JMP | BPF_JEQ | BPF_K, VRRP, 4, 0);
        step(filter, BPF_JMP | BPF_JEQ | BPF_K, protocol == ETH_P_IP ? VRRP : IPPROTO_ICMPV6, 0, 4);
        step(filter, BPF_LD | BPF_B | BPF_ABS, 54, 0, 0);
        step(filter, BPF_JMP | BPF_JEQ | BPF_K, 135, 1, 0);
        step(filter, BPF_JMP | BPF_JEQ | BPF_K, 136, 0, 1);
        step(filter, BPF_RET | BPF_K, FRAME_SIZE, 0, 0);
        step(filter, BPF_RET | BPF_K, 0, 0, 0);
    }
    step(filter, BPF_RET | BPF_K, FRAME_SIZE, 0, 0);
}

static int set_filter(int fd, uint16_t protocol, const struct ranges *ranges)
{
    struct filter filter;
    make_filter(&filter, protocol, ranges);
    struct sock_fprog program = {.len = filter.n, .filter = filter.steps};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0 ? -errno : 0;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Addresses that are no further apart than `gap` become one range. False: there are too many. */
static bool make_ranges(const uint32_t *numbers, size_t n, uint32_t gap, struct ranges *ret)
{
    ret->n = 0;
    for (size_t i = 0; i < n; i++) {
        if (ret->n > 0 && numbers[i] - ret->of[ret->n - 1].last <= gap) {
            ret->of[ret->n - 1].last = numbers[i];
        } else if (ret->n == RANGES_MAX) {
            return false;
        } else {
            ret->of[ret->n++] = (struct range){.first = numbers[i], .last = numbers[i]};
        }
    }
    return true;
}

/* ---- frames ---- */

static void take_frame(struct port *port, size_t size)
{
    struct watch *watch = port->watch;
    struct arp_nd message;
    struct addr claimed;
    watch->stats.frames++;
    if (size > IPV4_PROTOCOL && watch->frame[port->protocol == ETH_P_IP ? IPV4_PROTOCOL : IPV6_PROTOCOL] == VRRP && port->protocol != ETH_P_ARP) {
        watch->ops.router(watch->ud, watch->frame + ETH_ALEN);
        return;
    }
    int err = arp_nd_parse(watch->frame, size, &message);
    if (err < 0) {
        watch->stats.malformed++;
        return;
    }
    bool claims = err == 0 && message.vlan == 0 && arp_nd_claim(&message, &claimed);
    bool probes = err == 0 && message.vlan == 0 && !claims && arp_nd_probes(&message, &claimed);
    if ((claims || probes) && !watch->ops.own(watch->ud, message.mac)) {
        watch->ops.foreign(watch->ud, &claimed, message.mac, port->name, probes);
    }
    bool seeks = claims && (message.kind == ARP_ND_ARP_REQUEST || message.kind == ARP_ND_SOLICITATION) && !addr_equal(&message.target, &message.sender);
    if (seeks && !uv_is_closing((uv_handle_t *)&port->poll)) {
        watch->ops.sought(watch->ud, &message.target, &message.sender, message.mac);
    }
}

/* ---- sockets ---- */

static void one_closed(struct watch *watch)
{
    if (--watch->open == 0) {
        worker_stop(watch->closer);
        free(watch);
    }
}

static void close_sockets(void *ud)
{
    const struct watch *watch = ud;
    for (const struct port *port = watch->closing; port != NULL; port = port->next) {
        close(port->fd);
    }
}

static void sockets_closed(void *ud);

static void close_next(struct watch *watch)
{
    if (watch->closing == NULL && watch->closed != NULL) {
        watch->closing = watch->closed;
        watch->closed = NULL;
        worker_run(watch->closer, close_sockets, sockets_closed, watch);
    }
}

static void sockets_closed(void *ud)
{
    struct watch *watch = ud;
    struct port *port = watch->closing;
    watch->closing = NULL;
    close_next(watch);
    while (port != NULL) {
        struct port *next = port->next;
        free(port);
        one_closed(watch);
        port = next;
    }
}

static void port_closed(uv_handle_t *handle)
{
    struct port *port = handle->data;
    port->next = port->watch->closed;
    port->watch->closed = port;
    close_next(port->watch);
}

static void add_lost(struct watch *watch, const struct port *port)
{
    struct tpacket_stats stats;
    socklen_t size = sizeof(stats);
    if (getsockopt(port->fd, SOL_PACKET, PACKET_STATISTICS, &stats, &size) == 0) {
        watch->stats.lost += stats.tp_drops; /* the kernel's counter starts anew with each reading */
    }
}

static void port_close(struct watch *watch, int slot)
{
    struct port *port = watch->ports[slot];
    add_lost(watch, port);
    watch->ports[slot] = NULL;
    uv_close((uv_handle_t *)&port->poll, port_closed);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct port *port = poll->data;
    struct watch *watch = port->watch;
    for (int i = 0; i < FRAMES_PER_TURN && !uv_is_closing((uv_handle_t *)poll); i++) {
        ssize_t size = recv(port->fd, watch->frame, sizeof(watch->frame), 0);
        if (size >= 0) {
            take_frame(port, (size_t)size);
        } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
            break;
        } /* else ENETDOWN, once: the interface went down or away */
    }
    if (status < 0 && !uv_is_closing((uv_handle_t *)poll)) {
        (void)uv_poll_start(poll, UV_READABLE, on_readable); /* libuv stops a handle whose socket had an error */
    }
}

/* Opens a socket that has never received a frame from elsewhere: protocol 0 until filter and interface are set. */
static int open_socket(int ifindex, uint16_t protocol, const struct ranges *ranges, int *ret)
{
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1, size = RECEIVE_BUFFER;
    if (fd < 0) {
        return -errno;
    }
    struct sockaddr_ll at = {.sll_family = AF_PACKET, .sll_protocol = htons(protocol), .sll_ifindex = ifindex};
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
    int err = set_filter(fd, protocol, ranges);
    if (err == 0 && (setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) < 0 || bind(fd, (struct sockaddr *)&at, sizeof(at)) < 0)) {
        err = -errno;
    }
    if (err < 0) {
        close(fd);
        return err;
    }
    *ret = fd;
    return 0;
}

static int port_open(struct watch *watch, int slot, const char *name, int ifindex, uint16_t protocol)
{
    struct port *port = calloc(1, sizeof(*port));
    if (port == NULL) {
        return -ENOMEM;
    }
    int err = open_socket(ifindex, protocol, &watch->ranges, &port->fd);
    if (err < 0) {
        free(port);
        return err;
    }
    err = uv_poll_init(watch->loop, &port->poll, port->fd);
    if (err < 0) {
        close(port->fd);
        free(port);
        return err;
    }
    port->poll.data = port;
    port->watch = watch;
    port->ifindex = ifindex;
    port->protocol = protocol;
    port->wanted = true;
    snprintf(port->name, sizeof(port->name), "%s", name);
    watch->ports[slot] = port;
    watch->open++;
    err = uv_poll_start(&port->poll, UV_READABLE, on_readable);
    if (err < 0) {
        port_close(watch, slot);
    }
    return err;
}

/* ---- what is called from outside ---- */

int watch_init(struct watch **ret, uv_loop_t *loop, const struct watch_ops *ops, void *ud)
{
    struct watch *watch = calloc(1, sizeof(*watch));
    if (watch == NULL) {
        return -ENOMEM;
    }
    int err = worker_start(&watch->closer, loop);
    if (err < 0) {
        free(watch);
        return err;
    }
    watch->ranges.all = true;
    watch->open = 1;
    watch->loop = loop;
    watch->ops = *ops;
    watch->ud = ud;
    *ret = watch;
    return 0;
}

void watch_close(struct watch *watch)
{
    if (watch == NULL) {
        return;
    }
    for (int slot = 0; slot < PORTS_MAX; slot++) {
        if (watch->ports[slot] != NULL) {
            port_close(watch, slot);
        }
    }
    one_closed(watch);
}

static struct port *port_of(const struct watch *watch, const char *name, int ifindex, uint16_t protocol)
{
    for (int slot = 0; slot < PORTS_MAX; slot++) {
        struct port *port = watch->ports[slot];
        if (port != NULL && port->ifindex == ifindex && port->protocol == protocol && strcmp(port->name, name) == 0) {
            return port;
        }
    }
    return NULL;
}

static int open_missing(struct watch *watch, const char *name, int ifindex, uint16_t protocol)
{
    if (ifindex == 0 || (protocol == ETH_P_IP && !watch->routers) || port_of(watch, name, ifindex, protocol) != NULL) {
        return 0;
    }
    int slot = 0;
    while (watch->ports[slot] != NULL) {
        slot++; /* there is a free one: those not wanted are closed, and at most PORTS_MAX are */
    }
    int err = port_open(watch, slot, name, ifindex, protocol);
    if (err < 0) {
        log_write(LOG_WATCH, "dev=%s error=\"%s\"", name, strerror(-err));
    }
    return err;
}

int watch_set_links(struct watch *watch, const char (*names)[DEV_SIZE], int n)
{
    if (n < 0 || n > LINKS_MAX) {
        return -EINVAL;
    }
    int indexes[LINKS_MAX] = {0}, first = 0;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0); /* closing one of AF_PACKET waits for all processors, 100 ms and more on busy ones */
    if (fd < 0) {
        return -errno;
    }
    for (int slot = 0; slot < PORTS_MAX; slot++) {
        if (watch->ports[slot] != NULL) {
            watch->ports[slot]->wanted = false;
        }
    }
    for (int i = 0; i < n; i++) {
        struct device_address device;
        indexes[i] = device_address(fd, names[i], &device) == 0 && device.ethernet ? device.ifindex : 0;
        for (int k = 0; k < PROTOCOLS_N; k++) {
            struct port *port = port_of(watch, names[i], indexes[i], PROTOCOLS[k]);
            if (port != NULL) {
                port->wanted = PROTOCOLS[k] != ETH_P_IP || watch->routers;
            }
        }
    }
    close(fd);
    for (int slot = 0; slot < PORTS_MAX; slot++) {
        if (watch->ports[slot] != NULL && !watch->ports[slot]->wanted) {
            port_close(watch, slot);
        }
    }
    for (int i = 0; i < n * PROTOCOLS_N; i++) {
        int err = open_missing(watch, names[i / PROTOCOLS_N], indexes[i / PROTOCOLS_N], PROTOCOLS[i % PROTOCOLS_N]);
        first = first != 0 ? first : err;
    }
    return first;
}

bool watch_set_routers(struct watch *watch, bool on)
{
    bool differs = watch->routers != on;
    watch->routers = on;
    return differs;
}

int watch_set_addresses(struct watch *watch, const struct addr *addrs, size_t n)
{
    uint32_t *numbers = malloc((n > 0 ? n : 1) * sizeof(*numbers)), gap = 1;
    size_t n4 = 0;
    if (numbers == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (addrs[i].family == 4) {
            uint32_t number;
            memcpy(&number, addrs[i].bytes, sizeof(number));
            numbers[n4++] = ntohl(number);
        }
    }
    qsort(numbers, n4, sizeof(*numbers), by_number);
    struct ranges ranges = {0};
    while (!make_ranges(numbers, n4, gap, &ranges)) {
        gap *= 2;
    }
    free(numbers);
    if (memcmp(&ranges, &watch->ranges, sizeof(ranges)) == 0) {
        return 0;
    }
    watch->ranges = ranges;
    int first = 0;
    for (int slot = 0; slot < PORTS_MAX; slot++) {
        const struct port *port = watch->ports[slot];
        int err = port == NULL ? 0 : set_filter(port->fd, port->protocol, &ranges), no = 0;
        if (err < 0 && setsockopt(port->fd, SOL_SOCKET, SO_DETACH_FILTER, &no, sizeof(no)) == 0) { /* too many VIPs are better than too few */
            err = set_filter(port->fd, port->protocol, &ranges);
        }
        first = first != 0 ? first : err;
    }
    return first;
}

void watch_stats(struct watch *watch, struct watch_stats *ret)
{
    for (int slot = 0; slot < PORTS_MAX; slot++) {
        if (watch->ports[slot] != NULL) {
            add_lost(watch, watch->ports[slot]);
        }
    }
    *ret = watch->stats;
}
