#ifndef VIPD_KUBERNETES_READ_SERVICE_H
#define VIPD_KUBERNETES_READ_SERVICE_H

/* A Service of Kubernetes. What vipd calls a service is a "balancer" in this program. */

#include "kubernetes/read/object.h"

#define SERVICE_CLASS "vipd/vip"

enum transport
{
    TRANSPORT_TCP,
    TRANSPORT_UDP,
    TRANSPORT_SCTP,
};

struct kube_port
{
    enum transport transport;
    uint16_t port;
    uint16_t node_port; /* 0 if it has none */
};

enum kube_class
{
    KUBE_CLASS_NONE,
    KUBE_CLASS_VIPD,
    KUBE_CLASS_OTHER, /* It has another class, or is no load balancer. */
};

/* The value of the annotation vipd/balance. */
enum balance_wish
{
    BALANCE_AS_POOL,
    BALANCE_YES,
    BALANCE_NO,
    BALANCE_INVALID,
};

/* An unreadable Service has only its class, its request, its policy and its status, and may lack these too.
 */
struct kube_service
{
    struct object object;
    enum kube_class class;

    bool has_family[FAMILIES_N];
    int primary_family;
    bool is_one_family_enough; /* PreferDualStack */
    struct kube_port *ports;   /* in the order of kube_port_compare() */
    size_t n_ports;
    const char *proxy_label; /* the label because of which kube-proxy ignores it, or NULL */

    struct addr asked[FAMILIES_N]; /* The family is 0 where it asks for no address. */
    struct addr
        preferred[FAMILIES_N]; /* from kube-vip's annotation; they count only while it has no address */
    char *request_error;       /* why the addresses that it asks for are invalid, or NULL */
    char *pool;                /* NULL unless it names one */
    char *annotation_error;    /* a sentence about an unknown annotation that begins with vipd/, or NULL */
    uint64_t share_digest;     /* 0 unless it may share its address */
    uint64_t selector_digest;  /* It is the same for Services that select the same pods. */

    bool is_local; /* externalTrafficPolicy */
    bool is_sticky;
    uint16_t health_port;
    enum balance_wish balance;
    struct prefix *sources; /* the clients that may connect; with none, all may */
    size_t n_sources;
    bool has_unusable_sources; /* They are invalid, or too many for a balancer. */

    struct addr *status;
    size_t n_status;
};

extern const struct object_kind KUBE_SERVICE;

/* Returns whether this controller gives the Service its addresses. */
bool service_is_for_vipd(const struct kube_service *service, bool is_class_only);

/* Orders two ports by their protocols, and then by their numbers. */
int kube_port_compare(const void *a, const void *b);

#endif
