/* Confirms and expires the neighbour entries of probed addresses. See neighbour_upkeep.h. */

#include "daemon/reach/neighbour_upkeep.h"

#include <sys/socket.h>

#include "daemon/reach/round.h"
#include "io/net/neighbours.h"
#include "table/arp_limit.h"

#define ENTRY_LIFETIME_TICKS (30000 / REACH_TICK_MS) /* This is the kernel's default too. */
#define EXPIRY_SPACING_TICKS (2000 / REACH_TICK_MS)

/* The C library has another name for the kernel's flag, with which a socket sends nothing. */
#define MSG_PROBE MSG_PROXY

void neighbour_upkeep_confirm(const struct context *context, const struct addr *addr)
{
    if (!arp_limit_is_tight(arp_limit_count_vips(context->table))) {
        return;
    }
    AUTO_CLOSE int fd =
        socket_to(nullptr, &(struct endpoint){.addr = *addr, .port = DISCARD_PORT}, SOCK_DGRAM);
    if (fd >= 0) {
        /* After an error, the kernel verifies the entry by itself. */
        (void)send(fd, "", 0, MSG_CONFIRM | MSG_PROBE);
    }
}

static void delete_entry(void *data)
{
    /* After an error, the entry stays until its next turn. */
    (void)!neighbours_ask_again(data, 1);
}

void neighbour_upkeep_expire_if_due(struct neighbour_upkeep *upkeep, const struct context *context,
                                    const struct addr *vip, uint32_t tick, uint32_t *due_tick)
{
    if (!arp_limit_is_tight(arp_limit_count_vips(context->table))) {
        return;
    }
    if (tick < *due_tick || tick < upkeep->next_expiry_tick || job_is_pending(&upkeep->job)) {
        return;
    }
    *due_tick = tick + ENTRY_LIFETIME_TICKS;
    upkeep->next_expiry_tick = tick + EXPIRY_SPACING_TICKS;
    upkeep->expiring = *vip;
    upkeep->job = (struct job){.work = delete_entry, .data = &upkeep->expiring};
    worker_queue(context->workers[WORKER_KERNEL], &upkeep->job);
}

void neighbour_upkeep_close(struct neighbour_upkeep *upkeep, const struct context *context)
{
    worker_cancel(context->workers[WORKER_KERNEL], &upkeep->job);
}
