/* Gives each port of a balanced Service a service of vipd. See balancers.h. */

#include "kubernetes/decide/balancers.h"

#include "base/buffer.h"
#include "kubernetes/decide/endpoints.h"
#include "kubernetes/decide/names.h"
#include "kubernetes/support/memory.h"

struct balancers
{
    struct planner *planner;
    bool is_wanted[SERVICES_MAX]; /* by the index in the cluster's balancers */
    size_t n_free;
};

struct balancers *balancers_new(struct planner *planner)
{
    struct balancers *balancers = MUST_NEW(struct balancers, 1);

    balancers->planner = planner;
    balancers->n_free = SERVICES_MAX - planner->input->cluster->n_balancers;
    return balancers;
}

static const struct balancer *find_balancer(const struct cluster *cluster, const struct addr *vip,
                                            const struct kube_port *port)
{
    FOR_FIRST(balancer, cluster->balancers, cluster->n_balancers) {
        if (balancer->port == port->port && balancer->transport == port->transport &&
            addr_equal(&balancer->vip, vip)) {
            return balancer;
        }
    }
    return NULL;
}

static size_t count_sources(const struct kube_service *service, const struct addr *vip)
{
    size_t n_sources = 0;

    FOR_FIRST(source, service->sources, service->n_sources) {
        n_sources += source->addr.family == vip->family;
    }
    return n_sources;
}

static const char *find_obstacle_in_ports(const struct balancers *balancers, const struct claim *claim,
                                          const struct kube_service *service)
{
    size_t n_new = 0;

    FOR_FIRST(port, service->ports, service->n_ports) {
        const struct balancer *existing =
            find_balancer(balancers->planner->input->cluster, &claim->addr, port);

        if (port->transport == TRANSPORT_SCTP) {
            return "it uses SCTP";
        }
        if (port->node_port == 0 || service->health_port == 0) {
            return "it has no node ports";
        }
        if (existing != NULL && !existing->is_managed) {
            return "one of its ports belongs to a service of vipd that Kubernetes does not manage";
        }
        n_new += existing == NULL;
    }
    return n_new > balancers->n_free ? "vipd's limit of services would be exceeded" : NULL;
}

/* Returns why the Service cannot be balanced over these members, or NULL. */
static const char *find_obstacle(const struct balancers *balancers, const struct claim *claim,
                                 const struct kube_service *service, uint64_t members)
{
    size_t n_sources = count_sources(service, &claim->addr);

    if (service->balance == BALANCE_INVALID) {
        return "the annotation vipd/balance must be \"true\" or \"false\"";
    }
    if (!service->is_local) {
        return "it needs externalTrafficPolicy: Local";
    }
    if (service->has_unusable_sources || n_sources > SERVICE_ALLOW_MAX) {
        return "it has more source ranges than a service of vipd can have, or an invalid one";
    }
    if (service->n_sources > 0 && n_sources == 0) {
        return "it has no source range of this address family";
    }
    if (__builtin_popcountll(members) > BACKENDS_MAX) {
        return "it has pods on more nodes than a service of vipd can have backends";
    }
    FOR_BITS(member, members) {
        if (balancers->planner->member_addresses[member][family_of(&claim->addr)].family == 0) {
            return "a Node with its pods has no address of this family";
        }
    }
    return find_obstacle_in_ports(balancers, claim, service);
}

static bool is_name_used(const struct planner *planner, const char *name)
{
    FOR_FIRST(balancer, planner->input->cluster->balancers, planner->input->cluster->n_balancers) {
        if (streq(balancer->name, name)) {
            return true;
        }
    }
    FOR_FIRST(change, planner->plan->balancers, planner->plan->n_balancers) {
        if (streq(change->balancer.name, name)) {
            return true;
        }
    }
    return false;
}

static void choose_name(const struct planner *planner, const struct kube_service *service,
                        struct balancer *balancer)
{
    AUTO_FREE char *wanted = must_format("%s.%s%s.%u%s", service->object.namespace, service->object.name,
                                         balancer->vip.family == 6 ? ".v6" : "", balancer->port,
                                         balancer->transport == TRANSPORT_UDP ? ".udp" : "");
    unsigned attempt = 0;

    do {
        names_make_candidate(wanted, attempt++, balancer->name);
    } while (is_name_used(planner, balancer->name));
}

static bool has_backend(const struct balancer *balancer, const struct endpoint *wanted)
{
    FOR_FIRST(backend, balancer->backends, balancer->n_backends) {
        if (endpoint_equal(backend, wanted)) {
            return true;
        }
    }
    return false;
}

static bool has_source(const struct balancer *balancer, const struct prefix *wanted)
{
    FOR_FIRST(source, balancer->sources, balancer->n_sources) {
        if (source->len == wanted->len && addr_equal(&source->addr, &wanted->addr)) {
            return true;
        }
    }
    return false;
}

static bool are_balancers_equal(const struct balancer *a, const struct balancer *b)
{
    FOR_FIRST(backend, a->backends, a->n_backends) {
        if (!has_backend(b, backend)) {
            return false;
        }
    }
    FOR_FIRST(source, a->sources, a->n_sources) {
        if (!has_source(b, source)) {
            return false;
        }
    }
    return a->n_backends == b->n_backends && a->n_sources == b->n_sources && a->is_sticky == b->is_sticky &&
           a->check_port == b->check_port;
}

