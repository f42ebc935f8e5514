#ifndef VIPD_IO_CHECK_DNS_H
#define VIPD_IO_CHECK_DNS_H

/* Builds the query of a DNS health check, and parses the reply (RFC 1035, 4.1). The functions do no I/O. */

#include "io/check/result.h"

/* A server sends no larger datagram to a client that does not use EDNS (RFC 1035, 2.3.4). */
#define DNS_MESSAGE_SIZE 512

struct dns_query
{
    uint8_t bytes[DNS_MESSAGE_SIZE];
    size_t len;
};

/* Builds a recursive query for the A records of a name, which target_is_dns_name() must accept. */
void dns_build_query(const char *name, size_t name_len, uint16_t id, struct dns_query *ret);

/* Returns whether a datagram is the reply to `query`. If so, the check's result is stored in `*ret`. */
bool dns_parse_reply(const struct dns_query *query, const uint8_t *bytes, size_t len,
                     struct check_result *ret);

#endif
