/* Converts keepalived's virtual servers to services, which distribute the connections to some ports of some
 * VIPs over backends.
 *
 * A frontend is one pair of a VIP and a port. While a virtual server is being read, its draft_service holds
 * the frontends as the parallel arrays `vips` and `ports`; split_frontends_into_services() then regroups
 * them. */

#include "import/keepalived/keepalived_service.h"

#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"

#define FRONTENDS_MAX 1024   /* pairs of a VIP and a port that are read from one virtual_server_group */
#define REAL_SERVERS_MAX 256 /* real servers that are read from one virtual server */
#define DEFAULT_SCHEDULER "wlc"
#define IPVS_WEIGHT_MAX 65535
#define IPV4_LOOPBACK_NETWORK 127
#define USUAL_IPV4_PREFIX_LEN 24
#define USUAL_IPV6_PREFIX_LEN 64

/* ------------------------------------------------------------------ VIPs and ports */

/* Returns the port number in `word`, or 0 if it is not a valid port. */
static unsigned parse_port_or_zero(const char *word)
{
    char *end;
    unsigned long port = strtoul(word, &end, 10);

    if (*end != '\0') {
        return 0;
    }
    if (port > UINT16_MAX) {
        return 0;
    }
    return (unsigned)port;
}

/*
 * Adds a VIP for a virtual server whose address belongs to no VRRP instance. In keepalived that can be a
 * static address of the host, but a vipd service needs a VIP. Returns the VIP. On failure, adds an error
 * note and returns NULL.
 */
static const struct draft_vip *add_vip_for_virtual_server(struct import *import, const struct addr *addr,
                                                          struct place at)
{
    struct draft_vip vip = {
        .name = draft_make_vip_name(import, IMPORT_PRINT(import, "vip-%s", ADDR_TEXT(addr))),
        .address = {.addr = *addr, .len = addr_bits(addr)},
        .group = DRAFT_NO_GROUP,
        .wish.failback_ms = DRAFT_FAILBACK_UNSET,
        .at = at,
    };

    return draft_add_vip(import, &vip);
}

static void add_frontend(struct import *import, const struct addr *addr, unsigned port, struct place at,
                         struct draft_service *service)
{
    const struct draft_vip *vip = draft_find_vip(&import->draft, addr);
    if (vip == NULL) {
        import_add_note(
            import, IMPORT_NOTE, at, IMPORT_PRINT(import, "%s", ADDR_TEXT(addr)),
            "this address does not belong to any vrrp_instance, but a service needs a VIP, so it becomes "
            "one. Remove it from the hosts' own network configuration before you apply the document");
        vip = add_vip_for_virtual_server(import, addr, at);
        if (vip == NULL) {
            return;
        }
    }
    for (size_t i = 0; i < service->n_ports; i++) {
        if (service->ports[i] == port && streq(service->vips[i], vip->name)) {
            return;
        }
    }
    APPEND(import, service->vips, service->n_vips, vip->name);
    APPEND(import, service->ports, service->n_ports, port);
}

/* Parses "ADDRESS", or a range of IPv4 addresses such as "10.0.0.50-52" or "10.0.0.50-10.0.0.52". Returns the
 * number of addresses, or 0 if the word is invalid or the range is larger than a service can be. */
static unsigned parse_address_range(struct import *import, const char *word, struct addr *ret_first)
{
    const char *dash = strchr(word, '-');
    struct prefix first;
    struct addr last;

    if (prefix_parse(IMPORT_COPY(import, word, strcspn(word, "-")), &first, NULL) != 0 ||
        !prefix_is_host(&first)) {
        return 0;
    }
    *ret_first = first.addr;
    if (dash == NULL) {
        return 1;
    }
    const uint8_t *bytes = first.addr.bytes;
    const char *last_text = dash + 1;
    if (strchr(last_text, '.') == NULL) {
        last_text = IMPORT_PRINT(import, "%u.%u.%u.%s", bytes[0], bytes[1], bytes[2], last_text);
    }
    if (first.addr.family != 4 || addr_parse(last_text, &last) != 0 || memcmp(last.bytes, bytes, 3) != 0) {
        return 0;
    }
    int n_addresses = last.bytes[3] - bytes[3] + 1;
    if (n_addresses < 1 || n_addresses > SERVICE_VIPS_MAX) {
        return 0;
    }
    return (unsigned)n_addresses;
}

