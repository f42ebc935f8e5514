#ifndef VIPD_DAEMON_CHECKS_DNS_AT_VIPS_H
#define VIPD_DAEMON_CHECKS_DNS_AT_VIPS_H

/* Repeats the query of a DNS check at the VIPs that this node holds, and posts EV_DNS_MUTE with those that do
 * not answer. See docs/design/serving.md. */

#include "daemon/context.h"

struct dns_at_vips;

struct dns_at_vips *dns_at_vips_new(const struct context *context);
void dns_at_vips_free(struct dns_at_vips *tester);

/* Abandons the running query. */
void dns_at_vips_close(struct dns_at_vips *tester);

/* Tests the next VIP that has this check, which has just passed. Does nothing for other kinds of check. */
void dns_at_vips_test_next(struct dns_at_vips *tester, int check);

/* Forgets the VIPs that have left this node, or no longer have a DNS check. */
void dns_at_vips_forget_stale(struct dns_at_vips *tester);

#endif
