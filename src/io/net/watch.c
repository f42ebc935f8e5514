#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"
#include "io/net/watch.h"

/* Two AF_PACKET sockets for each interface, bound to it: for ARP, with a filter for what is about VIPs, as each ARP request that anybody broadcasts
 * would wake the loop; and for IPv6, of which neighbour solicitations and advertisements alone pass. One for all protocols would be in the way of every packet, also of those that services send on. The kernel fence
 * passes all claims, and probes as long as the lease runs.
 *
 * A host with more than BOUND_LINKS_MAX watched interfaces uses one unbound socket for each protocol instead. With hundreds of sockets, each new VIP
 * would stall the loop while their filters are compiled, and the process would take seconds to exit.
 *
 * Failure modes: the interface is removed: its socket reports ENETDOWN and then nothing; it is closed by the next
 * watch_set_links, which compares the index. More frames than are read: the kernel drops them, and what is
 * missed is repeated by whoever announces.
 *
 * Closing such a socket waits until no processor is in the kernel's network code, and one may be there with a process that does not get it back.
 * So a worker closes them. */

#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <net/if_arp.h>

#include "base/log.h"
#include "io/net/device.h"
#include "io/process/worker.h"
#include "wire/arp_nd.h"

#define FRAMES_PER_TURN 64 /* of one interface */
/* After so many requests within FLOOD_WINDOW_MS, a socket is read only every FLOOD_PAUSE_MS. Its buffer holds what comes meanwhile. */
#define FLOOD_REQUESTS 32
#define FLOOD_WINDOW_MS 32
#define FLOOD_PAUSE_MS 3
#define BOUND_LINKS_MAX 16
#define FRAME_SIZE 2048    /* the rest of a longer one is of no interest */
#define RECEIVE_BUFFER (256 * 1024)
#define RANGES_MAX 64 /* of addresses that the filter takes: the kernel has little room for it (net.core.optmem_max) */

#define VRRP 112 /* CARP has the same number */
#define IPV4_PROTOCOL 23 /* where a frame has it */
#define IPV6_PROTOCOL 20

static const uint16_t PROTOCOLS[] = {ETH_P_ARP, ETH_P_IPV6, ETH_P_IP}; /* the last one is for VRRP alone */

#define ANY_IFINDEX 0

struct watched_link
{
    int ifindex;
    char name[DEV_SIZE];
};

struct port
{
    struct port *next;
    struct lasting_poll poll;
    struct job closing;
    struct watch *watch; /* which it holds */
    int fd, ifindex; /* The index is ANY_IFINDEX for an unbound socket. */
    uint16_t protocol;
    uint64_t window_start_ms;
    unsigned n_requests; /* the requests for a hardware address since then */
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
    struct handles handles;
    uv_timer_t resume_timer;
    struct ranges ranges;
    bool routers; /* VRRP is listened for */
    struct watch_ops ops;
    void *ud;
    uint64_t frames;
    struct port *ports;
    struct worker *worker;
    int n_links;
    struct watched_link links[LINKS_MAX];
};

/* ---- the kernel's filter ---- */

#define RANGE_STEPS 3
#define FILTER_MAX (32 + 2 * RANGES_MAX * RANGE_STEPS)
static_assert(FILTER_MAX <= BPF_MAXINSNS, "the kernel takes it");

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
    return socket_filter(fd, filter.steps, filter.n);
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
    FOR_FIRST(number, numbers, n) {
        if (ret->n > 0 && *number - ret->of[ret->n - 1].last <= gap) {
            ret->of[ret->n - 1].last = *number;
        } else if (ret->n == RANGES_MAX) {
            return false;
        } else {
            ret->of[ret->n++] = (struct range){.first = *number, .last = *number};
        }
    }
    return true;
}

/* ---- frames ---- */

static bool is_vrrp_frame(uint16_t ethertype, const uint8_t *frame, size_t size)
{
    if (ethertype == ETH_P_ARP) {
        return false;
    }
    if (size <= IPV4_PROTOCOL) { /* This is the greater of the two offsets. */
        return false;
    }
    size_t protocol_offset = ethertype == ETH_P_IP ? IPV4_PROTOCOL : IPV6_PROTOCOL;
    return frame[protocol_offset] == VRRP;
}

