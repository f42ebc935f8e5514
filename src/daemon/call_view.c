/* What the answers to clients are made of: the table, the core, and what this node knows of itself. */

#include <stdio.h>
#include <string.h>

#include "daemon/backends.h"
#include "daemon/call.h"
#include "daemon/services.h"

#define OUTLIVED_MS 3000 /* by a connection whose network is gone, at most */

/* Nodes to which there is a connection though nothing else has been heard of them for some time. */
static uint64_t connected(const struct daemon *d)
{
    uint64_t nodes = 0, known = members_close(d); /* of the others' connections the end is noticed late */
    for (int slot = 0; slot < NODES_MAX; slot++) {
        const struct node *node = &d->table->nodes[slot];
        nodes |= (uint64_t)(node->used && peers_is_connected(d->peers, node->id) &&
                            peers_silent_ms(d->peers, node->id) > OUTLIVED_MS) << slot;
    }
    return nodes & known;
}

#define HEARD_MS 3000 /* who said nothing for longer is not heard; those that rest speak more often */

static uint64_t heard(const struct daemon *d)
{
    uint64_t nodes = 0;
    for (int slot = 0; slot < NODES_MAX; slot++) {
        const struct node *node = &d->table->nodes[slot];
        nodes |= (uint64_t)(node->used && node->id != d->self && peers_silent_ms(d->peers, node->id) < HEARD_MS) << slot;
    }
    return nodes;
}

/* The interface with the address at which this node listens, if that is down. */
static const char *dead_link(const struct daemon *d, char ret[DEV_SIZE])
{
    if (!d->netlink || core_has_quorum(d->core, daemon_now())) {
        return NULL; /* the others are heard by it */
    }
    snprintf(ret, DEV_SIZE, "%s", netlink_dev_of(d->netlink, &d->config->listen.addr));
    return ret[0] && !netlink_is_up(d->netlink, ret) ? ret : NULL;
}

static void look_at_refusals(const struct daemon *d, const char *ret[NODES_MAX])
{
    for (int slot = 0; slot < NODES_MAX; slot++) {
        const struct node *node = &d->table->nodes[slot];
        ret[slot] = node->used ? members_refusal(d, node->id) : NULL;
    }
}

static void count_announcements(struct daemon *d)
{
    struct announce_stats stats;
    if (d->announce) {
        announce_stats(d->announce, &stats);
        d->metrics.announcements = stats.sent;
        d->metrics.announcements_failed = stats.failed;
    }
}

static unsigned interfaces(const void *netlink, const char **ret, unsigned max)
{
    return netlink_names(netlink, ret, max);
}

