#ifndef VIPD_UNITS_SYSTEMD_H
#define VIPD_UNITS_SYSTEMD_H

/*
 * The calls that vipd-units makes to systemd, over systemd's private D-Bus socket. Each call blocks for a
 * second at most.
 */

#include "base/base.h"

struct sd_bus;

/* The values of a systemd unit's property ActiveState, reduced to those that vipd-units distinguishes. */
enum systemd_activity
{
    SYSTEMD_INACTIVE, /* includes "failed" */
    SYSTEMD_ACTIVATING,
    SYSTEMD_ACTIVE, /* includes "reloading" */
    SYSTEMD_DEACTIVATING,
};

/*
 * An umbrella is a target or a one-shot service. Its parts are the units that are PartOf= it, and its servers
 * are those parts that it starts, except one-shot services.
 */
struct systemd_unit_status
{
    enum systemd_activity activity;
    bool has_job; /* A start or a stop is queued or under way. */
    bool is_loaded;
    bool is_enabled;
    bool awaits_restart;  /* The unit or one of its servers has failed, and RestartSec= has not passed yet. */
    bool awaits_next_run; /* The same, but the run has ended successfully. */
    uint32_t n_restarts;  /* the automatic restarts of the unit and of its servers */
    bool has_busy_part;   /* A part is starting or stopping. */
    bool has_dead_server; /* A server has ended, or could not be started. */
};

/* Connects to systemd. Returns 0 or -errno. The caller ends the connection with systemd_close(). */
[[nodiscard]] int systemd_open(struct sd_bus **ret);

/* Closes the connection, which may be NULL. */
void systemd_close(struct sd_bus *bus);

/* Returns the descriptor that becomes readable when systemd has sent a signal, or -errno. */
int systemd_get_fd(struct sd_bus *bus);

/*
 * Reads the pending signals, and calls on_changed() with the name of each unit whose state has changed.
 * Returns 0, or -errno if the connection is lost.
 */
[[nodiscard]] int systemd_read_signals(struct sd_bus *bus, void (*on_changed)(void *ud, const char *name),
                                       void *ud);

/* Queries the state of a unit and of its parts. Returns 0 or -errno. */
[[nodiscard]] int systemd_get_status(struct sd_bus *bus, const char *name, struct systemd_unit_status *ret);

/*
 * These functions ask systemd to queue a job that starts or stops a unit. They return 0 if systemd has
 * replied, and log the reply if it is an error. They return -errno if there was no reply.
 */
[[nodiscard]] int systemd_start_unit(struct sd_bus *bus, const char *name);
[[nodiscard]] int systemd_stop_unit(struct sd_bus *bus, const char *name);

/*
 * Sends SIGKILL to a service that is stopping, or to such servers of an umbrella, as systemd would after
 * TimeoutStopSec=. It respects SendSIGKILL= and KillMode=. Returns 0 or -errno.
 */
[[nodiscard]] int systemd_kill_stopping_unit(struct sd_bus *bus, const char *name);

/*
 * Sends SIGKILL to all processes of a unit and of an umbrella's parts, whatever their SendSIGKILL= and
 * KillMode= are. It spares the commands that clean up, and a unit that runs a container's client. The caller
 * must then stop the unit, or Restart= would start it again. Returns 0 or -errno.
 */
[[nodiscard]] int systemd_kill_unit_at_once(struct sd_bus *bus, const char *name);

/*
 * Sends SIGSTOP to all processes of a running service, and stores the time of its last change of state.
 * Returns 1 if it has done so, and 0 if the unit cannot be suspended. After -errno, some of the processes may
 * be stopped.
 */
[[nodiscard]] int systemd_suspend_unit(struct sd_bus *bus, const char *name, uint64_t *ret_changed_us);

/* Returns 1 if a suspended unit has got a job or has changed its state, 0 if not, or -errno. */
[[nodiscard]] int systemd_is_unit_disturbed(struct sd_bus *bus, const char *name, uint64_t changed_us);

/* Sends SIGCONT to all processes of a unit. Returns 0 or -errno. */
[[nodiscard]] int systemd_continue_unit(struct sd_bus *bus, const char *name);

#endif
