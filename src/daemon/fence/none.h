#ifndef VIPD_DAEMON_FENCE_NONE_H
#define VIPD_DAEMON_FENCE_NONE_H

/* The backend of a node without a packet fence. It accepts every change, and enforces nothing. */

#include "daemon/fence/backend.h"

/* Returns a backend that the caller frees with free(). */
struct fence_backend *none_backend_new(const struct fence_listener *listener);

#endif
