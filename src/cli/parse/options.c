/* Values of options, and the arguments that requests get of them. What cannot be converted goes as it was typed: the daemon says what is wrong with it, as
 * with what a document has. */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/file.h"
#include "cli/cli.h"

/* ------------------------------------------------------------------------------------------------------------ values */

bool arguments_number(const char *text, uint64_t max, uint64_t *ret)
{
    char *end;

    errno = 0;
    *ret = strtoull(text, &end, 10);
    return text[0] >= '0' && text[0] <= '9' && *end == '\0' && errno == 0 && *ret <= max;
}

bool arguments_duration(const char *text, uint64_t max_ms, uint64_t *ret_ms)
{
    static const struct
    {
        const char *unit;
        uint64_t ms;
    } units[] = { { "ms", 1 }, { "s", 1000 }, { "", 1000 }, { "m", 60000 }, { "h", 3600000 }, { "d", 86400000 } };
    char *end;

    if (text[0] < '0' || text[0] > '9') {
        return false;
    }
    errno = 0;
    unsigned long long n = strtoull(text, &end, 10);
    for (size_t i = 0; errno == 0 && i < countof(units); i++) {
        if (streq(end, units[i].unit)) {
            if (n > max_ms / units[i].ms) {
                return false;
            }
            *ret_ms = n * units[i].ms;
            return true;
        }
    }
    if (!vipd_duration(text, ret_ms)) { /* This parses other common forms, such as "1.5s" and "1h30m". */
        return false;
    }
    return *ret_ms <= max_ms;
}

bool arguments_failback(const char *text, uint64_t *ret_ms)
{
    uint64_t ms;

    if (streq(text, "never") || streq(text, "auto")) {
        *ret_ms = text[0] == 'a';
        return true;
    }
    if (!arguments_duration(strncmp(text, "after ", 6) == 0 ? text + 6 : text, 86400000, &ms)) {
        return false;
    }
    *ret_ms = ms > 0 ? ms : 1;
    return true;
}

bool arguments_item(const char **at, char *word, size_t size)
{
    for (const char *from = *at; *from != '\0'; from = *at) {
        size_t n = strcspn(from, ",");
        *at += n + (from[n] == ',');
        for (; n > 0 && from[0] == ' '; n--) {
            from++;
        }
        while (n > 0 && from[n - 1] == ' ') {
            n--;
        }
        if (n > 0) {
            snprintf(word, size, "%.*s", (int)n, from);
            return true;
        }
    }
    return false;
}

ssize_t read_whole(const char *path, char *ret, size_t size)
{
    if (!streq(path, "-")) {
        return file_read(path, ret, size);
    }
    size_t n = fread(ret, 1, size, stdin);
    if (ferror(stdin) != 0) {
        return errno != 0 ? -errno : -EIO;
    }
    return (ssize_t)n;
}

void options_pass_on(struct cli *cli, const char *words[], int n)
{
    static char names[CLI_OPTIONS_MAX][64];

    for (int i = 0; i < cli->n_given; i++) {
        words[n++] = text_format(names[i], sizeof names[i], "--%s", cli->given[i].option->name);
        words[n] = cli->given[i].value;
        n += words[n] != NULL;
    }
    words[n] = NULL;
}

const char *arguments_option(struct cli *cli, const char *name)
{
    for (int i = cli->n_given - 1; i >= 0; i--) {
        if (streq(cli->given[i].option->name, name)) {
            return cli->given[i].value != NULL ? cli->given[i].value : "";
        }
    }
    return NULL;
}

/* --------------------------------------------------------------------------------------------- arguments of requests */

void args_put(struct vipd_args *args, const char *key, struct vipd_value *value)
{
    vipd_put(args, vipd_args_root(args), key, value);
}

void args_put_text(struct vipd_args *args, struct vipd_value *map, const char *key, const char *text)
{
    if (text != NULL) {
        vipd_put(args, map, key, vipd_new_text(args, text));
    }
}

void args_put_texts(struct vipd_args *args, const char *key, const char *const *texts, int n)
{
    struct vipd_value *list = vipd_new_array(args);

    FOR_FIRST(text, texts, n) {
        vipd_push(args, list, vipd_new_text(args, *text));
    }
    args_put(args, key, list);
}

struct vipd_args *args_texts(const char *key, ...)
{
    struct vipd_args *args = vipd_args_new();
    va_list texts;