/* Adds the VIPs and port of a line such as "10.0.0.50 80" to a service. The address is word `address_index`.
 */
static void read_frontend_vip_and_port(struct import *import, const struct ka_statement *line,
                                       int address_index, struct draft_service *service)
{
    const char *port_word = statement_get_word(line, address_index + 1);
    unsigned port = parse_port_or_zero(port_word);
    struct addr addr;
    unsigned n_addresses = parse_address_range(import, statement_get_word(line, address_index), &addr);

    if (n_addresses == 0 || (port == 0 && !streq(port_word, "0"))) {
        import_add_note(
            import, IMPORT_LOST, line->at, "virtual_server",
            "a service needs ports on at most %d VIPs; networks and firewall marks (fwmark) are not "
            "supported. Create the service with `vipctl service add`, whose --port takes ranges",
            SERVICE_VIPS_MAX);
        return;
    }
    for (unsigned i = 0; i < n_addresses; i++) {
        add_frontend(import, &addr, port, line->at, service);
        addr.bytes[3]++;
    }
}

static void read_group_frontends(struct import *import, const struct ka_statement *group,
                                 struct draft_service *service)
{
    unsigned n_lines = 0;

    FOR_LINES(line, group) {
        n_lines++;
        if (n_lines > FRONTENDS_MAX || service->n_ports >= FRONTENDS_MAX) {
            import_add_note(import, IMPORT_LOST, line->at, "virtual_server_group",
                            "only the first %d addresses of a group are read", FRONTENDS_MAX);
            return;
        }
        read_frontend_vip_and_port(import, line, 0, service);
    }
}

/* Reads the VIPs and ports of a virtual_server, from its own line or from its virtual_server_group. */
static void read_server_frontends(struct import *import, const struct ka_statement *root,
                                  const struct ka_statement *server, struct draft_service *service)
{
    if (!streq(statement_get_word(server, 1), "group")) {
        read_frontend_vip_and_port(import, server, 1, service);
        return;
    }
    const char *group_name = statement_get_word(server, 2);
    const struct ka_statement *group = statement_find_named(root, "virtual_server_group", group_name);
    if (group != NULL) {
        read_group_frontends(import, group, service);
    }
    if (service->n_ports == 0) {
        import_add_note(import, IMPORT_LOST, server->at, "virtual_server",
                        "there is no virtual_server_group '%.60s' that contains a VIP and port", group_name);
    }
}

static bool earlier_frontend_has_same_port(const struct draft_service *server, size_t frontend)
{
    for (size_t i = 0; i < frontend; i++) {
        if (server->ports[i] == server->ports[frontend]) {
            return true;
        }
    }
    return false;
}

/*
 * Returns a copy of the service that was read from a virtual server. The copy has an empty list of ports,
 * and only those VIPs on which the virtual server uses `port`.
 */
static struct draft_service copy_service_for_port(struct import *import, const struct draft_service *server,
                                                  unsigned port)
{
    struct draft_service copy = *server;

    copy.vips = NULL;
    copy.n_vips = 0;
    copy.ports = NULL;
    copy.n_ports = 0;
    for (size_t i = 0; i < server->n_ports; i++) {
        if (server->ports[i] == port) {
            APPEND(import, copy.vips, copy.n_vips, server->vips[i]);
        }
    }
    return copy;
}

/* Searches the draft's services from index `first` for one with the VIPs of `wanted`. Returns it, or NULL. A
 * service for all ports is never returned. */
static struct draft_service *find_service_with_same_vips(const struct draft *draft, size_t first,
                                                         const struct draft_service *wanted)
{
    for (size_t i = first; i < draft->n_services; i++) {
        struct draft_service *service = &draft->services[i];

        /* Each VIP's name exists once in memory, so it is enough to compare the pointers. */
        if (service->ports[0] != DRAFT_ALL_PORTS && service->n_vips == wanted->n_vips &&
            memcmp(service->vips, wanted->vips, wanted->n_vips * sizeof *wanted->vips) == 0) {
            return service;
        }
    }
    return NULL;
}

