/* Writes the pod's annotations. See report.h. */

#include "kubernetes/control/report.h"

#include <net/if.h>

#include "kubernetes/pod/files.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define REPEAT_MS 15000
#define RETRY_MS 2000

static json_t *make_patch(const struct identity *identity)
{
    bool has_data = identity->has_database || identity->is_enrolled;
    const char *founder = identity->is_enrolled ? identity->enrolment.cluster.founder : NULL;

    if (identity->public_key[0] == '\0') {
        /* Without a key, the disk is not known to be empty. The host's own daemon has no key here either. */
        return has_data
                   ? json_pack("{s:{s:{s:s}}}", "metadata", "annotations", POD_ANNOTATION_HAS_DATA, "true")
                   : json_object();
    }
    return json_pack("{s:{s:{s:s, s:s, s:s?}}}", "metadata", "annotations", POD_ANNOTATION_PUBLIC_KEY,
                     identity->public_key, POD_ANNOTATION_HAS_DATA, has_data ? "true" : "false",
                     POD_ANNOTATION_FOUNDER, founder);
}

/* The container's environment keeps the address that the Node had at its start. */
static void record_address(const struct kube_pod *pod)
{
    char recorded[ADDR_TEXT_MAX + 1];

    files_read_line(ADDRESS_FILE, recorded, sizeof recorded);
    if (pod->address.family != 0 && !streq(recorded, ADDR_TEXT(&pod->address))) {
        (void)files_write(ADDRESS_FILE, ADDR_TEXT(&pod->address)); /* The next patch repeats this. */
    }
}

static void warn_of_ipvs(struct reporter *reporter, const struct kube_pod *pod)
{
    static const char MESSAGE[] =
        "The Node has the interface kube-ipvs0. kube-proxy's IPVS mode is not supported, "
        "because it puts every address on every Node. Use the mode iptables or nftables";

    reporter->events.api = reporter->api;
    reporter->events.node = reporter->environment->node;
    if (if_nametoindex("kube-ipvs0") != 0) {
        /* A Warning that cannot be posted is tried again after the next patch. */
        (void)events_post_warning(&reporter->events, &pod->object, "UnsupportedProxyMode", 0, MESSAGE);
    }
}

void reporter_advance(struct reporter *reporter, const struct identity *identity)
{
    AUTO_JSON json_t *patch = must_exist(make_patch(identity));
    AUTO_JSON json_t *json = NULL;

    if (json_equal(patch, reporter->published) && clock_boot_ms() < reporter->next_patch_ms) {
        return;
    }
    AUTO_FREE char *path =
        must_format("/api/v1/namespaces/%s/pods/%s", api_get_namespace(), reporter->environment->pod);
    json_decref(reporter->published);
    reporter->published = json_incref(patch);
    if (!api_is_success(api_call(reporter->api, "PATCH", path, patch, &json))) {
        say("cannot write this pod's annotations: %s", api_get_error(reporter->api));
        reporter->next_patch_ms = clock_boot_ms() + RETRY_MS;
        return;
    }
    reporter->next_patch_ms = clock_boot_ms() + REPEAT_MS;
    struct kube_pod *pod = object_read(&KUBE_POD, json);
    if (pod != NULL && streq(pod->object.name, reporter->environment->pod)) {
        record_address(pod);
        warn_of_ipvs(reporter, pod);
    }
    object_free(pod);
}
