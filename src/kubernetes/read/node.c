/* Reads Nodes. See node.h. */

#include "kubernetes/read/node.h"

#include "kubernetes/support/memory.h"

#define NODES_LISTED_MAX 16384
#define EXCLUDING_LABEL "node.kubernetes.io/exclude-from-external-load-balancers"

static bool has_condition(const json_t *json, const char *type)
{
    FOR_JSON(condition, json_object_get(json_object_get(json, "status"), "conditions")) {
        if (streq(json_get_text(condition, "type"), type)) {
            return streq(json_get_text(condition, "status"), "True");
        }
    }
    return false;
}

/* This also reads what is left of a Node that is too large. */
static void read_what_is_known(struct object *object, const json_t *json)
{
    struct kube_node *node = (struct kube_node *)object;
    json_t *labels = json_object_get(json_object_get(json, "metadata"), "labels");
    const char *key;
    const json_t *value;

    node->labels = MUST_NEW(uint64_t, json_object_size(labels));
    json_object_foreach(labels, key, value) {
        node->labels[node->n_labels++] = object_digest_label(key, value);
    }
    node->lacks_network = has_condition(json, "NetworkUnavailable");
    const char *exclusion = json_string_value(json_object_get(labels, EXCLUDING_LABEL));
    node->is_excluded = (exclusion != NULL && !streq(exclusion, "false")) ||
                        json_is_true(json_object_get(json_object_get(json, "spec"), "unschedulable"));
}

static bool read_node(struct object *object, const json_t *json)
{
    read_what_is_known(object, json);
    return true;
}

static void clear_node(struct object *object)
{
    free(((struct kube_node *)object)->labels);
}

const struct object_kind KUBE_NODE = {
    .name = "Node",
    .size = sizeof(struct kube_node),
    .n_max = NODES_LISTED_MAX,
    .has_no_namespace = true,
    .read = read_node,
    .salvage = read_what_is_known,
    .clear = clear_node,
};

static bool has_label(const struct kube_node *node, uint64_t digest)
{
    FOR_FIRST(label, node->labels, node->n_labels) {
        if (*label == digest) {
            return true;
        }
    }
    return false;
}

bool node_matches_selector(const struct kube_node *node, const json_t *selector)
{
    const char *key;
    const json_t *value;

    json_object_foreach((json_t *)selector, key, value) {
        if (!has_label(node, object_digest_label(key, value))) {
            return false;
        }
    }
    return true;
}