static const char *make_service_name(struct import *import, const char *vip, unsigned port)
{
    if (port == DRAFT_ALL_PORTS) {
        return UNIQUE_NAME(import, services, IMPORT_PRINT(import, "%s-all", vip));
    }
    return UNIQUE_NAME(import, services, IMPORT_PRINT(import, "%s-%u", vip, port));
}

/* A virtual server with port 0 is always persistent, and the port of a real server is only for its checker.
 */
static void adapt_service_to_all_ports(struct import *import, struct draft_service *service)
{
    bool check_needs_port = service->check == NULL || !streq(service->check, "exec");

    service->is_sticky = true;
    if (check_needs_port && service->check_port == 0) {
        service->check_port = service->backends[0].port;
    }
    if (check_needs_port && service->check_port == 0) {
        import_add_note(import, service->check != NULL ? IMPORT_LOST : IMPORT_NOTE, service->at,
                        "virtual_server",
                        "the service has all ports, and no connect_port says which one to check, so its "
                        "backends are only pinged");
        service->check = NULL;
        service->check_host = NULL;
        service->check_expect = NULL;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        backend->port = 0;
    }
}

/*
 * Adds one or more vipd services for one virtual server. A service listens on each of its ports at each of
 * its VIPs, so two ports share a service only if they are used on the same VIPs.
 */
static void split_frontends_into_services(struct import *import, const struct draft_service *server)
{
    struct draft *draft = &import->draft;
    size_t first_service = draft->n_services;
    size_t backends_size = server->n_backends * sizeof *server->backends;

    for (size_t i = 0; i < server->n_ports; i++) {
        unsigned port = server->ports[i];

        if (earlier_frontend_has_same_port(server, i)) {
            continue;
        }
        struct draft_service added = copy_service_for_port(import, server, port);
        struct draft_service *service = find_service_with_same_vips(draft, first_service, &added);
        if (service == NULL || port == DRAFT_ALL_PORTS) {
            if (i > 0) {
                added.name = make_service_name(import, server->vips[i], port);
            }
            /* Each service needs its own array of backends, because draft_enforce_limits() changes it. */
            added.backends = arena_alloc(&import->arena, backends_size);
            memcpy(added.backends, server->backends, backends_size);
            if (port == DRAFT_ALL_PORTS) {
                adapt_service_to_all_ports(import, &added);
            }
            APPEND(import, draft->services, draft->n_services, added);
            service = &draft->services[draft->n_services - 1];
        }
        APPEND(import, service->ports, service->n_ports, port);
    }
}

/* ------------------------------------------------------------------ backends */

/* Returns the last statement of a block that has either of two synonymous keywords, or NULL. */
static const struct ka_statement *find_last_synonym(const struct ka_statement *block, const char *keyword,
                                                    const char *synonym)
{
    const struct ka_statement *last = NULL;

    FOR_LINES(line, block) {
        if (streq(line->words[0], keyword) || streq(line->words[0], synonym)) {
            last = line;
        }
    }
    return last;
}

/* Returns the statement that says how IPVS reaches a real server, or NULL for the default, which is NAT. */
static const struct ka_statement *find_forwarding_method(const struct ka_statement *server,
                                                         const struct ka_statement *real_server)
{
    const struct ka_statement *method = find_last_synonym(real_server, "lvs_method", "lb_kind");

    if (method != NULL) {
        return method;
    }
    return find_last_synonym(server, "lvs_method", "lb_kind");
}

/* A VIP without a prefix length is taken to be in a subnet of the usual size. */
static bool is_in_subnet_of_vip(const struct draft_vip *vip, const struct addr *addr)
{
    struct prefix subnet = vip->address;

    if (prefix_is_host(&subnet)) {
        subnet.len = subnet.addr.family == 4 ? USUAL_IPV4_PREFIX_LEN : USUAL_IPV6_PREFIX_LEN;
    }
    return prefix_contains(&subnet, addr);
}

/* Returns whether a backend is in another subnet than `front`, and a VIP of the same group is in that one. */
static bool has_inside_vip(const struct draft *draft, const struct draft_vip *front,
                           const struct addr *backend)
{
    if (front->group == DRAFT_NO_GROUP || is_in_subnet_of_vip(front, backend)) {
        return false;
    }
    FOR_FIRST(vip, draft->vips, draft->n_vips) {
        if (vip->group == front->group && is_in_subnet_of_vip(vip, backend)) {
            return true;
        }
    }
    return false;
}

