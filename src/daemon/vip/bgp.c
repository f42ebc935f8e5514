/* The routers that this node announces routed VIPs to, by BIRD: its file, and what the leader learns of its sessions.
 *
 * Happy path: the cluster has an AS number; BIRD gets a file with this node's default gateways, or those that the node's file names, as neighbors, and
 * tells of its sessions. An interface with a session may carry routed VIPs, whose routes brought.c sets: BIRD finds these in the kernel, so nothing is
 * configured for a VIP.
 *
 * Failure modes: no BIRD, or no session: the interface carries no such VIPs, and they go to other nodes at once; the file cannot be written: the
 * log says why, and BIRD goes on as it was. */

#include "base/big_endian.h"
#include "daemon/vip/kernel.h"
#include "io/bgp/bird.h"
#include "table/bgp.h"

#define ASK_MS 500     /* how late the end of a session is known; that of BIRD itself is known at once */
#define BGP_PORT 179

struct file
{
    char path[PATH_MAX];
    char text[BIRD_CONFIG_SIZE];
};

struct bgp
{
    struct bird bird;
    struct timer timer;
    bool anew;  /* BIRD has yet to read its file */
    bool heard; /* of BIRD, in this run: that it does not run, too */
    struct bird_config config;
    struct file file; /* as it was written */
    int error;        /* the last one that was logged */
};

/* ---------------------------------------------------------------- its file */

static int write_file(void *arg)
{
    const struct file *file = arg;
    char folder[PATH_MAX], fresh[PATH_MAX + 8];
    size_t size = strlen(file->text);

    TEXT_PRINT(folder, "%.*s", (int)(strrchr(file->path, '/') - file->path), file->path);
    TEXT_PRINT(fresh, "%s.new", file->path);
    AUTO_CLOSE int fd = mkdir(folder, 0700) < 0 && errno != EEXIST ? -1 : open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    return fd < 0 ? -errno : write(fd, file->text, size) != (ssize_t)size ? -EIO : rename(fresh, file->path) < 0 ? -errno : 0;
}

static void configure(struct daemon *d)
{
    struct bgp *bgp = d->bgp;
    struct file file = bgp->file;

    bird_config(&bgp->config, file.text);
    int err = streq(file.text, bgp->file.text) ? REQUESTER_BUSY : requester_ask(d->requester, write_file, &file, sizeof file);
    if (err == 0 || err == REQUESTER_LATE) {
        bgp->file = file;
        bgp->anew = true;
        bgp->error = 0;
    } else if (err != REQUESTER_BUSY && err != bgp->error) { /* else with the next round, if need be */
        bgp->error = log_error(LOG_NETLINK, "the file for BIRD", err);
    }
}

/* ---------------------------------------------------------------- its neighbors */

/* What is known of its session stays so. */
static void add_neighbor(const struct bird_config *before, struct bird_config *config, const struct addr *addr, const char *dev)
{
    struct neighbor *neighbor = &config->neighbors[config->n++];

    FOR_FIRST(known, before->neighbors, before->n) {
        *neighbor = addr_equal(&known->at.addr, addr) ? *known : *neighbor;
    }
    neighbor->at = (struct endpoint){.addr = *addr, .port = BGP_PORT};
    neighbor->as = config->as;
    strncpy(neighbor->dev, dev, sizeof neighbor->dev - 1);
}

/* Those that the node's file names, each by the interface in whose subnet it is; by default the host's default gateways, of IPv4 and IPv6: half of the
 * places are for each. The router's id is the node's own IPv4 address, where it has one. */
