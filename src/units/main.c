/*
 * vipd-units starts and stops systemd units for the daemon, and suspends or kills them when the daemon's
 * lease ends (docs/design/units.md). It is the only part of vipd that runs as root, and lets the daemon
 * control only the units that have a file in UNITS_PERMIT_DIR.
 *
 * systemd starts vipd-units by socket activation. The process exits when no daemon is connected and no unit
 * is left to stop. If it ends in any other way than by a restart, systemd runs `vipd-units --kill-all`.
 */

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <time.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/heap.h"
#include "base/unit_message.h"
#include "units/crash_loop.h"
#include "units/peer.h"
#include "units/systemd.h"

/* Each unit that was started has a file here, so that vipd-units.service can kill it if this process dies. */
#define STARTED_DIR "/run/vipd-units"
/* At a restart, this file passes the running units and their lease to the next process, as a message. */
#define HANDOVER_PATH STARTED_DIR "/.handover"
#define RESTART_SIGNAL SIGUSR2

#define NS_PER_MS UINT64_C(1000000)
/* Units are polled, because no signal reports a new permit file or `systemctl enable`. */
#define REFRESH_NS (2000 * NS_PER_MS)
/* the polling interval while a unit starts or stops, and after an error */
#define RETRY_NS (100 * NS_PER_MS)
#define KILL_RETRY_NS (5 * NS_PER_MS)
#define WATCHDOG_INTERVAL_NS (1000 * NS_PER_MS)
/* After refusing a connection, the process logs no other refusal and keeps running for this time. systemd
 * would close the socket for good if connections started the process too often. */
#define REFUSAL_PAUSE_NS (1000 * NS_PER_MS)

/* A lease that is valid at a restart lasts at least this long, because the daemon must first reconnect. */
#define RESTART_LEASE_NS (2000 * NS_PER_MS)

/* A suspended unit is killed after this time, because it may hold locks that the next owner needs. */
#define SUSPENSION_MAX_MS 10000

#define NO_DEADLINE UINT64_MAX

/* Units that the daemon no longer lists stay in the table until they have stopped. */
#define TABLE_SIZE (2 * UNITS_MAX)

struct suspension
{
    bool is_active;      /* Processes of the unit may have got SIGSTOP. */
    uint64_t kill_ns;    /* when they are killed; 0 if they must never continue */
    uint64_t changed_us; /* see systemd_suspend_unit() */
};

struct unit
{
    char name[UNIT_NAME_SIZE];
    enum unit_order order;
    enum unit_state state;
    uint64_t lease_end_ns; /* until when the unit should run */
    uint64_t deadline_ns;  /* from when another node may run the unit, or NO_DEADLINE */
    uint64_t refresh_ns;   /* when reconcile_unit() is due */
    uint32_t n_restarts;   /* as systemd has reported it last */
    bool is_listed;        /* The daemon's last message lists this unit. */
    bool is_enabled;
    bool is_recorded; /* The unit has a file in STARTED_DIR. */
    bool is_start_queued;
    bool is_stop_queued;
    bool must_kill;      /* The daemon has asked to kill the unit if it is still stopping. */
    bool must_not_start; /* see struct unit_item */
    bool is_killed;
    bool is_expired;   /* The unit has been killed at its deadline. */
    bool may_continue; /* see struct unit_item */
    bool awaits_stop;  /* The unit was killed in a suspension, and must stop before its next start. */
    struct suspension suspension;
    struct crash_loop crash_loop;
};

struct server
{
    int client;     /* the daemon's connection, or -1 */
    int restart_fd; /* becomes readable when systemd restarts this service */
    struct sd_bus *bus;
    uint64_t generation;  /* the generation number in the daemon's last message */
    uint64_t watchdog_ns; /* when systemd's watchdog is notified next */
    uint64_t refusal_pause_end_ns;
    struct unit_message last_reply;
    unsigned n_units;
    struct unit units[TABLE_SIZE];
};

