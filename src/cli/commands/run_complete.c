/* vipctl complete: what may stand next on a command line, for shells (vipctl.bash). All of it comes from the table of commands: its
 * placeholders tell what a word is, and nodes and VIPs have the names that the daemon of this host knows. */

#include <string.h>

#include <net/if.h>

#include "cli/cli.h"

#define NAMES_MAX 1000 /* nobody reads more */
#define ASK_MS 1000

/* A word as far as it was typed. What stands before `rest` stays: "--state=" of an option with its value, "a," of a
 * list. */
struct typed
{
    const char *word, *rest;
};

/* Prints the word if it goes on from what was typed; whether it does. With -o wide, `about` follows behind a tab, unless it is NULL. */
static bool offer(struct cli *cli, struct typed typed, const char *word, const char *about)
{
    bool fits = strncmp(typed.rest, word, strlen(typed.rest)) == 0;

    if (fits) {
        say(cli, about != NULL && cli->format == FORMAT_WIDE ? "%.*s%s\t%s\n" : "%.*s%s\n", (int)(typed.rest - typed.word), typed.word, word, about);
    }
    return fits;
}

/* "keep|release": one of these; what is no word, as in "yes|1..255", is not offered. */
static void offer_words(struct cli *cli, struct typed typed, const char *words)
{
    char word[64];

    if (strchr(words, '|') == NULL) {
        return;
    }
    for (const char *at = words; *at != '\0';) {
        size_t n = strcspn(at, "|");
        TEXT_PRINT(word, "%.*s", (int)n, at);
        if (word[strspn(word, "abcdefghijklmnopqrstuvwxyz")] == '\0') {
            (void)offer(cli, typed, word, NULL);
        }
        at += n + (at[n] == '|');
    }
}

static void offer_names(struct cli *cli, struct typed typed, const char *op)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    unsigned n = 0;

    cli->options = (struct vipd_options){ .timeout_ms = ASK_MS };
    if (cli_list(cli, op, NULL, typed.rest[0] == '\0' ? NAMES_MAX : 0, &reply) != 0) { /* what begins so can be the last one */
        return;
    }
    for (const struct vipd_value *row = vipd_first(vipd_reply_result(reply)); row != NULL && n < NAMES_MAX; row = vipd_next(row)) {
        n += offer(cli, typed, get_text(row, "name"), NULL);
    }
}

/* The backends of a service, as `service show` names them. */
static void offer_backends(struct cli *cli, struct typed typed, const char *service)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    cli->options = (struct vipd_options){ .timeout_ms = ASK_MS };
    (void)cli_ask(cli, "service.show", args_texts("name", service, NULL), &reply);
    FOR_EACH (row, vipd_get(result_of(reply), "backends")) {
        (void)offer(cli, typed, get_text(row, "address"), NULL);
    }
}

static void offer_interfaces(struct cli *cli, struct typed typed)
{
    struct if_nameindex *all = if_nameindex();

    for (size_t i = 0; all != NULL && all[i].if_name != NULL; i++) {
        (void)offer(cli, typed, all[i].if_name, NULL);
    }
    if_freenameindex(all);
}

/* "timing=" of `settings set`, and what may stand behind it where that is a word. */
static void offer_settings(struct cli *cli, struct typed typed)
{
    const char *equals = strchr(typed.rest, '=');

    if (equals == NULL) {
        for (unsigned i = 0; setting_name(i) != NULL; i++) {
            (void)offer(cli, typed, FORMAT_TEMP("%s=", setting_name(i)), NULL);
        }
        return;
    }
    bool timing = strncmp(typed.rest, "timing", 6) == 0;
    typed.rest = equals + 1;
    if (timing) {
        offer_words(cli, typed, "auto|fast|default|wan");
    } else if (equals[-1] == 'k' || equals[-1] == 'e') { /* The setting is failback or rebalance. */
        offer_words(cli, typed, "never|auto");
    }
}

/* What stands for a word in help: "NODE", "VIP...", "A,B". */
static void offer_for(struct cli *cli, struct typed typed, const char *what)
{
    static const char *const places[][2] = { /* how it begins; an operation that lists the names, or the words */
        { "NODE", "node.list" }, { "A,B", "node.list" }, { "A=100", "node.list" }, { "VIP", "vip.list" }, { "V,W", "vip.list" }, { "GROUP", "group.list" },
        { "CHECK NODE", "check.list" }, { "SERVICE", "service.list" }, { "NOTIFICATION", "notify.list" }, { "SEVERITY", "info|warning|critical" }, { "FORMAT", "table|wide|json|jsonl|yaml" },
        { "STATE", "held|moving|attaching|unheld|disabled" }, { "ROLE", "auto|voter|spare" }, { "POLICY", "defend|yield" },
    };
    const char *comma = strchr(what, ',') != NULL ? strrchr(typed.rest, ',') : NULL, *found = what;

    typed.rest = comma != NULL ? comma + 1 : typed.rest;
    what += what[0] == '[';
    for (size_t i = 0; i < countof(places); i++) {
        found = strncmp(what, places[i][0], strlen(places[i][0])) == 0 ? places[i][1] : found;
    }
    if (strncmp(what, "IF", 2) == 0) {
        offer_interfaces(cli, typed);
    } else if (strncmp(what, "NAME=VALUE", 10) == 0) {
        offer_settings(cli, typed);
    } else if (strstr(found, ".list") != NULL) {
        offer_names(cli, typed, found);
    } else {
        offer_words(cli, typed, found);
    }
}

