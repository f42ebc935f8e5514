/* vipd-notify: delivers one message of a notification, by SMTP or HTTP. vipd starts it for each, and passes everything on standard input
 * (order.h), so that its command line contains no secrets.
 *
 * Exit status: 0 delivered (with a warning, if it prints one); 1 failed for the moment, try again; 2 refused; 3 a mail server accepted it for some
 * addresses only, and may accept the others later: the output begins with these, as bits of a hexadecimal number. */

#include "base/base.h"
#include <netdb.h>

#include <sys/mman.h>
#include <unistd.h>

#include <curl/curl.h>

#include "base/file.h"
#include "base/file_text.h"
#include "notify/order.h"

#define ORDER_BYTES_MAX (256 << 10)
#define CONNECT_MS 8000L
#define ALL_MS 25000L /* vipd waits a little longer */
#define ANSWER_SIZE 120
#define URL_SIZE 1024 /* of a mail server, with this host's name */
#define SENDER_SIZE 512
#define CREDENTIALS_BYTES_MAX (256u << 10)

enum
{
    DELIVERED = 0,
    NOT_NOW = 1,
    REFUSED = 2,
    PARTLY = 3,
};

struct talk
{
    const struct order *order;
    char from[SENDER_SIZE], head[SENDER_SIZE + sizeof "From: vipd <>\r\n"]; /* of a mail: its sender, the header's first line */
    size_t sent;              /* of both */
    char answer[ANSWER_SIZE]; /* the beginning of what the other side said, or its last refusal */
    unsigned refused;         /* addresses of a mail */
    unsigned asked;           /* so many addresses were told to the mail server; 0: it is not about them */
    uint64_t later;           /* bits: these it does not take now */
    const char *no_credentials; /* why their file could not be read; NULL: it was, or there is none */
};

/* The path of the file with passwords. libcurl knows neither UTF-16 nor byte-order marks: of such a file, the path of a copy in memory. */
static const char *credentials_path(const char *path, char ret[32], const char **ret_trouble)
{
    bool same = true;
    int error = 0, fd;
    char *text = file_text(path, CREDENTIALS_BYTES_MAX, &same, &error);

    *ret_trouble = text == NULL ? file_error(-error) : NULL;
    if (text != NULL && !same && (fd = memfd_create("credentials", MFD_CLOEXEC)) >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text)) {
        snprintf(ret, 32, "/proc/self/fd/%d", fd);
        path = ret;
    }
    if (text != NULL) {
        explicit_bzero(text, strlen(text));
    }
    free(text);
    return path;
}

/* The library's log of a mail tells which address an answer is about. */
static int on_command(CURL *curl, curl_infotype type, char *bytes, size_t size, void *ud)
{
    struct talk *talk = ud;

    if (type == CURLINFO_HEADER_OUT) {
        talk->asked = size > 5 && memcmp(bytes, "RCPT ", 5) == 0 ? talk->asked + 1 : 0;
    }
    return 0;
}

static size_t on_read(char *to, size_t size, size_t n, void *ud)
{
    struct talk *talk = ud;
    size_t head = strlen(talk->head);
    const char *from = talk->sent < head ? talk->head + talk->sent : talk->order->message + (talk->sent - head);
    size_t left = talk->sent < head ? head - talk->sent : head + talk->order->message_len - talk->sent;
    size_t take = MIN(size * n, left);

    memcpy(to, from, take);
    talk->sent += take;
    return take;
}

static size_t on_answer(char *bytes, size_t size, size_t n, void *ud)
{
    struct talk *talk = ud;
    size_t used = strlen(talk->answer);

    for (size_t i = 0; i < size * n && used < ANSWER_SIZE - 1; i++) {
        talk->answer[used++] = bytes[i] >= ' ' && bytes[i] <= '~' ? bytes[i] : ' ';
    }
    talk->answer[used] = '\0';
    return size * n;
}

