#ifndef VIPD_CORE_TARGET_H
#define VIPD_CORE_TARGET_H

/* What a health check looks at, as text:
 *
 *     http     http[s]://ADDRESS[:PORT][/PATH] passes when the answer's status is 2xx or 3xx
 *     tcp      ADDRESS:PORT                   a connection is accepted
 *     exec     NAME                           of a program in the node's own directory of checks; it ends with 0
 *     process  NAME                           a process of that name runs
 *     file     /PATH                          it exists
 *     ping     ADDRESS or gateway             an echo is answered; gateway: the node's default router
 *     unit     NAME                           that systemd unit is active
 *     dns      NAME[@ADDRESS[:PORT]]          that name server replies to a query for the name
 *
 * Addresses and localhost only: a name would make a health check depend on a name server. The ADDRESS of http and tcp may be {address}, which stands
 * for that of the node that runs the check. */

#include "table/table.h"

#define TARGET_PROCESS_MAX 15 /* bytes of a process's name: the kernel keeps no more */

struct target
{
    struct endpoint at; /* http, tcp; ping: without a port; family 0 for the gateway */
    const char *text;   /* http: the path, or ""; exec, process, file: all of it. Within the text that was read */
    size_t name_len;    /* dns: the length of the name at the start of `text` */
    int host_len;       /* http: bytes of the Host header ... */
    const char *host;   /* ... within that text */
    bool is_https;
    bool is_localhost;   /* The host is localhost. `at` has 127.0.0.1, but the server may listen on ::1. */
    bool is_own_address; /* The host is {address}, so `at` has only the port. */
};

/* NULL and *ret, or what was expected instead (then *ret is untouched). The text has at most CHECK_TARGET_MAX_LEN bytes. */
const char *target_parse(enum check_kind kind, const char *text, struct target *ret);

/* Returns whether the check uses HTTPS. */
bool target_is_https(const struct check_spec *spec);

/* Returns the first data format that can store the check's kind and target. */
uint32_t target_get_min_format(const struct check_spec *spec);

/* What is meant by what target_parse() would refuse: 127.0.0.1:8080/health is http://127.0.0.1:8080/health. The text itself, or ret. */
const char *target_meant(enum check_kind kind, const char *text, char ret[CHECK_TARGET_SIZE]);

/* The name of a program in a directory of the node: no path, and nothing that a shell or an `ls` would hide. */
bool target_is_program(const char *text);

/* Returns whether the first `len` bytes of `text` are a domain name, with or without a final dot. The root is ".". */
bool target_is_dns_name(const char *text, size_t len);

/* How often a check can run at most, ms. */
uint32_t target_least_ms(enum check_kind kind);
#define TARGET_EVERY_MAX_MS 3600000u
#define TARGET_TIMEOUT_MIN_MS 10u
#define TARGET_COUNT_MAX 100u /* fall and rise */

/* NULL, or what is wrong with the times and counts of a check. */
const char *target_wrong_numbers(const struct check_spec *spec);

#endif