static void take_frame(struct port *port, const char *dev, const uint8_t *frame, size_t size)
{
    struct watch *watch = port->watch;
    struct arp_nd message;
    struct addr claimed;

    watch->frames++;
    if (is_vrrp_frame(port->protocol, frame, size)) {
        watch->ops.router(watch->ud, frame + ETH_ALEN);
        return;
    }
    if (arp_nd_parse(frame, size, &message) != 0 || message.vlan != 0) {
        return;
    }
    bool claims = arp_nd_claim(&message, &claimed);
    bool probes = false;
    if (!claims) {
        probes = arp_nd_probes(&message, &claimed);
    }
    if ((claims || probes) && !watch->ops.own(watch->ud, message.mac)) {
        watch->ops.foreign(watch->ud, &claimed, &message, dev, probes);
    }
    if (watch->ops.message != NULL && !uv_is_closing((uv_handle_t *)&port->poll)) {
        watch->ops.message(watch->ud, &message, dev);
    }
    bool is_request = message.kind == ARP_ND_ARP_REQUEST || message.kind == ARP_ND_SOLICITATION;
    bool seeks = claims && is_request && !addr_equal(&message.target, &message.sender);
    port->n_requests += seeks;
    if (seeks && !uv_is_closing((uv_handle_t *)&port->poll)) {
        watch->ops.sought(watch->ud, &message.target, &message.sender, message.mac, dev);
    }
}

/* ---- sockets ---- */

static void close_socket(void *ud)
{
    fd_close(&((struct port *)ud)->fd);
}

static void forget(void *port)
{
    handles_release_ref(((struct port *)port)->watch);
    free(port);
}

static void on_closed(uv_handle_t *handle)
{
    struct port *port = handle->data;

    port->closing = (struct job){.work = close_socket, .data = port, .done = forget, .ud = port};
    worker_queue(port->watch->worker, &port->closing);
}

static void on_readable(uv_poll_t *poll, int status, int events);

static void on_resume(uv_timer_t *timer)
{
    const struct watch *watch = timer->data;

    for (struct port *port = watch->ports; port; port = port->next) {
        if (!uv_is_active((uv_handle_t *)&port->poll) && handles_start_lasting_poll(&port->poll, on_readable) < 0) {
            abort(); /* Starting fails only if another handle polls the same descriptor. */
        }
    }
}

/* Call this function when the port has no more frames. */
static void pause_if_flooded(struct port *port)
{
    struct watch *watch = port->watch;
    uint64_t now_ms = uv_now(watch->handles.loop);

    if (now_ms >= port->window_start_ms + FLOOD_WINDOW_MS) {
        port->window_start_ms = now_ms;
        port->n_requests = port->n_requests >= 2 * FLOOD_REQUESTS ? FLOOD_REQUESTS : 0;
    }
    if (port->n_requests <= FLOOD_REQUESTS) {
        return;
    }
    uv_poll_stop(&port->poll.handle);
    if (!uv_is_active((uv_handle_t *)&watch->resume_timer)) {
        uv_timer_start(&watch->resume_timer, on_resume, FLOOD_PAUSE_MS, 0);
    }
}

/* An interface may be watched under several names, and a callback may replace the list. */
static void take_frame_for_each_name(struct port *port, int ifindex, const uint8_t *frame, size_t size)
{
    for (int i = 0; i < port->watch->n_links && !uv_is_closing((uv_handle_t *)&port->poll); i++) {
        const struct watched_link link = port->watch->links[i];

        if (link.ifindex == ifindex) {
            take_frame(port, link.name, frame, size);
        }
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct port *port = poll->data;
    uint8_t frame[FRAME_SIZE];

    for (int i = 0; i < FRAMES_PER_TURN && !uv_is_closing((uv_handle_t *)poll); i++) {
        struct sockaddr_ll from = {0};
        ssize_t size = recvfrom(port->fd, frame, sizeof frame, 0, (struct sockaddr *)&from, &(socklen_t){sizeof from});
        if (size >= 0) {
            take_frame_for_each_name(port, port->ifindex != ANY_IFINDEX ? port->ifindex : from.sll_ifindex, frame, (size_t)size);
        } else if (errno == EAGAIN) {
            pause_if_flooded(port);
            break;
        } /* else ENETDOWN, once: the interface went down or away */
    }
}

/* Its socket has never received a frame from elsewhere: protocol 0 until filter and interface are set. */
static int open_port(struct watch *watch, int ifindex, uint16_t protocol)
{
    const struct sockaddr_ll at = {.sll_family = AF_PACKET, .sll_protocol = htons(protocol), .sll_ifindex = ifindex};
    AUTO_CLOSE int fd = socket_open(AF_PACKET, SOCK_RAW, 0);

    if (fd < 0) {
        return fd;
    }
    int err = set_filter(fd, protocol, &watch->ranges);
    if (err < 0) {
        return err;
    }
    (void)!socket_set(fd, SOL_SOCKET, SO_RCVBUF, RECEIVE_BUFFER);
    err = socket_set(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, 1);
    if (err < 0) {
        return err;
    }
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) < 0) {
        return -errno;
    }
    struct port *port = malloc(sizeof *port);
    if (!port) {
        return -ENOMEM;
    }
    *port = (struct port){.next = watch->ports, .watch = watch, .fd = fd, .ifindex = ifindex, .protocol = protocol, .poll.handle.data = port};
    err = uv_poll_init(watch->handles.loop, &port->poll.handle, fd);
    if (err < 0) {
        free(port);
        return err;
    }
    fd = -1;
    watch->ports = port;
    handles_add_ref(watch);
    return handles_start_lasting_poll(&port->poll, on_readable);
}

