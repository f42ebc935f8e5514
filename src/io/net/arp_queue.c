/* Queues and sends the frames of ARP and neighbour discovery. See arp_queue.h. */

#include "io/net/arp_queue.h"

#include <stdlib.h>

#include "base/announcement_mark.h"
#include "base/heap.h"
#include "table/arp_limit.h"

constexpr int PORTS_MAX = 64;
constexpr int SEND_BUFFER_BYTES = 4 * 1024 * 1024;

/* One run gives each priority at most so many turns, because the loop has other work. */
constexpr unsigned TURNS_PER_RUN = 256;
/* Every host on the link takes in the repeats, and those of 10,000 VIPs at once would crowd out heartbeats.
 * So they go in batches, which are smaller while first announcements are being sent. */
constexpr unsigned REPEATS_PER_MS = 4;
constexpr unsigned REPEATS_BESIDE_FIRSTS_PER_MS = 1;
constexpr unsigned REPEAT_BATCH_MS = 8;
constexpr uint64_t FIRSTS_EXPECTED_MS = 100;

static const int SOCKET_MARKS[] = {[ARP_SOCKET_PROBES] = 0,
                                   [ARP_SOCKET_ANNOUNCEMENTS] = ANNOUNCEMENT_MARK,
                                   [ARP_SOCKET_REFERRALS] = REFERRAL_MARK};

RB_HEAD(ticket_tree, arp_ticket);

struct port
{
    int id;
    struct arp_meter meter;
    struct ticket_tree tickets[ARP_PRIORITIES_N]; /* Each is sorted by the due time, and then by arrival. */
};

struct arp_queue
{
    const uv_loop_t *loop;
    const struct arp_queue_ops *ops;
    void *ud;
    int fds[countof(SOCKET_MARKS)];
    struct arp_policy policy;
    enum arp_priority turn_priority; /* that of the running turn, or else ARP_URGENT */
    uint64_t n_arrivals;
    uint64_t timer_ms; /* UINT64_MAX if no run is requested, and 0 during a run */
    uint64_t repeats_from_ms;
    uint64_t firsts_until_ms;
    int n_ports;
    struct port ports[PORTS_MAX];
};

static int compare_tickets(const struct arp_ticket *a, const struct arp_ticket *b)
{
    if (a->due_ms != b->due_ms) {
        return a->due_ms < b->due_ms ? -1 : 1;
    }
    return (a->arrival > b->arrival) - (a->arrival < b->arrival);
}

RB_GENERATE_INTERNAL(ticket_tree, arp_ticket, node, compare_tickets, [[maybe_unused]] static)

struct arp_queue *arp_queue_new(const uv_loop_t *loop, const struct arp_queue_ops *ops, void *ud)
{
    struct arp_queue *queue = calloc(1, sizeof *queue);

    if (queue == nullptr) {
        return nullptr;
    }
    queue->loop = loop;
    queue->ops = ops;
    queue->ud = ud;
    queue->timer_ms = UINT64_MAX;
    FOR_ALL(fd, queue->fds) {
        *fd = -1;
    }
    return queue;
}

void arp_queue_free(struct arp_queue *queue)
{
    FOR_ALL(fd, queue->fds) {
        fd_close(fd);
    }
    free(queue);
}

struct arp_policy *arp_queue_get_policy(struct arp_queue *queue)
{
    return &queue->policy;
}

uint64_t arp_queue_get_now_ms(const struct arp_queue *queue)
{
    return uv_now(queue->loop);
}

/* ---------------------------------------------------------------- Ports */

/* If all records are taken, a new port shares that of the port which has been idle for longest. */
static struct port *find_port(struct arp_queue *queue, const char *dev)
{
    int id = queue->ops->find_port(queue->ud, dev);
    struct port *idlest = queue->ports;

    FOR_FIRST(port, queue->ports, queue->n_ports) {
        if (port->id == id) {
            return port;
        }
        if (port->meter.full_at_us < idlest->meter.full_at_us) {
            idlest = port;
        }
    }
    struct port *port = queue->n_ports < PORTS_MAX ? &queue->ports[queue->n_ports++] : idlest;
    port->id = id;
    return port;
}

/* ---------------------------------------------------------------- Turns */

