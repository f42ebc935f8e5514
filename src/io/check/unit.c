/* Asks systemd for a unit's state on the system bus, because only root may use systemd's private socket. */

#include "io/check/unit.h"

#include <sys/stat.h>
#include <systemd/sd-bus.h>

#include "base/buffer.h"

#define RUNTIME_DIR "/run/systemd/units"
#define EXIT_NO_ANSWER 2

/* Serves a host without D-Bus. systemd keeps a symbolic link for each unit that can have processes, from the
 * beginning of its start to the end of its stop. */
static int query_without_bus(const char *unit)
{
    const char *type = strrchr(unit, '.');
    struct stat link;

    if (access(RUNTIME_DIR, F_OK) < 0) {
        dprintf(STDOUT_FILENO, "systemd is not running on this host");
        return EXIT_FAILURE;
    }
    if (lstat(FORMAT_TEMP(RUNTIME_DIR "/invocation:%s", unit), &link) == 0) {
        dprintf(STDOUT_FILENO, "the unit is started");
        return EXIT_SUCCESS;
    }
    if (type != NULL && streq(type, ".service")) {
        dprintf(STDOUT_FILENO, "the unit is not started");
    } else {
        dprintf(STDOUT_FILENO,
                "the state of this type of unit needs D-Bus, which is not running on this host");
    }
    return EXIT_FAILURE;
}

/* Reads a property of the unit into *ret, which the caller frees. Returns a negative errno on a failure. */
static int get_unit_property(sd_bus *bus, const char *unit, const char *property, char **ret)
{
    AUTO_FREE char *path = NULL;

    int err = sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit, &path);
    if (err < 0) {
        return err;
    }
    return sd_bus_get_property_string(bus, "org.freedesktop.systemd1", path, "org.freedesktop.systemd1.Unit",
                                      property, NULL, ret);
}

int unit_check_query(const char *unit)
{
    CLEANUP(sd_bus_close_unrefp) sd_bus *bus = NULL;
    AUTO_FREE char *state = NULL;
    AUTO_FREE char *load_state = NULL;

    int err = sd_bus_open_system(&bus);
    if (err == -ENOENT || err == -ECONNREFUSED) {
        return query_without_bus(unit);
    }
    if (err >= 0) {
        err = get_unit_property(bus, unit, "ActiveState", &state);
    }
    if (err < 0) {
        dprintf(STDOUT_FILENO, "%s", strerror(-err));
        return EXIT_NO_ANSWER;
    }
    dprintf(STDOUT_FILENO, "the unit is %s", state);
    if (streq(state, "active") || streq(state, "reloading") || streq(state, "refreshing")) {
        return EXIT_SUCCESS;
    }
    if (get_unit_property(bus, unit, "LoadState", &load_state) >= 0 && !streq(load_state, "loaded")) {
        dprintf(STDOUT_FILENO, " (%s)", load_state);
    }
    return EXIT_FAILURE;
}

struct check_result unit_check_make_result(const struct child_result *child)
{
    /* systemd does not reply while it reloads, which is no fault of the unit. */
    if (child->end != CHILD_EXITED || child->code == EXIT_NO_ANSWER) {
        return check_make_result(CHECK_NOT_RUN, "the query to systemd failed: %s", child->why);
    }
    return check_make_result(child->passed ? CHECK_PASSED : CHECK_FAILED, "%s", child->output);
}
