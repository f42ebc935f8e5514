#ifndef VIPD_CLI_HOST_H
#define VIPD_CLI_HOST_H

/* What vipctl init and join do on this host: look whether it can become a node, write its files, start vipd. */

#include <net/if.h>

#include "cli/cli.h"

#define HOST_NAME_SIZE 64 /* of a node or a cluster, with the NUL */
#define HOST_AT_SIZE 64   /* "[ADDRESS]:PORT", with the NUL */
#define HOST_KEYS_SIZE 160 /* two keys, a line each, with the NUL */

struct host
{
    const char *config;  /* path of the node's file */
    const char *data;
    const char *socket;
    char key_file[PATH_MAX]; /* beside the file, as is the log */
    char log[PATH_MAX];
    char vipd[PATH_MAX];
    char node[HOST_NAME_SIZE];
    bool systemd; /* its unit runs vipd: files belong to the unit's user */
    bool start;   /* without systemd: start vipd all the same */
    pid_t pid;    /* of the vipd that was started so */
};

/* What stands in the node's file; the rest is as in docs/vipd.yaml.example. */
struct host_file
{
    const char *cluster, *listen;
    const char *members; /* NULL: it founds a cluster; else "A:P, B:P" */
    const char *timing;  /* NULL: default */
    bool witness;
};

/* host.c: reads the command's options (name, config, data, start) and looks at the host. 0, or an exit code after the complaint: no
 * root, no vipd, or it is a node already, or has the data of one. */
int host_open(struct cli *cli, struct host *ret);
/* --dry-run: what would be made. `at` may be NULL. Returns 0. */
int host_tried(struct cli *cli, const struct host *host, const char *at);
/* Runs a program and waits for it. `input` (may be NULL) is its standard input; what it prints, up to size - 1 bytes, and a NUL go to
 * output (may be NULL: it goes where vipctl's own does). Its exit status, or -1: it could not be run, or was killed. */
int host_run(const char *const *words, const char *input, char *output, size_t size);
/* The file `name` of the installation that vipd belongs to, like "lib/systemd/system/vipd.service"; false: it has none. */
bool host_installed(const struct host *host, const char *name, char ret[PATH_MAX]);
/* With text of host_run(): the rest of the line that begins with `word` and a blank, the n-th one; NULL. */
const char *host_line(const char *text, const char *word, unsigned n, char *ret, size_t size);

/* host_address.c: "ADDRESS:PORT" by which the other nodes reach this host: what `given` means, an address or a name, with or without a port; NULL: found
 * out. *ret_dev is its interface. 0, or an exit code after the complaint. */
int host_address(struct cli *cli, const char *given, char ret[HOST_AT_SIZE], char ret_dev[IF_NAMESIZE]);

/* 0; or the complaint that something else listens at "ADDRESS:PORT". */
int host_port_is_free(struct cli *cli, const char *at);

/* host_files.c: the key (lines of it; NULL: a new one, or the one that is there) and then the node's file. */
int host_write(struct cli *cli, const struct host *host, const struct host_file *file, const char *keys);

/* 0; or why the node's file cannot be written: known before a cluster adds this host. */
int host_can_write(struct cli *cli, const struct host *host);
/* 0; or the complaint that there is a key: one that joins gets the cluster's. */
int host_lacks_key(struct cli *cli, const struct host *host);

/* Starts vipd and waits until it answers. 0; an exit code after the complaint; HOST_LEFT: by hand, and that was said. */
#define HOST_LEFT (-1)
int host_start(struct cli *cli, struct host *host);
/* Why it does not run any more, as a complaint; 0: it runs. */
int host_died(struct cli *cli, struct host *host);

#endif
