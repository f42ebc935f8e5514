#ifndef VIPD_IO_FENCE_EBPF_VERIFIER_LOG_H
#define VIPD_IO_FENCE_EBPF_VERIFIER_LOG_H

/* Finds the reason for which the kernel's verifier has rejected an eBPF program. */

#include <stddef.h>

/*
 * Searches a warning message of libbpf for a verifier log that states why the eBPF program was rejected. If
 * there is one, writes a line such as "prog 'vipd_in': R2 !read_ok" to `ret`, truncated to `size`, and
 * returns true. Otherwise leaves `ret` unchanged.
 */
bool verifier_log_find_reason(const char *warning, char *ret, size_t size);

#endif