static struct unit *find_unit(struct server *server, const char *name)
{
    for (unsigned i = 0; i < server->n_units; i++) {
        if (streq(server->units[i].name, name)) {
            return &server->units[i];
        }
    }
    return NULL;
}

/* ---------------------------------------------- Files that permit a unit, and files that record its start */

static bool is_writable_only_by_root(const char *path)
{
    struct stat file;

    return stat(path, &file) == 0 && file.st_uid == 0 && (file.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

static bool is_unit_permitted(const char *name)
{
    return is_writable_only_by_root(UNITS_PERMIT_DIR) &&
           is_writable_only_by_root(FORMAT_TEMP(UNITS_PERMIT_DIR "/%s", name));
}

static int create_unit_started_file(struct unit *unit)
{
    if (mknod(FORMAT_TEMP(STARTED_DIR "/%s", unit->name), S_IFREG | S_IRUSR, 0) < 0 && errno != EEXIST) {
        return -errno;
    }
    unit->is_recorded = true;
    return 0;
}

static void remove_unit_started_file(struct unit *unit)
{
    if (unit->is_recorded) {
        /* If unlink() fails, the leftover file causes only a needless stop of the unit. */
        (void)unlink(FORMAT_TEMP(STARTED_DIR "/%s", unit->name));
        unit->is_recorded = false;
    }
}

/* ---------------------------------------------------------------- Exchanging messages with the daemon */

/* A later message cannot save a suspended unit, because another node may have run it in between. */
static void forbid_continuation(struct unit *unit)
{
    unit->may_continue = false;
    unit->suspension.kill_ns = 0;
}

static void store_unit_request(struct server *server, const struct unit_item *item, uint64_t lease_end_ns)
{
    struct unit *unit = find_unit(server, item->name);

    if (unit == NULL && server->n_units == TABLE_SIZE) {
        return; /* The table is full. A later message adds the unit, once others have stopped. */
    }
    if (unit == NULL) {
        unit = &server->units[server->n_units];
        server->n_units++;
        *unit = (struct unit){.state = UNIT_STATE_UNKNOWN, .deadline_ns = NO_DEADLINE};
        TEXT_COPY(unit->name, item->name);
    }
    if (unit->order != item->order) {
        unit->order = item->order;
        unit->state = UNIT_STATE_UNKNOWN;
        unit->refresh_ns = 0;
    }
    unit->is_listed = true;
    if (item->may_continue != 0) {
        unit->may_continue = true;
    } else {
        forbid_continuation(unit);
    }
    unit->must_kill = unit->order == UNIT_ORDER_STOP && item->must_kill != 0;
    switch (unit->order) {
    case UNIT_ORDER_KEEP:
        break;
    case UNIT_ORDER_RUN:
        unit->must_not_start = item->must_not_start != 0;
        unit->lease_end_ns = lease_end_ns;
        unit->deadline_ns = item->has_deadline != 0 ? lease_end_ns : NO_DEADLINE;
        break;
    case UNIT_ORDER_STOP:
        unit->must_not_start = false;
        unit->lease_end_ns = 0;
        if (item->has_deadline != 0) {
            unit->deadline_ns = lease_end_ns;
        }
        break;
    }
}

static void mark_all_units_unrequested(struct server *server)
{
    for (unsigned i = 0; i < server->n_units; i++) {
        server->units[i].is_listed = false;
    }
}

/* A unit that the daemon has dropped from its list follows no VIP, so no other node will start it. */
static void lift_deadlines_of_unlisted_units(struct server *server)
{
    FOR_FIRST(unit, server->units, server->n_units) {
        if (!unit->is_listed) {
            unit->deadline_ns = NO_DEADLINE;
            unit->must_not_start = false;
            forbid_continuation(unit);
        }
    }
}

/* Closes the connection to the daemon. The started units keep running until the daemon's lease ends, or
 * longer if a restarted daemon renews the lease. Only the daemon that is gone could continue a suspended
 * unit. */
static void close_daemon_connection(struct server *server)
{
    if (server->client >= 0) {
        close(server->client);
    }
    server->client = -1;
    server->generation = 0;
    server->last_reply.version = 0;
    FOR_FIRST(unit, server->units, server->n_units) {
        forbid_continuation(unit);
    }
    mark_all_units_unrequested(server);
}

/* Reads all messages that wait in the daemon's connection. */
static void receive_daemon_messages(struct server *server)
{
    static struct unit_message message;

    while (server->client >= 0) {
        ssize_t size = recv(server->client, &message, sizeof message, MSG_DONTWAIT | MSG_TRUNC);
        if (size < 0 && errno == EAGAIN) {
            return;
        }
        if (size <= 0 || !unit_message_is_valid(&message, (size_t)size)) {
            close_daemon_connection(server);
            return;
        }
        server->generation = message.generation;
        mark_all_units_unrequested(server);
        for (uint32_t i = 0; i < message.n_items; i++) {
            store_unit_request(server, &message.items[i], message.lease_end_ns);
        }
        lift_deadlines_of_unlisted_units(server);
    }
}

static void refuse_connection(struct server *server, int client)
{
    close(client);
    if (clock_ns(CLOCK_BOOTTIME) >= server->refusal_pause_end_ns) {
        fprintf(stderr, "refused a connection from a process that is not the daemon\n");
        server->refusal_pause_end_ns = clock_ns(CLOCK_BOOTTIME) + REFUSAL_PAUSE_NS;
    }
}

/* Reads the daemon's messages. The connection of a restarted daemon replaces the old one. */
static void accept_daemon_and_receive_requests(struct server *server)
{
    receive_daemon_messages(server);

    int client = accept4(SD_LISTEN_FDS_START, NULL, NULL, SOCK_CLOEXEC);
    if (client < 0) {
        return;
    }
    if (!peer_is_daemon(client)) {
        refuse_connection(server, client);
        return;
    }
    close_daemon_connection(server);
    server->client = client;
    receive_daemon_messages(server);
}

static void send_unit_states_if_changed(struct server *server)
{
    struct unit_message reply = {.version = UNIT_MESSAGE_VERSION, .generation = server->generation};

    for (unsigned i = 0; i < server->n_units; i++) {
        const struct unit *unit = &server->units[i];
        if (!unit->is_listed) {
            continue;
        }
        struct unit_item *item = &reply.items[reply.n_items];
        reply.n_items++;
        TEXT_COPY(item->name, unit->name);
        item->state = (uint8_t)unit->state;
        item->is_enabled = unit->is_enabled;
    }
    size_t size = unit_message_get_size(&reply);
    if (reply.n_items == 0 || memcmp(&reply, &server->last_reply, size) == 0) {
        return;
    }
    /* If the socket is full, the reply is sent again in the next iteration of the main loop. */
    if (send(server->client, &reply, size, MSG_DONTWAIT | MSG_NOSIGNAL) > 0) {
        server->last_reply = reply;
    }
}

/* ------------------------------------------------------------ Starting and stopping units through systemd */

static int connect_to_systemd(struct server *server)
{
    if (server->bus != NULL) {
        return 0;
    }
    return systemd_open(&server->bus);
}

static bool is_in_state_without_pending_job(const struct systemd_unit_status *status,
                                            enum systemd_activity activity)
{
    return status->activity == activity && !status->has_job;
}

static int start_unit_once(struct server *server, struct unit *unit)
{
    if (unit->is_start_queued) {
        return 0;
    }
    int err = create_unit_started_file(unit);
    if (err < 0) {
        return err;
    }
    if (!unit->must_not_start) {
        fprintf(stderr, "starting %s\n", unit->name);
        err = systemd_start_unit(server->bus, unit->name);
    }
    if (err < 0) {
        return err;
    }
    unit->crash_loop = (struct crash_loop){0};
    unit->is_start_queued = true;
    unit->is_stop_queued = false;
    unit->is_expired = false;
    return 0;
}

static bool may_suspend(const struct unit *unit)
{
    return unit->may_continue && unit->is_start_queued && !unit->suspension.is_active;
}

/* Returns when the unit must be suspended or killed, or NO_DEADLINE. */
static uint64_t get_halt_time_ns(const struct unit *unit)
{
    if (unit->suspension.is_active) {
        return unit->suspension.kill_ns;
    }
    if (may_suspend(unit) && unit->order == UNIT_ORDER_STOP) {
        return 0;
    }
    return unit->is_recorded && !unit->is_expired ? unit->deadline_ns : NO_DEADLINE;
}

/* Returns whether the unit has been suspended. If not, the caller must kill it. */
static bool try_to_suspend_unit(struct server *server, struct unit *unit, uint64_t now_ns)
{
    uint64_t changed_us = 0;

    if (!may_suspend(unit) || connect_to_systemd(server) < 0) {
        return false;
    }
    int is_suspended = systemd_suspend_unit(server->bus, unit->name, &changed_us);
    if (is_suspended == 0) {
        return false;
    }
    if (is_suspended < 0) {
        fprintf(stderr, "%s cannot be suspended: %s\n", unit->name, strerror(-is_suspended));
        unit->suspension = (struct suspension){.is_active = true};
        return false;
    }
    fprintf(stderr, "suspending %s: the lease has ended\n", unit->name);
    unit->suspension = (struct suspension){
        .is_active = true, .kill_ns = now_ns + SUSPENSION_MAX_MS * NS_PER_MS, .changed_us = changed_us};
    unit->refresh_ns = 0;
    return true;
}

static int kill_and_stop_unit(struct server *server, const struct unit *unit)
{
    int err = connect_to_systemd(server);
    if (err < 0) {
        return err;
    }
    err = systemd_kill_unit_at_once(server->bus, unit->name);
    if (err < 0) {
        return err;
    }
    fprintf(stderr, "stopping %s at once: another node may start it\n", unit->name);
    return systemd_stop_unit(server->bus, unit->name);
}

/* Suspends or kills the units whose time has come. After an error, the next call tries again. */
static void halt_expired_units(struct server *server, uint64_t now_ns)
{
    FOR_FIRST(unit, server->units, server->n_units) {
        if (now_ns < get_halt_time_ns(unit) || try_to_suspend_unit(server, unit, now_ns)) {
            continue;
        }
        int err = kill_and_stop_unit(server, unit);
        if (err < 0) {
            fprintf(stderr, "%s cannot be killed now: %s\n", unit->name, strerror(-err));
            return;
        }
        unit->awaits_stop |= unit->suspension.is_active;
        unit->suspension = (struct suspension){0};
        unit->is_expired = true;
        unit->is_start_queued = false;
        unit->is_stop_queued = true;
        unit->state = UNIT_STATE_STOPPING;
        unit->refresh_ns = 0;
    }
}

/* A unit is killed only once, so that its ExecStopPost= can run. */
static int kill_unit_if_requested(struct server *server, struct unit *unit)
{
    if (!unit->must_kill) {
        unit->is_killed = false;
        return 0;
    }
    if (unit->is_killed) {
        return 0;
    }
    int err = systemd_kill_stopping_unit(server->bus, unit->name);
    if (err < 0) {
        return err;
    }
    unit->is_killed = true;
    return 0;
}

static int stop_unit(struct server *server, struct unit *unit, const struct systemd_unit_status *status)
{
    unit->state = UNIT_STATE_STOPPING;
    if (unit->is_stop_queued && status->activity == SYSTEMD_DEACTIVATING) {
        return 0;
    }
    if (!unit->is_stop_queued) {
        bool was_ordered = unit->order == UNIT_ORDER_STOP;
        fprintf(stderr, "stopping %s: %s\n", unit->name,
                was_ordered ? "vipd requested the stop" : "vipd has not renewed its lease");
    }
    int err = systemd_stop_unit(server->bus, unit->name);
    if (err < 0) {
        return err;
    }
    unit->is_stop_queued = true;
    return 0;
}

/* Updates the state of a unit that systemd regards as running, or as about to run. */
static void update_state_of_started_unit(struct unit *unit, const struct systemd_unit_status *status,
                                         bool has_lease)
{
    bool is_active = is_in_state_without_pending_job(status, SYSTEMD_ACTIVE);
    bool is_looping =
        crash_loop_record_status(&unit->crash_loop, status, clock_ns(CLOCK_BOOTTIME) / NS_PER_MS);
    bool has_failed = is_looping || (is_active && status->has_dead_server);

    if (!has_lease || !has_failed) {
        bool is_working = (is_active && !status->has_busy_part) || crash_loop_is_periodic(&unit->crash_loop);
        unit->state = is_working ? UNIT_STATE_ACTIVE : UNIT_STATE_STARTING;
        return;
    }
    if (unit->state != UNIT_STATE_FAILED) {
        fprintf(stderr, "%s has failed: %s\n", unit->name,
                is_looping ? "its automatic restarts do not keep it running"
                           : "a unit that is PartOf= it has ended");
    }
    unit->state = UNIT_STATE_FAILED;
}

/* Starts or stops the unit, depending on whether the daemon's lease for it is valid, and updates the unit's
 * state. Returns 0 or -errno. */
static int reconcile_unit(struct server *server, struct unit *unit, bool has_lease)
{
    struct systemd_unit_status status;

    if (!unit->is_recorded && !is_unit_permitted(unit->name)) {
        unit->state = UNIT_STATE_FORBIDDEN;
        return 0;
    }
    int err = connect_to_systemd(server);
    if (err < 0) {
        return err;
    }
    if (has_lease) {
        err = start_unit_once(server, unit);
        if (err < 0) {
            return err;
        }
    }
    err = kill_unit_if_requested(server, unit);
    if (err < 0) {
        return err;
    }
    err = systemd_get_status(server->bus, unit->name, &status);
    if (err < 0) {
        return err;
    }
    unit->is_enabled = status.is_enabled;
    if (status.n_restarts > unit->n_restarts) {
        unit->is_expired = false; /* Restart= may have been faster than the stop that follows a kill. */
    }
    unit->n_restarts = status.n_restarts;
    if (is_in_state_without_pending_job(&status, SYSTEMD_INACTIVE)) {
        if (!has_lease && status.has_busy_part) {
            unit->state = UNIT_STATE_STOPPING; /* An umbrella stops at once, and its parts follow. */
            return 0;
        }
        enum unit_state state = has_lease ? UNIT_STATE_FAILED : UNIT_STATE_STOPPED;
        unit->state = status.is_loaded ? state : UNIT_STATE_MISSING;
        unit->is_stop_queued = false;
        if (has_lease) {
            return 0;
        }
        unit->awaits_stop = false;
        /* Whoever has stopped the unit may start it again, unaware that the VIP has left. */
        if (!unit->must_not_start) {
            remove_unit_started_file(unit);
        }
        return 0;
    }
    if (!has_lease && (unit->is_recorded || unit->order == UNIT_ORDER_STOP)) {
        return stop_unit(server, unit, &status);
    }
    update_state_of_started_unit(unit, &status, has_lease);
    return 0;
}

/* Continues a suspended unit if it has a lease again, or makes its kill due if systemd has touched it.
 * Returns 0 or -errno. */
static int reconcile_suspended_unit(struct server *server, struct unit *unit)
{
    int err = connect_to_systemd(server);
    if (err < 0) {
        return err;
    }
    int is_disturbed = systemd_is_unit_disturbed(server->bus, unit->name, unit->suspension.changed_us);
    if (is_disturbed < 0) {
        return is_disturbed;
    }
    if (is_disturbed == 1) {
        forbid_continuation(unit);
        return 0;
    }
    if (clock_ns(CLOCK_BOOTTIME) >= MIN(unit->lease_end_ns, unit->suspension.kill_ns)) {
        return 0;
    }
    fprintf(stderr, "continuing %s: no other node has run it\n", unit->name);
    err = systemd_continue_unit(server->bus, unit->name);
    if (err < 0) {
        forbid_continuation(unit);
        return err;
    }
    unit->suspension = (struct suspension){0};
    return 0;
}

static void reconcile_suspended_unit_if_due(struct server *server, struct unit *unit, uint64_t now_ns)
{
    unit->state = UNIT_STATE_STOPPING;
    if (now_ns < unit->refresh_ns && now_ns >= unit->lease_end_ns) {
        return;
    }
    int err = reconcile_suspended_unit(server, unit);
    if (err < 0) {
        fprintf(stderr, "%s cannot be controlled now: %s\n", unit->name, strerror(-err));
    }
    unit->refresh_ns = unit->suspension.is_active ? now_ns + RETRY_NS : 0;
    halt_expired_units(server, now_ns);
}

static void reconcile_unit_if_due(struct server *server, struct unit *unit)
{
    /* The calls to systemd for other units may have taken long. So the daemon's messages are read again, in
     * case one of them renews the lease. */
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    accept_daemon_and_receive_requests(server);
    halt_expired_units(server, now_ns);
    if (unit->suspension.is_active) {
        reconcile_suspended_unit_if_due(server, unit, now_ns);
        return;
    }

    bool has_lease = now_ns < unit->lease_end_ns && !unit->awaits_stop;
    bool has_lease_ended = unit->is_start_queued && !has_lease;
    bool has_lease_begun =
        has_lease && (unit->state == UNIT_STATE_STOPPED || unit->state == UNIT_STATE_STOPPING);
    if (now_ns < unit->refresh_ns && !has_lease_ended && !has_lease_begun) {
        return;
    }
    if (has_lease_ended) {
        unit->is_start_queued = false;
    }
    int err = reconcile_unit(server, unit, has_lease);
    if (err < 0) {
        fprintf(stderr, "%s cannot be controlled now: %s\n", unit->name, strerror(-err));
        unit->state = UNIT_STATE_UNKNOWN;
    }
    bool is_changing = err < 0 || unit->state == UNIT_STATE_STARTING || unit->state == UNIT_STATE_STOPPING;
    unit->refresh_ns = now_ns + (is_changing ? RETRY_NS : REFRESH_NS);
}

static void forget_finished_units(struct server *server)
{
    unsigned n_kept = 0;

    for (unsigned i = 0; i < server->n_units; i++) {
        if (server->units[i].is_listed || server->units[i].is_recorded) {
            server->units[n_kept] = server->units[i];
            n_kept++;
        }
    }
    server->n_units = n_kept;
}

/* ---------------------------------------------------------------- Restarts of this program */

static int write_handover_file(const struct server *server)
{
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    struct unit_message message = {.version = UNIT_MESSAGE_VERSION,
                                   .lease_end_ns = now_ns + RESTART_LEASE_NS};

    FOR_FIRST(unit, server->units, server->n_units) {
        bool must_end = now_ns >= unit->deadline_ns || unit->suspension.is_active || unit->awaits_stop;
        if (!unit->is_recorded || must_end || message.n_items == UNITS_MAX) {
            continue;
        }
        struct unit_item *item = &message.items[message.n_items];
        message.n_items++;
        TEXT_COPY(item->name, unit->name);
        item->order = unit->is_start_queued && now_ns < unit->lease_end_ns ? UNIT_ORDER_RUN : UNIT_ORDER_STOP;
        item->must_not_start = item->order == UNIT_ORDER_RUN && unit->must_not_start;
        item->has_deadline = unit->deadline_ns != NO_DEADLINE;
        uint64_t end_ns = item->has_deadline != 0 ? unit->deadline_ns : unit->lease_end_ns;
        message.lease_end_ns = MAX(message.lease_end_ns, end_ns);
    }
    AUTO_CLOSE int fd = open(HANDOVER_PATH, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0) {
        return -errno;
    }
    return file_write(fd, &message, unit_message_get_size(&message));
}

static void read_handover_file(struct server *server)
{
    struct unit_message message;
    ssize_t size = file_read(HANDOVER_PATH, (char *)&message, sizeof message);

    (void)unlink(HANDOVER_PATH); /* The file exists only after a restart. */
    if (size <= 0 || !unit_message_is_valid(&message, (size_t)size)) {
        return;
    }
    FOR_FIRST(item, message.items, message.n_items) {
        store_unit_request(server, item, message.lease_end_ns);
    }
}

/* Takes over the units that the previous process has started. Those without a lease will be killed. */
static int adopt_started_units(struct server *server)
{
    DIR *dir = opendir(STARTED_DIR);

    if (dir == NULL) {
        return -errno;
    }
    read_handover_file(server);
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        struct unit_item item = {.order = UNIT_ORDER_KEEP};
        if (!unit_name_is_valid(entry->d_name)) {
            continue;
        }
        TEXT_COPY(item.name, entry->d_name);
        bool is_handed_over = find_unit(server, item.name) != nullptr;
        if (!is_handed_over) {
            item.order = UNIT_ORDER_STOP;
            item.has_deadline = 1;
        }
        store_unit_request(server, &item, 0);
        struct unit *unit = find_unit(server, item.name);
        if (unit != NULL) {
            unit->is_recorded = true;
            unit->is_start_queued = unit->lease_end_ns != 0;
            unit->suspension.is_active = !is_handed_over; /* It may be suspended, so no new lease saves it. */
        }
    }
    closedir(dir);
    mark_all_units_unrequested(server);
    return 0;
}

/* Kills all started units, because no process is left to watch their lease. Returns the exit status. */
static int kill_all_units(struct server *server)
{
    int status = 0;

    int err = adopt_started_units(server);
    if (err < 0) {
        fprintf(stderr, "vipd-units: cannot read " STARTED_DIR ": %s\n", strerror(-err));
        return 1;
    }
    FOR_FIRST(unit, server->units, server->n_units) {
        err = kill_and_stop_unit(server, unit);
        if (err < 0) {
            fprintf(stderr, "%s cannot be killed: %s\n", unit->name, strerror(-err));
            status = 1;
            continue;
        }
        remove_unit_started_file(unit);
    }
    return status;
}

/* Blocks or unblocks RESTART_SIGNAL, and returns the set with that signal. */
static sigset_t mask_restart_signal(int how)
{
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, RESTART_SIGNAL);
    sigprocmask(how, &signals, NULL);
    return signals;
}

