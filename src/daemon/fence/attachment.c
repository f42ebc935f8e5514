/* Happy path: attachment_begin() goes round once in the loop. After that a worker does, each second and whenever there may be a new
 * interface, because the kernel may be slow to say what stands at one: whoever makes and deletes interfaces keeps it busy.
 * A new interface carries VIPs when the worker has been there.
 *
 * Failure modes: programs that were taken away by hand are put back, and doctor tells; an interface on which none can stand
 * carries no VIPs; asked for while a round is under way: another one follows. */

#include "daemon/vip/kernel.h"
#include "io/process/manager.h"
#include "daemon/services/services.h"
#include "io/fence/tcx.h"
#include "io/net/interfaces.h"

#define OVERTAKEN_MAX 3 /* then somebody does it each time, and the fence is in force for half of the time */
#define CALM_ROUNDS 10 /* until it counts again */
#define PROGRAMS_KEPT 8
#define OTHERS_PER_ROUND 16 /* that carry no VIPs and have it already: of containers a host may have hundreds */

struct place
{
    char dev[DEV_SIZE];
    unsigned ifindex;
    bool in_force;
    unsigned overtaken; /* how often others came before the fence of late */
    char why[160]; /* "": all was well */
};

struct attachment
{
    bool again, anew;
    bool begins; /* the first round, for which the loop waits */
    unsigned n_kept; /* programs that the service manager has */
    bool serves; /* the last round had the programs of services */
    struct place links[LINKS_MAX]; /* as of the last round */
    unsigned n_links;
    /* the worker's while it is on its round */
    struct fence *fence;
    struct balance *balance; /* of services; NULL: there are none */
    unsigned wanted[LINKS_MAX]; /* ifindexes of those that carry VIPs: one may get another name during the round */
    unsigned n_wanted;
    struct place seen[LINKS_MAX], others[OTHERS_PER_ROUND]; /* of the wanted all, of others those with something to tell */
    unsigned n_seen, n_others;
    unsigned *visited; /* ifindexes, sorted */
    unsigned n_visited;
    bool look; /* at some of the others, too */
    unsigned turn;
};

/* ---------------------------------------------------------------- the worker's */

static int compare(const void *a, const void *b)
{
    unsigned x = *(const unsigned *)a, y = *(const unsigned *)b;
    return x < y ? -1 : x > y;
}

static bool is_in_force(int outcome)
{
    return outcome == 0 || outcome == FENCE_FILTER;
}

static const struct place *find_before(const struct attachment *attachment, unsigned ifindex)
{
    FOR_FIRST(link, attachment->links, attachment->n_links) {
        if (link->ifindex == ifindex) {
            return link;
        }
    }
    return NULL;
}

static struct place visit(const struct attachment *attachment, const struct if_nameindex *at, bool known, bool wanted)
{
    struct place place = {0};
    TEXT_COPY(place.dev, at->if_name);
    int r = known ? fence_check(attachment->fence, place.dev) : FENCE_ABSENT;
    bool is_behind = r == FENCE_BEHIND;
    if (known && !is_in_force(r) && r != -ENODEV) {
        TEXT_COPY(place.why, fence_error());
    }
    if (r == FENCE_ABSENT || r == FENCE_BEHIND || (r != 0 && wanted)) {
        r = wanted && !attachment->begins ? fence_attach(attachment->fence, place.dev) : fence_attach_lightly(attachment->fence, place.dev);
        if (!is_in_force(r) && r != -ENODEV && !place.why[0]) {
            TEXT_COPY(place.why, fence_error());
        }
    }
    if (r >= 0 && attachment->balance && balance_check(attachment->balance, place.dev) != 0) {
        if (balance_attach(attachment->balance, place.dev) < 0 && !place.why[0]) {
            TEXT_COPY(place.why, fence_error());
        }
        r = fence_check(attachment->fence, place.dev) == FENCE_BEHIND ? fence_attach_lightly(attachment->fence, place.dev) : r;
    }
    place.ifindex = r == -ENODEV ? 0 : at->if_index;
    /* Between two rounds, a program that comes before the fence can let packets pass by it. Once is an installation. */
    const struct place *before = find_before(attachment, at->if_index);
    unsigned n = before ? before->overtaken : 0;
    place.overtaken = !is_in_force(r) ? 0 : !is_behind ? MAX(n, 1) - 1 : n + 1 < OVERTAKEN_MAX ? n + 1 : CALM_ROUNDS + OVERTAKEN_MAX;
    place.in_force = is_in_force(r) && place.overtaken < OVERTAKEN_MAX;
    if (is_in_force(r) && !place.in_force) {
        TEXT_PRINT(place.why, "%s: another program puts itself before the kernel fence again and again", place.dev);
    }
    return place;
}

