/* Generates BIRD's configuration file.
 *
 * vipd adds a kernel route for each routed VIP, with the protocol number GATEWAY_MARK_BGP and a metric
 * (table/bgp.h). BIRD learns these routes and announces them to each neighbor. BIRD retries a failed session
 * after one to four seconds, instead of its default of a minute. */

#include "io/bgp/bird.h"

#include <string.h>

#include "io/net/gateway.h"
#include "table/bgp.h"
#include "table/vip/community.h"

/*
 * A node announces a VIP with a short, medium or long AS path (enum bgp_path). Each step to a longer path
 * prepends the node's AS number this many times. The count exceeds the number of autonomous systems between
 * two racks, so routers everywhere prefer the shorter path.
 */
#define PREPENDS_PER_STEP 5

/* An internal (iBGP) session has no AS path to lengthen, so each step of enum bgp_path changes LOCAL_PREF
 * instead. */
#define LOCAL_PREF_LONG_PATH 100
#define LOCAL_PREF_PER_STEP 10

/*
 * BIRD deletes every route with `proto bird` from a kernel table that it reads, unless it has installed that
 * route itself. So the table must not be one that the host's own BIRD uses.
 */
static void print_kernel_protocol(struct buffer *file, const struct bird_config *config, unsigned family)
{
    buffer_print(file, "protocol kernel vips%u { ", family);
    if (config->table != 0) {
        buffer_print(file, "kernel table %u; ", config->table);
    }
    buffer_print(file, "learn; scan time 2; ipv%u { import where krt_source = %d; export none; }; }\n",
                 family, GATEWAY_MARK_BGP);
}

bool bird_config_uses_bfd(const struct bird_config *config)
{
    FOR_FIRST(neighbor, config->neighbors, config->n_neighbors) {
        if (neighbor->bfd) {
            return true;
        }
    }
    return false;
}

static void print_bfd_protocol(struct buffer *file, const struct bird_config *config)
{
    if (!bird_config_uses_bfd(config) && !config->keeps_bfd_protocol) {
        return;
    }
    buffer_append(file, "protocol bfd {\n"
                        "  interface \"*\" { interval 300 ms; multiplier 3; };\n"
                        "  multihop { interval 300 ms; multiplier 3; };\n"
                        "}\n");
}

/* ---------------------------------------------------------------- Printing the export filters */

static void print_community_statements(struct buffer *file, const char *list)
{
    struct community community;

    while (community_parse_next(&list, &community)) {
        if (community.n_parts == COMMUNITY_PARTS_LARGE) {
            buffer_print(file, " bgp_large_community.add((%u, %u, %u));", community.parts[0],
                         community.parts[1], community.parts[2]);
        } else {
            buffer_print(file, " bgp_community.add((%u, %u));", community.parts[0], community.parts[1]);
        }
    }
}

/* Prints one statement for the VIP at `first` and those after it with the same family and communities.
 * Returns the index after the last of them. */
static size_t print_vip_communities(struct buffer *file, const struct bird_config *config, size_t first)
{
    const struct bird_vip *model = &config->vips[first];
    size_t next = first;

    buffer_print(file, "  if net.type = NET_IP%u then { if net ~ [", model->addr.family);
    for (; next < config->n_vips; next++) {
        const struct bird_vip *vip = &config->vips[next];
        if (vip->addr.family != model->addr.family || !streq(vip->communities, model->communities)) {
            break;
        }
        buffer_print(file, "%s%s/%u", next > first ? ", " : "", ADDR_TEXT(&vip->addr), addr_bits(&vip->addr));
    }
    buffer_append(file, "] then {");
    print_community_statements(file, model->communities);
    buffer_append(file, " } }\n");
    return next;
}

static void print_local_pref_or_as_prepend(struct buffer *file, uint32_t as, enum bgp_path path,
                                           bool is_internal)
{
    if (is_internal) {
        buffer_print(file, "  if krt_metric >= %u then bgp_local_pref = %u;\n", path * BGP_METRIC_BAND,
                     LOCAL_PREF_LONG_PATH + (BGP_PATH_LONG - path) * LOCAL_PREF_PER_STEP);
        return;
    }
    if (path == BGP_PATH_SHORT) {
        return;
    }
    buffer_print(file, "  if krt_metric >= %u then {", path * BGP_METRIC_BAND);
    for (int i = 0; i < PREPENDS_PER_STEP; i++) {
        buffer_print(file, " bgp_path.prepend(%u);", as);
    }
    buffer_append(file, " }\n");
}

static const char *get_filter_name(bool is_internal)
{
    return is_internal ? "announce_internal" : "announce";
}

