#ifndef VIPD_WEB_SERVER_H
#define VIPD_WEB_SERVER_H

/* The HTTP server of vipd-web. It serves the page, the event stream, the JSON API, /metrics and /healthz. */

#include "web/access.h"
#include "web/settings.h"

#define CONNECTIONS_WEB_MAX 256    /* concurrent HTTP connections in total */
#define CONNECTIONS_CLIENT_MAX 128 /* concurrent connections from one address, except with --behind-proxy */
#define REQUEST_BYTES_MAX 16384    /* size limit of the request line and the headers */
#define REQUEST_S_MAX 20           /* seconds in which a client must send its request */
#define RESPONSE_S_MAX 120 /* seconds in which a client must read a response other than the event stream */

/* Everything that main() prepares for the server before it drops its privileges. */
struct server_resources
{
    const struct web_settings *settings;
    const char *certificate_pem; /* content of the certificate file; NULL without TLS */
    const char *key_pem;         /* content of the private key file; NULL without TLS */
    struct users *users;         /* NULL if no password is required */
    int listen_fd;
};

/* Serves HTTP requests on the calling thread. Returns only after an error, with a negative errno; -EINVAL
 * means that libmicrohttpd did not start, for example because of an invalid certificate. */
int server_run(const struct server_resources *resources);

#endif
