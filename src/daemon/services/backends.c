/* Health checks of the backends of services, on every node that may hold one of their VIPs: so the results are there before the VIP is, and
 * tell of the way that packets will take from here.
 *
 * Happy path: the table has a service, each of its backends gets a timer, each run's result goes through damping (`fall`, `rise`), and a
 * verdict that changes is told to the data path and to the leader. Failure modes: a run cannot be started, or the one
 * before is still there: that counts as a failure; a backend leaves the service: its run is given up; another leader: it is told all anew;
 * the leader is not reached: the next second brings another report, and what it knows of a silent node it forgets. */

#include "daemon/services/backends.h"

#include "table/service_pool.h"
#include "table/service_text.h"

#define SILENT_RISE 10 /* passes in a row, at least, of a check that passes by silence */
#define REPORT_MS 1000u     /* from report to report, at most, while something changes */

/* ------------------------------------------------------------------ running checks */

static const struct service *service_of(const struct watched *watched)
{
    return &watched->d->table->services[watched->service];
}

/* Of UDP, a refusal says that nobody listens, and silence says little: a host answers about one datagram a second so (icmp_ratelimit),
 * for all of its ports together. */
static bool is_silent(const struct watched *watched)
{
    return service_of(watched)->check.kind == SERVICE_CHECK_PORT && service_of(watched)->protocol == SERVICE_UDP;
}

/* Its last run was refused, or one of the last few, which one silent run does not undo. */
static bool was_refused(const struct watched *watched)
{
    return watched->failing || (watched->damping.verdict == DAMPING_FAILS && watched->silences < SILENT_RISE);
}

/* How many silent runs in a row say that somebody listens: the more ports of that host fail, the more refusals go to others. */
static uint8_t silent_rise(const struct watched *watched)
{
    unsigned failing = 1;

    FOR_FIRST(of, watched->d->backends->services, watched->d->backends->end) {
        FOR_FIRST(other, of->backends, of->n) {
            failing += *other != watched && was_refused(*other) && addr_equal(&(*other)->at.addr, &watched->at.addr) && is_silent(*other);
        }
    }
    return (uint8_t)MIN(failing * SILENT_RISE, UINT8_MAX);
}

/* One pass is enough for what is not known yet: it waits to be used. */
void backends_take(struct watched *watched, bool passed, const char *detail)
{
    const struct service_check *check = &service_of(watched)->check;
    struct damping *damping = &watched->damping;
    const bool silent = is_silent(watched), refused = damping->row > 0 && !damping->last; /* the run before, and it was not the last word */
    uint8_t least = silent ? silent_rise(watched) : 1, rise = MAX(check->rise, least);
    watched->checks.runs++;
    watched->checks.failures += !passed;
    watched->silences = !silent || !passed ? 0 : (uint8_t)MIN(watched->silences + 1, UINT8_MAX);
    if (silent && passed && refused && damping->verdict != DAMPING_FAILS && watched->silences < rise) {
        return; /* it does not interrupt a row of refusals */
    }
    rise = damping->verdict == DAMPING_UNKNOWN ? 1 : rise;
    watched->failing = !passed;
    int64_t now_ms = (int64_t)daemon_now_ms();
    const bool news = damping_result(damping, passed, check->fall, rise, now_ms), waits = passed && damping->verdict == DAMPING_FAILS;
    if (!waits) {
        TEXT_COPY(watched->why, detail);
    } else if (damping_hold_ms(damping) > now_ms) {
        TEXT_COPY(watched->why, "it passes again, but failed too often: it is held down");
    } else if (!silent) { /* else what was refused last says more */
        TEXT_COPY(watched->why, "it passes again, but not often enough in a row yet");
    }
    if (news) {
        watched->d->services->is_stale = true;
        timer_start(watched->d, &watched->d->backends->telling, pump_continue, NEXT_TURN); /* behind which the data path looks */
        watched->checks.changes++;
        watched->since_ms = daemon_wall_ms();
        log_write(damping->verdict == DAMPING_PASSES ? LOG_BACKEND_PASSES : LOG_BACKEND_FAILS, "service=%s backend=%s why=\"%s\"", service_of(watched)->name,
                  service_endpoint_text(&watched->at, (char[ENDPOINT_TEXT_MAX]){0}), LOG_QUOTED(watched->why));
    }
}