/* While an interface gets another name, the kernel finds it by neither. What was true of it before still is. */
static struct place visit_by_name(const struct attachment *attachment, const struct if_nameindex *at, bool known, bool wanted)
{
    struct place place = visit(attachment, at, known, wanted);
    char name[IF_NAMESIZE];
    bool renamed = !place.in_force && if_indextoname(at->if_index, name) && (!place.ifindex || !streq(name, place.dev));
    const struct place *before = renamed ? find_before(attachment, at->if_index) : NULL;
    return before ? *before : place;
}

/* No VIP is there, but what this host's own processes send to one. */
static void visit_lo(struct attachment *attachment, bool known)
{
    if (attachment->balance) {
        balance_renew(attachment->balance);
    }
    if (attachment->balance && balance_check(attachment->balance, "lo") != 0 && balance_attach(attachment->balance, "lo") != 0 && !known &&
        attachment->n_others < OTHERS_PER_ROUND) {
        struct place *place = &attachment->others[attachment->n_others++]; /* told once */
        *place = (struct place){.dev = "lo"};
        TEXT_COPY(place->why, fence_error());
    }
}

static void visit_all(struct attachment *attachment, const struct if_nameindex *all, unsigned n, unsigned *visited)
{
    attachment->n_seen = 0;
    for (unsigned i = 0; i < n; i++) {
        bool known = attachment->n_visited > 0 && bsearch(&all[i].if_index, attachment->visited, attachment->n_visited, sizeof *visited, compare), wanted = false;
        FOR_FIRST(ifindex, attachment->wanted, attachment->n_wanted) {
            wanted |= *ifindex == all[i].if_index;
        }
        bool its_turn = attachment->look && (i + n - attachment->turn % n) % n < OTHERS_PER_ROUND;
        visited[i] = all[i].if_index;
        if (!strcmp(all[i].if_name, "lo")) {
            visit_lo(attachment, known);
            continue;
        }
        if (known && !wanted && !its_turn) {
            continue;
        }
        struct place place = visit_by_name(attachment, &all[i], known, wanted);
        visited[i] = place.ifindex; /* 0: it has gone, or is not quite there yet */
        if (wanted && attachment->n_seen < LINKS_MAX) {
            attachment->seen[attachment->n_seen++] = place;
        } else if (place.why[0] && (place.in_force || !known) && attachment->n_others < OTHERS_PER_ROUND) {
            attachment->others[attachment->n_others++] = place; /* where none can stand it is told once */
        }
    }
    attachment->turn += attachment->look ? OTHERS_PER_ROUND : 0;
}

static void go_round(void *d)
{
    struct attachment *attachment = ((struct daemon *)d)->attachment;
    struct if_nameindex *all = if_nameindex();
    unsigned n = 0;
    while (all && all[n].if_index) {
        n++;
    }
    unsigned *visited = all ? calloc(n + 1, sizeof *visited) : NULL;
    attachment->n_others = 0;
    if (visited) { /* else what was seen last is as good as anything */
        visit_all(attachment, all, n, visited);
        qsort(visited, n, sizeof *visited, compare);
        free(attachment->visited);
        attachment->visited = visited;
        attachment->n_visited = n;
    }
    if (all) {
        if_freenameindex(all);
    }
}

/* ---------------------------------------------------------------- the loop's */

static void prepare(struct daemon *d)
{
    struct attachment *attachment = d->attachment;
    attachment->fence = d->fence;
    attachment->balance = d->services->balance;
    attachment->n_visited = attachment->anew ? 0 : attachment->n_visited;
    attachment->anew = false;
    attachment->n_wanted = interfaces_list_indexes(d->netlink, attachment->wanted);
}

