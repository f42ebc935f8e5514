/* Calls systemd's D-Bus interface, which org.freedesktop.systemd1(5) describes. */

#include "units/systemd.h"

#include <signal.h>
#include <systemd/sd-bus.h>

#include "base/buffer.h"
#include "base/heap.h"
#include "units/container_client.h"

#define PRIVATE_SOCKET "unix:path=/run/systemd/private"
#define DESTINATION "org.freedesktop.systemd1"
#define MANAGER_PATH "/org/freedesktop/systemd1"
#define MANAGER_INTERFACE "org.freedesktop.systemd1.Manager"
#define UNIT_PATH_PREFIX "/org/freedesktop/systemd1/unit"
#define UNIT_INTERFACE "org.freedesktop.systemd1.Unit"
#define SERVICE_INTERFACE "org.freedesktop.systemd1.Service"
#define CALL_TIMEOUT_US 1000000
#define STATE_SIZE 32

int systemd_open(sd_bus **ret)
{
    CLEANUP(sd_bus_close_unrefp) sd_bus *bus = NULL;

    int err = sd_bus_new(&bus);
    if (err < 0) {
        return err;
    }
    err = sd_bus_set_address(bus, PRIVATE_SOCKET);
    if (err < 0) {
        return err;
    }
    err = sd_bus_set_method_call_timeout(bus, CALL_TIMEOUT_US);
    if (err < 0) {
        return err;
    }
    err = sd_bus_start(bus);
    if (err < 0) {
        return err;
    }
    *ret = bus;
    bus = NULL;
    return 0;
}

void systemd_close(sd_bus *bus)
{
    sd_bus_close_unref(bus);
}

int systemd_get_fd(sd_bus *bus)
{
    return sd_bus_get_fd(bus);
}

/* On its private socket, systemd sends all signals without a subscription. */
int systemd_read_signals(sd_bus *bus, void (*on_changed)(void *ud, const char *name), void *ud)
{
    for (;;) {
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *message = NULL;
        AUTO_FREE char *name = NULL;

        int n = sd_bus_process(bus, &message);
        if (n <= 0) {
            return n;
        }
        const char *path = message != NULL ? sd_bus_message_get_path(message) : NULL;
        if (path != NULL && sd_bus_path_decode(path, UNIT_PATH_PREFIX, &name) > 0) {
            on_changed(ud, name);
        }
    }
}

static int get_state_property(sd_bus *bus, const char *path, const char *property, char ret[STATE_SIZE])
{
    AUTO_FREE char *value = NULL;

    int err = sd_bus_get_property_string(bus, DESTINATION, path, UNIT_INTERFACE, property, NULL, &value);
    if (err < 0) {
        return err;
    }
    text_copy(ret, STATE_SIZE, value);
    return 0;
}

static int get_job_id(sd_bus *bus, const char *path, uint32_t *ret)
{
    CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;

    int err = sd_bus_get_property(bus, DESTINATION, path, UNIT_INTERFACE, "Job", NULL, &reply, "(uo)");
    if (err < 0) {
        return err;
    }
    return sd_bus_message_read(reply, "(uo)", ret, NULL);
}

static enum systemd_activity parse_active_state(const char *state)
{
    if (streq(state, "inactive") || streq(state, "failed")) {
        return SYSTEMD_INACTIVE;
    }
    if (streq(state, "activating")) {
        return SYSTEMD_ACTIVATING;
    }
    if (streq(state, "deactivating")) {
        return SYSTEMD_DEACTIVATING;
    }
    return SYSTEMD_ACTIVE;
}

/* Reads the status of the unit at the D-Bus object `path`. Each property needs its own call, so the unit may
 * change between the calls. Returns 0 or -errno. */