static bool has_due_ticket(struct port *port, int n_priorities, uint64_t now_ms)
{
    FOR_FIRST(tickets, port->tickets, n_priorities) {
        if (!RB_EMPTY(tickets) && RB_MIN(ticket_tree, tickets)->due_ms <= now_ms) {
            return true;
        }
    }
    return false;
}

/* Returns when the port's first ticket of that priority gets its turn or is examined again, or UINT64_MAX. */
static uint64_t get_turn_ms(const struct arp_queue *queue, struct port *port, enum arp_priority priority)
{
    const struct arp_ticket *first = RB_MIN(ticket_tree, &port->tickets[priority]);
    uint64_t now_ms = uv_now(queue->loop);

    if (first == nullptr) {
        return UINT64_MAX;
    }
    uint64_t from_ms = MAX(first->due_ms, priority == ARP_REPEAT ? queue->repeats_from_ms : 0);
    if (from_ms > now_ms) {
        return from_ms;
    }
    const struct arp_candidate candidate = {
        .priority = priority, .due_ms = first->due_ms, .is_behind = has_due_ticket(port, priority, now_ms)};
    return arp_pacing_get_turn_ms(&port->meter, &queue->policy, &candidate, now_ms);
}

static void give_turn(struct arp_queue *queue, struct arp_ticket *ticket)
{
    enum arp_priority outer_priority = queue->turn_priority;

    arp_queue_cancel(queue, ticket);
    if (ticket->priority == ARP_FIRST) {
        queue->firsts_until_ms = uv_now(queue->loop) + FIRSTS_EXPECTED_MS;
    }
    queue->turn_priority = ticket->priority;
    if (ticket->take_turn != nullptr) {
        ticket->take_turn(ticket->ud, ticket->key);
    }
    queue->turn_priority = outer_priority;
}

/* The ports take turns. Returns the number of turns. */
static unsigned give_turns(struct arp_queue *queue, enum arp_priority priority, unsigned n_max)
{
    unsigned n_turns = 0;
    unsigned n_before;

    do {
        n_before = n_turns;
        FOR_FIRST(port, queue->ports, queue->n_ports) {
            if (get_turn_ms(queue, port, priority) <= uv_now(queue->loop)) {
                give_turn(queue, RB_MIN(ticket_tree, &port->tickets[priority]));
                n_turns++;
            }
        }
    } while (n_turns > n_before && n_turns < n_max);
    return n_turns;
}

static void request_run(struct arp_queue *queue, uint64_t at_ms)
{
    uint64_t now_ms = uv_now(queue->loop);

    if (at_ms < queue->timer_ms) {
        queue->timer_ms = at_ms;
        queue->ops->set_timer(queue->ud, at_ms - MIN(at_ms, now_ms));
    }
}

void arp_queue_run(struct arp_queue *queue)
{
    uint64_t now_ms = uv_now(queue->loop);
    uint64_t next_ms = UINT64_MAX;

    queue->timer_ms = 0;
    for (int priority = 0; priority < ARP_PRIORITIES_N; priority++) {
        if (priority != ARP_REPEAT) {
            give_turns(queue, priority, TURNS_PER_RUN);
            continue;
        }
        unsigned per_ms = now_ms < queue->firsts_until_ms ? REPEATS_BESIDE_FIRSTS_PER_MS : REPEATS_PER_MS;
        unsigned n_turns = give_turns(queue, priority, per_ms * REPEAT_BATCH_MS);
        queue->repeats_from_ms = MAX(queue->repeats_from_ms, now_ms + (n_turns + per_ms - 1) / per_ms);
    }
    FOR_FIRST(port, queue->ports, queue->n_ports) {
        for (int priority = 0; priority < ARP_PRIORITIES_N; priority++) {
            uint64_t turn_ms = get_turn_ms(queue, port, priority);
            next_ms = MIN(next_ms, turn_ms);
        }
    }
    queue->timer_ms = UINT64_MAX;
    /* libuv 1.44 would call a timer of 0 ms again before the loop does anything else. */
    request_run(queue, MAX(next_ms, uv_now(queue->loop) + 1));
}

/* ---------------------------------------------------------------- Tickets */

void arp_queue_cancel(struct arp_queue *queue, struct arp_ticket *ticket)
{
    if (ticket->is_queued) {
        RB_REMOVE(ticket_tree, &queue->ports[ticket->port].tickets[ticket->priority], ticket);
        ticket->is_queued = false;
    }
}

