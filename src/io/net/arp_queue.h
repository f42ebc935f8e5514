#ifndef VIPD_IO_NET_ARP_QUEUE_H
#define VIPD_IO_NET_ARP_QUEUE_H

/*
 * Sends all of the daemon's frames of ARP and neighbour discovery, with one queue for each physical port
 * (docs/design/addresses.md, "The queue"). Only the event loop uses it.
 *
 * The queue holds tickets, and no frames. At its turn, a ticket's owner decides whether the frame is still
 * right, and sends it. A frame that is sent outside a turn is urgent. All times are those of uv_now().
 */

#include <uv.h>
#include <uv/tree.h>

#include "io/net/arp_pacing.h"
#include "io/net/device.h"

/* The packet fence tells these kinds of frames apart by the marks of their sockets. */
enum arp_socket
{
    ARP_SOCKET_PROBES,
    ARP_SOCKET_ANNOUNCEMENTS,
    ARP_SOCKET_REFERRALS,
};

/* The owner sets the first three members, and zeroes the others. It must cancel a ticket before it frees or
 * overwrites it, unless the queue never runs again. */
struct arp_ticket
{
    /* This is called when the ticket has left the queue. An owner that polls `is_queued` needs none. */
    void (*take_turn)(void *ud, uint16_t key);
    void *ud;
    uint16_t key;

    bool is_queued;
    uint8_t port;
    uint8_t priority;
    uint64_t due_ms;
    uint64_t arrival;
    RB_ENTRY(arp_ticket) node;
};

struct arp_queue_ops
{
    /* Returns a number that is the same for all interfaces on one physical port. */
    int (*find_port)(void *ud, const char *dev);
    /* Requests a call of arp_queue_run() after that delay, in place of an earlier request. */
    void (*set_timer)(void *ud, uint64_t delay_ms);
};

/* A switch that limits ARP may have dropped the frame that arp_queue_send() has sent. */
constexpr int ARP_QUEUE_OVER_LIMIT = 1;

struct arp_queue;

/* Returns nullptr if memory runs out. */
struct arp_queue *arp_queue_new(const uv_loop_t *loop, const struct arp_queue_ops *ops, void *ud);
void arp_queue_free(struct arp_queue *queue);

/* Opens the packet sockets. Returns 0, -EPERM without CAP_NET_RAW, or another negative errno. */
[[nodiscard]] int arp_queue_open(struct arp_queue *queue);

/* Returns the queue's policy, which the callers keep up to date. */
struct arp_policy *arp_queue_get_policy(struct arp_queue *queue);

uint64_t arp_queue_get_now_ms(const struct arp_queue *queue);

/* Lets the ticket wait for a turn on the port of `dev`, from `due_ms` on. A queued ticket is moved. */
void arp_queue_schedule(struct arp_queue *queue, struct arp_ticket *ticket, const char *dev,
                        enum arp_priority priority, uint64_t due_ms);

/* Gives the ticket its turn within this call if the port has room, and otherwise as soon as possible. A
 * ticket that already waits with that priority keeps its place. */
void arp_queue_submit(struct arp_queue *queue, struct arp_ticket *ticket, const char *dev,
                      enum arp_priority priority);

/* Takes the ticket out of the queue, if it is there. */
void arp_queue_cancel(struct arp_queue *queue, struct arp_ticket *ticket);

/* Gives the tickets their turns, as far as they are due and their ports have room. */
void arp_queue_run(struct arp_queue *queue);

/* Looks up the interface for arp_queue_send(). Returns 0 or a negative errno. */
[[nodiscard]] int arp_queue_query_device(const struct arp_queue *queue, const char *dev,
                                         struct device_address *ret);

/* Sends a frame now, and counts it. Returns 0, ARP_QUEUE_OVER_LIMIT or a negative errno. */
[[nodiscard]] int arp_queue_send(struct arp_queue *queue, enum arp_socket socket, const char *dev,
                                 const struct device_address *device, const uint8_t *frame, size_t size);

/* Counts a frame that the caller makes the kernel send. Returns false if a switch may drop it. */
bool arp_queue_count_frame(struct arp_queue *queue, const char *dev);

/* Keeps room for the probes of a pair's gateway, for that long. */
void arp_queue_reserve(struct arp_queue *queue, uint64_t duration_ms);

/* Returns whether an announcement on `dev` may have both forms of gratuitous ARP now. */
bool arp_queue_allows_two_frames(struct arp_queue *queue, const char *dev);

#endif