    va_start(texts, key);
    for (; key != NULL; key = va_arg(texts, const char *)) {
        args_text(args, key, va_arg(texts, const char *));
    }
    va_end(texts);
    return args;
}

static struct vipd_value *texts_of(struct cli *cli, struct vipd_args *args, const char *option)
{
    struct vipd_value *list = NULL;

    for (int i = 0; i < cli->n_given; i++) {
        if (streq(cli->given[i].option->name, option)) {
            if (list == NULL) {
                list = vipd_new_array(args);
            }
            vipd_push(args, list, vipd_new_text(args, cli->given[i].value != NULL ? cli->given[i].value : ""));
        }
    }
    return list;
}

void args_put_lists(struct cli *cli, struct vipd_args *args, struct vipd_value *map, const char *const options[][2], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct vipd_value *list = texts_of(cli, args, options[i][0]);
        if (list != NULL) {
            vipd_put(args, map, options[i][1], list);
        }
    }
}

/* -------------------------------------------------------------------------------------------------------- attributes */

#define TIME_MAX_MS 86400000u /* a day; the daemon says what is too long */
#define WORD_SIZE 4200        /* of an item of a list: more than the daemon takes */
#define PREFER_USUAL 100      /* weight of a node that is preferred without one */

/* Options that list something may be given more than once: "a,b" is the same as "a" and "b". */

/* `none`, as in a document, and for nodes `all`: what the attribute is without the option. */
static bool is_nothing(const char *option, const char *value)
{
    return strcasecmp(value, "none") == 0 || (streq(option, "nodes") && strcasecmp(value, "all") == 0);
}

/* The value that the option has in the i-th of those given; "" when that is another option, or says that there is nothing. */
static const char *listed(struct cli *cli, int i, const char *option)
{
    bool is_it = streq(cli->given[i].option->name, option);

    return is_it && !is_nothing(option, cli->given[i].value) ? cli->given[i].value : "";
}

/* "a,b" as an array */
struct vipd_value *option_list(struct cli *cli, struct vipd_args *args, const char *option)
{
    struct vipd_value *list = vipd_new_array(args);
    char word[WORD_SIZE];

    for (int i = 0; i < cli->n_given; i++) {
        for (const char *at = listed(cli, i, option); arguments_item(&at, word, sizeof word);) {
            vipd_push(args, list, vipd_new_text(args, word));
        }
    }
    return list;
}

/* A number or a time, where the text is one. */
static struct vipd_value *number_of(struct vipd_args *args, const char *text, bool is_time)
{
    uint64_t n = 0;
    bool is_number;

    if (is_time) {
        is_number = arguments_duration(text, TIME_MAX_MS, &n);
    } else {
        is_number = arguments_number(text, INT64_MAX, &n);
    }
    if (!is_number) {
        return vipd_new_text(args, text);
    }
    return vipd_new_int(args, (int64_t)n);
}

/* "a=100,b=50" into the map, "a" as a=100. */
static void put_weights(struct vipd_args *args, struct vipd_value *map, const char *text)
{
    char word[WORD_SIZE];

    for (const char *at = text; arguments_item(&at, word, sizeof word);) {
        char *equals = strchr(word, '='), *end = equals;

        while (end != NULL && end > word && end[-1] == ' ') {
            end--;
        }
        if (end != NULL) {
            *end = '\0';
        }
        if (equals == NULL) {
            vipd_put(args, map, word, vipd_new_int(args, PREFER_USUAL));
        } else {
            vipd_put(args, map, word, number_of(args, equals + 1 + strspn(equals + 1, " "), false));
        }
    }
}

/* "after-take=notify,timeout=5s,after-release=notify" into the map: a timeout belongs to the hook before it. */
static void put_hooks(struct vipd_args *args, struct vipd_value *map, const char *text)
{
    struct vipd_value *hook = NULL;
    char word[WORD_SIZE];

    for (const char *at = text; arguments_item(&at, word, sizeof word);) {
        char *equals = strchr(word, '=');
        const char *value = equals != NULL ? equals + 1 : "";

        if (equals != NULL) {
            *equals = '\0';
        }
        if (streq(word, "timeout") && hook != NULL) {
            vipd_put(args, hook, "timeout_ms", number_of(args, value, true));
            continue;
        }
        hook = vipd_new_map(args);
        vipd_put(args, hook, "run", vipd_new_text(args, value));
        vipd_put(args, map, word, hook);
    }
}

