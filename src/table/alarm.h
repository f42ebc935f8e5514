#ifndef VIPD_TABLE_ALARM_H
#define VIPD_TABLE_ALARM_H

/* An alarm is raised when no backend of a service passes its health check, or when a role check does not pass
 * on exactly one node or backend. A role check (table/role.h) tests for a role such as that of a
 * database's primary. The table stores the alarm that was last reported, so that each change causes one event
 * in the history, whichever node leads. */

#include <stdint.h>

#include "table/limits.h"

/* The numbers of these values are stored on disk, so they must not change. */
enum alarm : uint32_t
{
    ALARM_OFF = 0,
    ALARM_NONE_PASSES,
    ALARM_SEVERAL_PASS, /* This is an alarm only for a role check, which exactly one should pass. */
};

/* The arguments of COMMAND_ALARM, by which the leader records what it has observed. */
struct alarm_command
{
    bool is_service; /* true if `name` is a service; false if it is a role check */
    char name[NAME_SIZE];
    uint64_t changed; /* the log index of the service's or check's last change (rule L0) */
    enum alarm alarm;
    uint32_t failed_backends; /* Bit i is the new value of backends[i].has_failed. */
    /* The following sets are about a role check (table/role_bar.h). They exist since format 10. */
    uint32_t owning_backends;  /* Bit i is the new value of backends[i].owns_role. */
    uint64_t bars_begun;       /* the nodes or backends whose bar begins */
    uint64_t bars_ended;       /* those whose bar ends */
    uint32_t retired_backends; /* the new values of is_retired, since format 11 */
    uint32_t known_replicas;   /* the new values of is_known_replica, likewise */
};

#endif
