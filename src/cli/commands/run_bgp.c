/* `vipctl bgp` lists the BGP sessions between the nodes and their routers. `vipctl bgp router` prints the
 * matching router configuration for FRR and BIRD. */

#include <string.h>

#include "base/addr.h"
#include "base/buffer.h"
#include "cli/cli.h"

#define BGP_ROUTER_PREFIXES_MAX 16

/* ---------------------------------------------------------------- vipctl bgp */

static const char *format_session_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                       enum colour *ret_colour)
{
    if (streq(key, "since_ms") && get_int(row, key) != 0) {
        return text_ago(get_int(row, key), buf);
    }
    if (!streq(key, "why")) {
        return NULL;
    }
    if (has_text(row, "state", "unknown") && get_text(row, "why")[0] == '\0') {
        return "the host's own daemon has the session";
    }
    if (has_text(row, "state", "down") && !vipd_bool(vipd_get(row, "needed"), true)) {
        *ret_colour = COLOUR_FAINT;
        return text_format(buf, TEXT_SIZE, "no VIP needs it (%s)", get_text(row, "why"));
    }
    return NULL;
}

/*
 * Prints the advice from the rows of BGP sessions. Advice that several sessions share is printed only once.
 */
static void print_session_advice(struct cli *cli, const struct vipd_value *rows)
{
    FOR_EACH(row, rows) {
        const char *advice = get_text(row, "advice");
        const struct vipd_value *first = vipd_first(rows);

        if (advice[0] == '\0' || !get_bool(row, "needed")) {
            continue;
        }
        while (!has_text(first, "advice", advice) || !get_bool(first, "needed")) {
            first = vipd_next(first);
        }
        if (first == row) {
            say(cli, "node %s, router %s: %s\n", get_text(row, "node"), get_text(row, "neighbor"), advice);
        }
    }
}

static void print_bgp_sessions(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *rows = vipd_get(result, "rows");
    uint64_t as_number = get_uint(result, "as");

    if (as_number == 0 && vipd_first(rows) == NULL) {
        say(cli, "no VIP is announced to routers: the nodes have no AS number (vipctl settings set "
                 "bgp.as=65100)\n");
        return;
    }
    if (as_number != 0) {
        say(cli, "the nodes have AS %ju%s\n", as_number,
            vipd_first(rows) == NULL ? ", and no default gateway to announce VIPs to" : "");
    }
    if (vipd_first(rows) != NULL) {
        table_show(cli,
                   "NODE:node ROUTER:neighbor ?>AS:router_as DEV:dev STATE:state ?SINCE:since_ms ?BFD:bfd "
                   ">VIPS:vips WHY:why",
                   rows, format_session_cell);
        print_session_advice(cli, rows);
    }
}

int run_bgp(struct cli *cli)
{
    return cli_show(cli, "bgp", NULL, print_bgp_sessions);
}

/* ---------------------------------------------------------------- vipctl bgp router */

/* A router of the local node, for which `vipctl bgp router` prints a configuration. */
struct router
{
    struct cli *cli;
    const struct vipd_value *sessions;    /* the sessions of all nodes with all routers */
    const struct vipd_value *own_session; /* the local node's session with this router */
    bool uses_bfd;
    bool has_anycast_vips;
};

static bool is_link_local_session(const struct vipd_value *session)
{
    struct addr addr;

    return addr_parse(get_text(session, "neighbor"), &addr) == 0 && addr_is_link_local(&addr);
}

static unsigned get_transport_family(const struct vipd_value *session)
{
    return strchr(get_text(session, "neighbor"), ':') != NULL ? 6 : 4;
}

static bool is_ibgp_session(const struct vipd_value *session)
{
    return get_uint(session, "router_as") != 0 && get_uint(session, "router_as") == get_uint(session, "as");
}

static bool session_carries_family(const struct vipd_value *session, unsigned family)
{
    FOR_EACH(word, vipd_get(session, "families")) {
        if (streq(vipd_text(word, ""), family == 6 ? "ipv6" : "ipv4")) {
            return true;
        }
    }
    return false;
}

/* Returns whether `session` belongs in the configuration of `router`: it is a session with that router, it is
 * run by vipd's BIRD rather than by the host's own routing daemon, and the node's address in it is known. */
static bool is_session_with_router(const struct vipd_value *session, const struct router *router)
{
    if (!has_text(session, "neighbor", get_text(router->own_session, "neighbor"))) {
        return false;
    }
    if (is_link_local_session(session) && !has_text(session, "dev", get_text(router->own_session, "dev"))) {
        return false;
    }
    return get_text(session, "address")[0] != '\0' && !has_text(session, "daemon", "own");
}

static bool router_has_family(const struct router *router, unsigned family)
{
    FOR_EACH(session, router->sessions) {
        if (is_session_with_router(session, router) && session_carries_family(session, family)) {
            return true;
        }
    }
    return false;
}

