#ifndef VIPD_TABLE_VIP_PAUSE_H
#define VIPD_TABLE_VIP_PAUSE_H

/* The pause of a VIP, during which its checks, ports and units neither move it, release it nor page. See
 * docs/design/pause.md. */

#include "table/vip/vip.h"

struct table;

constexpr uint32_t PAUSE_DEFAULT_MS = 30 * 60 * 1000;
constexpr uint32_t PAUSE_MAX_LENGTH_MS = 24 * 60 * 60 * 1000;
constexpr uint64_t PAUSE_CLOCK_MAX_MS = UINT64_C(1) << 50; /* No sum of times overflows below this. */

/* The clock by which pauses end. Leaders advance it by the time that has passed for them. */
struct pause_clock
{
    uint64_t now_ms;
    int64_t origin_ms; /* the Unix time at which it would have read 0; only to show */
};

struct pause_command
{
    uint64_t clock_ms;  /* the leader's reading of the pause clock */
    uint32_t length_ms; /* 0 ends the pauses of the VIPs. */
    uint32_t n_vips;    /* With 0, the command only advances the clock. */
    const uint16_t *vips;
};

static inline bool vip_is_paused(const struct vip *vip)
{
    return vip->pause_end_ms != 0;
}

/* Returns the Unix time at which the VIP's pause is expected to end, or 0 if it is not paused. */
int64_t pause_get_until_ms(const struct table *table, const struct vip *vip);

/* Returns the checks whose failure on the VIP's owner has no effect because of a pause. A role check counts
 * again as soon as another node may have the role. */
uint64_t pause_get_ignored_checks(const struct table *table, const struct vip *vip);

/* Returns whether a paused VIP with a role check has no owner, and only waits for the server of its last one.
 */
bool pause_excuses_release(const struct table *table, const struct vip *vip);

/* Returns whether the check has enabled VIPs, and all of them are paused. */
bool pause_covers_check(const struct table *table, int check);

/* Returns whether the service has enabled VIPs, and all of them are paused. */
bool pause_covers_service(const struct table *table, int service);

/* Returns whether a pause excuses this fault of a held VIP. It does so for servers, but not for the network.
 */
bool pause_excuses_fault(enum condition_kind fault);

#endif
