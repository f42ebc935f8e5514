/* Notifications: one message is sent, by a program of its own, and what came of it is kept, or told the leader. */

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "daemon/call.h"
#include "daemon/notices_parts.h"
#include "table/target.h"
#include "wire/control.h"

#define AGAIN_MS 5000u     /* after the first failure; twice that after the next, up to ... */
#define AGAIN_MAX_MS 600000u
#define REFUSED_TRIES 8    /* of a message that the other side refuses for good */
#define PATIENCE_MS 86400000 /* of one that cannot be delivered */
#define REPORT_BYTES 4096
#define SURVEY_MS 2u          /* to find out what must not fail as well; with too many VIPs for that, the message does not tell it */
#define EXIT_REFUSED 2        /* of that program: the other side will not take it, however often it is asked */
#define EXIT_PARTLY 3         /* ... some addresses have it, and the others wait */

/* ---------------------------------------------------------------- what came of it */

void notices_item(const struct receiver *receiver, enum delivery what, struct delivery_item *ret)
{
    memset(ret, 0, sizeof *ret);
    memcpy(ret->name, receiver->name, sizeof ret->name);
    ret->created = receiver->created;
    ret->what = what;
    ret->end = receiver->end;
}

static void failed(struct sending *s, const struct receiver *receiver, bool refused, const char *why)
{
    struct notices *n = s->notices;
    char quoted[LOG_QUOTED_SIZE];
    uint64_t wait = (uint64_t)AGAIN_MS << (s->tries < 8 ? s->tries : 8);
    s->failing_ms = s->tries == 0 ? daemon_now_ms() : s->failing_ms;
    s->tries++;
    s->next_ms = daemon_now_ms() + (wait < AGAIN_MAX_MS ? wait : AGAIN_MAX_MS);
    snprintf(s->why, sizeof s->why, "%s", why[0] ? why : "it did not say why");
    bool lost = (refused && s->tries >= REFUSED_TRIES) || daemon_now_ms() - s->failing_ms > PATIENCE_MS;
    log_write(lost ? LOG_NOTIFY_LOST : LOG_NOTIFY_FAILED, "notification=%s tries=%u why=\"%s\"", receiver->name, s->tries,
              log_quoted(s->why, quoted));
    if (lost) {
        uint32_t unheld = s->item.unheld;
        notices_item(receiver, DELIVERY_LOST, &s->item);
        s->item.unheld = unheld;
        memcpy(s->item.why, s->why, sizeof s->item.why);
    }
    n->next_ms = 0;
}

/* The leader of now says it, where that is another node. */
void notices_report(struct daemon *d, const struct delivery_item *item)
{
    struct value_arena arena;
    uint64_t leader = core_leader(d->core);
    if (!leader || leader == d->self) {
        return;
    }
    value_arena_init(&arena, REPORT_BYTES);
    struct value *args = value_map(&arena);
    value_put_string(&arena, args, "name", item->name);
    value_put_uint(&arena, args, "created", item->created);
    value_put_uint(&arena, args, "end", item->end);
    value_put_uint(&arena, args, "unheld", item->unheld);
    struct control_request request = {.op = "notify.report", .args = args};
    if (!value_failed(&arena)) {
        (void)requests_tell(d, leader, &request);
    }
    value_arena_close(&arena);
}

static struct receiver *receiver_of(const struct sending *s)
{
    const struct notices *n = s->notices;
    struct receiver *receiver = &n->d->table->receivers[s - n->sending];
    return receiver->name[0] && receiver->created == s->created ? receiver : NULL;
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
    s->child = NULL;
    if (!receiver || !receiver->end) {
        return;
    }
    if (result->end == CHILD_EXITED && result->code == 0) {
        uint32_t unheld = s->item.unheld;
        notices_item(receiver, DELIVERY_DONE, &s->item);
        s->item.unheld = unheld;
        s->tries = 0;
        s->left = 0;
        s->notices->next_ms = 0;
        char but[LOG_QUOTED_SIZE];
        log_write(LOG_NOTIFY, "notification=%s%s%s%s", receiver->name, result->output[0] ? " but=\"" : "", log_quoted(result->output, but),
                  result->output[0] ? "\"" : "");
        return;
    }
    char why[RECEIVER_WHY_SIZE];
    const char *output = result->output;
    if (result->end == CHILD_EXITED && result->code == EXIT_PARTLY && receiver->way == RECEIVER_MAIL) {
        s->left = left_of(s->left, &output);
    }
    if (result->end == CHILD_TIMED_OUT) {
        snprintf(why, sizeof why, "no end after %u s", SEND_MS / 1000);
    } else if (output[0] || result->end == CHILD_REFUSED) {
        snprintf(why, sizeof why, "%.150s", output);
    } else {
        snprintf(why, sizeof why, "%s %d", result->end == CHILD_EXITED ? "exit" : "ended by signal", result->code);
    }
    failed(s, receiver, receiver->way == RECEIVER_EXEC || (result->end == CHILD_EXITED && result->code == EXIT_REFUSED), why);
}

