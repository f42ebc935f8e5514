/* What is told of the backends that this node checks: to the leader, by reports, and to clients that ask. The leader remembers what others
 * reported for SILENT_MS. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/backends_private.h"
#include "daemon/attachment.h"
#include "daemon/services.h"

#define REPORT_AGAIN_MS 5000u /* from report to report, at most, while nothing changes */
#define REPORT_BYTES ((size_t)1 << 17) /* of the values of one */
#define SILENT_MS 15000u    /* a node that said nothing for so long is not quoted any more */

/* `changed` says that the kernel forwards by it and has counted since; where it cannot, what the table has is all there is. A backend is not up
 * before this node could send it anything. */
static void describe(const struct daemon *d, const struct watched_service *of, struct api_service *ret)
{
    memset(ret, 0, sizeof *ret);
    ret->created = of->created;
    ret->changed = of->counted ? of->counted : services_trouble(d)[0] ? of->changed : 0;
    ret->checked = of->changed;
    ret->fresh = of->fresh;
    const char *trouble = services_trouble(d);
    bool serves = attachment_serves(d);
    for (int i = 0; i < of->n; i++) {
        const struct watched *watched = of->backends[i];
        struct api_backend *backend = &ret->backends[ret->n++];
        backend->at = watched->at;
        bool early = watched->damping.verdict == DAMPING_PASSES && !serves;
        backend->verdict = early || trouble[0]                          ? API_VERDICT_UNKNOWN
                           : watched->damping.verdict == DAMPING_PASSES ? API_VERDICT_PASSES
                           : watched->damping.verdict == DAMPING_FAILS  ? API_VERDICT_FAILS
                                                                        : API_VERDICT_UNKNOWN;
        backend->since_ms = watched->since_ms;
        backend->failing = watched->failing || trouble[0];
        backend->open = watched->open;
        backend->rate = watched->rate;
        backend->unanswered = watched->unanswered;
        if (trouble[0]) {
            snprintf(backend->why, sizeof backend->why, "its node has no services: %.*s", (int)sizeof backend->why - 27, trouble);
        } else {
            snprintf(backend->why, sizeof backend->why, "%s", early ? "this node has not taken up the service yet" : watched->why);
        }
    }
}

static bool send_report(struct daemon *d, uint64_t leader, const char *name, const struct api_service *said)
{
    struct value_arena arena;
    value_arena_init(&arena, REPORT_BYTES);
    struct control_request request = {.op = "service.report", .args = api_report_args(&arena, name, said)};
    bool sent = !value_failed(&arena) && requests_tell(d, leader, &request);
    value_arena_close(&arena);
    return sent;
}

/* Each service of which there is something new, or that was not told for a while. */
void backends_tick(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    struct backends *b = d->backends;
    uint64_t leader = core_leader(d->core), now_ms = daemon_now_ms();
    if (!leader || leader == d->self || !peers_is_connected(d->peers, leader)) {
        return;
    }
    for (int i = 0; i < d->table->services_end; i++) {
        struct watched_service *of = &b->services[i];
        struct api_service now;
        if (!of->created || of->created != d->table->services[i].created) {
            continue;
        }
        describe(d, of, &now);
        if (b->leader == leader && now_ms < of->told_ms + REPORT_AGAIN_MS && !memcmp(&now, &of->told, sizeof now)) {
            continue;
        }
        of->told = now;
        of->told_ms = send_report(d, leader, d->table->services[i].name, &now) ? now_ms : 0;
    }
    b->leader = leader;
}

void backends_tell_anew(struct daemon *d, uint64_t leader)
{
    if (d->backends && (!leader || leader == d->backends->leader)) {
        d->backends->leader = 0;
    }
}

void backends_reported(struct daemon *d, uint64_t from, const struct control_request *request)
{
    struct backends *b = d->backends;
    struct api_service said;
    int node = table_node_by_id(d->table, from), service = api_report_read(d->table, request, &said);
    if (!b || node == SLOT_NONE || service == SLOT_NONE) {
        return;
    }
    b->heard[node] = b->heard[node] ? b->heard[node] : calloc(SERVICES_MAX, sizeof *b->heard[node]);
    if (b->heard[node]) {
        b->heard[node][service] = (struct heard){.at_ms = daemon_now_ms(), .said = said};
    }
}

static const struct api_service *said_of(const void *ud, int node, int service)
{
    const struct daemon *d = ud;
    struct backends *b = d->backends;
    uint64_t created = d->table->services[service].created;
    if (!b || d->table->nodes[node].id == d->self) {
        if (b && b->services[service].created == created) {
            describe(d, &b->services[service], &b->own);
            return &b->own;
        }
        return NULL;
    }
    const struct heard *heard = b->heard[node] ? &b->heard[node][service] : NULL;
    return heard && heard->said.created == created && daemon_now_ms() < heard->at_ms + SILENT_MS ? &heard->said : NULL;
}

/* NULL: this node does not look at it. */
static const struct watched *find(const struct daemon *d, int service, const struct endpoint *at)
{
    const struct watched_service *of = d->backends ? &d->backends->services[service] : NULL;
    for (int i = 0; of && of->created == d->table->services[service].created && i < of->n; i++) {
        const struct watched *watched = of->backends[i];
        if (addr_equal(&watched->at.addr, &at->addr) && watched->at.port == at->port) {
            return watched;
        }
    }
    return NULL;
}

static bool traffic_of(const void *ud, int service, const struct endpoint *at, struct api_traffic *ret)
{
    const struct watched *watched = find(ud, service, at);
    *ret = watched ? watched->traffic : (struct api_traffic){0};
    return watched && watched->counted_ms != 0;
}

static bool checks_of(const void *ud, int service, const struct endpoint *at, struct api_backend_checks *ret)
{
    const struct watched *watched = find(ud, service, at);
    *ret = watched ? watched->checks : (struct api_backend_checks){0};
    return watched != NULL;
}

void backends_describe(const struct daemon *d, struct api_services *ret)
{
    *ret = (struct api_services){.ud = d, .of = said_of, .traffic = traffic_of, .checks = checks_of};
}