/* An SMTP server's lines: a refusal is kept. */
static size_t on_header(char *bytes, size_t size, size_t n, void *ud)
{
    struct talk *talk = ud;

    if (order_is_mail(talk->order) && size * n > 3 && (bytes[0] == '4' || bytes[0] == '5')) {
        talk->refused++;
        talk->later |= bytes[0] == '4' && talk->asked > 0 && talk->asked <= ORDER_TO_MAX ? UINT64_C(1) << (talk->asked - 1) : 0;
        talk->answer[0] = '\0';
        (void)on_answer(bytes, size, n, ud);
    }
    return size * n;
}

/* With its domain, which on many hosts only the resolver knows. A mail does not wait for that longer than a moment: DNS may be what failed. */
static const char *full_name(void)
{
    static char name[HOST_NAME_MAX + 1];
    static const struct addrinfo hints = {.ai_flags = AI_CANONNAME, .ai_socktype = SOCK_STREAM};
    static struct gaicb asked = {.ar_name = name, .ar_request = &hints}; /* a thread may go on with it */
    const struct gaicb *const list[] = {&asked};
    const struct timespec moment = {.tv_sec = 1};

    if (gethostname(name, sizeof name - 1) == 0 && strchr(name, '.') == NULL &&
        getaddrinfo_a(GAI_NOWAIT, (struct gaicb *[]){&asked}, 1, NULL) == 0) {
        (void)gai_suspend(list, 1, &moment);
        if (gai_error(&asked) == 0 && asked.ar_result->ai_canonname != NULL) {
            return asked.ar_result->ai_canonname;
        }
    }
    return name[0] != '\0' ? name : "localhost";
}

/* Mail servers are spoken to as they speak to each other: encrypted where they can, whoever they are. A password goes only to one that
 * can prove who it is, or to this very host; so does everything where the administrator said whom to trust. */
static void set_mail(CURL *curl, struct talk *talk, struct curl_slist *to)
{
    const struct order *order = talk->order;
    const char *host = full_name(), *at = strchr(order->from, '@');
    char url[URL_SIZE];
    bool secret = order->ca != NULL || (order->credentials != NULL && !order_is_local(order));

    curl_easy_setopt(curl, CURLOPT_USE_SSL, secret ? (long)CURLUSESSL_ALL : order_is_local(order) ? (long)CURLUSESSL_NONE : (long)CURLUSESSL_TRY);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, secret ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, secret ? 2L : 0L);
    curl_easy_setopt(curl, CURLOPT_URL, order_greeting(order, host, url, sizeof url));
    TEXT_PRINT(talk->from, "%s%s", order->from, at != NULL && at[1] == '\0' ? host : "");
    TEXT_PRINT(talk->head, "From: vipd <%s>\r\n", talk->from);
    curl_easy_setopt(curl, CURLOPT_MAIL_FROM, talk->from);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, to);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L); /* one wrong address keeps it from nobody else */
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
}

static void set_webhook(CURL *curl, const struct order *order, struct curl_slist *headers)
{
    curl_easy_setopt(curl, CURLOPT_POST, 1L);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)order->message_len);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 0L); /* the message goes where the administrator said, or nowhere */
    if (order->proxy != NULL) {
        curl_easy_setopt(curl, CURLOPT_PROXY, order->proxy);
    }
}

static bool is_for_good(long code, bool mail)
{
    return mail ? code >= 500 : code >= 300 && code < 500 && code != 408 && code != 425 && code != 429;
}