/* Returns whether all real servers use NAT, and have a gateway that moves with the service's VIPs. */
static bool can_use_dnat(const struct draft *draft, const struct ka_statement *server,
                         const struct ka_statement *const *real_servers, const struct draft_service *service)
{
    for (size_t i = 0; i < service->n_backends; i++) {
        const struct ka_statement *method = find_forwarding_method(server, real_servers[i]);

        if (method != NULL && !streq(statement_get_word(method, 1), "NAT")) {
            return false;
        }
    }
    const struct draft_vip *front = draft_find_vip_by_name(draft, service->vips[0]);
    FOR_FIRST(name, service->vips, service->n_vips) {
        if (draft_find_vip_by_name(draft, *name)->group != front->group) {
            return false;
        }
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (!has_inside_vip(draft, front, &backend->addr)) {
            return false;
        }
    }
    return true;
}

/* Returns whether IPVS reaches a real server by direct routing. A tunnel gets a warning. */
static bool uses_direct_routing(struct import *import, const struct ka_statement *server,
                                const struct ka_statement *real_server)
{
    const struct ka_statement *method = find_forwarding_method(server, real_server);

    if (streq(statement_get_word(method, 1), "TUN")) {
        NOTE_STATEMENT(import, IMPORT_WARNING, method,
                       "vipd does not support tunnels, so the service uses `mode: nat`, which fails while "
                       "the servers have the VIP. Remove the VIP from their tunl0 interface, or set `mode: "
                       "direct` if they are on the same link as the nodes");
    }
    return streq(statement_get_word(method, 1), "DR");
}

/* Returns whether the connections of a real server stay with it when it fails. */
static bool has_inhibit_on_failure(struct import *import, const struct ka_statement *server,
                                   const struct ka_statement *real_server)
{
    const struct ka_statement *inhibit = statement_find_last(real_server, "inhibit_on_failure");

    if (inhibit != NULL && inhibit->n_words > 1 &&
        !word_list_contains("on yes true off no false", inhibit->words[1])) {
        NOTE_STATEMENT(
            import, IMPORT_WARNING, inhibit,
            "'%.40s' is neither true nor false, so keepalived ignores this line, and so does the import",
            inhibit->words[1]);
        inhibit = NULL;
    }
    if (inhibit == NULL) {
        inhibit = statement_find_last(server, "inhibit_on_failure");
    }
    return inhibit != NULL && !word_list_contains("off no false", statement_get_word(inhibit, 1));
}

static bool is_frontend_address(const struct import *import, const struct draft_service *service,
                                const struct addr *addr)
{
    const struct draft_vip *vip = draft_find_vip(&import->draft, addr);

    if (vip == NULL) {
        return false;
    }
    FOR_FIRST(name, service->vips, service->n_vips) {
        if (streq(*name, vip->name)) {
            return true;
        }
    }
    return false;
}

/* Adds the real servers of a virtual server to `service` as backends.
 * Returns an array with the real_server block of each backend. */
static const struct ka_statement **read_real_servers(struct import *import, const struct ka_statement *server,
                                                     struct draft_service *service)
{
    const struct ka_statement **blocks = NULL;
    size_t n_blocks = 0;
    unsigned n_read = 0;

    size_t n_direct = 0;
    size_t n_inhibiting = 0;

