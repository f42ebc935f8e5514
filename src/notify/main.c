/* vipd-notify delivers one notification by SMTP or HTTP.
 *
 * vipd starts this program for each message. It passes the delivery request (delivery_request.h) on standard
 * input, so that the command line contains no secrets. The exit status is an enum delivery_status, and an
 * error or a warning is printed on standard output. */

#include "base/base.h"
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sys/mman.h>
#include <unistd.h>

/* The successor of CURLOPT_PROTOCOLS needs libcurl 7.85. Older versions would allow every protocol. */
#define CURL_DISABLE_DEPRECATION
#include <curl/curl.h>

#include "base/heap.h"
#include "base/file.h"
#include "base/file_text.h"
#include "notify/delivery_request.h"

#define REQUEST_BYTES_MAX (256 << 10)
#define CREDENTIALS_BYTES_MAX (256u << 10)
#define CERTIFICATES_BYTES_MAX (8u << 20)
#define CONNECT_TIMEOUT_MS 8000L
#define TRANSFER_TIMEOUT_MS 25000L /* vipd waits a little longer than this for the program to exit. */
#define RESOLVER_TIMEOUT_S 1
#define RESPONSE_SIZE 120
#define MAIL_URL_SIZE 1024
#define PASSWORD_MECHANISMS "AUTH=PLAIN;AUTH=LOGIN;AUTH=CRAM-MD5;AUTH=DIGEST-MD5;AUTH=NTLM"
#define SENDER_SIZE 512
#define FD_PATH_SIZE 32 /* buffer size for "/proc/self/fd/N" */

/* The exit status of vipd-notify. */
enum delivery_status
{
    DELIVERY_SUCCEEDED = 0, /* The message was delivered. Any output is a warning. */
    DELIVERY_FAILED_TEMPORARILY = 1,
    DELIVERY_REJECTED = 2,
    /*
     * The mail server deferred some recipients with a 4xx reply. The output begins with a bit mask of these
     * recipients, in hexadecimal.
     */
    DELIVERY_PARTLY_DEFERRED = 3,
    DELIVERY_UNREACHABLE = 4, /* No connection to the server was made, so another node may succeed. */
};

/* The state of one transfer, which libcurl's callbacks share. */
struct transfer
{
    const struct delivery_request *request;
    char sender[SENDER_SIZE]; /* envelope sender of a mail */
    char
        from_header[SENDER_SIZE + sizeof "From: vipd <>\r\n"]; /* first line of a mail; empty for a webhook */
    size_t n_bytes_sent;           /* bytes of `from_header` and the message that libcurl has read */
    char response[RESPONSE_SIZE];  /* start of the HTTP response body, or the last SMTP error reply */
    unsigned n_smtp_errors;        /* number of 4xx and 5xx reply lines from the mail server */
    unsigned recipient_number;     /* recipient of the last RCPT command, from 1; 0 after any other command */
    uint64_t deferred_recipients;  /* bit mask of the recipients that got a 4xx reply */
    const char *credentials_error; /* reason why the credentials file is unreadable, or NULL */
};

/* Copies `text` into an in-memory file that stays open until the program exits, and writes a path of that
 * file to `ret_path`. Returns false on failure. */
