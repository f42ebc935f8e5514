#ifndef VIPD_KUBERNETES_READ_JSON_H
#define VIPD_KUBERNETES_READ_JSON_H

/* Short forms for reading JSON. Each function accepts NULL, and a value of another type. */

#include <jansson.h>

#include "base/base.h"

/* A JSON value with AUTO_JSON loses a reference when it goes out of scope. */
#define AUTO_JSON CLEANUP(json_release)

static inline void json_release(json_t **value)
{
    json_decref(*value);
}

/* Declares `item`, and moves it over the elements of an array. `array` is evaluated in every iteration. */
#define FOR_JSON(item, array)                                                                                \
    for (size_t item##_index = 0, item##_once = 1; item##_once != 0; item##_once = 0)                        \
        for (const json_t *item = json_array_get(array, 0); (item) != NULL;                                  \
             (item) = json_array_get(array, ++item##_index))

/* Returns the string under `key`, or "". */
static inline const char *json_get_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

/* Returns whether the value is absent or null, which mean the same in Kubernetes. */
static inline bool json_is_absent(const json_t *value)
{
    return value == NULL || json_is_null(value);
}

#endif
