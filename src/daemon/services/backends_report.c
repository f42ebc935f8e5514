/* What is told of the backends that this node checks: to the leader, by reports, and to clients that ask. The leader remembers what others
 * reported for SILENT_MS. */

#include "daemon/services/backends.h"
#include "daemon/vip/kernel.h"

#define REPORT_AGAIN_MS 5000u /* from report to report, at most, while nothing changes */
#define REPORT_BYTES ((size_t)1 << 17) /* of the values of one */
#define SILENT_MS 15000u    /* a node that said nothing for so long is not quoted any more */

/* `changed` says that the kernel forwards by it and has counted since; where it cannot, what the table has is all there is. A backend is not up
 * before this node could send it anything. */
static void describe(const struct daemon *d, const struct watched_service *of, struct api_service *ret)
{
    const char *trouble = d->services->trouble;

    memset(ret, 0, sizeof *ret);
    ret->created = of->created;
    ret->changed = of->counted ? of->counted : trouble[0] ? of->changed : 0;
    ret->checked = of->changed;
    ret->fresh = of->fresh;
    for (; ret->n < of->n; ret->n++) {
        const struct watched *watched = of->backends[ret->n];
        struct api_backend *backend = &ret->backends[ret->n];
        bool passes = watched->damping.verdict == DAMPING_PASSES, early = passes && !attachment_serves(d);
        backend->at = watched->at;
        backend->verdict = early || trouble[0] || watched->damping.verdict == DAMPING_UNKNOWN ? API_VERDICT_UNKNOWN : passes ? API_VERDICT_PASSES : API_VERDICT_FAILS;
        backend->since_ms = watched->since_ms;
        backend->failing = watched->failing || trouble[0];
        backend->open = watched->open;
        backend->rate = watched->rate;
        backend->unanswered = watched->unanswered;
        if (trouble[0]) {
            TEXT_PRINT(backend->why, "its node has no services: %.*s", (int)sizeof backend->why - 27, trouble);
        } else {
            TEXT_COPY(backend->why, early ? "this node has not taken up the service yet" : watched->why);
        }
    }
}

/* Each service of which there is something new, or that was not told for a while. */
void backends_tick(struct daemon *d)
{
    struct backends *b = d->backends;
    uint64_t leader = requests_leader(d), now_ms = daemon_now_ms();

    for (int i = 0; leader && i < d->table->services_end; i++) {
        struct watched_service *of = &b->services[i];
        AUTO_ARENA(arena, REPORT_BYTES);
        struct api_service now;
        if (!of->created || of->created != d->table->services[i].created) {
            continue;
        }
        describe(d, of, &now);
        if (b->leader != leader || now_ms >= of->told_ms + REPORT_AGAIN_MS || memcmp(&now, &of->told, sizeof now) != 0) {
            of->told = now;
            of->told_ms = requests_tell(d, "service.report", api_report_args(&arena, d->table->services[i].name, &now), &arena) ? now_ms : 0;
        }
    }
    b->leader = leader ? leader : b->leader;
}

void backends_tell_anew(struct daemon *d, uint64_t leader)
{
    if (!leader || leader == d->backends->leader) {
        d->backends->leader = 0;
    }
}

void backends_reported(struct daemon *d, uint64_t from, const struct control_request *request)
{
    struct backends *b = d->backends;
    struct api_service said;
    int node = table_node_by_id(d->table, from), service = api_report_read(d->table, request, &said);
    if (node == SLOT_NONE || service == SLOT_NONE) {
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
    const struct heard *heard = b->heard[node] ? &b->heard[node][service] : NULL;

    if (d->table->nodes[node].id != d->self) {
        return heard && heard->said.created == created && daemon_now_ms() < heard->at_ms + SILENT_MS ? &heard->said : NULL;
    }
    describe(d, &b->services[service], &b->own);
    return b->own.created == created ? &b->own : NULL;
}

/* NULL: this node does not look at it. */
static const struct watched *find(const struct daemon *d, int service, const struct endpoint *at)
{
    const struct watched_service *of = &d->backends->services[service];
    return of->created == d->table->services[service].created ? backends_find(of, at) : NULL;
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

struct api_services backends_describe(const struct daemon *d)
{
    return (struct api_services){.ud = d, .of = said_of, .traffic = traffic_of, .checks = checks_of};
}