    FOR_STATEMENTS(real_server, server, "real_server") {
        n_read++;
        if (n_read > REAL_SERVERS_MAX) {
            NOTE_STATEMENT(
                import, IMPORT_LOST, real_server,
                "a service can have at most %d backends, so the remaining real servers are ignored",
                BACKENDS_MAX);
            break;
        }
        const struct ka_statement *weight = statement_find_last(real_server, "weight");
        const char *address = statement_get_word(real_server, 1);
        struct draft_backend backend = {0};

        if (weight == NULL) {
            weight = statement_find_last(server, "weight");
        }
        backend.weight = statement_parse_number(import, weight, 0, IPVS_WEIGHT_MAX, 1);
        if (backend.weight == 0) {
            import_add_note(import, IMPORT_LOST, real_server->at, "real_server",
                            "this real server has weight 0, so it is omitted. To keep it as an idle backend, "
                            "add it to the service and run `vipctl service drain`");
            continue;
        }
        if (addr_parse(address, &backend.addr) != 0) {
            import_add_note(import, IMPORT_LOST, real_server->at, "real_server",
                            "'%.60s' is not a valid address", address);
            continue;
        }
        if (is_frontend_address(import, service, &backend.addr)) {
            import_add_note(
                import, IMPORT_LOST, real_server->at, "real_server",
                "this is the virtual server's own address, so it cannot be a backend. A program that "
                "listens on a VIP does not need a service");
            continue;
        }
        /* Direct routing cannot change the port, so a real server's port matters only with other methods. */
        if (uses_direct_routing(import, server, real_server)) {
            n_direct++;
        } else {
            backend.port = parse_port_or_zero(statement_get_word(real_server, 2));
        }
        if (has_inhibit_on_failure(import, server, real_server)) {
            n_inhibiting++;
        }
        APPEND(import, service->backends, service->n_backends, backend);
        APPEND(import, blocks, n_blocks, real_server);
    }
    service->is_direct = n_direct == n_blocks;
    service->keeps = n_inhibiting > 0;
    if (n_direct > 0 && n_direct < n_blocks) {
        import_add_note(import, IMPORT_WARNING, server->at, "lvs_method",
                        "a service has only one mode, so the real servers with DR also use `nat`. Remove the "
                        "VIP from those servers");
    }
    if (n_inhibiting > 0 && n_inhibiting < n_blocks) {
        import_add_note(
            import, IMPORT_WARNING, server->at, "inhibit_on_failure",
            "only some real servers have this setting, but `on-fail: keep` applies to all backends");
    }
    return blocks;
}

/* ------------------------------------------------------------------ a real server that is the node itself */

static bool is_loopback_address(const struct addr *addr)
{
    static const struct addr IPV6_LOOPBACK = {.family = 6, .bytes = {[15] = 1}};

    if (addr->family == 4) {
        return addr->bytes[0] == IPV4_LOOPBACK_NETWORK;
    }
    return addr_equal(addr, &IPV6_LOOPBACK);
}

/* Returns a node's virtual_server that has the address, port and protocol of `server`, or NULL. */
static const struct ka_statement *find_matching_virtual_server(struct import *import,
                                                               const struct ka_config *config,
                                                               const struct ka_statement *server)
{
    size_t position =
        name_index_find(&config->server_positions, "", virtual_server_format_key(import, server));

    return position != NAME_INDEX_NONE ? config->servers[position] : NULL;
}

/* Returns whether the only real server of a virtual server is the node itself. That is the usual setup for a
 * pair of databases: each node's file names that node, and `notify_down` stops keepalived if the database
 * fails. */
static bool real_server_is_node_itself(struct import *import, const struct ka_config *configs,
                                       size_t n_configs, const struct ka_config *config,
                                       const struct ka_statement *server)
{
    const struct ka_statement *real_server = statement_find(server, "real_server", NULL);
    const struct addr *node_addr = &import->draft.nodes[config->node].addr;
    const char *address = statement_get_word(real_server, 1);
    struct addr addr;

    if (real_server == NULL || statement_find(server, "real_server", real_server) != NULL) {
        return false;
    }
    if (addr_parse(address, &addr) != 0) {
        return false;
    }
    if (!streq(statement_get_word(real_server, 2), statement_get_word(server, 2))) {
        return false;
    }
    if (is_loopback_address(&addr)) {
        return true;
    }
    /* If the files of two nodes name the same real server, it is a shared backend and not the node itself. */
    FOR_FIRST(other_config, configs, n_configs) {
        if (other_config == config) {
            continue;
        }
        const struct ka_statement *other = find_matching_virtual_server(import, other_config, server);
        if (other != NULL &&
            streq(statement_get_word(statement_find(other, "real_server", NULL), 1), address)) {
            return false;
        }
    }
    if (node_addr->family != 0) {
        return addr_equal(&addr, node_addr);
    }
    return statement_find_last(real_server, "notify_down") != NULL;
}