static bool copy_to_memory_file(const char *text, char ret_path[FD_PATH_SIZE])
{
    int fd = memfd_create("credentials", MFD_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    if (write(fd, text, strlen(text)) != (ssize_t)strlen(text)) {
        return false;
    }
    snprintf(ret_path, FD_PATH_SIZE, "/proc/self/fd/%d", fd);
    return true;
}

/* Returns the path from which libcurl should read the credentials file. libcurl understands neither UTF-16
 * nor byte-order marks, so for such a file the result is `copy_path`, which names a converted copy in memory.
 * Sets *ret_error to a message if the file is unreadable, and otherwise to NULL. */
static const char *prepare_credentials_file(const char *path, char copy_path[FD_PATH_SIZE],
                                            const char **ret_error)
{
    bool is_plain_utf8 = true;
    int err = 0;
    char *text = file_read_as_utf8(path, CREDENTIALS_BYTES_MAX, &is_plain_utf8, &err);

    if (text == NULL) {
        *ret_error = file_error(-err);
        return path;
    }
    *ret_error = NULL;

    bool has_copy = false;
    if (!is_plain_utf8) {
        has_copy = copy_to_memory_file(text, copy_path);
    }
    explicit_bzero(text, strlen(text));
    free(text);
    return has_copy ? copy_path : path;
}

/* Counts the RCPT commands in libcurl's debug output, which is the only way to learn which recipient an SMTP
 * reply refers to. This is the CURLOPT_DEBUGFUNCTION. */
static int track_smtp_recipient(CURL *curl, curl_infotype type, char *bytes, size_t size, void *user_data)
{
    struct transfer *transfer = user_data;

    if (type != CURLINFO_HEADER_OUT) {
        return 0;
    }
    if (size > strlen("RCPT ") && memcmp(bytes, "RCPT ", strlen("RCPT ")) == 0) {
        transfer->recipient_number++;
    } else {
        transfer->recipient_number = 0;
    }
    return 0;
}

/* Gives libcurl the next bytes to send: first the From header of a mail, then the message. Returns their
 * number. This is the CURLOPT_READFUNCTION. */
static size_t read_outgoing_message(char *to, size_t size, size_t n, void *user_data)
{
    struct transfer *transfer = user_data;
    size_t header_len = strlen(transfer->from_header);
    const char *from;
    size_t n_left;

    if (transfer->n_bytes_sent < header_len) {
        from = transfer->from_header + transfer->n_bytes_sent;
        n_left = header_len - transfer->n_bytes_sent;
    } else {
        size_t offset = transfer->n_bytes_sent - header_len;

        from = transfer->request->message + offset;
        n_left = transfer->request->message_len - offset;
    }

    size_t len = MIN(size * n, n_left);
    memcpy(to, from, len);
    transfer->n_bytes_sent += len;
    return len;
}

/* Appends received bytes to the transfer's `response`, as far as they fit. Bytes that are not printable ASCII
 * become spaces. This is the CURLOPT_WRITEFUNCTION. */
static size_t store_response_bytes(char *bytes, size_t size, size_t n, void *user_data)
{
    struct transfer *transfer = user_data;
    size_t used = strlen(transfer->response);

    for (size_t i = 0; i < size * n && used < RESPONSE_SIZE - 1; i++) {
        transfer->response[used++] = bytes[i] >= ' ' && bytes[i] <= '~' ? bytes[i] : ' ';
    }
    transfer->response[used] = '\0';
    return size * n;
}

/* Records a reply line of a mail server if it reports an error (4xx or 5xx). This is the
 * CURLOPT_HEADERFUNCTION; it ignores HTTP headers. */
static size_t record_smtp_error_reply(char *bytes, size_t size, size_t n, void *user_data)
{
    struct transfer *transfer = user_data;
    size_t len = size * n;

    if (!delivery_is_mail(transfer->request) || len <= 3) {
        return len;
    }
    if (bytes[0] != '4' && bytes[0] != '5') {
        return len;
    }
    transfer->n_smtp_errors++;
    if (bytes[0] == '4' && transfer->recipient_number > 0 &&
        transfer->recipient_number <= DELIVERY_RECIPIENTS_MAX) {
        transfer->deferred_recipients |= UINT64_C(1) << (transfer->recipient_number - 1);
    }
    transfer->response[0] = '\0';
    return store_response_bytes(bytes, size, n, transfer);
}

/* Asks the resolver for the canonical form of `name`, which must have static storage. The wait is short,
 * because a DNS failure may be the very event that the mail reports. Returns NULL on failure or timeout. */
static const char *resolve_canonical_name(const char *name)
{
    /* These variables are static because the resolver's thread may still use them after the timeout. */
    static const struct addrinfo hints = {.ai_flags = AI_CANONNAME, .ai_socktype = SOCK_STREAM};
    static struct gaicb query = {.ar_request = &hints};
    const struct gaicb *const queries[] = {&query};
    const struct timespec timeout = {.tv_sec = RESOLVER_TIMEOUT_S};

    query.ar_name = name;
    if (getaddrinfo_a(GAI_NOWAIT, (struct gaicb *[]){&query}, 1, NULL) != 0) {
        return NULL;
    }
    (void)gai_suspend(queries, 1, &timeout); /* gai_error() also reports a query that has not finished. */
    if (gai_error(&query) != 0) {
        return NULL;
    }
    return query.ar_result->ai_canonname;
}

/* Returns this host's name, with its domain if that can be found. On many hosts only the resolver knows the
 * domain. */
static const char *get_qualified_host_name(void)
{
    static char name[HOST_NAME_MAX + 1];

    if (gethostname(name, sizeof name - 1) == 0 && strchr(name, '.') == NULL) {
        const char *canonical_name = resolve_canonical_name(name);
        if (canonical_name != NULL) {
            return canonical_name;
        }
    }
    return name[0] != '\0' ? name : "localhost";
}

/* Chooses the TLS policy for SMTP. By default TLS is opportunistic and unverified, as between mail servers,
 * and is not used with a server on this host. TLS with a valid certificate is required if a password may go
 * to another host, or if the administrator has configured a CA file. */
static void configure_smtp_tls(CURL *curl, const struct delivery_request *request)
{
    bool is_local = delivery_is_to_localhost(request);
    bool must_verify = request->ca != NULL || (request->credentials != NULL && !is_local);
    long tls_mode = CURLUSESSL_TRY;

    if (must_verify) {
        tls_mode = CURLUSESSL_ALL;
    } else if (is_local) {
        tls_mode = CURLUSESSL_NONE;
    }
    curl_easy_setopt(curl, CURLOPT_USE_SSL, tls_mode);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, must_verify ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, must_verify ? 2L : 0L);
}