static int judge(CURL *curl, CURLcode rv, const struct talk *talk, const char *error)
{
    const char *lacks = talk->no_credentials != NULL ? "; the file that 'notify: {credentials: FILE}' names cannot be read: " : "";
    const char *why = talk->no_credentials != NULL ? talk->no_credentials : "";
    bool mail = order_is_mail(talk->order);
    long code = 0;

    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
    if (code == 401 && talk->order->credentials != NULL && !order_hides_password(talk->order)) {
        lacks = "; passwords of the credentials' file are sent by https only";
    }
    if (rv == CURLE_OK && mail && talk->later != 0) {
        printf("%jx some addresses have to wait: the mail server says %s\n", talk->later, talk->answer);
        return PARTLY;
    }
    if (rv == CURLE_OK && (mail || (code >= 200 && code < 300))) {
        if (talk->refused > 0) {
            printf("some addresses were refused: %s\n", talk->answer);
        }
        return DELIVERED;
    }
    if (rv == CURLE_OK) {
        const char *where = NULL;
        curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &where);
        printf("HTTP status %ld%s%s%s%s%s\n", code, where != NULL ? ", a redirection, which is not followed" : "", talk->answer[0] != '\0' ? ": " : "",
               talk->answer, lacks, why);
    } else if (mail && talk->answer[0] != '\0') {
        printf("the mail server says %s%s%s\n", talk->answer, lacks, why);
    } else {
        printf("%s%s%s%s\n", error[0] != '\0' ? error : curl_easy_strerror(rv),
               rv == CURLE_PEER_FAILED_VERIFICATION ? "; 'notify: {ca-file: FILE}' in the node's file names a certificate to trust" : "",
               lacks, why);
    }
    return (rv == CURLE_OK || talk->refused > 0) && is_for_good(code, mail) ? REFUSED : NOT_NOW;
}

static int deliver(const struct order *order)
{
    struct talk talk = {.order = order};
    struct curl_slist *list = NULL;
    char error[CURL_ERROR_SIZE] = "", credentials[32];
    CURL *curl = curl_easy_init();

    if (curl == NULL) {
        printf("out of memory\n");
        return NOT_NOW;
    }
    for (unsigned i = 0; i < order->n_to; i++) {
        list = curl_slist_append(list, order->to[i]);
    }
    curl_easy_setopt(curl, CURLOPT_URL, order->url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https,smtp,smtps");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, ALL_MS);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "vipd/" VIPD_VERSION);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_read);
    curl_easy_setopt(curl, CURLOPT_READDATA, &talk);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_answer);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &talk);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, &talk);
    if (order->ca != NULL) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, order->ca);
        curl_easy_setopt(curl, CURLOPT_CAPATH, "/etc/ssl/certs"); /* webhooks go to others */
    }
    if (order->credentials != NULL && order_hides_password(order)) {
        curl_easy_setopt(curl, CURLOPT_NETRC, (long)CURL_NETRC_OPTIONAL);
        curl_easy_setopt(curl, CURLOPT_NETRC_FILE, credentials_path(order->credentials, credentials, &talk.no_credentials));
    }
    if (order_is_mail(order)) {
        set_mail(curl, &talk, list);
        curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);
        curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, on_command);
        curl_easy_setopt(curl, CURLOPT_DEBUGDATA, &talk);
    } else {
        list = curl_slist_append(curl_slist_append(list, "Content-Type: application/json"), "Expect:");
        set_webhook(curl, order, list);
    }
    CURLcode rv = curl_easy_perform(curl);
    if (!order_is_mail(order)) {
        order_cover(order, talk.answer);
    }
    int status = judge(curl, rv, &talk, error);
    curl_easy_cleanup(curl);
    curl_slist_free_all(list);
    return status;
}

int main(void)
{
    char *bytes = malloc(ORDER_BYTES_MAX + 1);
    struct order order;

    if (bytes == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(bytes);
        printf("out of memory\n");
        return NOT_NOW;
    }
    size_t len = fread(bytes, 1, ORDER_BYTES_MAX, stdin);
    bytes[len] = '\0';
    if (!order_parse(bytes, len, &order)) {
        printf("vipd-notify is started by vipd, which tells it on standard input what to deliver\n");
        return REFUSED;
    }
    int status = deliver(&order);
    free(bytes);
    return status;
}
