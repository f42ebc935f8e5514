/*
 * The mutator of the fuzz target `log`.
 *
 * libFuzzer's own mutations change bytes, which nearly always makes a command undecodable, so that it is
 * never applied. This mutator keeps the log decodable: it replaces one MessagePack value of a command, or it
 * removes, repeats or moves a whole entry. It is linked only with libFuzzer.
 */

#include <string.h>

#include "base/base.h"
#include "base/big_endian.h"
#include "fuzz.h"
#include "wire/pack.h"

#define LENGTH_BYTES 2 /* Each entry begins with the length of its command. */
#define ENTRIES_MAX 256
#define VALUES_MAX 8192
#define VALUE_BYTES_MAX 1024
#define SMALL_NUMBERS 64 /* Slots, enums and the log indexes of a short log are below this number. */

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);
size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size, const uint8_t *second,
                                 size_t second_size, uint8_t *out, size_t max_size, unsigned seed);

enum value_type
{
    VALUE_NUMBER,
    VALUE_BOOL,
    VALUE_STRING,
    VALUE_BINARY,
};

struct span
{
    size_t offset;
    size_t size;
};

struct scalar
{
    enum value_type type;
    struct span span;
    size_t entry; /* the index of the entry that contains the value */
};

/* A log, and the positions of its entries and of the scalar values in them. */
struct parsed_log
{
    struct span entries[ENTRIES_MAX]; /* An entry includes its length. */
    size_t n_entries;
    struct scalar scalars[VALUES_MAX];
    size_t n_scalars;
};

struct mutation
{
    uint8_t *data;
    size_t size;
    size_t max_size;
    unsigned seed;
    const struct parsed_log *log;
};

static size_t draw_random_below(struct mutation *mutation, size_t end)
{
    return (size_t)rand_r(&mutation->seed) % end;
}

/* Reads one value of the given type. Returns false, and does not advance, if the value has another type. */
static bool skip_scalar(struct unpacker *unpacker, enum value_type type)
{
    struct unpacker trial = *unpacker;
    char string[VALUE_BYTES_MAX];
    uint32_t len;

    switch (type) {
    case VALUE_NUMBER:
        (void)unpack_uint(&trial, UINT64_MAX);
        if (trial.failed) {
            trial = *unpacker;
            (void)unpack_int(&trial, INT64_MIN, INT64_MAX);
        }
        break;
    case VALUE_BOOL:
        (void)unpack_bool(&trial);
        break;
    case VALUE_STRING:
        unpack_text(&trial, string, sizeof string);
        break;
    case VALUE_BINARY:
        (void)unpack_bytes(&trial, VALUE_BYTES_MAX / 2, &len);
        break;
    }
    if (trial.failed) {
        return false;
    }
    *unpacker = trial;
    return true;
}

static void find_scalars(struct parsed_log *log, const uint8_t *data, size_t entry)
{
    const struct span *span = &log->entries[entry];
    struct unpacker unpacker;

    unpacker_init(&unpacker, data + span->offset + LENGTH_BYTES, span->size - LENGTH_BYTES);
    while (!unpacker.failed && unpacker.at < unpacker.end && log->n_scalars < VALUES_MAX) {
        const uint8_t *begin = unpacker.at;
        int type = VALUE_NUMBER;

        while (type <= VALUE_BINARY && !skip_scalar(&unpacker, (enum value_type)type)) {
            type++;
        }
        if (type > VALUE_BINARY) {
            (void)unpack_array(&unpacker, 0, UINT32_MAX); /* Anything else ends the loop. */
            continue;
        }
        log->scalars[log->n_scalars++] = (struct scalar){
            .type = (enum value_type)type,
            .span = {.offset = (size_t)(begin - data), .size = (size_t)(unpacker.at - begin)},
            .entry = entry,
        };
    }
}

static void parse_log(struct parsed_log *log, const uint8_t *data, size_t size)
{
    size_t offset = 0;

    log->n_entries = 0;
    log->n_scalars = 0;
    while (size - offset >= LENGTH_BYTES && log->n_entries < ENTRIES_MAX) {
        size_t entry_size = LENGTH_BYTES + big_endian_get(data + offset, LENGTH_BYTES);

        if (entry_size > size - offset) {
            return;
        }
        log->entries[log->n_entries] = (struct span){.offset = offset, .size = entry_size};
        find_scalars(log, data, log->n_entries);
        log->n_entries++;
        offset += entry_size;
    }
}

/* Replaces `span` by `bytes`, which must not point into the log. Returns false if the result is too long. */
static bool replace_span(struct mutation *mutation, struct span span, const uint8_t *bytes, size_t size)
{
    size_t end = span.offset + span.size;

    if (mutation->size - span.size + size > mutation->max_size) {
        return false;
    }
    memmove(mutation->data + span.offset + size, mutation->data + end, mutation->size - end);
    memcpy(mutation->data + span.offset, bytes, size);
    mutation->size = mutation->size - span.size + size;
    return true;
}

/* Replaces a part of an entry's command, and corrects the entry's length. */
static void replace_span_in_log_entry(struct mutation *mutation, size_t entry, struct span span,
                                      const uint8_t *bytes, size_t size)
{
    const struct span *whole = &mutation->log->entries[entry];

    if (replace_span(mutation, span, bytes, size)) {
        big_endian_put(mutation->data + whole->offset, whole->size - LENGTH_BYTES - span.size + size,
                       LENGTH_BYTES);
    }
}

