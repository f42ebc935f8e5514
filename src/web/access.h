#ifndef VIPD_WEB_ACCESS_H
#define VIPD_WEB_ACCESS_H

/* Access control of the web server: it validates the Host header of a request, and checks passwords. */

#include <stddef.h>
#include <stdint.h>

#define USERS_MAX 64
#define USER_NAME_SIZE 64
#define USER_HASH_SIZE 256
#define PASSWORDS_BYTES_MAX 65536
#define ACCESS_HEADER_SIZE 512 /* bytes of a cached Authorization header, including the NUL */

/* After a wrong password, further passwords of the same client are not checked for this long. */
#define ACCESS_LOCKOUT_US 250000u

/*
 * This many clients can be locked out individually at a time. While that many are locked out, so is every
 * other client whose Authorization header is not cached.
 */
#define ACCESS_LOCKOUT_SLOTS 4

/* One line of the password file. */
struct web_user
{
    char name[USER_NAME_SIZE];
    char hash[USER_HASH_SIZE];
    /* The last accepted Authorization header is cached here, so that not every request costs a password hash.
     * It is empty until the user has logged in. */
    char accepted_header[ACCESS_HEADER_SIZE];
};

/* The most recent wrong password of one client. */
struct login_failure
{
    uint64_t client;
    uint64_t at_us; /* time of the failure; 0 if this slot was never used */
};

/* The users of the password file, and the recent login failures. */
struct users
{
    unsigned n;
    struct web_user user[USERS_MAX];
    struct login_failure failures[ACCESS_LOCKOUT_SLOTS];
};

enum access_result
{
    ACCESS_GRANTED = 0,
    ACCESS_DENIED,
    ACCESS_LOCKED_OUT, /* The password was not checked, because of recent wrong passwords. */
};

/* Protects a server on loopback against DNS rebinding, where an attacker points his own domain name at
 * 127.0.0.1. Returns true if the Host header is an IP address, "localhost" or a name below "localhost". Also
 * returns true if `host` is NULL, because browsers always send the header. */
bool access_allows_host_header(const char *host);

/* Parses a password file, whose lines have the form NAME:HASH. Empty lines and lines that begin with '#' are
 * skipped. Returns 0, or the number of the first line that is malformed or uses a hash method that this host
 * does not support. For a file without users it returns the number after the last line. */
unsigned users_parse_file(const char *text, struct users *ret);

/* Authenticates a request. `client` identifies the sender, for the lockout after a wrong password. `header`
 * is the whole Authorization header, and `name` and `password` are decoded from it; all three may be NULL.
 * Returns whether access is granted, denied, or blocked by a lockout. */
enum access_result users_authenticate(struct users *users, uint64_t client, const char *header,
                                      const char *name, const char *password, uint64_t now_us);

#endif
