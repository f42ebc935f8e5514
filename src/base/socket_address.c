#include "base/socket_address.h"

socklen_t sockaddr_from(const struct endpoint *at, struct sockaddr_storage *ret)
{
    memset(ret, 0, sizeof *ret);
    if (at->addr.family == 6) {
        struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)ret;
        in6->sin6_family = AF_INET6;
        in6->sin6_port = htons(at->port);
        memcpy(&in6->sin6_addr, at->addr.bytes, 16);
        return sizeof *in6;
    }
    struct sockaddr_in *in = (struct sockaddr_in *)ret;
    in->sin_family = AF_INET;
    in->sin_port = htons(at->port);
    memcpy(&in->sin_addr, at->addr.bytes, 4);
    return sizeof *in;
}

bool sockaddr_to(const void *from, struct endpoint *ret)
{
    sa_family_t family = ((const struct sockaddr *)from)->sa_family;
    struct endpoint at = {0};

    if (family == AF_INET) {
        const struct sockaddr_in *in = from;
        at.addr.family = 4;
        at.port = ntohs(in->sin_port);
        memcpy(at.addr.bytes, &in->sin_addr, 4);
    } else if (family == AF_INET6) {
        const struct sockaddr_in6 *in6 = from;
        bool mapped = IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr);
        at.addr.family = mapped ? 4 : 6;
        at.port = ntohs(in6->sin6_port);
        memcpy(at.addr.bytes, (const uint8_t *)&in6->sin6_addr + (mapped ? 12 : 0), mapped ? 4 : 16);
    } else {
        return false;
    }
    *ret = at;
    return true;
}
