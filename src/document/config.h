#ifndef VIPD_DAEMON_CONFIG_H
#define VIPD_DAEMON_CONFIG_H

/* The node's file, /etc/vipd/vipd.yaml: docs/reference/configuration.md describes it for users. */

#include "base/log.h"
#include "table/table.h"

#define CONFIG_ERROR_SIZE 512
#define CONFIG_PATH_MAX 1023      /* bytes of data and key-file: room is left for what is put behind them */
#define CONFIG_CONTROL_SIZE 108   /* sockaddr_un.sun_path, with the NUL */
#define CONFIG_KEY_SIZE 32        /* 256 bits */
#define CONFIG_KEYS_MAX 2         /* of a key file: the one in use first */
#define CONFIG_URL_SIZE 256       /* of a server's URL, with the NUL */
#define CONFIG_JOIN_MAX 16        /* addresses of members to ask */

enum config_fence
{
    CONFIG_FENCE_AUTO,      /* eBPF, or nftables where the host refuses eBPF */
    CONFIG_FENCE_KERNEL,    /* the eBPF program ends the lease; a host without it is refused at start */
    CONFIG_FENCE_NFTABLES,  /* rules of nftables end the lease */
    CONFIG_FENCE_ADDRESSES, /* valid_lft and the daemon's own timer alone */
};

struct config_peer
{
    char name[NAME_SIZE];
    struct endpoint at;
};

/* How this node sends notifications. Its user names and passwords are in a file of their own. */
struct config_notify
{
    char relay[CONFIG_URL_SIZE];     /* smtp:// or smtps://, of the mail server */
    char from[CONFIG_URL_SIZE];      /* the sender of mails; "" = vipd@ this host's name */
    char credentials[PATH_MAX];      /* absolute, as netrc(5); "" = none */
    char ca[PATH_MAX];               /* absolute: certificates to trust besides those of the host; "" = none */
    char proxy[CONFIG_URL_SIZE];     /* http:// or https://, by which webhooks go; "" = none */
};

#define CONFIG_PASSWORD_SIZE 81 /* TCP_MD5SIG_MAXKEYLEN, and the NUL */

/* A BGP router that the node's file names. */
struct config_neighbor
{
    struct addr addr;
    char dev[DEV_SIZE];    /* the interface of a link-local address; otherwise empty */
    struct addr source;    /* the node's address in the session; family 0 if not given */
    uint32_t as;           /* 0 if not given */
    uint32_t multihop_ttl; /* 0 for a router on the link */
    uint8_t families;      /* LINK_IPV4 and LINK_IPV6; 0 if not given */
};

/* How this node announces routed VIPs, where it is not as the cluster has it. */
struct config_bgp
{
    unsigned n; /* 0: the routers are the default gateways */
    struct config_neighbor neighbors[NEIGHBORS_MAX];
    uint32_t as;    /* 0: the cluster's */
    uint32_t table; /* of the kernel, for the routes; 0 if not given */
    bool uses_host_daemon;  /* `daemon: own` */
    bool skips_echoes;      /* `echo: false` */
    char include[PATH_MAX]; /* a file with options of BIRD for each session, or "" */
    char password[CONFIG_PASSWORD_SIZE]; /* of the sessions; "" = none */
};

/* What a key file holds. */
struct config_keys
{
    unsigned n;
    uint8_t key[CONFIG_KEYS_MAX][CONFIG_KEY_SIZE];
};

struct config
{
    char cluster[NAME_SIZE];
    char node[NAME_SIZE];
    struct endpoint listen;
    char data[PATH_MAX];     /* absolute */
    char key_file[PATH_MAX]; /* absolute; "" = none */
    struct config_keys keys; /* none, unless key-file is given */
    int n_peers; /* 1..NODES_MAX, this node among them; 0 with join */
    struct config_peer peers[NODES_MAX]; /* sorted by name (bytes) */
    int n_join; /* 0: founded with peers; else n_peers is 0 */
    struct endpoint join[CONFIG_JOIN_MAX];
    int n_interfaces; /* 0 = any whose subnet contains the VIP */
    char interfaces[LINKS_MAX][DEV_SIZE];
    char control[CONFIG_CONTROL_SIZE];
    char control_group[NAME_SIZE]; /* name or number of the group that may read there, */
    char admin_group[NAME_SIZE];   /* and of the one that may change */
    char checks_dir[PATH_MAX]; /* absolute: the programs of exec checks */
    char hooks_dir[PATH_MAX];  /* absolute: the programs of hooks */
    struct config_notify notify;
    struct config_bgp bgp;
    bool witness;
    struct timing timing;
    struct timing_range range; /* `timing: auto`: what the cluster chooses between */
    enum config_fence fence;
    enum log_level log;
};

/* Read the file at path, and the key file that it names. 0; or -errno, *ret untouched, with one line in error for a
 * person: "file:line:column: message", or "cannot read FILE: why". -EINVAL: the text; -EFBIG: a limit; others as
 * open(2) and read(2). */
[[nodiscard]] int config_load(const char *path, struct config *ret, char error[CONFIG_ERROR_SIZE]);

/* The same for `size` bytes that are called name in messages, and that need not name a key file. */
[[nodiscard]] int config_parse(const char *name, const void *bytes, size_t size, struct config *ret,
    char error[CONFIG_ERROR_SIZE]);

/* Read a key file again. As config_load(), without a place in the error; erase *ret after use. */
[[nodiscard]] int config_load_keys(const char *path, struct config_keys *ret, char error[CONFIG_ERROR_SIZE]);

/* What the founding nodes must agree on: FNV-1a of cluster, peers and timing. Comments, order of keys, notation of
 * addresses and durations make no difference. */
uint64_t config_founding_digest(const struct config *config);

/* Of a node, as its file can have them: its name; and an address at which others may find it. */
bool config_is_name(const char *text);
bool config_is_reachable(const struct addr *addr);

#endif