/* If RESTART_SIGNAL is pending, lets it end the process. vipd-units.service then leaves the units running. */
static void exit_if_restarted(struct server *server)
{
    struct pollfd source = {.fd = server->restart_fd, .events = POLLIN};

    if (poll(&source, 1, 0) <= 0) {
        return;
    }
    receive_daemon_messages(server);
    close_daemon_connection(server);
    halt_expired_units(server, clock_ns(CLOCK_BOOTTIME));
    int err = write_handover_file(server);
    if (err < 0) {
        fprintf(stderr, "cannot write " HANDOVER_PATH ", so the units may stop: %s\n", strerror(-err));
    }
    mask_restart_signal(SIG_UNBLOCK);
}

/* ----------------------------------- The main loop: waiting for messages, systemd's signals and deadlines */

static void on_unit_changed(void *ud, const char *name)
{
    struct unit *unit = find_unit(ud, name);

    if (unit != NULL) {
        unit->refresh_ns = 0;
    }
}

static void notify_watchdog_if_due(struct server *server)
{
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);

    if (now_ns >= server->watchdog_ns) {
        (void)sd_notify(0, "WATCHDOG=1"); /* If this call keeps failing, systemd kills this process. */
        server->watchdog_ns = now_ns + WATCHDOG_INTERVAL_NS;
    }
}