static int get_bound_ifindex(const struct watch *watch, const struct watched_link *link)
{
    return watch->n_links > BOUND_LINKS_MAX ? ANY_IFINDEX : link->ifindex;
}

static bool is_port_wanted(const struct watch *watch, int ifindex, uint16_t protocol)
{
    FOR_FIRST(link, watch->links, watch->n_links) {
        if (get_bound_ifindex(watch, link) == ifindex) {
            return protocol != ETH_P_IP || watch->routers;
        }
    }
    return false;
}

static void close_unwanted_ports(struct watch *watch)
{
    for (struct port **at = &watch->ports; *at;) {
        struct port *port = *at;
        if (is_port_wanted(watch, port->ifindex, port->protocol)) {
            at = &port->next;
        } else {
            *at = port->next;
            uv_close((uv_handle_t *)&port->poll, on_closed);
        }
    }
}

/* Returns 0 or a negative errno. */
static int open_port_if_missing(struct watch *watch, const struct watched_link *link, uint16_t protocol)
{
    int ifindex = get_bound_ifindex(watch, link);

    for (const struct port *port = watch->ports; port; port = port->next) {
        if (port->protocol == protocol && port->ifindex == ifindex) {
            return 0;
        }
    }
    int err = is_port_wanted(watch, ifindex, protocol) ? open_port(watch, ifindex, protocol) : 0;
    if (err) {
        log_write(LOG_WATCH, "dev=%s error=\"%s\"", link->name, strerror(-err));
    }
    return err;
}

/* ---- what is called from outside ---- */

int watch_init(struct watch **ret, uv_loop_t *loop, struct worker *worker, const struct watch_ops *ops, void *ud)
{
    struct watch *watch = HANDLES_NEW(struct watch, loop, NULL);

    if (!watch) {
        return -ENOMEM;
    }
    handles_add_timer(watch, &watch->resume_timer);
    watch->ranges.all = true;
    watch->ops = *ops;
    watch->ud = ud;
    watch->worker = worker;
    *ret = watch;
    return 0;
}

void watch_close(struct watch *watch)
{
    if (watch) {
        watch->n_links = 0;
        close_unwanted_ports(watch);
        handles_close(watch);
    }
}

int watch_set_links(struct watch *watch, const char (*names)[DEV_SIZE], int n)
{
    int first_err = 0;
    AUTO_CLOSE int fd = socket_open(AF_INET, SOCK_DGRAM, 0); /* closing one of AF_PACKET waits for all processors, 100 ms and more on busy ones */

    if (fd < 0) {
        return fd;
    }
    if (n < 0 || n > LINKS_MAX) {
        return -EINVAL;
    }
    watch->n_links = 0;
    for (int i = 0; i < n; i++) {
        struct device_address device;
        if (device_query_address(fd, names[i], &device) == 0 && device.ethernet) {
            struct watched_link *link = &watch->links[watch->n_links++];
            link->ifindex = device.ifindex;
            TEXT_COPY(link->name, names[i]);
        }
    }
    FOR_FIRST(link, watch->links, watch->n_links) {
        FOR_ALL(protocol, PROTOCOLS) {
            int err = open_port_if_missing(watch, link, *protocol);
            first_err = first_err != 0 ? first_err : err;
        }
    }
    close_unwanted_ports(watch);
    return first_err;
}

bool watch_set_routers(struct watch *watch, bool on)
{
    bool differs = watch->routers != on;
    watch->routers = on;
    return differs;
}

int watch_set_addresses(struct watch *watch, const struct addr *addrs, size_t n)
{
    AUTO_FREE uint32_t *numbers = HEAP_NEW(uint32_t, n);
    struct ranges ranges = {0};
    size_t n4 = 0;
    int first = 0;

    if (!numbers) {
        return -ENOMEM;
    }
    FOR_FIRST(addr, addrs, n) {
        if (addr->family == 4) {
            numbers[n4++] = (uint32_t)big_endian_get(addr->bytes, 4);
        }
    }
    qsort(numbers, n4, sizeof *numbers, by_number);
    for (uint32_t gap = 1; !make_ranges(numbers, n4, gap, &ranges);) {
        gap *= 2;
    }
    if (memcmp(&ranges, &watch->ranges, sizeof ranges) == 0) {
        return 0;
    }
    watch->ranges = ranges;
    for (const struct port *port = watch->ports; port; port = port->next) {
        int err = set_filter(port->fd, port->protocol, &ranges);
        if (err && socket_set(port->fd, SOL_SOCKET, SO_DETACH_FILTER, 0) == 0) { /* too many VIPs are better than too few */
            err = set_filter(port->fd, port->protocol, &ranges);
        }
        if (first == 0) {
            first = err;
        }
    }
    return first;
}

uint64_t watch_frames(const struct watch *watch)
{
    return watch->frames;
}
