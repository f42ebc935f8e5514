#ifndef VIPD_TESTS_API_BENCH_H
#define VIPD_TESTS_API_BENCH_H

/* Requests to the cluster of api_cluster.h, in few words. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "api_cluster.h"

/* One test's cluster and its last request and reply. */
struct bench
{
    struct cluster *cluster;
    struct value_arena arena;
    struct control_request request;
    struct control_reply reply;
    uint64_t next_id;
};

static inline int setup(void **state)
{
    struct bench *bench = calloc(1, sizeof *bench);

    bench->cluster = cluster_open();
    value_arena_init(&bench->arena, CONTROL_REQUEST_ARENA_MAX);
    bench->next_id = 1;
    *state = bench;
    return 0;
}

static inline int teardown(void **state)
{
    struct bench *bench = *state;

    cluster_close(bench->cluster);
    value_arena_close(&bench->arena);
    free(bench);
    return 0;
}

/* Arguments as text: keys and values by turns, up to NULL; "a,b" behind a key that ends in '*' is a list, a key that ends
 * in '#' has a number. */
static inline struct value *args_of(struct bench *bench, va_list texts)
{
    struct value_arena *arena = &bench->arena;
    struct value *map = value_map(arena);

    for (const char *key = va_arg(texts, const char *); key != NULL; key = va_arg(texts, const char *)) {
        const char *text = va_arg(texts, const char *);
        char name[32], words[256], *save = NULL;
        snprintf(name, sizeof name, "%s", key);
        char *mark = &name[strlen(name) - 1];
        struct value *value;
        if (*mark == '*') {
            value = value_array(arena);
            snprintf(words, sizeof words, "%s", text);
            for (char *word = strtok_r(words, ",", &save); word != NULL; word = strtok_r(NULL, ",", &save)) {
                value_push(arena, value, value_string(arena, word));
            }
            *mark = '\0';
        } else if (*mark == '#') {
            value = value_int(arena, atoll(text));
            *mark = '\0';
        } else {
            value = value_string(arena, text);
        }
        value_put(arena, map, name, value);
    }
    return map;
}

static inline enum control_code serve(struct bench *bench, const char *op, struct value *args)
{
    bench->request = (struct control_request){ .id = bench->next_id++, .args = args };
    strcpy(bench->request.op, op);
    cluster_serve(bench->cluster, &bench->request, &bench->arena, &bench->reply);
    assert_false(value_failed(&bench->arena));
    assert_true((bench->reply.code == CONTROL_DONE) == (bench->reply.error == NULL));
    return bench->reply.code;
}

static inline enum control_code ask(struct bench *bench, const char *op, ...)
{
    va_list texts;

    va_start(texts, op);
    struct value *args = args_of(bench, texts);
    va_end(texts);
    return serve(bench, op, args);
}

/* vip.add of one VIP with these attributes. */
static inline enum control_code add(struct bench *bench, const char *address, ...)
{
    va_list texts;
    struct value *args = value_map(&bench->arena), *vips = value_array(&bench->arena);

    va_start(texts, address);
    struct value *vip = args_of(bench, texts);
    va_end(texts);
    value_put_string(&bench->arena, vip, "address", address);
    value_push(&bench->arena, vips, vip);
    value_put(&bench->arena, args, "vips", vips);
    return serve(bench, "vip.add", args);
}

/* vip.set */
static inline enum control_code set(struct bench *bench, const char *name, ...)
{
    va_list texts;
    struct value *args = value_map(&bench->arena), *vips = value_array(&bench->arena);

    va_start(texts, name);
    value_put(&bench->arena, args, "set", args_of(bench, texts));
    va_end(texts);
    value_push(&bench->arena, vips, value_string(&bench->arena, name));
    value_put(&bench->arena, args, "vips", vips);
    return serve(bench, "vip.set", args);
}

static inline const struct value *result(const struct bench *bench, const char *key)
{
    return value_get(bench->reply.result, key);
}

static inline const char *text(const struct value *map, const char *key)
{
    return value_as_string(value_get(map, key), "(none)");
}

/* The row of a VIP now. */
static inline const struct value *shown(struct bench *bench, const char *name)
{
    assert_int_equal(ask(bench, "vip.show", "name", name, NULL), CONTROL_DONE);
    return bench->reply.result;
}

#define SAYS(bench, word) assert_non_null(strstr((bench)->reply.error, word))

#endif
