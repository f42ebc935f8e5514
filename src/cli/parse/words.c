/* Maps the first words of a command line to a command, and suggests command lines for input that is not
 * valid.
 *
 * Only exact names and exact synonyms are executed. A suggestion is printed, but never executed. To find
 * suggestions, the typed words are matched against a template for each command, such as "vip move VIP --to
 * NODE", and each match gets a score. No daemon is contacted. */

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/cli.h"

#define TEMPLATE_SIZE 256
#define TEMPLATE_WORDS_MAX 16
#define SEARCHED_WORDS_MAX 8   /* The command's name is searched for only in this many typed words. */
#define SUGGESTION_SCORE_MIN 2 /* A template with a lower score is not suggested. */
/* A second suggestion is shown if its score is at most this far below the best. */
#define RUNNER_UP_SCORE_GAP_MAX 2
#define WHOLE_COMMAND_BONUS 2 /* extra score for a typed word that identifies a whole command */
/* "web" is a common name for a VIP, so it rarely means the command `vipctl web`. */
#define WEB_COMMAND_PENALTY 3

/* How closely a typed word matches a word of a template. The values are added to the template's score. */
enum word_similarity
{
    SIMILARITY_NONE = 0,
    SIMILARITY_DISTANT = 1, /* a long word that vipd_near() accepts as a misspelling */
    SIMILARITY_TYPO = 2,    /* a word with one typing error */
    SIMILARITY_RELATED = 3, /* a word listed in RELATED_WORDS */
    SIMILARITY_EQUAL = 4,
};

/*
 * Each row maps a synonym to what is executed for it. The synonym is the first words of a command line, or
 * an option; it stands for a command or an output format. A synonym belongs here only if it is unambiguous
 * to everybody who knows ip, kubectl, pcs or systemctl.
 */
static const struct synonym
{
    const char *typed;
    const char *meaning;
} SYNONYMS[] = {
    {"vip ls", "vip list"},
    {"vip rm", "vip del"},
    {"vip delete", "vip del"},
    {"vip remove", "vip del"},
    {"node ls", "node list"},
    {"node rm", "node remove"},
    {"node delete", "node remove"},
    {"node del", "node remove"},
    {"service ls", "service list"},
    {"service rm", "service del"},
    {"service delete", "service del"},
    {"check ls", "check list"},
    {"check rm", "check del"},
    {"check delete", "check del"},
    {"notify ls", "notify list"},
    {"notify rm", "notify del"},
    {"notify delete", "notify del"},
    {"group ls", "group list"},
    {"hook ls", "hook list"},
    {"key ls", "key list"},
    {"get vips", "vip list"},
    {"get nodes", "node list"},
    {"get services", "service list"},
    {"get checks", "check list"},
    {"get groups", "group list"},
    {"describe vip", "vip show"},
    {"describe node", "node show"},
    {"describe service", "service show"},
    {"describe check", "check show"},
    {"describe group", "group show"},
    {"delete vip", "vip del"},
    {"delete node", "node remove"},
    {"delete service", "service del"},
    {"delete check", "check del"},
    {"node drain", "drain"},
    {"node undrain", "undrain"},
    {"node standby", "drain"},
    {"node unstandby", "undrain"},
    {"uncordon", "undrain"},
    {"--json", "json"},
    {"--yaml", "yaml"},
};

/*
 * Each row has a term of vipctl (a command, one word of a command, or an option), followed by other words
 * that users may type for it. Those words come from other tools or from plain questions. They only lead to
 * suggestions, and never cause a command to be executed.
 */
