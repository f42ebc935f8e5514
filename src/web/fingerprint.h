#ifndef VIPD_WEB_FINGERPRINT_H
#define VIPD_WEB_FINGERPRINT_H

/* A fingerprint is a hash of the cluster's status that ignores the values that change all the time. The web
 * page reloads its other data only when the fingerprint changes. */

#define FINGERPRINT_SIZE 17 /* 16 hexadecimal digits and a NUL */

/* Computes the fingerprint of `status`, which is the JSON output of `vipctl status`. Times, and the counters
 * at the end of the output, do not affect the fingerprint. */
void fingerprint_compute_for_status(const char *status, char ret[FINGERPRINT_SIZE]);

#endif
