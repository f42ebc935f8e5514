#ifndef VIPD_WIRE_COMMAND_H
#define VIPD_WIRE_COMMAND_H

/* The log's commands (table/command.h) as the bytes of a Raft entry: MessagePack, an array of format, type, at_ms,
 * request, who, since format 2 the answer's bytes, and an array of the type's own fields. */

#include "table/command.h"

/* No encoded command is larger, and none of format 1 than a quarter of it. That has room for the moves of every VIP that a cluster can have; a COMMAND_VIP_ADD
 * reaches it with some 20,000 plain VIPs, or with some 2,000 that have every attribute at its longest. */
#define COMMAND_BYTES_MAX ((size_t)4 << 20)

/* Memory that is enough to decode any command. */
#define COMMAND_SCRATCH_BYTES \
    (VIPS_MAX * (sizeof(struct vip_item) + sizeof(struct vip_texts) + sizeof(struct move)) + GROUPS_MAX * sizeof(struct group) + NODES_MAX * sizeof(struct node_item) + \
     (size_t)OBJECT_ITEMS_MAX * sizeof(struct object_item) + LINK_NAMES_MAX * sizeof(struct link) + \
     ALERTS_MAX * sizeof(struct alert) + 128)

/* Encodes into buf. -EMSGSIZE: more than COMMAND_BYTES_MAX; -ENOBUFS: more than size; -EINVAL: an unknown type, a count
 * beyond its limit, a number that command_decode() would refuse: what was encoded can be decoded, so that nothing gets
 * into the log that stops every node; -EPROTONOSUPPORT: its format is none of this version's, or has no such command
 * yet. With buf NULL only *ret_len is found, and numbers are not looked at. */
[[nodiscard]] int command_encode(const struct command *command, void *buf, size_t size, size_t *ret_len);

/* Decodes exactly len bytes. The arrays of *ret lie in scratch, which the caller gives, aligned for any type, and keeps
 * as long as *ret is in use; the kept document of a COMMAND_APPLY, and the answer, stay where they are in `bytes`. -EPROTONOSUPPORT: in a format that
 * this version does not read; -EBADMSG: malformed, an unknown type, cut short, bytes behind the end, a
 * number out of its range, a text too long; -ENOBUFS: scratch_size is too small. *ret is untouched on failure. */
[[nodiscard]] int command_decode(const void *bytes, size_t len, void *scratch, size_t scratch_size, struct command *ret);
/* Whether it can be decoded, without the memory for that. */
bool command_is_sound(const void *bytes, size_t len);
/* Returns whether the bytes are a COMMAND_PAIR, and then decodes it into *ret. It needs no scratch memory. */
bool command_decode_pair(const void *bytes, size_t len, struct pair_command *ret);
/* The format of what command_decode() did not read for that; 0: it has none. */
uint32_t command_format(const void *bytes, size_t len);

#endif
