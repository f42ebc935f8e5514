/* Conversion between struct endpoint and struct sockaddr. */

#include "base/socket_address.h"

#include <string.h>

#define IPV4_MAPPED_OFFSET 12 /* position of the IPv4 address within ::ffff:a.b.c.d */

socklen_t sockaddr_from_endpoint(const struct endpoint *endpoint, struct sockaddr_storage *ret)
{
    memset(ret, 0, sizeof *ret);
    if (endpoint->addr.family == 6) {
        struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)ret;
        in6->sin6_family = AF_INET6;
        in6->sin6_port = htons(endpoint->port);
        memcpy(&in6->sin6_addr, endpoint->addr.bytes, sizeof in6->sin6_addr);
        return sizeof *in6;
    }
    struct sockaddr_in *in = (struct sockaddr_in *)ret;
    in->sin_family = AF_INET;
    in->sin_port = htons(endpoint->port);
    memcpy(&in->sin_addr, endpoint->addr.bytes, sizeof in->sin_addr);
    return sizeof *in;
}

bool sockaddr_to_endpoint(const void *from, struct endpoint *ret)
{
    sa_family_t family = ((const struct sockaddr *)from)->sa_family;
    struct endpoint endpoint = {0};

    if (family == AF_INET) {
        const struct sockaddr_in *in = from;
        endpoint.addr.family = 4;
        endpoint.port = ntohs(in->sin_port);
        memcpy(endpoint.addr.bytes, &in->sin_addr, sizeof in->sin_addr);
    } else if (family == AF_INET6) {
        const struct sockaddr_in6 *in6 = from;
        endpoint.port = ntohs(in6->sin6_port);
        if (IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr)) {
            endpoint.addr.family = 4;
            memcpy(endpoint.addr.bytes, in6->sin6_addr.s6_addr + IPV4_MAPPED_OFFSET, sizeof(struct in_addr));
        } else {
            endpoint.addr.family = 6;
            memcpy(endpoint.addr.bytes, &in6->sin6_addr, sizeof in6->sin6_addr);
        }
    } else {
        return false;
    }
    *ret = endpoint;
    return true;
}