static const struct related_words
{
    const char *word;
    const char *alternatives;
} RELATED_WORDS[] = {
    {"vip", "vips ip ips addr address addresses resource resources pod pods vrrp instance job vm ipaddr "
            "ingress deployment con connection"},
    {"node", "nodes host hosts member members server servers peer peers machine machines compute quorum"},
    {"service", "services svc endpoints loadbalancer lb backend backends virtual_server"},
    {"check", "checks healthcheck healthchecks probe probes"},
    {"group", "groups"},
    {"notify", "notification notifications alert alerts mail email"},
    {"key", "keys secret secrets authkey password"},
    {"hook", "hooks script scripts"},
    {"list", "ls show status get all display print"},
    {"show", "status state get describe info detail details display inspect"},
    {"add", "create new insert append assign"},
    {"del", "delete remove rm destroy drop erase"},
    {"remove", "delete del rm kick evict forget leave force-leave"},
    {"set", "change edit modify update alter rename scale"},
    {"run", "start begin"},
    {"rotate", "renew change replace"},
    {"test", "send try"},
    {"vip show", "who where is has holds hold owns owner owned"},
    {"vip add", "addip add-vip"},
    {"vip del", "delip"},
    {"vip move", "mv migrate relocate switch fail failover switchover moveip give put ban"},
    {"vip enable", "start up activate unmanage on"},
    {"vip disable", "stop down deactivate shut shutdown off"},
    {"vip announce", "arping garp arp advertise"},
    {"vip set", "priority prefers constraint"},
    {"node list", "listnodes list-peers crm_node"},
    {"service list", "ipvsadm"},
    {"service add", "expose"},
    {"leader transfer", "move-leader"},
    {"maintenance run", "patch upgrade rolling"},
    {"maintenance pause", "suspend"},
    {"maintenance abort", "cancel"},
    {"settings",
     "setting config configuration configmap property properties option options parameters timing sysctl"},
    {"drain", "standby cordon evacuate maintenance reboot offline taint"},
    {"undrain", "unstandby uncordon online unban back ready"},
    {"status", "state health overview summary crm_mon stats top monitor dashboard cluster-info restart "
               "uptime ok working work works running fine"},
    {"events", "event log logs journal journalctl happening tail watch follow"},
    {"history", "happened when past timeline"},
    {"explain", "why reason cause unheld down"},
    {"plan", "if what-if simulate crm_simulate happens would dies fails can"},
    {"doctor", "diagnose wrong problem problems broken error errors healthy health verify troubleshoot fix"},
    {"leader", "leads master primary dc recmaster elected"},
    {"metrics", "prometheus statistics exporter"},
    {"apply", "load reload restore replace sync deploy"},
    {"diff", "compare differs validate check config-test"},
    {"export", "backup dump save cib cibadmin snapshot config"},
    {"rollback", "undo revert"},
    {"revisions", "versions"},
    {"rebalance", "balance distribute spread even"},
    {"init", "setup bootstrap first"},
    {"join", "enroll connect"},
    {"invite", "token join-token join-command another"},
    {"import", "convert keepalived.conf haproxy.cfg"},
    {"web", "ui gui browser page"},
    {"help", "usage commands man how"},
    {"--fail", "dies died fails crash crashes lost"},
    {"--to", "on onto target destination node N"},
    {"--dev", "device interface iface nic"},
    {"--dry-run", "validate check test noop simulate dryrun"},
    {"--follow", "watch tail f"},
    {"--prefer", "priority prefers"},
};

/* These templates add options or subcommands that users often mean. All other templates come from the command
 * table. */
static const char *const EXTRA_TEMPLATES[] = {
    "vip move VIP --to NODE", "vip list --node NODE",    "vip set VIP --name NAME", "explain vip VIP",
    "explain node NODE",      "explain service SERVICE", "plan --fail NODE",        "events --follow",
};

/* These commands delete something or end a service. They are suggested in full only if that loses no typed
 * word. */
static const char *const DESTRUCTIVE_COMMANDS[] = {
    "vip del",    "vip disable", "service del", "service drain",   "check del",
    "notify del", "node remove", "node demote", "drain",           "takeover",
    "reset",      "apply",       "rollback",    "maintenance run", "maintenance abort",
};

/* The name of one of these programs is ignored as the first word of a command line. */
static const char PROGRAM_NAMES[] =
    "vipctl sudo kubectl oc pcs crm crm_resource ctdb ip systemctl docker podman etcdctl consul nomad virsh "
    "nmcli ceph git patronictl redis-cli haproxy keepalived pacemaker";

/* These filler words are ignored anywhere in a command line, unless they match a word of the template. */
static const char FILLER_WORDS[] =
    "the an is has are was be to my me our of for with please on do does did can i it in from at by and what "
    "which how when now there this that cluster vipd all every not many much last night today ago right "
    "again over op show get list make take";

/* The command line that the user typed, without the program name. Suggestions are computed for it. */
struct typed_line
{
    char **words;
    int n_words;           /* number of words before "--" */
    int first_plain_index; /* index of the first word that is neither an option nor the value of an option */
    char **tail;           /* the NULL-terminated words from "--" on */
};

