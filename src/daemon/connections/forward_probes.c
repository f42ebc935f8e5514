/* Probes kept port forwards in paced rounds; see forward_probes.h. */

#include "daemon/connections/forward_probes.h"

#include "base/heap.h"
#include "io/net/tickle.h"

/* There are four scans a second, and Linux before 6.1 replies to at most 1,000 such probes in that time. */
#define PROBES_PER_SCAN 250

/* A client's reset reaches this host only once the holder forwards the connection. */
static const uint32_t ROUND_STARTS_MS[] = {500, 3000, 10000};

/* Errors are ignored, because a connection that is not probed is merely kept. */
static void probe_family(uint8_t family, const struct connection *connections, uint32_t n)
{
    AUTO_CLOSE int fd = -1;

    FOR_FIRST(connection, connections, n) {
        if (connection->local.addr.family != family) {
            continue;
        }
        if (fd < 0) {
            fd = tickle_open_transparent_socket(family);
        }
        if (fd < 0) {
            return;
        }
        (void)!tickle_send_syn_to_server(fd, connection);
    }
}

void forward_probes_send(struct forward_probes *probes, const struct connection_list *forwards,
                         uint64_t elapsed_ms)
{
    if (probes->n_rounds_done == countof(ROUND_STARTS_MS) ||
        elapsed_ms < ROUND_STARTS_MS[probes->n_rounds_done]) {
        return;
    }
    if (probes->next_index < forwards->n_items) {
        uint32_t n = MIN(forwards->n_items - probes->next_index, PROBES_PER_SCAN);
        probe_family(4, forwards->items + probes->next_index, n);
        probe_family(6, forwards->items + probes->next_index, n);
        probes->next_index += n;
    }
    if (probes->next_index >= forwards->n_items) {
        *probes = (struct forward_probes){.n_rounds_done = probes->n_rounds_done + 1};
    }
}
