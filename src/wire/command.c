/* A command of the log as bytes: its head, and whether all of it can be written and read. */

#include "wire/command.h"

#include <errno.h>
#include <string.h>

#include "table/format.h"
#include "table/upgrade.h"
#include "wire/command_fields.h"

#define HEAD_VALUES(format) (6u + ((format) >= SESSIONS_FORMAT) + ((format) >= SUDO_USER_FORMAT))

static size_t bytes_max(uint64_t format)
{
    return format >= LARGE_COMMANDS_FORMAT ? COMMAND_BYTES_MAX : COMMAND_BYTES_MAX / 4;
}

/* What the ranges in the fields' rows do not say. */
static bool is_valid(const struct command *command)
{
    return (command->type != COMMAND_VIP_SET || (command->vip_set.set & VIP_SET_LEN) == 0) &&
           (command->type != COMMAND_NODE_SET || command->format >= NODE_RENAMING_FORMAT || (command->node_set.set & NODE_SET_NAME) == 0);
}

static int decode(struct scratch *scratch, const void *bytes, size_t len, struct command *ret)
{
    const struct field *fields;
    struct unpacker unpacker;
    uint64_t format, type;
    uint32_t values;

    memset(ret, 0, sizeof *ret);
    unpacker_init(&unpacker, bytes, len);
    unpacker.scratch = scratch;
    values = unpack_array(&unpacker, HEAD_VALUES(1), HEAD_VALUES(FORMAT_LAST));
    format = unpack_uint(&unpacker, UINT64_MAX);
    if (unpacker.failed) {
        return -EBADMSG;
    }
    if (len > bytes_max(format)) {
        return -EBADMSG;
    }
    if (format < FORMAT_FIRST || format > FORMAT_LAST) {
        return -EPROTONOSUPPORT;
    }
    ret->format = unpacker.format = (uint32_t)format;
    type = unpack_uint(&unpacker, UINT64_MAX);
    ret->at_ms = unpack_int(&unpacker, INT64_MIN, INT64_MAX);
    ret->request = unpack_uint(&unpacker, UINT64_MAX);
    unpack_text(&unpacker, ret->who, sizeof ret->who);
    if (format >= SESSIONS_FORMAT) {
        ret->answer = unpack_bytes(&unpacker, SESSIONS_ANSWERS_BYTES, &ret->answer_size);
    }
    if (format >= SUDO_USER_FORMAT) {
        unpack_text(&unpacker, ret->sudo_user, sizeof ret->sudo_user);
    }
    fields = command_get_field_table(type);
    if (unpacker.failed) {
        return -EBADMSG;
    }
    if (values != HEAD_VALUES(format)) {
        return -EBADMSG;
    }
    if (fields == NULL) {
        return -EBADMSG;
    }
    if (format_since((enum command_type)type) > format) {
        return -EBADMSG;
    }
    ret->type = (enum command_type)type;
    unpack_struct(&unpacker, fields, ret);
    if (scratch->full) {
        return -ENOBUFS;
    }
    if (!is_valid(ret)) {
        return -EBADMSG;
    }
    return unpacker_done(&unpacker);
}

uint32_t command_format(const void *bytes, size_t len)
{
    struct unpacker unpacker;

    unpacker_init(&unpacker, bytes, len);
    (void)unpack_array(&unpacker, 1, UINT32_MAX);
    return (uint32_t)unpack_uint(&unpacker, UINT32_MAX);
}

int command_decode(const void *bytes, size_t len, void *scratch, size_t scratch_size, struct command *ret)
{
    struct scratch memory = {.bytes = scratch, .size = scratch_size};
    struct command command;
    int r = decode(&memory, bytes, len, &command);

    if (r == 0) {
        *ret = command;
    }
    return r;
}

bool command_is_sound(const void *bytes, size_t len)
{
    union command_item item;
    struct scratch scratch = {.only_check = true, .bytes = &item, .size = sizeof item};
    struct command command;

    return decode(&scratch, bytes, len, &command) == 0;
}

bool command_decode_pair(const void *bytes, size_t len, struct pair_command *ret)
{
    struct scratch no_scratch = {0};
    struct unpacker unpacker;
    struct command command;

    unpacker_init(&unpacker, bytes, len);
    (void)unpack_array(&unpacker, 2, UINT32_MAX);
    (void)unpack_uint(&unpacker, UINT64_MAX); /* the format */
    if (unpack_uint(&unpacker, UINT64_MAX) != COMMAND_PAIR) {
        return false;
    }
    if (decode(&no_scratch, bytes, len, &command) != 0) {
        return false;
    }
    *ret = command.pair;
    return true;
}

int command_encode(const struct command *command, void *buf, size_t size, size_t *ret_len)
{
    uint32_t format = command->format == 0 ? FORMAT_FIRST : command->format;
    const struct field *fields = command_get_field_table(command->type);
    struct packer packer;
    size_t len;

    if (fields == NULL) {
        return -EINVAL;
    }
    if (format < FORMAT_FIRST || format > FORMAT_LAST || format_since(command->type) > format) {
        return -EPROTONOSUPPORT;
    }
    packer_init(&packer, buf, size);
    packer.format = format;
    pack_array(&packer, HEAD_VALUES(format));
    pack_uint(&packer, format);
    pack_uint(&packer, command->type);
    pack_int(&packer, command->at_ms);
    pack_uint(&packer, command->request);
    pack_text(&packer, command->who);
    if (format >= SESSIONS_FORMAT) {
        pack_bytes(&packer, command->answer, command->answer_size);
    }
    if (format >= SUDO_USER_FORMAT) {
        pack_text(&packer, command->sudo_user);
    }
    pack_struct(&packer, fields, command);
    if (!packer.failed && packer.used > bytes_max(format)) {
        return -EMSGSIZE;
    }
    int err = packer_done(&packer, &len);
    if (err != 0) {
        return err;
    }
    if (buf != NULL && !command_is_sound(buf, len)) { /* every node would stop at it for good */
        return -EINVAL;
    }
    *ret_len = len;
    return 0;
}
