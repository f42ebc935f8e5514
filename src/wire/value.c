#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "wire/value.h"

/* ------------------------------------------------------------------------------------------------------------ arena */

#define CHUNK_FIRST ((size_t)4 << 10)
#define CHUNK_MAX ((size_t)1 << 20)

struct value_chunk
{
    struct value_chunk *next;
    size_t size, used;
    alignas(16) unsigned char bytes[];
};

void value_arena_init(struct value_arena *arena, size_t limit)
{
    *arena = (struct value_arena){ .limit = limit };
}

void value_arena_close(struct value_arena *arena)
{
    if (arena != NULL) {
        value_arena_return(arena, (struct value_mark){0});
        value_arena_init(arena, arena->limit);
    }
}

struct value_mark value_arena_mark(const struct value_arena *arena)
{
    return (struct value_mark){ .chunk = arena->chunks, .used = arena->chunks != NULL ? arena->chunks->used : 0 };
}

void value_arena_return(struct value_arena *arena, struct value_mark mark)
{
    while (arena->chunks != mark.chunk) {
        struct value_chunk *chunk = arena->chunks;
        arena->chunks = chunk->next;
        arena->used -= chunk->size;
        free(chunk);
    }
    if (mark.chunk != NULL) {
        mark.chunk->used = mark.used;
    }
}

bool value_failed(const struct value_arena *arena)
{
    return arena->failed;
}

static struct value_chunk *arena_grow(struct value_arena *arena, size_t least)
{
    size_t usual = arena->chunks == NULL ? CHUNK_FIRST : MIN(arena->chunks->size * 2, CHUNK_MAX);
    size_t size = MIN(MAX(usual, least), arena->limit - arena->used);
    if (size < least) {
        return NULL;
    }
    struct value_chunk *chunk = malloc(sizeof *chunk + size);
    if (chunk == NULL) {
        arena->starved = true;
        return NULL;
    }
    *chunk = (struct value_chunk){.next = arena->chunks, .size = size};
    arena->used += size;
    arena->chunks = chunk;
    return chunk;
}

void *value_arena_take(struct value_arena *arena, size_t n)
{
    struct value_chunk *chunk = arena->chunks;

    n = (n + 15) & ~(size_t)15;
    if (chunk == NULL || chunk->size - chunk->used < n) {
        chunk = arena_grow(arena, n);
    }
    if (chunk == NULL) {
        arena->failed = true;
        return NULL;
    }
    void *bytes = chunk->bytes + chunk->used;
    chunk->used += n;
    return bytes;
}

static const char *arena_text(struct value_arena *arena, const char *text, size_t n)
{
    char *copy = value_arena_take(arena, n + 1);

    if (copy != NULL) {
        if (n > 0) {
            memcpy(copy, text, n);
        }
        copy[n] = '\0';
    }
    return copy;
}

/* --------------------------------------------------------------------------------------------------------- building */

static struct value *make(struct value_arena *arena, struct value is)
{
    struct value *value = value_arena_take(arena, sizeof *value);
    if (value == NULL) {
        return NULL;
    }
    return memcpy(value, &is, sizeof is);
}

#define MAKE(arena, ...) make(arena, (struct value){.type = __VA_ARGS__})

struct value *value_nil(struct value_arena *arena)
{
    return MAKE(arena, VALUE_NIL);
}

struct value *value_bool(struct value_arena *arena, bool boolean)
{
    return MAKE(arena, VALUE_BOOL, .boolean = boolean);
}

struct value *value_uint(struct value_arena *arena, uint64_t integer)
{
    return MAKE(arena, VALUE_UINT, .unsigned_integer = integer);
}

struct value *value_int(struct value_arena *arena, int64_t integer)
{
    return MAKE(arena, integer < 0 ? VALUE_INT : VALUE_UINT, .integer = integer);
}

struct value *value_text(struct value_arena *arena, const char *text, size_t n)
{
    if (n > VALUE_STRING_MAX) {
        arena->failed = true;
        return NULL;
    }
    const char *copy = arena_text(arena, text, n);
    if (copy == NULL) {
        return NULL; /* The arena has recorded the failure. */
    }
    return MAKE(arena, VALUE_STRING, .n = (uint32_t)n, .string = copy);
}

