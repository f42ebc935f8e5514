/* vipctl bgp: the nodes' routers, and what has to stand in theirs. */

#include "cli/cli.h"

static void show_sessions(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *rows = vipd_get(result, "rows");
    uint64_t as = get_uint(result, "as");

    if (as == 0) {
        say(cli, "no VIP is announced to routers: the nodes have no AS number (vipctl settings set bgp.as=65100)\n");
        return;
    }
    say(cli, "the nodes have AS %ju%s\n", as, vipd_first(rows) == NULL ? ", and no default gateway to announce VIPs to" : "");
    if (vipd_first(rows) != NULL) {
        table_show(cli, "NODE:node ROUTER:neighbor DEV:dev STATE:state >VIPS:vips WHY:why", rows, NULL);
    }
}

/* The next row from `row` on whose router is that one and whose node it reaches at an address. */
static const struct vipd_value *next_of(const struct vipd_value *row, const char *router)
{
    while (row != NULL && (!has_text(row, "neighbor", router) || get_text(row, "address")[0] == '\0')) {
        row = vipd_next(row);
    }
    return row;
}

static void show_router(struct cli *cli, const struct vipd_value *result, const char *router)
{
    const struct vipd_value *first = vipd_first(vipd_get(result, "rows")), *row;
    bool bfd = get_bool(result, "bfd");
    const char *family = strchr(router, ':') != NULL ? "ipv6" : "ipv4", *ip = strchr(router, ':') != NULL ? "ipv6" : "ip";
    unsigned length = strchr(router, ':') != NULL ? 128 : 32;

    say(cli, "! For router %s. FRR, with the router's own AS number in place of ROUTER-AS:\n", router);
    say(cli, "%s prefix-list vips permit %s ge %u\nroute-map vips permit 10\n match %s address prefix-list vips\n", ip, length == 128 ? "::/0" : "0.0.0.0/0", length,
           length == 128 ? "ipv6" : "ip");
    say(cli, "router bgp ROUTER-AS\n");
    for (row = next_of(first, router); row != NULL; row = next_of(vipd_next(row), router)) {
        say(cli, " neighbor %s remote-as %ju\n neighbor %s advertisement-interval 0\n", get_text(row, "address"), get_uint(row, "as"), get_text(row, "address"));
        if (bfd) {
            say(cli, " neighbor %s bfd\n", get_text(row, "address"));
        }
    }
    say(cli, " address-family %s unicast\n", family);
    for (row = next_of(first, router); row != NULL; row = next_of(vipd_next(row), router)) {
        say(cli, "  neighbor %s activate\n  neighbor %s route-map vips in\n", get_text(row, "address"), get_text(row, "address"));
    }
    say(cli, " exit-address-family\n\n# BIRD 2:\n%s", bfd ? "protocol bfd { }\n" : "");
    for (row = next_of(first, router); row != NULL; row = next_of(vipd_next(row), router)) {
        say(cli, "protocol bgp { local as ROUTER-AS; neighbor %s as %ju; %s%s { import where net.len = %u; export none; }; }\n", get_text(row, "address"),
               get_uint(row, "as"), bfd ? "bfd on; " : "", family, length);
    }
}

static void show_routers(struct cli *cli, const struct vipd_value *result)
{
    bool any = false;

    FOR_EACH (row, vipd_get(result, "rows")) {
        if (streq(get_text(row, "node"), get_text(result, "node"))) {
            show_router(cli, result, get_text(row, "neighbor"));
            any = true;
        }
    }
    if (!any) {
        show_sessions(cli, result);
    }
}

int run_bgp(struct cli *cli)
{
    return cli_show(cli, "bgp", NULL, show_sessions);
}

int run_bgp_router(struct cli *cli)
{
    return cli_show(cli, "bgp", NULL, show_routers);
}
