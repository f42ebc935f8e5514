#include <crypt.h>

#include "base/addr.h"
#include "web/access.h"

bool access_host(const char *host)
{
    static const char local[] = "localhost";
    char name[128];
    struct addr addr;

    if (host == NULL) {
        return true;
    }
    size_t n = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":");
    if (n >= sizeof name || n > strlen(host)) {
        return false;
    }
    TEXT_PRINT(name, "%.*s", (int)n, host);
    if (name[0] == '[') {
        name[n - 1] = '\0';
        return addr_parse(name + 1, &addr) == 0;
    }
    size_t tail = sizeof local - 1;
    bool is_local = n >= tail && strcasecmp(name + n - tail, local) == 0 && (n == tail || name[n - tail - 1] == '.');
    return is_local || addr_parse(name, &addr) == 0;
}

/* Whether the hash is that of the password. */
static bool fits(const char *password, const char *hash)
{
    struct crypt_data *data = calloc(1, sizeof *data);
    const char *made = data == NULL ? NULL : crypt_r(password, hash, data);
    size_t n = strlen(hash);
    unsigned differs = made == NULL || made[0] == '*' || strlen(made) != n;

    for (size_t i = 0; i < n && !differs; i++) {
        differs |= (unsigned char)(made[i] ^ hash[i]);
    }
    free(data);
    return differs == 0;
}

static bool is_known(const char *hash)
{
    int r = crypt_checksalt(hash);

    return hash[0] != '\0' && (r == CRYPT_SALT_OK || r == CRYPT_SALT_METHOD_LEGACY) && hash[0] == '$';
}

unsigned users_read(const char *text, struct users *ret)
{
    struct users users = { .n = 0 };
    unsigned line = 0;

    for (const char *at = text; *at != '\0'; at += strcspn(at, "\n"), at += *at == '\n') {
        at += strspn(at, " \t");
        size_t n = strcspn(at, "\r\n"), name = strcspn(at, ":\r\n"), hash = name < n ? strcspn(at + name + 1, ": \t\r\n") : 0;
        line++;
        if (n == 0 || at[0] == '#') {
            continue;
        }
        if (name == 0 || name >= USER_NAME_SIZE || hash == 0 || hash >= USER_HASH_SIZE || users.n == USERS_MAX) {
            return line;
        }
        struct user *user = &users.user[users.n++];
        memcpy(user->name, at, name);
        memcpy(user->hash, at + name + 1, hash);
        if (!is_known(user->hash)) {
            return line;
        }
    }
    *ret = users;
    return users.n > 0 ? 0 : line + 1;
}

/* Where a failure of the client is kept, or would be: its own place, or the one that was free for longest. */
static struct failure *failure_of(struct users *users, uint64_t client)
{
    struct failure *oldest = &users->failures[0];

    FOR_FIRST(failure, users->failures, ACCESS_FAILED_CLIENTS) {
        if (failure->at_us != 0 && failure->client == client) {
            return failure;
        }
        oldest = failure->at_us < oldest->at_us ? failure : oldest;
    }
    return oldest;
}

enum access users_check(struct users *users, uint64_t client, const char *header, const char *name, const char *password, uint64_t now_us)
{
    struct user *user = NULL;

    for (unsigned i = 0; i < users->n; i++) {
        if (header != NULL && users->user[i].header[0] != '\0' && streq(users->user[i].header, header)) {
            return ACCESS_GRANTED;
        }
        user = name != NULL && streq(users->user[i].name, name) ? &users->user[i] : user;
    }
    if (header == NULL || name == NULL || password == NULL) {
        return ACCESS_REFUSED;
    }
    struct failure *failure = failure_of(users, client);
    if (failure->at_us != 0 && now_us < failure->at_us + ACCESS_FAILED_US) {
        return ACCESS_LATER;
    }
    /* who is unknown costs as much as a wrong password */
    if (!fits(password, (user != NULL ? user : &users->user[0])->hash) || user == NULL) {
        *failure = (struct failure){ .client = client, .at_us = now_us };
        return ACCESS_REFUSED;
    }
    if (strlen(header) < sizeof user->header) {
        TEXT_COPY(user->header, header);
    }
    return ACCESS_GRANTED;
}
