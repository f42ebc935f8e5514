/* Keeps vipd's BIRD off the BFD port while another daemon of the host uses that port; see bfd_guard.h. */

#include "daemon/bgp/bfd_guard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BFD_PORT 3784 /* RFC 5881 */
#define SOCKET_LINE_SIZE 256
#define CHECK_INTERVAL_MS 5000 /* time between checks of the BFD port while nothing changes */

/* BFD that is already configured is turned off only after this many consecutive checks have found an extra
 * socket on the BFD port. One check is not enough, because BIRD may have opened its own socket since it was
 * last queried. */
#define SUSPICIONS_MAX 3

/* Counts the sockets with the BFD port in a file whose lines begin like "  12: 00000000:0EC8 ...". */
static int count_sockets_in_file(const char *path)
{
    FILE *file = fopen(path, "re");
    char line[SOCKET_LINE_SIZE];
    int n = 0;

    if (!file) {
        return 0; /* The kernel lacks the address family. */
    }
    while (fgets(line, sizeof line, file)) {
        const char *after_number = strchr(line, ':');
        const char *port = after_number ? strchr(after_number + 1, ':') : NULL;
        if (port && strtoul(port + 1, NULL, 16) == BFD_PORT) {
            n++;
        }
    }
    (void)fclose(file); /* An error is harmless, as the file was only read. */
    return n;
}

/* Returns the larger of the numbers of IPv4 and IPv6 sockets with the BFD port. Runs on the requester's
 * thread. */
static int count_bfd_sockets(void *unused)
{
    int n_ipv4 = count_sockets_in_file("/proc/net/udp");
    int n_ipv6 = count_sockets_in_file("/proc/net/udp6");

    return MAX(n_ipv4, n_ipv6);
}

void bfd_guard_poll_port_use(struct bfd_guard *guard, const struct context *context, bool is_in_file,
                             bool is_running)
{
    uint64_t now_ms = daemon_now_ms();
    char unused = 0;

    if (!context->table->settings.bgp_bfd) {
        *guard = (struct bfd_guard){.is_port_taken = false};
        return;
    }
    if (now_ms < guard->next_check_ms) {
        return;
    }
    int n_sockets = requester_run_request(context->requester, count_bfd_sockets, &unused, sizeof unused);
    if (n_sockets < 0) {
        guard->is_port_taken = !is_in_file; /* BIRD's BFD setting stays until a check succeeds. */
        return;
    }
    int n_own_sockets = is_running ? 1 : 0;
    if (n_sockets <= n_own_sockets) {
        *guard = (struct bfd_guard){.next_check_ms = now_ms + CHECK_INTERVAL_MS};
        return;
    }
    guard->n_suspicions++;
    if (!is_in_file || guard->n_suspicions >= SUSPICIONS_MAX) {
        *guard = (struct bfd_guard){.is_port_taken = true, .next_check_ms = now_ms + CHECK_INTERVAL_MS};
    }
}