static const char *const KEPT[PROGRAMS_KEPT] = {"program0", "program1", "program2", "program3", "program4", "program5", "program6", "program7"};

/* Who has a descriptor of a program at the tcx hook can replace it in one step, and nobody else can take it away. */
static void keep_programs(struct attachment *attachment)
{
    int fds[PROGRAMS_KEPT];
    unsigned n = tcx_own(fds, PROGRAMS_KEPT);
    for (unsigned i = 0; n != attachment->n_kept && i < PROGRAMS_KEPT; i++) {
        manager_forget(KEPT[i]);
        if (i < n) {
            manager_keep(KEPT[i], fds[i]);
        }
    }
    attachment->n_kept = n;
}

void attachment_inherit(void)
{
    for (unsigned i = 0; i < PROGRAMS_KEPT; i++) {
        int fd = manager_kept(KEPT[i]);
        if (fd >= 0) {
            tcx_know(fd); /* it stays open: libsystemd finds none any more when one is closed */
        }
    }
}

/* Takes over what the worker saw; whether it covers other links than before. */
static bool take(struct daemon *d)
{
    struct attachment *attachment = d->attachment;
    bool changed = attachment->n_links != attachment->n_seen;
    d->fence_trouble[0] = 0;
    attachment->serves = attachment->balance && !attachment->anew;
    FOR_FIRST(other, attachment->others, attachment->n_others) {
        log_write(LOG_FENCE_LINK, "dev=%s why=\"%s\"", other->dev, other->why);
    }
    for (unsigned i = 0; i < attachment->n_seen; i++) {
        const struct place *seen = &attachment->seen[i], *before = &attachment->links[i];
        changed = changed || seen->ifindex != before->ifindex || seen->in_force != before->in_force;
        if (seen->why[0]) {
            log_write(LOG_FENCE_LINK, "dev=%s why=\"%s\"", seen->dev, seen->why);
            TEXT_PRINT(d->fence_trouble, "%s%s", seen->why, seen->in_force ? "" : ": no VIP is placed there");
        }
    }
    memcpy(attachment->links, attachment->seen, attachment->n_seen * sizeof attachment->links[0]);
    attachment->n_links = attachment->n_seen;
    keep_programs(attachment);
    return changed;
}

static void on_round(void *ud)
{
    struct daemon *d = ud;
    bool changed = take(d), again = d->attachment->again;
    d->attachment->again = false;
    if (changed) {
        links_changed(d);
    }
    if (again) {
        attachment_round(d, false);
    }
}

bool attachment_is_busy(const struct daemon *d)
{
    return worker_has(d->workers[WORKER_FENCE], go_round);
}

void attachment_round(struct daemon *d, bool look)
{
    if (!d->fence || !d->replica.caught_up || d->stopping) {
        return;
    }
    if (attachment_is_busy(d)) {
        d->attachment->again = true;
        return;
    }
    prepare(d);
    d->attachment->look = look;
    worker_run(d->workers[WORKER_FENCE], go_round, on_round, d);
}

void attachment_anew(struct daemon *d)
{
    d->attachment->anew = true;
    d->attachment->serves = false;
    attachment_round(d, false);
}

void attachment_begin(struct daemon *d)
{
    if (d->fence) {
        prepare(d);
        d->attachment->begins = true;
        go_round(d);
        d->attachment->begins = false;
        (void)take(d);
        attachment_round(d, false);
    }
}

bool attachment_covers(const struct daemon *d, const char *dev)
{
    const struct place *place = find_before(d->attachment, netlink_index(d->netlink, dev));

    if (!d->fence) {
        return !node_faults_have_fence(&d->faults);
    }
    return place && place->in_force;
}

bool attachment_serves(const struct daemon *d)
{
    return d->attachment->serves;
}

void attachment_open(struct daemon *d)
{
    d->attachment = parts_memory(d, sizeof *d->attachment);
}

void attachment_close(struct daemon *d)
{
    worker_forget(d->workers[WORKER_FENCE], d);
    free(d->attachment->visited);
}
