/* Implements the Host header check and the password authentication of the web server. */

#include <crypt.h>
#include <stdlib.h>
#include <string.h>

#include "base/addr.h"
#include "web/access.h"

#define HOST_HEADER_NAME_SIZE 128

/* Returns whether a host name is "localhost" or ends with ".localhost". */
static bool is_localhost_name(const char *name)
{
    size_t len = strlen(name);
    size_t suffix_len = strlen("localhost");

    if (len < suffix_len) {
        return false;
    }
    if (strcasecmp(name + len - suffix_len, "localhost") != 0) {
        return false;
    }
    return len == suffix_len || name[len - suffix_len - 1] == '.';
}

bool access_allows_host_header(const char *host)
{
    char name[HOST_HEADER_NAME_SIZE];
    struct addr addr;

    if (host == NULL) {
        return true;
    }
    bool is_bracketed = host[0] == '[';
    size_t len = is_bracketed ? strcspn(host, "]") + 1 : strcspn(host, ":");
    if (len >= sizeof name) {
        return false;
    }
    if (len > strlen(host)) {
        return false; /* The closing bracket of an IPv6 address is missing. */
    }
    TEXT_PRINT(name, "%.*s", (int)len, host);
    if (is_bracketed) {
        name[len - 1] = '\0';
        return addr_parse(name + 1, &addr) == 0;
    }
    if (is_localhost_name(name)) {
        return true;
    }
    return addr_parse(name, &addr) == 0;
}

static bool password_matches_hash(const char *password, const char *hash)
{
    struct crypt_data *data = calloc(1, sizeof *data);

    if (data == NULL) {
        return false;
    }
    /* crypt_r() reports an error with NULL, or with a string that begins with '*'. */
    const char *computed = crypt_r(password, hash, data);
    bool matches = computed != NULL && computed[0] != '*' && streq(computed, hash);
    free(data);
    return matches;
}

static bool is_supported_password_hash(const char *hash)
{
    int status = crypt_checksalt(hash);

    return hash[0] == '$' && (status == CRYPT_SALT_OK || status == CRYPT_SALT_METHOD_LEGACY);
}

/* Parses one line NAME:HASH into *user, which must be zeroed. Further fields after the hash are ignored.
 * Returns false if the line is malformed, or its hash method is not supported. */
static bool parse_password_line(const char *line, struct web_user *user)
{
    size_t name_len = strcspn(line, ":\r\n");

    if (line[name_len] != ':') {
        return false;
    }
    if (name_len == 0 || name_len >= USER_NAME_SIZE) {
        return false;
    }
    const char *hash = line + name_len + 1;
    size_t hash_len = strcspn(hash, ": \t\r\n");
    if (hash_len == 0 || hash_len >= USER_HASH_SIZE) {
        return false;
    }
    memcpy(user->name, line, name_len);
    memcpy(user->hash, hash, hash_len);
    return is_supported_password_hash(user->hash);
}

static const char *skip_to_next_line(const char *text)
{
    const char *end = text + strcspn(text, "\n");

    return *end == '\n' ? end + 1 : end;
}

unsigned users_parse_file(const char *text, struct users *ret)
{
    struct users users = {.n = 0};
    unsigned line_number = 0;

    for (const char *line = text; *line != '\0'; line = skip_to_next_line(line)) {
        line_number++;
        line += strspn(line, " \t");
        if (strcspn(line, "\r\n") == 0 || line[0] == '#') {
            continue;
        }
        if (users.n == USERS_MAX) {
            return line_number;
        }
        if (!parse_password_line(line, &users.user[users.n])) {
            return line_number;
        }
        users.n++;
    }
    *ret = users;
    return users.n > 0 ? 0 : line_number + 1;
}

/*
 * Returns the entry that records the client's last login failure. If the client has no entry, it returns the
 * entry with the oldest failure, which is the next to be reused.
 */
static struct login_failure *find_login_failure_entry(struct users *users, uint64_t client)
{
    struct login_failure *oldest = &users->failures[0];

    FOR_ALL(failure, users->failures) {
        if (failure->at_us != 0 && failure->client == client) {
            return failure;
        }
        if (failure->at_us < oldest->at_us) {
            oldest = failure;
        }
    }
    return oldest;
}

static bool is_authorization_header_cached(const struct users *users, const char *header)
{
    FOR_FIRST(user, users->user, users->n) {
        if (user->accepted_header[0] != '\0' && streq(user->accepted_header, header)) {
            return true;
        }
    }
    return false;
}

/* Returns the user with this name, or NULL. If the password file repeats a name, its last line counts. */
static struct web_user *find_user_by_name(struct users *users, const char *name)
{
    struct web_user *found = NULL;

    FOR_FIRST(user, users->user, users->n) {
        if (streq(user->name, name)) {
            found = user;
        }
    }
    return found;
}

enum access_result users_authenticate(struct users *users, uint64_t client, const char *header,
                                      const char *name, const char *password, uint64_t now_us)
{
    if (header == NULL) {
        return ACCESS_DENIED;
    }
    if (is_authorization_header_cached(users, header)) {
        return ACCESS_GRANTED;
    }
    if (name == NULL || password == NULL) {
        return ACCESS_DENIED;
    }
    struct login_failure *failure = find_login_failure_entry(users, client);
    if (failure->at_us != 0 && now_us < failure->at_us + ACCESS_LOCKOUT_US) {
        return ACCESS_LOCKED_OUT;
    }

    /* A hash is computed for an unknown name too, so that the response time does not reveal which names
     * exist. */
    struct web_user *user = find_user_by_name(users, name);
    bool matches = password_matches_hash(password, user != NULL ? user->hash : users->user[0].hash);
    if (user == NULL || !matches) {
        *failure = (struct login_failure){.client = client, .at_us = now_us};
        return ACCESS_DENIED;
    }
    if (strlen(header) < sizeof user->accepted_header) {
        TEXT_COPY(user->accepted_header, header);
    }
    return ACCESS_GRANTED;
}