static void add_backend(struct balancer *balancer, const struct addr *addr, uint16_t port)
{
    const struct endpoint backend = {.addr = *addr, .port = port};

    if (!has_backend(balancer, &backend)) {
        balancer->backends[balancer->n_backends++] = backend;
    }
}

static void plan_port(struct balancers *balancers, const struct claim *claim,
                      const struct kube_service *service, const struct kube_port *port, uint64_t members)
{
    struct planner *planner = balancers->planner;
    const struct balancer *existing = find_balancer(planner->input->cluster, &claim->addr, port);
    struct balancer wanted = {.vip = claim->addr,
                              .transport = port->transport,
                              .port = port->port,
                              .check_port = service->health_port,
                              .is_sticky = service->is_sticky,
                              .is_managed = true};

    FOR_FIRST(source, service->sources, service->n_sources) {
        if (source->addr.family == claim->addr.family && !has_source(&wanted, source)) {
            wanted.sources[wanted.n_sources++] = *source;
        }
    }
    FOR_BITS(member, members) {
        add_backend(&wanted, &planner->member_addresses[member][family_of(&claim->addr)], port->node_port);
    }
    if (existing == NULL) {
        if (members == 0) {
            return;
        }
        choose_name(planner, service, &wanted);
        balancers->n_free--;
    } else {
        bool *is_wanted = &balancers->is_wanted[existing - planner->input->cluster->balancers];
        bool has_older_user = *is_wanted;

        *is_wanted = true;
        /* A service cannot be without backends, so it keeps its nodes while no pod serves. */
        FOR_FIRST(backend, existing->backends, members == 0 ? existing->n_backends : 0) {
            add_backend(&wanted, &backend->addr, port->node_port);
        }
        if (has_older_user || are_balancers_equal(&wanted, existing)) {
            return;
        }
        TEXT_COPY(wanted.name, existing->name);
    }
    *MUST_APPEND(planner->plan->balancers, planner->plan->n_balancers) =
        (struct balancer_change){.service = service, .balancer = wanted, .is_new = existing == NULL};
}

static bool has_managed_balancer(const struct cluster *cluster, const struct claim *claim,
                                 const struct kube_service *service)
{
    const struct balancer *balancer = find_balancer(cluster, &claim->addr, &service->ports[0]);

    return balancer != NULL && balancer->is_managed;
}

/* Without a pool, a Service stays as it is. */
static bool is_balanced_by_default(const struct cluster *cluster, const struct claim *claim,
                                   const struct kube_service *service)
{
    return claim->pool != NULL ? claim->pool->is_balanced : has_managed_balancer(cluster, claim, service);
}

bool balancers_plan_service(struct balancers *balancers, const struct claim *claim,
                            const struct kube_service *service)
{
    struct planner *planner = balancers->planner;
    struct kube_service effective = *service;

    if (service->balance == BALANCE_NO ||
        (service->balance == BALANCE_AS_POOL &&
         !is_balanced_by_default(planner->input->cluster, claim, service))) {
        return false;
    }
    if (service->balance == BALANCE_INVALID &&
        has_managed_balancer(planner->input->cluster, claim, service)) {
        planner_warn(planner, service, REASON_NOT_BALANCED,
                     "The annotation vipd/balance must be \"true\" or \"false\". The Service stays balanced");
        effective.balance = BALANCE_YES;
    }
    struct endpoints endpoints = endpoints_get(planner, service, family_of(&claim->addr));
    uint64_t members = endpoints.serving;
    const char *obstacle = find_obstacle(balancers, claim, &effective, members);
    if (obstacle != NULL) {
        planner_warn(planner, service, REASON_NOT_BALANCED, "The Service is not balanced on %s, because %s",
                     ADDR_TEXT(&claim->addr), obstacle);
        return false;
    }
    /* A Service without pods is normal, whereas vipd reports an outage if all backends of a service fail. */
    FOR_FIRST(port, service->ports, endpoints.has_pods ? service->n_ports : 0) {
        plan_port(balancers, claim, service, port, members);
    }
    return true;
}

void balancers_finish(struct balancers *balancers)
{
    const struct planner *planner = balancers->planner;
    const struct cluster *cluster = planner->input->cluster;

    for (size_t i = 0; i < cluster->n_balancers; i++) {
        const struct balancer *balancer = &cluster->balancers[i];
        const struct claim *claim = planner_find_claim(planner, &balancer->vip);

        if (!balancer->is_managed || balancers->is_wanted[i] || claim == NULL ||
            planner_has_unreadable_holder(claim)) {
            continue;
        }
        if (planner_is_served(claim) || planner_is_orphaned(claim) ||
            (planner_is_unused(claim) && planner->input->is_list_fresh)) {
            *MUST_APPEND(planner->plan->deleted_balancers, planner->plan->n_deleted_balancers) = balancer;
        }
    }
    free(balancers);
}