static void offer_options(struct cli *cli, struct typed typed, const struct option_spec *option, const struct command *command)
{
    char word[64];

    for (; option != NULL && option->name != NULL; option++) {
        TEXT_PRINT(word, "--%s", option->name);
        if (arguments_suits(option, command)) {
            (void)offer(cli, typed, word, option->help);
        }
    }
}

/* The option that a word names, if it has a value: behind a "=", or as the next word. */
static const struct option_spec *waits_for_value(const struct command *command, const char *word)
{
    bool is_long = word[1] == '-';

    if (!is_long && word[1] != '\0' && word[2] != '\0') {
        return NULL;
    }
    const struct option_spec *option = arguments_spec(command, word + 2, strcspn(word + 1 + is_long, "="), is_long ? 0 : word[1]);
    return option != NULL && option->value != NULL ? option : NULL;
}

static bool begins_with(const char *words, const char *first, size_t n)
{
    return strncmp(words, first, n) == 0 && (words[n] == ' ' || words[n] == '\0');
}

/* The first words of all commands, each once. */
static void offer_first(struct cli *cli, struct typed typed)
{
    for (size_t i = 0; i < commands_n; i++) {
        size_t n = strcspn(commands[i].words, " "), before = 0;
        while (!begins_with(commands[before].words, commands[i].words, n)) {
            before++;
        }
        if (before == i) {
            (void)offer(cli, typed, FORMAT_TEMP("%.*s", (int)n, commands[i].words), commands[i].words[n] == '\0' ? commands[i].summary : NULL);
        }
    }
}

static void offer_second(struct cli *cli, struct typed typed, const char *first)
{
    size_t n = strlen(first);

    FOR_FIRST(command, commands, commands_n) {
        if (begins_with(command->words, first, n) && command->words[n] == ' ') {
            (void)offer(cli, typed, command->words + n + 1, command->summary);
        }
    }
}

/* Completes an argument of `vipctl explain`. `kind` is its first argument, or NULL if that one is being typed. */
static void offer_explain_argument(struct cli *cli, struct typed typed, const char *kind)
{
    if (kind == NULL) {
        offer_words(cli, typed, "vip|node|service");
    } else if (streq(kind, "node")) {
        offer_for(cli, typed, "NODE");
    } else if (streq(kind, "service")) {
        offer_for(cli, typed, "SERVICE");
    } else {
        offer_for(cli, typed, "VIP");
    }
}

int run_complete(struct cli *cli)
{
    const char *word = cli->n_args > 0 ? cli->args[cli->n_args - 1] : "", *equals = strchr(word, '=');
    const char *plain[3] = { NULL };
    struct typed typed = { word, word };
    const struct option_spec *option = NULL;
    const struct command *command = NULL;
    int n = 0, own = 0;

    for (int i = 0; i + 1 < cli->n_args; i++) {
        word = cli->args[i];
        if (option != NULL) {
            cli->socket = streq(option->name, "socket") ? word : cli->socket;
            option = NULL;
        } else if (word[0] == '-') {
            option = strchr(word, '=') == NULL ? waits_for_value(command, word) : NULL;
        } else if (n > 0 || !streq(word, "help")) { /* behind help stands a command */
            plain[n < 2 ? n : 2] = word;
            n++;
            if (n <= 2) {
                command = words_find_command(plain[0], plain[1], &own);
            }
        }
    }
    own = command == NULL ? 0 : own;
    if (option == NULL && equals != NULL && typed.word[0] == '-') {
        option = waits_for_value(command, typed.word);
        typed.rest = equals + 1;
    }
    if (option != NULL) {
        offer_for(cli, typed, option->value);
    } else if (typed.word[0] == '-') {
        offer_options(cli, typed, command != NULL ? command->options : NULL, NULL);
        offer_options(cli, typed, global_options, command);
    } else if (n == 0) {
        offer_first(cli, typed);
    } else {
        if (n == 1) {
            offer_second(cli, typed, plain[0]);
        }
        if (command != NULL && streq(command->words, "explain")) {
            offer_explain_argument(cli, typed, plain[1]);
        } else if (command != NULL && n == own + 1 && streq(command->args, "SERVICE BACKEND")) {
            offer_backends(cli, typed, plain[2]);
        } else if (command != NULL && n == own + 1 && streq(command->args, "CHECK NODE")) {
            offer_for(cli, typed, "NODE");
        } else if (command != NULL && (n == own || strstr(command->args, "...") != NULL)) {
            offer_for(cli, typed, command->args);
        }
    }
    return 0;
}
