/* vipd: the daemon's command line. */

#include <fcntl.h>
#include <getopt.h>
#include <malloc.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check_output.h"
#include "base/file.h"
#include "daemon/cluster/credential_file.h"
#include "daemon/cluster/join_client.h"
#include "daemon/context.h"
#include "daemon/daemon.h"
#include "daemon/fence/attachment.h"
#include "daemon/fence/nftables.h"
#include "daemon/services/services.h"
#include "daemon/tools/clean.h"
#include "daemon/tools/recover.h"
#include "daemon/vip/input_filter.h"
#include "io/control/access.h"
#include "io/process/confine.h"
#include "io/process/fd_store.h"
#include "io/process/manager.h"
#include "io/process/priority.h"
#include "io/process/privilege.h"
#include "io/process/resident.h"
#include "table/format.h"

#define OWN_PAGES (128 * 1024) /* bytes from which an allocation has pages of its own, which its end gives back */
#define DEFAULT_CONFIG "/etc/vipd/vipd.yaml"

/* vipd.8.in says the same at length. */
static int help(void)
{
    printf("usage: vipd [-c FILE] [--check | --credential | --recover [--yes NODES] |\n"
           "                       --join NAME | --clean | --formats]\n\n"
           "The daemon that keeps virtual IP addresses (VIPs) highly available. It runs on\n"
           "every node of a cluster. Use vipctl to manage it.\n\n"
           "  -c, --config FILE  node configuration file (default %s)\n"
           "      --check        validate the file and exit with 0 (valid) or 2 (invalid)\n"
           "      --credential   print this node's public key, for vipctl node add\n"
           "      --recover      after the permanent loss of a quorum, show how to continue\n"
           "                     with this node alone (docs/reference/without-quorum.md)\n"
           "      --yes NODES    with --recover: recover now; NODES lists all other members\n"
           "      --join NAME[=ADDRESS[:PORT]]\n"
           "                     request the cluster key with the join token on standard\n"
           "                     input (used by vipctl join)\n"
           "      --data DIR     with --join: the data directory for the node's credential\n"
           "      --clean        remove the VIPs and packet fence that a killed vipd left\n"
           "      --formats      print the first and the last data format that vipd reads\n"
           "  -h, --help         show this help\n"
           "  -V, --version      show the version\n\n"
           "Signals:\n"
           "  SIGTERM  move the VIPs to other nodes, then exit\n"
           "  SIGUSR2  exit for a restart; the next vipd process takes over the VIPs\n"
           "  SIGHUP   reload the key file\n",
           DEFAULT_CONFIG);
    return 0;
}

static int misused(void)
{
    fprintf(stderr, "vipd: run vipd --help to list the options\n");
    return 2;
}

/* It says who may change the cluster, and which programs are run. */
static bool others_can_write(const char *path)
{
    struct stat is;
    bool known = stat(path, &is) == 0 && S_ISREG(is.st_mode);

    return known && ((is.st_mode & S_IWOTH) != 0 || ((is.st_mode & S_IWGRP) != 0 && is.st_gid != 0) || (is.st_uid != 0 && is.st_uid != geteuid()));
}

static unsigned find_useful_privileges(const struct config *config)
{
    bool may_use_ebpf = config->fence == CONFIG_FENCE_AUTO || config->fence == CONFIG_FENCE_KERNEL;

    return may_use_ebpf ? PRIVILEGE_NETWORK | PRIVILEGE_BPF : PRIVILEGE_NETWORK;
}

static unsigned find_required_privileges(const struct config *config)
{
    if (config->witness) {
        return 0;
    }
    return config->fence == CONFIG_FENCE_KERNEL ? PRIVILEGE_NETWORK | PRIVILEGE_BPF : PRIVILEGE_NETWORK;
}

/* Before the first thread, and before anything comes from outside. */
static int confine(const struct config *config)
{
    const char *missing = NULL;
    gid_t group = access_group(config->control_group); /* This may load libraries, which are to be locked, too. */

    int err = resident_lock_program();
    if (err < 0) {
        log_write(LOG_MEMORY_UNLOCKED, "error=\"%s\"", strerror(-err));
    }
    priority_raise();
    int rv = privilege_drop(find_required_privileges(config), find_useful_privileges(config), group, &missing);
    if (rv == PRIVILEGE_MISSING) {
        log_write(LOG_FATAL, "what=\"%s is missing\" advice=\"start vipd as root, or with its systemd unit\"", missing);
        return rv;
    }
    if (rv == 0) {
        rv = confine_calls();
    }
    return log_error(LOG_FATAL, "dropping privileges", rv);
}

