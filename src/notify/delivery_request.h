#ifndef VIPD_NOTIFY_DELIVERY_REQUEST_H
#define VIPD_NOTIFY_DELIVERY_REQUEST_H

/* The delivery request that vipd passes to vipd-notify on standard input. It consists of header lines of the
 * form "KEY VALUE", an empty line, and the message.
 *
 *     url smtp://mail.example.com:587      or smtps://, http://, https://
 *     from vipd@example.com                sender of a mail; this host's full name is appended to "vipd@"
 *     to ops@example.com                   recipient of a mail; one line for each
 *     credentials /etc/vipd/netrc          file with user names and passwords
 *     ca /etc/vipd/mail-ca.pem             certificates to trust in addition to the host's
 *     proxy http://proxy.example.com:3128  proxy for a webhook
 */

#include <stddef.h>

#define DELIVERY_RECIPIENTS_MAX 64 /* maximum number of recipients of a mail */

/* A parsed delivery request. A field is NULL if the request lacks its header line. */
struct delivery_request
{
    const char *url;
    const char *from;
    const char *credentials;
    const char *proxy;
    const char *ca;
    unsigned n_to;
    const char *to[DELIVERY_RECIPIENTS_MAX];
    const char *message;
    size_t message_len;
};

/* Parses a delivery request of `len` bytes, which a NUL must follow. Returns false if the request is invalid.
 * The function modifies `bytes`, and *ret points into them. */
bool delivery_request_parse(char *bytes, size_t len, struct delivery_request *ret);

/* Returns true if the request's URL names a mail server, and false if it is a webhook. */
bool delivery_is_mail(const struct delivery_request *request);

/* Returns true if the host in the request's URL is "localhost" or a loopback address in its usual notation.
 */
bool delivery_is_to_localhost(const struct delivery_request *request);

/*
 * Returns true if a password from the credentials file may be sent with this request. A webhook must use
 * HTTPS, or go to this host without a proxy. Mail always qualifies, because main.c sends a password to a
 * mail server on another host only over TLS with a valid certificate.
 */
bool delivery_may_send_password(const struct delivery_request *request);

/* Appends `host_name` as a path to the URL of a mail server. libcurl sends the path in its EHLO command;
 * without a path it sends the unqualified host name, which many servers reject. Returns `ret`, or the
 * request's own URL if that already has a path, if `host_name` has no domain, or if `ret` is too small. */
const char *delivery_add_ehlo_name_to_url(const struct delivery_request *request, const char *host_name,
                                          char *ret, size_t size);

/* Replaces with "***", in place, each part of a server's response that repeats the request's URL, as in
 * "Cannot POST /hooks/abc". The URL of a webhook is often a secret, and responses appear in lists and logs.
 */
void delivery_redact_url_in_response(const struct delivery_request *request, char *response);

#endif
