/* The routers that this node announces routed VIPs to, by BIRD: its file, and what the leader learns of its sessions.
 *
 * Happy path: the cluster has an AS number; BIRD gets a file with this node's default gateways, or those that the node's file names, as neighbors, and
 * tells of its sessions. An interface with a session may carry routed VIPs, whose routes brought.c sets: BIRD finds these in the kernel, so nothing is
 * configured for a VIP.
 *
 * Failure modes: no BIRD, or no session: the interface carries no such VIPs, and they go to other nodes at once; the file cannot be written: the
 * log says why, and BIRD goes on as it was. */

#include "daemon/bgp.h"
#include "daemon/brought.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "io/bgp/bird.h"
#include "io/net/requester.h"
#include "io/net/route.h"
#include "table/bgp.h"
#include "table/lookup.h"

#define ASK_MS 500     /* how late the end of a session is known; that of BIRD itself is known at once */
#define LOOK_ROUNDS 10 /* the default gateways are looked at with every tenth question */
#define BGP_PORT 179

struct file
{
    char path[PATH_MAX];
    char text[BIRD_CONFIG_SIZE];
};

struct bgp
{
    struct bird *bird;
    uv_timer_t timer;
    unsigned round;
    bool anew; /* BIRD has yet to read its file */
    bool heard; /* of BIRD, in this run: that it does not run, too */
    struct neighbor neighbors[NEIGHBORS_MAX];
    unsigned n;
    struct file file; /* as it was written */
    int error;        /* the last one that was logged */
    uint64_t admitted; /* set of nodes, by which the metrics of routes were chosen */
};

/* ---------------------------------------------------------------- its file */

static int write_file(void *arg)
{
    const struct file *file = arg;
    char folder[PATH_MAX], fresh[PATH_MAX + 8];

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(file->path, '/') - file->path), file->path);
    snprintf(fresh, sizeof fresh, "%s.new", file->path);
    if (mkdir(folder, 0700) < 0 && errno != EEXIST) {
        return -errno;
    }
    int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return -errno;
    }
    size_t size = strlen(file->text);
    int err = write(fd, file->text, size) == (ssize_t)size ? 0 : -EIO;
    close(fd);
    return err != 0 ? err : rename(fresh, file->path) < 0 ? -errno : 0;
}

/* By the node's own IPv4 address, where it has one. */
static uint32_t router_id(const struct daemon *d)
{
    const uint8_t *bytes = d->config->listen.addr.bytes;
    uint32_t of_address = (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];

    return d->config->listen.addr.family == 4 ? of_address : (uint32_t)d->identity | 1u;
}

static uint32_t own_as(const struct daemon *d)
{
    return d->config->bgp.as != 0 ? d->config->bgp.as : d->table->settings.bgp_as;
}

static void configure(struct daemon *d)
{
    struct bgp *bgp = d->bgp;
    const struct settings *settings = &d->table->settings;
    struct bird_config config = {.as = own_as(d), .router_id = router_id(d), .hold_s = (settings->bgp_hold_ms != 0 ? settings->bgp_hold_ms : BGP_HOLD_MS) / 1000,
                                 .bfd = settings->bgp_bfd, .table = d->config->bgp.table, .password = d->config->bgp.password, .n = bgp->n};
    struct file file;

    memcpy(config.neighbors, bgp->neighbors, sizeof config.neighbors);
    memcpy(file.path, bgp->file.path, sizeof file.path);
    bird_config(&config, file.text);
    if (strcmp(file.text, bgp->file.text) == 0) {
        return;
    }
    int err = requester_ask(d->requester, write_file, &file, sizeof file);
    if (err == REQUESTER_BUSY) {
        return; /* with the next round */
    }
    if (err < 0 && err != REQUESTER_LATE && err != bgp->error) {
        log_write(LOG_NETLINK, "what=\"the file for BIRD\" error=\"%s\"", strerror(-err));
    }
    bgp->error = err;
    if (err == 0 || err == REQUESTER_LATE) {
        memcpy(bgp->file.text, file.text, sizeof file.text);
        bgp->anew = true;
    }
}

/* ---------------------------------------------------------------- its neighbors */

/* Those that the node's file names, each by the interface in whose subnet it is. */
static unsigned named(const struct daemon *d, struct neighbor ret[NEIGHBORS_MAX])
{
    const struct report *report = core_report(d->core);
    const struct config_bgp *config = &d->config->bgp;

    for (unsigned i = 0; i < config->n; i++) {
        ret[i].at = (struct endpoint){.addr = config->neighbors[i], .port = BGP_PORT};
        for (unsigned k = 0; k < report->n_links; k++) {
            if (link_carries(&report->links[k], &config->neighbors[i])) {
                memcpy(ret[i].dev, report->links[k].name, sizeof ret[i].dev);
            }
        }
    }
    return config->n;
}

