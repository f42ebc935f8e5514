/* Generates BIRD's configuration file.
 *
 * vipd adds a kernel route for each routed VIP, with the protocol number GATEWAY_MARK_BGP and a metric
 * (table/bgp.h). BIRD learns these routes and announces them to each neighbor. BIRD retries a failed session
 * after one to four seconds, instead of its default of a minute. */

#include "io/bgp/bird.h"

#include "base/buffer.h"
#include "io/net/gateway.h"
#include "table/bgp.h"

/*
 * A route's AS path is prepended this many times, unless the route is urgent (its metric is below
 * BGP_METRIC_URGENT, because a fenced previous owner may still announce the VIP). The count exceeds the
 * number of autonomous systems between two racks, so routers everywhere prefer an urgent route.
 */
#define AS_PATH_PREPENDS 5

static void print_kernel_protocol_block(struct buffer *file, const struct bird_config *config,
                                        unsigned family)
{
    buffer_print(file, "protocol kernel vips%u { ", family);
    if (config->table != 0) {
        buffer_print(file, "kernel table %u; ", config->table);
    }
    buffer_print(file, "learn; scan time 2; ipv%u { import where krt_source = %d; export none; }; }\n",
                 family, GATEWAY_MARK_BGP);
}

static void print_export_filter(struct buffer *file, const struct bird_config *config)
{
    buffer_print(file, "filter announce {\n  bgp_med = krt_metric;\n  if krt_metric >= %u then {",
                 BGP_METRIC_URGENT);
    for (int i = 0; i < AS_PATH_PREPENDS; i++) {
        buffer_print(file, " bgp_path.prepend(%u);", config->as);
    }
    buffer_print(file, " }\n  accept;\n}\n");
}

static void print_bgp_neighbor_block(struct buffer *file, const struct bird_config *config, unsigned index)
{
    const struct neighbor *neighbor = &config->neighbors[index];

    buffer_print(file, "protocol bgp neighbor%u {\n", index + 1);
    buffer_print(file, "  local as %u;\n", config->as);
    buffer_print(file, "  neighbor %s", ADDR_TEXT(&neighbor->at.addr));
    if (addr_is_link_local(&neighbor->at.addr)) {
        buffer_print(file, "%%%s", neighbor->dev);
    }
    buffer_print(file, " port %u external;\n", neighbor->at.port);
    buffer_print(file, "  hold time %u;\n", config->hold_s);
    buffer_print(file, "  connect delay time 1;\n"
                       "  connect retry time 2;\n"
                       "  error wait time 1, 4;\n"
                       "  graceful restart off;\n");
    if (config->bfd) {
        buffer_print(file, "  bfd on;\n");
    }
    if (config->password[0] != '\0') {
        buffer_print(file, "  password \"%s\";\n", config->password);
    }
    buffer_print(file, "  ipv%u { import none; export filter announce; };\n}\n", neighbor->at.addr.family);
}

size_t bird_format_config(const struct bird_config *config, char ret[BIRD_CONFIG_SIZE])
{
    struct buffer file = buffer_from_array(ret, BIRD_CONFIG_SIZE);
    const struct in_addr router_id = {htonl(config->router_id)};
    char router_id_text[INET_ADDRSTRLEN] = "";

    /* inet_ntop() cannot fail, because the buffer fits every IPv4 address. */
    (void)inet_ntop(AF_INET, &router_id, router_id_text, sizeof router_id_text);
    buffer_print(
        &file,
        "# Written by vipd. To change it: vipctl settings set bgp.as=AS, and bgp: in the node's file.\n"
        "log syslog all;\nrouter id %s;\nprotocol device { scan time 2; }\n",
        router_id_text);
    if (config->bfd) {
        buffer_print(&file, "protocol bfd { interface \"*\" { interval 300 ms; multiplier 3; }; }\n");
    }
    print_kernel_protocol_block(&file, config, 4);
    print_kernel_protocol_block(&file, config, 6);
    print_export_filter(&file, config);
    for (unsigned i = 0; i < config->n; i++) {
        print_bgp_neighbor_block(&file, config, i);
    }
    return file.used;
}
