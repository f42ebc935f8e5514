/* vipd-https makes the request of one run of an HTTPS health check, so that libcurl is no part of the daemon.
 *
 * vipd opens the TCP connection and passes it as standard input. The environment has the rest: VIPD_URL, and
 * either VIPD_CA, the path of the certificates to trust, or VIPD_INSECURE. The program prints the HTTP status
 * or an error, and exits with 0 if the status is 2xx or 3xx. vipd kills it when the check's time is up. */

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The successor of CURLOPT_PROTOCOLS needs libcurl 7.85. Older versions would allow every protocol. */
#define CURL_DISABLE_DEPRECATION
#include <curl/curl.h>

#define STATUS_SWITCHING_PROTOCOLS 101
#define STATUS_FIRST_FINAL 200
#define STATUS_FIRST_ERROR 400

/* Gives libcurl the connection that vipd has opened. This is the CURLOPT_OPENSOCKETFUNCTION. */
static curl_socket_t get_inherited_socket(void *user_data, curlsocktype purpose,
                                          struct curl_sockaddr *address)
{
    return STDIN_FILENO;
}

/* Keeps libcurl from calling connect(). This is the CURLOPT_SOCKOPTFUNCTION. */
static int declare_socket_connected(void *user_data, curl_socket_t fd, curlsocktype purpose)
{
    return CURL_SOCKOPT_ALREADY_CONNECTED;
}

/* Returns the status of the final response, or 0 if there has been none, or only interim ones. */
static long get_final_status(CURL *curl)
{
    long status = 0;

    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    return status >= STATUS_FIRST_FINAL || status == STATUS_SWITCHING_PROTOCOLS ? status : 0;
}

/* Ends the transfer at the final status line, because the rest of a response may be long or slow. This is the
 * CURLOPT_HEADERFUNCTION. */
static size_t end_transfer_at_final_http_status(char *line, size_t size, size_t n, void *user_data)
{
    if (get_final_status(user_data) != 0) {
        return 0;
    }
    return size * n;
}

static void configure_verification(CURL *curl, const char *ca_path)
{
    if (getenv("VIPD_INSECURE") != NULL) {
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
        curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    } else if (ca_path != NULL) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, ca_path);
        /* With VIPD_CA, the host's own certificates are not trusted. */
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
}

/* Makes the request and prints its result. Returns whether the check has passed. */
static bool request_url(CURL *curl, const char *url, const char *ca_path)
{
    char error[CURL_ERROR_SIZE] = "";

    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long)CURLPROTO_HTTPS);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "vipd/" VIPD_VERSION);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, get_inherited_socket);
    curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, declare_socket_connected);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, end_transfer_at_final_http_status);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, curl);
    configure_verification(curl, ca_path);

    CURLcode result = curl_easy_perform(curl);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, NULL);

    long status = get_final_status(curl);
    if (status != 0) {
        printf("status %ld", status);
        return status >= STATUS_FIRST_FINAL && status < STATUS_FIRST_ERROR;
    }
    if (result == CURLE_PEER_FAILED_VERIFICATION) {
        printf("the certificate is not accepted (see --ca and --insecure): ");
    }
    printf("%s", error[0] != '\0' ? error : curl_easy_strerror(result));
    return false;
}

int main(void)
{
    const char *url = getenv("VIPD_URL");
    const char *ca_path = getenv("VIPD_CA");

    if (url == NULL) {
        printf("vipd-https is started by vipd, for each run of an HTTPS check\n");
        return EXIT_FAILURE;
    }
    if (ca_path != NULL && access(ca_path, R_OK) < 0) {
        printf("cannot read %s: %s", ca_path, strerror(errno));
        return EXIT_FAILURE;
    }
    CURL *curl = curl_easy_init();
    if (curl == NULL) {
        printf("cannot initialise libcurl");
        return EXIT_FAILURE;
    }
    bool has_passed = request_url(curl, url, ca_path);
    curl_easy_cleanup(curl);
    return has_passed ? EXIT_SUCCESS : EXIT_FAILURE;
}