/* The state of matching one template against the typed words. */
struct template_match
{
    const struct command *command;
    char **typed;
    int n_typed;
    bool *is_used; /* for each typed word, whether the match has consumed it */
    int score;
    bool lost_option;  /* a typed option has no counterpart in the suggestion */
    bool lost_word;    /* another typed word has no counterpart in the suggestion */
    bool guessed_verb; /* the user has typed nothing that resembles the last word of the command's name */
    FILE *suggestion;  /* the suggested command line, up to its options */
    FILE *options;     /* the options of the suggested command line */
};

struct suggestion
{
    const struct command *command;
    char *text; /* the suggested command line, allocated; NULL if there is none */
    int score;
};

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

const char *words_find_output_format(const char *option)
{
    FOR_ALL(synonym, SYNONYMS) {
        if (synonym->typed[0] == '-' && streq(synonym->typed, option)) {
            return synonym->meaning;
        }
    }
    return NULL;
}

/* Finds the command named "first second", or else the command named "first". `second` may be NULL. Returns
 * NULL if there is neither; otherwise *ret_n_words is the number of words in the command's name. */
static const struct command *find_command_by_name(const char *first, const char *second, int *ret_n_words)
{
    const struct command *one_word_command = NULL;

    if (first == NULL) {
        return NULL;
    }
    size_t len = strlen(first);
    FOR_FIRST(command, commands, commands_n) {
        const char *name = command->words;
        if (second != NULL && has_prefix(name, first) && name[len] == ' ' && streq(name + len + 1, second)) {
            *ret_n_words = 2;
            return command;
        }
        if (streq(name, first)) {
            *ret_n_words = 1;
            one_word_command = command;
        }
    }
    return one_word_command;
}

static const struct command *find_command_for_synonym(const struct synonym *synonym)
{
    FOR_FIRST(command, commands, commands_n) {
        if (streq(command->words, synonym->meaning)) {
            return command;
        }
    }
    return NULL;
}

const struct command *words_find_command(const char *first, const char *second, int *ret_n)
{
    const struct command *command = find_command_by_name(first, second, ret_n);

    if (command != NULL) {
        return command;
    }
    const char *both_words = FORMAT_TEMP("%s %s", first, second != NULL ? second : "");
    FOR_ALL(synonym, SYNONYMS) {
        bool is_one_word = strchr(synonym->typed, ' ') == NULL;
        if (streq(synonym->typed, is_one_word ? first : both_words)) {
            *ret_n = is_one_word ? 1 : 2;
            return find_command_for_synonym(synonym);
        }
    }
    return NULL;
}

bool words_has_unicode_dash(const char *word)
{
    /* The hyphens and dashes U+2010 to U+2015 are E2 80 90 to E2 80 95 in UTF-8. */
    return has_prefix(word, "\xe2\x80") && (unsigned char)word[2] >= 0x90 && (unsigned char)word[2] <= 0x95;
}

/* Returns whether a space-separated list contains the word, ignoring case. */
static bool list_contains_word(const char *list, const char *word)
{
    size_t word_len = strlen(word);

    while (*list != '\0') {
        size_t len = strcspn(list, " ");
        if (len == word_len && strncasecmp(list, word, len) == 0) {
            return true;
        }
        list += len;
        if (*list == ' ') {
            list++;
        }
    }
    return false;
}

/* Returns whether a word occurs in RELATED_WORDS, which makes it unlikely to be the name of a VIP or a node.
 */
static bool is_in_related_words(const char *word)
{
    if (streq(word, "web")) {
        return false;
    }
    FOR_ALL(related, RELATED_WORDS) {
        const char *without_dashes = related->word + strspn(related->word, "-");
        if (strcasecmp(without_dashes, word) == 0 || list_contains_word(related->alternatives, word)) {
            return true;
        }
    }
    return false;
}

/* Returns whether two words differ by one extra, missing or wrong letter, or by two adjacent letters being
 * swapped. */
static bool differ_by_one_typo(const char *a, const char *b)
{
    while (*a != '\0' && tolower((unsigned char)*a) == tolower((unsigned char)*b)) {
        a++;
        b++;
    }
    if (*a != '\0' && strcasecmp(a + 1, b) == 0) {
        return true;
    }
    if (*b != '\0' && strcasecmp(a, b + 1) == 0) {
        return true;
    }
    if (*a == '\0' || *b == '\0') {
        return false;
    }
    if (strcasecmp(a + 1, b + 1) == 0) {
        return true;
    }
    return a[0] == b[1] && a[1] == b[0] && strcasecmp(a + 2, b + 2) == 0;
}

