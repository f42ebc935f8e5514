#include "daemon/direct.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/services.h"

const struct addr *direct_own(const struct daemon *d, const struct addr *addr)
{
    int self = own_slot(d);
    const struct node *node = self == SLOT_NONE ? NULL : &d->table->nodes[self];
    for (int i = 0; node && i < node->n_links; i++) {
        for (int k = 0; k < node->links[i].n_prefixes; k++) {
            if (prefix_contains(&node->links[i].prefixes[k], addr)) {
                return &node->links[i].prefixes[k].addr;
            }
        }
    }
    return NULL;
}

const struct addr *direct_asks(const struct daemon *d, const struct service *service, const struct addr *backend)
{
    bool direct = service->mode == SERVICE_DIRECT && services_balance(d) && !services_trouble(d)[0];
    return direct && table_node_by_addr(d->table, backend) == SLOT_NONE ? direct_own(d, backend) : NULL;
}

uint8_t direct_next(const struct daemon *d, const struct service *service, const struct addr *backend, uint8_t after)
{
    for (int i = 1; i <= service->n_vips; i++) {
        uint8_t next = (uint8_t)((after + i) % service->n_vips);
        if (d->table->vips[service->vips[next]].address.addr.family == backend->family) {
            return next;
        }
    }
    return 0; /* each backend has a VIP of its family: service_sound() */
}

int direct_open(const struct daemon *d, const struct endpoint *own, const struct endpoint *backend, const struct addr *vip)
{
    const struct endpoint at = {.addr = *vip, .port = backend->port};
    struct balance *balance = services_balance(d);
    return balance ? balance_probe(balance, own, backend, &at) : -EAGAIN;
}

/* ---------------------------------------------------------------- the probe */

static void on_result(void *ud, bool passed, const char *detail)
{
    struct direct_probe *probe = ud;
    bool silent = !passed && strcmp(detail, "no answer in time") == 0;
    probe->again = silent && !probe->asks_host;
    probe->missing = probe->again ? probe->missing : probe->asks_host && !silent;
}

static int on_opening(void *ud, const struct endpoint *own)
{
    const struct direct_probe *probe = ud;
    return direct_open(probe->d, own, &probe->at, &probe->vip);
}

static void on_gone(void *ud);

static void start(struct direct_probe *probe, const struct addr *own)
{
    static const struct check_run_ops OPS = {.result = on_result, .gone = on_gone};
    struct check_spec spec = {.kind = CHECK_TCP, .timeout_ms = probe->timeout_ms};
    struct check_job job = {.spec = &spec, .node = probe->d->config->node, .launcher = probe->d->launcher};
    char detail[CHECK_DETAIL_SIZE];
    snprintf(spec.name, sizeof spec.name, "direct");
    snprintf(spec.target, sizeof spec.target, "%s", ENDPOINT_TEXT(&probe->at));
    if (!probe->asks_host) {
        job.own = own;
        job.opening = on_opening;
    }
    if (check_start(&probe->run, &probe->d->loop, &job, &OPS, probe, detail) < 0) {
        probe->missing = false; /* nothing is known */
    }
}

static void on_gone(void *ud)
{
    struct direct_probe *probe = ud;
    probe->run = NULL;
    if (probe->again) {
        probe->again = false;
        probe->asks_host = true;
        start(probe, NULL);
    }
}

void direct_probe_look(struct direct_probe *probe, const struct addr *own)
{
    if (!probe->run) {
        probe->asks_host = probe->again = false;
        start(probe, own);
    }
}

void direct_probe_stop(struct direct_probe *probe)
{
    probe->again = false;
    if (probe->run) {
        check_abandon(probe->run);
        probe->run = NULL;
    }
}
