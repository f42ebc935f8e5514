#ifndef VIPD_IO_FENCE_VERIFIER_LOG_H
#define VIPD_IO_FENCE_VERIFIER_LOG_H

/* Finds the reason for which the kernel's verifier has rejected an eBPF program. */

#include <stdbool.h>
#include <stddef.h>

/* Reads a warning of libbpf. If it has a verifier's log with a reason, writes a line such as
 * "prog 'vipd_in': R2 !read_ok" to `ret`, cut to `size`, and returns true. Otherwise leaves `ret` as it is.
 */
bool verifier_log_find_reason(const char *warning, char *ret, size_t size);

#endif
