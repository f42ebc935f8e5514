#ifndef VIPD_IO_FENCE_EBPF_ECHO_H
#define VIPD_IO_FENCE_EBPF_ECHO_H

/* The daemon's side of the echoes that the packet fence reflects and records (echo.bpf.h). No function here
 * makes a system call. */

#include "io/fence/ebpf/echo_map.h"
#include "io/fence/ebpf/fence.h"

/* Makes the fence handle the echoes with this token. It reflects requests only on the interface `ifindex`,
 * or on all if that is 0. */
void fence_accept_echoes(struct fence *fence, uint64_t token, uint32_t ifindex);

/* Returns those of the owners, a set of slots, from which a reply has arrived since the last such call. */
uint64_t fence_take_echo_replies(struct fence *fence, uint64_t owners);

/* Writes the UDP payload of a request to the owner in that slot, and returns its length. */
size_t fence_write_echo_request(uint8_t family, int owner, uint64_t owner_token, uint64_t own_token,
                                uint8_t ret[FENCE_ECHO_PACKET_BYTES]);

#endif
