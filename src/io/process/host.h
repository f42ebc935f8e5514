#ifndef VIPD_IO_HOST_H
#define VIPD_IO_HOST_H

#include <stdint.h>

/* Names this start of this kernel, and the network namespace in it: the same for every process that has the same addresses, and another
 * one after a boot or in a clone of the machine. 0: the kernel does not say. */
uint64_t host_id(void);

/* Returns a hash of the boot id, which changes only when the host boots. The variable VIPD_BOOT_ID, which vipd.service sets, takes
 * precedence over the kernel's id. Returns 0 if the id cannot be read. */
uint64_t host_get_boot_id(void);

#endif