static void print_export_filter(struct buffer *file, const struct bird_config *config, bool is_internal)
{
    buffer_print(file, "filter %s {\n  bgp_med = krt_metric;\n", get_filter_name(is_internal));
    for (enum bgp_path path = BGP_PATH_SHORT; path <= BGP_PATH_LONG; path++) {
        print_local_pref_or_as_prepend(file, config->as, path, is_internal);
    }
    if (config->communities[0] != '\0') {
        buffer_append(file, " ");
        print_community_statements(file, config->communities);
        buffer_append(file, "\n");
    }
    for (size_t i = 0; i < config->n_vips;) {
        i = print_vip_communities(file, config, i);
    }
    buffer_append(file, "  accept;\n}\n");
}

/* Prints the filter for internal or external sessions, if there is such a session. */
static void print_export_filter_if_used(struct buffer *file, const struct bird_config *config,
                                        bool is_internal)
{
    FOR_FIRST(neighbor, config->neighbors, config->n_neighbors) {
        if ((neighbor->as == config->as) == is_internal) {
            print_export_filter(file, config, is_internal);
            return;
        }
    }
}

/* ---------------------------------------------------------------- Printing the BGP sessions */

static void print_session_endpoints(struct buffer *file, const struct bird_config *config,
                                    const struct bird_neighbor *neighbor)
{
    buffer_append(file, "  local");
    if (neighbor->source.family != 0) {
        buffer_print(file, " %s", ADDR_TEXT(&neighbor->source));
    }
    if (config->listen_port != 0) {
        buffer_print(file, " port %u", config->listen_port);
    }
    buffer_print(file, " as %u;\n  neighbor %s", config->as, ADDR_TEXT(&neighbor->addr));
    if (neighbor->as != 0) {
        buffer_print(file, " as %u;\n", neighbor->as);
    } else {
        buffer_append(file, " external;\n");
    }
    if (addr_is_link_local(&neighbor->addr)) {
        buffer_print(file, "  interface \"%s\";\n", neighbor->dev);
    }
    if (neighbor->multihop_ttl != 0) {
        buffer_print(file, "  multihop %u;\n", neighbor->multihop_ttl);
    } else if (neighbor->as == config->as) {
        buffer_append(file, "  direct;\n");
    }
}

static void print_channel(struct buffer *file, const struct bird_config *config,
                          const struct bird_neighbor *neighbor, uint8_t family)
{
    if ((neighbor->families & link_family_bit(family)) == 0) {
        return;
    }
    buffer_print(file, "  ipv%u { import none; export filter %s;", family,
                 get_filter_name(neighbor->as == config->as));
    if (family == 4 && neighbor->addr.family == 6) {
        buffer_append(file, " extended next hop on;"); /* IPv4 routes with an IPv6 next hop (RFC 8950) */
    }
    buffer_append(file, " };\n");
}

static void print_session(struct buffer *file, const struct bird_config *config,
                          const struct bird_neighbor *neighbor)
{
    buffer_print(file, "protocol bgp neighbor%u {\n", neighbor->index + 1);
    print_session_endpoints(file, config, neighbor);
    buffer_print(file, "  hold time %u;\n", config->hold_s);
    buffer_append(file, "  connect delay time 1;\n"
                        "  connect retry time 2;\n"
                        "  error wait time 1, 4;\n");

    /* With `graceful restart aware`, BIRD helps a router through that router's graceful restart, but no
     * router keeps the routes of a dead node. */
    buffer_print(file, "  graceful restart %s;\n", config->helps_graceful_restart ? "aware" : "off");
    if (neighbor->bfd) {
        buffer_append(file, "  bfd on;\n");
    }
    if (config->password[0] != '\0') {
        buffer_print(file, "  password \"%s\";\n", config->password);
    }
    print_channel(file, config, neighbor, 4);
    print_channel(file, config, neighbor, 6);
    if (config->include[0] != '\0') {
        buffer_print(file, "  include \"%s\";\n", config->include);
    }
    buffer_append(file, "}\n");
}

void bird_format_config(const struct bird_config *config, struct buffer *file)
{
    const struct in_addr router_id = {htonl(config->router_id)};
    char router_id_text[INET_ADDRSTRLEN] = "";

    /* inet_ntop() cannot fail, because the buffer fits every IPv4 address. */
    (void)inet_ntop(AF_INET, &router_id, router_id_text, sizeof router_id_text);
    buffer_print(file,
                 "# Written by vipd. To change it: vipctl settings set bgp.as=AS, and bgp: in the node "
                 "configuration file.\n"
                 "log syslog all;\nrouter id %s;\nprotocol device { scan time 2; }\n",
                 router_id_text);
    if (config->n_neighbors == 0) {
        return;
    }
    print_bfd_protocol(file, config);
    print_kernel_protocol(file, config, 4);
    print_kernel_protocol(file, config, 6);
    print_export_filter_if_used(file, config, false);
    print_export_filter_if_used(file, config, true);
    FOR_FIRST(neighbor, config->neighbors, config->n_neighbors) {
        print_session(file, config, neighbor);
    }
}

bool bird_file_has_bfd(const char *text)
{
    return strstr(text, "\nprotocol bfd {") != NULL;
}
