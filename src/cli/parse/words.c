/* Maps the first words of a command line to a command. Only exact names and exact synonyms are executed. For
 * an unknown command or option, this file finds the most similar name. */

#include <string.h>

#include "base/buffer.h"
#include "base/near.h"
#include "cli/cli.h"

#define SIMILAR_NAMES_MAX 256 /* This exceeds the number of commands, and of one command's options. */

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
    {"vip unpause", "vip resume"},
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

bool words_is_other_tool(const char *word)
{
    static const char *const TOOLS[] = {"pcs", "crm", "ctdb", "kubectl", "ip"};

    FOR_ALL(tool, TOOLS) {
        if (streq(*tool, word)) {
            return true;
        }
    }
    return false;
}

/* Returns the first word of a command's name that is most similar to `word`, in `ret`, or NULL. */
static const char *find_similar_first_word(const char *word, char ret[WORDS_NAME_SIZE])
{
    char first_words[SIMILAR_NAMES_MAX][WORDS_NAME_SIZE];
    const char *names[SIMILAR_NAMES_MAX];
    size_t n = MIN(commands_n, SIMILAR_NAMES_MAX);

    for (size_t i = 0; i < n; i++) {
        TEXT_PRINT(first_words[i], "%.*s", (int)strcspn(commands[i].words, " "), commands[i].words);
        names[i] = first_words[i];
    }
    const char *similar = near_name(word, names, n);
    if (similar == NULL) {
        return NULL;
    }
    text_copy(ret, WORDS_NAME_SIZE, similar);
    return ret;
}

/* Returns the second word of the command of `group` that is most similar to `word`, or NULL. */
static const char *find_similar_second_word(const char *group, const char *word)
{
    const char *names[SIMILAR_NAMES_MAX];
    size_t len = strlen(group);
    size_t n = 0;

    FOR_FIRST(command, commands, MIN(commands_n, SIMILAR_NAMES_MAX)) {
        if (has_prefix(command->words, group) && command->words[len] == ' ') {
            names[n++] = command->words + len + 1;
        }
    }
    return near_name(word, names, n);
}

const char *words_find_similar_command(const char *first, const char *second, char ret[WORDS_NAME_SIZE])
{
    char group[WORDS_NAME_SIZE];

    if (streq(first, "failover") || streq(first, "switchover")) {
        /* These words resemble `takeover`, which can lose changes. */
        text_copy(ret, WORDS_NAME_SIZE, "vip move");
        return ret;
    }
    if (find_similar_first_word(first, group) == NULL) {
        return NULL;
    }
    const char *verb = second != NULL ? find_similar_second_word(group, second) : NULL;
    if (verb != NULL) {
        return text_format(ret, WORDS_NAME_SIZE, "%s %s", group, verb);
    }
    text_copy(ret, WORDS_NAME_SIZE, group);
    return ret;
}

const char *words_find_similar_option(const struct command *command, const char *name)
{
    const struct option_spec *tables[] = {command != NULL ? command->options : NULL, global_options};
    const char *names[SIMILAR_NAMES_MAX];
    size_t n = 0;

    FOR_ALL(table, tables) {
        for (const struct option_spec *option = *table; option != NULL && option->name != NULL; option++) {
            /* A resemblance is no reason to suggest that a safety check is overridden. */
            if (n < SIMILAR_NAMES_MAX && !streq(option->name, "force")) {
                names[n++] = option->name;
            }
        }
    }
    return near_name(name, names, n);
}