/* By default the host's default gateways, of IPv4 and IPv6: half of the places are for each. */
static void look(struct daemon *d)
{
    struct bgp *bgp = d->bgp;
    struct neighbor found[NEIGHBORS_MAX] = {0};
    unsigned n = named(d, found);

    for (uint8_t family = 4; family <= 6 && d->config->bgp.n == 0; family += 2) {
        struct gateways gateways = {.family = family};
        int err = requester_ask(d->requester, route_gateways, &gateways, sizeof gateways);
        if (err == REQUESTER_BUSY || err == REQUESTER_LATE) {
            return; /* not known: as before */
        }
        for (int i = 0; err == 0 && i < gateways.n && i < NEIGHBORS_MAX / 2; i++) {
            found[n].at = (struct endpoint){.addr = gateways.hops[i].via, .port = BGP_PORT};
            (void)if_indextoname((unsigned)gateways.hops[i].ifindex, found[n++].dev);
        }
    }
    for (unsigned i = 0; i < n; i++) { /* what is known of a session stays so */
        found[i].as = own_as(d);
        for (unsigned k = 0; k < bgp->n; k++) {
            if (addr_equal(&found[i].at.addr, &bgp->neighbors[k].at.addr)) {
                found[i].up = bgp->neighbors[k].up;
                memcpy(found[i].why, bgp->neighbors[k].why, sizeof found[i].why);
            }
        }
    }
    memcpy(bgp->neighbors, found, sizeof found);
    bgp->n = n;
}

static void on_told(void *ud, const struct bird_session sessions[NEIGHBORS_MAX])
{
    struct daemon *d = ud;
    struct bgp *bgp = d->bgp;
    struct neighbor before[NEIGHBORS_MAX];

    memcpy(before, bgp->neighbors, sizeof before);
    bool first = !bgp->heard;
    bgp->heard = true;
    for (unsigned i = 0; i < bgp->n; i++) {
        struct neighbor *neighbor = &bgp->neighbors[i];
        neighbor->up = sessions && sessions[i].up;
        snprintf(neighbor->why, sizeof neighbor->why, "%s", !sessions ? "BIRD does not run" : sessions[i].why);
    }
    if (first || !neighbors_equal(before, bgp->n, bgp->neighbors, bgp->n)) {
        kernel_links_changed(d);
    }
}

static void on_time(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    struct bgp *bgp = d->bgp;

    if (bgp->round++ % LOOK_ROUNDS == 0) {
        look(d);
    }
    brought_let_go(d);
    brought_announce(d); /* the lease may have ended */
    configure(d);
    bird_ask(bgp->bird, bgp->anew);
    bgp->anew = false;
}

/* A daemon that was restarted keeps its VIPs: until BIRD has said something, its sessions are as the run before left them. */
static void fill_as_before(const struct daemon *d, struct report *report)
{
    int self = own_slot(d);
    const struct node *node = self == SLOT_NONE ? NULL : &d->table->nodes[self];

    for (unsigned i = 0; node && i < report->n_links; i++) {
        const struct link *before = link_named(node->links, node->n_links, report->links[i].name);
        report->links[i].bgp = before ? before->bgp : 0;
    }
    if (node) {
        report->n_neighbors = node->n_neighbors;
        memcpy(report->neighbors, node->neighbors, sizeof report->neighbors);
    }
}

void bgp_fill(const struct daemon *d, struct report *report)
{
    const struct bgp *bgp = d->bgp;

    if (bgp && !bgp->heard && d->table->settings.bgp_as != 0) {
        fill_as_before(d, report);
        return;
    }
    for (unsigned i = 0; bgp && i < bgp->n; i++) {
        const struct neighbor *neighbor = &bgp->neighbors[i];
        for (unsigned k = 0; k < report->n_links && neighbor->up; k++) {
            if (strcmp(report->links[k].name, neighbor->dev) == 0) {
                report->links[k].bgp |= neighbor->at.addr.family == 6 ? LINK_IPV6 : LINK_IPV4;
            }
        }
        report->neighbors[report->n_neighbors++] = *neighbor;
    }
}

/* ---------------------------------------------------------------- begin and end */

void bgp_table_changed(struct daemon *d)
{
    struct bgp *bgp = d->bgp;
    bool wanted = d->table->settings.bgp_as != 0 && !d->config->witness;
    uint64_t admitted = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        admitted |= (uint64_t)(d->table->nodes[node].used && d->table->nodes[node].status == NODE_ADMITTED) << node;
    }
    if (wanted && admitted != bgp->admitted) {
        bgp->admitted = admitted;
        brought_choose_anew(d); /* once all are back, the next failure needs a shorter path again */
    }
    brought_announce(d);
    if (wanted == (bool)uv_is_active((uv_handle_t *)&bgp->timer)) {
        return;
    }
    if (wanted) {
        bgp->round = 0;
        uv_timer_start(&bgp->timer, on_time, 0, ASK_MS);
    } else {
        uv_timer_stop(&bgp->timer);
        bgp->n = 0;
        kernel_links_changed(d);
    }
}

int bgp_open(struct daemon *d)
{
    char socket[PATH_MAX];
    struct bgp *bgp = d->bgp = parts_memory(d, sizeof *bgp);

    snprintf(bgp->file.path, sizeof bgp->file.path, "%.1023s/bgp/bird.conf", d->config->data);
    snprintf(socket, sizeof socket, "%.1023s/bgp/bird.ctl", d->config->data);
    timer_open(d, &bgp->timer, d);
    return bird_open(&bgp->bird, &d->loop, socket, on_told, d);
}

void bgp_close(struct daemon *d)
{
    if (d->bgp) {
        bird_close(d->bgp->bird);
        d->bgp = NULL;
    }
}