/* ------------------------------------------------------------------
 * Backends in mode direct have the VIP as well, which a check of their own address would not notice. So a check that makes a connection makes it to a VIP,
 * at the backend's link address.
 *
 * Beside one that makes none (a UDP port, which may be silent, or a program) such a connection is tried: whoever has the VIP answers it, if only by refusing
 * it. If nobody does, one to the backend's own address is tried, and if that one is answered, the VIP is missing; if not, as behind a firewall, nothing is
 * known, which does not count against the backend. */

/* Chooses the service's next VIP of the backend's family, of which it has one (service_sound()); with step 0 the present one, if that is still there. */
static void choose_vip(struct watched *watched, int step)
{
    const struct service *service = service_of(watched);

    for (int i = 0; i < service->n_vips; i++) {
        uint8_t next = (uint8_t)((watched->vip + step + i) % service->n_vips);
        if (watched->d->table->vips[service->vips[next]].address.addr.family == watched->at.addr.family) {
            watched->vip = next;
            return;
        }
    }
}

/* Where it is asked: at that port, or else at the one that it serves. */
static struct endpoint asked_at(const struct watched *watched, uint16_t port)
{
    return (struct endpoint){.addr = watched->at.addr, .port = port ? port : watched->at.port ? watched->at.port : service_of(watched)->ports[0]};
}

static int on_opening(void *ud, const struct endpoint *own)
{
    const struct watched *watched = ud;
    const struct service *service = service_of(watched);
    const struct endpoint at = asked_at(watched, watched->as_vip ? service->check.port : 0);
    const struct endpoint vip = {.addr = watched->d->table->vips[service->vips[watched->vip]].address.addr, .port = at.port};

    return balance_probe(watched->d->services->balance, own, &at, &vip);
}

static void on_probed(void *ud, bool passed, const char *detail);

/* For the VIP, from `own`, this host's address on the link; or, with NULL, for the backend's own address. */
static void probe(struct watched *watched, const struct addr *own)
{
    const struct endpoint at = asked_at(watched, 0);
    struct check_spec spec = {.kind = CHECK_TCP, .timeout_ms = watched->check.timeout_ms};

    endpoint_format(&at, spec.target);
    watched->probes_host = !own;
    check_start(&watched->probe, &watched->d->loop, &(struct check_job){.spec = &spec, .own = own, .opening = on_opening}, on_probed, watched);
}

static void on_probed(void *ud, bool passed, const char *detail)
{
    struct watched *watched = ud;
    bool silent = !passed && streq(detail, CHECK_SILENT);

    if (silent && !watched->probes_host) {
        check_abandon(&watched->probe);
        probe(watched, NULL);
    } else {
        watched->lacks_vip = watched->probes_host && !silent;
    }
}

/* ------------------------------------------------------------------ a run */

/* Each VIP in its turn; one that is missing is asked for again. */
static void on_result(void *ud, bool passed, const char *detail)
{
    struct watched *watched = ud;
    bool missing = watched->as_vip ? !passed && streq(detail, CHECK_SILENT) : passed && watched->lacks_vip;

    if (watched->as_vip && passed) {
        choose_vip(watched, 1);
    }
    backends_take(watched, passed && !missing, missing ? "no answer at the VIP's address: is it on the backend's lo?" : detail);
}

/* The service's check as one that io/check runs. */
static struct check_spec spec_for(const struct watched *watched, const struct endpoint *at)
{
    const struct service_check *check = &service_of(watched)->check;
    struct check_spec spec = {.timeout_ms = check->timeout_ms};

    TEXT_COPY(spec.name, service_of(watched)->name);
    spec.kind = check->kind == SERVICE_CHECK_HTTP ? CHECK_HTTP : check->kind == SERVICE_CHECK_EXEC ? CHECK_EXEC : is_silent(watched) ? CHECK_PING : CHECK_TCP;
    if (spec.kind == CHECK_HTTP) {
        TEXT_PRINT(spec.target, "http://%s%s", ENDPOINT_TEXT(at), check->target);
    } else {
        TEXT_COPY(spec.target, spec.kind == CHECK_EXEC ? check->target : spec.kind == CHECK_PING ? ADDR_TEXT(&at->addr) : ENDPOINT_TEXT(at));
    }
    return spec;
}

