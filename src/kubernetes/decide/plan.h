#ifndef VIPD_KUBERNETES_DECIDE_PLAN_H
#define VIPD_KUBERNETES_DECIDE_PLAN_H

/*
 * The pure function that turns Services, EndpointSlices, pools and VIPs into changes. It has no clock and no
 * I/O, and its result does not depend on the order of its input. docs/design/kubernetes.md has the rules.
 */

#include "kubernetes/decide/cluster.h"
#include "kubernetes/decide/occupied.h"
#include "kubernetes/read/node.h"
#include "kubernetes/read/pools.h"
#include "kubernetes/read/slice.h"

/* The reasons of events on Services. */
#define REASON_ADDRESS_ASSIGNED "AddressAssigned"
#define REASON_ADDRESS_HELD "AddressHeld"
#define REASON_NO_QUORUM "NoQuorum"
#define REASON_POOL_EXHAUSTED "PoolExhausted"
#define REASON_ADDRESS_NOT_IN_POOL "AddressNotInPool"
#define REASON_ADDRESS_IN_USE "AddressInUse"
#define REASON_NO_ELIGIBLE_NODE "NoEligibleNode"
#define REASON_ADDRESS_NOT_HELD "AddressNotHeld"
#define REASON_NOT_BALANCED "NotBalanced"
#define REASON_UNKNOWN_ANNOTATION "UnknownAnnotation"
#define REASON_UNREADABLE "Unreadable"
#define REASON_UNLISTED_PORTS_OPEN "UnlistedPortsOpen"
#define REASON_IGNORED_BY_KUBE_PROXY "IgnoredByKubeProxy"

struct plan_input
{
    const struct kube_service *const *services;
    size_t n_services;
    const struct kube_slice *const *slices;
    size_t n_slices;
    const struct kube_pod *const *pods;
    size_t n_pods;
    const struct kube_node *const *nodes;
    size_t n_nodes;
    const struct pools *pools;
    const struct cluster *cluster;
    const struct occupied *occupied;
    bool is_class_only;
    bool has_kube_proxy;
    bool awaits_members; /* Pods are about to join, so the addresses of a migration should wait for them. */
    bool may_have_other_branch; /* Members that a takeover has named may still run. */
    bool is_list_fresh;         /* The Services were listed after the controller's last change of a VIP. */
};

/* How a managed VIP should be. */
struct vip_change
{
    const struct cluster_vip *vip;      /* NULL for a new VIP */
    const struct kube_service *service; /* the first of its Services */
    const struct pool *pool;            /* If it is NULL, only `nodes` changes. */
    struct prefix address;
    char name[NAME_SIZE];
    uint64_t nodes;
    const char *interface; /* for an address outside the members' subnets, or NULL */
    uint64_t pool_digest;  /* of the pool's attributes and `interface` */
    char *ports;           /* as in "80,443,53/udp", or NULL if the plan does not set them */
};

struct balancer_change
{
    const struct kube_service *service;
    struct balancer balancer;
    bool is_new;
};

struct status_change
{
    const struct kube_service *service;
    struct addr addresses[FAMILIES_N];
    size_t n_addresses;
};

struct warning
{
    const struct kube_service *service;
    const char *reason;
    char *message;
    uint64_t digest; /* It is the same for two warnings that report the same fault. */
};

/* A Service whose address is held. */
struct holding
{
    const struct kube_service *service;
    const struct cluster_vip *vip;
};

struct pool_usage
{
    size_t n_used[FAMILIES_N];
};

/* The members are in the order in which the changes must be made. They point into the input. */
struct plan
{
    bool adds_proxy_check;
    struct vip_change *new_vips;
    size_t n_new_vips;
    struct balancer_change *balancers;
    size_t n_balancers;
    struct vip_change *changed_vips; /* Their names, nodes, ports or checks change. */
    size_t n_changed_vips;
    struct vip_change *evacuated_vips; /* Their nodes are narrowed, unless no such node could hold them. */
    size_t n_evacuated_vips;
    const struct balancer **deleted_balancers;
    size_t n_deleted_balancers;
    const struct cluster_vip **deleted_vips;
    size_t n_deleted_vips;
    struct status_change *statuses;
    size_t n_statuses;
    struct vip_change *outdated_vips; /* They may lack the other attributes of their pools. */
    size_t n_outdated_vips;
    bool deletes_proxy_check;

    struct warning *warnings;
    size_t n_warnings;
    struct holding *holdings;
    size_t n_holdings;
    struct pool_usage *pool_usage; /* in the order of the pools */
    size_t n_pending_services;
    bool awaits_probe;     /* A status will be written as soon as vipd has probed its address. */
    bool needs_fresh_list; /* A VIP seems unused, and will be deleted if a new list confirms that. */
};

/* Fills in *ret, which the caller frees with plan_clear(). */
void plan_make(const struct plan_input *input, struct plan *ret);

void plan_clear(struct plan *plan);

#endif
