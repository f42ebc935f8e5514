#ifndef VIPD_TABLE_ALARM_H
#define VIPD_TABLE_ALARM_H

/* An alarm says that the wrong number of backends pass the check of a service, or the wrong number of nodes a
 * role check. The table stores the alarm that was last reported, so that each change of it is one event,
 * whichever node leads. */

#include <stdbool.h>
#include <stdint.h>

#include "table/limits.h"

/* The values are stored. */
enum alarm
{
    ALARM_OFF = 0,
    ALARM_NONE_PASSES,
    ALARM_SEVERAL_PASS, /* This is an alarm only for a role. */
};

/* The arguments of COMMAND_ALARM, by which the leader records what it has observed. */
struct alarm_command
{
    bool is_service; /* `name` is that of a service. Otherwise it is that of a role check. */
    char name[NAME_SIZE];
    uint64_t changed; /* the log index of the definition that the observation refers to (rule L0) */
    enum alarm alarm;
    uint32_t failed_backends; /* Bit i is the new value of backends[i].has_failed. */
};

#endif
