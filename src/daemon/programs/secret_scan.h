#ifndef VIPD_DAEMON_VIP_SECRET_SCAN_H
#define VIPD_DAEMON_VIP_SECRET_SCAN_H

/* Finds files with tokens or passwords that users without the right to change the cluster can read. A child
 * process reads the files, because the event loop must not wait for a disk. Runs on the event loop. */

#include "daemon/context.h"

struct secret_scan;

struct secret_scan *secret_scan_new(const struct context *context);
void secret_scan_free(struct secret_scan *scan);

/* Ends a scan that is running. The daemon calls this function when it stops. */
void secret_scan_close(struct secret_scan *scan);

/* Starts a scan if the last one is old and `may_start` is true. Returns the path of a file that the last scan
 * has found, or NULL. The path is valid until the next iteration of the event loop. */
const char *secret_scan_poll(struct secret_scan *scan, bool may_start);

#endif
