#ifndef VIPD_IO_FENCE_EBPF_TCX_RECORD_H
#define VIPD_IO_FENCE_EBPF_TCX_RECORD_H

/* Records in the kernel which of the programs at the tcx hooks are vipd's.
 *
 * A process without CAP_SYS_ADMIN gets only the ids of attached programs, and not their names. So each of
 * vipd's programs is recorded as an alternative name of `lo`. Such a name lasts as long as the network
 * namespace, like the attachment itself, and only a process with CAP_NET_ADMIN can change it.
 *
 * All functions act on the network namespace of the calling thread, and wait for the kernel's rtnl lock. */

#include "io/fence/ebpf/tcx_name.h"
#include "io/net/nlparse.h"

struct tcx_records
{
    struct tcx_record items[NLPARSE_ALTNAMES_MAX];
    unsigned n;
};

/* Reads all records. Returns 0 or a negative errno. */
[[nodiscard]] int tcx_record_read_all(struct tcx_records *ret);

/* Adds a record. Returns 0, even if it exists already, or a negative errno. */
[[nodiscard]] int tcx_record_add(const struct tcx_record *record);

/* Deletes the records of programs that are attached to no interface. After an error, the remaining records
 * stay until the next call. */
void tcx_record_prune(void);

#endif
