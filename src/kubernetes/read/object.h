#ifndef VIPD_KUBERNETES_READ_OBJECT_H
#define VIPD_KUBERNETES_READ_OBJECT_H

/* What all objects of Kubernetes have. The program keeps only the fields that it needs, in plain structs. */

#include "base/addr.h"
#include "kubernetes/read/json.h"

/* The names of the chart's ConfigMap, Secret and Lease, and the label of its pods. */
#define CHART_OBJECT_NAME "vipd"
#define CHART_POD_SELECTOR "app.kubernetes.io%2Fname%3Dvipd"

/* Arrays with an element for each address family have IPv4 first. */
#define FAMILIES_N 2

static inline int family_of(const struct addr *addr)
{
    return addr->family == 6;
}

struct object_kind;

/* This is the first member of each kind's struct. */
struct object
{
    const struct object_kind *kind;
    char *uid;
    char *namespace;
    char *name;
    char *version;    /* resourceVersion */
    uint64_t created; /* the digits of creationTimestamp, as in 20270101120000 */
    bool is_deleting;
    bool is_unreadable; /* It is too large or malformed. Only what `salvage` of its kind has read is valid. */
};

struct object_kind
{
    const char *name; /* as in the API, such as "Service" */
    size_t size;      /* of the struct */
    size_t n_max;     /* A list with more objects is rejected. */
    bool has_no_namespace;
    /* Fills in the kind's own members. Returns false if the API server cannot have accepted the object. */
    bool (*read)(struct object *object, const json_t *json);
    /*
     * Fills in what can be known of an unreadable object. If it is NULL, the controller must not act without
     * the whole object, and the response is rejected.
     */
    void (*salvage)(struct object *object, const json_t *json);
    /* Returns whether the object is of no interest. It is NULL if all objects are cached. */
    bool (*is_irrelevant)(const json_t *json);
    /* Frees the kind's own members. It is NULL if they need no memory. */
    void (*clear)(struct object *object);
};

/* Returns a new object, which the caller frees with object_free(), or NULL if `json` is malformed. */
void *object_read(const struct object_kind *kind, const json_t *json);

/* Returns a new object that is marked as unreadable, or NULL if it has no identity or its kind forbids that.
 */
void *object_salvage(const struct object_kind *kind, const json_t *json);

/* Frees an object of any kind. It accepts NULL. */
void object_free(void *object);

/* Orders two objects by their age, the older one first, and then by their names. */
int object_compare_age(const struct object *a, const struct object *b);

/* Returns the annotation of that name, or "". */
const char *object_get_annotation(const json_t *json, const char *name);

/* Returns a digest of one label, or of one member of a selector. */
uint64_t object_digest_label(const char *key, const json_t *value);

/* Returns whether `text` can be the name of a namespace, a Node or another object. */
bool object_is_name(const char *text);

/* Returns whether `text` can be a uid or a resourceVersion. */
bool object_is_identifier(const char *text);

#endif