/* Rates how closely a typed word matches `word`, which is an option, a word of a template or a whole command
 * name. */
static enum word_similarity rate_word_similarity(const char *typed, const char *word)
{
    const char *bare_word = word + strspn(word, "-");
    bool is_option = bare_word != word;

    typed += strspn(typed, "-");
    if (strcasecmp(typed, bare_word) == 0) {
        return SIMILARITY_EQUAL;
    }
    FOR_ALL(related, RELATED_WORDS) {
        if (streq(related->word, word) && list_contains_word(related->alternatives, typed)) {
            return SIMILARITY_RELATED;
        }
    }
    size_t len = strlen(typed);
    if (len > 1 && differ_by_one_typo(typed, bare_word) && (is_option || !is_in_related_words(typed))) {
        return SIMILARITY_TYPO;
    }
    if (len > 5 && vipd_near(typed, &bare_word, 1) != NULL) {
        return SIMILARITY_DISTANT;
    }
    return SIMILARITY_NONE;
}

/* Writes a space and the word, quoted if a shell would otherwise not read it as one literal word. */
static void write_shell_word(FILE *out, const char *word)
{
    size_t n_safe =
        strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_=+.,:/@%{}");

    if (n_safe > 0 && word[n_safe] == '\0') {
        fprintf(out, " %s", word);
        return;
    }
    fputs(" '", out);
    for (; *word != '\0'; word++) {
        if (*word == '\'') {
            fputs("'\\''", out);
        } else {
            fputc(*word, out);
        }
    }
    fputc('\'', out);
}

/*
 * Returns the option that is most similar to `word`, among the command's own options and the global ones.
 * Returns NULL if no option reaches `min_similarity`.
 */
static const struct option_spec *find_most_similar_option(const struct command *command, const char *word,
                                                          enum word_similarity min_similarity)
{
    const struct option_spec *option_tables[] = {command->options, global_options};
    const struct option_spec *best = NULL;
    enum word_similarity best_similarity = SIMILARITY_NONE;
    char name[64];

    TEXT_PRINT(name, "%.*s", (int)strcspn(word, "="), word);
    FOR_ALL(table, option_tables) {
        for (const struct option_spec *option = *table; option != NULL && option->name != NULL; option++) {
            enum word_similarity similarity = rate_word_similarity(name, FORMAT_TEMP("--%s", option->name));
            if (similarity >= min_similarity && similarity > best_similarity) {
                best = option;
                best_similarity = similarity;
            }
        }
    }
    return best;
}

/*
 * Adds a value to the suggestion for an option that the user typed without one. It is the first keyword that
 * the option accepts, or else the option's placeholder from the help text.
 */
static void suggest_placeholder_value(struct template_match *match, const struct option_spec *option)
{
    int len = (int)strcspn(option->value, "|[.");

    if (len > 0 && option->value[len - 1] == ',') {
        len--;
    }
    fprintf(match->options, " %.*s", len, option->value);
}

/* Translates a typed "--no-X" to "--X no" or "--X never", if option X accepts such a value. */
static void suggest_negated_option(struct template_match *match, const struct option_spec *option)
{
    if (option->value == NULL) {
        return;
    }
    if (has_prefix(option->value, "yes|")) {
        fprintf(match->options, " --%s no", option->name);
    } else if (has_prefix(option->value, "never|")) {
        fprintf(match->options, " --%s never", option->name);
    } else {
        match->lost_option = true;
    }
}

/* Returns the typed word after the word at `index`, or "--" if there is none. */
static const char *get_next_typed_word(const struct template_match *match, int index)
{
    return index + 1 < match->n_typed ? match->typed[index + 1] : "--";
}

static bool is_short_option(const char *word)
{
    return word[0] == '-' && word[1] != '-';
}

/* Adds an option that takes no value to the suggestion, unless it was typed with a value like "--force=no".
 * --dry-run stays with any value, because a line without it would change more. */
