/* Reads the chart's ConfigMap. See settings.h. */

#include "kubernetes/read/settings.h"

#include "kubernetes/support/memory.h"

static bool read_settings(struct object *object, const json_t *json)
{
    struct kube_settings *settings = (struct kube_settings *)object;
    const json_t *data = json_object_get(json, "data");

    settings->pools = must_copy(json_get_text(data, "pools"));
    settings->document = must_copy(json_get_text(data, "cluster"));
    settings->document_sets_voters = streq(json_get_text(data, "clusterSetsVoters"), "true");
    settings->prunes = streq(json_get_text(data, "prune"), "true");
    settings->is_class_only = streq(json_get_text(data, "classOnly"), "true");
    settings->has_kube_proxy = !streq(json_get_text(data, "kubeProxy"), "false");
    return streq(object->name, CHART_OBJECT_NAME);
}

static void clear_settings(struct object *object)
{
    struct kube_settings *settings = (struct kube_settings *)object;

    free(settings->pools);
    free(settings->document);
}

const struct object_kind KUBE_SETTINGS = {
    .name = "ConfigMap",
    .size = sizeof(struct kube_settings),
    .n_max = 1,
    .read = read_settings,
    .clear = clear_settings,
};
