#ifndef VIPD_TESTS_IPV6_ADDRESSES_H
#define VIPD_TESTS_IPV6_ADDRESSES_H

/* `ip addr add ... nodad` returns before the address works. A kernel work queue, which all namespaces share,
 * later joins the solicited-node multicast group, sends the notification and adds the local route. The tests
 * wait for that route. */

#include <linux/if_addr.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define IPV6_POLL_US 1000
#define IPV6_POLLS_MAX 60000
#define IPV6_ROUTE_FLAG_LOCAL 0x80000000UL

/* `address` has 32 hexadecimal digits, as in the files below /proc. */
static inline bool ipv6_has_local_route(const char *address, const char *interface)
{
    FILE *routes = fopen("/proc/thread-self/net/ipv6_route", "re");
    if (routes == NULL) {
        abort();
    }
    char destination[33];
    char flags[9];
    char device[16];
    bool is_found = false;
    while (!is_found &&
           fscanf(routes, "%32s %*s %*s %*s %*s %*s %*s %*s %8s %15s", destination, flags, device) == 3) {
        bool is_local = (strtoul(flags, NULL, 16) & IPV6_ROUTE_FLAG_LOCAL) != 0;
        is_found = is_local && strcmp(destination, address) == 0 && strcmp(device, interface) == 0;
    }
    (void)fclose(routes);
    return is_found;
}

static inline bool ipv6_has_pending_address(void)
{
    FILE *addresses = fopen("/proc/thread-self/net/if_inet6", "re");
    if (addresses == NULL) {
        abort();
    }
    char address[33];
    char flags[9];
    char interface[16];
    bool is_pending = false;
    while (!is_pending && fscanf(addresses, "%32s %*s %*s %*s %8s %15s", address, flags, interface) == 3) {
        is_pending =
            (strtoul(flags, NULL, 16) & IFA_F_NODAD) != 0 && !ipv6_has_local_route(address, interface);
    }
    (void)fclose(addresses);
    return is_pending;
}

/* Runs a shell command and returns its wait status. If the command adds IPv6 addresses without duplicate
 * address detection in the calling thread's namespace, they work when this function returns. */
static inline int run_and_await_ipv6_addresses(const char *command)
{
    /* NOLINTNEXTLINE(cert-env33-c): The tests configure their namespaces with shell commands. */
    int status = system(command);
    if (status != 0 || strstr(command, "nodad") == NULL) {
        return status;
    }
    for (int polls = 0; ipv6_has_pending_address(); polls++) {
        if (polls == IPV6_POLLS_MAX) {
            (void)fprintf(stderr, "an IPv6 address got no local route after: %s\n", command);
            abort();
        }
        usleep(IPV6_POLL_US);
    }
    return status;
}

#endif
