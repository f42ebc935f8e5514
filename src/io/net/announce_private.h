#ifndef VIPD_IO_ANNOUNCE_PRIVATE_H
#define VIPD_IO_ANNOUNCE_PRIVATE_H

/* Between announce.c (which VIP is announced when) and announce_frames.c (the frames, and how they go out). */

#include <linux/if_packet.h>
#include <sys/socket.h>

#include "io/net/announce.h"
#include "io/net/device.h"
#include "wire/arp_nd.h"

#define BATCH 32 /* VIPs of one system call */
#define FRAMES_MAX (2 * BATCH + ANNOUNCE_USERS_MAX)
#define REFUSED 1
#define DEVS_PER_TURN 16

/* What is sent for a VIP at a time. */
enum part
{
    ANNOUNCES = 1,
    DOUBTS = 2,
    ASKS_USERS = 4,
};

struct vip_entry
{
    bool active, queued;
    bool users; /* they are asked next, from there on: */
    uint32_t users_at;
    uint16_t position; /* in the heap, if it is queued */
    uint16_t left;     /* of the burst */
    char dev[DEV_SIZE];
    struct addr addr;
    struct announce_burst burst;
    uint64_t due_ms; /* loop time, or AT_ONCE, or SOON */
    uint64_t refresh_ms, doubt_ms; /* loop time of both, once the burst is over */
};

/* An interface as it is in this turn. */
struct device
{
    char name[DEV_SIZE];
    struct device_address is;
    bool router, router_known; /* read for IPv6 alone */
    int err; /* of the look-up */
};

/* The frames of one system call. */
struct batch
{
    struct
    {
        uint16_t key;
        int parts;
        int frames; /* 0: nothing to send */
        int err;    /* the outcome: 0, -errno, or REFUSED */
    } items[BATCH];
    int n;
    uint8_t frames[FRAMES_MAX][ARP_ND_FRAME_MAX];
    struct sockaddr_ll to[FRAMES_MAX];
    struct iovec iov[FRAMES_MAX];
    struct mmsghdr messages[FRAMES_MAX];
    int item_of[FRAMES_MAX]; /* message -> item */
    int messages_n;
};

struct announce
{
    uv_timer_t timer;
    uv_loop_t *loop;
    int fd;
    struct announce_ops ops;
    void *ud;
    struct announce_stats stats;
    struct vip_entry *vips;        /* VIPS_MAX */
    int end;                       /* one past the highest key that was ever in use: what is behind takes no memory */
    uint16_t heap[VIPS_MAX];       /* keys, by due_ms */
    int heap_n;
    uint64_t repeats_from_ms; /* loop time; no repeat before */
    uint64_t firsts_until_ms; /* loop time; more of them are expected */
    uint32_t per_s;   /* the limit, 0 = none */
    uint64_t free_us; /* loop time from which on it permits the next frame */
    struct device devices[DEVS_PER_TURN];
    int devices_n;
    struct batch *batch;
    bool closing;
};

void announce_forget_devices(struct announce *an); /* each is looked up once until then */
/* Builds these parts (enum part) for a VIP into the batch, which has room for them after announce_send_batch(), and while it has for BATCH. */
void announce_gather(struct announce *an, uint16_t key, int parts);
bool announce_is_full(const struct batch *batch);
/* The outcomes are in the batch's items. */
void announce_send_batch(struct announce *an);

#endif