static int read_unit_status(sd_bus *bus, const char *path, struct systemd_unit_status *ret)
{
    uint32_t job_before = 0;
    uint32_t job_after = 0;
    char active_state[STATE_SIZE];
    char load_state[STATE_SIZE];
    char file_state[STATE_SIZE];

    /*
     * A unit that restarts is inactive for a moment, and must not be mistaken for a stopped one. Its job id
     * is therefore read both before and after ActiveState, so that one of these reads finds the restart job.
     */
    int err = get_job_id(bus, path, &job_before);
    if (err < 0) {
        return err;
    }
    err = get_state_property(bus, path, "ActiveState", active_state);
    if (err < 0) {
        return err;
    }
    err = get_job_id(bus, path, &job_after);
    if (err < 0) {
        return err;
    }
    err = get_state_property(bus, path, "LoadState", load_state);
    if (err < 0) {
        return err;
    }
    err = get_state_property(bus, path, "UnitFileState", file_state);
    if (err < 0) {
        return err;
    }
    *ret = (struct systemd_unit_status){.activity = parse_active_state(active_state),
                                        .has_job = job_before != 0 || job_after != 0,
                                        .is_loaded = streq(load_state, "loaded"),
                                        .is_enabled = streq(file_state, "enabled")};
    return 0;
}

/* One unit, without its parts. */
struct single_unit
{
    struct systemd_unit_status status;
    bool is_umbrella;
};

static bool has_type(const char *name, const char *suffix)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && streq(dot, suffix);
}

/* Records why a service waits for its automatic restart. The next run resets the result. */
static int read_restart_reason(sd_bus *bus, const char *path, struct systemd_unit_status *status)
{
    AUTO_FREE char *result = NULL;
    char sub_state[STATE_SIZE];

    int err = sd_bus_get_property_string(bus, DESTINATION, path, SERVICE_INTERFACE, "Result", NULL, &result);
    if (err < 0) {
        return err;
    }
    err = get_state_property(bus, path, "SubState", sub_state);
    if (err < 0) {
        return err;
    }
    if (streq(sub_state, "auto-restart")) { /* Otherwise the result may be that of the next run. */
        status->awaits_next_run = streq(result, "success");
        status->awaits_restart = !status->awaits_next_run;
    }
    return 0;
}

static int read_single_unit(sd_bus *bus, const char *name, const char *path, struct single_unit *unit)
{
    AUTO_FREE char *type = NULL;
    char sub_state[STATE_SIZE];

    int err = read_unit_status(bus, path, &unit->status);
    if (err < 0) {
        return err;
    }
    if (!has_type(name, ".service")) {
        unit->is_umbrella = has_type(name, ".target");
        return 0;
    }
    err = sd_bus_get_property_string(bus, DESTINATION, path, SERVICE_INTERFACE, "Type", NULL, &type);
    if (err < 0) {
        return err;
    }
    unit->is_umbrella = streq(type, "oneshot");
    err = get_state_property(bus, path, "SubState", sub_state);
    if (err < 0) {
        return err;
    }
    if (streq(sub_state, "auto-restart")) {
        err = read_restart_reason(bus, path, &unit->status);
        if (err < 0) {
            return err;
        }
    }
    err = sd_bus_get_property_trivial(bus, DESTINATION, path, SERVICE_INTERFACE, "NRestarts", NULL, 'u',
                                      &unit->status.n_restarts);
    return MIN(err, 0);
}

static void free_names(char ***names)
{
    for (char **name = *names; name != NULL && *name != NULL; name++) {
        free(*name);
    }
    free(*names);
}

/* Returns 1 if starting the unit at `path` also starts the unit `name`, 0 if not, or -errno. */
static int pulls_in_unit(sd_bus *bus, const char *path, const char *name)
{
    static const char *const PROPERTIES[] = {"Wants", "Requires"};

    for (size_t i = 0; i < countof(PROPERTIES); i++) {
        CLEANUP(free_names) char **names = NULL;
        int err =
            sd_bus_get_property_strv(bus, DESTINATION, path, UNIT_INTERFACE, PROPERTIES[i], NULL, &names);
        if (err < 0) {
            return err;
        }
        for (char **other = names; other != NULL && *other != NULL; other++) {
            if (streq(*other, name)) {
                return 1;
            }
        }
    }
    return 0;
}

