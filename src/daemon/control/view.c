/* What the answers to clients are made of: the table, the core, and what this node knows of itself. What each node alone can know it also reports to the
 * leader, which tells people of any node (api/problems/own.c, docs/design/problems.md). */

#include "base/fnv.h"
#include "daemon/control/call.h"
#include "daemon/vip/kernel.h"
#include "daemon/services/services.h"

#define HEARD_MS 3000       /* who said nothing for longer is not heard; those that rest speak more often */
#define INTRUDER_MS 3600000 /* for which people are told */
#define LOOK_MS 1000u
#define AGAIN_MS 30000u                  /* from report to report while nothing changes: one may have been lost with a connection */
#define REPORT_BYTES ((size_t)256 << 10) /* of the values of one */
#define SENT_BYTES ((size_t)32 << 10)

/* ---------------------------------------------------------------- the view */

static unsigned interfaces(const void *netlink, const char **ret, unsigned max)
{
    unsigned n = 0;

    FOR_MIRROR_LINKS(link, netlink_mirror(netlink)) {
        if (n < max && !link->loopback && !mirror_is_vmac(link)) {
            ret[n++] = link->name;
        }
    }
    return n;
}

/* Of a node that is not heard the last word is old. */
static const struct value *report_of(const void *ud, int node)
{
    const struct daemon *d = ud;
    const struct node_report *report = &d->requests->reports[node];
    enum node_state state = core_node_state(d->core, node, daemon_now());

    return state != NODE_STATE_DOWN && state != NODE_STATE_FENCED && report->id == d->table->nodes[node].id ? report->args : NULL;
}

static unsigned count(const struct daemon *d, struct requests *r)
{
    const struct peers_counters *peers = peers_counters(d->peers);
    const struct datagram_counters *datagrams = datagram_counters(d->datagram);
    const struct api_counter counters[] = {
        {"datagrams_received", datagrams->received},
        {"datagrams_malformed", d->counters.malformed + datagrams->oversize},
        {"datagrams_strangers", d->counters.strangers},
        {"datagrams_other_cluster", d->counters.other_cluster},
        {"datagrams_other_version", d->counters.other_version},
        {"datagrams_dropped", datagrams->dropped},
        {"datagrams_unsealed", peers->unsealed + peers->sessionless},
        {"datagrams_forged", peers->forged},
        {"datagrams_replayed", peers->replayed},
        {"connections_refused", peers->refused},
        {"connections_unproven", peers->unproven},
        {"connections_late", peers->late},
        {"connections_crowd", peers->evicted + peers->hasty},
        {"connections_malformed", peers->malformed},
        {"connections_lost", peers->lost},
        {"hooks_run", r->hooks.run},
        {"hooks_failed", r->hooks.failed},
        {"hooks_dropped", r->hooks.dropped},
        {"connections_reset", d->n_reset},
    };

    memcpy(r->counters, counters, sizeof counters);
    return LENGTH(counters);
}

static const char *fence_kind(const struct daemon *d)
{
    if (d->fence) {
        return "kernel";
    }
    return node_faults_have_fence(&d->faults) ? "none" : "addresses";
}

/* Returns why the kernel does not enforce the end of the lease everywhere, or NULL if it does. */
static const char *fence_why(const struct daemon *d)
{
    if (node_faults_have_fence(&d->faults)) {
        return d->faults.fence;
    }
    if (!d->fence) {
        return "the configuration says fence: addresses";
    }
    return d->fence_trouble[0] != '\0' ? d->fence_trouble : NULL;
}

struct api_view requests_view(struct daemon *d, bool local)
{
    struct requests *r = d->requests;
    const struct addr *own = &d->config->listen.addr;
    const char *dev = kernel_dev_of(d, own);
    uint64_t close = members_close(d); /* of the others' connections the end is noticed late */

