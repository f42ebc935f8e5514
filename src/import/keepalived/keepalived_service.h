#ifndef VIPD_IMPORT_KEEPALIVED_SERVICE_H
#define VIPD_IMPORT_KEEPALIVED_SERVICE_H

/* Converts the checkers of keepalived's real servers to the health check of a service. The functions are in
 * keepalived_backend.c. */

#include "import/keepalived/keepalived_unit.h"

/* The health check of one real server, in vipd's terms. */
struct ka_backend_check
{
    const struct ka_statement *checker; /* block such as TCP_CHECK, or NULL if the server is not checked */
    const char *kind;                   /* "http", "https", "tcp", "exec", or NULL for the default */
    const char *target;                 /* path of the first URL, or NULL */
    const char *host;                   /* virtualhost of a built-in check, or NULL */
    const char *expect;                 /* text that a built-in check looks for in the page, or NULL */
    const char *script;                 /* shell lines that are equivalent to the checker, or NULL */
    unsigned port;                      /* port that is checked, or 0 for the server's own port */
    unsigned fall;
    uint32_t every_ms;
    uint32_t timeout_ms;
    uint32_t loop_ms;          /* keepalived's interval while the real server is up */
    bool is_slowed_by_timeout; /* `every_ms` was raised to `timeout_ms`. */
};

/* Reads the first checker in the block of a real_server. Returns the equivalent check. */
struct ka_backend_check backend_check_read(struct import *import, const struct ka_statement *real_server,
                                           bool is_udp);

/* Reports how a check differs from its checker: in the interval, and in the HTTP status codes that it
 * accepts. */
void backend_check_report_differences(struct import *import, const struct ka_backend_check *check);

/* Combines the checkers of all backends into the one health check of `service`. `real_servers` has the
 * real_server block of each of the service's backends. */
void backend_checks_merge_into_service(struct import *import, const struct ka_statement *const *real_servers,
                                       struct draft_service *service);

#endif