static bool nodes_differ_in_as(const struct router *router)
{
    FOR_EACH(session, router->sessions) {
        if (is_session_with_router(session, router) &&
            get_uint(session, "as") != get_uint(router->own_session, "as")) {
            return true;
        }
    }
    return false;
}

static const char *format_router_as(const struct router *router, char ret[TEXT_SIZE])
{
    if (is_ibgp_session(router->own_session)) {
        return text_format(ret, TEXT_SIZE, "%ju", get_uint(router->own_session, "as"));
    }
    return "ROUTER-AS";
}

/* Stores the prefixes of one family among the command's arguments. If there are none, stores the prefix that
 * covers the whole family. `ret` has capacity for cli->n_args + 1 prefixes. Returns their number. */
static int list_accepted_prefixes(const struct cli *cli, unsigned family, struct prefix *ret)
{
    int n = 0;

    for (int i = 0; i < cli->n_args; i++) {
        if (prefix_parse(cli->args[i], &ret[n], NULL) == 0 && ret[n].addr.family == family) {
            ret[n] = prefix_network(ret[n]);
            n++;
        }
    }
    if (n > 0) {
        return n;
    }
    ret[0] = (struct prefix){.addr = {.family = (uint8_t)family}};
    return 1;
}

/* Each family has its own route map, because all `match` lines of one entry must hold. */
static void print_frr_filter(const struct router *router, unsigned family)
{
    const char *keyword = family == 6 ? "ipv6" : "ip";
    struct prefix prefixes[BGP_ROUTER_PREFIXES_MAX + 1];
    int n_prefixes = list_accepted_prefixes(router->cli, family, prefixes);

    if (!router_has_family(router, family)) {
        return;
    }
    FOR_FIRST(prefix, prefixes, n_prefixes) {
        say(router->cli, "%s prefix-list vips%u permit %s/%u", keyword, family, ADDR_TEXT(&prefix->addr),
            prefix->len);
        if (prefix_is_subnet(prefix)) {
            say(router->cli, " ge %u", addr_bits(&prefix->addr));
        }
        say(router->cli, "\n");
    }
    say(router->cli, "route-map vips%u permit 10\n match %s address prefix-list vips%u\n", family, keyword,
        family);
}

static void print_frr_neighbor(const struct router *router, const struct vipd_value *session)
{
    struct cli *cli = router->cli;
    const char *address = get_text(session, "address");

    say(cli, " neighbor %s remote-as %ju\n", address, get_uint(session, "as"));
    if (is_link_local_session(session)) {
        say(cli, " neighbor %s interface ROUTER-IF\n", address);
    }
    if (get_uint(session, "multihop") != 0 && !is_ibgp_session(session)) {
        say(cli, " neighbor %s ebgp-multihop %ju\n", address, get_uint(session, "multihop"));
    }
    if (get_transport_family(session) == 6 && session_carries_family(session, 4)) {
        say(cli, " neighbor %s capability extended-nexthop\n", address);
    }
    if (get_bool(session, "password")) {
        say(cli, " neighbor %s password PASSWORD\n", address);
    }
    if (router->uses_bfd) {
        say(cli, " neighbor %s bfd\n", address);
    }
}

static void print_frr_address_family(const struct router *router, unsigned family)
{
    if (!router_has_family(router, family)) {
        return;
    }
    say(router->cli, " address-family ipv%u unicast\n", family);
    FOR_EACH(session, router->sessions) {
        const char *address = get_text(session, "address");
        if (is_session_with_router(session, router) && session_carries_family(session, family)) {
            say(router->cli, "  neighbor %s activate\n  neighbor %s route-map vips%u in\n", address, address,
                family);
        }
    }
    if (router->has_anycast_vips) {
        say(router->cli, "  maximum-paths%s 64\n", is_ibgp_session(router->own_session) ? " ibgp" : "");
    }
    say(router->cli, " exit-address-family\n");
}

static void print_frr_config(const struct router *router)
{
    struct cli *cli = router->cli;
    const struct vipd_value *own = router->own_session;
    char router_as[TEXT_SIZE];

    say(cli, "! For router %s. FRR%s:\n", get_text(own, "neighbor"),
        is_ibgp_session(own) ? "" : ", with the router's own AS number in place of ROUTER-AS");
    if (is_link_local_session(own)) {
        say(cli, "! ROUTER-IF is the router's interface to the nodes.\n");
    }
    if (get_bool(own, "password")) {
        say(cli, "! PASSWORD is the line in the nodes' password-file.\n");
    }
    print_frr_filter(router, 4);
    print_frr_filter(router, 6);
    say(cli, "router bgp %s\n", format_router_as(router, router_as));
    if (router->has_anycast_vips && nodes_differ_in_as(router)) {
        say(cli, " bgp bestpath as-path multipath-relax\n");
    }
    FOR_EACH(session, router->sessions) {
        if (is_session_with_router(session, router)) {
            print_frr_neighbor(router, session);
        }
    }
    print_frr_address_family(router, 4);
    print_frr_address_family(router, 6);
    say(cli, "exit\n");
}

