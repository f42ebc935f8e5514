#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/watch.h"

/* Two AF_PACKET sockets for each interface, bound to it: for ARP and for IPv6. Their filters pass only what is about VIPs
 * (watch_filter.h). One for all protocols would be in the way of every packet, also of those that services send on. The kernel fence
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

#include "base/log.h"
#include "io/net/device.h"
#include "io/net/watch_filter.h"
#include "io/process/worker.h"
#include "wire/arp_nd.h"

#define FRAMES_PER_TURN 64 /* of one interface */
/* So many useless requests of one group within STORM_WINDOW_MS are a storm. The filter then drops the group for up to MUTE_MS. */
constexpr uint8_t STORM_REQUESTS = 8;
constexpr uint64_t STORM_WINDOW_MS = 1000;
constexpr uint64_t MUTE_MS = 10000;
#define BOUND_LINKS_MAX 16
#define FRAME_SIZE 2048    /* the rest of a longer one is of no interest */
#define RECEIVE_BUFFER (256 * 1024)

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
    uint8_t n_useless[WATCH_GROUPS_N]; /* requests since then */
    uint32_t muted_groups;
};

struct watch
{
    struct handles handles;
    uv_timer_t unmute_timer;
    struct watch_filter filter;
    bool routers; /* VRRP is listened for */
    struct watch_ops ops;
    void *ud;
    uint64_t frames;
    struct port *ports;
    struct worker *worker;
    int n_links;
    struct watched_link links[LINKS_MAX];
};

/* ---- storms ---- */

static void set_muted_groups(struct port *port, uint32_t groups)
{
    if (groups == port->muted_groups) {
        return;
    }
    port->muted_groups = groups;
    int err = watch_filter_attach(&port->watch->filter, port->fd, port->protocol, groups);
    if (err < 0) {
        log_write(LOG_WATCH, "dev=* error=\"%s\"", strerror(-err));
    }
}

static void on_unmute(uv_timer_t *timer)
{
    const struct watch *watch = timer->data;

    for (struct port *port = watch->ports; port; port = port->next) {
        set_muted_groups(port, 0);
    }
}

static void count_useless_request(struct port *port, const struct arp_nd *request)
{
    uv_timer_t *timer = &port->watch->unmute_timer;
    unsigned group = watch_filter_get_group(&request->sender, &request->target);

    if (uv_now(timer->loop) >= port->window_start_ms + STORM_WINDOW_MS) {
        port->window_start_ms = uv_now(timer->loop);
        memset(port->n_useless, 0, sizeof port->n_useless);
    }
    if (++port->n_useless[group] < STORM_REQUESTS) {
        return;
    }
    set_muted_groups(port, port->muted_groups | UINT32_C(1) << group);
    if (!uv_is_active((uv_handle_t *)timer)) {
        uv_timer_start(timer, on_unmute, MUTE_MS, 0);
    }
}

/* ---- frames ---- */

static bool is_vrrp_frame(uint16_t ethertype, const uint8_t *frame, size_t size)
{
    if (ethertype == ETH_P_ARP) {
        return false;
    }
    if (size <= WATCH_IPV4_PROTOCOL_OFFSET) { /* This is the greater of the two offsets. */
        return false;
    }
    size_t protocol_offset = ethertype == ETH_P_IP ? WATCH_IPV4_PROTOCOL_OFFSET : WATCH_IPV6_PROTOCOL_OFFSET;
    return frame[protocol_offset] == WATCH_PROTOCOL_VRRP;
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
    if (seeks && !uv_is_closing((uv_handle_t *)&port->poll) && !watch->ops.sought(watch->ud, &message.target, &message.sender, message.mac, dev)) {
        count_useless_request(port, &message);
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
    int err = watch_filter_attach(&watch->filter, fd, protocol, 0);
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
    handles_add_timer(watch, &watch->unmute_timer);
    watch->filter = watch_filter_match_all();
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

int watch_set_addresses(struct watch *watch, const struct addr *addrs, size_t n, const struct addr *gateway)
{
    struct watch_filter filter;
    int first_err = watch_filter_match(addrs, n, gateway, &filter);

    if (first_err < 0 || memcmp(&filter, &watch->filter, sizeof filter) == 0) {
        return first_err;
    }
    watch->filter = filter;
    for (const struct port *port = watch->ports; port; port = port->next) {
        int err = watch_filter_attach(&filter, port->fd, port->protocol, port->muted_groups);
        first_err = first_err != 0 ? first_err : err;
    }
    return first_err;
}

uint64_t watch_frames(const struct watch *watch)
{
    return watch->frames;
}