void notices_reported(struct daemon *d, uint64_t from, const struct control_request *request)
{
    const char *name = value_get_string(request->args, "name", "");
    int slot = table_receiver_by_name(d->table, name);
    const struct receiver *receiver = slot == SLOT_NONE ? NULL : &d->table->receivers[slot];
    if (!receiver || receiver->sender != from || receiver->created != value_get_uint(request->args, "created", 0) ||
        !receiver->end || receiver->end != value_get_uint(request->args, "end", 0)) {
        return;
    }
    struct sending *s = &d->notices->sending[slot];
    notices_item(receiver, DELIVERY_DONE, &s->item);
    uint64_t unheld = value_get_uint(request->args, "unheld", 0);
    s->item.unheld = unheld < VIPS_MAX ? (uint32_t)unheld : VIPS_MAX;
    d->notices->next_ms = 0;
}

/* ---------------------------------------------------------------- sending */

/* What vipd-notify reads: a line each, an empty one, and the message. */
static void put_order(const struct sending *s, const struct notice *notice, struct buffer *to)
{
    const struct notices *n = s->notices;
    const struct config_notify *config = &n->d->config->notify;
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
    const struct notices *n = s->notices;
    const struct receiver *receiver = notice->receiver;
    char path[PATH_MAX], words[5][NOTICE_TITLE_SIZE + 32];
    snprintf(words[0], sizeof words[0], "VIPD_NOTIFICATION=%s", receiver->name);
    snprintf(words[1], sizeof words[1], "VIPD_ID=%s", notice->id);
    snprintf(words[2], sizeof words[2], "VIPD_SEVERITY=%s", severity_text(notice->severity));
    snprintf(words[3], sizeof words[3], "VIPD_STATUS=%s", notice->over ? "resolved" : "firing");
    snprintf(words[4], sizeof words[4], "VIPD_TITLE=%s", notice->title);
    const char *const env[] = {"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8",
                               words[0], words[1], words[2], words[3], words[4], NULL};
    bool own = receiver->way == RECEIVER_EXEC;
    if (own) {
        if (!target_is_program(receiver->target)) { /* as for hooks: nothing outside hooks-dir, whatever the table has */
            return -EINVAL;
        }
        snprintf(path, sizeof path, "%.*s/%.31s", (int)(sizeof path - HOOK_PROGRAM_SIZE - 2), n->d->config->hooks_dir, receiver->target);
        notice_json(notice, false, input);
    } else {
        put_order(s, notice, input);
    }
    struct child_spec spec = {.path = own ? path : n->program, .trusted = own, .env = env, .input = input->bytes, .input_len = input->used,
                              .timeout_ms = SEND_MS};
    return child_start(&s->child, n->d->launcher, &spec, &OPS, s);
}

void notices_transmit(struct sending *s, const struct receiver *receiver)
{
    struct daemon *d = s->notices->d;
    struct api_view view = requests_view(d, false);
    time_ns until = view.now + SURVEY_MS * MS;
    while (!api_survey_step(&view, &d->requests->survey) && daemon_now() < until) {
    }
    struct notice *notice = notice_make(&view, receiver);
    struct buffer input = {.bytes = malloc(CHILD_INPUT_MAX), .size = CHILD_INPUT_MAX};
    int rv = notice && input.bytes ? start(s, notice, &input) : -ENOMEM;
    s->item = (struct delivery_item){.unheld = !notice ? 0 : notice->unheld > notice->missed ? notice->unheld : notice->missed};
    if (rv) {
        failed(s, receiver, false, rv == -EINVAL ? "this is not the name of a program in hooks-dir" : strerror(-rv));
    }
    if (input.bytes) {
        explicit_bzero(input.bytes, input.used);
    }
    free(input.bytes);
    free(notice);
}
