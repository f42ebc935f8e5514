/* Encodes the obstacles of a VIP, and translates them to and from the single obstacle of older formats. */

#include "wire/obstacle_fields.h"

#include "table/vip/refusal.h"
#include "wire/table_fields.h"

#define SINGLE_FORMAT (OBSTACLES_FORMAT - 1)

/* The error code of a refusal is an errno, an enum program_end above an exit code, or SINGLE_UNIT_FAILED. */
#define SINGLE_PROGRAM_END_SHIFT 12
#define SINGLE_UNIT_FAILED 0xf000

const struct obstacles SINGLE_OBSTACLES[SINGLE_OBSTACLES_N] = {
    {.conflict.kind = CONFLICT_NONE},      {.conflict.kind = CONFLICT_TAKEN},
    {.conflict.kind = CONFLICT_DEFENDED},  {.conflict.kind = CONFLICT_YIELDED},
    {.refusal = {.kind = REFUSAL_KERNEL}}, {.refusal = {.kind = REFUSAL_KERNEL, .is_long = true}},
    {.provider = PROVIDER_ATTACHING},      {.provider = PROVIDER_RETURNED},
    {.provider = PROVIDER_UNCONFIRMED},    {.provider = PROVIDER_REPAIRED},
};

unsigned single_obstacle_get_kind(const struct obstacles *obstacles)
{
    struct obstacles single = obstacles_fit_to_format(obstacles, SINGLE_FORMAT);

    if (single.refusal.kind != REFUSAL_NONE) {
        single.refusal.kind = REFUSAL_KERNEL;
    }
    for (unsigned kind = 0; kind < SINGLE_OBSTACLES_N; kind++) {
        const struct obstacles *row = &SINGLE_OBSTACLES[kind];

        if (row->conflict.kind == single.conflict.kind && refusals_equal(&row->refusal, &single.refusal) &&
            row->provider == single.provider) {
            return kind;
        }
    }
    return SINGLE_OBSTACLES_N; /* An enum is out of range, and the decoder rejects this kind. */
}

unsigned single_obstacle_get_error(const struct obstacles *obstacles)
{
    struct obstacles single = obstacles_fit_to_format(obstacles, SINGLE_FORMAT);
    struct program_result program = single.refusal.program;

    if (single.refusal.kind == REFUSAL_NONE) {
        return single.conflict.answers_all;
    }
    if (single.refusal.kind == REFUSAL_ATTACH) {
        return (unsigned)program.end << SINGLE_PROGRAM_END_SHIFT | program.exit_code;
    }
    return single.refusal.kind == REFUSAL_UNIT ? SINGLE_UNIT_FAILED : single.refusal.kernel_errno;
}

static void pack_single_kind(struct packer *packer, const void *from)
{
    pack_uint(packer, single_obstacle_get_kind(from));
}

static void unpack_single_kind(struct unpacker *unpacker, void *ret)
{
    struct obstacles *obstacles = ret;

    *obstacles = SINGLE_OBSTACLES[unpack_uint(unpacker, SINGLE_OBSTACLES_N - 1)];
}

static void pack_single_error(struct packer *packer, const void *from)
{
    pack_uint(packer, single_obstacle_get_error(from));
}

static void unpack_single_error(struct unpacker *unpacker, void *ret)
{
    struct obstacles *obstacles = ret;
    struct refusal *refusal = &obstacles->refusal;
    uint16_t error = (uint16_t)unpack_uint(unpacker, UINT16_MAX);

    if (refusal->kind == REFUSAL_NONE) {
        obstacles->conflict.answers_all = obstacles->provider == PROVIDER_IDLE && error != 0;
    } else if (error == SINGLE_UNIT_FAILED) {
        refusal->kind = REFUSAL_UNIT;
    } else if (error > KERNEL_ERRNO_MAX) {
        int end = error >> SINGLE_PROGRAM_END_SHIFT;

        refusal->kind = REFUSAL_ATTACH;
        refusal->program.end = (enum program_end)(end <= PROGRAM_REPAIRED ? end : PROGRAM_KILLED);
        refusal->program.exit_code = (uint8_t)error;
    } else {
        refusal->kernel_errno = error;
    }
}

static void pack_single_time(struct packer *packer, const void *from)
{
    pack_int(packer, vip_get_obstacle_time_ms(from));
}

static void unpack_single_time(struct unpacker *unpacker, void *ret)
{
    struct vip *vip = ret;
    int64_t at_ms = unpack_int(unpacker, INT64_MIN, INT64_MAX);

    if (vip->obstacles.refusal.kind != REFUSAL_NONE) {
        vip->refusal_ms = at_ms;
    } else if (vip->obstacles.provider != PROVIDER_IDLE) {
        vip->provider_ms = at_ms;
    } else {
        vip->conflict_ms = at_ms;
    }
}

/* clang-format off */
FIELDS(OBSTACLES_FIELDS,
    ITEM_OTHER(single_kind, .until = SINGLE_FORMAT),
    OTHER(obstacles, conflict.mac, mac),
    ITEM_OTHER(single_error, .until = SINGLE_FORMAT),
    UINT_UPTO(obstacles, conflict.kind, CONFLICT_KINDS_N - 1, .since = 7),
    BOOL(obstacles, conflict.answers_all, .since = 7),
    UINT_UPTO(obstacles, refusal.kind, REFUSAL_KINDS_N - 1, .since = 7),
    BOOL(obstacles, refusal.is_long, .since = 7),
    UINT_UPTO(obstacles, refusal.kernel_errno, KERNEL_ERRNO_MAX, .since = 7),
    UINT_UPTO(obstacles, refusal.program.end, PROGRAM_REPAIRED, .since = 7),
    UINT(obstacles, refusal.program.exit_code, .since = 7),
    UINT_UPTO(obstacles, provider, PROVIDER_STATES_N - 1, .since = 7),
    BOOL(obstacles, conflict.is_rival, .since = 8),
    BOOL(obstacles, conflict.is_persistent, .since = 9));

FIELDS(VIP_OBSTACLES_FIELDS,
    PART(vip, obstacles, OBSTACLES_FIELDS),
    ITEM_OTHER(single_time, .until = SINGLE_FORMAT),
    INT64(vip, conflict_ms, .since = 7),
    INT64(vip, refusal_ms, .since = 7),
    INT64(vip, provider_ms, .since = 7));
/* clang-format on */
