#ifndef VIPD_BASE_HIDDEN_PATH_H
#define VIPD_BASE_HIDDEN_PATH_H

/* vipd.service sets PrivateTmp= and ProtectHome=, which hide some directories from checks and hooks. */

/* This format for a warning takes the result of hidden_path_find(). */
#define HIDDEN_PATH_WARNING                                                                                  \
    "vipd.service hides the host's %s from checks and hooks, so they see no file there. Use a directory "    \
    "such as /run or /var/lib"

/* Searches a path or a shell command for a path in a hidden directory. Returns that directory as a static
 * string, or NULL if there is none. */
const char *hidden_path_find(const char *text);

#endif