/*
 * Adds a health check that tests a virtual server's port on the loopback address. The caller adds it to the
 * required checks of `vip`. Returns the check's name, or NULL if no built-in check can replace the real
 * server's checker.
 */
static const char *add_loopback_check(struct import *import, const struct ka_statement *server,
                                      const struct ka_backend_check *backend_check,
                                      const struct draft_vip *vip)
{
    const char *port = statement_get_word(server, 2);
    const char *host = vip->address.addr.family == 6 ? "[::1]" : "127.0.0.1";
    struct draft_check check = {
        .name = UNIQUE_NAME(import, checks, IMPORT_PRINT(import, "%s-%s", vip->name, port)),
        .every_ms = backend_check->every_ms,
        .timeout_ms = backend_check->timeout_ms,
        .fall = backend_check->fall,
        .rise = 1,
        .at = server->at,
    };
    struct target target;

    if (backend_check->checker == NULL) {
        return NULL;
    }
    if (backend_check->port != 0) {
        port = IMPORT_PRINT(import, "%u", backend_check->port);
    }
    if (backend_check->kind != NULL && streq(backend_check->kind, "http")) {
        check.kind = CHECK_HTTP;
        check.host = backend_check->host;
        check.expect = backend_check->expect;
        check.target = IMPORT_PRINT(import, "http://%s:%s%s", host, port, backend_check->target);
    } else if (backend_check->script == NULL) {
        check.kind = CHECK_TCP;
        check.target = IMPORT_PRINT(import, "%s:%s", host, port);
    } else {
        return NULL;
    }
    if (target_parse(check.kind, check.target, &target) != NULL) {
        return NULL;
    }
    return draft_add_check(import, &check);
}

/* A virtual server whose only real server is the node itself distributes nothing. It therefore becomes a
 * health check that the VIP requires, and not a service. */
static void convert_local_server_to_check(struct import *import, const struct ka_statement *server,
                                          struct draft_vip *vip)
{
    struct ka_backend_check backend_check =
        backend_check_read(import, statement_find(server, "real_server", NULL), false);
    struct draft_placement *placement = vip->group >= 0 ? &import->draft.groups[vip->group].wish : &vip->wish;
    const char *check = add_loopback_check(import, server, &backend_check, vip);

    if (check == NULL) {
        import_add_note(import, IMPORT_LOST, server->at, "virtual_server",
                        "its only real server is the node itself, so no service is created. To move the VIP "
                        "when that server fails, add a check (`vipctl check add`) and make %s require it",
                        vip->name);
        return;
    }
    import_add_note(import, IMPORT_NOTE, server->at, "virtual_server",
                    "its only real server is the node itself, so no service is created. Instead, %s requires "
                    "the check %s, and moves when that check fails. The check uses the loopback address, so "
                    "the server must listen there too. If notify_down does more than stop "
                    "keepalived, use it as the VIP's `after-release` hook",
                    vip->name, check);
    backend_check_report_differences(import, &backend_check);
    APPEND(import, placement->require, placement->n_require, check);
}

/* ------------------------------------------------------------------ virtual servers */

/*
 * Sets service->is_udp from a virtual server's protocol. If that is neither TCP nor UDP, adds a note and
 * returns false.
 */
static bool read_server_protocol(struct import *import, const struct ka_statement *server,
                                 struct draft_service *service)
{
    const char *protocol = statement_get_value(server, "protocol");

    service->is_udp = strcasecmp(protocol, "TCP") != 0;
    if (protocol[0] == '\0') {
        import_add_note(import, IMPORT_WARNING, server->at, "protocol",
                        "no protocol is specified, so keepalived uses UDP, and so does the service. If you "
                        "meant TCP, add `protocol TCP` and import again");
    } else if (service->is_udp && strcasecmp(protocol, "UDP") != 0) {
        import_add_note(import, IMPORT_LOST, server->at, "protocol",
                        "'%.20s' is not supported: a service uses TCP or UDP", protocol);
        return false;
    }
    return true;
}

