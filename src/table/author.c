/* Formats and splits the author of a change. */

#include "table/author.h"

#include <string.h>

#include "base/buffer.h"

#define USER_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@\\"
#define NODE_MAX_LEN 15

bool author_is_valid_user(const char *user)
{
    size_t len = strlen(user);

    return len > 0 && len <= NAME_MAX_LEN && strspn(user, USER_CHARS) == len;
}

struct author author_make_stored(uint32_t uid, const char *node, const char *sudo_user)
{
    struct author author = {.sudo_user = ""};

    text_format(author.who, WHO_SIZE, "uid %u on %.*s", uid, NODE_MAX_LEN, node);
    if (uid == 0 && sudo_user != NULL && author_is_valid_user(sudo_user)) {
        text_format(author.sudo_user, WHO_SIZE, "%s", sudo_user);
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