static void suggest_flag(struct template_match *match, const struct option_spec *option, const char *value)
{
    if (streq(option->name, "dry-run") || list_contains_word("yes true on 1", value)) {
        fprintf(match->options, " --%s", option->name);
    } else if (!list_contains_word("no false off 0", value)) {
        match->lost_option = true;
    }
}

/* Adds the option that was typed at `index`, and its value, to the suggestion. With is_exact, the word is
 * copied as it was typed; otherwise the correct name of the option replaces it. */
static void suggest_option_with_value(struct template_match *match, int index,
                                      const struct option_spec *option, bool is_exact)
{
    const char *word = match->typed[index];
    const char *equals = strchr(word, '=');
    const char *next = get_next_typed_word(match, index);

    match->is_used[index] = true;
    if (option->value == NULL && equals != NULL) {
        suggest_flag(match, option, equals + 1);
        return;
    }
    if (option->value == NULL && is_short_option(word) && is_exact && word[2] != '\0') {
        match->lost_option = true; /* vipctl does not read several letters as several options. */
        return;
    }
    if (is_exact) {
        write_shell_word(match->options, word);
    } else {
        fprintf(match->options, " --%s", option->name);
    }
    if (option->value == NULL) {
        return;
    }
    bool value_is_attached = is_short_option(word) ? word[2] != '\0' : is_exact && equals != NULL;
    if (value_is_attached) {
        return;
    }
    if (equals != NULL) {
        write_shell_word(match->options, equals + 1);
    } else if (next[0] != '-' || next[1] == '\0' || isdigit((unsigned char)next[1])) {
        write_shell_word(match->options, next);
        match->is_used[index + 1] = true;
    } else if (!has_prefix(option->value, "yes|")) { /* An option that accepts "yes" needs no value. */
        suggest_placeholder_value(match, option);
        /* A short option without a value was meant as a flag. */
        match->lost_option |= !is_exact && is_short_option(word);
    }
}

/* Returns the word without its leading hyphens, en dashes and em dashes. */
static const char *skip_leading_dashes(const char *word)
{
    return word + strspn(word, "-\xe2\x80\x93\x94");
}

/* Handles a typed word of the form "no-X", where X is an option. Returns whether the word had that form. */
static bool match_negated_option(struct template_match *match, int index)
{
    const char *name = skip_leading_dashes(match->typed[index]);

    if (!has_prefix(name, "no-")) {
        return false;
    }
    name += strlen("no-");
    const struct option_spec *option = arguments_spec(match->command, name, strlen(name), 0);
    if (option == NULL) {
        return false;
    }
    suggest_negated_option(match, option);
    match->is_used[index] = true;
    return true;
}

/* Matches a typed word that begins with a dash. An unknown option is dropped, and lowers the score. */
static void match_option_typed_with_dashes(struct template_match *match, int index)
{
    const char *word = match->typed[index];
    const char *name = skip_leading_dashes(word);
    const struct option_spec *option;

    if (is_short_option(word)) {
        option = arguments_spec(match->command, name, 1, name[0]);
    } else {
        option = arguments_spec(match->command, name, strcspn(name, "="), 0);
    }
    if (option != NULL) {
        suggest_option_with_value(match, index, option, word[0] == '-');
        return;
    }
    if (words_find_output_format(word) != NULL) {
        write_shell_word(match->options, word);
        match->is_used[index] = true;
        return;
    }
    if (match_negated_option(match, index)) {
        return;
    }
    option = find_most_similar_option(match->command, name, SIMILARITY_DISTANT);
    if (option != NULL && streq(option->name, "force")) {
        /* A distant resemblance is no reason to suggest that a safety check is overridden. */
        option = find_most_similar_option(match->command, name, SIMILARITY_TYPO);
    }
    if (option == NULL) {
        match->is_used[index] = true;
        match->lost_option = true;
        match->score--;
        return;
    }
    suggest_option_with_value(match, index, option, false);
}

/* Matches a typed word without dashes that stands for an option, such as "dev" in "ip addr add ... dev eth0".
 */
static void match_option_typed_without_dashes(struct template_match *match, int index)
{
    const char *word = match->typed[index];

    /* The last typed word has no value after it, so it is not taken for an option, unless it is "wait". */
    if (index + 1 == match->n_typed && !streq(word, "wait")) {
        return;
    }
    if (match_negated_option(match, index)) {
        return;
    }
    const struct option_spec *option = find_most_similar_option(match->command, word, SIMILARITY_RELATED);
    if (option == NULL || is_in_related_words(get_next_typed_word(match, index))) {
        return;
    }
    if (option->value == NULL && !streq(word, option->name)) {
        return;
    }
    suggest_option_with_value(match, index, option, false);
}

