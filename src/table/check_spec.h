#ifndef VIPD_TABLE_CHECK_SPEC_H
#define VIPD_TABLE_CHECK_SPEC_H

/* The definition of a health check, for nodes and for the backends of a service alike. */

#include <stddef.h>
#include <stdint.h>

#include "table/enum_count.h"
#include "table/format.h"
#include "table/limits.h"

/* The values of the kinds for nodes are stored. table/target.h has the notation of their targets. */
enum check_kind : uint32_t
{
    CHECK_HTTP = 0,
    CHECK_TCP,
    CHECK_EXEC,
    CHECK_PROCESS,
    CHECK_FILE,
    CHECK_PING,
    CHECK_UNIT,
    CHECK_DNS,
    /* Only backends have the following kinds. A node's HTTPS check is a CHECK_HTTP with an https:// URL. */
    CHECK_HTTPS,
    /* A TCP backend must accept a connection. A UDP backend must not reject a datagram, and its host must
     * answer an ICMP echo. */
    CHECK_PORT,
};
#define NODE_CHECK_KINDS_N 8
ASSERT_ENUM_COUNT(check_kind, NODE_CHECK_KINDS_N + 2);

/* These values are stored. */
enum check_scope
{
    CHECK_SCOPE_VIP = 0,
    CHECK_SCOPE_NODE,
    CHECK_SCOPE_OWNER, /* The check tests the systemd units of the VIPs that require it. */
};

#define CHECK_TEXT_MAX_LEN 255

typedef char check_file_name[NAME_SIZE]; /* the name of a file in the node's checks-dir, or "" */
typedef char check_text[CHECK_TEXT_MAX_LEN + 1];

/*
 * Each option of health checks has one row. The member of struct check_spec, its encoding, its key in
 * documents and JSON, and the option of vipctl are all derived from it. The order is that of the encoding.
 *
 * ROW is a number or a boolean, TEXT_ROW a string, and NODE_ROW a number that backends do not have. Their
 * arguments are the first data format (0 for the oldest), the C type, the member, the key, the attribute's
 * type, and further members of struct attribute. `every_s` is the default interval.
 */
/* clang-format off */
#define CHECK_ROWS(ROW, TEXT_ROW, NODE_ROW, every_s) \
    ROW(0, uint32_t, every_ms, "every", ATTRIBUTE_TIME, .min = 100, .max = TARGET_EVERY_MAX_MS, .standard = 1000 * (every_s), .value = "TIME", \
        .help = "time between two runs of the check: 100ms (with --exec: 1s) to 1h (default: " #every_s "s)") \
    ROW(0, uint32_t, timeout_ms, "timeout", ATTRIBUTE_TIME, .min = TARGET_TIMEOUT_MIN_MS, .max = TARGET_EVERY_MAX_MS, .standard = 1000, .option = "time", .value = "TIME", \
        .help = "timeout of one run (default: 1s; at most --every); not to be confused with --timeout, which applies to vipctl") \
    ROW(0, uint8_t, fall, "fall", ATTRIBUTE_NUMBER, .min = 1, .max = TARGET_COUNT_MAX, .standard = 3, .value = "N", \
        .help = "the check fails after N consecutive failed runs (default: 3)") \
    ROW(0, uint8_t, rise, "rise", ATTRIBUTE_NUMBER, .min = 1, .max = TARGET_COUNT_MAX, .standard = 2, .value = "N", \
        .help = "the check passes again after N consecutive successful runs (default: 2)") \
    NODE_ROW(0, uint16_t, weight, "weight", ATTRIBUTE_NUMBER, .max = UINT16_MAX, .value = "N", \
        .help = "a failing check lowers the node's preference by N; with 0 (default), the node must pass the check") \
    NODE_ROW(0, uint8_t, scope, "scope", ATTRIBUTE_WORD, .words = {"vip", "node", "owner"}, .value = "SCOPE", \
        .help = "vip (default): the check applies to the VIPs that require it; node: it applies to every VIP; owner: it tests the application of a VIP's --unit, and runs only where that unit runs") \
    NODE_ROW(0, bool, release, "all-failed", ATTRIBUTE_WORD, .words = {"keep", "release"}, .value = "keep|release", .role_offset = offsetof(struct check_spec, role), \
        .help = "when the check fails and no other node can take the VIP: keep it where it is (default), or release it (default with --role)") \
    TEXT_ROW(6, check_file_name, ca, "ca", ATTRIBUTE_PROGRAM, .value = "FILE", .expected = "the name of a file in the nodes' checks-dir", \
        .help = "for https: trust only the CA certificates in this file in the node's checks-dir; \"none\" trusts the system's CAs again") \
    ROW(6, bool, insecure, "insecure", ATTRIBUTE_BOOL, .max = 1, .value = "yes|no", \
        .help = "for https: do not verify the server's certificate") \
    ROW(6, bool, role, "role", ATTRIBUTE_BOOL, .max = 1, .value = "yes|no", \
        .help = "the check tests a role, such as database primary, so exactly one server should pass it") \
    TEXT_ROW(7, check_text, host, "host", ATTRIBUTE_HTTP_HOST, .value = "NAME", \
        .help = "for http and https: the Host header, and the name that the certificate must have; \"none\" uses the address again") \
    TEXT_ROW(7, check_text, expect, "expect", ATTRIBUTE_HTTP_TEXT, .value = "TEXT", \
        .help = "for http and https: text that the body of the response must contain; \"none\" accepts any body again")
/* clang-format on */

#define CHECK_ROW_SKIPPED(...)
#define CHECK_MEMBER(since, type, member, ...) type member;

struct check_spec
{
    char name[NAME_SIZE]; /* "" in a service */
    enum check_kind kind;
    char target[CHECK_TARGET_SIZE]; /* in a service: the HTTP path, the program's name, or "" */
    uint16_t port;                  /* in a service: the port to check, or 0 for the backend's own */
    CHECK_ROWS(CHECK_MEMBER, CHECK_MEMBER, CHECK_MEMBER, 0)
    char managed_by[NAME_SIZE]; /* the program that owns the check (table/managed.h); "" in a service */
};

/* Returns a check for nodes that has the default options, and no target. */
struct check_spec check_spec_default(void);

/* Copies a check, and zeroes its padding and the bytes after each string. */
void check_spec_assign(struct check_spec *to, const struct check_spec *from);

/* Returns whether two checks are equal apart from their names. */
bool check_spec_equal(const struct check_spec *a, const struct check_spec *b);

/* Returns whether a run of one check has the same result as a run of the other, and their names are equal. */
bool check_spec_runs_same(const struct check_spec *a, const struct check_spec *b);

/* Returns the first data format that can store the check. */
uint32_t check_spec_get_min_format(const struct check_spec *spec);

/* Returns NULL if the check's options are valid, or else an error message. The target is not validated. */
const char *check_spec_validate_options(const struct check_spec *spec);

/* Returns NULL if the check's options fit its scope, or else an error message. */
const char *check_spec_validate_scope(const struct check_spec *spec);

/* Returns whether `text` is a host name or an address, with an optional port, as a Host header has it. */
bool check_is_valid_host(const char *text);

/* Returns whether `text` fits into a check_text, and is UTF-8 without control characters. */
bool check_is_valid_text(const char *text);

#endif
