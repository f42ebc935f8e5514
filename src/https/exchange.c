/* Makes the request of one run of an HTTPS check. Sessions are not resumed, so each run verifies the server's
 * current certificate. */

#include "https/exchange.h"

#include <openssl/err.h>
#include <poll.h>

#include "base/addr.h"
#include "https/trust.h"

#define NOT_ACCEPTED "the certificate is not accepted (see --ca, --host and --insecure): "
#define DEFAULT_PORT_SUFFIX ":443"

static_assert(HTTP_READ_BYTES >= SSL3_RT_MAX_PLAIN_LENGTH, "a read leaves no bytes that poll() cannot see");

enum exchange_stage
{
    EXCHANGE_HANDSHAKE = 0,
    EXCHANGE_SEND,
    EXCHANGE_RECEIVE,
};

struct exchange
{
    SSL *ssl;
    enum exchange_stage stage;
    bool is_insecure;
    char server_name[HTTP_TEXT_SIZE];
    struct http_query query;
    char request[HTTP_REQUEST_SIZE];
    size_t request_len;
    struct http_response response;
};

/* Copies the name or address in a Host header, without brackets, port and final dot. */
static void extract_server_name(const char *host, char ret[HTTP_TEXT_SIZE])
{
    bool has_brackets = host[0] == '[';
    const char *name = has_brackets ? host + 1 : host;
    size_t len = strcspn(name, has_brackets ? "]%" : ":");

    if (len > 0 && name[len - 1] == '.') {
        len--;
    }
    text_copy_padded(ret, HTTP_TEXT_SIZE, name, len);
}

/* Removes the default port and the URL's fragment, which browsers do not send either. */
static void normalise_query(struct http_query *query)
{
    char *port = strrchr(query->host, ':');

    if (port != NULL && streq(port, DEFAULT_PORT_SUFFIX)) {
        *port = '\0';
    }
    query->path[strcspn(query->path, "#")] = '\0';
}

static bool set_up_tls(struct exchange *exchange, SSL_CTX *context, int connection)
{
    struct addr address;

    exchange->ssl = SSL_new(context);
    if (exchange->ssl == NULL || SSL_set_fd(exchange->ssl, connection) != 1) {
        return false;
    }
    if (addr_parse(exchange->server_name, &address) == 0) {
        return true; /* RFC 6066 forbids an address as the server name. */
    }
    return SSL_set_tlsext_host_name(exchange->ssl, exchange->server_name) == 1;
}

struct exchange *exchange_new(const struct https_request *request, int connection,
                              struct check_result *ret_error)
{
    SSL_CTX *context = trust_get_context(request, ret_error);

    if (context == NULL) {
        return NULL;
    }
    struct exchange *exchange = calloc(1, sizeof *exchange);
    if (exchange == NULL) {
        *ret_error = check_make_result(CHECK_NOT_RUN, "out of memory");
        return NULL;
    }
    exchange->is_insecure = request->is_insecure != 0;
    exchange->query = request->query;
    normalise_query(&exchange->query);
    extract_server_name(exchange->query.host, exchange->server_name);
    exchange->request_len = http_format_request(&exchange->query, exchange->request);
    exchange->response.query = &exchange->query;
    exchange->response.is_lenient = true;
    if (!set_up_tls(exchange, context, connection)) {
        *ret_error = check_make_result(CHECK_NOT_RUN, "cannot set up TLS: %s", trust_describe_error());
        exchange_free(exchange);
        return NULL;
    }
    return exchange;
}

void exchange_free(struct exchange *exchange)
{
    SSL_free(exchange->ssl);
    free(exchange);
}

/* Returns the events that an unsuccessful call of OpenSSL waits for, or 0 if the connection has ended. */
static short get_awaited_events(const struct exchange *exchange, int returned)
{
    int error = SSL_get_error(exchange->ssl, returned);

    if (error == SSL_ERROR_WANT_READ) {
        return POLLIN;
    }
    return error == SSL_ERROR_WANT_WRITE ? POLLOUT : 0;
}

static struct check_result describe_failed_handshake(const struct exchange *exchange)
{
    long verdict = SSL_get_verify_result(exchange->ssl);

    if (!exchange->is_insecure && verdict != X509_V_OK) {
        return check_make_result(CHECK_FAILED, NOT_ACCEPTED "%s", X509_verify_cert_error_string(verdict));
    }
    return check_make_result(CHECK_FAILED, "the TLS handshake failed: %s", trust_describe_error());
}

static short continue_handshake(struct exchange *exchange, struct check_result *ret_result)
{
    int returned = SSL_connect(exchange->ssl);

    if (returned != 1) {
        short events = get_awaited_events(exchange, returned);
        if (events == 0) {
            *ret_result = describe_failed_handshake(exchange);
        }
        return events;
    }
    X509 *certificate = SSL_get0_peer_certificate(exchange->ssl);
    if (!exchange->is_insecure &&
        (certificate == NULL || !trust_matches_name(certificate, exchange->server_name))) {
        *ret_result = check_make_result(CHECK_FAILED, NOT_ACCEPTED "it is not for %s", exchange->server_name);
        return 0;
    }
    exchange->stage = EXCHANGE_SEND;
    return POLLOUT;
}

static short send_request(struct exchange *exchange, struct check_result *ret_result)
{
    int n = SSL_write(exchange->ssl, exchange->request, (int)exchange->request_len);

    if (n > 0) {
        exchange->stage = EXCHANGE_RECEIVE;
        return POLLIN;
    }
    short events = get_awaited_events(exchange, n);
    if (events == 0) {
        *ret_result = check_make_result(CHECK_FAILED, "cannot send the request: %s", trust_describe_error());
    }
    return events;
}

static short receive_response(struct exchange *exchange, struct check_result *ret_result)
{
    char bytes[HTTP_READ_BYTES];
    int n = SSL_read(exchange->ssl, bytes, sizeof bytes);

    if (n > 0) {
        if (!http_parse_response(&exchange->response, bytes, (size_t)n)) {
            return POLLIN;
        }
        (void)SSL_shutdown(exchange->ssl); /* The alert only keeps the server from logging an error. */
    } else if (SSL_get_error(exchange->ssl, n) == SSL_ERROR_ZERO_RETURN) {
        http_end_response(&exchange->response, NULL);
    } else {
        short events = get_awaited_events(exchange, n);
        if (events != 0) {
            return events;
        }
        http_end_response(&exchange->response, trust_describe_error());
    }
    *ret_result = exchange->response.result;
    return 0;
}

short exchange_continue(struct exchange *exchange, struct check_result *ret_result)
{
    /* The errors of other connections must not be taken for this one's. */
    ERR_clear_error();
    errno = 0;

    switch (exchange->stage) {
    case EXCHANGE_HANDSHAKE:
        return continue_handshake(exchange, ret_result);
    case EXCHANGE_SEND:
        return send_request(exchange, ret_result);
    case EXCHANGE_RECEIVE:
        return receive_response(exchange, ret_result);
    }
    abort();
}
