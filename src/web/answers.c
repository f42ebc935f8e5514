/* Happy path: a request needs an answer (answers_want()), its connection is suspended, the command thread runs the command, and the answer
 * resumes all connections that wait for it. If the daemon hangs, they all share one timeout. */

#include "base/base.h"
#include <malloc.h>

#include "vipd/client.h"
#include "web/answers.h"

#define KEPT_US 10000000u     /* an answer that nobody wants any more is forgotten after it */
#define HUNG_US 2000000u      /* a refusal after it: the daemon does not answer */
#define LARGE_BYTES 262144u   /* the memory of such answers is given back at once */

struct answer
{
    struct route route;
    struct MHD_Response *response; /* NULL: none yet */
    unsigned status;
    uint64_t begun_us, used_us;
    uint64_t wanted_us; /* since when; 0: it is not */
    int users;
    struct request *waiting;
    bool used, watched;
};

struct answers
{
    struct command_thread *commands;
    answers_watcher watcher;
    void *context;
    struct answer *at_work;
    uint64_t rest_us; /* the daemon is left alone until then: for as long as the last answer took */
    struct answer all[ANSWERS_MAX];
};

int answers_open(const char *socket, answers_watcher watcher, void *context, struct answers **ret)
{
    struct answers *answers = calloc(1, sizeof *answers);
    int r = answers == NULL ? -ENOMEM : command_thread_open(socket, &answers->commands);

    if (r < 0) {
        free(answers);
        return r;
    }
    answers->watcher = watcher;
    answers->context = context;
    *ret = answers;
    return 0;
}

int answers_fd(const struct answers *answers)
{
    return command_thread_fd(answers->commands);
}

static void forget(struct answer *answer)
{
    if (answer->response != NULL) {
        MHD_destroy_response(answer->response); /* who still receives it has a share of it */
    }
    *answer = (struct answer){ .used = false };
}

static struct answer *find(struct answers *answers, const struct route *route)
{
    struct answer *unused = NULL;

    FOR_FIRST(answer, answers->all, ANSWERS_MAX) {
        if (answer->used && route_equal(&answer->route, route)) {
            return answer;
        }
        if (answer->users == 0 && answer->wanted_us == 0 && answer != answers->at_work &&
            (unused == NULL || (unused->used && (!answer->used || answer->used_us < unused->used_us)))) {
            unused = answer;
        }
    }
    if (unused != NULL) {
        forget(unused);
        unused->route = *route;
        unused->used = true;
    }
    return unused;
}

bool answers_want(struct answers *answers, struct request *request, const struct route *route)
{
    struct answer *answer = find(answers, route);

    if (answer == NULL) {
        return false;
    }
    request->answer = answer;
    answer->users++;
    answer->used_us = command_now_us();
    if (answer->response == NULL || answer->begun_us < request->since_us) {
        answer->wanted_us = answer->wanted_us != 0 ? answer->wanted_us : answer->used_us;
        request->next = answer->waiting;
        answer->waiting = request;
        request->waits = true;
        MHD_suspend_connection(request->connection);
    }
    return true;
}

enum MHD_Result answers_queue(struct request *request)
{
    return request->answer->response == NULL ? MHD_NO
                                             : MHD_queue_response(request->connection, request->answer->status, request->answer->response);
}

void answers_leave(struct request *request)
{
    if (request->answer != NULL) {
        request->answer->users--;
        request->answer = NULL;
    }
}

void answers_watch(struct answers *answers, const struct route *route)
{
    struct answer *answer = find(answers, route);

    if (answer != NULL && answer != answers->at_work) {
        answer->watched = true;
        answer->used_us = command_now_us();
        answer->wanted_us = answer->wanted_us != 0 ? answer->wanted_us : answer->used_us;
    }
}

