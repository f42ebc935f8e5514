/* keepalived's virtual servers as services: the traffic to some ports of some VIPs, distributed over backends. */

#include "import/keepalived_service.h"

/* ------------------------------------------------------------------ VIPs and ports */

static unsigned port_of(const char *word)
{
    char *end;
    unsigned long port = strtoul(word, &end, 10);

    return *end == '\0' && port <= 65535 ? (unsigned)port : 0;
}

/* "10.0.0.50 80": adds the port, and the VIP. A virtual server may have an address that the host has always: a service needs a VIP for it. */
static void add_front(struct import *import, const struct statement *line, int i, struct draft_service *service)
{
    struct prefix prefix;
    unsigned port = port_of(statement_word(line, i + 1));

    if (prefix_parse(statement_word(line, i), &prefix, NULL) != 0 || !prefix_is_host(&prefix) || port == 0) {
        note(import, IMPORT_LOST, line->at, "virtual_server", "a service is for named ports of single VIPs, not for ranges, marks (fwmark) or all ports: `vipctl service add` makes one");
        return;
    }
    const struct draft_vip *vip = draft_vip_of(&import->draft, &prefix.addr);
    if (vip == NULL) {
        note(import, IMPORT_NOTE, line->at, statement_word(line, i), "is no address of a vrrp_instance; the service makes it a VIP: take it out of the hosts' own configuration before");
        vip = draft_add_vip(import, &(struct draft_vip){.name = NEW_NAME(import, vips, IMPORT_PRINT(import, "vip-%s", ADDR_TEXT(&prefix.addr))),
                                                        .address = {.addr = prefix.addr, .len = addr_bits(&prefix.addr)}, .group = -1, .wish.failback_ms = DRAFT_FAILBACK_UNSAID, .at = line->at});
    }
    for (size_t j = 0; j < service->n_ports && vip != NULL; j++) {
        vip = service->ports[j] == port && streq(service->vips[j], vip->name) ? NULL : vip; /* it is there twice */
    }
    if (vip != NULL) {
        APPEND(import, service->vips, service->n_vips, vip->name);
        APPEND(import, service->ports, service->n_ports, port);
    }
}

static void read_fronts(struct import *import, const struct statement *root, const struct statement *server, struct draft_service *service)
{
    if (!streq(statement_word(server, 1), "group")) {
        add_front(import, server, 1, service);
        return;
    }
    FOR_STATEMENTS(group, root, "virtual_server_group")
    {
        if (streq(statement_word(group, 1), statement_word(server, 2))) {
            FOR_LINES(line, group)
            {
                add_front(import, line, 0, service);
            }
        }
    }
    if (service->n_ports == 0) {
        note(import, IMPORT_LOST, server->at, "virtual_server", "there is no virtual_server_group '%.60s' with the port of a VIP", statement_word(server, 2));
    }
}

/* One service for each port, on the VIPs that have it; ports that the same VIPs have are one service's. */
static void add_services(struct import *import, const struct draft_service *all)
{
    struct draft *draft = &import->draft;
    size_t before = draft->n_services;

    for (size_t i = 0; i < all->n_ports; i++) {
        struct draft_service one = *all, *same = NULL;
        bool is_done = false;

        one.vips = NULL;
        one.ports = NULL;
        one.n_vips = one.n_ports = 0;
        for (size_t j = 0; j < all->n_ports; j++) {
            is_done |= j < i && all->ports[j] == all->ports[i];
            if (all->ports[j] == all->ports[i]) {
                APPEND(import, one.vips, one.n_vips, all->vips[j]);
            }
        }
        for (size_t j = before; j < draft->n_services && !is_done; j++) {
            struct draft_service *earlier = &draft->services[j];

            same = earlier->n_vips == one.n_vips && memcmp(earlier->vips, one.vips, one.n_vips * sizeof *one.vips) == 0 ? earlier : same;
        }
        if (is_done) {
            continue;
        }
        if (same == NULL) {
            one.name = i == 0 ? all->name : NEW_NAME(import, services, IMPORT_PRINT(import, "%s-%u", one.vips[0], all->ports[i]));
            one.backends = arena_take(&import->arena, all->n_backends * sizeof *one.backends); /* draft_fit() changes those of each */
            memcpy(one.backends, all->backends, all->n_backends * sizeof *one.backends);
            APPEND(import, draft->services, draft->n_services, one);
            same = &draft->services[draft->n_services - 1];
        }
        APPEND(import, same->ports, same->n_ports, all->ports[i]);
    }
}

/* ------------------------------------------------------------------ backends */

