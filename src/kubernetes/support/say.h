#ifndef VIPD_KUBERNETES_SUPPORT_SAY_H
#define VIPD_KUBERNETES_SUPPORT_SAY_H

/* The log of vipd-kubernetes, which shares the container's standard error with the daemon. */

#include "base/base.h"

/* Writes one line. A line that has been written in the last minute is left out. Any thread may call it. */
void say(const char *format, ...) PRINTF(1, 2);

/* Replaces each byte that is not printable ASCII, because such text may come from any user of the cluster. */
void say_make_printable(char *text);

#endif
