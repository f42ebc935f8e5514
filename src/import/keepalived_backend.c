/* keepalived checks each real server in ways of its own; a service has one check for all its backends. Where vipd has none that asks the same, a program
 * does, and tells the backends apart by $VIPD_BACKEND. */

#include "import/keepalived_service.h"

#define DELAY_LOOP_MS 60000     /* keepalived's default between two checks */
#define CONNECT_TIMEOUT_MS 5000 /* its default for an answer */
#define RETRIES_MAX 99

/* What is said in the block, or in those around it. */
static const struct statement *inherited(const struct statement *block, const char *keyword)
{
    const struct statement *found = NULL;

    for (; block->parent != NULL && found == NULL; block = block->parent) {
        found = statement_last(block, keyword);
    }
    return found;
}

/* ------------------------------------------------------------------ one backend */

/* Lines for a shell, which end it with 1 where a page is not as it should be. */
static const char *page_lines(struct import *import, const struct statement *checker)
{
    struct arena *arena = &import->arena;
    struct text lines = {.arena = arena};
    const char *port = statement_value(checker, "connect_port"), *scheme = streq(checker->words[0], "SSL_GET") ? "https" : "http";
    const char *at = port[0] == '\0' ? "$VIPD_BACKEND" : arena_print(arena, "${VIPD_BACKEND%%:*}:%u", (unsigned)strtoul(port, NULL, 10));

    FOR_STATEMENTS(url, checker, "url")
    {
        const char *host = statement_word(inherited(url, "virtualhost"), 1), *digest = statement_value(url, "digest");

        text_print(&lines, "curl -fgks %s%s\"%s://%s\"%s", host[0] != '\0' ? "-H " : "", host[0] != '\0' ? arena_print(arena, "%s ", shell_word(arena, arena_print(arena, "Host: %s", host))) : "",
                   scheme, at, shell_word(arena, statement_value(url, "path")));
        text_print(&lines, digest[0] != '\0' ? " | md5sum | grep -q ^%s || exit 1\n" : " >/dev/null || exit 1\n", shell_word(arena, digest));
    }
    return text_get(&lines);
}

static void read_times(struct import *import, const struct statement *checker, struct look *look)
{
    const char *kind = checker->words[0];
    bool is_program = streq(kind, "MISC_CHECK");
    const struct statement *retry = inherited(checker, "retry") != NULL ? inherited(checker, "retry") : inherited(checker, "nb_get_retry");
    uint32_t loop_ms = value_seconds(import, inherited(checker, "delay_loop"), DELAY_LOOP_MS);
    uint32_t again_ms = value_seconds(import, inherited(checker, "delay_before_retry"), strstr(kind, "_GET") != NULL ? 3000 : 1000);
    uint32_t timeout_ms = value_seconds(import, inherited(checker, is_program ? "misc_timeout" : "connect_timeout"), is_program ? loop_ms : CONNECT_TIMEOUT_MS);
    unsigned retries = retry != NULL ? value_number(import, retry, 1, 0, RETRIES_MAX, !is_program) : !is_program;

    look->timeout_ms = timeout_ms < loop_ms && timeout_ms > 0 ? timeout_ms : loop_ms;
    /* keepalived looks again sooner after a failure. Evenly spaced, as many looks take as long. */
    look->every_ms = (uint32_t)((loop_ms + (uint64_t)retries * again_ms) / (1 + retries));
    look->every_ms = look->every_ms > 1000 ? look->every_ms - look->every_ms % 50 : look->every_ms;
    look->every_ms = MAX(look->every_ms, look->timeout_ms);
    look->fall = 1 + retries;
}

struct look look_read(struct import *import, const struct statement *real, bool is_udp)
{
    struct look look = {.checker = NULL};

    FOR_LINES(at, real)
    {
        if (!text_lists("TCP_CHECK HTTP_GET SSL_GET MISC_CHECK", at->words[0])) {
            continue;
        }
        if (look.checker != NULL) {
            NOTE_STATEMENT(import, IMPORT_LOST, at, "a backend has one check, that of line %d: a program (`exec`) can test several things", look.checker->at.line);
            break;
        }
        look.checker = at;
    }
    if (look.checker == NULL) {
        return look;
    }
    const struct statement *url = statement_find(look.checker, "url", NULL), *misc = statement_last(look.checker, "misc_path");
    bool is_simple = url != NULL && statement_find(look.checker, "url", url) == NULL && inherited(url, "virtualhost") == NULL && statement_last(url, "digest") == NULL;
    const char *port = statement_value(look.checker, "connect_port");

