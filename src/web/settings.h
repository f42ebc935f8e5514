#ifndef VIPD_WEB_SETTINGS_H
#define VIPD_WEB_SETTINGS_H

/* The options of `vipctl web`, and their validation. A server that other hosts can reach needs TLS and
 * passwords. */

#include "base/addr.h"

#define SETTINGS_DEFAULT_LISTEN "127.0.0.1:7480"
#define SETTINGS_DEFAULT_PORT 7480
#define SETTINGS_MESSAGE_SIZE 256

struct web_settings
{
    const char *socket; /* path of the daemon's control socket; NULL for the default */
    struct endpoint listen;
    const char *certificate; /* path of the TLS certificate in PEM format, or NULL */
    const char *key;         /* path of the certificate's private key in PEM format, or NULL */
    const char *passwords;   /* path of a file of NAME:HASH lines from `htpasswd -B` or `mkpasswd`, or NULL */
    bool behind_proxy;       /* A reverse proxy provides the encryption and checks the passwords. */
};

/* The reason why a combination of options is rejected, and advice for the user. */
struct settings_error
{
    char error[SETTINGS_MESSAGE_SIZE];
    char hint[SETTINGS_MESSAGE_SIZE];
};

/* Parses the value of --listen. The accepted forms are "127.0.0.1:7480", "[::1]:80", "localhost:7480",
 * "10.0.0.1", "7480" (on loopback) and ":7480" (on all addresses). Returns false if the value is malformed.
 */
bool settings_parse_listen_address(const char *text, struct endpoint *ret);

/* Returns whether the endpoint has a loopback address, so that only programs on this host can connect to it.
 */
bool settings_is_loopback_address(const struct endpoint *listen);

/* Checks that the options are complete and safe together. Returns true if they are; otherwise it fills in
 * *ret. */
bool settings_validate(const struct web_settings *settings, struct settings_error *ret);

#endif
