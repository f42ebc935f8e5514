#ifndef VIPD_KUBERNETES_DECIDE_CLUSTER_H
#define VIPD_KUBERNETES_DECIDE_CLUSTER_H

/* The state of vipd's cluster, as far as the decisions depend on it. */

#include "kubernetes/read/pod.h"
#include "kubernetes/read/service.h"
#include "table/limits.h"

#define MANAGER "kubernetes" /* the value of `managed_by` */
#define PROXY_CHECK_NAME "kube-proxy"
#define MEMBER_PORT 7400

struct member
{
    char name[NAME_SIZE];
    struct endpoint endpoint;
    char public_key[PUBLIC_KEY_SIZE]; /* "" if the cluster does not know it */
    bool is_running;
    bool is_silent; /* The leader does not hear it or, without a quorum, this node does not. */
    bool is_removing;
    bool is_witness;
    uint64_t podless_ms; /* how long the API server has shown no pod on its Node */
};

/* The addresses that the members have on their interfaces, and their gateways. */
struct networks
{
    struct prefix *prefixes;
    size_t n_prefixes;
    struct addr *gateways;
    size_t n_gateways;
    char interface[DEV_SIZE]; /* the one on which most members have their own address, or "" */
};

/* What vipd's probe has found out about the address of a VIP. */
enum vip_probe
{
    VIP_PROBE_PASSED, /* The VIP is held, or something other than a host keeps it down. */
    VIP_PROBE_PENDING,
    VIP_PROBE_MET_HOST,
    VIP_PROBE_MET_PROXY, /* A host answers for every address, so another address would be no better. */
};

struct cluster_vip
{
    char name[NAME_SIZE];
    struct addr addr;
    bool is_managed; /* by this controller */
    bool is_stateless;
    enum vip_probe probe;
    uint64_t nodes;            /* Bit i stands for member i. With no bit, all members are allowed. */
    uint64_t owner;            /* the bit of the member that holds it, or 0 */
    uint64_t failing_members;  /* the members on which one of its required checks does not pass */
    uint64_t moved;            /* It changes with each move. */
    char *ports;               /* its open ports, separated by commas; NULL unless it is managed */
    uint64_t checks_digest;    /* the sum of cluster_digest_text() over its required checks */
    uint64_t pool_digest;      /* `pool_digest` of its last update, or 0 if that is not known */
    uint64_t set_attributes;   /* Bit i is set if vipd_attribute() number i does not have its default. */
    uint64_t false_attributes; /* those of them that are false */
    char *trouble;             /* why it has not been served for some seconds, or NULL */
    char *trouble_cause;
};

/* A service of vipd. One that the controller manages has one VIP and one port. */
struct balancer
{
    char name[NAME_SIZE];
    struct addr vip;
    enum transport transport;
    uint16_t port;
    uint16_t check_port;
    bool is_sticky;
    struct endpoint backends[BACKENDS_MAX];
    size_t n_backends;
    struct prefix sources[SERVICE_ALLOW_MAX];
    size_t n_sources;
    bool is_managed;
};

enum proxy_check
{
    PROXY_CHECK_ABSENT,
    PROXY_CHECK_UNUSED, /* The controller manages it, and no VIP requires it. */
    PROXY_CHECK_PRESENT,
    PROXY_CHECK_UNPASSED, /* It is required, and passes on no member. */
};

struct cluster_check
{
    char name[NAME_SIZE];
    uint64_t failing_members; /* They fail it, or have no verdict yet. */
};

struct cluster
{
    struct member members[NODES_MAX];
    size_t n_members;
    struct networks networks;
    struct cluster_vip *vips;
    size_t n_vips;
    struct balancer *balancers;
    size_t n_balancers;
    enum proxy_check proxy_check;
    struct cluster_check checks[CHECKS_MAX];
    size_t n_checks;
};

uint64_t cluster_digest_text(const char *text);

/* Returns the index of the member with that name, or -1. */
int cluster_find_member(const struct cluster *cluster, const char *name);

/* Returns whether the VIPs should require kube-proxy's check. A check that passes nowhere would only keep
 * them down. `is_port_open` says whether kube-proxy answers on this node. */
bool cluster_wants_proxy_check(const struct cluster *cluster, bool is_port_open);

/* Frees the VIPs and the balancers. */
void cluster_clear_objects(struct cluster *cluster);

void cluster_clear_networks(struct cluster *cluster);

#endif
