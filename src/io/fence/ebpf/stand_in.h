#ifndef VIPD_IO_FENCE_EBPF_STAND_IN_H
#define VIPD_IO_FENCE_EBPF_STAND_IN_H

/* A tcx program must leave the hook before it can return in another position. Its stand-in is a copy with the
 * same maps, which runs meanwhile. Few hosts ever need one, so a start does not wait for its verification. */

#include "io/fence/ebpf/hook.h"

/* Sets program->stand_in_fd, unless that is set already. The program's owner closes it. The first call takes
 * tens of milliseconds. Returns 0 or a negative errno. */
[[nodiscard]] int stand_in_load(struct program *program);

#endif
