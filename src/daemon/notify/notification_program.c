#include "daemon/notify/notification_program.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "daemon/programs/hooks.h"

#define ALERTMANAGER_PORT ":9093"
#define ALERTMANAGER_PATH "/api/v2/alerts"
#define ADDRESSES_TRACKED_MAX 64
#define N_VARIABLES 5
#define VARIABLE_SIZE (NOTICE_TITLE_SIZE + 32)

static bool is_address_pending(uint64_t pending_addresses, int position)
{
    return pending_addresses == 0 ||
           (position < ADDRESSES_TRACKED_MAX && has_bit(pending_addresses, position));
}

uint64_t notification_program_parse_pending(uint64_t pending_addresses, const char **output)
{
    char *end;
    uint64_t failed =
        strtoull(*output, &end, 16); /* Bit N stands for the Nth address passed to the program. */
    uint64_t still_pending = 0;
    int n_given = 0;

    *output = *end == ' ' ? end + 1 : end;
    for (int position = 0; position < ADDRESSES_TRACKED_MAX; position++) {
        if (!is_address_pending(pending_addresses, position)) {
            continue;
        }
        if (has_bit(failed, n_given)) {
            still_pending |= UINT64_C(1) << position;
        }
        n_given++;
    }
    return still_pending;
}

/* ---------------------------------------------------------------- The input of vipd-notify
 *
 * It consists of lines with a word and a value, an empty line, and the message. */

static void write_common_headers(const struct config_notify *config, struct buffer *input)
{
    if (config->credentials[0] != '\0') {
        buffer_print(input, "credentials %s\n", config->credentials);
    }
    if (config->ca[0] != '\0') {
        buffer_print(input, "ca %s\n", config->ca);
    }
}

static void write_mail_headers(const struct config_notify *config, const struct notification_job *job,
                               struct buffer *input)
{
    const char *address = job->notice->receiver->target;

    write_common_headers(config, input);
    buffer_print(input, "url %s\nfrom %s\n", config->relay, config->from[0] != '\0' ? config->from : "vipd@");
    for (int position = 0; *address != '\0'; position++) {
        size_t len = strcspn(address, ",");
        if (is_address_pending(job->pending_addresses, position)) {
            buffer_print(input, "to %.*s\n", (int)len, address);
        }
        address += len;
        if (*address == ',') {
            address++;
        }
    }
    buffer_print(input, "\n");
}

static bool ends_with(const char *string, const char *suffix)
{
    size_t len = strlen(string);
    size_t suffix_len = strlen(suffix);

    return len > suffix_len && streq(string + len - suffix_len, suffix);
}

/* Returns what the URL of an Alertmanager lacks of the path of its API, or nullptr for any other URL. */
static const char *complete_alertmanager_url(const char *url)
{
    if (ends_with(url, ALERTMANAGER_PORT)) {
        return ALERTMANAGER_PATH;
    }
    if (ends_with(url, ALERTMANAGER_PORT "/")) {
        return &ALERTMANAGER_PATH[1];
    }
    return ends_with(url, ALERTMANAGER_PATH) ? "" : nullptr;
}

bool notification_program_is_for_alertmanager(const struct receiver *receiver)
{
    return receiver->way == RECEIVER_WEBHOOK && complete_alertmanager_url(receiver->target) != nullptr;
}

static void write_webhook_headers(const struct config_notify *config, const char *url, struct buffer *input)
{
    const char *path = complete_alertmanager_url(url);

    write_common_headers(config, input);
    if (config->proxy[0] != '\0') {
        buffer_print(input, "proxy %s\n", config->proxy);
    }
    buffer_print(input, "url %s%s\n\n", url, path != nullptr ? path : "");
}

/* ---------------------------------------------------------------- Starting the notification program */

/* Writes the standard input of the notification program into `input`, and starts the program. */
static int start_program_with_input(const struct context *context, const struct notification_job *job,
                                    struct buffer *input, const struct child_ops *ops, void *ud,
                                    struct child **ret)
{
    const struct notice *notice = job->notice;
    char variables[N_VARIABLES][VARIABLE_SIZE];
    const char *const env[N_VARIABLES + 1] = {variables[0], variables[1], variables[2], variables[3],
                                              variables[4]};
    struct child_spec spec = {.program = {.path = job->notify_path, .env = env},
                              .timeout_ms = NOTIFICATION_TIMEOUT_MS};
    char user_program[PATH_MAX];

    TEXT_PRINT(variables[0], "VIPD_NOTIFICATION=%s", notice->receiver->name);
    TEXT_PRINT(variables[1], "VIPD_ID=%s", notice->id);
    TEXT_PRINT(variables[2], "VIPD_SEVERITY=%s", severity_text(notice->severity));
    TEXT_PRINT(variables[3], "VIPD_STATUS=%s", notice->over ? "resolved" : "firing");
    TEXT_PRINT(variables[4], "VIPD_TITLE=%s", notice->title);

    switch (notice->receiver->way) {
    case RECEIVER_MAIL:
        write_mail_headers(&context->config->notify, job, input);
        break;
    case RECEIVER_WEBHOOK:
        write_webhook_headers(&context->config->notify, notice->receiver->target, input);
        break;
    case RECEIVER_EXEC:
        if (!hooks_make_path(context->config, notice->receiver->target, user_program)) {
            return -EINVAL;
        }
        spec.program.path = user_program;
        spec.program.trusted = true;
        break;
    }
    if (notice->receiver->way == RECEIVER_MAIL) {
        notice_write_mail(notice, input);
    } else {
        notice_write_json(notice, notification_program_is_for_alertmanager(notice->receiver), input);
    }
    spec.input = input->bytes;
    spec.input_len = input->used;
    return child_start(ret, context->launcher, &spec, ops, ud);
}

int notification_program_start(const struct context *context, const struct notification_job *job,
                               const struct child_ops *ops, void *ud, struct child **ret)
{
    struct buffer input = {.bytes = malloc(CHILD_INPUT_MAX), .size = CHILD_INPUT_MAX};

    if (!input.bytes) {
        return -ENOMEM;
    }
    int err = start_program_with_input(context, job, &input, ops, ud, ret);
    explicit_bzero(input.bytes, input.used); /* The URL of a webhook is a secret. */
    free(input.bytes);
    return err;
}