/* Sets libcurl's options for a mail. Returns the list of recipients, which the caller frees after the
 * transfer. */
static struct curl_slist *configure_mail_transfer(CURL *curl, struct transfer *transfer)
{
    const struct delivery_request *request = transfer->request;
    const char *host_name = get_qualified_host_name();
    const char *at_sign = strchr(request->from, '@');
    bool sender_lacks_domain = at_sign != NULL && at_sign[1] == '\0';
    struct curl_slist *recipients = NULL;
    char url[MAIL_URL_SIZE];

    for (unsigned i = 0; i < request->n_to; i++) {
        recipients = curl_slist_append(recipients, request->to[i]);
    }
    TEXT_PRINT(transfer->sender, "%s%s", request->from, sender_lacks_domain ? host_name : "");
    TEXT_PRINT(transfer->from_header, "From: vipd <%s>\r\n", transfer->sender);

    configure_smtp_tls(curl, request);
    curl_easy_setopt(curl, CURLOPT_URL, delivery_add_ehlo_name_to_url(request, host_name, url, sizeof url));
    /* libcurl would otherwise prefer Kerberos, for which the credentials file has no ticket. */
    curl_easy_setopt(curl, CURLOPT_LOGIN_OPTIONS, PASSWORD_MECHANISMS);
    curl_easy_setopt(curl, CURLOPT_MAIL_FROM, transfer->sender);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, recipients);
    /* One rejected recipient must not prevent delivery to the others. */
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);
    curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, track_smtp_recipient);
    curl_easy_setopt(curl, CURLOPT_DEBUGDATA, transfer);
    return recipients;
}

/* Sets libcurl's options for a webhook. Returns the list of HTTP headers, which the caller frees after the
 * transfer. */
static struct curl_slist *configure_webhook_transfer(CURL *curl, const struct delivery_request *request)
{
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");

    headers = curl_slist_append(headers, "Expect:");
    curl_easy_setopt(curl, CURLOPT_POST, 1L);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)request->message_len);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    /* Redirects are not followed, so that the message goes only to the configured URL. */
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 0L);
    if (request->proxy != NULL) {
        curl_easy_setopt(curl, CURLOPT_PROXY, request->proxy);
    }
    return headers;
}

