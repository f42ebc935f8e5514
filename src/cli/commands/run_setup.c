/* vipctl settings, keygen, version, web */

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/retired_setting.h"
#include "cli/cli.h"

#define KEY_BYTES 32

/* -------------------------------------------------------------------------------------------------------- settings */

/* Converts a JSON key to the name that users type. */
static void replace_underscores(char *name)
{
    for (char *at = strchr(name, '_'); at != NULL; at = strchr(at, '_')) {
        *at = '-';
    }
}

/* One setting as `settings set` takes it: "hold-down.first     1s". */
static void show_setting(struct cli *cli, const struct vipd_value *part, const struct vipd_value *item)
{
    const char *key = vipd_key(item), *unit = strstr(key, "_ms");
    uint64_t n = vipd_uint(item, 0);
    char name[64];

    if (vipd_type(item) == VIPD_TEXT && !streq(vipd_key(part), "bgp")) { /* the word for the whole section */
        say(cli, "%-20s%s\n", vipd_key(part), vipd_text(item, ""));
        return;
    }
    TEXT_PRINT(name, "%s.%.*s", vipd_key(part), (int)(unit != NULL ? (size_t)(unit - key) : strlen(key)), key);
    replace_underscores(name);
    if (vipd_type(item) == VIPD_TEXT) {
        say(cli, "%-20s%s\n", name, vipd_text(item, ""));
    } else if (streq(key, "communities")) {
        const char *separator = "";
        say(cli, "%-20s%s", name, vipd_first(item) == NULL ? "none" : "");
        FOR_EACH (community, item) {
            say(cli, "%s%s", separator, vipd_text(community, ""));
            separator = ",";
        }
        say(cli, "\n");
    } else if (unit != NULL) {
        say(cli, "%-20s%s\n", name, DURATION(n));
    } else {
        say(cli, "%-20s%ju\n", name, n);
    }
}

/* Which timing the cluster chose, between which, and why. */
static void show_auto_timing(struct cli *cli, const struct vipd_value *timing)
{
    say(cli, "%-20sauto, now %s\n", "timing", get_text(timing, "now"));
    say(cli, "%-20s%s\n", "timing.fastest", get_text(timing, "fastest"));
    say(cli, "%-20s%s\n", "timing.slowest", get_text(timing, "slowest"));
    say(cli, "%-20s", "timing reason:");
    text_wrap(cli->out, CLEAN(get_text(timing, "why")), 80, 20);
}

static void show_settings(struct cli *cli, const struct vipd_value *settings)
{
    FOR_EACH (part, settings) {
        if (streq(vipd_key(part), "timing_change")) {
            say(cli, "%-20s%s\n", "timing change:", get_text(part, "why"));
            continue;
        }
        const char *unit = strstr(vipd_key(part), "_ms");
        if (unit != NULL) {
            char name[64];

            TEXT_PRINT(name, "%.*s", (int)(unit - vipd_key(part)), vipd_key(part));
            replace_underscores(name);
            say(cli, "%-20s%s\n", name, DURATION(vipd_uint(part, 0)));
        }
        if (vipd_type(part) == VIPD_TEXT) {
            const char *text = vipd_text(part, "");
            char name[64];

            TEXT_COPY(name, vipd_key(part));
            replace_underscores(name);
            say(cli, "%-20s%s\n", name, text[0] != '\0' ? text : "none");
        }
        if (vipd_get(part, "mode") != NULL && vipd_get(part, "fastest") != NULL) {
            show_auto_timing(cli, part);
        }
        FOR_EACH (item, part) {
            if (vipd_type(item) != VIPD_TEXT || vipd_get(part, "fastest") == NULL) {
                show_setting(cli, part, item);
            }
        }
    }
}

int run_settings(struct cli *cli)
{
    return cli_show(cli, "settings", NULL, show_settings);
}

enum setting_kind
{
    SETTING_COUNT,
    SETTING_DURATION,
    SETTING_FAILBACK, /* never, auto, 10m */
    SETTING_WORD,     /* as it is: the daemon knows which there are */
};

