/* Leader election as in client-go: only this process's own clock decides whether the Lease has expired. */

#include "kubernetes/client/lease.h"

#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define COLLECTION_PATH "/apis/coordination.k8s.io/v1/namespaces/%s/leases"

static const char *get_spec_text(const json_t *object, const char *key)
{
    return json_get_text(json_object_get(object, "spec"), key);
}

static bool is_own(const struct lease *lease)
{
    return streq(get_spec_text(lease->object, "holderIdentity"), lease->identity);
}

bool lease_is_free(const struct lease *lease)
{
    const json_t *spec = json_object_get(lease->object, "spec");
    json_int_t duration_s = json_integer_value(json_object_get(spec, "leaseDurationSeconds"));

    if (duration_s <= 0 || duration_s > INT32_MAX) {
        duration_s = LEASE_DURATION_S;
    }
    if (json_get_text(spec, "holderIdentity")[0] == '\0') {
        return true;
    }
    return clock_boot_ms() >= lease->changed_ms + (uint64_t)duration_s * 1000;
}

bool lease_is_renewed_by_other(const struct lease *lease)
{
    return lease->has_seen_renewal && !is_own(lease) && !lease_is_free(lease);
}

const char *lease_get_annotation(const struct lease *lease, const char *name)
{
    return object_get_annotation(lease->object, name);
}

/* Takes the ownership of `object`. */
static void record_object(struct lease *lease, json_t *object)
{
    if (!json_equal(json_object_get(object, "spec"), json_object_get(lease->object, "spec"))) {
        lease->has_seen_renewal = lease->object != NULL;
        lease->changed_ms = clock_boot_ms();
    }
    json_decref(lease->object);
    lease->object = object;
}

static int send_request(struct lease *lease, const char *method, const json_t *body)
{
    const char *name = streq(method, "POST") ? "" : "/" CHART_OBJECT_NAME;
    AUTO_FREE char *path = must_format(COLLECTION_PATH "%s", api_get_namespace(), name);
    json_t *object = NULL;

    int status = api_call(lease->api, method, path, body, &object);
    if (api_is_success(status) && !streq(json_get_text(object, "kind"), "Lease")) {
        json_decref(object);
        status = API_NO_RESPONSE;
    }
    lease->is_version_current = api_is_success(status) && body != NULL;
    if (api_is_success(status)) {
        record_object(lease, object);
    } else if (status != HTTP_NOT_FOUND && status != HTTP_CONFLICT) {
        say("cannot read or write the Lease: %s", api_get_error(lease->api));
    }
    return status;
}

/* Returns the member `key` of an object, after making sure that it is an object too. */
static json_t *provide_object(json_t *parent, const char *key)
{
    if (!json_is_object(json_object_get(parent, key))) {
        json_object_set_new(parent, key, json_object());
    }
    return json_object_get(parent, key);
}

static json_t *make_renewal(const struct lease *lease, json_t *annotations)
{
    json_t *object = lease->object != NULL
                         ? json_deep_copy(lease->object)
                         : json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "coordination.k8s.io/v1", "kind",
                                     "Lease", "metadata", "name", CHART_OBJECT_NAME);
    json_t *spec = provide_object(must_exist(object), "spec");
    char now[CLOCK_TIMESTAMP_SIZE];

    clock_format_timestamp(now);
    if (!is_own(lease)) {
        json_int_t n_transitions = json_integer_value(json_object_get(spec, "leaseTransitions")) % INT32_MAX;

        json_object_set_new(spec, "holderIdentity", json_string(lease->identity));
        json_object_set_new(spec, "acquireTime", json_string(now));
        json_object_set_new(spec, "leaseTransitions", json_integer(n_transitions + 1));
    }
    json_object_set_new(spec, "renewTime", json_string(now));
    json_object_set_new(spec, "leaseDurationSeconds", json_integer(LEASE_DURATION_S));
    json_object_update(provide_object(provide_object(object, "metadata"), "annotations"), annotations);
    return object;
}

enum lease_outcome lease_update(struct lease *lease, json_t *annotations)
{
    bool is_absent = false;

    if (annotations == NULL || !lease->is_version_current) {
        int status = send_request(lease, "GET", NULL);
        is_absent = status == HTTP_NOT_FOUND;
        if (!api_is_success(status) && !is_absent) {
            return LEASE_UNKNOWN;
        }
    }
    /* The holder of a deleted Lease acts until its next renewal, so the others let its time run out. */
    if (annotations == NULL || (!is_own(lease) && !lease_is_free(lease))) {
        return LEASE_NOT_HELD;
    }
    if (is_absent) {
        json_decref(lease->object);
        lease->object = NULL;
    }
    AUTO_JSON json_t *renewal = make_renewal(lease, annotations);
    int status = send_request(lease, is_absent ? "POST" : "PUT", renewal);
    if (api_is_success(status) && is_own(lease)) {
        return LEASE_HELD;
    }
    return status == HTTP_CONFLICT || status == HTTP_NOT_FOUND ? LEASE_NOT_HELD : LEASE_UNKNOWN;
}

void lease_release(struct lease *lease)
{
    if (!is_own(lease)) {
        return;
    }
    AUTO_JSON json_t *released = must_exist(json_deep_copy(lease->object));
    json_object_del(json_object_get(released, "spec"), "holderIdentity");
    (void)send_request(lease, "PUT", released); /* After a failure, the Lease expires. */
    lease->is_version_current = false;
}
