/* The only file that uses libcurl. See api.h. */

#include "kubernetes/client/api.h"

#include <curl/curl.h>

#include "base/buffer.h"
#include "base/file.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"

#define ACCOUNT_DIRECTORY "/var/run/secrets/kubernetes.io/serviceaccount"
#define TOKEN_SIZE 16384
#define ERROR_SIZE 512
#define PAGE_LIMIT 500

#define CONNECT_TIMEOUT_MS 4000
#define CALL_TIMEOUT_MS 8000
#define PAGE_TIMEOUT_MS 60000
#define PAGE_SILENCE_S 15
#define WATCH_DURATION_S 60
#define WATCH_TIMEOUT_MS ((WATCH_DURATION_S + 15) * 1000)
#define RETRY_AFTER_MAX_S 300
#define RESPONSE_BYTES_MAX SPLITTER_INPUT_BYTES_MAX

/* These do not change after api_init(). */
static char server_url[ENDPOINT_TEXT_MAX + 300];
static char own_namespace[64];

struct api
{
    CURL *handle; /* for the requests that the caller waits for; it keeps its connection */
    CURLM *watches;
    uint64_t paused_until_ms;
    char error[ERROR_SIZE];
};

/* One request. A successful response goes to `cache`, if that is set. Any other becomes `object`. */
struct transfer
{
    struct api *api;
    CURL *handle;
    struct curl_slist *headers;
    struct cache *cache;
    struct splitter splitter;
    json_t *object;
    size_t n_bytes;
    const char *rejection; /* why the response is invalid, or NULL */
    char error[ERROR_SIZE];
};

struct api_watch
{
    struct transfer transfer;
    enum watch_state state;
};

/* Reads a file of the service account, without the line break at its end. */
static bool read_account_file(const char *name, char *ret, size_t size)
{
    ssize_t len = file_read(FORMAT_TEMP(ACCOUNT_DIRECTORY "/%s", name), ret, size - 1);

    ret[MAX(len, 0)] = '\0';
    ret[strcspn(ret, "\r\n")] = '\0';
    return ret[0] != '\0';
}

bool api_init(void)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST");
    const char *port = getenv("KUBERNETES_SERVICE_PORT");

    if (host == NULL || port == NULL ||
        !read_account_file("namespace", own_namespace, sizeof own_namespace)) {
        fputs("vipd-kubernetes: there is no service account; this program runs only in the chart's pods\n",
              stderr);
        return false;
    }
    if (strchr(host, ':') != NULL) {
        TEXT_PRINT(server_url, "https://[%s]:%s", host, port);
    } else {
        TEXT_PRINT(server_url, "https://%s:%s", host, port);
    }
    json_object_seed(0);
    return curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

const char *api_get_namespace(void)
{
    return own_namespace;
}

struct api *api_new(void)
{
    struct api *api = MUST_NEW(struct api, 1);

    api->handle = must_exist(curl_easy_init());
    api->watches = must_exist(curl_multi_init());
    return api;
}

void api_free(struct api *api)
{
    curl_multi_cleanup(api->watches);
    curl_easy_cleanup(api->handle);
    free(api);
}

const char *api_get_error(const struct api *api)
{
    return api->error;
}

bool api_is_paused(const struct api *api)
{
    return clock_boot_ms() < api->paused_until_ms;
}

bool api_is_refusal(int status)
{
    return status >= 400 && status < 500 && status != 401 && status != 408 && status != 429;
}

/* ---------------------------------------------------------------- One transfer */

static int get_status(const struct transfer *transfer)
{
    long status = 0;

    curl_easy_getinfo(transfer->handle, CURLINFO_RESPONSE_CODE, &status);
    return (int)status;
}

static const char *on_object(void *ud, json_t *object, bool is_abridged)
{
    struct transfer *transfer = ud;

    if (transfer->object != NULL) {
        return "the response has more than one object";
    }
    if (is_abridged) {
        return "the object is too large";
    }
    transfer->object = json_incref(object);
    return NULL;
}

static size_t on_bytes(char *bytes, size_t size, size_t n_items, void *ud)
{
    struct transfer *transfer = ud;
    size_t len = size * n_items;

    transfer->n_bytes += len;
    if (transfer->cache != NULL && get_status(transfer) == HTTP_OK) {
        transfer->rejection = cache_add_bytes(transfer->cache, bytes, len);
    } else if (transfer->n_bytes > RESPONSE_BYTES_MAX) {
        transfer->rejection = "the response is too large";
    } else {
        transfer->rejection = splitter_add(&transfer->splitter, bytes, len);
    }
    return transfer->rejection == NULL ? len : 0;
}

static void add_header(struct transfer *transfer, const char *header)
{
    transfer->headers = must_exist(curl_slist_append(transfer->headers, header));
}

