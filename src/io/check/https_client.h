#ifndef VIPD_IO_CHECK_HTTPS_CLIENT_H
#define VIPD_IO_CHECK_HTTPS_CLIENT_H

/* The daemon's side of vipd-https. Only the event loop may call these functions. */

#include "io/check/https_message.h"
#include "io/process/launcher.h"

#define HTTPS_PROGRAM "vipd-https"

struct https_client;

/* Returns a client whose process is not started yet, or NULL if memory runs out. */
struct https_client *https_client_new(struct launcher *launcher);

/* Kills the process and frees the client. */
void https_client_free(struct https_client *client);

/* Passes a request and a copy of `connection` to vipd-https, which is started if necessary. Returns the
 * channel for the replies, which the caller closes, or -errno. */
[[nodiscard]] int https_client_send_request(struct https_client *client, const struct https_request *request,
                                            int connection);

/* Kills a process that has hung. A later request starts a new one. */
void https_client_kill_process(struct https_client *client);

/* Returns how the previous process ended, or `otherwise` if none has ended. */
const char *https_client_get_last_exit(const struct https_client *client, const char *otherwise);

#endif