static int add_status_of_server(sd_bus *bus, const char *path, const struct systemd_unit_status *server,
                                struct systemd_unit_status *umbrella)
{
    int is_condition_met = 0;

    umbrella->n_restarts += server->n_restarts;
    umbrella->awaits_restart |= server->awaits_restart;
    umbrella->awaits_next_run |= server->awaits_next_run;
    if (server->activity != SYSTEMD_INACTIVE || server->has_job) {
        return 0;
    }
    /* The result is false if a Condition...= has skipped the server, or it was added after the start. */
    int err = sd_bus_get_property_trivial(bus, DESTINATION, path, UNIT_INTERFACE, "ConditionResult", NULL,
                                          'b', &is_condition_met);
    if (err < 0) {
        return err;
    }
    umbrella->has_dead_server |= is_condition_met != 0;
    return 0;
}

static int add_status_of_part(sd_bus *bus, const char *umbrella_path, const char *name,
                              struct systemd_unit_status *umbrella)
{
    AUTO_FREE char *path = NULL;
    struct single_unit part = {0};

    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    err = read_single_unit(bus, name, path, &part);
    if (err < 0) {
        return err;
    }
    int is_pulled_in = pulls_in_unit(bus, umbrella_path, name);
    if (is_pulled_in < 0) {
        return is_pulled_in;
    }
    bool is_server = is_pulled_in == 1 && !part.is_umbrella;
    bool is_busy = part.status.has_job || part.status.activity == SYSTEMD_ACTIVATING ||
                   part.status.activity == SYSTEMD_DEACTIVATING;
    /* A stop waits for all parts, but a start only for the servers. */
    umbrella->has_busy_part |= is_busy && (is_server || umbrella->activity == SYSTEMD_INACTIVE);
    if (!is_server) {
        return 0;
    }
    return add_status_of_server(bus, path, &part.status, umbrella);
}

int systemd_get_status(sd_bus *bus, const char *name, struct systemd_unit_status *ret)
{
    AUTO_FREE char *path = NULL;
    CLEANUP(free_names) char **parts = NULL;
    struct single_unit unit = {0};

    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    err = read_single_unit(bus, name, path, &unit);
    if (err < 0) {
        return err;
    }
    if (unit.is_umbrella) {
        err = sd_bus_get_property_strv(bus, DESTINATION, path, UNIT_INTERFACE, "ConsistsOf", NULL, &parts);
        if (err < 0) {
            return err;
        }
    }
    for (char **part = parts; part != NULL && *part != NULL; part++) {
        err = add_status_of_part(bus, path, *part, &unit.status);
        if (err < 0) {
            return err;
        }
    }
    *ret = unit.status;
    return 0;
}

static int queue_unit_job(sd_bus *bus, const char *method, const char *name)
{
    CLEANUP(sd_bus_error_free) sd_bus_error error = SD_BUS_ERROR_NULL;

    int err = sd_bus_call_method(bus, DESTINATION, MANAGER_PATH, MANAGER_INTERFACE, method, &error, NULL,
                                 "ss", name, "replace");
    if (err >= 0) {
        return 0;
    }
    if (err == -ETIMEDOUT || sd_bus_is_open(bus) <= 0) {
        return err;
    }
    fprintf(stderr, "systemd refuses %s for %s: %s\n", method, name,
            error.message != NULL ? error.message : strerror(-err));
    return 0;
}

int systemd_start_unit(sd_bus *bus, const char *name)
{
    return queue_unit_job(bus, "StartUnit", name);
}

int systemd_stop_unit(sd_bus *bus, const char *name)
{
    return queue_unit_job(bus, "StopUnit", name);
}

/* `whom` is "all", "main" or "control". Returns 0 or -errno. */
static int send_signal(sd_bus *bus, const char *path, const char *whom, int number)
{
    int err = sd_bus_call_method(bus, DESTINATION, path, UNIT_INTERFACE, "Kill", nullptr, nullptr, "si", whom,
                                 number);

    return MIN(err, 0);
}