/* kubelet replaces the token from time to time, so it is read for each request. */
static void add_token(struct transfer *transfer)
{
    char token[TOKEN_SIZE];

    if (read_account_file("token", token, sizeof token)) {
        AUTO_FREE char *header = must_format("Authorization: Bearer %s", token);
        add_header(transfer, header);
    }
}

/* An option fails only for lack of memory, and the transfer then fails too. */
static void prepare_transfer(struct transfer *transfer, const char *path, long timeout_ms)
{
    AUTO_FREE char *url = must_format("%s%s", server_url, path);
    CURL *handle = transfer->handle;

    transfer->splitter = (struct splitter){.on_object = on_object, .ud = transfer};
    add_token(transfer);
    add_header(transfer, "Accept: application/json");
    add_header(transfer, "Expect:");
    curl_easy_reset(handle);
    curl_easy_setopt(handle, CURLOPT_URL, url);
    curl_easy_setopt(handle, CURLOPT_HTTPHEADER, transfer->headers);
    curl_easy_setopt(handle, CURLOPT_USERAGENT, "vipd-kubernetes/" VIPD_VERSION);
    curl_easy_setopt(handle, CURLOPT_CAINFO, ACCOUNT_DIRECTORY "/ca.crt");
    curl_easy_setopt(handle, CURLOPT_CAPATH, NULL);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    /* kubelet replaces ca.crt when the authority changes, and libcurl would keep the former one for a day. */
    curl_easy_setopt(handle, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
    curl_easy_setopt(handle, CURLOPT_PROXY, "");
    curl_easy_setopt(handle, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(handle, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(handle, CURLOPT_TCP_KEEPIDLE, 10L);
    curl_easy_setopt(handle, CURLOPT_TCP_KEEPINTVL, 2L);
    curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_TIMEOUT_MS);
    curl_easy_setopt(handle, CURLOPT_TIMEOUT_MS, timeout_ms);
    curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, on_bytes);
    curl_easy_setopt(handle, CURLOPT_WRITEDATA, transfer);
}

static void clear_transfer(struct transfer *transfer)
{
    curl_slist_free_all(transfer->headers);
    splitter_clear(&transfer->splitter);
    json_decref(transfer->object);
}

static void honour_retry_after(const struct transfer *transfer)
{
    curl_off_t seconds = 0;

    curl_easy_getinfo(transfer->handle, CURLINFO_RETRY_AFTER, &seconds);
    if (seconds > 0) {
        uint64_t until_ms = clock_boot_ms() + (uint64_t)MIN(seconds, RETRY_AFTER_MAX_S) * 1000;
        transfer->api->paused_until_ms = MAX(transfer->api->paused_until_ms, until_ms);
    }
}

/* Returns the status of a transfer that has ended, and describes a failure in its `error`. */
static int conclude_transfer(struct transfer *transfer, CURLcode code)
{
    int status = get_status(transfer);

    if (status != API_NO_RESPONSE && !api_is_success(status)) {
        honour_retry_after(transfer);
        TEXT_PRINT(transfer->error, "HTTP status %d %.400s", status,
                   json_get_text(transfer->object, "message"));
        /* A proxy's error page says nothing about the object, whatever its status. */
        return streq(json_get_text(transfer->object, "kind"), "Status") ? status : API_NO_RESPONSE;
    }
    if (transfer->rejection != NULL || code != CURLE_OK) {
        TEXT_COPY(transfer->error,
                  transfer->rejection != NULL ? transfer->rejection : curl_easy_strerror(code));
        return API_NO_RESPONSE;
    }
    if (transfer->cache != NULL ? status != HTTP_OK : transfer->object == NULL) {
        TEXT_PRINT(transfer->error, "HTTP status %d without the expected content", status);
        return API_NO_RESPONSE;
    }
    return status;
}

static int perform_transfer(struct transfer *transfer)
{
    struct api *api = transfer->api;

    if (api_is_paused(api)) {
        TEXT_COPY(api->error, "the server has asked for a pause");
        return API_NO_RESPONSE;
    }
    int status = conclude_transfer(transfer, curl_easy_perform(transfer->handle));
    TEXT_COPY(api->error, transfer->error);
    return status;
}

/* ---------------------------------------------------------------- Calls and lists */

int api_call(struct api *api, const char *method, const char *path, const json_t *body, json_t **ret)
{
    CLEANUP(clear_transfer) struct transfer transfer = {.api = api, .handle = api->handle};
    AUTO_FREE char *text = body != NULL ? must_exist(json_dumps(body, JSON_COMPACT)) : NULL;

    if (streq(method, "PATCH")) {
        add_header(&transfer, "Content-Type: application/merge-patch+json");
    } else if (body != NULL) {
        add_header(&transfer, "Content-Type: application/json");
    }
    prepare_transfer(&transfer, path, CALL_TIMEOUT_MS);
    curl_easy_setopt(api->handle, CURLOPT_CUSTOMREQUEST, method);
    if (text != NULL) {
        curl_easy_setopt(api->handle, CURLOPT_POSTFIELDS, text);
    }
    int status = perform_transfer(&transfer);
    if (!api_is_success(status)) {
        return status;
    }
    if (!object_is_identifier(
            json_get_text(json_object_get(transfer.object, "metadata"), "resourceVersion"))) {
        TEXT_COPY(api->error, "the response is not the requested object");
        return API_NO_RESPONSE;
    }
    if (ret != NULL) {
        *ret = json_incref(transfer.object);
    }
    return status;
}

/* Returns `text` as the value of a query parameter. The caller frees it. */
static char *escape_parameter(const char *text)
{
    char *escaped = must_exist(curl_easy_escape(NULL, text, 0));
    char *copy = must_copy(escaped);

    curl_free(escaped);
    return copy;
}

static bool list_page(struct api *api, const char *path, struct cache *cache)
{
    CLEANUP(clear_transfer) struct transfer transfer = {.api = api, .handle = api->handle, .cache = cache};
    AUTO_FREE char *token = escape_parameter(cache->next_page != NULL ? cache->next_page : "");
    AUTO_FREE char *page =
        must_format("%slimit=%d%s%s", path, PAGE_LIMIT, token[0] != '\0' ? "&continue=" : "", token);

    cache_begin_page(cache);
    prepare_transfer(&transfer, page, PAGE_TIMEOUT_MS);
    curl_easy_setopt(api->handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(api->handle, CURLOPT_LOW_SPEED_TIME, (long)PAGE_SILENCE_S);
    if (perform_transfer(&transfer) != HTTP_OK) {
        return false;
    }
    const char *rejection = cache_end_page(cache);
    if (rejection != NULL) {
        TEXT_COPY(api->error, rejection);
    }
    return rejection == NULL;
}

bool api_list(struct api *api, const char *path, struct cache *cache)
{
    cache_begin_list(cache);
    do {
        if (!list_page(api, path, cache)) {
            cache_begin_list(cache); /* This frees the pages so far. */
            return false;
        }
    } while (cache->next_page != NULL);
    return true;
}

/* ---------------------------------------------------------------- Watches */

struct api_watch *api_begin_watch(struct api *api, const char *path, struct cache *cache)
{
    struct api_watch *watch = MUST_NEW(struct api_watch, 1);
    AUTO_FREE char *version = escape_parameter(cache->version);
    AUTO_FREE char *query =
        must_format("%swatch=true&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s", path,
                    WATCH_DURATION_S, version);

    watch->transfer = (struct transfer){.api = api, .handle = must_exist(curl_easy_init()), .cache = cache};
    cache_begin_watch(cache);
    prepare_transfer(&watch->transfer, query, WATCH_TIMEOUT_MS);
    curl_easy_setopt(watch->transfer.handle, CURLOPT_PRIVATE, watch);
    if (curl_multi_add_handle(api->watches, watch->transfer.handle) != CURLM_OK) {
        TEXT_COPY(watch->transfer.error, "libcurl cannot begin the request");
        watch->state = WATCH_FAILED;
    }
    return watch;
}

static void conclude_watch(CURL *handle, CURLcode code)
{
    char *pointer = NULL;

    curl_easy_getinfo(handle, CURLINFO_PRIVATE, &pointer);
    struct api_watch *watch = (struct api_watch *)pointer;
    watch->state = WATCH_FAILED;
    if (conclude_transfer(&watch->transfer, code) != HTTP_OK) {
        return;
    }
    const char *rejection = cache_end_watch(watch->transfer.cache);
    if (rejection != NULL) {
        TEXT_COPY(watch->transfer.error, rejection);
        return;
    }
    watch->state = WATCH_ENDED;
}

void api_poll(struct api *api, int timeout_ms)
{
    int n_left = 0;

    /* A failure of either call shows as the timeout of a watch. */
    (void)curl_multi_poll(api->watches, NULL, 0, timeout_ms, NULL);
    (void)curl_multi_perform(api->watches, &n_left);
    for (;;) {
        const CURLMsg *message = curl_multi_info_read(api->watches, &n_left);
        if (message == NULL) {
            return;
        }
        conclude_watch(message->easy_handle, message->data.result);
    }
}

enum watch_state api_get_watch_state(const struct api_watch *watch)
{
    return watch->state;
}

const char *api_get_watch_error(const struct api_watch *watch)
{
    return watch->transfer.error;
}

void api_end_watch(struct api_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    curl_multi_remove_handle(watch->transfer.api->watches, watch->transfer.handle);
    curl_easy_cleanup(watch->transfer.handle);
    clear_transfer(&watch->transfer);
    free(watch);
}