/* Appends a file of certificates and a line break to `fd`. Returns 0 or a negative errno. */
static int append_certificates(int fd, const char *path)
{
    int err = 0;
    AUTO_FREE char *text = file_read_as_utf8(path, CERTIFICATES_BYTES_MAX, NULL, &err);

    if (text == NULL) {
        return err;
    }
    err = file_write(fd, text, strlen(text));
    if (err != 0) {
        return err;
    }
    return file_write(fd, "\n", 1);
}

/* libcurl reads only one file of authorities. Returns `copy_path`, which then names a file in memory with
 * both `path` and the host's bundle. If either is unreadable, returns `path`, whose error libcurl reports. */
static const char *join_with_host_authorities(const char *path, char copy_path[FD_PATH_SIZE])
{
    const char *bundle = curl_version_info(CURLVERSION_NOW)->cainfo;

    if (bundle == NULL) {
        return path;
    }
    int fd = memfd_create("authorities", MFD_CLOEXEC);
    if (fd < 0) {
        return path;
    }
    if (append_certificates(fd, path) != 0 || append_certificates(fd, bundle) != 0) {
        close(fd);
        return path;
    }
    snprintf(copy_path, FD_PATH_SIZE, "/proc/self/fd/%d", fd);
    return copy_path;
}

/* Sets the libcurl options that mails and webhooks share. libcurl writes its error message to `curl_error`.
 */
static void configure_common_options(CURL *curl, struct transfer *transfer, char curl_error[CURL_ERROR_SIZE])
{
    const struct delivery_request *request = transfer->request;

    curl_easy_setopt(curl, CURLOPT_URL, request->url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS,
                     (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS | CURLPROTO_SMTP | CURLPROTO_SMTPS));
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, TRANSFER_TIMEOUT_MS);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "vipd/" VIPD_VERSION);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, curl_error);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, read_outgoing_message);
    curl_easy_setopt(curl, CURLOPT_READDATA, transfer);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, store_response_bytes);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, record_smtp_error_reply);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, transfer);
    if (request->ca != NULL) {
        char copy_path[FD_PATH_SIZE];

        /* The host's own CA certificates stay trusted too, because webhooks usually go to public servers. */
        curl_easy_setopt(curl, CURLOPT_CAINFO, join_with_host_authorities(request->ca, copy_path));
        curl_easy_setopt(curl, CURLOPT_CAPATH, "/etc/ssl/certs");
    }
    if (request->credentials != NULL && delivery_may_send_password(request)) {
        char copy_path[FD_PATH_SIZE];
        const char *path =
            prepare_credentials_file(request->credentials, copy_path, &transfer->credentials_error);

        curl_easy_setopt(curl, CURLOPT_NETRC, (long)CURL_NETRC_OPTIONAL);
        curl_easy_setopt(curl, CURLOPT_NETRC_FILE, path); /* libcurl copies the string. */
    }
}

/* Returns true if an SMTP reply code or an HTTP status means that a retry cannot succeed. */
static bool is_permanent_failure(long code, bool is_mail)
{
    if (is_mail) {
        return code >= 500;
    }
    /* Request Timeout, Too Early and Too Many Requests are temporary. */
    if (code == 408 || code == 425 || code == 429) {
        return false;
    }
    return code >= 300 && code < 500;
}

/* Prints one line that explains why the delivery failed. `code` is the last HTTP status or SMTP reply code.
 */
static void print_delivery_failure(CURL *curl, CURLcode result, long code, const struct transfer *transfer,
                                   const char *curl_error)
{
    const struct delivery_request *request = transfer->request;
    bool has_response = transfer->response[0] != '\0';

    if (result == CURLE_OK) {
        const char *redirect_url = NULL;

        curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &redirect_url);
        printf("HTTP status %ld%s%s%s", code,
               redirect_url != NULL ? " (a redirect, which vipd does not follow)" : "",
               has_response ? ": " : "", transfer->response);
    } else if (delivery_is_mail(request) && has_response) {
        printf("the mail server replied %s", transfer->response);
    } else {
        printf("%s", curl_error[0] != '\0' ? curl_error : curl_easy_strerror(result));
        if (result == CURLE_PEER_FAILED_VERIFICATION) {
            printf("; to trust a certificate, set 'notify: {ca-file: FILE}' in the node configuration file");
        }
    }

    if (code == 401 && request->credentials != NULL && !delivery_may_send_password(request)) {
        printf("; passwords from the credentials file are sent only over HTTPS");
    } else if (transfer->credentials_error != NULL) {
        printf("; cannot read the credentials file ('notify: {credentials: FILE}'): %s",
               transfer->credentials_error);
    }
    printf("\n");
}

