/* The words of a command line: the command that they are, exactly; and for a line that is none, the nearest lines, which are shown and never done.
 * No daemon is asked. */

#include <ctype.h>
#include <strings.h>

#include "cli/cli.h"

/* The first two words of a line, or an option, and what they are. A row means one thing for everybody who knows ip, kubectl, pcs or systemctl. */
static const char *const synonyms[][2] = {
    { "vip ls", "vip list" }, { "vip rm", "vip del" }, { "vip delete", "vip del" }, { "vip remove", "vip del" },
    { "node ls", "node list" }, { "node rm", "node remove" }, { "node delete", "node remove" }, { "node del", "node remove" },
    { "service ls", "service list" }, { "service rm", "service del" }, { "service delete", "service del" },
    { "check ls", "check list" }, { "check rm", "check del" }, { "check delete", "check del" },
    { "notify ls", "notify list" }, { "notify rm", "notify del" }, { "notify delete", "notify del" },
    { "group ls", "group list" }, { "hook ls", "hook list" }, { "key ls", "key list" },
    { "get vips", "vip list" }, { "get nodes", "node list" }, { "get services", "service list" }, { "get checks", "check list" }, { "get groups", "group list" },
    { "describe vip", "vip show" }, { "describe node", "node show" }, { "describe service", "service show" }, { "describe check", "check show" },
    { "describe group", "group show" }, { "delete vip", "vip del" }, { "delete node", "node remove" }, { "delete service", "service del" },
    { "node drain", "drain" }, { "node undrain", "undrain" }, { "node standby", "drain" }, { "node unstandby", "undrain" }, { "uncordon", "undrain" },
    { "--json", "json" }, { "--yaml", "yaml" },
};

const char *words_format(const char *option)
{
    for (size_t i = 0; i < LENGTH(synonyms); i++) {
        if (synonyms[i][0][0] == '-' && streq(synonyms[i][0], option)) {
            return synonyms[i][1];
        }
    }
    return NULL;
}

/* The command whose words are these, or the first of them; *ret_n is how many. */
static const struct command *exactly(const char *first, const char *second, int *ret_n)
{
    const struct command *found = NULL;
    size_t len = first != NULL ? strlen(first) : 0;

    for (size_t i = 0; i < commands_n && first != NULL; i++) {
        const char *words = commands[i].words;
        if (second != NULL && strncmp(words, first, len) == 0 && words[len] == ' ' && streq(words + len + 1, second)) {
            *ret_n = 2;
            return &commands[i];
        }
        if (streq(words, first)) {
            *ret_n = 1;
            found = &commands[i];
        }
    }
    return found;
}

const struct command *words_command(const char *first, const char *second, int *ret_n)
{
    const struct command *found = exactly(first, second, ret_n);
    char meant[64];

    for (size_t i = 0; found == NULL && i < LENGTH(synonyms); i++) {
        bool one = strchr(synonyms[i][0], ' ') == NULL;
        if (streq(synonyms[i][0], PHRASE(one ? "%s" : "%s %s", first, second != NULL ? second : ""))) {
            int n;
            TEXT_COPY(meant, synonyms[i][1]);
            char *space = strchr(meant, ' ');
            if (space != NULL) {
                *space++ = '\0';
            }
            found = exactly(meant, space, &n);
            *ret_n = one ? 1 : 2;
        }
    }
    return found;
}

bool words_has_dash(const char *word)
{
    return strncmp(word, "\xe2\x80", 2) == 0 && (unsigned char)word[2] >= 0x90 && (unsigned char)word[2] <= 0x95;
}

/* ------------------------------------------------------------------------------------------------------ nearest lines */