static const char *method_of(const struct statement *server, const struct statement *real)
{
    const struct statement *method = statement_last(real, "lvs_method");

    method = method != NULL ? method : statement_last(server, "lb_kind");
    return statement_word(method != NULL ? method : statement_last(server, "lvs_method"), 1);
}

/* The blocks that become backends. */
static const struct statement **read_backends(struct import *import, const struct statement *server, struct draft_service *service)
{
    const struct statement **reals = NULL, *usual = statement_last(server, "weight");
    size_t n = 0;

    service->is_direct = true; /* packets go to the backends as they are; where only some get them so, `nat` reaches all */
    FOR_STATEMENTS(real, server, "real_server")
    {
        const struct statement *weight = statement_last(real, "weight") != NULL ? statement_last(real, "weight") : usual;
        bool is_direct = streq(method_of(server, real), "DR"); /* there the port stays as it is */
        struct draft_backend backend = {.port = is_direct ? 0 : port_of(statement_word(real, 2)), .weight = weight != NULL ? value_number(import, weight, 1, 0, 65535, 1) : 1};

        if (addr_parse(statement_word(real, 1), &backend.addr) != 0 || backend.weight == 0) {
            note(import, IMPORT_LOST, real->at, "real_server", backend.weight == 0 ? "a weight of 0 is `vipctl service drain` here: left out, until you add it" : "'%.60s' is no address", statement_word(real, 1));
            continue;
        }
        service->is_direct &= is_direct;
        service->keeps |= statement_last(real, "inhibit_on_failure") != NULL;
        APPEND(import, service->backends, service->n_backends, backend);
        APPEND(import, reals, n, real);
    }
    return reals;
}

/* ------------------------------------------------------------------ a server that is the node itself */

static bool is_loopback(const struct addr *addr)
{
    static const struct addr V6 = {.family = 6, .bytes = {[15] = 1}};

    return addr->family == 4 ? addr->bytes[0] == 127 : addr_equal(addr, &V6);
}

/* The node's virtual server for the same address, port and protocol, or NULL. */
static const struct statement *same_server(const struct ka_config *config, const struct statement *server)
{
    const struct statement *at = statement_find(config->root, "virtual_server", NULL);

    while (at != NULL && (!streq(statement_word(at, 1), statement_word(server, 1)) || !streq(statement_word(at, 2), statement_word(server, 2)) ||
                          strcasecmp(statement_value(at, "protocol"), statement_value(server, "protocol")) != 0)) {
        at = statement_find(config->root, "virtual_server", at);
    }
    return at;
}

/* Whether the only real server of the virtual server is the node itself, as in the usual recipe for a pair of databases: each node's file names that
 * node, and `notify_down` ends keepalived when the server fails. */
static bool is_own_server(const struct import *import, const struct ka_config *configs, size_t n, const struct ka_config *config, const struct statement *server)
{
    const struct statement *real = statement_find(server, "real_server", NULL);
    const struct addr *known = &import->draft.nodes[config->node].addr;
    struct addr own;

    if (real == NULL || statement_find(server, "real_server", real) != NULL || addr_parse(statement_word(real, 1), &own) != 0 ||
        !streq(statement_word(real, 2), statement_word(server, 2))) {
        return false;
    }
    for (size_t i = 0; i < n; i++) { /* one that two nodes name is not theirs */
        const struct statement *same = &configs[i] != config ? same_server(&configs[i], server) : NULL;

        if (same != NULL && !is_loopback(&own) && streq(statement_word(statement_find(same, "real_server", NULL), 1), real->words[1])) {
            return false;
        }
    }
    return is_loopback(&own) || (known->family != 0 ? addr_equal(&own, known) : statement_last(real, "notify_down") != NULL);
}

/* There is nothing to distribute: the VIP requires a check of the server. */
static void require_server(struct import *import, const struct statement *server, struct draft_vip *vip)
{
    const char *port = statement_word(server, 2), *at = IMPORT_PRINT(import, vip->address.addr.family == 6 ? "[::1]:%s" : "127.0.0.1:%s", port);
    struct look look = look_read(import, statement_find(server, "real_server", NULL), false);
    bool is_http = look.kind != NULL && streq(look.kind, "http");
    struct draft_check check = {.name = NEW_NAME(import, checks, IMPORT_PRINT(import, "%s-%s", vip->name, port)), .kind = is_http ? CHECK_HTTP : CHECK_TCP, .at = server->at,
                                .every_ms = look.every_ms, .timeout_ms = look.timeout_ms, .fall = look.fall, .rise = 1, .origin = "", .origin_kind = -1};
    struct draft_wish *wish = vip->group >= 0 ? &import->draft.groups[vip->group].wish : &vip->wish;
    struct target target;

    check.target = is_http ? IMPORT_PRINT(import, "http://%s%s", at, look.target) : at;
    if (look.checker == NULL || (look.lines != NULL && !is_http) || target_parse(check.kind, check.target, &target) != NULL || draft_add_check(import, &check) == NULL) {
        note(import, IMPORT_LOST, server->at, "virtual_server", "its only server is the node itself: let %s require a check of it (`vipctl check add`), so that it leaves a node where that fails", vip->name);
        return;
    }
    note(import, IMPORT_NOTE, server->at, "virtual_server",
         "its only server is the node itself: %s requires the check %s instead, and leaves a node where that fails. If notify_down does more than stop keepalived, make it the VIP's hook `after-release`",
         vip->name, check.name);
    look_judge(import, &look);
    APPEND(import, wish->require, wish->n_require, check.name);
}