/* Waits until the daemon sends a message, systemd sends a D-Bus signal, or a unit must be checked again. */
static void wait_for_message_or_deadline(struct server *server)
{
    if (server->bus != NULL && systemd_read_signals(server->bus, on_unit_changed, server) < 0) {
        systemd_close(server->bus); /* systemd closes its connections on daemon-reexec. */
        server->bus = NULL;
    }
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    uint64_t due_ns = server->watchdog_ns;
    for (unsigned i = 0; i < server->n_units; i++) {
        const struct unit *unit = &server->units[i];
        due_ns = MIN(due_ns, unit->refresh_ns);
        if (now_ns < get_halt_time_ns(unit)) {
            due_ns = MIN(due_ns, get_halt_time_ns(unit));
        } else {
            due_ns = MIN(due_ns, now_ns + KILL_RETRY_NS);
        }
        if (unit->is_start_queued && !unit->suspension.is_active) {
            due_ns = MIN(due_ns, unit->lease_end_ns);
        }
    }
    struct pollfd sources[] = {
        {.fd = SD_LISTEN_FDS_START, .events = POLLIN},
        {.fd = server->client, .events = POLLIN},
        {.fd = server->restart_fd, .events = POLLIN},
        {.fd = server->bus != NULL ? systemd_get_fd(server->bus) : -1, .events = POLLIN},
    };
    uint64_t delay_ns = MAX(due_ns, now_ns) - now_ns;
    /* If poll() fails, the next iteration of the main loop only begins early. */
    (void)poll(sources, countof(sources), (int)((delay_ns + NS_PER_MS - 1) / NS_PER_MS));
}