static void look(struct daemon *d)
{
    const struct settings *settings = &d->table->settings;
    const struct config_bgp *own = &d->config->bgp;
    const struct addr *listen = &d->config->listen.addr;
    struct bird_config config = {.as = own->as ? own->as : settings->bgp_as,
                                 .router_id = listen->family == 4 ? (uint32_t)big_endian_get(listen->bytes, 4) : (uint32_t)d->identity | 1u,
                                 .hold_s = (settings->bgp_hold_ms ? settings->bgp_hold_ms : BGP_HOLD_MS) / 1000,
                                 .bfd = settings->bgp_bfd,
                                 .table = own->table,
                                 .password = own->password};

    FOR_FIRST(addr, own->neighbors, own->n) {
        const char *dev = "";
        FOR_FIRST(link, d->report.links, d->report.n_links) {
            dev = link_carries(link, addr) ? link->name : dev;
        }
        add_neighbor(&d->bgp->config, &config, addr, dev);
    }
    FOR_FIRST(gateways, d->host_has->routes.gateways, own->n ? 0 : 2) {
        FOR_FIRST(hop, gateways->hops, MIN(gateways->n, NEIGHBORS_MAX / 2)) {
            add_neighbor(&d->bgp->config, &config, &hop->via, mirror_name(netlink_mirror(d->netlink), hop->ifindex));
        }
    }
    d->bgp->config = config;
}

static void on_told(void *ud, const struct bird_session sessions[NEIGHBORS_MAX])
{
    struct daemon *d = ud;
    struct bird_config *config = &d->bgp->config;
    bool first = !d->bgp->heard;

    d->bgp->heard = true;
    for (unsigned i = 0; i < config->n; i++) {
        config->neighbors[i].up = sessions && sessions[i].up;
        TEXT_COPY(config->neighbors[i].why, sessions ? sessions[i].why : "BIRD does not run");
    }
    if (first || !neighbors_equal(d->report.neighbors, d->report.n_neighbors, config->neighbors, config->n)) {
        links_changed(d);
    }
}

static void on_time(struct daemon *d)
{
    look(d);
    brought_follow(d); /* the lease may have ended */
    configure(d);
    bird_ask(&d->bgp->bird, d->bgp->anew);
    d->bgp->anew = false;
}

/* A daemon that was restarted keeps its VIPs: until BIRD has said something, its sessions are as the run before left them. */
void bgp_fill(const struct daemon *d, struct report *report)
{
    const struct node *node = !d->bgp->heard && d->table->settings.bgp_as != 0 ? member_of(d, d->self) : NULL;

    report->n_neighbors = node ? node->n_neighbors : (uint8_t)d->bgp->config.n;
    memcpy(report->neighbors, node ? node->neighbors : d->bgp->config.neighbors, report->n_neighbors * sizeof *report->neighbors);
    FOR_FIRST(neighbor, report->neighbors, report->n_neighbors) {
        struct link *link = (struct link *)link_named(report->links, report->n_links, neighbor->dev);
        if (link && neighbor->up) {
            link->bgp |= neighbor->at.addr.family == 6 ? LINK_IPV6 : LINK_IPV4;
        }
    }
}

/* ---------------------------------------------------------------- begin and end */

void bgp_table_changed(struct daemon *d)
{
    bool wanted = d->table->settings.bgp_as != 0 && !d->config->witness;

    if (wanted) {
        brought_follow(d);
    }
    if (wanted && !timer_runs(&d->bgp->timer)) {
        timer_repeat(d, &d->bgp->timer, on_time, 0, ASK_MS);
    } else if (!wanted && timer_runs(&d->bgp->timer)) {
        timer_stop(&d->bgp->timer);
        d->bgp->config.n = 0;
        links_changed(d);
    }
}

int bgp_open(struct daemon *d)
{
    struct bgp *bgp = d->bgp = parts_memory(d, sizeof *bgp);

    bgp->bird = (struct bird){.loop = &d->loop, .told = on_told, .ud = d};
    TEXT_PRINT(bgp->file.path, "%.1023s/bgp/bird.conf", d->config->data);
    return TEXT_PRINT(bgp->bird.path, "%s/bgp/bird.ctl", d->config->data) >= BIRD_PATH_SIZE ? -ENAMETOOLONG : 0;
}

void bgp_close(struct daemon *d)
{
    if (d->bgp) {
        bird_close(&d->bgp->bird);
    }
}
