/*
 * Converts the checkers of keepalived's real servers (blocks such as TCP_CHECK) to the health check of a
 * vipd service.
 *
 * In keepalived each real server has its own checker, but a service has one check for all its backends. If
 * none of vipd's built-in checks is equivalent, a shell script is generated, which reads the backend to test
 * from $VIPD_BACKEND.
 */

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "import/keepalived/keepalived_service.h"

/* These are keepalived's defaults for delay_loop, connect_timeout and delay_before_retry. */
#define DELAY_LOOP_DEFAULT_MS 60000
#define CONNECT_TIMEOUT_DEFAULT_MS 5000
#define RETRY_DELAY_DEFAULT_MS 1000
#define HTTP_RETRY_DELAY_DEFAULT_MS 3000

/* These are keepalived's defaults for `retry` and `name` of a DNS_CHECK. */
#define DNS_RETRIES_DEFAULT 3
#define DNS_NAME_DEFAULT "."

#define REGEX_SPECIAL_CHARS "\\^$.[|()?*+{"
#define RETRIES_MAX 99
#define INTERVAL_STEP_MS 50 /* An interval of more than a second is rounded down to a multiple of this. */

/* Looks up a keyword in a block, and then in the blocks that enclose it. Returns the statement, or NULL. */
static const struct ka_statement *find_inherited_statement(const struct ka_statement *block,
                                                           const char *keyword)
{
    for (; block->parent != NULL; block = block->parent) {
        const struct ka_statement *found = statement_find_last(block, keyword);

        if (found != NULL) {
            return found;
        }
    }
    return NULL;
}

/* ------------------------------------------------------------------ the check of one backend */

/* Returns the only text that a regular expression matches, or NULL if it may match several. */
static const char *convert_regex_to_text(struct import *import, const char *regex)
{
    struct text text = {.arena = &import->arena};

    for (const char *c = regex; *c != '\0'; c++) {
        if (*c == '\\' && ispunct((unsigned char)c[1])) {
            c++;
        } else if (strchr(REGEX_SPECIAL_CHARS, *c) != NULL) {
            return NULL;
        }
        text_append_format(&text, "%c", *c);
    }
    return text_get_string(&text);
}

/* Returns the value of `expect` that is equivalent to the regex of a URL, or NULL if there is none. */
static const char *find_expected_text(struct import *import, const struct ka_statement *url)
{
    const struct ka_statement *regex = statement_find_last(url, "regex");

    if (regex == NULL) {
        return NULL;
    }
    FOR_LINES(line, url) {
        if (word_list_contains("regex_no_match regex_options regex_min_offset regex_max_offset",
                               line->words[0])) {
            return NULL;
        }
    }
    const char *text = convert_regex_to_text(import, statement_unescape_value(import, regex));
    if (text == NULL || !check_is_valid_text(text)) {
        return NULL;
    }
    bool clears_option = text[0] == '\0' || streq(text, "none");
    return clears_option ? NULL : text;
}

static void report_lost_regexes(struct import *import, const struct ka_statement *checker)
{
    FOR_STATEMENTS(url, checker, "url") {
        const struct ka_statement *regex = statement_find_last(url, "regex");

        if (regex != NULL && find_expected_text(import, url) == NULL) {
            NOTE_STATEMENT(import, IMPORT_LOST, regex,
                           "only a plain text without options is converted. Set `expect` of the check to a "
                           "text that the page must contain, or use an `exec` check");
        }
    }
}

/* Returns a command that prints the page of a URL. `endpoint` may contain variables of the shell. */
static const char *format_curl_command(struct import *import, const struct ka_statement *url,
                                       const char *scheme, const char *endpoint)
{
    struct arena *arena = &import->arena;
    const char *host = statement_get_word(find_inherited_statement(url, "virtualhost"), 1);
    const char *header = "";

    if (host[0] != '\0') {
        header =
            IMPORT_PRINT(import, "-H %s ", shell_quote_word(arena, IMPORT_PRINT(import, "Host: %s", host)));
    }
    return IMPORT_PRINT(import, "curl -fgks %s\"%s://%s\"%s", header, scheme, endpoint,
                        shell_quote_word(arena, statement_get_value(url, "path")));
}

