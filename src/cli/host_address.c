/* The address by which the other nodes reach this host: named by the user, or found out. */

#include "cli/host.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/in6.h>
#include <netdb.h>

#include "base/socket_address.h"

#define PORT 7400
#define NAME_SIZE 256

/* ------------------------------------------------------------------------------------------------- this host's own */

struct own
{
    struct addr address; /* the last one that was taken */
    char dev[IF_NAMESIZE];
    char all[512]; /* "10.1.0.1 (eth0), 10.2.0.1 (eth1)" */
    unsigned n;
};

static bool is_loopback(const struct addr *addr)
{
    return addr->family == 4 ? addr->bytes[0] == 127 : memcmp(addr->bytes, &in6addr_loopback, sizeof in6addr_loopback) == 0;
}

/* Another host can reach it: neither loopback nor link-local. */
static bool is_global(const struct addr *addr)
{
    return !is_loopback(addr) && !addr_is_link_local(addr) && !(addr->family == 4 && addr->bytes[0] == 169 && addr->bytes[1] == 254);
}

static void take(struct own *own, const struct addr *address, const char *dev)
{
    size_t len = strlen(own->all);

    snprintf(own->all + len, sizeof own->all - len, "%s%s (%s)", len > 0 ? ", " : "", ADDR_TEXT(address), dev);
    own->address = *address;
    TEXT_COPY(own->dev, dev);
    own->n++;
}

/* Those of a family (0: any) that are up; `only` (may be NULL): that one, if it is there. */
static void look_for(int family, const struct addr *only, struct own *own)
{
    struct ifaddrs *all = NULL;
    struct endpoint found;

    (void)getifaddrs(&all);
    for (const struct ifaddrs *at = all; at != NULL && (only == NULL || own->n == 0); at = at->ifa_next) {
        /* lo has addresses for others, too, where they are routed to hosts; nobody means them who names none */
        if (at->ifa_addr != NULL && sockaddr_to(at->ifa_addr, &found) && is_global(&found.addr) && (at->ifa_flags & IFF_UP) != 0 &&
            (only != NULL ? addr_equal(&found.addr, only) : (at->ifa_flags & IFF_LOOPBACK) == 0) && (family == 0 || found.addr.family == family)) {
            take(own, &found.addr, at->ifa_name);
        }
    }
    freeifaddrs(all);
}

/* The address by which packets would leave for `to`, which no packet is sent to; false: there is no route. */
static bool source_for(const char *to, struct endpoint *ret)
{
    struct sockaddr_storage address = { 0 };
    socklen_t len = endpoint_parse(to, ret) == 0 ? sockaddr_from(ret, &address) : 0;
    AUTO_CLOSE int fd = socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int lasting = IPV6_PREFER_SRC_PUBLIC;

    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &lasting, sizeof lasting); /* not one that changes every day (RFC 8981) */
    return fd >= 0 && connect(fd, (struct sockaddr *)&address, len) == 0 && getsockname(fd, (struct sockaddr *)&address, &len) == 0 && sockaddr_to(&address, ret);
}

/* The address that the default route uses, or the only one of its family. */
static int find(struct cli *cli, struct own *own)
{
    struct endpoint route;

    /* addresses of documentation (RFC 5737, 3849): a route to them is the default route */
    if (source_for("192.0.2.1:9", &route) || source_for("[2001:db8::1]:9", &route)) {
        look_for(0, &route.addr, own);
    }
    for (int family = 4; own->n == 0 && family <= 6; family += 2) {
        look_for(family, NULL, own);
    }
    return own->n == 1   ? 0
           : own->n == 0 ? complain(cli, VIPD_FAILED, "give it one that the other nodes can reach, or name it with --address",
                                    "this host has no address that other hosts could reach")
                         : complain(cli, VIPD_USAGE, "--address ADDRESS names the one that the other nodes reach",
                                    "this host has several addresses: %s", own->all);
}

/* ------------------------------------------------------------------------------------------------ what the user says */

/* "10.1.0.1", "10.1.0.1/24", "10.1.0.1:7400", "fd00::1", "[fd00::1]:7400", "a.example.com:7400" */
static bool split(const char *text, char host[NAME_SIZE], unsigned *port)
{
    struct in6_addr bytes;
    char *end;
    size_t len = text[0] == '[' ? strcspn(text, "]") : strcspn(text, "/");
    const char *rest = text + len + (text[0] == '[' && text[len] == ']');

    snprintf(host, NAME_SIZE, "%.*s", (int)(len < NAME_SIZE ? len : NAME_SIZE - 1), text);
    if (text[0] == '[') {
        memmove(host, host + 1, strlen(host));
    } else if (*rest == '/') {
        return rest[1 + strspn(rest + 1, "0123456789")] == '\0'; /* as `ip address` shows it */
    } else if (inet_pton(AF_INET6, host, &bytes) != 1 && (end = strrchr(host, ':')) != NULL) {
        rest = text + (end - host);
        *end = '\0';
    }
    if (*rest == ':') {
        unsigned long n = strtoul(rest + 1, &end, 10);
        *port = (unsigned)n;
        return rest[1] >= '0' && rest[1] <= '9' && *end == '\0' && n > 0 && n <= UINT16_MAX && host[0] != '\0';
    }
    return *rest == '\0' && host[0] != '\0';
}