/* A refusal is no error: the processes may just have ended. */
static int send_sigkill(sd_bus *bus, const char *path, const char *whom)
{
    int err = send_signal(bus, path, whom, SIGKILL);

    if (err == -ETIMEDOUT || (err < 0 && sd_bus_is_open(bus) <= 0)) {
        return err;
    }
    return 0;
}

static int kill_service(sd_bus *bus, const char *name, const char *path)
{
    AUTO_FREE char *mode = NULL;
    int may_kill = 0;

    int err = sd_bus_get_property_trivial(bus, DESTINATION, path, SERVICE_INTERFACE, "SendSIGKILL", NULL, 'b',
                                          &may_kill);
    if (err < 0) {
        return err;
    }
    err = sd_bus_get_property_string(bus, DESTINATION, path, SERVICE_INTERFACE, "KillMode", NULL, &mode);
    if (err < 0) {
        return err;
    }
    if (may_kill == 0 || streq(mode, "none")) {
        fprintf(stderr, "not killing %s: it has SendSIGKILL=no or KillMode=none\n", name);
        return 0;
    }
    fprintf(stderr, "killing %s: it has failed a check, and does not stop\n", name);
    if (!streq(mode, "process")) {
        return send_sigkill(bus, path, "all");
    }
    err = send_sigkill(bus, path, "control");
    if (err < 0) {
        return err;
    }
    return send_sigkill(bus, path, "main");
}

/* Kills the unit if it is a server that is stopping. Returns 1 if it is an umbrella, otherwise 0 or -errno.
 */
static int kill_if_stopping_server(sd_bus *bus, const char *name)
{
    AUTO_FREE char *path = NULL;
    struct single_unit unit = {0};
    char sub_state[STATE_SIZE];

    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    err = read_single_unit(bus, name, path, &unit);
    if (err < 0) {
        return err;
    }
    if (unit.is_umbrella) {
        return 1;
    }
    if (!has_type(name, ".service") || unit.status.activity != SYSTEMD_DEACTIVATING) {
        return 0;
    }
    err = get_state_property(bus, path, "SubState", sub_state);
    if (err < 0) {
        return err;
    }
    if (streq(sub_state, "stop-post")) {
        return 0; /* The server has ended, and the unit is cleaning up. */
    }
    return kill_service(bus, name, path);
}

/* Returns 1 if one of the service's processes is a container's client, 0 if none is, or -errno. */
static int runs_container_client(sd_bus *bus, const char *path)
{
    CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;

    int err = sd_bus_call_method(bus, DESTINATION, path, SERVICE_INTERFACE, "GetProcesses", NULL, &reply, "");
    if (err < 0) {
        return err;
    }
    err = sd_bus_message_enter_container(reply, SD_BUS_TYPE_ARRAY, "(sus)");
    if (err < 0) {
        return err;
    }
    for (;;) {
        const char *command_line = NULL;
        int n_read = sd_bus_message_read(reply, "(sus)", NULL, NULL, &command_line);
        if (n_read <= 0) {
            return n_read;
        }
        if (container_client_matches(command_line)) {
            return 1;
        }
    }
}

/* Kills the processes of a service. Returns 1 if the unit is an umbrella, otherwise 0 or -errno. */
static int kill_if_working_service(sd_bus *bus, const char *name)
{
    AUTO_FREE char *path = NULL;
    AUTO_FREE char *type = NULL;
    char sub_state[STATE_SIZE];

    if (!has_type(name, ".service")) {
        return has_type(name, ".target");
    }
    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    err = sd_bus_get_property_string(bus, DESTINATION, path, SERVICE_INTERFACE, "Type", NULL, &type);
    if (err < 0) {
        return err;
    }
    bool is_oneshot = streq(type, "oneshot");
    /* A service whose processes cannot be listed is killed too. */
    if (runs_container_client(bus, path) == 1) {
        fprintf(stderr, "not killing %s: its container would keep running\n", name);
        return is_oneshot;
    }
    err = get_state_property(bus, path, "SubState", sub_state);
    if (err < 0) {
        return err;
    }
    /* The ExecStop= of a one-shot service undoes what its ExecStart= has set up. */
    if (streq(sub_state, "stop-post") || (is_oneshot && streq(sub_state, "stop"))) {
        return is_oneshot;
    }
    err = send_sigkill(bus, path, "all");
    if (err < 0) {
        return err;
    }
    return is_oneshot;
}

