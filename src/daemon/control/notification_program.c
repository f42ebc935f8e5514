/* Notifications: one message is sent, by a program of its own, and what came of it is kept, or told the leader. */

#include "daemon/control/notification_program.h"

#define AGAIN_MS 5000u     /* after the first failure; twice that after the next, up to ... */
#define AGAIN_MAX_MS 600000u
#define REFUSED_TRIES 8    /* of a message that the other side refuses for good */
#define PATIENCE_MS 86400000 /* of one that cannot be delivered */
#define SURVEY_MS 2u          /* to find out what must not fail as well; with too many VIPs for that, the message does not tell it */
#define EXIT_REFUSED 2        /* of that program: the other side will not take it, however often it is asked */
#define EXIT_PARTLY 3         /* ... some addresses have it, and the others wait */

/* ---------------------------------------------------------------- what came of it */

void notices_item(struct sending *s, const struct receiver *receiver, enum delivery what)
{
    s->item = (struct delivery_item){.created = receiver->created, .what = what, .end = receiver->end, .unheld = s->item.unheld};
    TEXT_COPY(s->item.name, receiver->name);
    s->d->notices->next_ms = 0;
}

static void failed(struct sending *s, const struct receiver *receiver, bool refused, const char *why)
{
    uint64_t now = daemon_now_ms();

    s->failing_ms = s->tries == 0 ? now : s->failing_ms;
    s->next_ms = now + backoff_ms((struct backoff){.first_ms = AGAIN_MS, .most_ms = AGAIN_MAX_MS}, ++s->tries);
    TEXT_COPY(s->why, why[0] ? why : "it did not say why");
    bool lost = (refused && s->tries >= REFUSED_TRIES) || now - s->failing_ms > PATIENCE_MS;
    log_write(lost ? LOG_NOTIFY_LOST : LOG_NOTIFY_FAILED, "notification=%s tries=%u why=\"%s\"", receiver->name, s->tries, LOG_QUOTED(s->why));
    if (lost) {
        notices_item(s, receiver, DELIVERY_LOST);
        TEXT_COPY(s->item.why, s->why);
    }
}

/* The addresses that still wait, from what vipd-notify says of those that it was told; `output` goes on with the sentence. */
static uint64_t left_of(uint64_t told, const char **output)
{
    char *end;
    uint64_t later = strtoull(*output, &end, 16), left = 0;
    *output = end + (*end == ' ');
    for (int i = 0, at = 0; i < 64; i++) {
        if (!told || told >> i & 1) {
            left |= (later >> at++ & 1) << i;
        }
    }
    return left;
}

static void on_ended(void *ud, const struct child_result *result)
{
    struct sending *s = ud;
    const struct receiver *receiver = receiver_of(s);
    const char *output = result->output;
    int status = result->end == CHILD_EXITED ? result->code : -1;
    char why[RECEIVER_WHY_SIZE];

    s->child = NULL;
    if (!receiver->name[0] || receiver->created != s->created || !receiver->end) {
        return;
    }
    if (result->passed) {
        notices_item(s, receiver, DELIVERY_DONE);
        s->left = s->tries = 0;
        log_write(LOG_NOTIFY, output[0] ? "notification=%s but=\"%s\"" : "notification=%s%s", receiver->name, LOG_QUOTED(output));
        return;
    }
    if (status == EXIT_PARTLY && receiver->way == RECEIVER_MAIL) {
        s->left = left_of(s->left, &output);
    }
    if (result->end == CHILD_TIMED_OUT) {
        TEXT_PRINT(why, "no end after %u s", SEND_MS / 1000);
    } else {
        TEXT_PRINT(why, "%.150s", output[0] ? output : result->why);
    }
    failed(s, receiver, receiver->way == RECEIVER_EXEC || status == EXIT_REFUSED, why);
}

void notices_reported(struct daemon *d, uint64_t from, const struct control_request *request)
{
    int slot = table_receiver_by_name(d->table, value_get_string(request->args, "name", ""));
    const struct receiver *receiver = slot == SLOT_NONE ? NULL : &d->table->receivers[slot];

    if (receiver && receiver->sender == from && receiver->created == value_get_uint(request->args, "created", 0) && receiver->end &&
        receiver->end == value_get_uint(request->args, "end", 0)) {
        notices_item(&d->notices->sending[slot], receiver, DELIVERY_DONE);
        d->notices->sending[slot].item.unheld = (uint32_t)MIN(value_get_uint(request->args, "unheld", 0), VIPS_MAX);
    }
}