struct api_view requests_view(struct daemon *d, bool local)
{
    struct requests *r = d->requests;
    const struct peers_counters *peers = peers_counters(d->peers);
    const struct datagram_counters *datagrams = datagram_counters(d->datagram);
    unsigned n = 0;
    r->counters[n++] = (struct api_counter){"datagrams_received", datagrams->received};
    r->counters[n++] = (struct api_counter){"datagrams_malformed", d->counters.malformed + datagrams->oversize};
    r->counters[n++] = (struct api_counter){"datagrams_strangers", d->counters.strangers};
    r->counters[n++] = (struct api_counter){"datagrams_other_cluster", d->counters.other_cluster};
    r->counters[n++] = (struct api_counter){"datagrams_other_version", d->counters.other_version};
    r->counters[n++] = (struct api_counter){"datagrams_dropped", datagrams->dropped};
    r->counters[n++] = (struct api_counter){"datagrams_unsealed", peers->unsealed + peers->sessionless};
    r->counters[n++] = (struct api_counter){"datagrams_forged", peers->forged};
    r->counters[n++] = (struct api_counter){"datagrams_replayed", peers->replayed};
    r->counters[n++] = (struct api_counter){"connections_refused", peers->refused};
    r->counters[n++] = (struct api_counter){"connections_unproven", peers->unproven};
    r->counters[n++] = (struct api_counter){"connections_late", peers->late};
    r->counters[n++] = (struct api_counter){"connections_crowd", peers->evicted + peers->hasty};
    r->counters[n++] = (struct api_counter){"connections_malformed", peers->malformed};
    r->counters[n++] = (struct api_counter){"connections_lost", peers->lost};
    health_own(d, r->checks);
    hooks_describe(d, &r->hooks);
    backends_describe(d, &r->services);
    r->counters[n++] = (struct api_counter){"hooks_run", r->hooks.run};
    r->counters[n++] = (struct api_counter){"hooks_failed", r->hooks.failed};
    r->counters[n++] = (struct api_counter){"hooks_dropped", r->hooks.dropped};
    r->counters[n++] = (struct api_counter){"connections_reset", resets_count(d)};
    count_announcements(d);
    look_at_refusals(d, r->refusals);
    r->daemon = (struct api_daemon){
        .node = d->config->node,
        .cluster = d->config->cluster,
        .waits = d->table->cluster_id ? "" : founding_waits(d, r->waits, sizeof r->waits),
        .id = d->self,
        .started_ms = d->started_ms,
        .fence = d->fence ? "kernel" : "addresses",
        .fence_why = !d->fence               ? "the configuration says fence: addresses"
                     : d->fence_trouble[0] ? d->fence_trouble
                                           : NULL,
        .services_why = services_trouble(d)[0] ? services_trouble(d) : NULL,
        .names_interfaces = d->config->n_interfaces > 0,
        .listen = &d->config->listen,
        .off_address = d->netlink && !kernel_has_own_address(d)
                           ? addr_format(&d->config->listen.addr, r->own_address)
                           : NULL,
        .taken_address = d->netlink && netlink_is_duplicate(d->netlink, &d->config->listen.addr)
                             ? addr_format(&d->config->listen.addr, r->own_address)
                             : NULL,
        .connected = connected(d),
        .refusals = r->refusals,
        .n_keys = d->keys.n,
        .n_counters = n,
        .counters = r->counters,
        .checks = r->checks,
        .hooks = &r->hooks,
        .no_reset = resets_trouble(d),
        .services = &r->services,
        .metrics = &d->metrics,
        .notices = &d->notices_told,
        .heard = heard(d),
        .interfaces_ud = d->netlink,
        .interfaces = d->netlink ? interfaces : NULL,
        .dead_link = dead_link(d, r->dead_link),
        .data = d->disk.all ? d->config->data : NULL,
        .free_bytes = d->disk.free,
        .disk_bytes = d->disk.all,
        .reports_ud = r->reports,
        .report = r->report_of,
    };
    return (struct api_view){
        .core = d->core,
        .table = d->table,
        .daemon = &r->daemon,
        .scratch = &r->scratch,
        .survey = &r->survey,
        .now = daemon_now(),
        .wall_ms = daemon_wall_ms(),
        .local = local,
    };
}

#define INTRUDER_MS 3600000 /* for which people are told */

/* Whether the interface on which another node's VIP was has no address of that family now. */
static bool is_bare(const struct daemon *d)
{
    for (unsigned i = 0; i < d->report.n_links; i++) {
        const struct link *link = &d->report.links[i];
        for (unsigned k = 0; strcmp(link->name, d->intruder.dev) == 0 && k < link->n_prefixes; k++) {
            if (link->prefixes[k].addr.family == d->intruder.family) {
                return false;
            }
        }
    }
    return true;
}

struct api_view requests_own_view(struct daemon *d, bool local)
{
    struct api_view view = requests_view(d, local);
    if (d->intruder.at_ms != 0 && view.wall_ms - d->intruder.at_ms < INTRUDER_MS) {
        d->requests->daemon.intruder = d->intruder.what;
        d->requests->daemon.intruder_ms = d->intruder.at_ms;
        d->requests->daemon.bare_link = is_bare(d) ? d->intruder.dev : NULL;
    }
    if (d->brought) {
        d->requests->daemon.lacks_rule = brought_lack(d, d->requests->lacks_rule);
    }
    return view;
}

struct api_view call_view(struct daemon *d, struct call *call, bool local)
{
    struct api_view view = (api_has_survey(call->request.op) ? requests_own_view : requests_view)(d, local);
    call->note.document = call->document;
    call->note.error = call->document_error[0] ? call->document_error : NULL;
    call->note.arena = &call->note_arena;
    view.note = &call->note;
    view.admin = call->favoured && !call->request.dry_run;
    view.asked = call->from ? members_name(d, call->from) : d->config->node;
    return view;
}