static bool is_server_unreachable(CURL *curl, CURLcode result)
{
    curl_off_t connect_us = 0;

    if (result == CURLE_OPERATION_TIMEDOUT) {
        curl_easy_getinfo(curl, CURLINFO_CONNECT_TIME_T, &connect_us);
        return connect_us == 0;
    }
    return result == CURLE_COULDNT_CONNECT || result == CURLE_COULDNT_RESOLVE_HOST ||
           result == CURLE_COULDNT_RESOLVE_PROXY;
}

/* Classifies a finished transfer, and prints its error or warning if it has one. Returns the exit status. */
static enum delivery_status report_transfer_result(CURL *curl, CURLcode result,
                                                   const struct transfer *transfer, const char *curl_error)
{
    bool is_mail = delivery_is_mail(transfer->request);
    long code = 0;

    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
    if (result == CURLE_OK && is_mail && transfer->deferred_recipients != 0) {
        printf("%jx some recipients were deferred: the mail server replied %s\n",
               transfer->deferred_recipients, transfer->response);
        return DELIVERY_PARTLY_DEFERRED;
    }
    if (result == CURLE_OK && (is_mail || (code >= 200 && code < 300))) {
        if (transfer->n_smtp_errors > 0) {
            printf("some recipients were rejected: %s\n", transfer->response);
        }
        return DELIVERY_SUCCEEDED;
    }
    print_delivery_failure(curl, result, code, transfer, curl_error);

    bool server_replied = result == CURLE_OK || transfer->n_smtp_errors > 0;
    if (server_replied && is_permanent_failure(code, is_mail)) {
        return DELIVERY_REJECTED;
    }
    return is_server_unreachable(curl, result) ? DELIVERY_UNREACHABLE : DELIVERY_FAILED_TEMPORARILY;
}

static enum delivery_status deliver_notification(const struct delivery_request *request)
{
    struct transfer transfer = {.request = request};
    struct curl_slist *recipients_or_headers;
    char curl_error[CURL_ERROR_SIZE] = "";
    CURL *curl = curl_easy_init();

    if (curl == NULL) {
        printf("out of memory\n");
        return DELIVERY_FAILED_TEMPORARILY;
    }
    configure_common_options(curl, &transfer, curl_error);
    if (delivery_is_mail(request)) {
        recipients_or_headers = configure_mail_transfer(curl, &transfer);
    } else {
        recipients_or_headers = configure_webhook_transfer(curl, request);
    }

    CURLcode result = curl_easy_perform(curl);
    if (!delivery_is_mail(request)) {
        delivery_redact_url_in_response(request, transfer.response);
    }

    enum delivery_status status = report_transfer_result(curl, result, &transfer, curl_error);
    curl_easy_cleanup(curl);
    curl_slist_free_all(recipients_or_headers);
    return status;
}

int main(void)
{
    char *input = malloc(REQUEST_BYTES_MAX + 1);
    struct delivery_request request;

    if (input == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(input);
        printf("out of memory\n");
        return DELIVERY_FAILED_TEMPORARILY;
    }

    size_t len = fread(input, 1, REQUEST_BYTES_MAX, stdin);
    input[len] = '\0';
    if (!delivery_request_parse(input, len, &request)) {
        free(input);
        printf("vipd-notify is a helper that vipd starts; it reads a delivery request from standard input\n");
        return DELIVERY_REJECTED;
    }

    enum delivery_status status = deliver_notification(&request);
    free(input);
    return (int)status;
}
