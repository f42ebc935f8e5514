#ifndef VIPD_DAEMON_NOTICES_PARTS_H
#define VIPD_DAEMON_NOTICES_PARTS_H

/* Between the files that deliver notifications: notices.c decides what is due, notices_send.c sends it. */

#include "daemon/control/call.h"

#define OFTEN 6        /* so many messages in a short time are often */
#define SEND_MS 30000u /* that a program has */

struct sending
{
    struct daemon *d;
    uint64_t created;   /* of the receiver that this is about; 0: none */
    struct child *child;
    struct delivery_item item; /* what is to be said of it; what: DELIVERY_NONE = nothing */
    uint64_t said_ms;   /* when it was proposed last */
    uint64_t looked;    /* events up to here were seen coming ... */
    uint64_t first_ms, last_ms; /* ... the first and the last of them then; 0: none */
    uint64_t again_ms; /* looked again whether VIPs are held that were not */
    uint64_t begun[OFTEN]; /* when messages were begun, a ring */
    unsigned n_begun;
    uint64_t other_ms;  /* since when this node knows of another one's message */
    uint32_t tries;
    uint64_t failing_ms; /* of the loop: when the first of them failed */
    uint64_t left;      /* bits: the addresses that have not got it yet; 0: none has */
    uint64_t next_ms;   /* of the loop: when it is tried (again) */
    uint64_t hurried;   /* tests up to here have hurried the message that waits for its next try */
    char why[RECEIVER_WHY_SIZE];
};

struct notices
{
    struct daemon *d;
    uint64_t next_ms;
    uint64_t moves_until; /* as long as `moves` is good */
    bool moves;           /* whether a VIP is on its way */
    int at; /* the receiver to go on with: looking at thousands of VIPs takes its time, so it is one a turn */
    char program[PATH_MAX];
    struct sending sending[RECEIVERS_MAX];
};

static inline const struct receiver *receiver_of(const struct sending *s)
{
    return &s->d->table->receivers[s - s->d->notices->sending];
}

/* What is to be said of the message that the receiver has; its `unheld` stays. */
void notices_item(struct sending *s, const struct receiver *receiver, enum delivery what);
void notices_transmit(struct sending *s, const struct receiver *receiver);

#endif
