/* What the host itself has: its on-link routes and rules, which a worker reads again when they may have changed.
 *
 * An interface without a carrier keeps its routes, and Linux sends by the first of two interfaces in a subnet all the same: then it is told to
 * pass over that one's routes (ignore_routes_with_linkdown), until the carrier is back. */

#include "daemon/routes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/brought.h"
#include "io/net/device.h"
#include "io/net/requester.h"
#include "io/net/route.h"
#include "io/process/priority.h"
#include "table/lookup.h"

struct routes
{
    char passed_over[LINKS_MAX][DEV_SIZE]; /* interfaces whose switch was set here */
    struct route_list seen; /* the worker's, while it looks */
    struct host_rules rules;
    bool read;              /* it has all of them */
};

static void look(void *ud)
{
    struct routes *routes = ((const struct daemon *)ud)->routes;
    routes->read = route_read_list(&routes->seen) == 0 && host_rules_read(&routes->rules) == 0;
}

static void looked(void *ud)
{
    struct daemon *d = ud;
    if (d->routes->read) {
        netlink_take_routes(d->netlink, &d->routes->seen);
        brought_take_rules(d, &d->routes->rules);
    }
    brought_spare(d); /* a subnet's route may have come by what was known of its interface a moment too long */
}

void routes_look(struct daemon *d)
{
    if (d->routes && !d->stopping && worker_is_free(d->finder)) {
        worker_run(d->finder, look, looked, d);
    }
}

/* ---------------------------------------------------------------- interfaces without a carrier */

#define PASSING "ignore_routes_with_linkdown"

struct passing
{
    char dev[DEV_SIZE];
    char value;
};

static int write_passing(void *arg)
{
    const struct passing *passing = arg;
    priority_lower();
    for (int family = 4; family <= 6; family += 2) {
        (void)!device_set_switch(family, passing->dev, PASSING, passing->value); /* gone, or read-only in a container: then as the host has it */
    }
    priority_restore();
    return 0;
}

/* False: not yet. */
static bool pass_over(struct daemon *d, const char *dev, bool on)
{
    struct passing passing = {.value = on ? '1' : '0'};
    snprintf(passing.dev, sizeof passing.dev, "%s", dev);
    return requester_ask(d->requester, write_passing, &passing, sizeof passing) != REQUESTER_BUSY;
}

/* Whether another interface that is up has a subnet of this one, too. */
static bool has_twin(const struct link *links, int n, int of)
{
    for (int i = 0; i < n; i++) {
        for (int k = 0; k < links[of].n_prefixes && i != of && links[i].up; k++) {
            if (links[of].prefixes[k].len < addr_bits(&links[of].prefixes[k].addr) && link_carries(&links[i], &links[of].prefixes[k].addr)) {
                return true;
            }
        }
    }
    return false;
}

static char *find(struct routes *routes, const char *dev)
{
    for (int i = 0; i < LINKS_MAX; i++) {
        if (!strcmp(routes->passed_over[i], dev)) {
            return routes->passed_over[i];
        }
    }
    return NULL;
}

void routes_links_changed(struct daemon *d, const struct link *links, int n)
{
    for (int i = 0; i < n; i++) {
        char *set = find(d->routes, links[i].name), *room = find(d->routes, "");
        if (!set && room && !links[i].up && has_twin(links, n, i) && device_switch(4, links[i].name, PASSING) == '0' &&
            pass_over(d, links[i].name, true)) {
            snprintf(room, DEV_SIZE, "%s", links[i].name);
        } else if (set && links[i].up && pass_over(d, links[i].name, false)) {
            set[0] = 0;
        }
    }
}

/* ---------------------------------------------------------------- begin and end */

void routes_open(struct daemon *d)
{
    d->routes = parts_memory(d, sizeof *d->routes);
}

void routes_close(struct daemon *d)
{
    for (int i = 0; d->routes && i < LINKS_MAX; i++) {
        if (d->routes->passed_over[i][0]) {
            (void)pass_over(d, d->routes->passed_over[i], false);
        }
    }
    d->routes = NULL;
}
