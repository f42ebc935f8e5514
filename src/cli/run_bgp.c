/* `vipctl bgp` lists the BGP sessions between the nodes and their routers. `vipctl bgp router` prints the
 * matching router configuration for FRR and BIRD. */

#include <string.h>

#include "cli/cli.h"

static void print_bgp_sessions(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *rows = vipd_get(result, "rows");
    uint64_t as_number = get_uint(result, "as");

    if (as_number == 0) {
        say(cli, "no VIP is announced to routers: the nodes have no AS number (vipctl settings set "
                 "bgp.as=65100)\n");
        return;
    }
    say(cli, "the nodes have AS %ju%s\n", as_number,
        vipd_first(rows) == NULL ? ", and no default gateway to announce VIPs to" : "");
    if (vipd_first(rows) != NULL) {
        table_show(cli, "NODE:node ROUTER:neighbor DEV:dev STATE:state >VIPS:vips WHY:why", rows, NULL);
    }
}

/* Returns whether a BGP session is with `router`, and the node's own address in that session is known. */
static bool is_session_with_router(const struct vipd_value *session, const char *router)
{
    return has_text(session, "neighbor", router) && get_text(session, "address")[0] != '\0';
}

static void print_frr_config(struct cli *cli, const struct vipd_value *sessions, const char *router,
                             bool uses_bfd)
{
    bool is_ipv6 = strchr(router, ':') != NULL;
    const char *ip_keyword = is_ipv6 ? "ipv6" : "ip";

    say(cli, "! For router %s. FRR, with the router's own AS number in place of ROUTER-AS:\n", router);
    say(cli, "%s prefix-list vips permit %s\n", ip_keyword, is_ipv6 ? "::/0 ge 128" : "0.0.0.0/0 ge 32");
    say(cli, "route-map vips permit 10\n match %s address prefix-list vips\n", ip_keyword);
    say(cli, "router bgp ROUTER-AS\n");
    FOR_EACH(session, sessions) {
        const char *address = get_text(session, "address");
        if (!is_session_with_router(session, router)) {
            continue;
        }
        say(cli, " neighbor %s remote-as %ju\n neighbor %s advertisement-interval 0\n", address,
            get_uint(session, "as"), address);
        if (uses_bfd) {
            say(cli, " neighbor %s bfd\n", address);
        }
    }
    say(cli, " address-family %s unicast\n", is_ipv6 ? "ipv6" : "ipv4");
    FOR_EACH(session, sessions) {
        const char *address = get_text(session, "address");
        if (is_session_with_router(session, router)) {
            say(cli, "  neighbor %s activate\n  neighbor %s route-map vips in\n", address, address);
        }
    }
    say(cli, " exit-address-family\n");
}

static void print_bird_config(struct cli *cli, const struct vipd_value *sessions, const char *router,
                              bool uses_bfd)
{
    bool is_ipv6 = strchr(router, ':') != NULL;
    const char *family = is_ipv6 ? "ipv6" : "ipv4";
    unsigned host_prefix_len = is_ipv6 ? 128 : 32;

    say(cli, "# BIRD 2:\n%s", uses_bfd ? "protocol bfd { }\n" : "");
    FOR_EACH(session, sessions) {
        if (is_session_with_router(session, router)) {
            say(cli,
                "protocol bgp { local as ROUTER-AS; neighbor %s as %ju; %s%s { import where net.len = %u; "
                "export none; }; }\n",
                get_text(session, "address"), get_uint(session, "as"), uses_bfd ? "bfd on; " : "", family,
                host_prefix_len);
        }
    }
}

/* Prints the configuration for each router of the local node, or the list of sessions if the node has no
 * router. */
static void print_router_configs(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *sessions = vipd_get(result, "rows");
    bool uses_bfd = get_bool(result, "bfd");
    bool has_router = false;

    FOR_EACH(session, sessions) {
        if (streq(get_text(session, "node"), get_text(result, "node"))) {
            print_frr_config(cli, sessions, get_text(session, "neighbor"), uses_bfd);
            say(cli, "\n");
            print_bird_config(cli, sessions, get_text(session, "neighbor"), uses_bfd);
            has_router = true;
        }
    }
    if (!has_router) {
        print_bgp_sessions(cli, result);
    }
}

int run_bgp(struct cli *cli)
{
    return cli_show(cli, "bgp", NULL, print_bgp_sessions);
}

int run_bgp_router(struct cli *cli)
{
    return cli_show(cli, "bgp", NULL, print_router_configs);
}
