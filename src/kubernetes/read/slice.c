/* Reads EndpointSlices. See slice.h. */

#include "kubernetes/read/slice.h"

#include "kubernetes/support/memory.h"

#define SLICES_LISTED_MAX 131072
#define ENDPOINTS_MAX 1000 /* The API server accepts no more in one slice. */

static void add_node(struct kube_slice *slice, const char *name, bool is_ready)
{
    FOR_FIRST(node, slice->nodes, slice->n_nodes) {
        if (streq(node->name, name)) {
            node->is_ready = node->is_ready || is_ready;
            return;
        }
    }
    slice->nodes[slice->n_nodes++] = (struct slice_node){.name = must_copy(name), .is_ready = is_ready};
}

static void read_endpoint(struct kube_slice *slice, const json_t *endpoint)
{
    const json_t *conditions = json_object_get(endpoint, "conditions");
    const char *node = json_get_text(endpoint, "nodeName");
    bool is_ready = !json_is_false(json_object_get(conditions, "ready")); /* An absent condition holds. */
    bool is_serving = json_is_true(json_object_get(conditions, "serving"));

    if (object_is_name(node) && (is_ready || is_serving)) {
        add_node(slice, node, is_ready);
    }
}

static bool read_slice(struct object *object, const json_t *json)
{
    struct kube_slice *slice = (struct kube_slice *)object;
    const json_t *labels = json_object_get(json_object_get(json, "metadata"), "labels");
    const json_t *endpoints = json_object_get(json, "endpoints");
    const char *service = json_get_text(labels, "kubernetes.io/service-name");
    const char *type = json_get_text(json, "addressType");

    if (!json_is_absent(endpoints) && !json_is_array(endpoints)) {
        return false;
    }
    if (json_array_size(endpoints) > ENDPOINTS_MAX) {
        return false;
    }
    if (!object_is_name(service) || (!streq(type, "IPv4") && !streq(type, "IPv6"))) {
        return true;
    }
    slice->service = must_copy(service);
    slice->family = streq(type, "IPv6");
    slice->has_endpoints = json_array_size(endpoints) > 0;
    slice->nodes = MUST_NEW(struct slice_node, json_array_size(endpoints));
    FOR_JSON(endpoint, endpoints) {
        read_endpoint(slice, endpoint);
    }
    return true;
}

/* Its pods are unknown, so it counts as having some, none of which serves. */
static void salvage_slice(struct object *object, const json_t *json)
{
    struct kube_slice *slice = (struct kube_slice *)object;
    const json_t *labels = json_object_get(json_object_get(json, "metadata"), "labels");
    const char *service = json_get_text(labels, "kubernetes.io/service-name");

    if (object_is_name(service)) {
        slice->service = must_copy(service);
        slice->family = streq(json_get_text(json, "addressType"), "IPv6");
        slice->has_endpoints = true;
    }
}

static void clear_slice(struct object *object)
{
    struct kube_slice *slice = (struct kube_slice *)object;

    for (size_t i = 0; i < slice->n_nodes; i++) {
        free(slice->nodes[i].name);
    }
    free(slice->nodes);
    free(slice->service);
}

const struct object_kind KUBE_SLICE = {
    .name = "EndpointSlice",
    .size = sizeof(struct kube_slice),
    .n_max = SLICES_LISTED_MAX,
    .read = read_slice,
    .salvage = salvage_slice,
    .clear = clear_slice,
};
