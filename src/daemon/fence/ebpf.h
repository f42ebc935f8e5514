#ifndef VIPD_DAEMON_FENCE_EBPF_H
#define VIPD_DAEMON_FENCE_EBPF_H

/* The eBPF backend of the packet fence. attachment.h keeps its programs on the interfaces. */

#include "daemon/fence/attachment.h"
#include "daemon/fence/backend.h"

/* Returns a backend that owns the loaded `fence`. It is closed by a job of WORKER_FENCE, after which the
 * caller frees it with free(). */
struct fence_backend *ebpf_backend_new(const struct context *context, struct fence *fence,
                                       struct attachment *attachment, const struct fence_listener *listener);

#endif
