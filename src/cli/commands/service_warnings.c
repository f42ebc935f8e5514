/* Prints the warnings that follow a successful change of services. */

#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/commands/port_warnings.h"

#define FIRST_CHECK_TIMEOUT_MS 5000u /* time to wait for the first result of a new health check program */
#define WARNED_SERVICES_MAX 5
#define LIST_TIMEOUT_MS 5000u

/* Returns whether the daemon names a fault of the backend. A drained backend and a standby have none. */
static bool is_unusable(const struct vipd_value *backend)
{
    return !has_text(backend, "state", "draining") && !has_text(backend, "state", "standby") &&
           get_text_or(backend, "why", NULL) != NULL;
}

static const struct vipd_value *find_unusable_backend(const struct vipd_value *service)
{
    FOR_EACH(backend, vipd_get(service, "backends")) {
        if (is_unusable(backend)) {
            return backend;
        }
    }
    return NULL;
}

/* Prints one warning if backends of the service are unusable: it gives the reason for the first such backend,
 * and how many there are. The message begins with `prefix`. `service` may be NULL. */
static void warn_about_unusable_backends(const struct vipd_value *service, const char *prefix)
{
    const struct vipd_value *first = find_unusable_backend(service);
    uint32_t n_unusable = 0;
    char count[64] = "";
    char address[TEXT_SIZE];

    if (first == NULL) {
        return;
    }
    FOR_EACH(backend, vipd_get(service, "backends")) {
        n_unusable += is_unusable(backend);
    }
    if (n_unusable > 1) {
        TEXT_PRINT(count, " (%u of %u backends have a problem)", n_unusable,
                   vipd_count(vipd_get(service, "backends")));
    }
    fprintf(stderr, "vipctl: %sbackend %s: %s%s\n", prefix, text_backend(first, address),
            get_text(first, "why"), count);
}

/* Waits until the backends of a changed service have had their first health check. Returns the daemon's
 * reply, which the caller frees, or NULL after an error or a timeout. */
static struct vipd_reply *wait_for_first_health_check(struct cli *cli, const struct vipd_reply *change_reply)
{
    const struct vipd_options user_options = cli->options;
    const char *name = get_text(vipd_get(vipd_reply_result(change_reply), "service"), "name");
    uint64_t deadline_ms = now_ms() + FIRST_CHECK_TIMEOUT_MS;
    struct vipd_reply *settled_reply = NULL;

    cli->options = (struct vipd_options){.timeout_ms = FIRST_CHECK_TIMEOUT_MS};
    while (now_ms() < deadline_ms) {
        struct vipd_reply *reply = NULL;
        int err = cli_ask(
            cli, "wait", service_build_wait_args(name, NULL, "service.check", vipd_reply_index(change_reply)),
            &reply);
        if (err < 0 || vipd_reply_code(reply) != VIPD_DONE) {
            vipd_reply_free(reply);
            break;
        }
        if (get_bool(vipd_reply_result(reply), "settled")) {
            settled_reply = reply;
            break;
        }
        vipd_reply_free(reply);
    }
    cli->options = user_options;
    return settled_reply;
}

/* Suggests --sticky if the command has given a range to a service, or backends to a service with a range. */
static void suggest_sticky_for_range(struct cli *cli, const struct vipd_value *service)
{
    const char *ports = arguments_option(cli, "port");
    bool has_range =
        vipd_get(service, "port_ranges") != NULL || (ports != NULL && strchr(ports, '-') != NULL);
    uint32_t n_regular = 0;

    if (!has_range || has_option(cli, "sticky") || has_text(service, "sticky", "client")) {
        return;
    }
    if (ports == NULL && !has_option(cli, "to") && !has_option(cli, "add")) {
        return;
    }
    FOR_EACH(backend, vipd_get(service, "backends")) {
        if (!get_bool(backend, "backup")) {
            n_regular++;
        }
    }
    if (n_regular > 1) {
        fprintf(stderr, "vipctl: a client's connections to these ports may reach different backends; if they "
                        "belong together, as in FTP or RTP, set --sticky client\n");
    }
}

void service_warn_after_change(struct cli *cli, const struct vipd_reply *changed)
{
    fflush(cli->out);
    port_warn_of_service_list(cli);
    if (is_json(cli) || cli->options.dry_run) {
        return;
    }
    suggest_sticky_for_range(cli, vipd_get(vipd_reply_result(changed), "service"));
    if (cli->options.wait) {
        warn_about_unusable_backends(vipd_get(vipd_reply_result(changed), "service"), "");
    } else if (has_option(cli, "exec")) {
        /*
         * The health check's program may be missing on every node. To warn of that, vipctl waits for the
         * first result even without --wait.
         */
        AUTO_REPLY struct vipd_reply *reply = wait_for_first_health_check(cli, changed);
        warn_about_unusable_backends(vipd_get(result_of(reply), "service"), "");
    }
}

/* Returns whether the document has added or changed the service `name`, or any service if that is NULL. */
static bool has_changed_service(const struct vipd_value *changes, const char *name)
{
    FOR_EACH(row, changes) {
        if (has_text(row, "what", "service") && !has_text(row, "change", "delete") &&
            (name == NULL || has_text(row, "name", name))) {
            return true;
        }
    }
    return false;
}

/* Returns the reply, which the caller frees, or NULL. An error is not printed, because the change itself has
 * succeeded. */
static struct vipd_reply *request_service_list(struct cli *cli)
{
    const struct vipd_options user_options = cli->options;
    struct vipd_reply *reply = NULL;

    cli->options = (struct vipd_options){.timeout_ms = LIST_TIMEOUT_MS};
    (void)cli_ask(cli, "service.list", NULL, &reply);
    cli->options = user_options;
    return reply;
}

void service_warn_after_document(struct cli *cli, const struct vipd_value *changes)
{
    uint32_t n_affected = 0;

    if (!cli->options.wait || !has_changed_service(changes, NULL)) {
        return;
    }
    fflush(cli->out);
    AUTO_REPLY struct vipd_reply *reply = request_service_list(cli);
    FOR_EACH(service, vipd_get(result_of(reply), "rows")) {
        const char *name = get_text(service, "name");
        /* The wait has covered only the owners, so there may be no results for a disabled VIP. */
        bool has_owner = vipd_count(vipd_get(service, "unheld")) < vipd_count(vipd_get(service, "vips"));

        if (!has_owner || find_unusable_backend(service) == NULL || !has_changed_service(changes, name)) {
            continue;
        }
        n_affected++;
        if (n_affected <= WARNED_SERVICES_MAX) {
            warn_about_unusable_backends(service, FORMAT_TEMP("service %s: ", name));
        }
    }
    if (n_affected > WARNED_SERVICES_MAX) {
        fprintf(stderr, "vipctl: %u changed services have unusable backends; see vipctl service list\n",
                n_affected);
    }
}