/* `name`: what was given for the address, or NULL. */
static int refuse(struct cli *cli, const char *name, const struct addr *address)
{
    struct own own = { .n = 0 };

    look_for(0, NULL, &own);
    const char *hint = PHRASE(own.n > 0 ? "it has %s" : "it has none yet", own.all);

    return name == NULL ? complain(cli, VIPD_USAGE, hint, "this host has no address %s that others can reach", ADDR_TEXT(address))
                        : complain(cli, VIPD_USAGE, hint, "%s is %s: this host has no such address", name, ADDR_TEXT(address));
}

/* The first of the name's addresses that this host has; or, as many hosts call themselves 127.0.1.1, the one that is found out. */
static int look_up(struct cli *cli, const char *name, struct own *own)
{
    struct addrinfo *all = NULL;
    struct endpoint found = { 0 };
    bool self = false;
    int r = getaddrinfo(name, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &all);

    if (r != 0) {
        return complain(cli, VIPD_USAGE, "--address wants one of this host's addresses, like 10.1.0.1", "\"%s\" is no address, and no known name: %s",
                        name, gai_strerror(r));
    }
    for (const struct addrinfo *at = all; at != NULL && own->n == 0; at = at->ai_next) {
        if (sockaddr_to(at->ai_addr, &found)) {
            self = self || is_loopback(&found.addr);
            look_for(0, &found.addr, own);
        }
    }
    freeaddrinfo(all);
    return own->n > 0 ? 0 : self ? find(cli, own) : refuse(cli, name, &found.addr);
}

static int understand(struct cli *cli, const char *given, struct own *own, unsigned *port)
{
    char name[NAME_SIZE];
    struct addr address;
    bool good = split(given, name, port), is_name = name[strspn(name, "0123456789.")] != '\0' && strchr(name, ':') == NULL;

    if (!good || (!is_name && addr_parse(name, &address) != 0)) {
        return complain(cli, VIPD_USAGE, "ADDRESS or ADDRESS:PORT, like 10.1.0.1 or [2001:db8::1]:7400", "\"%s\" is no address for a node", given);
    }
    if (is_name) {
        return look_up(cli, name, own);
    }
    if (is_loopback(&address)) {
        fprintf(stderr, "vipctl: %s is this host's alone: nodes on other hosts do not reach it\n", ADDR_TEXT(&address));
        take(own, &address, "lo");
        return 0;
    }
    look_for(0, &address, own);
    return own->n > 0 ? 0 : refuse(cli, NULL, &address);
}

/* As vipd listens: connections that ended a moment ago do not matter. */
static bool is_in_use(const struct endpoint *at, int type)
{
    struct sockaddr_storage address;
    socklen_t len = sockaddr_from(at, &address);
    AUTO_CLOSE int fd = socket(address.ss_family, type | SOCK_CLOEXEC, 0);
    int stream = type == SOCK_STREAM;

    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &stream, sizeof stream);
    return fd >= 0 && (bind(fd, (struct sockaddr *)&address, len) < 0 || (stream && listen(fd, 1) < 0)) && errno == EADDRINUSE;
}

int host_port_is_free(struct cli *cli, const char *at)
{
    struct endpoint own;

    return endpoint_parse(at, &own) != 0 || (!is_in_use(&own, SOCK_STREAM) && !is_in_use(&own, SOCK_DGRAM))
               ? 0
               : complain(cli, VIPD_CONFLICT, "ss -lntup shows by which program; --address ADDRESS:PORT takes another port",
                          "%s is in use on this host, TCP or UDP", at);
}

int host_address(struct cli *cli, const char *given, char ret[HOST_AT_SIZE], char ret_dev[IF_NAMESIZE])
{
    struct own own = { .n = 0 };
    unsigned port = PORT;
    int r = given == NULL ? find(cli, &own) : understand(cli, given, &own, &port);

    if (r == 0) {
        endpoint_format(&(struct endpoint){ own.address, (uint16_t)port }, ret);
        text_copy(ret_dev, IF_NAMESIZE, own.dev);
    }
    return r;
}
