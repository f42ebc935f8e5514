#include "daemon/vip/bgp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/big_endian.h"
#include "daemon/timer.h"
#include "io/bgp/bird.h"
#include "table/bgp.h"

/* A BGP session that goes down is noticed within this time. If BIRD exits, that is noticed at once. */
#define POLL_INTERVAL_MS 500
#define BGP_PORT 179

struct bird_file
{
    char path[PATH_MAX];
    char text[BIRD_CONFIG_SIZE];
};

struct bgp
{
    const struct context *context;
    struct bgp_deps deps;
    const struct bgp_ops *ops;
    void *ud;
    struct bird bird;
    struct timer poll_timer;
    bool must_reload; /* BIRD has not yet read the current file. */
    /* The first poll has ended, with the sessions' states or with the result that BIRD does not run. */
    bool has_polled;
    struct bird_config config;
    struct bird_file written;
    int logged_error;
};

/* ---------------------------------------------------------------- BIRD's configuration file */

/* Replaces the file atomically. Runs on the requester's thread. Returns 0 or a negative errno. */
static int write_bird_file(void *arg)
{
    const struct bird_file *file = arg;
    char folder[PATH_MAX];
    char new_path[PATH_MAX + sizeof ".new"];
    size_t size = strlen(file->text);

    TEXT_PRINT(folder, "%.*s", (int)(strrchr(file->path, '/') - file->path), file->path);
    TEXT_PRINT(new_path, "%s.new", file->path);
    if (mkdir(folder, 0700) < 0 && errno != EEXIST) {
        return -errno;
    }
    AUTO_CLOSE int fd = open(new_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return -errno;
    }
    if (write(fd, file->text, size) != (ssize_t)size) {
        return -EIO;
    }
    if (rename(new_path, file->path) < 0) {
        return -errno;
    }
    return 0;
}

/* Writes the file if its text has changed. After a failure, the next poll tries again. */
static void update_bird_file(struct bgp *bgp)
{
    struct bird_file file = bgp->written;

    bird_format_config(&bgp->config, file.text);
    if (streq(file.text, bgp->written.text)) {
        return;
    }
    int err = requester_run_request(bgp->context->requester, write_bird_file, &file, sizeof file);
    if (err == 0 || err == REQUESTER_LATE) {
        bgp->written = file;
        bgp->must_reload = true;
        bgp->logged_error = 0;
    } else if (err != REQUESTER_BUSY && err != bgp->logged_error) {
        bgp->logged_error = log_error(LOG_NETLINK, "the file for BIRD", err);
    }
}

/* ---------------------------------------------------------------- Neighbors */

/* Appends a neighbor to `config`. A neighbor that was configured before keeps the state of its session. */
static void add_neighbor(const struct bgp *bgp, struct bird_config *config, const struct addr *addr,
                         const char *dev)
{
    struct neighbor *neighbor = &config->neighbors[config->n++];

    FOR_FIRST(known, bgp->config.neighbors, bgp->config.n) {
        if (addr_equal(&known->at.addr, addr)) {
            *neighbor = *known;
        }
    }
    neighbor->at = (struct endpoint){.addr = *addr, .port = BGP_PORT};
    neighbor->as = config->as;
    strncpy(neighbor->dev, dev, sizeof neighbor->dev - 1);
}

/* Adds the neighbors from the node's file, each with the interface in whose subnet it is. */
static void add_configured_neighbors(const struct bgp *bgp, struct bird_config *config)
{
    const struct config_bgp *own = &bgp->context->config->bgp;
    const struct report *report = own_report_get(bgp->deps.own_report);

    FOR_FIRST(addr, own->neighbors, own->n) {
        const char *dev = "";
        FOR_FIRST(link, report->links, report->n_links) {
            if (link_carries(link, addr)) {
                dev = link->name;
            }
        }
        add_neighbor(bgp, config, addr, dev);
    }
}

/* Adds the host's default gateways of one address family, which may fill half of the list. */
static void add_default_gateways(const struct bgp *bgp, struct bird_config *config, int family)
{
    const struct gateways *gateways = host_get_gateways(bgp->deps.host, family);

    FOR_FIRST(hop, gateways->hops, MIN(gateways->n, NEIGHBORS_MAX / 2)) {
        add_neighbor(bgp, config, &hop->via,
                     mirror_name(netlink_mirror(bgp->context->netlink), hop->ifindex));
    }
}

/*
 * Returns the BGP router id: the node's IPv4 address or, if it listens on IPv6, a number derived from the
 * random id of its data directory.
 */
static uint32_t choose_router_id(const struct context *context)
{
    const struct addr *listen = &context->config->listen.addr;

    if (listen->family == 4) {
        return (uint32_t)big_endian_get(listen->bytes, 4);
    }
    return (uint32_t)context->identity | 1u;
}