struct value *value_string(struct value_arena *arena, const char *text)
{
    if (text == NULL) {
        return value_nil(arena);
    }
    return value_text(arena, text, strlen(text));
}

static struct value *write_text(struct value_arena *arena, const char *format, va_list args)
{
    char text[1024];

    if (vsnprintf(text, sizeof text, format, args) < 0) {
        return value_nil(arena);
    }
    return value_string(arena, text);
}

struct value *value_format(struct value_arena *arena, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct value *text = write_text(arena, format, args);
    va_end(args);
    return text;
}

struct value *value_array(struct value_arena *arena)
{
    return MAKE(arena, VALUE_ARRAY, .items = {0});
}

struct value *value_map(struct value_arena *arena)
{
    return MAKE(arena, VALUE_MAP, .items = {0});
}

static void append(struct value *container, struct value *item)
{
    if (container->items.last == NULL) {
        container->items.first = item;
    } else {
        container->items.last->next = item;
    }
    container->items.last = item;
    container->n++;
}

void value_push(struct value_arena *arena, struct value *array, struct value *item)
{
    if (array == NULL || item == NULL) {
        arena->failed = true;
        return;
    }
    append(array, item);
}

void value_put_kept(struct value_arena *arena, struct value *map, const char *key, struct value *item)
{
    if (map == NULL || item == NULL || key == NULL) {
        arena->failed = true;
        return;
    }
    item->key = key;
    append(map, item);
}

void value_put(struct value_arena *arena, struct value *map, const char *key, struct value *item)
{
    value_put_kept(arena, map, arena_text(arena, key, strlen(key)), item);
}

void value_put_bool(struct value_arena *arena, struct value *map, const char *key, bool boolean)
{
    value_put(arena, map, key, value_bool(arena, boolean));
}

void value_put_int(struct value_arena *arena, struct value *map, const char *key, int64_t integer)
{
    value_put(arena, map, key, value_int(arena, integer));
}

void value_put_uint(struct value_arena *arena, struct value *map, const char *key, uint64_t integer)
{
    value_put(arena, map, key, value_uint(arena, integer));
}

void value_put_string(struct value_arena *arena, struct value *map, const char *key, const char *text)
{
    value_put(arena, map, key, value_string(arena, text));
}

/* The argument of a conversion, which begins behind its '%'. NULL: it is NULL, "", 0 or false, and may be left out for that. */
static struct value *convert(struct value_arena *arena, const char *conversion, bool may_lack, va_list *args)
{
    bool wide = conversion[0] == 'j';
    const char *text;
    uint64_t number;
    int64_t integer;

    switch (conversion[wide]) {
    case 's':
        text = va_arg(*args, const char *);
        if (may_lack && (text == NULL || text[0] == '\0')) {
            return NULL;
        }
        return value_string(arena, text);
    case 'p':
        return va_arg(*args, struct value *);
    case 'u':
        if (wide) {
            number = va_arg(*args, uintmax_t);
        } else {
            number = va_arg(*args, unsigned);
        }
        if (may_lack && number == 0) {
            return NULL;
        }
        return value_uint(arena, number);
    case 'd':
        if (wide) {
            integer = va_arg(*args, intmax_t);
        } else {
            integer = va_arg(*args, int);
        }
        if (may_lack && integer == 0) {
            return NULL;
        }
        if (wide) {
            return value_int(arena, integer);
        }
        return value_bool(arena, integer != 0);
    default:
        abort();
    }
}

static struct value *fill(struct value_arena *arena, struct value *map, const char *format, va_list *args)
{
    while (*format != '\0') {
        size_t len = strcspn(format, " ");
        const char *conversion = format + len + 2, *end = conversion + strcspn(conversion, ",?");
        bool may_lack = *end == '?';
        struct value *item = convert(arena, conversion, may_lack, args);

        if (item != NULL || !may_lack) {
            value_put_kept(arena, map, arena_text(arena, format, len), item);
        }
        end += may_lack;
        format = end + (*end == ',' ? 2 : 0);
    }
    return map;
}

struct value *value_fill(struct value_arena *arena, struct value *map, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    fill(arena, map, format, &args);
    va_end(args);
    return map;
}

