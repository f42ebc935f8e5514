#ifndef VIPD_WIRE_TABLE_FIELDS_H
#define VIPD_WIRE_TABLE_FIELDS_H

/* The structs of the table that several of the log's commands, snapshots and reports have: their rows for wire/fields.h. */

#include "table/command.h"
#include "wire/fields.h"

extern const struct field TIMING_FIELDS[];
extern const struct field TUNED_FIELDS[];
extern const struct field SETTINGS_FIELDS[];
extern const struct field VOTING_FIELDS[];
extern const struct field GROUP_FIELDS[];
extern const struct field CHECK_FIELDS[]; /* struct check_spec */
extern const struct field SERVICE_FIELDS[];
extern const struct field RECEIVER_FIELDS[];
extern const struct field CONFLICT_FIELDS[]; /* struct conflict_item */

/* Items of lists. */
extern const struct field PREFER_FIELDS[];
extern const struct field VIP_SLOT_FIELDS[]; /* uint16_t: the slot of a VIP */
extern const struct field HOP_FIELDS[], PREFIX_FIELDS[];
extern const struct field LINK_ITEM_FIELDS[];
extern const struct field NEIGHBOR_FIELDS[];
extern const struct field KERNEL_ERROR_FIELDS[];
extern const struct field TRACKED_FIELDS[];

/* For FIELD_OTHER: */

/* uint8_t[MAC_SIZE] as one number, the first byte highest. */
void pack_mac(struct packer *packer, const void *from);
void unpack_mac(struct unpacker *unpacker, void *ret);
/* uint8_t[CREDENTIAL_SIZE], the public half of a node's credential, or all zero: none. */
void pack_credential(struct packer *packer, const void *from);
void unpack_credential(struct unpacker *unpacker, void *ret);
/* struct hook[HOOK_POINTS_N]: those that there are. */
void pack_hooks(struct packer *packer, const void *from);
void unpack_hooks(struct unpacker *unpacker, void *ret);
/* uint32_t, a set of attributes (enum vip_set): reading refuses those that the format does not have. */
void pack_attributes(struct packer *packer, const void *from);
void unpack_attributes(struct unpacker *unpacker, void *ret);
/* struct vip_spec */
void pack_spec(struct packer *packer, const void *from);
void unpack_spec(struct unpacker *unpacker, void *ret);

/* The attributes of a VIP that came after the first format, by the rows of VIP_ATTRIBUTES: how many values they are, and these. */
uint32_t attributes_later(uint32_t format);
void pack_later_attributes(struct packer *packer, const struct vip_settings *settings, const struct vip_texts *texts);
void unpack_later_attributes(struct unpacker *unpacker, struct vip_settings *ret, struct vip_texts *ret_texts);

#endif