static void on_due(uv_timer_t *timer)
{
    struct watched *watched = timer->data;
    struct daemon *d = watched->d;
    const struct endpoint at = asked_at(watched, service_of(watched)->check.port), served = asked_at(watched, 0);
    const struct check_spec spec = spec_for(watched, &at);
    bool is_direct = service_of(watched)->mode == SERVICE_DIRECT && d->services->balance && !d->services->trouble[0] &&
                     table_node_by_addr(d->table, &at.addr) == SLOT_NONE;
    const struct addr *own = is_direct ? services_own_beside(d, &at.addr) : NULL;

    watched->as_vip = own && (spec.kind == CHECK_TCP || spec.kind == CHECK_HTTP);
    watched->lacks_vip &= own != NULL;
    if (watched->as_vip) {
        choose_vip(watched, 0);
    } else if (own && !watched->probe) {
        choose_vip(watched, !watched->lacks_vip);
        probe(watched, own);
    }
    if (is_silent(watched)) { /* not always behind another one, which gets all of that host's refusals */
        uv_timer_set_repeat(timer, watched->check.every_ms * (75 + daemon_random() % 51) / 100);
    }
    const struct check_job job = {.spec = &spec, .dir = d->config->checks_dir, .node = d->name, .backend = ENDPOINT_TEXT(&served), .udp_port = at.port,
                                  .launcher = d->launcher, .own = watched->as_vip ? own : NULL, .opening = on_opening};
    check_start(&watched->run, &d->loop, &job, on_result, watched);
}

/* ------------------------------------------------------------------ following the table */

struct watched *backends_find(const struct watched_service *of, const struct endpoint *at)
{
    FOR_FIRST(watched, of->backends, of->n) {
        if (endpoint_equal(&(*watched)->at, at)) {
            return *watched;
        }
    }
    return NULL;
}

static void ask_or_rest(struct watched *watched)
{
    if (watched->leaving && watched->open == 0) {
        uv_timer_stop(&watched->timer);
    } else if (!uv_is_active((const uv_handle_t *)&watched->timer)) {
        uv_timer_start(&watched->timer, on_due, watched->run ? watched->check.every_ms : 0, watched->check.every_ms);
    }
}

static bool is_same_check(const struct service_check *a, const struct service_check *b)
{
    return a->kind == b->kind && a->port == b->port && a->every_ms == b->every_ms && a->timeout_ms == b->timeout_ms && !strcmp(a->target, b->target);
}

/* Of the service's backend at that place. */
static void follow_backend(struct watched *watched, const struct service *service, int i)
{
    bool rests = i >= service->n_backends || service->backends[i].draining;

    if (watched->rests && !rests) { /* it was drained or taken out, and most likely restarted or replaced: what was found before says nothing of it now */
        watched->damping = (struct damping){0};
        watched->d->backends->services[watched->service].fresh = false;
        uv_timer_stop(&watched->timer);
    }
    watched->rests = rests;
    watched->leaving = i >= service->n_backends; /* the next count says whether it has any */
    if (!is_same_check(&watched->check, &service->check)) {
        watched->check = service->check;
        watched->failing = false;
        watched->why[0] = '\0';
        uv_timer_stop(&watched->timer);
    }
    if (!watched->leaving) {
        ask_or_rest(watched);
    }
}

/* Those that stay keep what is known of them. */
static void follow(struct daemon *d, int slot, const struct service *service)
{
    struct watched_service *of = &d->backends->services[slot];
    const struct watched_service before = *of;

    of->n = 0;
    for (int i = 0; service && i < service_n_known(service); i++) {
        struct watched *watched = backends_find(&before, &service->backends[i].at);
        if (!watched && (watched = HANDLES_NEW(struct watched, &d->loop, NULL))) {
            watched->d = d;
            watched->service = slot;
            watched->at = service->backends[i].at;
            handles_timer(watched, &watched->timer);
        }
        if (watched) { /* else there is no memory: it stays unknown until the service changes */
            of->backends[of->n++] = watched;
            follow_backend(watched, service, i);
        }
    }
    FOR_FIRST(watched, before.backends, before.n) {
        if (!backends_find(of, &(*watched)->at)) {
            check_abandon(&(*watched)->run);
            check_abandon(&(*watched)->probe);
            handles_close(*watched);
        }
    }
}

/* Whether this node may hold one of its VIPs. */
static bool is_wanted(const struct daemon *d, const struct service *service)
{
    int self = own_slot(d);
    for (int i = 0; i < service->n_vips && self != SLOT_NONE && !d->table->nodes[self].witness; i++) {
        uint64_t nodes = d->table->vips[service->vips[i]].settings.nodes;
        if (!nodes || has_bit(nodes, self)) {
            return true;
        }
    }
    return false;
}