/* Words of other tools and of questions, by which the word or the whole command before them is found. Nothing is ever done because of them. */
static const struct
{
    const char *word, *others;
} related[] = {
    { "vip", "vips ip ips addr address addresses resource resources pod pods vrrp instance job vm ipaddr ingress deployment con connection" },
    { "node", "nodes host hosts member members server servers peer peers machine machines compute quorum" },
    { "service", "services svc endpoints loadbalancer lb backend backends virtual_server" },
    { "check", "checks healthcheck healthchecks probe probes" },
    { "group", "groups" },
    { "notify", "notification notifications alert alerts mail email" },
    { "key", "keys secret secrets authkey password" },
    { "hook", "hooks script scripts" },
    { "list", "ls show status get all display print" },
    { "show", "status state get describe info detail details display inspect" },
    { "add", "create new insert append assign" },
    { "del", "delete remove rm destroy drop erase" },
    { "remove", "delete del rm kick evict forget leave force-leave" },
    { "set", "change edit modify update alter rename scale" },
    { "run", "start begin" },
    { "rotate", "renew change replace" },
    { "test", "send try" },
    { "vip show", "who where is has holds hold owns owner owned" },
    { "vip add", "addip add-vip" },
    { "vip del", "delip" },
    { "vip move", "mv migrate relocate switch fail failover switchover moveip give put ban" },
    { "vip enable", "start up activate unmanage on" },
    { "vip disable", "stop down deactivate shut shutdown off" },
    { "vip announce", "arping garp arp advertise" },
    { "vip set", "priority prefers constraint" },
    { "node list", "listnodes list-peers crm_node" },
    { "service list", "ipvsadm" },
    { "service add", "expose" },
    { "leader transfer", "move-leader" },
    { "maintenance run", "patch upgrade rolling" },
    { "maintenance pause", "suspend" },
    { "maintenance abort", "cancel" },
    { "settings", "setting config configuration configmap property properties option options parameters timing sysctl" },
    { "drain", "standby cordon evacuate maintenance reboot offline taint" },
    { "undrain", "unstandby uncordon online unban back ready" },
    { "status", "state health overview summary crm_mon stats top monitor dashboard cluster-info restart uptime ok working work works running fine" },
    { "events", "event log logs journal journalctl happening tail watch follow" },
    { "history", "happened when past timeline" },
    { "explain", "why reason cause unheld down" },
    { "plan", "if what-if simulate crm_simulate happens would dies fails can" },
    { "doctor", "diagnose wrong problem problems broken error errors healthy health verify troubleshoot fix" },
    { "leader", "leads master primary dc recmaster elected" },
    { "metrics", "prometheus statistics exporter" },
    { "apply", "load reload restore replace sync deploy" },
    { "diff", "compare differs validate check config-test" },
    { "export", "backup dump save cib cibadmin snapshot config" },
    { "rollback", "undo revert" },
    { "revisions", "versions" },
    { "rebalance", "balance distribute spread even" },
    { "init", "setup bootstrap first" },
    { "join", "enroll connect" },
    { "invite", "token join-token join-command another" },
    { "import", "convert keepalived.conf haproxy.cfg" },
    { "web", "ui gui browser page" },
    { "help", "usage commands man how" },
    { "--fail", "dies died fails crash crashes lost" },
    { "--to", "on onto target destination node N" },
    { "--dev", "device interface iface nic" },
    { "--dry-run", "validate check test noop simulate dryrun" },
    { "--follow", "watch tail f" },
    { "--prefer", "priority prefers" },
};

/* Lines with options that a command is often meant with. Others are made of the table of commands. */
static const char *const lines[] = {
    "vip move VIP --to NODE", "vip list --node NODE", "vip set VIP --name NAME", "explain vip VIP", "explain node NODE", "explain service SERVICE",
    "plan --fail NODE", "events --follow",
};

/* First words that are other programs; and words that tell nothing here, anywhere. */
static const char programs[] = "vipctl sudo kubectl oc pcs crm crm_resource ctdb ip systemctl docker podman etcdctl consul nomad virsh nmcli ceph git patronictl redis-cli haproxy "
                               "keepalived pacemaker";
static const char silent[] = "the an is has are was be to my me our of for with please on do does did can i it in from at by and what which how when now there this that cluster vipd all "
                             "every not many much last night today ago right again over op show get list make take";

