/* Reads the chart's pods. See pod.h. */

#include "kubernetes/read/pod.h"

#include "kubernetes/support/memory.h"

#define PODS_LISTED_MAX 16384

bool pod_is_public_key(const char *text)
{
    return strspn(text, "0123456789abcdef") == PUBLIC_KEY_SIZE - 1 && text[PUBLIC_KEY_SIZE - 1] == '\0';
}

static void read_key(const json_t *json, const char *annotation, char ret[PUBLIC_KEY_SIZE])
{
    const char *key = object_get_annotation(json, annotation);

    text_copy(ret, PUBLIC_KEY_SIZE, pod_is_public_key(key) ? key : "");
}

static void read_addresses(struct kube_pod *pod, const json_t *status)
{
    struct addr addr;

    FOR_JSON(entry, json_object_get(status, "hostIPs")) {
        if (addr_parse(json_get_text(entry, "ip"), &addr) == 0) {
            pod->addresses[family_of(&addr)] = addr;
        }
    }
    if (addr_parse(json_get_text(status, "hostIP"), &addr) == 0) {
        pod->address = addr;
        pod->addresses[family_of(&addr)] = addr;
    }
}

static bool read_pod(struct object *object, const json_t *json)
{
    struct kube_pod *pod = (struct kube_pod *)object;
    const json_t *spec = json_object_get(json, "spec");
    const char *node = json_get_text(spec, "nodeName");
    const char *has_data = object_get_annotation(json, POD_ANNOTATION_HAS_DATA);

    if (!json_is_object(spec) || (node[0] != '\0' && !object_is_name(node))) {
        return false;
    }
    pod->node = must_copy(node);
    read_addresses(pod, json_object_get(json, "status"));
    pod->has_data = streq(has_data, "true");
    if (pod->has_data || streq(has_data, "false")) {
        read_key(json, POD_ANNOTATION_PUBLIC_KEY, pod->public_key);
        read_key(json, POD_ANNOTATION_FOUNDER, pod->founder);
    }
    return true;
}

static void clear_pod(struct object *object)
{
    free(((struct kube_pod *)object)->node);
}

const struct object_kind KUBE_POD = {
    .name = "Pod",
    .size = sizeof(struct kube_pod),
    .n_max = PODS_LISTED_MAX,
    .read = read_pod,
    .clear = clear_pod,
};
