#ifndef VIPD_BASE_CLOCK_H
#define VIPD_BASE_CLOCK_H

/* Reads the kernel's clocks. The pure layers must not use this header. */

#include <stdint.h>
#include <time.h>

/* Returns the nanoseconds of a clock that every supported kernel has. */
uint64_t clock_ns(clockid_t id);

/* Returns the milliseconds of CLOCK_MONOTONIC, which stands still while the host is suspended. */
uint64_t clock_ms(void);

/* Returns the milliseconds of CLOCK_BOOTTIME, which goes on while the host is suspended. */
uint64_t clock_boot_ms(void);

/* Returns the Unix time in milliseconds. */
int64_t clock_wall_ms(void);

#endif