static bool has(const char *list, const char *word)
{
    size_t len = strlen(word);

    for (; *list != '\0'; list += strcspn(list, " "), list += *list == ' ') {
        if (strcspn(list, " ") == len && strncasecmp(list, word, len) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether it is hardly a name: a word of some command. */
static bool is_known(const char *word)
{
    for (size_t i = 0; i < LENGTH(related); i++) {
        if (!streq(word, "web") && (strcasecmp(related[i].word + strspn(related[i].word, "-"), word) == 0 || has(related[i].others, word))) {
            return true;
        }
    }
    return false;
}

/* Whether they differ by one letter that is missing, wrong or too much, or by two that are swapped. */
static bool is_slip(const char *a, const char *b)
{
    while (*a != '\0' && tolower((unsigned char)*a) == tolower((unsigned char)*b)) {
        a++;
        b++;
    }
    return (*a != '\0' && strcasecmp(a + 1, b) == 0) || (*b != '\0' && strcasecmp(a, b + 1) == 0) || (*a != '\0' && *b != '\0' && strcasecmp(a + 1, b + 1) == 0) ||
           (a[0] != '\0' && a[0] == b[1] && a[1] == b[0] && a[1] != '\0' && strcasecmp(a + 2, b + 2) == 0);
}

/* How much a typed word is one of a line, or tells a whole command, 0 to 4. */
static int alike(const char *typed, const char *word)
{
    const char *bare = word + strspn(word, "-");

    typed += strspn(typed, "-");
    if (strcasecmp(typed, bare) == 0) {
        return 4;
    }
    for (size_t i = 0; i < LENGTH(related); i++) {
        if (streq(related[i].word, word) && has(related[i].others, typed)) {
            return 3;
        }
    }
    size_t len = strlen(typed);
    return len > 1 && is_slip(typed, bare) && (bare != word || !is_known(typed)) ? 2 : len > 5 && vipd_near(typed, &bare, 1) != NULL;
}

/* A line that is fitted to what was typed. */
struct fit
{
    const struct command *command;
    char **typed;
    int n; /* words that were typed, up to -- */
    bool *used;
    int score;
    FILE *args, *options;
};

/* As a shell takes it for one word. */
static void put(FILE *to, const char *word)
{
    bool plain = word[0] != '\0' && word[strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_=+.,:/@%{}")] == '\0';

    fputs(plain ? " " : " '", to);
    for (; *word != '\0'; word++) {
        fputs(*word == '\'' ? "'\\'" : "", to);
        fputc(*word, to);
    }
    fputs(plain ? "" : "'", to);
}

/* The option of the command that a word is most like, by at least so much; NULL. */
static const struct option_spec *option_like(const struct command *command, const char *word, int least)
{
    const struct option_spec *both[] = { command->options, global_options }, *found = NULL;
    char typed[64];

    TEXT_PRINT(typed, "%.*s", (int)strcspn(word, "="), word);
    for (int i = 0; i < 2; i++) {
        for (const struct option_spec *option = both[i]; option != NULL && option->name != NULL; option++) {
            int is = alike(typed, PHRASE("--%s", option->name));
            if (is >= least) {
                found = option;
                least = is + 1;
            }
        }
    }
    return found;
}

/* What stands for a value that was not typed: the first of the words that the option takes, or what help has in its place. */
static void put_value(struct fit *fit, const struct option_spec *option)
{
    int n = (int)strcspn(option->value, "|[.");

    fprintf(fit->options, " %.*s", n - (n > 0 && option->value[n - 1] == ','), option->value);
}

/* --no-X: X with its word for that, if it has one. */
static void deny(struct fit *fit, const struct option_spec *option)
{
    const char *value = option->value != NULL ? option->value : "";
    const char *word = strncmp(value, "yes|", 4) == 0 ? "no" : strncmp(value, "never|", 6) == 0 ? "never" : NULL;

    if (word != NULL) {
        fprintf(fit->options, " --%s %s", option->name, word);
    }
}

/* Options, as they were typed or as they were meant, and the values behind them. */
static void take_options(struct fit *fit)
{
    for (int i = 0; i < fit->n; i++) {
        const char *word = fit->typed[i], *equals = strchr(word, '='), *next = i + 1 < fit->n ? fit->typed[i + 1] : "--";
        bool dashed = (word[0] == '-' && word[1] != '\0') || words_has_dash(word);
        if (fit->used[i] || (!dashed && i + 1 == fit->n && !streq(word, "wait"))) {
            continue;
        }
        const char *name = word + strspn(word, "-\xe2\x80\x93\x94");
        bool is_long = word[0] != '-' || word[1] == '-';
        const struct option_spec *option = dashed ? arguments_spec(fit->command, name, is_long ? strcspn(name, "=") : 1, is_long ? 0 : name[0]) : NULL;
        const struct option_spec *denied = option == NULL && strncmp(name, "no-", 3) == 0 ? arguments_spec(fit->command, name + 3, strlen(name + 3), 0) : NULL;
        if (denied != NULL) {
            deny(fit, denied);
            fit->used[i] = true;
            continue;
        }
        bool exact = option != NULL && word[0] == '-';
        option = option != NULL ? option : option_like(fit->command, dashed ? name : word, dashed ? 1 : 3);
        if (option == NULL || (!dashed && (is_known(next) || (option->value == NULL && !streq(word, option->name))))) {
            fit->used[i] = dashed;
            fit->score -= dashed;
            continue;
        }
        fit->used[i] = true;
        if (exact) {
            put(fit->options, word);
        } else {
            fprintf(fit->options, " --%s", option->name);
        }
        if (option->value == NULL || (is_long ? exact && equals != NULL : word[2] != '\0')) {
            continue;
        }
        if (equals != NULL) {
            put(fit->options, equals + 1);
        } else if (next[0] != '-' || next[1] == '\0' || isdigit((unsigned char)next[1])) {
            put(fit->options, next);
            fit->used[++i] = true;
        } else if (strncmp(option->value, "yes|", 4) != 0) { /* which may stand alone */
            put_value(fit, option);
        }
    }
}

/* Whether a word can stand for "ADDRESS[/LEN]", "[FILE]" and the like. */
static bool suits(const char *what, const char *word)
{
    bool address = strpbrk(word, ".:") != NULL && word[strspn(word, "0123456789abcdefABCDEF.:/[]=")] == '\0';

    what += what[0] == '[';
    return strncmp(what, "ADDRESS", 7) == 0 || strncmp(what, "BACKEND", 7) == 0 ? address
           : strncmp(what, "FILE", 4) == 0                                      ? strpbrk(word, "./") != NULL || streq(word, "-")
           : strncmp(what, "NAME=", 5) == 0                                     ? strchr(word, '=') != NULL
                                                                                : !address || strncmp(what, "VIP", 3) == 0;
}

/* What was typed in the place of "NODE" or "VIP..."; the place itself where that is missing. */
static void fill(struct fit *fit, const char *what)
{
    bool many = strstr(what, "...") != NULL, any = false;

    for (int i = 0; i < 2 * fit->n; i++) { /* twice: what is hardly a name is one where there is no other */
        const char *word = fit->typed[i % fit->n];
        if (fit->used[i % fit->n]) {
            continue;
        }
        if (suits(what, word) && (i >= fit->n) == is_known(word)) {
            put(fit->args, word);
            fit->score -= 2 * any + (i >= fit->n); /* one name is less doubtful than several */
            fit->used[i % fit->n] = any = true;
        }
        if (any && (!many || !fit->used[i % fit->n])) { /* several stand together */
            break;
        }
    }
    if (!any && what[0] != '[') {
        fprintf(fit->args, " %.*s", (int)strcspn(what, "[."), what);
        fit->score -= 1;
    }
}

/* The typed word that is most like `word` of the line is used for it; how much it is. */
static int find(struct fit *fit, const char *word)
{
    int best = 0, at = -1;

    for (int i = 0; i < fit->n && i < 8; i++) {
        int is = fit->used[i] || fit->typed[i][0] == '-' ? 0 : alike(fit->typed[i], word);
        if (is > best) {
            best = is;
            at = i;
        }
    }
    if (at >= 0) {
        fit->used[at] = true;
    }
    return best;
}

/* The words of the command, and options of the line: those that say most are missed most. */
static void find_all(struct fit *fit, char **words, int n_words)
{
    bool one = strchr(fit->command->words, ' ') == NULL;
    int whole = one ? 0 : find(fit, fit->command->words);

    fit->score += whole > 0 ? whole + 2 : 0;
    for (int i = 0; i < n_words; i++) {
        if (islower((unsigned char)words[i][0])) {
            int is = find(fit, words[i]);
            fit->score += is > 0 ? is + (one && i == 0 ? 2 : 0) : whole > 0 || streq(words[i], "vip") ? 0 : streq(words[i], "list") || streq(words[i], "show") ? -1 : -2;
        } else if (words[i][0] == '-' && strlen(words[i]) > 2) {
            int is = find(fit, words[i]);
            fit->score += is > 0 ? is : -1;
        }
    }
}

/* How near `line`, "vip move VIP --to NODE", is to what was typed, which *ret has in its places then. `tail` is behind the typed words: from -- on. */
static int fit_line(const char *line, int n, int first, char **typed, char **tail, const struct command **ret_command, char **ret)
{
    char copy[256], *words[16] = { NULL }, *save = NULL, *options = NULL;
    size_t sizes[2];
    int n_words = 0, own;
    struct fit fit = { .typed = typed, .n = n, .used = calloc((size_t)n + 1, sizeof *fit.used), .args = open_memstream(ret, &sizes[0]), .options = open_memstream(&options, &sizes[1]) };

    if (fit.used == NULL || fit.args == NULL || fit.options == NULL) {
        abort();
    }
    TEXT_COPY(copy, line);
    for (char *word = strtok_r(copy, " ", &save); word != NULL && n_words < 16; word = strtok_r(NULL, " ", &save)) {
        words[n_words++] = word;
    }
    *ret_command = fit.command = exactly(words[0], n_words > 1 ? words[1] : NULL, &own);
    fputs("vipctl", fit.args);
    find_all(&fit, words, n_words);
    take_options(&fit);
    for (int i = 0; i < n; i++) {
        fit.used[i] |= has(silent, typed[i]) || (i == first && has(programs, typed[i]));
    }
    int at = 0;
    for (; at < n_words && !streq(words[at] + (words[at][0] == '['), "--"); at++) {
        if (isupper((unsigned char)words[at][0]) || words[at][0] == '[') {
            if (strncmp(words[at], "[OPTION", 7) != 0) {
                fill(&fit, words[at]);
            }
        } else {
            fprintf(fit.args, " %s", words[at]);
        }
    }
    for (int i = 0; i < n; i++) {
        fit.score -= !fit.used[i];
    }
    fclose(fit.options);
    fputs(options, fit.args);
    if (*tail == NULL && at < n_words && words[at][0] == '-') {
        fputs(" -- COMMAND", fit.args); /* without it the line is none */
    }
    for (; *tail != NULL; tail++) {
        put(fit.args, *tail);
    }
    fclose(fit.args);
    free(options);
    free(fit.used);
    return fit.score;
}

#define LEAST 2 /* of what a line has to have of what was typed */

char *words_nearest(int argc, char **argv)
{
    size_t n_lines = LENGTH(lines);
    char *text[2] = { NULL }, *both = NULL;
    const struct command *of[2] = { NULL, NULL };
    int score[2] = { LEAST - 1, LEAST - 1 }, n = 1, first = 1;

    while (n < argc && !streq(argv[n], "--")) {
        n++;
    }
    const char *word = arguments_word(argc, argv, &first);
    char *question = n > 1 ? strchr(argv[n - 1], '?') : NULL;
    if (question != NULL) {
        *question = '\0';
    }
    for (size_t i = 0; i < n_lines + commands_n; i++) {
        const struct command *command = i < commands_n ? &commands[i] : NULL;
        char *fitted;
        if (command != NULL && strchr(command->args, '|') != NULL) {
            continue;
        }
        int is = fit_line(PHRASE("%s %s", command == NULL ? lines[i - commands_n] : command->words, command == NULL ? "" : command->args), n - 1, first - 2, argv + 1, argv + n, &command, &fitted);
        is -= command->run == run_web && n > 2 && argv[2][0] != '-' ? 3 : 0; /* it is what many call a VIP */
        int at = is > score[0] ? 0 : is > score[1] && command != of[0] ? 1 : 2;
        if (at == 0 && command != of[0]) {
            free(text[1]);
            text[1] = text[0];
            of[1] = of[0];
            score[1] = score[0];
            text[0] = NULL;
        }
        if (at == 2) {
            free(fitted);
            continue;
        }
        free(text[at]);
        text[at] = fitted;
        score[at] = is;
        of[at] = command;
    }
    bool two = text[1] != NULL && score[1] + 2 >= score[0];
    bool group = text[0] == NULL && word != NULL && arguments_is_group(word);
    if (text[0] == NULL ? asprintf(&both, "vipctl%s%s --help", group ? " " : "", group ? word : "") < 0
                        : asprintf(&both, "%s%s%s", text[0], two ? "\n" : "", two ? text[1] : "") < 0) {
        abort();
    }
    free(text[0]);
    free(text[1]);
    return both;
}