/* Consumes the typed options and their values, and adds them to the suggestion in their correct spelling. */
static void match_typed_options(struct template_match *match)
{
    for (int i = 0; i < match->n_typed; i++) {
        const char *word = match->typed[i];
        if (match->is_used[i]) {
            continue;
        }
        if ((word[0] == '-' && word[1] != '\0') || words_has_unicode_dash(word)) {
            match_option_typed_with_dashes(match, i);
        } else {
            match_option_typed_without_dashes(match, i);
        }
    }
}

/* Returns whether a word has the right form for a placeholder such as "ADDRESS[/LEN]" or "[FILE]". */
static bool word_fits_placeholder(const char *word, const char *placeholder)
{
    bool is_address =
        strpbrk(word, ".:") != NULL && word[strspn(word, "0123456789abcdefABCDEF.:/[]=")] == '\0';

    if (placeholder[0] == '[') {
        placeholder++;
    }
    if (has_prefix(placeholder, "ADDRESS") || has_prefix(placeholder, "BACKEND")) {
        return is_address;
    }
    if (has_prefix(placeholder, "FILE")) {
        return strpbrk(word, "./") != NULL || streq(word, "-");
    }
    if (has_prefix(placeholder, "NAME=")) {
        return strchr(word, '=') != NULL;
    }
    return !is_address || has_prefix(placeholder, "VIP");
}

/* Fills a placeholder such as "NODE" or "VIP..." with unused typed words. If no word fits a required
 * placeholder, the placeholder itself appears in the suggestion. */
static void fill_placeholder(struct template_match *match, const char *placeholder)
{
    bool accepts_several = strstr(placeholder, "...") != NULL;
    bool is_filled = false;

    /*
     * The typed words are scanned twice. The first pass skips words that occur in RELATED_WORDS, as they are
     * unlikely to be names. The second pass accepts those words.
     */
    for (int step = 0; step < 2 * match->n_typed; step++) {
        int index = step % match->n_typed;
        bool is_second_pass = step >= match->n_typed;
        const char *word = match->typed[index];

        if (match->is_used[index]) {
            continue;
        }
        if (!word_fits_placeholder(word, placeholder) || is_in_related_words(word) != is_second_pass) {
            if (is_filled) {
                break; /* The words of a list must be adjacent. */
            }
            continue;
        }
        write_shell_word(match->suggestion, word);
        match->is_used[index] = true;
        if (is_filled) {
            match->score -= 2; /* A match with one name is more plausible than a match with several. */
        }
        if (is_second_pass) {
            match->score--;
        }
        is_filled = true;
        if (!accepts_several) {
            break;
        }
    }
    if (!is_filled && placeholder[0] != '[') {
        fprintf(match->suggestion, " %.*s", (int)strcspn(placeholder, "[."), placeholder);
        match->score--;
    }
}

/* Marks the unused typed word that is most similar to `word` as used. Returns its similarity as a score, or 0
 * if no typed word is similar. */
static int consume_most_similar_word(struct template_match *match, const char *word)
{
    enum word_similarity best_similarity = SIMILARITY_NONE;
    int best_index = -1;

    for (int i = 0; i < match->n_typed && i < SEARCHED_WORDS_MAX; i++) {
        if (match->is_used[i] || match->typed[i][0] == '-') {
            continue;
        }
        enum word_similarity similarity = rate_word_similarity(match->typed[i], word);
        if (similarity > best_similarity) {
            best_similarity = similarity;
            best_index = i;
        }
    }
    if (best_index >= 0) {
        match->is_used[best_index] = true;
    }
    return (int)best_similarity;
}

/*
 * Returns the score penalty for a word of a command's name that the user did not type. The penalty is lower
 * for the common words "vip", "list" and "show".
 */
static int get_missing_word_penalty(const char *word)
{
    if (streq(word, "vip")) {
        return 0;
    }
    if (streq(word, "list") || streq(word, "show")) {
        return 1;
    }
    return 2;
}