/* Returns whether the user of the systemd unit cannot read the key file, which root would not notice. */
static bool is_key_hidden_from_unit(const char *path, const struct config *config)
{
    struct stat key;

    if (!streq(path, DEFAULT_CONFIG) || access("/run/systemd/system", F_OK) != 0 || stat(config->key_file, &key) != 0) {
        return false;
    }
    const struct passwd *user = getpwnam("vipd");
    return user != NULL && key.st_uid != user->pw_uid && (key.st_mode & (S_IRGRP | S_IROTH)) == 0;
}

/* --check: the file can be read; what a person may have overlooked. */
static int show_check(const char *path, const struct config *config)
{
    printf("%s" CHECK_OUTPUT_VALID_MARKER "node %s of cluster %s, %d peer%s\n", path, config->node, config->cluster, config->n_peers, config->n_peers == 1 ? "" : "s");
    if (config->n_peers == 2) {
        printf("  Warning: with two nodes, exclusive VIPs fail over only if you have chosen an arbiter.\n"
               "  A third node is safer, and can be a witness (witness: true).\n"
               "  See docs/start/two-machines.md.\n");
    }
    if (is_key_hidden_from_unit(path, config)) {
        printf("  Warning: systemd runs vipd as the user vipd, which cannot read the key file.\n"
               "  Run: chown vipd %s\n", config->key_file);
    }
    if (others_can_write(path)) {
        printf("  Warning: other users can write this file, and could make themselves cluster administrators.\n"
               "  Run: chown root:root %s && chmod 644 %s\n", path, path);
    }
    return 0;
}

/* The node itself. */
static int run(const char *path, struct config *config)
{
    log_init(config->node, config->log);
    if (others_can_write(path)) {
        log_write(LOG_CONFIG_OPEN, "file=%s", path);
    }
    fd_store_inherit();
    attachment_inherit();
    nftables_inherit();
    input_filter_inherit();
    services_inherit();
    int rv = confine(config);
    if (rv) {
        log_stop();
        return rv == PRIVILEGE_MISSING ? DAEMON_UNFIT : 1;
    }
    /* The process has kept CAP_BPF only if it may use the eBPF packet fence. */
    fd_store_open(privilege_has_bpf_capability() && attachment_needs_stored_descriptors());
    return daemon_run(config, path);
}

int main(int argc, char **argv)
{
    static struct config config;
    static int check, credential, recover;
    static const struct option OPTIONS[] = {
        {"config", required_argument, NULL, 'c'}, {"check", no_argument, &check, 1},      {"credential", no_argument, &credential, 1},
        {"clean", no_argument, NULL, 'x'},        {"recover", no_argument, &recover, 1},  {"yes", required_argument, NULL, 'y'},
        {"join", required_argument, NULL, 'j'},   {"data", required_argument, NULL, 'd'}, {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'V'},      {"formats", no_argument, NULL, 'f'},    {0},
    };
    const char *path = DEFAULT_CONFIG, *whom = NULL, *data = NULL, *yes = NULL;
    char error[CONFIG_ERROR_SIZE];

    (void)file_open_missing_stdio(O_RDWR);
    mallopt(M_MMAP_THRESHOLD, OWN_PAGES); /* else glibc raises it, and what a large request needed stays with the process */
    for (int option; (option = getopt_long(argc, argv, "c:hV", OPTIONS, NULL)) != -1;) {
        switch (option) {
        case 'c':
            path = optarg;
            break;
        case 'j':
            whom = optarg;
            break;
        case 'd':
            data = optarg;
            break;
        case 'y':
            yes = optarg;
            break;
        case 'x':
            return clean_all();
        case 'f':
            printf("%u %u\n", FORMAT_FIRST, FORMAT_LAST);
            return 0;
        case 'h':
            return help();
        case 'V':
            printf("vipd %s\n", VIPD_VERSION);
            return 0;
        case '?':
            return misused();
        default:
            break;
        }
    }
    if (optind != argc) {
        fprintf(stderr, "vipd: unexpected argument '%s'\n", argv[optind]);
        return misused();
    }
    if (whom) {
        signal(SIGPIPE, SIG_IGN);
        return join_client_run(whom, data);
    }
    if (data || config_load(path, &config, error)) {
        fprintf(stderr, "vipd: %s\n", data ? "--data requires --join" : error);
        return 2;
    }
    if (check) {
        return show_check(path, &config);
    }
    if (credential) {
        return credential_file_print_public_key(&config);
    }
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file that may not grow is a disk without room */
    if (yes && !recover) {
        fprintf(stderr, "vipd: --yes requires --recover\n");
        return 2;
    }
    if (recover) {
        return recover_run(&config, yes);
    }
    return manager_choose_exit_status(run(path, &config));
}