static void update_bird_config(struct bgp *bgp)
{
    const struct settings *settings = &bgp->context->table->settings;
    const struct config_bgp *own = &bgp->context->config->bgp;
    struct bird_config config = {.as = own->as ? own->as : settings->bgp_as,
                                 .router_id = choose_router_id(bgp->context),
                                 .hold_s =
                                     (settings->bgp_hold_ms ? settings->bgp_hold_ms : BGP_HOLD_MS) / 1000,
                                 .bfd = settings->bgp_bfd,
                                 .table = own->table,
                                 .password = own->password};

    if (own->n > 0) {
        add_configured_neighbors(bgp, &config);
    } else {
        add_default_gateways(bgp, &config, 4);
        add_default_gateways(bgp, &config, 6);
    }
    bgp->config = config;
}

/* Stores the state of the sessions. `sessions` is NULL if BIRD does not run. */
static void on_sessions_polled(void *ud, const struct bird_session sessions[NEIGHBORS_MAX])
{
    struct bgp *bgp = ud;
    struct bird_config *config = &bgp->config;
    const struct report *report = own_report_get(bgp->deps.own_report);
    bool is_first_poll = !bgp->has_polled;

    bgp->has_polled = true;
    for (unsigned i = 0; i < config->n; i++) {
        config->neighbors[i].up = sessions && sessions[i].up;
        TEXT_COPY(config->neighbors[i].why, sessions ? sessions[i].why : "BIRD does not run");
    }
    if (is_first_poll ||
        !neighbors_equal(report->neighbors, report->n_neighbors, config->neighbors, config->n)) {
        bgp->ops->sessions_changed(bgp->ud);
    }
}

static void poll_bird(void *ud)
{
    struct bgp *bgp = ud;

    update_bird_config(bgp);
    vip_routes_reconcile(bgp->deps.routes); /* This withdraws anycast routes if the lease has ended. */
    update_bird_file(bgp);
    bird_query_sessions(&bgp->bird, bgp->must_reload);
    bgp->must_reload = false;
}

void bgp_fill_report(const struct bgp *bgp, struct report *report)
{
    const struct context *context = bgp->context;
    const struct node *self = context_find_node(context, context->self);

    if (self && !bgp->has_polled && context->table->settings.bgp_as != 0) {
        /*
         * Until BIRD has answered, a restarted daemon reports the session states that the table has for it.
         * Otherwise it would lose its routed VIPs.
         */
        report->n_neighbors = self->n_neighbors;
        memcpy(report->neighbors, self->neighbors, report->n_neighbors * sizeof *report->neighbors);
    } else {
        report->n_neighbors = (uint8_t)bgp->config.n;
        memcpy(report->neighbors, bgp->config.neighbors, report->n_neighbors * sizeof *report->neighbors);
    }
    FOR_FIRST(neighbor, report->neighbors, report->n_neighbors) {
        const struct link *link = link_named(report->links, report->n_links, neighbor->dev);
        if (link && neighbor->up) {
            report->links[link - report->links].bgp |= neighbor->at.addr.family == 6 ? LINK_IPV6 : LINK_IPV4;
        }
    }
}

void bgp_table_changed(struct bgp *bgp)
{
    bool is_enabled = bgp->context->table->settings.bgp_as != 0 && !bgp->context->config->witness;

    if (is_enabled) {
        vip_routes_reconcile(bgp->deps.routes);
    }
    if (is_enabled && !timer_is_active(&bgp->poll_timer)) {
        timer_repeat(&bgp->poll_timer, poll_bird, 0, POLL_INTERVAL_MS);
    } else if (!is_enabled && timer_is_active(&bgp->poll_timer)) {
        timer_stop(&bgp->poll_timer);
        bgp->config.n = 0;
        bgp->ops->sessions_changed(bgp->ud);
    }
}

/* ---------------------------------------------------------------- Start and stop */

struct bgp *bgp_new(const struct context *context, const struct bgp_deps *deps, const struct bgp_ops *ops,
                    void *ud)
{
    struct bgp *bgp = daemon_alloc(sizeof *bgp);

    bgp->context = context;
    bgp->deps = *deps;
    bgp->ops = ops;
    bgp->ud = ud;
    bgp->bird = (struct bird){.loop = context->loop, .told = on_sessions_polled, .ud = bgp};
    timer_init(&bgp->poll_timer, context, bgp);
    return bgp;
}

void bgp_free(struct bgp *bgp)
{
    free(bgp);
}

int bgp_open(struct bgp *bgp)
{
    const char *data = bgp->context->config->data;

    TEXT_PRINT(bgp->written.path, "%.1023s/bgp/bird.conf", data);
    if (TEXT_PRINT(bgp->bird.path, "%s/bgp/bird.ctl", data) >= BIRD_PATH_SIZE) {
        return -ENAMETOOLONG;
    }
    return 0;
}

void bgp_close(struct bgp *bgp)
{
    bird_close(&bgp->bird);
}
