#ifndef VIPD_HTTPS_EXCHANGE_H
#define VIPD_HTTPS_EXCHANGE_H

/* One TLS handshake, request and response on a non-blocking TCP connection. */

#include "io/check/https_message.h"

struct exchange;

/* Prepares an exchange on `connection`, which the caller keeps. Returns NULL and *ret_error on a failure. */
struct exchange *exchange_new(const struct https_request *request, int connection,
                              struct check_result *ret_error);

void exchange_free(struct exchange *exchange);

/* Does the next step. Returns the poll(2) events to wait for before the next call, or 0 and *ret_result. */
short exchange_continue(struct exchange *exchange, struct check_result *ret_result);

#endif