static const struct setting
{
    const char *name, *map, *key; /* map NULL: at the top */
    enum setting_kind kind;
} settings[] = {
    { "announce.count", "announce", "count", SETTING_COUNT },
    { "announce.interval", "announce", "interval_ms", SETTING_DURATION },
    { "announce.refresh", "announce", "refresh_ms", SETTING_DURATION },
    { "announce.rate", "announce", "rate", SETTING_COUNT },
    { "arbiter", NULL, "arbiter", SETTING_WORD },
    { "drain-timeout", NULL, "drain_timeout_ms", SETTING_DURATION },
    { "failback", NULL, "failback_ms", SETTING_FAILBACK },
    { "rebalance", NULL, "rebalance", SETTING_WORD },
    { "hold-down.after", "hold_down", "after", SETTING_COUNT },
    { "hold-down.window", "hold_down", "window_ms", SETTING_DURATION },
    { "hold-down.first", "hold_down", "first_ms", SETTING_DURATION },
    { "hold-down.max", "hold_down", "max_ms", SETTING_DURATION },
    { "timing", "timing", "profile", SETTING_WORD },
    { "timing.fastest", "timing", "fastest", SETTING_WORD },
    { "timing.slowest", "timing", "slowest", SETTING_WORD },
    { "timing.interval", "timing", "interval_ms", SETTING_DURATION },
    { "timing.suspect", "timing", "suspect_ms", SETTING_DURATION },
    { "timing.promise", "timing", "promise_ms", SETTING_DURATION },
    { "timing.margin", "timing", "margin_ms", SETTING_DURATION },
    { "timing.election", "timing", "election_ms", SETTING_DURATION },
    { "bgp.as", "bgp", "as", SETTING_COUNT },
    { "bgp.hold", "bgp", "hold_ms", SETTING_DURATION },
    { "bgp.bfd", "bgp", "bfd", SETTING_WORD },
    { "bgp.communities", "bgp", "communities", SETTING_WORD },
    { "bgp.as-path", "bgp", "as_path", SETTING_WORD },
    { "bgp.extensions", "bgp", "extensions", SETTING_WORD },
    { "bgp.port", "bgp", "port", SETTING_WORD },
    { "bgp.table", "bgp", "table", SETTING_WORD },
    { "min-lease", NULL, "min_lease", SETTING_WORD },
    { "pair-voters", NULL, "pair_voters", SETTING_WORD },
    { "unit-failure-expiry", NULL, "unit_failure_expiry_ms", SETTING_DURATION },
    { "unit-kill-after", NULL, "unit_kill_after_ms", SETTING_DURATION },
    { "voters.count", "voters", "count", SETTING_COUNT },
    { "voters.replace", "voters", "replace_ms", SETTING_DURATION },
};

const char *setting_name(unsigned i)
{
    return i < countof(settings) ? settings[i].name : NULL;
}

static const char *const MAPS[] = { "announce", "hold_down", "voters", "timing", "bgp" };
#define SETTINGS_N (countof(settings))

/* Converts the text of a setting to the value for the request. A text that is not a valid number is sent as it is, and the
 * daemon reports the error. */
static struct vipd_value *build_setting_value(struct vipd_args *args, enum setting_kind kind, const char *text)
{
    uint64_t number = 0;
    bool is_number = false;

    switch (kind) {
    case SETTING_COUNT:
        is_number = arguments_number(text, UINT32_MAX, &number);
        break;
    case SETTING_DURATION:
        is_number = arguments_duration(text, 86400000, &number);
        break;
    case SETTING_FAILBACK:
        is_number = arguments_failback(text, &number);
        break;
    case SETTING_WORD:
        break;
    }
    if (!is_number) {
        return vipd_new_text(args, text);
    }
    return vipd_new_int(args, (int64_t)number);
}

/* "announce.count=5" as {key: 5}, into the map that it belongs to. */
static int put_setting(struct cli *cli, struct vipd_args *args, struct vipd_value *const maps[countof(MAPS)], const char *word)
{
    const char *names[SETTINGS_N];
    const char *equals = strchr(word, '=');
    size_t n = equals == NULL ? strlen(word) : (size_t)(equals - word);

    for (size_t i = 0; i < SETTINGS_N; i++) {
        const struct setting *setting = &settings[i];
        const char *value = equals == NULL ? "" : equals + 1;

        names[i] = setting->name;
        if (strlen(setting->name) != n || strncmp(setting->name, word, n) != 0) {
            continue;
        }
        if (equals == NULL) {
            return complain(cli, ERROR_INVALID_ARGUMENT, FORMAT_TEMP("write it as one word: %s=VALUE", word), "\"=\" is missing after the setting %s", word);
        }
        if (value[0] == '\0' && streq(setting->name, "arbiter")) {
            return complain(cli, ERROR_INVALID_ARGUMENT, "arbiter=none removes the arbiter", "the setting arbiter has an empty value");
        }
        struct vipd_value *into = vipd_args_root(args);
        for (size_t m = 0; m < countof(MAPS); m++) {
            into = setting->map != NULL && streq(setting->map, MAPS[m]) ? maps[m] : into;
        }
        vipd_put(args, into, setting->key, build_setting_value(args, setting->kind, value));
        return 0;
    }
    char name[128];
    TEXT_PRINT(name, "%.*s", (int)n, word);
    const struct retired_setting *retired = retired_setting_find(name);
    if (retired != NULL && equals != NULL) {
        /* The daemon ignores the setting, and gives the notice. */
        args_put(args, retired->key, build_setting_value(args, SETTING_DURATION, equals + 1));
        return 0;
    }
    const char *near = vipd_near(name, names, SETTINGS_N);
    return complain(cli, ERROR_INVALID_ARGUMENT, "vipctl settings set --help lists the settings",
                    near != NULL ? "there is no setting \"%s\"; did you mean \"%s\"?" : "there is no setting \"%s\"",
                    name, near);
}

/* Returns whether a later argument has the same setting as the argument at `index`. The last value counts. */
static bool is_setting_overridden(const struct cli *cli, int index)
{
    size_t len = strcspn(cli->args[index], "=");

    for (int later = index + 1; later < cli->n_args; later++) {
        if (strncmp(cli->args[index], cli->args[later], len + 1) == 0) {
            return true;
        }
    }
    return false;
}