/* Reports that a hash replaces a virtual server's scheduler. `scheduler` is NULL for keepalived's default. */
static void report_scheduler_replaced(struct import *import, const struct ka_statement *server,
                                      const struct ka_statement *scheduler)
{
    const char *name = scheduler != NULL ? statement_get_word(scheduler, 1) : DEFAULT_SCHEDULER;
    const char *effect = "which ignores the load of the backends";

    if (word_list_contains("rr wrr", name)) {
        effect = "so the backends are not used in turn, and a few clients may be spread unevenly";
    }
    NOTE_STATEMENT(
        import, IMPORT_NOTE, scheduler != NULL ? scheduler : server,
        "the scheduler %.20s is replaced by a weighted hash of the client's address and port (with "
        "`sticky: client`, of the address alone), %s",
        name, effect);
}

static void report_failover_differences(struct import *import, const struct ka_statement *scheduler,
                                        const struct draft_service *service)
{
    if (service->n_backends > 2) {
        NOTE_STATEMENT(import, IMPORT_LOST, scheduler,
                       "keepalived uses one standby server at a time, but the backups of a service share the "
                       "clients. If only one server may get clients, keep only one in `backup`");
    } else if (service->n_backends == 2 && service->backends[0].weight == service->backends[1].weight) {
        NOTE_STATEMENT(import, IMPORT_WARNING, scheduler,
                       "both real servers have the same weight, so the second one becomes the backup. Check "
                       "with `ipvsadm -L` that the first one has the clients");
    }
}

/* Sets service->is_sticky and the weights from the persistence and the scheduler of a virtual server. vipd
 * always chooses a backend by a hash, so each scheduler that does something else gets a note. */
static void convert_scheduler(struct import *import, const struct ka_statement *server,
                              struct draft_service *service)
{
    const struct ka_statement *persistence = statement_find_last(server, "persistence_timeout");
    const struct ka_statement *scheduler = find_last_synonym(server, "lvs_sched", "lb_algo");
    const struct ka_statement *one_packet = statement_find_last(server, "ops");
    const char *name = statement_get_word(scheduler, 1);

    service->is_sticky = persistence != NULL && !streq(statement_get_word(persistence, 1), "0");
    if (one_packet != NULL && service->is_udp) {
        NOTE_STATEMENT(import, IMPORT_LOST, one_packet,
                       "vipd does not schedule each datagram separately: all datagrams from the same client "
                       "port go to the same backend");
    }
    if (word_list_contains("rr lc dh", name)) {
        /* These schedulers ignore the weights. */
        FOR_FIRST(backend, service->backends, service->n_backends) {
            backend->weight = 1;
        }
    }
    if (word_list_contains("sh mh", name)) {
        bool hashes_port = statement_find_last(server, IMPORT_PRINT(import, "%s-port", name)) != NULL ||
                           statement_find_last(server, "flag-2") != NULL;

        service->is_sticky = service->is_sticky || !hashes_port;
    } else if (streq(name, "fo")) {
        service->is_failover = true;
        report_failover_differences(import, scheduler, service);
    } else if (streq(name, "ovf")) {
        NOTE_STATEMENT(import, IMPORT_LOST, scheduler,
                       "keepalived fills the server with the highest weight first, but the service sends "
                       "clients to all backends, including a standby server. Remove the standby server from "
                       "`to`, or use a check that fails while a server is on standby");
    } else if (service->n_backends > 1) {
        report_scheduler_replaced(import, server, scheduler);
    }
}

/* Reports which access rules stop working. Only the first service and the first one with SNAT get a note. */
static void report_lost_access_control(struct import *import, const struct draft_service *service)
{
    bool is_snat = !service->is_dnat && !service->is_direct;

    if (is_snat && name_index_add(&import->arena, &import->seen, "note", "snat", 0)) {
        import_add_note(import, IMPORT_LOST, service->at, "virtual_server",
                        "a service bypasses the nodes' firewall, so --allow must name its clients. With "
                        "`mode: nat`, the backends see the VIP instead of the client's address (SNAT)");
    } else if (import->draft.n_services == 0) {
        import_add_note(import, IMPORT_LOST, service->at, "virtual_server",
                        "a service bypasses the nodes' firewall, so --allow must name its clients");
    }
}

#define SIP_PORT 5060