    r->hooks = hooks_describe(d);
    r->services = backends_describe(d);
    d->metrics.announcements = announce_stats(d->announce).sent;
    d->metrics.announcements_failed = announce_stats(d->announce).failed;
    r->daemon = (struct api_daemon){
        .node = d->name,
        .cluster = d->config->cluster,
        .waits = d->table->cluster_id ? "" : founding_waits(d, r->waits, sizeof r->waits),
        .id = d->self,
        .started_ms = d->started_ms,
        .fence = fence_kind(d),
        .fence_why = fence_why(d),
        .services_why = d->services->trouble[0] ? d->services->trouble : NULL,
        .names_interfaces = d->config->n_interfaces > 0,
        .listen = &d->config->listen,
        .off_address = kernel_has_own_address(d) ? NULL : addr_format(own, r->own_address),
        .taken_address = kernel_lost_own_address(d) ? addr_format(own, r->own_address) : NULL,
        .refusals = r->refusals,
        .n_keys = d->keys.n,
        .n_counters = count(d, r),
        .counters = r->counters,
        .checks = d->checks,
        .hooks = &r->hooks,
        .no_reset = d->no_reset,
        .services = &r->services,
        .metrics = &d->metrics,
        .notices = &d->notices_told,
        .interfaces_ud = d->netlink,
        .interfaces = interfaces,
        .dead_link = dev[0] && !netlink_is_up(d->netlink, dev) && !core_has_quorum(d->core, daemon_now()) ? dev : NULL,
        .data = d->disk.all ? d->config->data : NULL,
        .free_bytes = d->disk.free,
        .disk_bytes = d->disk.all,
        .reports_ud = d,
        .report = report_of,
    };
    memset(r->refusals, 0, sizeof r->refusals);
    FOR_OTHERS(slot, node, d) {
        bool is_heard = peers_silent_ms(d->peers, node->id) < HEARD_MS;
        r->refusals[slot] = members_refusal(d, node->id);
        r->daemon.heard |= (uint64_t)is_heard << slot;
        r->daemon.connected |= (uint64_t)(!is_heard && peers_is_connected(d->peers, node->id)) << slot & close; /* and nothing else comes of it */
    }
    return (struct api_view){.core = d->core,
                             .table = d->table,
                             .daemon = &r->daemon,
                             .scratch = &r->scratch,
                             .survey = &r->survey,
                             .now = daemon_now(),
                             .wall_ms = daemon_wall_ms(),
                             .local = local};
}

/* With what takes longer to find out of this node itself. */
static struct api_view own_view(struct daemon *d, bool local)
{
    struct api_view view = requests_view(d, local);
    struct api_daemon *own = &d->requests->daemon;
    const struct link *link = own_link(d, d->intruder.dev);

    if (d->intruder.at_ms != 0 && view.wall_ms - d->intruder.at_ms < INTRUDER_MS) {
        own->intruder = d->intruder.what;
        own->intruder_ms = d->intruder.at_ms;
        own->bare_link = d->intruder.dev; /* unless it has an address of that family now */
        for (int i = 0; link && i < link->n_prefixes; i++) {
            own->bare_link = link->prefixes[i].addr.family == d->intruder.family ? NULL : own->bare_link;
        }
    }
    own->lacks_rule = brought_lack(d);
    return view;
}

struct api_view call_view(struct daemon *d, struct call *call, bool local)
{
    struct api_view view = (api_has_survey(call->request.op) ? own_view : requests_view)(d, local);

    call->note.document = call->document;
    call->note.error = call->document_error[0] ? call->document_error : NULL;
    call->note.arena = &call->note_arena;
    view.note = &call->note;
    view.admin = call->favoured && !call->request.dry_run;
    view.asked = call_origin(d, call);
    return view;
}

/* ---------------------------------------------------------------- reports */

void reports_tell(struct daemon *d)
{
    struct requests *r = d->requests;
    uint64_t leader = d->table->cluster_id ? requests_leader(d) : 0;

    if (!leader) {
        r->told_leader = 0;
        return;
    }
    AUTO_ARENA(arena, REPORT_BYTES);
    AUTO_FREE void *bytes = NULL;
    struct api_view view = own_view(d, false);
    struct value *args = api_own_report(&view, &arena);
    size_t len;

    if (value_failed(&arena) || value_encode(args, 0, SENT_BYTES, &bytes, &len)) {
        return;
    }
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, bytes, len);
    if ((r->told_leader != leader || r->told_hash != hash || daemon_now_ms() >= r->told_ms + AGAIN_MS) && requests_tell(d, "node.report", args, &arena)) {
        r->told_leader = leader;
        r->told_hash = hash;
        r->told_ms = daemon_now_ms();
    }
}

static void on_look(struct daemon *d)
{
    storage_look(d);
    reports_tell(d);
    if (core_leader(d->core) == d->self) { /* it tells nobody, and so has not looked */
        hooks_look(d);
    }
}

void reports_begin(struct daemon *d)
{
    timer_repeat(d, &d->requests->report_timer, on_look, LOOK_MS, LOOK_MS);
}

void reports_take(struct daemon *d, const struct call *call)
{
    int node = table_node_by_id(d->table, call->from);
    struct control_request request;
    const char *why;

    if (node != SLOT_NONE && call->len <= SENT_BYTES + 256) {
        struct node_report *report = &d->requests->reports[node];
        value_arena_close(&report->arena);
        value_arena_init(&report->arena, REPORT_BYTES);
        report->id = control_request_decode(&report->arena, call->bytes, call->len, &request, &why) ? 0 : call->from;
        report->args = report->id ? request.args : NULL;
    }
}
