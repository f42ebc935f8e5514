/* Recognises the clients of container engines by their command lines. See container_client.h. */

#include "units/container_client.h"

#include <limits.h>

#include "base/buffer.h"

static const char *const CLIENTS[] = {"docker",         "docker-compose", "podman",
                                      "podman-compose", "podman-remote",  "nerdctl"};
static const char *const PYTHON_MODULES[] = {"compose", "podman_compose"};
/* Any other program may have a client's name as an argument, and must still be killed. */
static const char *const INTERPRETERS[] = {"python", "pypy", "platform-python", "sh", "bash", "dash", "perl",
                                           "ruby",   "node"};
static const char *const OPTIONS_WITH_VALUE[] = {"-W", "-X", "-o"};

static bool is_listed(const char *word, const char *const *list, size_t n)
{
    FOR_FIRST(item, list, n) {
        if (streq(word, *item)) {
            return true;
        }
    }
    return false;
}

/* Copies the next word to `ret`, and advances *cursor past it. Returns false if there is none. */
static bool read_word(const char **cursor, char ret[PATH_MAX])
{
    const char *word = *cursor + strspn(*cursor, " ");

    if (*word == '\0') {
        return false;
    }
    const char *delimiter = " ";
    if (*word == '"') {
        delimiter = "\"";
        word++;
    }
    size_t length = strcspn(word, delimiter);
    text_copy(ret, MIN(length + 1, (size_t)PATH_MAX), word);
    *cursor = word + length;
    if (**cursor != '\0') {
        (*cursor)++;
    }
    return true;
}

static bool is_client(const char *path)
{
    return is_listed(basename(path), CLIENTS, countof(CLIENTS));
}

/* The name may end with a version, as in "python3.11". */
static bool is_interpreter(const char *path)
{
    const char *name = basename(path);

    FOR_ALL(interpreter, INTERPRETERS) {
        size_t length = strlen(*interpreter);
        if (strncmp(name, *interpreter, length) != 0) {
            continue;
        }
        const char *version = name + length;
        if (strspn(version, "0123456789.") == strlen(version)) {
            return true;
        }
    }
    return false;
}

/* Returns whether an interpreter's arguments name a client as the script. */
static bool is_script_client(const char *arguments)
{
    char word[PATH_MAX];

    while (read_word(&arguments, word)) {
        if (word[0] != '-') {
            return is_client(word);
        }
        if (streq(word, "-c")) {
            return false; /* A client that this command starts is a process of its own. */
        }
        if (streq(word, "-m")) {
            return read_word(&arguments, word) && is_listed(word, PYTHON_MODULES, countof(PYTHON_MODULES));
        }
        if (is_listed(word, OPTIONS_WITH_VALUE, countof(OPTIONS_WITH_VALUE)) &&
            !read_word(&arguments, word)) {
            return false;
        }
    }
    return false;
}

bool container_client_matches(const char *command_line)
{
    char program[PATH_MAX];

    if (!read_word(&command_line, program)) {
        return false;
    }
    if (is_interpreter(program)) {
        return is_script_client(command_line);
    }
    return is_client(program);
}