static struct port *insert_ticket(struct arp_queue *queue, struct arp_ticket *ticket, const char *dev,
                                  enum arp_priority priority, uint64_t due_ms)
{
    struct port *port = find_port(queue, dev);

    if (!ticket->is_queued) {
        ticket->arrival = ++queue->n_arrivals;
    }
    arp_queue_cancel(queue, ticket);
    /* Where repeats stay within the limit, no later frame has to wait for the end of their flood. */
    if (priority >= ARP_FOLLOW_UP && arp_limit_applies(queue->policy.rate, queue->policy.n_cluster_vips)) {
        priority = ARP_REPEAT;
    }
    ticket->is_queued = true;
    ticket->port = (uint8_t)(port - queue->ports);
    ticket->priority = (uint8_t)priority;
    ticket->due_ms = due_ms;
    RB_INSERT(ticket_tree, &port->tickets[priority], ticket);
    return port;
}

void arp_queue_schedule(struct arp_queue *queue, struct arp_ticket *ticket, const char *dev,
                        enum arp_priority priority, uint64_t due_ms)
{
    insert_ticket(queue, ticket, dev, priority, due_ms);
    request_run(queue, due_ms);
}

void arp_queue_submit(struct arp_queue *queue, struct arp_ticket *ticket, const char *dev,
                      enum arp_priority priority)
{
    uint64_t now_ms = uv_now(queue->loop);
    bool keeps_place = ticket->is_queued && ticket->priority == priority && ticket->due_ms < now_ms;
    struct port *port = insert_ticket(queue, ticket, dev, priority, keeps_place ? ticket->due_ms : now_ms);

    if (RB_MIN(ticket_tree, &port->tickets[ticket->priority]) == ticket &&
        get_turn_ms(queue, port, ticket->priority) <= now_ms) {
        give_turn(queue, ticket);
    } else {
        request_run(queue, now_ms);
    }
}

/* ---------------------------------------------------------------- Frames */

static int open_socket(struct arp_queue *queue, enum arp_socket socket)
{
    if (queue->fds[socket] >= 0) {
        return 0;
    }
    AUTO_CLOSE int fd = socket_open(AF_PACKET, SOCK_RAW, 0); /* With protocol 0, it receives nothing. */
    if (fd < 0) {
        return fd;
    }
    int err = socket_set(fd, SOL_SOCKET, SO_MARK, SOCKET_MARKS[socket]);
    if (err < 0) {
        return err;
    }
    socket_room(fd, SO_SNDBUF, SEND_BUFFER_BYTES);
    queue->fds[socket] = fd_take_ownership(&fd);
    return 0;
}

/* The third socket is opened for the first referral, which most nodes never send. */
int arp_queue_open(struct arp_queue *queue)
{
    int err = open_socket(queue, ARP_SOCKET_PROBES);
    if (err < 0) {
        return err;
    }
    return open_socket(queue, ARP_SOCKET_ANNOUNCEMENTS);
}

int arp_queue_query_device(const struct arp_queue *queue, const char *dev, struct device_address *ret)
{
    return device_query_address(queue->fds[ARP_SOCKET_PROBES], dev, ret);
}

bool arp_queue_count_frame(struct arp_queue *queue, const char *dev)
{
    return arp_pacing_count_frame(&find_port(queue, dev)->meter, &queue->policy, queue->turn_priority,
                                  uv_now(queue->loop));
}

int arp_queue_send(struct arp_queue *queue, enum arp_socket socket, const char *dev,
                   const struct device_address *device, const uint8_t *frame, size_t size)
{
    int err = open_socket(queue, socket);
    if (err < 0) {
        return err;
    }
    err = device_send_frame(queue->fds[socket], device, frame, size);
    /* A frame that a queue of the host has dropped counts too, or its retries would not be paced. */
    bool is_within_limit = arp_queue_count_frame(queue, dev);
    if (err < 0) {
        return err;
    }
    return is_within_limit ? 0 : ARP_QUEUE_OVER_LIMIT;
}

void arp_queue_reserve(struct arp_queue *queue, uint64_t duration_ms)
{
    queue->policy.reserved_until_ms = MAX(queue->policy.reserved_until_ms, uv_now(queue->loop) + duration_ms);
}

bool arp_queue_allows_two_frames(struct arp_queue *queue, const char *dev)
{
    return arp_pacing_allows_two_frames(&find_port(queue, dev)->meter, &queue->policy, uv_now(queue->loop));
}