int run_settings_set(struct cli *cli)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *maps[countof(MAPS)];
    int r = 0;

    FOR_FIRST(map, maps, countof(MAPS)) {
        *map = vipd_new_map(args);
    }
    for (int i = 0; i < cli->n_args && r == 0; i++) {
        if (!is_setting_overridden(cli, i)) {
            r = put_setting(cli, args, maps, cli->args[i]);
        }
    }
    for (size_t i = 0; i < countof(MAPS); i++) {
        if (vipd_first(maps[i]) != NULL) {
            args_put(args, MAPS[i], maps[i]);
        }
    }
    if (r != 0) {
        vipd_args_free(args);
        return r;
    }
    return cli_change(cli, "settings.set", args, NULL, "set");
}

/* ---------------------------------------------------------------------------------------------------------- keygen */

bool random_key(char ret[KEY_TEXT_SIZE])
{
    unsigned char key[KEY_BYTES];

    while (getrandom(key, sizeof key, 0) != (ssize_t)sizeof key) {
        if (errno != EINTR) {
            return false;
        }
    }
    hex_format(key, KEY_BYTES, ret);
    strcpy(ret + 2 * KEY_BYTES, "\n");
    explicit_bzero(key, sizeof key);
    return true;
}

int run_keygen(struct cli *cli)
{
    char text[KEY_TEXT_SIZE];

    if (!random_key(text)) {
        return complain(cli, ERROR_FAILED, NULL, "cannot generate random numbers: %s", strerror(errno));
    }
    if (cli->n_args > 0) {
        int r = write_new_file(cli, cli->args[0], text, 0600, NULL);
        if (r == 0 && cli->options.dry_run) {
            unlink(cli->args[0]); /* only now it is sure that it could be written */
        }
        if (r == 0 && is_json(cli)) {
            print_open(cli, NULL, '{');
            print_dry_run_keys(cli, true);
            print_text(cli, "file", cli->args[0]);
            print_close(cli);
        } else if (r == 0 && cli->options.dry_run) {
            say(cli, "%s would be written; nothing was changed (--dry-run)\n", cli->args[0]);
        } else if (r == 0) {
            say(cli, "wrote a new key to %s; give the same file to every node\n", cli->args[0]);
        }
        return r;
    }
    secret_protect_output("the cluster's key");
    if (is_json(cli)) {
        text[2 * KEY_BYTES] = '\0';
        print_open(cli, NULL, '{');
        print_text(cli, "key", text);
        print_close(cli);
    } else {
        fputs(text, cli->out);
    }
    return 0;
}

/* --------------------------------------------------------------------------------------------------------- version */

int run_version(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_try(cli, "version", &reply);

    if (r != 0) {
        return r;
    }
    const struct vipd_value *daemon = result_of(reply);
    const char *version = get_text_or(daemon, "version", NULL);
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "vipctl", vipd_version());
        print_text(cli, "vipd", version);
        FOR_EACH (item, daemon) {
            if (!streq(vipd_key(item), "version") && !streq(vipd_key(item), "protocol")) {
                print_value(cli, vipd_key(item), item);
            }
        }
        print_close(cli);
    } else {
        say(cli, "vipctl %s\n", vipd_version());
        if (version == NULL) {
            say(cli, "vipd   not reachable\n");
        } else {
            const char *mixed = get_text_or(daemon, "mixed", NULL);
            uint64_t format = get_uint(daemon, "format");
            say(cli, "vipd   %s on node %s, reads format %s\n", version, get_text(daemon, "node"),
                   get_text(daemon, "reads"));
            if (format > 0) {
                say(cli, "the cluster uses format %ju\n", format);
            }
            if (mixed != NULL) {
                say(cli, "nodes run different versions: %s\n", mixed);
            }
        }
    }
    return 0;
}

#if VIPD_PRETEND_FORMAT
/* The command that only the pretended next version has. */
int run_mark(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    return cli_call(cli, "mark", args_texts("text", cli->args[0], NULL), &reply);
}
#endif

/* --------------------------------------------------------------------------------------------------------------- web */

#define PROGRAM "vipd-web"

/* Where a build has it, and where an installation has it, seen from vipctl. */
static const char *const places[] = { "", "../libexec/vipd/" };

int run_web(struct cli *cli)
{
    const char *words[2 * CLI_OPTIONS_MAX + 4] = { PROGRAM, "--socket", cli->socket }, *folder = dirname(get_own_executable_path((char[PATH_MAX]){ 0 }));
    char path[PATH_MAX];

    options_pass_on(cli, words, cli->socket != NULL ? 3 : 1);
    fflush(cli->out);
    FOR_ALL(place, places) {
        execv(text_format(path, sizeof path, "%s/%s" PROGRAM, folder, *place), (char *const *)(uintptr_t)words);
    }
    return complain(cli, ERROR_NOT_INSTALLED, "install it from the vipctl package, or build it from source", "%s cannot be started: %s", path, strerror(errno));
}
