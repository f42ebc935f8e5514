/* Reads the metadata of objects. See object.h. */

#include "kubernetes/read/object.h"

#include "base/fnv.h"
#include "kubernetes/support/memory.h"

#define OBJECT_NAME_MAX_LEN 253
#define IDENTIFIER_MAX_LEN 128
#define TIMESTAMP_DIGITS_N 14

bool object_is_name(const char *text)
{
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.");

    return len > 0 && len <= OBJECT_NAME_MAX_LEN && text[len] == '\0' && text[0] != '.' && text[0] != '-';
}

bool object_is_identifier(const char *text)
{
    size_t len = strlen(text);

    FOR_FIRST(character, text, len) {
        if (*character <= ' ' || *character > '~') {
            return false;
        }
    }
    return len > 0 && len <= IDENTIFIER_MAX_LEN;
}

static uint64_t read_timestamp(const char *text)
{
    uint64_t digits = 0;
    int n_digits = 0;

    for (; *text != '\0' && n_digits < TIMESTAMP_DIGITS_N; text++) {
        if (*text >= '0' && *text <= '9') {
            digits = 10 * digits + (uint64_t)(*text - '0');
            n_digits++;
        }
    }
    return digits;
}

static struct object *read_metadata(const struct object_kind *kind, const json_t *json)
{
    const json_t *metadata = json_object_get(json, "metadata");
    const char *uid = json_get_text(metadata, "uid");
    const char *namespace = json_get_text(metadata, "namespace");
    const char *name = json_get_text(metadata, "name");
    const char *version = json_get_text(metadata, "resourceVersion");

    if (!object_is_identifier(uid) || !object_is_identifier(version)) {
        return NULL;
    }
    if ((!kind->has_no_namespace && !object_is_name(namespace)) || !object_is_name(name)) {
        return NULL;
    }
    struct object *object = must_exist(calloc(1, kind->size));
    *object = (struct object){
        .kind = kind,
        .uid = must_copy(uid),
        .namespace = must_copy(namespace),
        .name = must_copy(name),
        .version = must_copy(version),
        .created = read_timestamp(json_get_text(metadata, "creationTimestamp")),
        .is_deleting = !json_is_absent(json_object_get(metadata, "deletionTimestamp")),
    };
    return object;
}

void *object_read(const struct object_kind *kind, const json_t *json)
{
    struct object *object = read_metadata(kind, json);

    if (object != NULL && !kind->read(object, json)) {
        object_free(object);
        return NULL;
    }
    return object;
}

void *object_salvage(const struct object_kind *kind, const json_t *json)
{
    struct object *object = kind->salvage != NULL ? read_metadata(kind, json) : NULL;

    if (object != NULL) {
        object->is_unreadable = true;
        kind->salvage(object, json);
    }
    return object;
}

void object_free(void *any_object)
{
    struct object *object = any_object;

    if (object == NULL) {
        return;
    }
    if (object->kind->clear != NULL) {
        object->kind->clear(object);
    }
    free(object->uid);
    free(object->namespace);
    free(object->name);
    free(object->version);
    free(object);
}

int object_compare_age(const struct object *a, const struct object *b)
{
    if (a->created != b->created) {
        return a->created < b->created ? -1 : 1;
    }
    int order = strcmp(a->namespace, b->namespace);
    if (order == 0) {
        order = strcmp(a->name, b->name);
    }
    return order != 0 ? order : strcmp(a->uid, b->uid);
}

const char *object_get_annotation(const json_t *json, const char *name)
{
    return json_get_text(json_object_get(json_object_get(json, "metadata"), "annotations"), name);
}

uint64_t object_digest_label(const char *key, const json_t *value)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    return fnv64_update(fnv64_update(FNV64_OFFSET_BASIS, key, strlen(key) + 1), text, strlen(text));
}