int main(int argc, char **argv)
{
    static struct server server = {.client = -1};

    if (argc == 2 && streq(argv[1], "--kill-all")) {
        return kill_all_units(&server);
    }
    if (sd_listen_fds(0) != 1 || fcntl(SD_LISTEN_FDS_START, F_SETFL, O_NONBLOCK) < 0) {
        fprintf(stderr,
                "vipd-units: only vipd-units.socket starts this program; see docs/configure/units.md\n");
        return 2;
    }
    const sigset_t signals = mask_restart_signal(SIG_BLOCK);
    server.restart_fd = signalfd(-1, &signals, SFD_CLOEXEC);
    if (server.restart_fd < 0) {
        fprintf(stderr, "vipd-units: cannot wait for signals: %s\n", strerror(errno));
        return 1;
    }
    int err = adopt_started_units(&server);
    if (err < 0) {
        fprintf(stderr, "vipd-units: cannot read " STARTED_DIR ": %s\n", strerror(-err));
        return 1;
    }
    for (;;) {
        exit_if_restarted(&server);
        accept_daemon_and_receive_requests(&server);
        /* The daemon lists a VIP's units in the order in which they start. The loop runs backwards, so that
         * they stop in the reverse order. */
        for (unsigned i = server.n_units; i > 0; i--) {
            reconcile_unit_if_due(&server, &server.units[i - 1]);
            notify_watchdog_if_due(&server);
        }
        notify_watchdog_if_due(&server);
        send_unit_states_if_changed(&server);
        forget_finished_units(&server);
        if (server.client < 0 && server.n_units == 0 &&
            clock_ns(CLOCK_BOOTTIME) >= server.refusal_pause_end_ns) {
            return 0;
        }
        wait_for_message_or_deadline(&server);
    }
}