/* A map of all that was given for the option, as `put` reads it. */
static struct vipd_value *map_of(struct cli *cli, struct vipd_args *args, const char *option,
                                 void (*put)(struct vipd_args *args, struct vipd_value *map, const char *text))
{
    struct vipd_value *map = vipd_new_map(args);

    for (int i = 0; i < cli->n_given; i++) {
        put(args, map, listed(cli, i, option));
    }
    return map;
}

static struct vipd_value *yes_of(struct vipd_args *args, const char *given)
{
    static const char *const words[] = { "yes", "no", "true", "false", "on", "off" };

    for (size_t i = 0; i < countof(words); i++) {
        if (strcasecmp(given, words[i]) == 0) {
            return vipd_new_bool(args, i % 2 == 0);
        }
    }
    return vipd_new_text(args, given);
}

static struct vipd_value *failback_of(struct vipd_args *args, const char *given)
{
    uint64_t ms = 0;

    if (is_nothing("failback", given)) {
        return vipd_new_text(args, "default");
    }
    if (!arguments_failback(given, &ms)) {
        return vipd_new_text(args, given);
    }
    return vipd_new_int(args, (int64_t)ms);
}

/* One attribute that was given as an option, by the last one or, of lists and maps, all of them. */
static struct vipd_value *value_of(struct cli *cli, struct vipd_args *args, const struct vipd_attribute *attribute, const char *given)
{
    switch (attribute->kind) {
    case VIPD_ATTRIBUTE_BOOL:
        return yes_of(args, given);
    case VIPD_ATTRIBUTE_NAMES:
        return option_list(cli, args, attribute->option);
    case VIPD_ATTRIBUTE_WEIGHTS:
        return map_of(cli, args, attribute->option, put_weights);
    case VIPD_ATTRIBUTE_HOOKS:
        return map_of(cli, args, attribute->option, put_hooks);
    case VIPD_ATTRIBUTE_FAILBACK:
        return failback_of(args, given);
    case VIPD_ATTRIBUTE_NUMBER:
    case VIPD_ATTRIBUTE_TIME:
        return number_of(args, given, attribute->kind == VIPD_ATTRIBUTE_TIME);
    case VIPD_ATTRIBUTE_TEXT:
        return vipd_new_text(args, is_nothing(attribute->option, given) ? "" : given);
    case VIPD_ATTRIBUTE_STRINGS:
        return texts_of(cli, args, attribute->option);
    case VIPD_ATTRIBUTE_WORD:
        break;
    }
    return vipd_new_text(args, given);
}

void attribute_options_put(struct cli *cli, struct vipd_args *args, struct vipd_value *map, bool (*next)(unsigned i, struct vipd_attribute *ret))
{
    struct vipd_attribute attribute;

    for (unsigned i = 0; next(i, &attribute); i++) {
        const char *given = attribute.value != NULL ? arguments_option(cli, attribute.option) : NULL;
        if (given != NULL) {
            vipd_put(args, map, attribute.kind == VIPD_ATTRIBUTE_FAILBACK ? "failback_ms" : attribute.key, value_of(cli, args, &attribute, given));
        }
    }
}

void vip_options_put(struct cli *cli, struct vipd_args *args, struct vipd_value *map)
{
    if (has_option(cli, "no-probe") && !has_option(cli, "probe")) {
        vipd_put(args, map, "probe", vipd_new_bool(args, false));
    }
    if (has_option(cli, "unpin")) {
        vipd_put(args, map, "pinned", vipd_new_bool(args, false));
    }
    attribute_options_put(cli, args, map, vipd_attribute);
}

const char *option_place(struct cli *cli, const char *error, char *ret, size_t size)
{
    size_t end = strcspn(error, ".: "), best = 0;

    if (error[end] == ' ') {
        return error;
    }
    for (int i = 0; i < cli->n_given; i++) {
        const char *name = cli->given[i].option->name;
        size_t n = 0;

        while (n < end && name[n] != '\0' && (name[n] == error[n] || (name[n] == '-' && error[n] == '_'))) {
            n++;
        }
        if (name[n] == '\0' && n > best) { /* --hook is the key `hooks`, --time `timeout_ms` */
            best = n;
            snprintf(ret, size, "--%s%s", name, error + end);
        }
    }
    return best > 0 ? ret : error;
}