/* Calls kill_one() for the unit, and for each of its parts if that call returns 1. Returns 0 or -errno. */
static int kill_unit_and_parts(sd_bus *bus, const char *name, int (*kill_one)(sd_bus *bus, const char *name))
{
    AUTO_FREE char *path = NULL;
    CLEANUP(free_names) char **parts = NULL;

    int is_umbrella = kill_one(bus, name);
    if (is_umbrella <= 0) {
        return is_umbrella;
    }
    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    err = sd_bus_get_property_strv(bus, DESTINATION, path, UNIT_INTERFACE, "ConsistsOf", NULL, &parts);
    if (err < 0) {
        return err;
    }
    for (char **part = parts; part != NULL && *part != NULL; part++) {
        err = kill_one(bus, *part);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

int systemd_kill_stopping_unit(sd_bus *bus, const char *name)
{
    return kill_unit_and_parts(bus, name, kill_if_stopping_server);
}

int systemd_kill_unit_at_once(sd_bus *bus, const char *name)
{
    return kill_unit_and_parts(bus, name, kill_if_working_service);
}

static int get_change_time(sd_bus *bus, const char *path, uint64_t *ret_us)
{
    int err = sd_bus_get_property_trivial(bus, DESTINATION, path, UNIT_INTERFACE,
                                          "StateChangeTimestampMonotonic", nullptr, 't', ret_us);

    return MIN(err, 0);
}

/* Returns 1 if SIGSTOP would halt all work of the service until SIGCONT, 0 if not, or -errno. */
static int can_suspend_service(sd_bus *bus, const char *path)
{
    char sub_state[STATE_SIZE];
    uint32_t job = 0;
    uint64_t watchdog_us = 0;

    int err = get_state_property(bus, path, "SubState", sub_state);
    if (err < 0) {
        return err;
    }
    if (!streq(sub_state, "running")) {
        return 0; /* The service is starting, reloading or stopping, or it is a one-shot service. */
    }
    err = get_job_id(bus, path, &job);
    if (err < 0) {
        return err;
    }
    err = sd_bus_get_property_trivial(bus, DESTINATION, path, SERVICE_INTERFACE, "WatchdogUSec", nullptr, 't',
                                      &watchdog_us);
    if (err < 0) {
        return err;
    }
    /* For a job or a watchdog, systemd sends SIGCONT, and may start the service again. */
    if (job != 0 || (watchdog_us != 0 && watchdog_us != UINT64_MAX)) {
        return 0;
    }
    return runs_container_client(bus, path) == 0;
}

int systemd_suspend_unit(sd_bus *bus, const char *name, uint64_t *ret_changed_us)
{
    AUTO_FREE char *path = nullptr;

    if (!has_type(name, ".service")) {
        return 0;
    }
    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    /* The time is read first, so that it also reveals a change between the following calls. */
    err = get_change_time(bus, path, ret_changed_us);
    if (err < 0) {
        return err;
    }
    int can_suspend = can_suspend_service(bus, path);
    if (can_suspend <= 0) {
        return can_suspend;
    }
    err = send_signal(bus, path, "all", SIGSTOP);
    if (err < 0) {
        return err;
    }
    return 1;
}

int systemd_is_unit_disturbed(sd_bus *bus, const char *name, uint64_t changed_us)
{
    AUTO_FREE char *path = nullptr;
    uint32_t job = 0;
    uint64_t last_changed_us = 0;

    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    err = get_job_id(bus, path, &job);
    if (err < 0) {
        return err;
    }
    err = get_change_time(bus, path, &last_changed_us);
    if (err < 0) {
        return err;
    }
    return job != 0 || last_changed_us != changed_us;
}

int systemd_continue_unit(sd_bus *bus, const char *name)
{
    AUTO_FREE char *path = nullptr;

    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    return send_signal(bus, path, "all", SIGCONT);
}
