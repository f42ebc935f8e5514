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

/* The DaemonSet's controller writes the Node into each term of the pod's affinity. */
static const char *get_awaited_node(const json_t *spec)
{
    const json_t *affinity = json_object_get(json_object_get(spec, "affinity"), "nodeAffinity");
    const json_t *required = json_object_get(affinity, "requiredDuringSchedulingIgnoredDuringExecution");
    const json_t *term = json_array_get(json_object_get(required, "nodeSelectorTerms"), 0);
    const json_t *field = json_array_get(json_object_get(term, "matchFields"), 0);
    const char *node = json_string_value(json_array_get(json_object_get(field, "values"), 0));

    return node != NULL && object_is_name(node) ? node : "";
}

static void read_host_port(struct kube_pod *pod, const json_t *spec)
{
    FOR_JSON(container, json_object_get(spec, "containers")) {
        FOR_JSON(port, json_object_get(container, "ports")) {
            json_int_t number = json_integer_value(json_object_get(port, "hostPort"));
            struct addr addr;

            if (streq(json_get_text(port, "name"), "metrics") && number > 0 && number <= UINT16_MAX &&
                addr_parse(json_get_text(port, "hostIP"), &addr) == 0) {
                pod->host_port = (struct endpoint){addr, (uint16_t)number};
            }
        }
    }
}

static bool has_ready_condition(const json_t *status)
{
    FOR_JSON(condition, json_object_get(status, "conditions")) {
        if (streq(json_get_text(condition, "type"), "Ready")) {
            return streq(json_get_text(condition, "status"), "True");
        }
    }
    return false;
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
    pod->awaited_node = must_copy(get_awaited_node(spec));
    pod->is_ready = has_ready_condition(json_object_get(json, "status"));
    read_host_port(pod, spec);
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
    struct kube_pod *pod = (struct kube_pod *)object;

    free(pod->node);
    free(pod->awaited_node);
}

const struct object_kind KUBE_POD = {
    .name = "Pod",
    .size = sizeof(struct kube_pod),
    .n_max = PODS_LISTED_MAX,
    .read = read_pod,
    .clear = clear_pod,
};
