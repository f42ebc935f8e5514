#ifndef VIPD_IO_FENCE_WATCHED_MAP_H
#define VIPD_IO_FENCE_WATCHED_MAP_H

/* The layout of the packet fence's map `watched`, which watched.bpf.h and watched.c share. */

#include <linux/types.h>

/* The fence drops resets for this long after its alert. A client repeats its SYN after a second. */
#define FENCE_ALERT_HOLD_MS 800

/* A VIP has at most one alert in this time. */
#define FENCE_ALERT_INTERVAL_MS 1000

/* The value for a VIP, whose key is a struct fence_key. */
struct fence_watched
{
    __u64 tenure;      /* The ports that the programs have learnt under another value do not count. */
    __u64 alert_ns;    /* The programs store the CLOCK_BOOTTIME of their last alert. */
    __u64 is_released; /* The daemon has ended the hold of that alert. */
};

#endif