/* Returns shell lines that fetch each URL of an HTTP_GET or SSL_GET checker, and exit with 1 on a failure. */
static const char *format_curl_commands(struct import *import, const struct ka_statement *checker)
{
    struct arena *arena = &import->arena;
    struct text lines = {.arena = arena};
    const struct ka_statement *real_server = checker->parent;
    const char *port = statement_get_value(checker, "connect_port");
    const char *scheme = streq(checker->words[0], "SSL_GET") ? "https" : "http";
    const char *endpoint = "$VIPD_BACKEND";

    if (port[0] == '\0' && streq(statement_get_word(real_server->parent, 2), "0")) {
        port = statement_get_word(real_server, 2); /* The backends of a service for all ports have no port. */
    }
    if (port[0] != '\0') {
        endpoint = IMPORT_PRINT(import, "${VIPD_BACKEND%%:*}:%u", (unsigned)strtoul(port, NULL, 10));
    }
    FOR_STATEMENTS(url, checker, "url") {
        const char *curl = format_curl_command(import, url, scheme, endpoint);
        const char *expected = find_expected_text(import, url);
        const char *digest = statement_get_value(url, "digest");

        if (digest[0] != '\0') {
            text_append_format(&lines, "%s | md5sum | grep -q ^%s || exit 1\n", curl,
                               shell_quote_word(arena, digest));
        }
        if (expected != NULL) {
            text_append_format(&lines, "%s | grep -qF -e %s || exit 1\n", curl,
                               shell_quote_word(arena, expected));
        }
        if (digest[0] == '\0' && expected == NULL) {
            text_append_format(&lines, "%s >/dev/null || exit 1\n", curl);
        }
    }
    return text_get_string(&lines);
}

/* Returns the delay_before_retry of a checker that does not set it. */
static uint32_t get_default_retry_delay_ms(const struct ka_statement *checker, uint32_t loop_ms)
{
    if (streq(checker->words[0], "DNS_CHECK")) {
        return loop_ms;
    }
    if (word_list_contains("HTTP_GET SSL_GET", checker->words[0])) {
        return HTTP_RETRY_DELAY_DEFAULT_MS;
    }
    return RETRY_DELAY_DEFAULT_MS;
}

/* Returns the `retry` of a checker that does not set it. */
static unsigned get_default_retries(const struct ka_statement *checker)
{
    if (streq(checker->words[0], "DNS_CHECK")) {
        return DNS_RETRIES_DEFAULT;
    }
    return streq(checker->words[0], "MISC_CHECK") ? 0 : 1;
}

/*
 * Sets the interval, the timeout and `fall` (the number of failures that mark a backend as down) of a
 * backend's check, from the delays, timeout and retries of its keepalived checker.
 */
static void read_checker_intervals(struct import *import, struct ka_backend_check *check)
{
    const struct ka_statement *checker = check->checker;
    const struct ka_statement *retry = find_inherited_statement(checker, "retry");
    bool is_misc = streq(checker->words[0], "MISC_CHECK");

    if (retry == NULL) {
        retry = find_inherited_statement(checker, "nb_get_retry");
    }
    uint32_t loop_ms = statement_parse_duration_ms(import, find_inherited_statement(checker, "delay_loop"),
                                                   DELAY_LOOP_DEFAULT_MS);
    uint32_t retry_delay_ms =
        statement_parse_duration_ms(import, find_inherited_statement(checker, "delay_before_retry"),
                                    get_default_retry_delay_ms(checker, loop_ms));
    const struct ka_statement *timeout =
        find_inherited_statement(checker, is_misc ? "misc_timeout" : "connect_timeout");
    uint32_t timeout_ms =
        statement_parse_duration_ms(import, timeout, is_misc ? loop_ms : CONNECT_TIMEOUT_DEFAULT_MS);
    unsigned retries = statement_parse_number(import, retry, 0, RETRIES_MAX, get_default_retries(checker));

    check->timeout_ms = timeout_ms > 0 ? timeout_ms : loop_ms;
    check->fall = 1 + retries;
    check->loop_ms = loop_ms;

    /*
     * After a failure keepalived retries at a shorter interval, whereas vipd has only one interval. That is
     * set to the average of keepalived's normal interval and its retry delays, so that vipd takes as long as
     * keepalived to detect a dead backend.
     */
    check->every_ms = (uint32_t)((loop_ms + (uint64_t)retries * retry_delay_ms) / check->fall);
    if (check->every_ms > 1000) {
        check->every_ms -= check->every_ms % INTERVAL_STEP_MS;
    }
    if (check->timeout_ms <= check->every_ms) {
        return;
    }
    check->fall = check_rescale_rise_or_fall(check->fall, check->every_ms, check->timeout_ms);
    check->every_ms = check->timeout_ms;
    check->is_slowed_by_timeout = true;
}

