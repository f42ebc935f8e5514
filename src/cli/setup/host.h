#ifndef VIPD_CLI_HOST_H
#define VIPD_CLI_HOST_H

/* The steps that `vipctl init` and `vipctl join` share: check that this host can become a node, write the
 * node's files, and start vipd.
 *
 * Where a function here returns an exit code, it has already printed the error. */

#include <net/if.h>

#include "cli/cli.h"

#define HOST_NAME_SIZE 64     /* bytes of a node name or cluster name, including the NUL */
#define HOST_ENDPOINT_SIZE 64 /* bytes of "[ADDRESS]:PORT", including the NUL */
#define HOST_KEYS_SIZE 160    /* bytes of two cluster keys, one per line, including the NUL */

/* The result of host_start_daemon() when the user has to start vipd by hand. */
#define HOST_NOT_STARTED (-1)

/* The paths and settings with which this host is set up as a node. */
struct host
{
    const char *config;      /* path of the node's configuration file */
    const char *data;        /* path of the data directory */
    const char *socket;      /* path of the daemon's control socket */
    char key_file[PATH_MAX]; /* path of the cluster key, in the directory of the configuration file */
    char log[PATH_MAX];      /* path of vipd's log file, used only without systemd */
    char vipd[PATH_MAX];     /* path of the vipd executable */
    char node[HOST_NAME_SIZE];
    bool uses_systemd;    /* systemd runs vipd, so the key file must belong to the unit's user */
    bool start_requested; /* --start was given: vipctl starts vipd itself, without systemd */
    pid_t pid;            /* process id of the vipd that --start has started, or 0 */
};

/* The values for a new node's configuration file. Everything else is copied from docs/vipd.yaml.example. */
struct host_config
{
    const char *cluster;
    const char *listen;
    const char *members; /* endpoints to join, as "A:P, B:P"; NULL to bootstrap a new cluster */
    const char *timing;  /* name of the profile of heartbeat and lease times; NULL for the default */
    bool witness;
};

/* Fills in the paths in *ret from the options --config, --data and --start. Returns 0, or an exit code if a
 * path is invalid or the user is not root. */
int host_locate_files(struct cli *cli, struct host *ret);

/* Fills in *ret from the options --name, --config, --data and --start, and checks that this host can become a
 * node. Returns 0, or an exit code if the user is not root, vipd is not installed, or the host already has
 * the configuration or the data of a node and --replace is not given. */
int host_prepare_node_setup(struct cli *cli, struct host *ret);

/* Returns whether a data directory holds more than an earlier attempt to join leaves behind. */
bool host_directory_has_node_data(const char *path);

/* Prints the result of --dry-run: the node that this host would become. `endpoint` may be NULL. */
void host_print_dry_run(struct cli *cli, const struct host *host, const char *endpoint);

/* Runs a program and waits for it to exit. `input` is written to its standard input, and may be NULL. Up to
 * size - 1 bytes of its standard output and a NUL are stored in `output`; if `output` is NULL, the program
 * inherits vipctl's standard output. Returns the exit status, or -1 if the program could not be run or was
 * killed. */
int host_run_program(const char *const *argv, const char *input, char *output, size_t size);

/* Resolves `name`, such as "lib/systemd/system/vipd.service", relative to the prefix under which vipd is
 * installed. Returns false if there is no such file. */
bool host_find_installed_file(const struct host *host, const char *name, char ret[PATH_MAX]);

/*
 * Looks up a value in program output whose lines have the form "KEY VALUE". Among the lines that begin with
 * `key`, it takes number `index` (counted from 0), and copies its value to `ret`. Returns `ret`, or NULL if
 * there is no such line.
 */
const char *host_find_output_value(const char *output, const char *key, unsigned index, char *ret,
                                   size_t size);

/* Determines the "ADDRESS:PORT" at which the other nodes reach this host, and the interface of that address.
 * `given` is an address or a host name, with or without a port; if it is NULL, the address is detected.
 * Returns 0 or an exit code. */
int host_resolve_endpoint(struct cli *cli, const char *given, char ret[HOST_ENDPOINT_SIZE],
                          char ret_dev[IF_NAMESIZE]);

/* Checks that no other program uses "ADDRESS:PORT", with TCP or UDP. Returns 0 or an exit code. */
int host_check_port_is_free(struct cli *cli, const char *endpoint);

/* Writes the key file, and then the configuration file. `keys` has one key per line; if it is NULL, an
 * existing key file is kept, or a new key is generated. Returns 0 or an exit code. */
int host_write_files(struct cli *cli, const struct host *host, const struct host_config *config,
                     const char *keys);

/*
 * Checks that the configuration file can be written. This reveals a failure before the cluster has added
 * this host as a node. Returns 0 or an exit code.
 */
int host_check_config_is_writable(struct cli *cli, const struct host *host);

/* Checks that there is no key file yet, because a joining host receives the cluster's key. Returns 0 or an
 * exit code. */
int host_check_no_key_file(struct cli *cli, const struct host *host);

/* Starts vipd and waits until its control socket exists. Returns 0, an exit code, or HOST_NOT_STARTED after
 * printing how to start vipd by hand. */
int host_start_daemon(struct cli *cli, struct host *host);

/* Checks whether the vipd that --start has started is still running. Returns 0 if it is, or if vipctl has
 * started no process; otherwise an exit code. */
int host_check_daemon_is_alive(struct cli *cli, struct host *host);

#endif
