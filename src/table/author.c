/* Formats and splits the author of a change. */

#include "table/author.h"

#include <string.h>

#include "base/buffer.h"
#include "table/format.h"

#define USER_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@\\"
#define NODE_MAX_LEN 15

/* These apply to USER_IN_WHO_FORMAT. */
#define NAMES_MAX_LEN ((int)(WHO_SIZE - sizeof "uid 0 on  ()"))
#define USER_MIN_LEN 8 /* The node's name is shortened to leave this much space for the user's. */

bool author_is_valid_user(const char *user)
{
    size_t len = strlen(user);

    return len > 0 && len <= NAME_MAX_LEN && strspn(user, USER_CHARS) == len;
}

static void format_with_user_in_who(const char *node, const char *sudo_user, char ret[WHO_SIZE])
{
    int node_len = (int)strnlen(node, NODE_MAX_LEN);

    node_len = MIN(node_len, NAMES_MAX_LEN - (int)strnlen(sudo_user, USER_MIN_LEN));
    text_format(ret, WHO_SIZE, "uid 0 on %.*s (%.*s)", node_len, node, NAMES_MAX_LEN - node_len, sudo_user);
}

struct author author_make_stored(uint32_t uid, const char *node, const char *sudo_user, uint32_t format)
{
    struct author author = {.sudo_user = ""};

    text_format(author.who, WHO_SIZE, "uid %u on %.*s", uid, NODE_MAX_LEN, node);
    if (uid != 0 || sudo_user == NULL || !author_is_valid_user(sudo_user)) {
        return author;
    }
    if (format >= SUDO_USER_FORMAT) {
        text_format(author.sudo_user, WHO_SIZE, "%s", sudo_user);
    } else if (format == USER_IN_WHO_FORMAT) {
        format_with_user_in_who(node, sudo_user, author.who);
    }
    return author;
}

struct author author_from_stored(const char *who, const char *sudo_user)
{
    struct author author;
    const char *suffix = strstr(who, " (");

    if (suffix == NULL) {
        text_format(author.who, WHO_SIZE, "%s", who);
        text_format(author.sudo_user, WHO_SIZE, "%s", sudo_user);
        return author;
    }
    const char *user = suffix + strlen(" (");
    text_format(author.who, WHO_SIZE, "%.*s", (int)(suffix - who), who);
    text_format(author.sudo_user, WHO_SIZE, "%.*s", (int)strcspn(user, ")"), user);
    return author;
}
