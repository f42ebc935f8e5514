#ifndef VIPD_WEB_SETTINGS_H
#define VIPD_WEB_SETTINGS_H

/* The options of `vipctl web`, and whether they are permitted together: for other hosts, the page needs encryption and a password. */

#include "base/addr.h"

#define SETTINGS_LISTEN "127.0.0.1:7480"
#define SETTINGS_PORT 7480

struct settings
{
    const char *socket;      /* of the daemon; NULL: the default */
    struct endpoint listen;
    const char *certificate; /* PEM files; NULL: none */
    const char *key;
    const char *passwords;   /* lines NAME:HASH, as htpasswd -B and mkpasswd make them */
    bool behind_proxy;       /* one that encrypts and asks for the password */
};

/* What is wrong, and what to do about it. */
struct settings_fault
{
    char error[256], hint[256];
};

/* "127.0.0.1:7480", "[::1]:80", "localhost:7480", "10.0.0.1", "7480", ":7480" (every address). False: it is none of these. */
bool settings_listen(const char *text, struct endpoint *ret);
/* Whether only this host's own programs reach it. */
bool settings_is_loopback(const struct endpoint *listen);
/* Whether it may be served so; otherwise *ret says why not. */
bool settings_allow(const struct settings *settings, struct settings_fault *ret);

#endif