/*
 * Returns the first supported checker of a real_server, or NULL. If there is a second checker, a note
 * reports it to the user.
 */
static const struct ka_statement *find_first_checker(struct import *import,
                                                     const struct ka_statement *real_server)
{
    const struct ka_statement *first = NULL;

    FOR_LINES(line, real_server) {
        if (!word_list_contains("TCP_CHECK HTTP_GET SSL_GET DNS_CHECK MISC_CHECK", line->words[0])) {
            continue;
        }
        if (first != NULL) {
            NOTE_STATEMENT(import, IMPORT_LOST, line,
                           "a backend can have only one check, so the import uses the check on line %d. To "
                           "test several things, use an `exec` check with your own program",
                           first->at.line);
            break;
        }
        first = line;
    }
    return first;
}

/* Sets the kind of a check whose first URL is `url`, and its options if a built-in check can replace it. */
static void choose_url_check(struct import *import, struct ka_backend_check *check,
                             const struct ka_statement *url)
{
    const struct ka_statement *checker = check->checker;
    const char *host = statement_get_word(find_inherited_statement(url, "virtualhost"), 1);
    bool is_https = streq(checker->words[0], "SSL_GET");

    check->kind = "exec";
    if (!is_https && !streq(checker->words[0], "HTTP_GET")) {
        return;
    }
    if (statement_find(checker, "url", url) != NULL || statement_find_last(url, "digest") != NULL) {
        return;
    }
    if (host[0] != '\0' && !check_is_valid_host(host)) {
        return;
    }
    check->kind = is_https ? "https" : "http";
    check->host = host[0] != '\0' ? host : NULL;
    check->expect = find_expected_text(import, url);
}

/* Sets the kind and the name of a DNS_CHECK. Without a valid name, the service keeps the default check. */
static void read_dns_checker(struct import *import, struct ka_backend_check *check)
{
    const struct ka_statement *name = statement_find_last(check->checker, "name");
    const char *text = name != NULL ? statement_get_word(name, 1) : DNS_NAME_DEFAULT;
    bool is_valid = strlen(text) <= CHECK_TARGET_MAX_LEN && target_is_dns_name(text, strlen(text));

    if (name != NULL && !is_valid) {
        NOTE_STATEMENT(import, IMPORT_LOST, name,
                       "a check cannot ask for this name, so the service uses the default check. Set `dns` "
                       "in the service's `check` to a domain name");
        return;
    }
    check->kind = "dns";
    check->target = text;
}

struct ka_backend_check backend_check_read(struct import *import, const struct ka_statement *real_server,
                                           bool is_udp)
{
    const struct ka_statement *checker = find_first_checker(import, real_server);
    struct ka_backend_check check = {.checker = checker};

    if (checker == NULL) {
        return check;
    }
    const struct ka_statement *url = statement_find(checker, "url", NULL);
    const struct ka_statement *misc_path = statement_find_last(checker, "misc_path");
    const char *port = statement_get_value(checker, "connect_port");

    read_checker_intervals(import, &check);
    if (!streq(port, statement_get_word(real_server, 2))) {
        check.port = (uint16_t)strtoul(port, NULL, 10);
    }
    if (streq(checker->words[0], "DNS_CHECK")) {
        read_dns_checker(import, &check);
    } else if (url != NULL) {
        choose_url_check(import, &check, url);
        report_lost_regexes(import, checker);
        check.target = statement_get_value(url, "path");
        check.script = format_curl_commands(import, checker);
    } else if (misc_path != NULL) {
        /* With misc_dynamic only the exit status 1 is a failure; a higher status sets the server's weight. */
        bool is_dynamic = statement_find_last(checker, "misc_dynamic") != NULL;

        check.kind = "exec";
        check.script = IMPORT_PRINT(import, "%s%s\n", statement_parse_command(import, misc_path),
                                    is_dynamic ? "; [ $? -ne 1 ]" : "");
        script_warn_of_hidden_path(import, check.script, misc_path->at, "misc_path");
    } else if (is_udp) {
        check.kind = "tcp";
    }
    return check;
}

