#ifndef VIPD_IO_FENCE_EBPF_TCX_NAME_H
#define VIPD_IO_FENCE_EBPF_TCX_NAME_H

/* Formats and parses the names by which tcx_record.h records programs, such as "lo-vipd-fence-812". Later
 * versions of vipd read these names, so their form must not change. */

#include "io/fence/ebpf/hook.h"

#define TCX_NAME_SIZE 32

struct tcx_record
{
    enum program_kind kind;
    uint32_t id; /* the kernel's id of the program */
};

/* Writes the name of a record. */
void tcx_name_format(const struct tcx_record *record, char ret[TCX_NAME_SIZE]);

/* Parses the name of a record. Returns false for any text that tcx_name_format() does not write. */
[[nodiscard]] bool tcx_name_parse(const char *name, struct tcx_record *ret);

#endif
