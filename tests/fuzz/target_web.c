/* Fuzzes what the web server parses apart from HTTP itself: the paths, options and host names of requests
 * (web/route.h, web/access.h), the listen address, and the list of users. */

#include <string.h>

#include "fuzz.h"
#include "web/access.h"
#include "web/fingerprint.h"
#include "web/route.h"
#include "web/settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct users users;
    struct route route, same;
    struct endpoint endpoint;
    char fingerprint[FINGERPRINT_SIZE], where[ENDPOINT_TEXT_MAX];
    char *text = malloc(size + 1);

    FUZZ_CHECK(text != NULL);
    if (size > 0) {
        memcpy(text, data, size);
    }
    text[size] = '\0';
    if (web_route_find(text, &route)) {
        FUZZ_CHECK(route.command != NULL && route.n_args <= ROUTE_ARGS_MAX && strncmp(text, "/api/", 5) == 0);
        same = route;
        FUZZ_CHECK(route_equal(&route, &same));
        for (int i = 0; i < 2 * ROUTE_OPTIONS_MAX; i++) {
            (void)route_add_query_parameter(&route, i % 2 == 0 ? "vip" : text, text);
        }
        FUZZ_CHECK(route.n_options <= ROUTE_OPTIONS_MAX);
    }
    if (settings_parse_listen_address(text, &endpoint)) {
        struct endpoint again;
        FUZZ_CHECK(endpoint.port != 0 &&
                   settings_parse_listen_address(endpoint_format(&endpoint, where), &again));
        FUZZ_CHECK(memcmp(&endpoint, &again, sizeof endpoint) == 0);
    }
    if (access_allows_host_header(text)) {
        FUZZ_CHECK(strcspn(text, ".:") < size || strcasecmp(text, "localhost") == 0);
    }
    if (users_parse_file(text, &users) == 0) {
        FUZZ_CHECK(users.n > 0 && users.n <= USERS_MAX);
    }
    fingerprint_compute_for_status(text, fingerprint);
    free(text);
    return 0;
}
