/* Validates pools, and applies the value `cluster`. See configuration.h. */

#include "kubernetes/control/configuration.h"

#include "base/fnv.h"
#include "kubernetes/client/daemon.h"
#include "kubernetes/control/inspect.h"
#include "kubernetes/decide/cluster.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

/* A document or a pool may name a node that has not joined yet. */
#define RETRY_MS 5000
#define PIECE_LEN_MAX 32768

constexpr size_t DIGEST_LEN = 16;
constexpr char KEEP_SUFFIX[] = "-keep";

/* Asks the daemon whether it would add a VIP with these attributes. It takes the ownership of `vip`. */
static enum daemon_outcome try_attributes(json_t *vip, int family, char ret_message[DAEMON_MESSAGE_SIZE])
{
    /* The pool's own addresses could be refused for other reasons. These are for documentation. */
    static const char *const ADDRESSES[FAMILIES_N] = {"203.0.113.113/32", "2001:db8:113::113/128"};

    json_object_set_new(must_exist(vip), "address", json_string(ADDRESSES[family]));
    AUTO_JSON json_t *args = must_exist(json_pack("{s:[o]}", "vips", vip));
    return daemon_change("vip.add", args, (struct vipd_options){.dry_run = true, .force = true}, ret_message);
}

static enum daemon_outcome try_checks(const struct pool *pool, char ret_message[DAEMON_MESSAGE_SIZE])
{
    FOR_JSON(check, pool->checks) {
        if (streq(json_string_value(check), PROXY_CHECK_NAME)) {
            continue;
        }
        enum daemon_outcome outcome = try_attributes(json_pack("{s:[O]}", "require", check), 0, ret_message);
        if (outcome == DAEMON_NOT_FOUND) {
            return DAEMON_INVALID;
        }
        if (outcome == DAEMON_INVALID || outcome == DAEMON_UNAVAILABLE) {
            return outcome;
        }
    }
    return DAEMON_DONE;
}

/* Only the daemon knows the values that a VIP's attributes can have. `ud` is set if it does not answer. */
static char *test_pool(void *ud, const struct pool *pool)
{
    bool *has_daemon_failed = ud;
    char message[DAEMON_MESSAGE_SIZE];
    enum daemon_outcome outcome = try_checks(pool, message);

    if (outcome == DAEMON_DONE) {
        outcome = try_attributes(json_copy(pool->attributes), family_of(&pool->ranges[0].first), message);
    }
    *has_daemon_failed = *has_daemon_failed || outcome == DAEMON_UNAVAILABLE;
    return outcome == DAEMON_INVALID || outcome == DAEMON_UNAVAILABLE ? must_format("vip: %s", message)
                                                                      : NULL;
}

static bool update_pools(struct configuration *configuration, const struct kube_settings *settings)
{
    uint64_t digest = cluster_digest_text(settings->pools);
    bool is_retry_due = configuration->pools.n_errors > 0 && clock_boot_ms() >= configuration->pools_retry_ms;
    bool has_daemon_failed = false;

    if (digest != configuration->pools_digest || is_retry_due) {
        pools_update(&configuration->pools, settings->pools, test_pool, &has_daemon_failed);
        configuration->pools_digest = has_daemon_failed ? 0 : digest;
        configuration->pools_retry_ms = clock_boot_ms() + RETRY_MS;
    }
    return !has_daemon_failed;
}

static json_t *make_apply(const char *document, bool prunes)
{
    json_t *pieces = must_exist(json_array());

    for (size_t len = strlen(document); len > 0;) {
        size_t piece_len = MIN(len, PIECE_LEN_MAX);

        json_array_append_new(pieces, json_stringn_nocheck(document, piece_len));
        document += piece_len;
        len -= piece_len;
    }
    return must_exist(json_pack("{s:o, s:s, s:b}", "text", pieces, "name", "values.yaml", "prune", prunes));
}

/* Returns whether the document is applied. */
static bool apply_document(struct configuration *configuration, const struct kube_settings *settings,
                           uint64_t digest)
{
    AUTO_JSON json_t *args = make_apply(settings->document, settings->prunes);
    char message[DAEMON_MESSAGE_SIZE];

    if (digest == configuration->refused_document && clock_boot_ms() < configuration->document_retry_ms) {
        return false;
    }
    enum daemon_outcome outcome = daemon_change("apply", args, (struct vipd_options){0}, message);
    if (outcome == DAEMON_DONE) {
        say("applied the cluster document");
    } else if (outcome != DAEMON_UNAVAILABLE) {
        configuration->refused_document = digest;
        configuration->document_retry_ms = clock_boot_ms() + RETRY_MS;
        free(configuration->document_error);
        configuration->document_error = must_format("The value cluster is not applied: %s", message);
    }
    return outcome == DAEMON_DONE;
}

/* The Lease records the document, so that a new holder does not undo what an administrator has set since. */
static void update_document(struct configuration *configuration, const struct kube_settings *settings,
                            struct leadership *leadership)
{
    char founder[PUBLIC_KEY_SIZE];
    char applied[DOCUMENT_DIGEST_SIZE];
    char wanted[DOCUMENT_DIGEST_SIZE];

    leadership_read(leadership, leadership->founder, founder, sizeof founder);
    leadership_read(leadership, leadership->applied_document, applied, sizeof applied);
    if (applied[0] == '\0') {
        leadership_read(leadership, leadership->recorded_document, applied, sizeof applied);
    }
    uint64_t digest =
        fnv64_update(cluster_digest_text(founder), settings->document, strlen(settings->document));
    TEXT_PRINT(wanted, "%016" PRIx64 "%s", digest, settings->prunes ? "-prune" : KEEP_SUFFIX);
    if (!streq(wanted, applied)) {
        /* The same document is applied again only if it is known to have pruned nothing so far. */
        bool is_due = strncmp(wanted, applied, DIGEST_LEN) != 0 || streq(applied + DIGEST_LEN, KEEP_SUFFIX);

        if (is_due && settings->document[0] != '\0' && !apply_document(configuration, settings, digest)) {
            return;
        }
        leadership_write(leadership, leadership->applied_document, DOCUMENT_DIGEST_SIZE, wanted);
        leadership->is_renewal_due = true;
    }
    configuration->refused_document = 0;
}

bool configuration_update(struct configuration *configuration, const struct kube_settings *settings,
                          struct leadership *leadership, struct events *events)
{
    update_document(configuration, settings, leadership);
    if (!update_pools(configuration, settings)) {
        return false;
    }
    /* A Warning that cannot be posted is tried again in the next pass. */
    if (configuration->refused_document != 0) {
        const char *error = configuration->document_error;
        (void)events_post_warning(events, &settings->object, "InvalidCluster", cluster_digest_text(error),
                                  error);
    }
    for (size_t i = 0; i < configuration->pools.n_errors; i++) {
        const char *error = configuration->pools.errors[i].message;

        if (!events_post_warning(events, &settings->object, "InvalidPool", cluster_digest_text(error),
                                 error)) {
            break;
        }
    }
    return true;
}
