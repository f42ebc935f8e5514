/* Calls systemd's D-Bus interface, which org.freedesktop.systemd1(5) describes. */

#include "units/systemd.h"

#include <systemd/sd-bus.h>

#include "base/heap.h"

#define PRIVATE_SOCKET "unix:path=/run/systemd/private"
#define DESTINATION "org.freedesktop.systemd1"
#define MANAGER_PATH "/org/freedesktop/systemd1"
#define MANAGER_INTERFACE "org.freedesktop.systemd1.Manager"
#define UNIT_PATH_PREFIX "/org/freedesktop/systemd1/unit"
#define UNIT_INTERFACE "org.freedesktop.systemd1.Unit"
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

int systemd_get_status(sd_bus *bus, const char *name, struct systemd_unit_status *ret)
{
    AUTO_FREE char *path = NULL;

    int err = sd_bus_path_encode(UNIT_PATH_PREFIX, name, &path);
    if (err < 0) {
        return err;
    }
    return read_unit_status(bus, path, ret);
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
