/* Scripts of keepalived as health checks: the daemon's own kinds for what the usual one-liners do, which need no program on the
 * nodes and no rights (`killall -0` needs some); a program that runs the script for all others. */

#include "import/keepalived_config.h"

#define SHELL "$`|&;<>()*?'\"\\" /* what only a shell understands */

/* What changes nothing of the exit status. */
static const char *const SILENT[] = {"&>/dev/null", "&> /dev/null", "2>/dev/null", "2> /dev/null", ">/dev/null", "> /dev/null", "2>&1", "|| exit 1"};

static const struct reader /* of a command whose exit status says what a check of vipd does */
{
    const char *command;
    const char *needs, *allows, *with; /* letters of options; `with`: those with a value */
    enum check_kind kind;
} READERS[] = {
    {"killall", "0", "q", "", CHECK_PROCESS}, {"pidof", "", "qsx", "", CHECK_PROCESS}, {"pgrep", "x", "", "", CHECK_PROCESS},
    {"pkill", "0x", "", "", CHECK_PROCESS},   {"test", "", "efrs", "", CHECK_FILE},    {"[", "", "efrs", "", CHECK_FILE},
    {"ping", "", "nq", "cWw", CHECK_PING},    {"nc", "z", "nv", "w", CHECK_TCP},       {"curl", "f", "sSI", "mo", CHECK_HTTP},
    {"curl", "", "sSI", "mo", CHECK_TCP}, /* any answer will do */
};

struct command
{
    char letters[32]; /* of its options */
    const char *words[3]; /* that are none */
    int n_letters, n_words;
};

/* False: more options or words than any that is known has. */
static bool split(struct arena *arena, const char *text, const char *with, struct command *ret)
{
    bool is_value = false;

    *ret = (struct command){.n_words = 0};
    for (text += strcspn(text, BLANKS); *(text += strspn(text, BLANKS)) != '\0';) {
        size_t len = strcspn(text, BLANKS);

        if (is_value) {
            is_value = false;
        } else if (text[0] == '-') {
            if ((size_t)ret->n_letters + len > sizeof ret->letters) {
                return false;
            }
            memcpy(ret->letters + ret->n_letters, text + 1, len - 1);
            ret->n_letters += (int)len - 1;
            is_value = len > 1 && strchr(with, text[len - 1]) != NULL;
        } else if (ret->n_words == 3) {
            return false;
        } else {
            ret->words[ret->n_words++] = arena_copy(arena, text, len);
        }
        text += len;
    }
    return true;
}

static bool take_target(enum check_kind kind, const char *text, struct draft_check *check)
{
    struct target target;

    if (strlen(text) > CHECK_TARGET_MAX_LEN || target_parse(kind, text, &target) != NULL) {
        return false;
    }
    check->kind = kind;
    check->target = text;
    return true;
}

static bool read_as(struct import *import, const struct reader *reader, const char *text, struct draft_check *check)
{
    struct command command;
    bool is_url = reader->command[0] == 'c', is_like = split(&import->arena, text, reader->with, &command) && command.n_words == 1 + (strchr("n[", reader->command[0]) != NULL);

    for (const char *need = reader->needs; *need != '\0'; need++) {
        is_like &= strchr(command.letters, *need) != NULL;
    }
    for (int i = 0; i < command.n_letters; i++) {
        char letter = command.letters[i];

        is_like &= strchr(reader->needs, letter) != NULL || strchr(reader->allows, letter) != NULL || strchr(reader->with, letter) != NULL || (letter > '0' && letter <= '9');
    }
    if (!is_like) {
        return false;
    }
    const char *meant = command.words[0], *slash = strrchr(meant, '/');
    if (reader->kind == CHECK_PROCESS) {
        meant = IMPORT_PRINT(import, "%.*s", TARGET_PROCESS_MAX, slash != NULL ? slash + 1 : meant);
    } else if (reader->kind == CHECK_TCP && !is_url) {
        meant = IMPORT_PRINT(import, "%s:%s", meant, command.words[1]);
    } else if (reader->kind == CHECK_TCP) {
        meant += strncmp(meant, "http://", 7) == 0 ? 7 : 0;
        meant = IMPORT_COPY(import, meant, strcspn(meant, "/?#"));
        meant = strchr(meant, ':') != NULL ? meant : IMPORT_PRINT(import, "%s:80", meant);
    }
    return take_target(reader->kind, meant, check);
}

/* "bash -c '</dev/tcp/127.0.0.1/443'" */
static bool read_connect(struct import *import, const char *command, struct draft_check *check)
{
    const char *at = strstr(command, "</dev/tcp/");
    char host[ADDR_TEXT_MAX], port[6];
    int n = 0;

    return at != NULL && strcspn(command, "&|;") > (size_t)(at - command) && sscanf(at, "</dev/tcp/%45[0-9a-f.:]/%5[0-9]%n", host, port, &n) == 2 && at[n + (at[n] == '\'')] == '\0' &&
           take_target(CHECK_TCP, IMPORT_PRINT(import, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port), check);
}

void script_check(struct import *import, const char *command, const char *user, struct place at, struct draft_check *check)
{
    const char *path = IMPORT_COPY(import, command, strcspn(command, BLANKS)), *slash = strrchr(path, '/');
    char *bare = IMPORT_COPY(import, command, strlen(command));
    bool is_plain = strpbrk(command, SHELL "\n") == NULL;

    for (size_t i = 0; i < LENGTH(SILENT); i++) {
        char *found = strstr(bare, SILENT[i]);

        memset(found != NULL ? found : bare, ' ', found != NULL ? strlen(SILENT[i]) : 0);
    }
    for (size_t i = 0; i < LENGTH(READERS) && strpbrk(bare, SHELL "\n") == NULL; i++) {
        if (streq(slash != NULL ? slash + 1 : path, READERS[i].command) && read_as(import, &READERS[i], bare, check)) {
            return;
        }
    }
    if (read_connect(import, command, check)) {
        return;
    }
    check->kind = CHECK_EXEC;
    check->target = draft_program(import, "checks.d", check->name,
                                  IMPORT_PRINT(import, "#!/bin/sh\n# %s:%d\n%s%s%s\n", at.file, at.line,
                                              user != NULL ? user_call(import, &(struct user_program){"check", check->name, user, 0}) : "", is_plain ? "exec " : "", command));
    note(import, IMPORT_NOTE, at, "script", "runs as the program %s of each node's checks-dir%s; --nodes DIR writes it", check->target, user == NULL ? ", as the user vipd" : "");
    if (!import->scripts_told) {
        import->scripts_told = true;
        note(import, IMPORT_NOTE, at, "script",
             "these programs have to be on every node before the document is applied: a node without one passes no check. Where a script stops keepalived, let it fail instead (exit 1). Where it "
             "needs root, add `script_user root` to global_defs, and import again");
    }
}