void backends_poll(struct daemon *d)
{
    struct backends *b = d->backends;
    bool any = false;

    if (timer_runs(&b->timer) && !b->leader) {
        backends_tick(d);
    }
    if (b->seen == d->table->changed || !core_caught_up(d->core)) {
        return;
    }
    b->begun = b->begun ? b->begun : d->table->applied;
    b->seen = d->table->changed;
    for (int i = 0; i < MAX(b->end, d->table->services_end); i++) {
        const struct service *service = &d->table->services[i];
        struct watched_service *of = &b->services[i];
        service = i < d->table->services_end && service->name[0] && is_wanted(d, service) ? service : NULL;
        any |= service != NULL;
        if (of->changed == (service ? service->changed : 0)) {
            continue;
        }
        if (!service || of->created != service->created) {
            follow(d, i, NULL);
            *of = (struct watched_service){0};
        }
        if (service) {
            of->fresh |= !of->created && service->created > b->begun;
            of->created = service->created;
            of->changed = service->changed;
            follow(d, i, service);
        }
        d->services->is_stale = true;
    }
    b->end = d->table->services_end;
    if (!any) {
        timer_stop(&b->timer);
    } else if (!timer_runs(&b->timer)) {
        timer_repeat(d, &b->timer, backends_tick, REPORT_MS / 10, REPORT_MS);
    }
}

struct service_health backends_health(const struct daemon *d, int service)
{
    const struct service *at = &d->table->services[service];
    const struct watched_service *of = &d->backends->services[service];
    struct service_health health = {.fresh = of->fresh};

    for (int i = 0; i < service_n_known(at); i++) {
        const struct watched *watched = backends_find(of, &at->backends[i].at);
        health.passing |= (uint32_t)(watched && watched->damping.verdict == DAMPING_PASSES) << i;
        health.failing |= (uint32_t)(watched && watched->damping.verdict == DAMPING_FAILS) << i;
    }
    return health;
}

#define MARK_MS 60000u /* for as long a connection without an answer counts as open */

/* Some clients always vanish before they are answered: how many do not get an answer, if those are a good part of the latest ones. */
static uint32_t judge_unanswered(struct watched *watched, uint32_t unanswered, uint64_t flows, uint64_t now_ms)
{
    if (!watched->marked_ms || now_ms >= watched->marked_ms + MARK_MS) {
        watched->marks[0] = watched->marked_ms ? watched->marks[1] : flows - MIN(unanswered, flows);
        watched->marks[1] = flows;
        watched->marked_ms = now_ms;
    }
    return (uint64_t)unanswered * 3 + watched->marks[0] >= flows ? unanswered : 0;
}

void backends_counted(struct daemon *d, const struct balance_count *count, uint64_t index)
{
    struct watched_service *of = &d->backends->services[count->service];
    struct watched *watched = backends_find(of, &count->at);
    uint64_t now_ms = daemon_now_ms();

    of->counted = MIN(of->changed, index); /* what was counted before a drain says nothing of it */
    if (!watched) {
        return;
    }
    uint64_t ms = now_ms - watched->counted_ms, more = MAX(count->total, watched->traffic.flows) - watched->traffic.flows;
    watched->rate = watched->counted_ms && ms ? (uint32_t)(more * 1000 / ms) : 0;
    watched->open = count->open;
    /* A repeated SYN makes a connection look new for two seconds. It stays counted while it has no answer. */
    uint32_t still_unanswered = MIN(watched->unanswered, count->awaiting);
    watched->unanswered = judge_unanswered(watched, MAX(count->unanswered, still_unanswered), count->total, now_ms);
    watched->traffic = (struct api_traffic){count->total, count->packets, count->bytes};
    watched->counted_ms = now_ms;
    ask_or_rest(watched);
}

/* ------------------------------------------------------------------ begin and end */

void backends_open(struct daemon *d)
{
    d->backends = parts_memory(d, sizeof *d->backends);
}

void backends_close(struct daemon *d)
{
    for (int i = 0; i < d->backends->end; i++) {
        follow(d, i, NULL);
    }
    FOR_ALL(heard, d->backends->heard) {
        free(*heard);
        *heard = NULL;
    }
}
