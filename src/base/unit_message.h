#ifndef VIPD_BASE_UNIT_MESSAGE_H
#define VIPD_BASE_UNIT_MESSAGE_H

/*
 * The messages between the daemon and vipd-units, which starts and stops systemd units for it
 * (docs/design/units.md). Both run on one host, so a message is a struct in one packet of a SOCK_SEQPACKET
 * socket. During an upgrade they are of different versions: the layout and the values must not change.
 */

#include <stdint.h>

#include "base/base.h"

#define UNITS_SOCKET_PATH "/run/vipd-units.sock"
#define UNITS_PERMIT_DIR "/etc/vipd/units.d"

#define UNITS_MAX 128      /* units of all VIPs of a cluster */
#define UNIT_NAME_SIZE 128 /* bytes, including the NUL */
#define UNIT_MESSAGE_VERSION 1

/* What the daemon asks vipd-units to do with a systemd unit. */
enum unit_order
{
    UNIT_ORDER_KEEP = 0, /* The unit is not started. If it was started earlier, that order's lease applies. */
    UNIT_ORDER_RUN,      /* The unit is started once, and stopped at the end of the message's lease. */
    UNIT_ORDER_STOP,     /* The unit is stopped, whoever has started it. */
};
#define UNIT_ORDER_LAST UNIT_ORDER_STOP

/* What vipd-units reports about a unit. */
enum unit_state
{
    UNIT_STATE_UNKNOWN = 0,
    UNIT_STATE_STOPPED,
    UNIT_STATE_STARTING,
    UNIT_STATE_ACTIVE,
    UNIT_STATE_STOPPING,    /* This includes a suspended unit. */
    UNIT_STATE_FAILED,      /* The unit was ordered to run, and has ended or could not be started. */
    UNIT_STATE_MISSING,     /* systemd cannot load the unit, or the unit is masked. */
    UNIT_STATE_FORBIDDEN,   /* The unit has no permit file in UNITS_PERMIT_DIR. */
    UNIT_STATE_UNREACHABLE, /* The daemon cannot connect to vipd-units. */
};
#define UNIT_STATE_LAST UNIT_STATE_UNREACHABLE

struct unit_item
{
    char name[UNIT_NAME_SIZE];
    uint8_t order; /* enum unit_order; used in requests */
    union
    {
        uint8_t state; /* enum unit_state; used in replies */
        /*
         * In a request, 1 means that the unit is suspended instead of killed at the end of the lease, or at
         * once with UNIT_ORDER_STOP, and that UNIT_ORDER_RUN continues it. With 0, a suspended unit is
         * killed. A vipd-units that ignores this field kills the unit, which is safe too.
         */
        uint8_t may_continue;
    };
    union
    {
        uint8_t is_enabled; /* 1 if systemd starts the unit at boot; used in replies */
        uint8_t
            has_deadline; /* 1 if the unit is killed at the end of the message's lease; used in requests */
    };
    union
    {
        uint8_t must_kill; /* 1 if the unit has had its time to stop; used with UNIT_ORDER_STOP */
        /* With UNIT_ORDER_RUN, 1 leaves the start to a person. The unit still ends with the lease. */
        uint8_t must_not_start;
    };
};

struct unit_message
{
    uint32_t version;
    uint32_t n_items;
    uint64_t generation;   /* grows when the orders change; a reply repeats its request's value */
    uint64_t lease_end_ns; /* when the lease expires, by CLOCK_BOOTTIME; used in requests */
    struct unit_item items[UNITS_MAX];
};

/* Returns the number of bytes of `message` that are sent: unused items are left out. */
size_t unit_message_get_size(const struct unit_message *message);

/* Returns whether the `size` bytes that were received into `message` are a valid message. */
bool unit_message_is_valid(const struct unit_message *message, size_t size);

/* Returns whether `name` ends with the suffix of a type of unit that can follow a VIP, such as ".service". */
bool unit_name_has_type(const char *name);

/*
 * Returns whether `name` is the full name of a systemd unit that can be started, such as "app.service" or
 * "wg-quick@wg0.service". Such a name is also safe as the name of a file.
 */
bool unit_name_is_valid(const char *name);

#endif
