#ifndef VIPD_WIRE_TABLE_FIELDS_H
#define VIPD_WIRE_TABLE_FIELDS_H

/* Field tables (wire/fields.h) for the structs of the replicated table that commands, snapshots and
 * reports have in common. */

#include "table/command.h"
#include "wire/fields.h"

extern const struct field TIMING_FIELDS[];
extern const struct field TUNED_FIELDS[];
extern const struct field SETTINGS_FIELDS[];
extern const struct field WATCHED_FIELDS[];
extern const struct field VOTING_FIELDS[];
extern const struct field PAIR_TERMS_FIELDS[];
extern const struct field GROUP_FIELDS[];
extern const struct field CHECK_FIELDS[]; /* the field table of struct check_spec */
extern const struct field SERVICE_FIELDS[];
extern const struct field RECEIVER_FIELDS[];
extern const struct field ALERT_FIELDS[];
extern const struct field CAUSE_FIELDS[];    /* the field table of struct stored_cause */
extern const struct field CONFLICT_FIELDS[]; /* the field table of struct conflict_item */

/* Each of these field tables describes one item of a list. */
extern const struct field PREFER_FIELDS[];
extern const struct field VIP_SLOT_FIELDS[]; /* a VIP's index in the VIP table, as a uint16_t */
extern const struct field HOP_FIELDS[];
extern const struct field PREFIX_FIELDS[];
extern const struct field LINK_ITEM_FIELDS[];
extern const struct field NEIGHBOR_FIELDS[];
extern const struct field KERNEL_ERROR_FIELDS[];
extern const struct field TRACKED_FIELDS[];
extern const struct field DEAD_PORT_FIELDS[];

/* The following pairs of functions are the callbacks of FIELD_OTHER rows, so they take untyped pointers. */

/* These functions write and read a MAC address, uint8_t[MAC_SIZE], as one number whose highest byte is the
 * first byte of the address. */
void pack_mac(struct packer *packer, const void *from);
void unpack_mac(struct unpacker *unpacker, void *ret);

/* These functions write and read the public key of a node's credential, uint8_t[CREDENTIAL_SIZE]. All
 * zeros stand for no credential, which is encoded as an empty byte string. */
void pack_credential(struct packer *packer, const void *from);
void unpack_credential(struct unpacker *unpacker, void *ret);

/* These functions write and read the user hooks of a VIP or group, struct hook[HOOK_POINTS_N]. Only hooks
 * that have a program are encoded. */
void pack_hooks(struct packer *packer, const void *from);
void unpack_hooks(struct unpacker *unpacker, void *ret);

/* These functions write and read a set of VIP attributes, a uint32_t with bits of enum vip_set. Reading
 * rejects attributes that the format does not have. */
void pack_attribute_set(struct packer *packer, const void *from);
void unpack_attribute_set(struct unpacker *unpacker, void *ret);

/* These functions write and read a struct vip_spec as one array. */
void pack_vip_spec(struct packer *packer, const void *from);
void unpack_vip_spec(struct unpacker *unpacker, void *ret);

/*
 * Returns the number of VIP attributes that were added after format version 1, up to and including version
 * `format`. Each of them is encoded as one value.
 */
uint32_t count_later_attributes(uint32_t format);

/* Writes the VIP attributes that were added after format version 1, in the order of VIP_ATTRIBUTES. */
void pack_later_attributes(struct packer *packer, const struct vip_settings *settings,
                           const struct vip_texts *texts);

/* Reads the VIP attributes that pack_later_attributes() writes. */
void unpack_later_attributes(struct unpacker *unpacker, struct vip_settings *ret,
                             struct vip_texts *ret_texts);

#endif