    read_times(import, look.checker, &look);
    look.port = !streq(port, statement_word(real, 2)) ? (unsigned)strtoul(port, NULL, 10) & 0xffff : 0;
    look.kind = is_udp ? "tcp" : NULL;
    if (url != NULL) {
        look.kind = is_simple && streq(look.checker->words[0], "HTTP_GET") ? "http" : "exec";
        look.target = statement_value(url, "path");
        look.lines = page_lines(import, look.checker);
    } else if (misc != NULL) {
        look.kind = "exec";
        look.lines = IMPORT_PRINT(import, "%s%s\n", value_command(import, misc), statement_last(look.checker, "misc_dynamic") != NULL ? "; [ $? -ne 1 ]" : ""); /* others are weights */
    }
    return look;
}

void look_judge(struct import *import, const struct look *look)
{
    const struct statement *url = look->checker != NULL ? statement_find(look->checker, "url", NULL) : NULL, *status = url != NULL ? statement_last(url, "status_code") : NULL;

    if (url != NULL) {
        note(import, IMPORT_LOST, status != NULL ? status->at : url->at, "status_code",
             "the check passes with any status of 2xx and 3xx, redirects too; keepalived takes those that the file names, or 2xx alone. A program (`exec`) can be stricter");
    }
}

/* ------------------------------------------------------------------ all of them */

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : streq(a, b);
}

/* The lines of the backends' programs, by $VIPD_BACKEND where they differ. */
static const char *program(struct import *import, const struct look *looks, const struct draft_service *service, bool differ)
{
    struct text cases = {.arena = &import->arena};

    text_print(&cases, "case $VIPD_BACKEND in\n");
    for (size_t i = 0; i < service->n_backends; i++) {
        struct endpoint at = {.addr = service->backends[i].addr, .port = (uint16_t)service->backends[i].port};
        char text[ENDPOINT_TEXT_MAX];

        endpoint_format(&at, text);
        text_print(&cases, "'%.*s'*) %s;;\n", (int)(strrchr(text, ':') - text) + 1, text, looks[i].lines != NULL ? looks[i].lines : "true\n");
    }
    return differ ? IMPORT_PRINT(import, "%sesac\n", text_get(&cases)) : looks[0].lines;
}

void service_check(struct import *import, const struct statement *const *reals, struct draft_service *service)
{
    struct look *looks = arena_take(&import->arena, service->n_backends * sizeof *looks), *first = NULL;
    bool differ = false, has_lines = true;

    for (size_t i = 0; i < service->n_backends; i++) {
        looks[i] = look_read(import, reals[i], service->is_udp);
        first = first == NULL && looks[i].checker != NULL ? &looks[i] : first;
    }
    for (size_t i = 0; i < service->n_backends && first != NULL; i++) {
        struct look *look = &looks[i];

        if (look->checker == NULL) {
            note(import, IMPORT_NOTE, reals[i]->at, "real_server", "keepalived does not look whether it answers; here it has the check of the others");
            *look = *first;
        }
        differ |= !same_text(look->kind, first->kind) || !same_text(look->target, first->target) || !same_text(look->lines, first->lines) || look->port != first->port;
        has_lines &= look->lines != NULL;
        if (look->every_ms != first->every_ms || look->timeout_ms != first->timeout_ms || look->fall != first->fall) {
            NOTE_STATEMENT(import, IMPORT_LOST, look->checker, "a service has the same times for all its backends: those of line %d", first->checker->at.line);
        }
    }
    if (first == NULL) {
        return;
    }
    look_judge(import, first);
    service->check = differ && has_lines ? "exec" : first->kind;
    service->check_target = first->target;
    service->check_port = first->port;
    service->every_ms = first->every_ms;
    service->timeout_ms = first->timeout_ms;
    service->fall = first->fall;
    if (differ && !has_lines) {
        NOTE_STATEMENT(import, IMPORT_LOST, first->checker, "a service has one check for all its backends, which is this one: a program (`exec`) can tell them apart by $VIPD_BACKEND");
    }
    if (same_text(service->check, "exec")) {
        service->check_port = 0;
        service->every_ms = service->every_ms > target_least_ms(CHECK_EXEC) ? service->every_ms : target_least_ms(CHECK_EXEC);
        service->check_target = draft_program(import, "checks.d", service->name,
                                              IMPORT_PRINT(import, "#!/bin/sh\n# %s:%d: VIPD_BACKEND is the server that is asked for\n%s", first->checker->at.file, first->checker->at.line,
                                                          program(import, looks, service, differ)));
        NOTE_STATEMENT(import, IMPORT_NOTE, first->checker,
             "runs as the program %s of each node's checks-dir, as the user vipd, once for each backend, which is in $VIPD_BACKEND; it may need curl there. --nodes DIR writes it", service->check_target);
    }
}