static void report_changed_interval(struct import *import, const struct ka_backend_check *check)
{
    if (check->is_slowed_by_timeout) {
        NOTE_STATEMENT(
            import, IMPORT_WARNING, check->checker,
            "a check has one interval for delay_loop and for the retries, which cannot be shorter than its "
            "timeout. This check therefore runs every %u ms, with `fall: %u`. To detect a failed backend "
            "sooner, lower the timeout",
            check->every_ms, check->fall);
    } else if (check->every_ms != check->loop_ms) {
        NOTE_STATEMENT(
            import, IMPORT_NOTE, check->checker,
            "this check runs every %u ms, which is the average of delay_loop and the delays before the "
            "retries, so that it detects a failure as soon as keepalived does",
            check->every_ms);
    }
}

void backend_check_report_differences(struct import *import, const struct ka_backend_check *check)
{
    if (check->checker == NULL) {
        return;
    }
    report_changed_interval(import, check);
    if (check->kind != NULL && streq(check->kind, "dns")) {
        bool has_type_a = strcasecmp(statement_get_value(check->checker, "type"), "A") == 0;

        NOTE_STATEMENT(import, IMPORT_WARNING, check->checker,
                       "unlike keepalived's, the check passes if the name does not exist%s",
                       has_type_a ? "" : ". It always asks for the name's A record");
        return;
    }
    const struct ka_statement *url = statement_find(check->checker, "url", NULL);
    if (url == NULL) {
        return;
    }
    const struct ka_statement *status_code = statement_find_last(url, "status_code");
    import_add_note(
        import, IMPORT_LOST, status_code != NULL ? status_code->at : url->at, "status_code",
        "the check accepts any 2xx or 3xx status, including redirects. keepalived accepts only the status "
        "codes in its file, or 2xx by default. For a stricter test, use an `exec` check");
}

/* ------------------------------------------------------------------ the check of the whole service */

static bool nullable_strings_equal(const char *a, const char *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return streq(a, b);
}

static bool checks_perform_same_test(const struct ka_backend_check *a, const struct ka_backend_check *b)
{
    return nullable_strings_equal(a->kind, b->kind) && nullable_strings_equal(a->target, b->target) &&
           nullable_strings_equal(a->script, b->script) && a->port == b->port;
}

static bool checks_have_same_intervals(const struct ka_backend_check *a, const struct ka_backend_check *b)
{
    return a->every_ms == b->every_ms && a->timeout_ms == b->timeout_ms && a->fall == b->fall;
}

static bool shares_address_with_another_backend(const struct draft_service *service, size_t index)
{
    for (size_t i = 0; i < service->n_backends; i++) {
        if (i != index && addr_equal(&service->backends[i].addr, &service->backends[index].addr)) {
            return true;
        }
    }
    return false;
}

/* Returns shell code that branches on the address in $VIPD_BACKEND, and runs that backend's own script. */
static const char *format_per_backend_script(struct import *import, const struct ka_backend_check *checks,
                                             const struct draft_service *service)
{
    struct text code = {.arena = &import->arena};

    text_append_format(&code, "case $VIPD_BACKEND in\n");
    for (size_t i = 0; i < service->n_backends; i++) {
        struct endpoint endpoint = {.addr = service->backends[i].addr,
                                    .port = (uint16_t)service->backends[i].port};
        char text[ENDPOINT_TEXT_MAX];

        endpoint_format(&endpoint, text);
        if (endpoint.port != 0 && shares_address_with_another_backend(service, i)) {
            text_append_format(&code, "'%s') ", text);
        } else {
            int len_without_port = (int)(strrchr(text, ':') - text) + 1;
            text_append_format(&code, "'%.*s'*) ", len_without_port, text);
        }
        text_append_format(&code, "%s;;\n", checks[i].script != NULL ? checks[i].script : "true\n");
    }
    text_append_format(&code, "esac\n");
    return text_get_string(&code);
}

