#include "cli/setup/last_exit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/setup/host.h"

#define PROPERTY_SIZE 64
#define MESSAGE_SIZE 900
#define OF_VIPD "_SYSTEMD_UNIT=vipd.service" /* The option -u would also match systemd's own messages. */

static bool is_systemd_daemon_absent(struct cli *cli)
{
    bool has_default_socket = cli->socket == NULL || streq(cli->socket, VIPD_SOCKET_DEFAULT);

    if (!has_default_socket || cli->client != NULL || access("/run/systemd/system", F_OK) != 0) {
        return false;
    }
    int err = vipd_client_open(cli->socket, &cli->client);
    return err == -ENOENT || err == -ECONNREFUSED;
}

/* Returns `ret` with the first line that the program prints, which is empty if the program fails. */
static const char *read_first_line(const char *const *argv, char *ret, size_t size)
{
    if (host_run_program(argv, NULL, ret, size) != 0) {
        ret[0] = '\0';
    }
    ret[strcspn(ret, "\n")] = '\0';
    return ret;
}

static const char *read_unit_property(const char *name, char ret[PROPERTY_SIZE])
{
    const char *const argv[] = {"systemctl", "show", "-P", name, "vipd.service", NULL};

    return read_first_line(argv, ret, PROPERTY_SIZE);
}

constexpr char REMOVAL_STATUS[] = "6"; /* as in vipd.service */

/* Returns whether systemd has given up on vipd, or keeps restarting it. */
static bool has_unit_failed(void)
{
    char value[PROPERTY_SIZE];

    if (streq(read_unit_property("ActiveState", value), "failed")) {
        return true;
    }
    return streq(value, "activating") && !streq(read_unit_property("NRestarts", value), "0");
}

static void read_last_error(char ret[MESSAGE_SIZE])
{
    /* A mistake in the node configuration file is written to stderr, before the log has been opened. */
    static const char *const ARGV[] = {
        "journalctl", "-qb", "-rn1", "-ocat", OF_VIPD, "PRIORITY=3", "+", OF_VIPD, "_TRANSPORT=stdout", NULL};

    (void)setenv("SYSTEMD_COLORS", "0", 1);
    read_first_line(ARGV, ret, MESSAGE_SIZE);
}

int last_exit_report_failure(struct cli *cli)
{
    char message[MESSAGE_SIZE];

    if (!is_systemd_daemon_absent(cli)) {
        return 0;
    }
    if (streq(read_unit_property("ExecMainStatus", message), REMOVAL_STATUS)) {
        return complain(cli, ERROR_NO_DAEMON, "to join a cluster again, use vipctl join --replace",
                        "vipd is not running on this host, because its node was removed from the cluster");
    }
    if (!has_unit_failed()) {
        return 0;
    }
    read_last_error(message);
    if (message[0] == '\0') {
        return complain(cli, ERROR_NO_DAEMON, "sudo journalctl -u vipd shows the reason",
                        "vipd is not running on this host, because it has failed");
    }
    return complain(
        cli, ERROR_NO_DAEMON, "correct that, and run systemctl start vipd; journalctl -u vipd shows more",
        "vipd is not running on this host, because it has failed. Its last error was: %s", message);
}