struct value *value_row(struct value_arena *arena, const char *format, ...)
{
    struct value *map = value_map(arena);
    va_list args;

    va_start(args, format);
    fill(arena, map, format, &args);
    va_end(args);
    return map;
}

void value_say(struct value_arena *arena, struct value *array, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    value_push(arena, array, write_text(arena, format, args));
    va_end(args);
}

/* ---------------------------------------------------------------------------------------------------------- reading */

bool value_is(const struct value *value, enum value_type type)
{
    return value != NULL && value->type == type;
}

const struct value *value_first(const struct value *container)
{
    return value_is(container, VALUE_ARRAY) || value_is(container, VALUE_MAP) ? container->items.first : NULL;
}

const struct value *value_get(const struct value *map, const char *key)
{
    if (!value_is(map, VALUE_MAP)) {
        return NULL;
    }
    for (const struct value *item = map->items.first; item != NULL; item = item->next) {
        if (streq(item->key, key)) {
            return item;
        }
    }
    return NULL;
}

bool value_as_bool(const struct value *value, bool otherwise)
{
    return value_is(value, VALUE_BOOL) ? value->boolean : otherwise;
}

int64_t value_as_int(const struct value *value, int64_t otherwise)
{
    if (value_is(value, VALUE_INT)) {
        return value->integer;
    }
    if (value_is(value, VALUE_UINT) && value->unsigned_integer <= INT64_MAX) {
        return (int64_t)value->unsigned_integer;
    }
    return otherwise;
}

uint64_t value_as_uint(const struct value *value, uint64_t otherwise)
{
    return value_is(value, VALUE_UINT) ? value->unsigned_integer : otherwise;
}

const char *value_as_string(const struct value *value, const char *otherwise)
{
    return value_is(value, VALUE_STRING) ? value->string : otherwise;
}

const char *value_get_string(const struct value *map, const char *key, const char *otherwise)
{
    return value_as_string(value_get(map, key), otherwise);
}

uint64_t value_get_uint(const struct value *map, const char *key, uint64_t otherwise)
{
    return value_as_uint(value_get(map, key), otherwise);
}

static bool items_equal(const struct value *a, const struct value *b)
{
    const struct value *x = a->items.first, *y = b->items.first;

    for (; x != NULL && y != NULL; x = x->next, y = y->next) {
        if (a->type == VALUE_MAP && !streq(x->key, y->key)) {
            return false;
        }
        if (!value_equal(x, y)) {
            return false;
        }
    }
    return x == y;
}

bool value_equal(const struct value *a, const struct value *b)
{
    if (a->type != b->type) {
        return false;
    }
    switch (a->type) {
    case VALUE_NIL:
        return true;
    case VALUE_BOOL:
        return a->boolean == b->boolean;
    case VALUE_INT:
        return a->integer == b->integer;
    case VALUE_UINT:
        return a->unsigned_integer == b->unsigned_integer;
    case VALUE_STRING:
        return streq(a->string, b->string);
    case VALUE_ARRAY:
    case VALUE_MAP:
        return items_equal(a, b);
    }
    abort();
}

/* ------------------------------------------------------------------------------------------- bytes in hexadecimal */

void value_put_bytes(struct value_arena *arena, struct value *map, const char *key, const uint8_t *bytes, size_t len)
{
    char text[2 * VALUE_BYTES_MAX + 1];

    if (len > VALUE_BYTES_MAX) {
        abort();
    }
    value_put_string(arena, map, key, hex_format(bytes, len, text));
}

static int digit_of(char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    if (c >= 'a' && c <= 'f') {
        return c - 'a' + 10;
    }
    return -1;
}

size_t value_as_bytes(const struct value *value, uint8_t *ret, size_t max)
{
    const char *text = value_as_string(value, "");
    size_t len = strlen(text);

    if (len % 2 != 0) {
        return 0;
    }
    if (len / 2 > max) {
        return 0;
    }
    for (size_t i = 0; i < len; i += 2) {
        int high = digit_of(text[i]), low = digit_of(text[i + 1]);

        if (high < 0 || low < 0) {
            return 0;
        }
        ret[i / 2] = (uint8_t)(high << 4 | low);
    }
    return len / 2;
}