static void pack_changed_number(struct mutation *mutation, struct unpacker *old, struct packer *packer)
{
    uint64_t number = unpack_uint(old, UINT64_MAX); /* A negative number is read as 0. */
    uint64_t bit = 1ull << draw_random_below(mutation, 64);
    uint64_t low_bit = 1ull << draw_random_below(mutation, 16);
    const uint64_t choices[] = {
        0,
        number + 1,
        number - 1,
        number ^ low_bit,
        number ^ bit,
        bit - 1,
        draw_random_below(mutation, SMALL_NUMBERS),
    };

    if (draw_random_below(mutation, 16) == 0) {
        pack_int(packer, -1);
        return;
    }
    pack_uint(packer, choices[draw_random_below(mutation, countof(choices))]);
}

static void pack_changed_string(struct mutation *mutation, struct unpacker *old, struct packer *packer)
{
    char string[VALUE_BYTES_MAX];

    unpack_text(old, string, sizeof string);
    if (draw_random_below(mutation, 4) == 0) {
        pack_text(packer, "");
        return;
    }
    string[LLVMFuzzerMutate((uint8_t *)string, strlen(string), sizeof string - 1)] = '\0';
    pack_text(packer, string);
}

static void pack_changed_binary(struct mutation *mutation, struct unpacker *old, struct packer *packer)
{
    uint8_t bytes[VALUE_BYTES_MAX / 2] = {0};
    uint32_t len;
    const void *old_bytes = unpack_bytes(old, sizeof bytes, &len);
    const size_t lengths[] = {len, len, len, 0, 4, 16}; /* The last three are those of addresses. */

    if (len > 0) {
        memcpy(bytes, old_bytes, len);
        (void)LLVMFuzzerMutate(bytes, len, len);
    }
    pack_bytes(packer, bytes, lengths[draw_random_below(mutation, countof(lengths))]);
}

static void change_scalar(struct mutation *mutation, const struct scalar *scalar)
{
    uint8_t bytes[2 * VALUE_BYTES_MAX];
    struct unpacker old;
    struct packer packer;

    unpacker_init(&old, mutation->data + scalar->span.offset, scalar->span.size);
    packer_init(&packer, bytes, sizeof bytes);
    switch (scalar->type) {
    case VALUE_NUMBER:
        pack_changed_number(mutation, &old, &packer);
        break;
    case VALUE_BOOL:
        pack_bool(&packer, !unpack_bool(&old));
        break;
    case VALUE_STRING:
        pack_changed_string(mutation, &old, &packer);
        break;
    case VALUE_BINARY:
        pack_changed_binary(mutation, &old, &packer);
        break;
    }
    replace_span_in_log_entry(mutation, scalar->entry, scalar->span, bytes, packer.used);
}

/* Gives a value the contents of another of its type, which makes names and addresses collide. */
static void overwrite_scalar_with_another(struct mutation *mutation, const struct scalar *target)
{
    const struct parsed_log *log = mutation->log;
    size_t index = draw_random_below(mutation, log->n_scalars);
    uint8_t bytes[2 * VALUE_BYTES_MAX];

    while (log->scalars[index].type != target->type) {
        index = (index + 1) % log->n_scalars;
    }
    struct span source = log->scalars[index].span;
    memcpy(bytes, mutation->data + source.offset, source.size);
    replace_span_in_log_entry(mutation, target->entry, target->span, bytes, source.size);
}

/* Inserts a copy of `source`, an entry of any log, after a random entry. */
static void insert_entry(struct mutation *mutation, const uint8_t *data, struct span source)
{
    static uint8_t bytes[LENGTH_BYTES + UINT16_MAX];
    struct span before = mutation->log->entries[draw_random_below(mutation, mutation->log->n_entries)];

    memcpy(bytes, data + source.offset, source.size);
    (void)replace_span(mutation, (struct span){.offset = before.offset + before.size}, bytes, source.size);
}

static void remove_span(struct mutation *mutation, struct span span)
{
    static const uint8_t NOTHING[1];

    (void)replace_span(mutation, span, NOTHING, 0);
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    static struct parsed_log log;
    struct mutation mutation = {.data = data, .size = size, .max_size = max_size, .seed = seed, .log = &log};
    size_t percent = draw_random_below(&mutation, 100);

    parse_log(&log, data, size);
    if (log.n_scalars == 0 || percent < 10) {
        return LLVMFuzzerMutate(data, size, max_size);
    }
    const struct scalar *scalar = &log.scalars[draw_random_below(&mutation, log.n_scalars)];
    struct span entry = log.entries[draw_random_below(&mutation, log.n_entries)];
    size_t entry_end = entry.offset + entry.size;
    if (percent < 15) {
        remove_span(&mutation, entry);
    } else if (percent < 20) {
        /* The log is cut, because a later entry may hide what an earlier one did to the table. */
        remove_span(&mutation, (struct span){.offset = entry_end, .size = size - entry_end});
    } else if (percent < 25) {
        insert_entry(&mutation, data, entry);
    } else if (percent < 40) {
        overwrite_scalar_with_another(&mutation, scalar);
    } else {
        change_scalar(&mutation, scalar);
    }
    return mutation.size;
}

size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size, const uint8_t *second,
                                 size_t second_size, uint8_t *out, size_t max_size, unsigned seed)
{
    static struct parsed_log log;
    static struct parsed_log donor;
    struct mutation mutation = {
        .data = out, .size = first_size, .max_size = max_size, .seed = seed, .log = &log};

    parse_log(&log, first, first_size);
    parse_log(&donor, second, second_size);
    if (first_size > max_size || log.n_entries == 0 || donor.n_entries == 0) {
        return 0;
    }
    memcpy(out, first, first_size);
    insert_entry(&mutation, second, donor.entries[draw_random_below(&mutation, donor.n_entries)]);
    return mutation.size;
}
