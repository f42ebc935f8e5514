/* Happy path: the kernel has a route to a VIP, with a mark of its own and a metric (table/bgp.h); BIRD learns it and announces it to each neighbor.
 *
 * Failure modes: a router that goes away or refuses is tried again after one to four seconds (BIRD's default is a minute). */

#include "io/bgp/bird.h"

#include "base/buffer.h"
#include "io/net/gateway.h"
#include "table/bgp.h"

#define PATH_STEPS 5 /* more than there are networks between two racks, so a shorter path wins everywhere */

static void put_neighbor(struct buffer *text, const struct bird_config *config, unsigned i)
{
    const struct neighbor *neighbor = &config->neighbors[i];
    bool scoped = addr_is_link_local(&neighbor->at.addr);

    buffer_print(text,
                 "protocol bgp neighbor%u {\n"
                 "  local as %u;\n"
                 "  neighbor %s%s%s port %u external;\n"
                 "  hold time %u;\n"
                 "  connect delay time 1;\n  connect retry time 2;\n  error wait time 1, 4;\n"
                 "  graceful restart off;\n%s%s%s%s"
                 "  ipv%u { import none; export filter announce; };\n"
                 "}\n",
                 i + 1, config->as, ADDR_TEXT(&neighbor->at.addr), scoped ? "%" : "", scoped ? neighbor->dev : "", neighbor->at.port, config->hold_s,
                 config->bfd ? "  bfd on;\n" : "", config->password[0] != '\0' ? "  password \"" : "", config->password, config->password[0] != '\0' ? "\";\n" : "",
                 neighbor->at.addr.family);
}

size_t bird_config(const struct bird_config *config, char ret[BIRD_CONFIG_SIZE])
{
    struct buffer text = buffer_of(ret, BIRD_CONFIG_SIZE);
    char id[INET_ADDRSTRLEN] = "", table[32] = "";

    (void)inet_ntop(AF_INET, &(struct in_addr){htonl(config->router_id)}, id, sizeof id);
    buffer_print(&text,
                 "# Written by vipd. To change it: vipctl settings set bgp.as=AS, and bgp: in the node's file.\n"
                 "log syslog all;\nrouter id %s;\nprotocol device { scan time 2; }\n",
                 id);
    if (config->bfd) {
        buffer_print(&text, "protocol bfd { interface \"*\" { interval 300 ms; multiplier 3; }; }\n");
    }
    for (unsigned family = 4; family <= 6; family += 2) {
        if (config->table != 0) {
            TEXT_PRINT(table, "kernel table %u; ", config->table);
        }
        buffer_print(&text, "protocol kernel vips%u { %slearn; scan time 2; ipv%u { import where krt_source = %d; export none; }; }\n", family, table, family,
                     GATEWAY_MARK_BGP);
    }
    buffer_print(&text, "filter announce {\n  bgp_med = krt_metric;\n  if krt_metric >= %u then {", BGP_METRIC_URGENT);
    for (int i = 0; i < PATH_STEPS; i++) {
        buffer_print(&text, " bgp_path.prepend(%u);", config->as);
    }
    buffer_print(&text, " }\n  accept;\n}\n");
    for (unsigned i = 0; i < config->n; i++) {
        put_neighbor(&text, config, i);
    }
    return text.used;
}