/* Generates the program for the `exec` check of a service, from the shell code `commands`. */
static void add_service_check_program(struct import *import, struct draft_service *service,
                                      const struct ka_statement *checker, const char *commands)
{
    uint32_t interval_min_ms = target_least_ms(CHECK_EXEC);
    const char *script = IMPORT_PRINT(import,
                                      "#!/bin/sh\n"
                                      "# %s:%d: VIPD_BACKEND is the backend to check\n"
                                      "%s",
                                      checker->at.file, checker->at.line, commands);

    service->check_host = NULL;
    service->check_expect = NULL;
    service->check_port = 0;
    service->every_ms = MAX(service->every_ms, interval_min_ms);
    service->check_target = draft_add_program(import, "checks.d", service->name, script);
    NOTE_STATEMENT(
        import, IMPORT_NOTE, checker,
        "this check becomes the program %s, which --nodes DIR writes. Copy it to each node's checks-dir. It "
        "runs as the user vipd, once for each backend (passed in $VIPD_BACKEND)%s",
        service->check_target, strstr(commands, "curl ") != NULL ? ", and needs curl" : "");
}

void backend_checks_merge_into_service(struct import *import, const struct ka_statement *const *real_servers,
                                       struct draft_service *service)
{
    struct ka_backend_check *checks = arena_alloc(&import->arena, service->n_backends * sizeof *checks);
    const struct ka_backend_check *first = NULL;
    bool targets_differ = false;
    bool all_have_scripts = true;

    for (size_t i = 0; i < service->n_backends; i++) {
        checks[i] = backend_check_read(import, real_servers[i], service->is_udp);
        if (first == NULL && checks[i].checker != NULL) {
            first = &checks[i];
        }
    }
    if (first == NULL) {
        import_add_note(import, IMPORT_NOTE, service->at, "virtual_server",
                        "none of its real servers has a checker that can be converted, so the service uses "
                        "the default check, which takes a backend out of use when its port does not respond");
        return;
    }
    for (size_t i = 0; i < service->n_backends; i++) {
        struct ka_backend_check *check = &checks[i];

        if (check->checker == NULL) {
            import_add_note(import, IMPORT_NOTE, real_servers[i]->at, "real_server",
                            "keepalived does not check this real server, but vipd applies the same check as "
                            "for the other backends");
            *check = *first;
        }
        if (!checks_perform_same_test(check, first)) {
            targets_differ = true;
        }
        if (check->script == NULL) {
            all_have_scripts = false;
        }
        if (!checks_have_same_intervals(check, first)) {
            NOTE_STATEMENT(import, IMPORT_LOST, check->checker,
                           "all backends of a service share the same check timing, so the import uses the "
                           "values from line %d",
                           first->checker->at.line);
        }
    }
    backend_check_report_differences(import, first);
    if (name_index_add(&import->arena, &import->seen, "note", "all-failed of a service", 0)) {
        import_add_note(import, IMPORT_NOTE, service->at, "virtual_server",
                        "if all real servers fail their check, keepalived refuses clients, but vipd sends "
                        "them to all backends. To refuse them, set `all-failed: refuse` on the service");
    }
    service->check = targets_differ && all_have_scripts ? "exec" : first->kind;
    service->check_target = first->target;
    service->check_host = first->host;
    service->check_expect = first->expect;
    service->check_port = first->port;
    service->every_ms = first->every_ms;
    service->timeout_ms = first->timeout_ms;
    service->fall = first->fall;
    if (targets_differ && !all_have_scripts) {
        NOTE_STATEMENT(import, IMPORT_LOST, first->checker,
                       "all backends of a service share one check, so the import uses this one. To check "
                       "them differently, use an `exec` check whose program reads $VIPD_BACKEND");
    }
    if (nullable_strings_equal(service->check, "exec")) {
        const char *commands = checks[0].script;

        if (targets_differ) {
            commands = format_per_backend_script(import, checks, service);
        }
        add_service_check_program(import, service, first->checker, commands);
    }
}