static unsigned status_of(const struct asked *asked, const struct route *route)
{
    if (streq(route->command, "health") && asked->code != 0) {
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    }
    if (!asked->refused) {
        return MHD_HTTP_OK;
    }
    switch (asked->code) {
    case VIPD_USAGE:
        return MHD_HTTP_BAD_REQUEST;
    case VIPD_NOT_FOUND:
        return MHD_HTTP_NOT_FOUND;
    case VIPD_UNSAFE:
    case VIPD_CONFLICT:
        return MHD_HTTP_CONFLICT;
    case VIPD_TIMEOUT:
        return MHD_HTTP_GATEWAY_TIMEOUT;
    default:
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    }
}

static struct MHD_Response *response_of(const struct asked *asked, const struct route *route)
{
    bool text = streq(route->options, ROUTE_TEXT);
    struct MHD_Response *response = MHD_create_response_from_buffer(asked->len, asked->text, MHD_RESPMEM_MUST_FREE);

    if (response == NULL) {
        free(asked->text);
        return NULL;
    }
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                                  text ? "text/plain; version=0.0.4; charset=utf-8" : "application/json");
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    (void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    return response;
}

/* Those that the answer is good for go on. */
static void resume(struct answer *answer, bool all)
{
    struct request **at = &answer->waiting;

    while (*at != NULL) {
        struct request *request = *at;
        if (all || request->since_us <= answer->begun_us) {
            *at = request->next;
            request->waits = false;
            MHD_resume_connection(request->connection);
        } else {
            at = &request->next;
        }
    }
    answer->wanted_us = answer->waiting != NULL ? answer->wanted_us : 0;
}

/* The refusal for those as well who wait for something else of a daemon that does not answer. */
static void share(struct answers *answers, const struct answer *refusal, const struct asked *asked)
{
    FOR_FIRST(answer, answers->all, ANSWERS_MAX) {
        char *text = answer != refusal && answer->waiting != NULL ? strndup(asked->text, asked->len) : NULL;
        struct asked copy = *asked;
        copy.text = text;
        struct MHD_Response *response = text == NULL ? NULL : response_of(&copy, &answer->route);
        if (response != NULL) {
            if (answer->response != NULL) {
                MHD_destroy_response(answer->response);
            }
            answer->response = response;
            answer->status = status_of(asked, &answer->route);
            answer->begun_us = 0;
            resume(answer, true);
        }
    }
}

void answers_take(struct answers *answers)
{
    struct answer *answer = answers->at_work;
    struct asked asked;

    if (answer == NULL || !command_thread_take(answers->commands, &asked)) {
        return;
    }
    answers->at_work = NULL;
    uint64_t took_us = asked.ended_us - asked.begun_us;
    answers->rest_us = asked.ended_us + took_us;
    if (answer->watched) {
        answers->watcher(answers->context, &asked);
    }
    answer->status = status_of(&asked, &answer->route);
    if (asked.refused && took_us >= HUNG_US && asked.text != NULL) {
        share(answers, answer, &asked);
        answers->rest_us = asked.ended_us;
    }
    if (answer->response != NULL) {
        MHD_destroy_response(answer->response);
    }
    answer->response = asked.text == NULL ? NULL : response_of(&asked, &answer->route);
    answer->begun_us = asked.begun_us;
    resume(answer, answer->response == NULL);
    if (asked.len >= LARGE_BYTES) {
        malloc_trim(0);
    }
}

static struct answer *next_wanted(struct answers *answers, uint64_t now_us)
{
    struct answer *next = NULL;

    FOR_FIRST(answer, answers->all, ANSWERS_MAX) {
        if (answer->wanted_us != 0 && (next == NULL || answer->wanted_us < next->wanted_us)) {
            next = answer;
        } else if (answer->used && answer->users == 0 && answer->wanted_us == 0 && answer->used_us + KEPT_US < now_us) {
            forget(answer);
        }
    }
    return next;
}

int answers_ask(struct answers *answers)
{
    uint64_t now_us = command_now_us();
    struct answer *next = answers->at_work != NULL ? NULL : next_wanted(answers, now_us);

    if (next == NULL) {
        return -1;
    }
    if (now_us < answers->rest_us) {
        return (int)((answers->rest_us - now_us) / 1000) + 1;
    }
    answers->at_work = next;
    command_thread_ask(answers->commands, &next->route);
    return -1;
}
