/* Names the limits of services that apply to this host; see service_limits.h. */

#include "api/problems/service_limits.h"

#include "api/api.h"
#include "api/problems/finding.h"

static void add_note(const struct api_call *call, const char *message, struct finding finding)
{
    finding.ok = true;
    api_add_finding(call, message, &finding);
}

static void diagnose_routes(const struct api_call *call, const struct service_limits *limits)
{
    const char *node = call->daemon->node;

    if (limits->exceeded_routes_max != 0) {
        add_note(
            call,
            api_format(call, "node %s has more than %u routes, so the replies of services ignore them", node,
                       limits->exceeded_routes_max),
            (struct finding){
                .cause = PROBLEM_TOO_MANY_ROUTES,
                .effect = "a client gets no answer unless a route to it uses the interface of its requests",
                .advice = "add a default route through the VIP's interface, or import fewer routes",
            });
    }
    if (limits->unselected_table != 0) {
        const char *vip = api_format(call, "%s", ADDR_TEXT(&limits->unselected_vip));
        add_note(
            call,
            api_format(call,
                       "routing table %u of node %s leads through the interface of %s, but no rule selects "
                       "the table by that address",
                       limits->unselected_table, node, vip),
            (struct finding){
                .cause = PROBLEM_ROUTING_TABLE_UNSELECTED,
                .effect =
                    "the clients that this table has routes to may get no answer from the VIP's services",
                .command = api_format(call, "vipctl vip set %s --rule 'from %s table %u'", vip, vip,
                                      limits->unselected_table),
            });
    }
}

static void diagnose_tunnel(const struct api_call *call, const struct service_limits *limits)
{
    if (limits->tunnel[0] == '\0') {
        return;
    }
    add_note(call,
             api_format(call,
                        "interface %s of node %s has no Ethernet header, so services ignore its packets",
                        limits->tunnel, call->daemon->node),
             (struct finding){
                 .cause = PROBLEM_TUNNEL_NOT_BALANCED,
                 .effect = "while the node holds a VIP, its services work for no client or backend behind "
                           "that interface",
                 .advice = "if there are any, end the tunnel on a router, or run a proxy on the VIP",
             });
}

static const char *describe_published_backend(const struct api_call *call,
                                              const struct published_backend *backend,
                                              const char *circumstance)
{
    return api_format(call, "backend %s of service %s is a published port of node %s, and %s",
                      ENDPOINT_TEXT(&backend->at), backend->service, call->daemon->node, circumstance);
}

static void diagnose_published_ports(const struct api_call *call, const struct service_limits *limits)
{
    if (limits->only_backend.service[0] != '\0') {
        add_note(
            call, describe_published_backend(call, &limits->only_backend, "no other host has a backend"),
            (struct finding){
                .cause = PROBLEM_PUBLISHED_PORT_ALONE,
                .effect =
                    "while the node holds the VIP, its own processes and containers cannot use the service",
                .advice = "add a backend on another host, or list the container's own address as the backend",
            });
    }
    if (limits->proxied.service[0] != '\0') {
        add_note(call, describe_published_backend(call, &limits->proxied, "a proxy listens at that port too"),
                 (struct finding){
                     .cause = PROBLEM_PUBLISHED_PORT_PROXIED,
                     .effect = "while the node holds the VIP, some connections of its own processes and "
                               "containers to the service fail",
                     .advice = "with Docker, set \"userland-proxy\": false in /etc/docker/daemon.json",
                 });
    }
}

void api_diagnose_service_limits(const struct api_call *call)
{
    const struct service_limits *limits = call->daemon->service_limits;

    if (limits != NULL) {
        diagnose_routes(call, limits);
        diagnose_tunnel(call, limits);
        diagnose_published_ports(call, limits);
    }
}