/* Scores the command words and the options of a template by how well the typed words match them. */
static void score_template_keywords(struct template_match *match, char **words, int n_words)
{
    bool is_one_word_command = strchr(match->command->words, ' ') == NULL;
    bool matched_whole_command = false;

    if (!is_one_word_command) {
        int score = consume_most_similar_word(match, match->command->words);
        if (score > 0) {
            match->score += score + WHOLE_COMMAND_BONUS;
            matched_whole_command = true;
        }
    }
    for (int i = 0; i < n_words; i++) {
        if (islower((unsigned char)words[i][0])) {
            int score = consume_most_similar_word(match, words[i]);
            match->score += score;
            if (score > 0 && is_one_word_command && i == 0) {
                match->score += WHOLE_COMMAND_BONUS;
            } else if (score == 0 && !matched_whole_command) {
                match->score -= get_missing_word_penalty(words[i]);
                match->guessed_verb |= i == (is_one_word_command ? 0 : 1);
            }
        } else if (words[i][0] == '-' && strlen(words[i]) > 2) {
            int score = consume_most_similar_word(match, words[i]);
            match->score += score > 0 ? score : -1;
        }
    }
}

/* Writes the words of a template to the suggestion, up to a "--", and fills the placeholders among them.
 * Returns whether the template requires a command after "--". */
static bool write_template_words(struct template_match *match, char **words, int n_words)
{
    for (int i = 0; i < n_words; i++) {
        const char *word = words[i];
        if (streq(word, "--")) {
            return true;
        }
        if (streq(word, "[--")) {
            return false;
        }
        if (has_prefix(word, "[OPTION")) {
            continue;
        }
        if (isupper((unsigned char)word[0]) || word[0] == '[') {
            fill_placeholder(match, word);
        } else {
            fprintf(match->suggestion, " %s", word);
        }
    }
    return false;
}

/* Splits a template at its spaces, in place. Returns the number of words. */
static int split_template(char *template, char *ret[TEMPLATE_WORDS_MAX])
{
    char *position = NULL;
    int n_words = 0;

    for (char *word = strtok_r(template, " ", &position); word != NULL && n_words < TEMPLATE_WORDS_MAX;
         word = strtok_r(NULL, " ", &position)) {
        ret[n_words++] = word;
    }
    return n_words;
}