/* ---------------------------------------------------------------- sending */

/* What vipd-notify reads: a line each, an empty one, and the message. */
static void put_order(const struct sending *s, const struct notice *notice, struct buffer *to)
{
    const struct config_notify *config = &s->d->config->notify;
    const struct receiver *receiver = notice->receiver;
    const char *at = receiver->target;
    if (config->credentials[0]) {
        buffer_print(to, "credentials %s\n", config->credentials);
    }
    if (config->ca[0]) {
        buffer_print(to, "ca %s\n", config->ca);
    }
    if (receiver->way == RECEIVER_MAIL) {
        buffer_print(to, "url %s\nfrom %s\n", config->relay, config->from[0] ? config->from : "vipd@");
        for (int i = 0; *at; i++) {
            size_t len = strcspn(at, ",");
            if (!s->left || (i < 64 && s->left >> i & 1)) {
                buffer_print(to, "to %.*s\n", (int)len, at);
            }
            at += len + (at[len] == ',');
        }
        buffer_print(to, "\n");
        notice_mail(notice, to);
        return;
    }
    /* the base address of an Alertmanager by its own port is good enough */
    size_t len = strlen(at);
    bool bare = len > 5 && (!strcmp(at + len - 5, ":9093") || !strcmp(at + len - 6, ":9093/"));
    bool alerts = bare || (len > 14 && !strcmp(at + len - 14, "/api/v2/alerts"));
    if (config->proxy[0]) {
        buffer_print(to, "proxy %s\n", config->proxy);
    }
    buffer_print(to, "url %s%s\n\n", at, !bare ? "" : at[len - 1] == '/' ? "api/v2/alerts" : "/api/v2/alerts");
    notice_json(notice, alerts, to);
}

static int start(struct sending *s, const struct notice *notice, struct buffer *input)
{
    static const struct child_ops OPS = {.ended = on_ended};
    const struct receiver *receiver = notice->receiver;
    char path[PATH_MAX], words[5][NOTICE_TITLE_SIZE + 32];
    const char *const env[] = {words[0], words[1], words[2], words[3], words[4], NULL};
    bool own = receiver->way == RECEIVER_EXEC;

    TEXT_PRINT(words[0], "VIPD_NOTIFICATION=%s", receiver->name);
    TEXT_PRINT(words[1], "VIPD_ID=%s", notice->id);
    TEXT_PRINT(words[2], "VIPD_SEVERITY=%s", severity_text(notice->severity));
    TEXT_PRINT(words[3], "VIPD_STATUS=%s", notice->over ? "resolved" : "firing");
    TEXT_PRINT(words[4], "VIPD_TITLE=%s", notice->title);
    if (own) {
        notice_json(notice, false, input);
    } else {
        put_order(s, notice, input);
    }
    const struct child_spec spec = {
        .program = {.path = own ? path : s->d->notices->program, .trusted = own, .env = env}, .input = input->bytes, .input_len = input->used, .timeout_ms = SEND_MS};
    return own && !hooks_path(s->d, receiver->target, path) ? -EINVAL : child_start(&s->child, s->d->launcher, &spec, &OPS, s);
}

void notices_transmit(struct sending *s, const struct receiver *receiver)
{
    struct daemon *d = s->d;
    struct api_view view = requests_view(d, false);
    time_ns until = view.now + SURVEY_MS * MS;
    while (!api_survey_step(&view, &d->requests->survey) && daemon_now() < until) {
    }
    struct notice *notice = notice_make(&view, receiver);
    struct buffer input = {.bytes = malloc(CHILD_INPUT_MAX), .size = CHILD_INPUT_MAX};
    int rv = notice && input.bytes ? start(s, notice, &input) : -ENOMEM;
    s->item = (struct delivery_item){.unheld = !notice ? 0 : MAX(notice->unheld, notice->missed)};
    if (rv) {
        failed(s, receiver, false, rv == -EINVAL ? HOOKS_NO_PROGRAM : strerror(-rv));
    }
    if (input.bytes) {
        explicit_bzero(input.bytes, input.used);
    }
    free(input.bytes);
    free(notice);
}