/* ------------------------------------------------------------------ the whole */

static void read_server(struct import *import, const struct statement *root, const struct statement *server)
{
    const char *protocol = statement_value(server, "protocol"), *sticky = statement_value(server, "persistence_timeout");
    struct draft_service service = {.at = server->at, .is_udp = strcasecmp(protocol, "TCP") != 0, .is_sticky = sticky[0] != '\0' && !streq(sticky, "0"),
                                    .keeps = statement_last(server, "inhibit_on_failure") != NULL};

    read_fronts(import, root, server, &service);
    if (service.n_ports == 0) {
        return;
    }
    if (service.is_udp && strcasecmp(protocol, "UDP") != 0) {
        note(import, protocol[0] != '\0' ? IMPORT_LOST : IMPORT_WARNING, server->at, "protocol",
             protocol[0] != '\0' ? "'%.20s': services are for TCP and UDP" : "none is said%s: keepalived takes UDP, and so does the service. `protocol TCP` if that was meant", protocol);
        if (protocol[0] != '\0') {
            return;
        }
    }
    if (import->draft.n_services == SERVICES_MAX) {
        note(import, IMPORT_LOST, server->at, "virtual_server", "a cluster has at most %d services", SERVICES_MAX);
        return;
    }
    const struct statement **reals = read_backends(import, server, &service);
    if (service.n_backends == 0) {
        note(import, IMPORT_LOST, server->at, "virtual_server", "it has no real_server that could be a backend");
        return;
    }
    if (import->draft.n_services == 0) { /* by what clients were kept out until now; told once, for all services */
        note(import, IMPORT_LOST, server->at, "virtual_server",
             "the hosts' packet filter has no effect on the ports of services, and with `mode: nat` the servers see the VIP in place of the client's address: if either keeps clients out, let the "
             "service do that (`allow`)");
    }
    service.name = NEW_NAME(import, services, IMPORT_PRINT(import, "%s-%u", service.vips[0], service.ports[0]));
    service_check(import, reals, &service);
    add_services(import, &service);
}

/* Whether two blocks say the same, in any order: each node's file often has its own server first. */
static bool same_block(const struct statement *a, const struct statement *b)
{
    bool same = a->n_words == b->n_words;
    int n = 0;

    for (int i = 0; i < a->n_words && same; i++) {
        same = streq(a->words[i], b->words[i]);
    }
    FOR_LINES(at, b)
    {
        n--;
    }
    for (const struct statement *at = same ? a->first : NULL; at != NULL && same; at = at->next, n++) {
        const struct statement *other = b->first;

        while (other != NULL && !same_block(at, other)) {
            other = other->next;
        }
        same = other != NULL;
    }
    return same && n == 0;
}

void keepalived_services(struct import *import, const struct ka_config *configs, size_t n)
{
    for (size_t i = 0; i < n && !import->failed; i++) {
        FOR_STATEMENTS(at, configs[i].root, "virtual_server")
        {
            const struct statement *other = NULL; /* the same one of an earlier node */
            struct addr addr;
            struct draft_vip *vip = addr_parse(statement_word(at, 1), &addr) == 0 ? draft_vip_of(&import->draft, &addr) : NULL;
            bool is_own = vip != NULL && is_own_server(import, configs, n, &configs[i], at);

            for (size_t j = 0; j < i && other == NULL; j++) {
                other = same_server(&configs[j], at);
            }
            if (other == NULL && is_own) {
                require_server(import, at, vip);
            } else if (other == NULL) {
                read_server(import, configs[i].root, at);
            } else if (!is_own && !same_block(at, other)) {
                note(import, IMPORT_LOST, at->at, "virtual_server", "is another one in %s, line %d, which counts: a service is the same on all nodes", other->at.file, other->at.line);
            }
        }
    }
}