static void print_bird_channel(struct cli *cli, const struct vipd_value *session, unsigned family)
{
    struct prefix prefixes[BGP_ROUTER_PREFIXES_MAX + 1];
    int n_prefixes = list_accepted_prefixes(cli, family, prefixes);

    if (!session_carries_family(session, family)) {
        return;
    }
    say(cli, "ipv%u { import where net ~ [", family);
    FOR_FIRST(prefix, prefixes, n_prefixes) {
        unsigned bits = addr_bits(&prefix->addr);
        say(cli, "%s%s/%u{%u,%u}", prefix > prefixes ? ", " : "", ADDR_TEXT(&prefix->addr), prefix->len, bits,
            bits);
    }
    say(cli, "]; export none; %s}; ",
        family == 4 && get_transport_family(session) == 6 ? "extended next hop on; " : "");
}

static void print_bird_session(const struct router *router, const struct vipd_value *session)
{
    struct cli *cli = router->cli;
    bool is_multihop = get_uint(session, "multihop") != 0;
    char router_as[TEXT_SIZE];

    say(cli, "protocol bgp { local ");
    if (is_multihop) {
        say(cli, "%s ", get_text(session, "neighbor"));
    }
    say(cli, "as %s; neighbor %s as %ju; ", format_router_as(router, router_as), get_text(session, "address"),
        get_uint(session, "as"));
    if (is_link_local_session(session)) {
        say(cli, "interface \"ROUTER-IF\"; ");
    }
    if (is_multihop) {
        say(cli, "multihop %ju; ", get_uint(session, "multihop"));
    } else if (is_ibgp_session(session)) {
        say(cli, "direct; ");
    }
    /* By default, BIRD refuses a node for at least a minute after its hold timer has expired. */
    say(cli, "passive on; error wait time 1, 4; %s%s",
        get_bool(session, "password") ? "password \"PASSWORD\"; " : "", router->uses_bfd ? "bfd on; " : "");
    print_bird_channel(cli, session, 4);
    print_bird_channel(cli, session, 6);
    say(cli, "}\n");
}

static void print_bird_config(const struct router *router, bool defines_bfd_protocol)
{
    say(router->cli, "# BIRD 2:\n");
    if (router->has_anycast_vips) {
        say(router->cli, "# For VIPs with --every-node, add \"merge paths on;\" to the kernel protocols.\n");
    }
    if (router->uses_bfd && defines_bfd_protocol) {
        say(router->cli, "protocol bfd { }\n");
    }
    FOR_EACH(session, router->sessions) {
        if (is_session_with_router(session, router)) {
            print_bird_session(router, session);
        }
    }
}

static void print_router_config_advice(struct cli *cli)
{
    say(cli,
        "! Disable ICMP redirects towards the nodes, or hosts in their subnet lose a VIP for minutes\n"
        "! when it moves: \"no ip redirects\", or on Linux send_redirects=0 for \"all\" and the interface.\n"
        "! On the router's own uplinks, set advertisement-interval 0, and keep private AS numbers.\n");
    if (cli->n_args == 0) {
        say(cli, "! The filters accept any host route. To restrict them, pass prefixes to vipctl.\n");
    }
}

/* Prints the configuration for each router of the local node, or the list of sessions if vipd has no session
 * on that node. */
static void print_router_configs(struct cli *cli, const struct vipd_value *result)
{
    struct router router = {.cli = cli,
                            .sessions = vipd_get(result, "rows"),
                            .uses_bfd = get_bool(result, "bfd"),
                            .has_anycast_vips = get_bool(result, "every_node")};
    unsigned first_family = 0;

    FOR_EACH(session, router.sessions) {
        if (!has_text(session, "node", get_text(result, "node")) || has_text(session, "daemon", "own")) {
            continue;
        }
        if (first_family == 0) {
            first_family = get_transport_family(session);
            print_router_config_advice(cli);
        }
        router.own_session = session;
        say(cli, "\n");
        print_frr_config(&router);
        say(cli, "\n");

        /* An IPv4 and an IPv6 neighbor are assumed to be the same router. BIRD's configuration needs BFD only
         * once, so BFD is printed only for the first address family. */
        print_bird_config(&router, get_transport_family(session) == first_family);
    }
    if (first_family == 0) {
        print_bgp_sessions(cli, result);
    }
}

int run_bgp_router(struct cli *cli)
{
    struct prefix prefix;

    if (cli->n_args > BGP_ROUTER_PREFIXES_MAX) {
        return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "%d prefixes: expected at most %d", cli->n_args,
                        BGP_ROUTER_PREFIXES_MAX);
    }
    for (int i = 0; i < cli->n_args; i++) {
        if (prefix_parse(cli->args[i], &prefix, NULL) != 0) {
            return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "\"%s\" is not a prefix such as 10.9.0.0/24",
                            cli->args[i]);
        }
    }
    return cli_show(cli, "bgp", NULL, print_router_configs);
}