static void warn_of_sip_with_snat(struct import *import, const struct draft_service *service)
{
    if (!service->is_udp || service->is_dnat || service->is_direct) {
        return;
    }
    FOR_FIRST(port, service->ports, service->n_ports) {
        if (*port == SIP_PORT) {
            import_add_note(
                import, IMPORT_WARNING, service->at, "virtual_server",
                "in `mode: nat`, all telephones appear as the VIP, so a SIP server's replies reach the "
                "wrong one unless they use rport. Set `mode: dnat` if the backends route through a VIP");
        }
    }
}

static void convert_virtual_server_to_services(struct import *import, const struct ka_statement *root,
                                               const struct ka_statement *server)
{
    struct draft_service service = {.at = server->at};

    read_server_frontends(import, root, server, &service);
    if (service.n_ports == 0) {
        return;
    }
    if (!read_server_protocol(import, server, &service)) {
        return;
    }
    if (import->draft.n_services == SERVICES_MAX) {
        import_add_note(import, IMPORT_LOST, server->at, "virtual_server",
                        "a cluster can have at most %d services", SERVICES_MAX);
        return;
    }
    const struct ka_statement **real_servers = read_real_servers(import, server, &service);
    if (service.n_backends == 0) {
        import_add_note(import, IMPORT_LOST, server->at, "virtual_server",
                        "this virtual server has no real_server that can become a backend");
        return;
    }
    service.name = make_service_name(import, service.vips[0], service.ports[0]);
    service.is_dnat = can_use_dnat(&import->draft, server, real_servers, &service);
    report_lost_access_control(import, &service);
    if (service.is_dnat && name_index_add(&import->arena, &import->seen, "note", "dnat", 0)) {
        import_add_note(import, IMPORT_NOTE, server->at, "lb_kind",
                        "NAT becomes `mode: dnat`, so the backends see the client's address. Their gateway "
                        "must be the VIP in their subnet. If it is not, use `mode: nat`");
    }
    warn_of_sip_with_snat(import, &service);
    convert_scheduler(import, server, &service);
    backend_checks_merge_into_service(import, real_servers, &service);
    split_frontends_into_services(import, &service);
}

/* Returns a hash of a statement's words and children. The order of the children is ignored, because each
 * node's file often lists its own real server first. */
static uint64_t hash_statement(const struct ka_statement *statement)
{
    uint64_t children = 0;

    FOR_LINES(child, statement) {
        children += hash_statement(child);
    }
    uint64_t hash = FNV64_OFFSET_BASIS;
    FOR_FIRST(word, statement->words, statement->n_words) {
        hash = fnv64_update(hash, *word, strlen(*word) + 1);
    }
    return fnv64_update(hash, &children, sizeof children);
}

/* Converts a virtual server of the node configs[index], unless an earlier node's file has the same server. */
static void import_virtual_server(struct import *import, const struct ka_config *configs, size_t n_configs,
                                  size_t index, const struct ka_statement *server)
{
    const struct ka_statement *earlier = NULL;
    struct draft_vip *vip = NULL;
    struct addr addr;

    if (addr_parse(statement_get_word(server, 1), &addr) == 0) {
        vip = draft_find_vip(&import->draft, &addr);
    }
    bool is_local =
        vip != NULL && real_server_is_node_itself(import, configs, n_configs, &configs[index], server);

    for (size_t i = 0; i < index && earlier == NULL; i++) {
        earlier = find_matching_virtual_server(import, &configs[i], server);
    }
    if (earlier != NULL) {
        if (!is_local && hash_statement(server) != hash_statement(earlier)) {
            import_add_note(import, IMPORT_LOST, server->at, "virtual_server",
                            "this virtual server is defined differently in %s, line %d. A service must be "
                            "the same on all nodes, so the import uses that definition",
                            earlier->at.file, earlier->at.line);
        }
    } else if (is_local) {
        convert_local_server_to_check(import, server, vip);
    } else {
        convert_virtual_server_to_services(import, configs[index].root, server);
    }
}

void keepalived_read_virtual_servers(struct import *import, const struct ka_config *configs, size_t n_configs)
{
    for (size_t i = 0; i < n_configs && !import->failed; i++) {
        FOR_STATEMENTS(server, configs[i].root, "virtual_server") {
            import_virtual_server(import, configs, n_configs, i, server);
        }
    }
}
