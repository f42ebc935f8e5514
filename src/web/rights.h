#ifndef VIPD_WEB_RIGHTS_H
#define VIPD_WEB_RIGHTS_H

/* The web server drops root's privileges after it has opened its port and read its files. */

#define RIGHTS_STILL_ROOT 1

/* Switches a root process to the user nobody and to the group of the daemon's socket. A process of another
 * user only sets no_new_privs. `socket` is NULL for the default path.
 *
 * Returns 0 or a negative errno. Returns RIGHTS_STILL_ROOT if the user nobody could not open the socket, for
 * example in a directory that only root can enter; the process then stays root, but without capabilities. */
int rights_drop_privileges(const char *socket);

#endif