static bool is_destructive_command(const struct command *command)
{
    FOR_ALL(words, DESTRUCTIVE_COMMANDS) {
        if (streq(*words, command->words)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the suggested line could change more than the typed one was meant to. What the suggestion
 * leaves out may have been a restriction, like "-n" for a dry run, or one backend of a service. */
static bool could_change_more_than_typed(const struct template_match *match)
{
    if (is_destructive_command(match->command)) {
        return match->lost_option || match->lost_word || match->guessed_verb;
    }
    return match->command->changes && match->lost_option;
}

/* Matches a template such as "vip move VIP --to NODE" against the typed line. Returns the score, and the
 * command line that results when the typed words are put into the template. The caller frees its text. */
static struct suggestion match_template(const char *template, const struct typed_line *line)
{
    struct suggestion result = {.text = NULL};
    char template_copy[TEMPLATE_SIZE];
    char *words[TEMPLATE_WORDS_MAX] = {NULL};
    char *options_text = NULL;
    size_t suggestion_size;
    size_t options_size;
    int n_command_words;

    TEXT_COPY(template_copy, template);
    int n_words = split_template(template_copy, words);
    struct template_match match = {
        .command = find_command_by_name(words[0], words[1], &n_command_words),
        .typed = line->words,
        .n_typed = line->n_words,
        .is_used = calloc((size_t)line->n_words + 1, sizeof *match.is_used),
        .suggestion = open_memstream(&result.text, &suggestion_size),
        .options = open_memstream(&options_text, &options_size),
    };
    if (match.command == NULL || match.is_used == NULL || match.suggestion == NULL || match.options == NULL) {
        abort();
    }

    fputs("vipctl", match.suggestion);
    score_template_keywords(&match, words, n_words);
    match_typed_options(&match);
    for (int i = 0; i < line->n_words; i++) {
        bool is_program_name =
            i == line->first_plain_index && list_contains_word(PROGRAM_NAMES, line->words[i]);
        if (is_program_name || list_contains_word(FILLER_WORDS, line->words[i])) {
            match.lost_word |= !is_program_name && !match.is_used[i];
            match.is_used[i] = true;
        }
    }
    bool requires_tail = write_template_words(&match, words, n_words);
    for (int i = 0; i < line->n_words; i++) {
        if (!match.is_used[i]) {
            match.lost_word = true;
            match.score--;
        }
    }

    fclose(match.options);
    fputs(options_text, match.suggestion);
    bool lacks_tail =
        requires_tail &&
        line->tail[0] == NULL; /* The suggestion then has a placeholder, and cannot be run as it is. */
    if (lacks_tail) {
        fputs(" -- COMMAND", match.suggestion);
    }
    for (char **word = line->tail; *word != NULL; word++) {
        write_shell_word(match.suggestion, *word);
    }
    fclose(match.suggestion);
    free(options_text);
    free(match.is_used);
    if (!lacks_tail && could_change_more_than_typed(&match)) {
        free(result.text);
        if (asprintf(&result.text, "vipctl %s --help", match.command->words) < 0) {
            abort();
        }
    }
    result.command = match.command;
    result.score = match.score;
    return result;
}

/*
 * Matches a template against the typed line, and keeps the resulting suggestion if it is the best or the
 * second best so far. The two suggestions that are kept belong to different commands.
 */
static void keep_template_if_among_best_two(const char *template, const struct typed_line *line,
                                            struct suggestion *best, struct suggestion *runner_up)
{
    struct suggestion candidate = match_template(template, line);

    if (candidate.command->run == run_web && line->n_words > 1 && line->words[1][0] != '-') {
        candidate.score -= WEB_COMMAND_PENALTY;
    }
    if (candidate.score > best->score) {
        if (candidate.command == best->command) {
            free(best->text);
        } else {
            free(runner_up->text);
            *runner_up = *best;
        }
        *best = candidate;
    } else if (candidate.score > runner_up->score && candidate.command != best->command) {
        free(runner_up->text);
        *runner_up = candidate;
    } else {
        free(candidate.text);
    }
}

/*
 * Returns a text with one or two suggested command lines, or with advice to read the help if there is no
 * suggestion. The caller frees the text.
 */
static char *format_suggestions(const struct suggestion *best, const struct suggestion *runner_up,
                                const char *first_word)
{
    char *text = NULL;
    int len;

    if (best->text == NULL && first_word != NULL && arguments_is_group(first_word)) {
        len = asprintf(&text, "vipctl %s --help", first_word);
    } else if (best->text == NULL) {
        len = asprintf(&text, "vipctl --help");
    } else if (runner_up->text != NULL && runner_up->score + RUNNER_UP_SCORE_GAP_MAX >= best->score) {
        len = asprintf(&text, "%s\n%s", best->text, runner_up->text);
    } else {
        len = asprintf(&text, "%s", best->text);
    }
    if (len < 0) {
        abort();
    }
    return text;
}

char *words_suggest_command_lines(int argc, char **argv)
{
    struct suggestion best = {.score = SUGGESTION_SCORE_MIN - 1};
    struct suggestion runner_up = {.score = SUGGESTION_SCORE_MIN - 1};
    int tail_index = 1;
    int after_first_word = 1;

    while (tail_index < argc && !streq(argv[tail_index], "--")) {
        tail_index++;
    }
    const char *first_word = arguments_word(argc, argv, &after_first_word);
    const struct typed_line line = {
        .words = argv + 1,
        .n_words = tail_index - 1,
        .first_plain_index = after_first_word - 2,
        .tail = argv + tail_index,
    };

    /* The user may have typed a question, whose question mark is not a part of the last word. */
    if (line.n_words > 0) {
        char *question_mark = strchr(line.words[line.n_words - 1], '?');
        if (question_mark != NULL) {
            *question_mark = '\0';
        }
    }

    FOR_FIRST(command, commands, commands_n) {
        /* A command with alternative arguments has one entry in EXTRA_TEMPLATES for each alternative. */
        if (strchr(command->args, '|') == NULL) {
            keep_template_if_among_best_two(FORMAT_TEMP("%s %s", command->words, command->args), &line, &best,
                                            &runner_up);
        }
    }
    FOR_ALL(template, EXTRA_TEMPLATES) {
        keep_template_if_among_best_two(*template, &line, &best, &runner_up);
    }

    char *text = format_suggestions(&best, &runner_up, first_word);
    free(best.text);
    free(runner_up.text);
    return text;
}
