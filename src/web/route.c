/* Contains the table of the HTTP API's paths, and matches requests against it. */

#include <string.h>

#include "base/base.h"

#include "web/route.h"

#define EXPLAIN_PATH_PREFIX "/api/explain/"

/* A "*" at the end of a path matches the rest of the requested path, which becomes an argument of the
 * command. In the paths of the command "explain", the component "vip", "node" or "service" is an argument as
 * well. */
static const struct api_path
{
    const char *pattern;
    const char *command;
    const char *options;
} API_PATHS[] = {
    {"/api/status", "status", ""},
    {"/api/vips", "vip list", "node state group"},
    {"/api/vips/*", "vip show", ""},
    {"/api/nodes", "node list", ""},
    {"/api/nodes/*", "node show", ""},
    {"/api/services", "service list", ""},
    {"/api/services/*", "service show", ""},
    {"/api/groups", "group list", ""},
    {"/api/groups/*", "group show", ""},
    {"/api/checks", "check list", ""},
    {"/api/checks/*", "check show", ""},
    {"/api/hooks", "hook list", ""},
    {"/api/notify", "notify list", ""},
    {"/api/notify/*", "notify show", ""},
    {"/api/history", "history", "vip node service kind since limit"},
    {"/api/events", "events", "vip node service since limit"},
    {"/api/explain/vip/*", "explain", ""},
    {"/api/explain/node/*", "explain", ""},
    {"/api/explain/service/*", "explain", "client"},
    {"/api/plan", "plan", "fail drain"},
    {"/api/doctor", "doctor", ""},
    {"/api/maintenance", "maintenance status", ""},
    {"/api/settings", "settings", ""},
    {"/api/leader", "leader", ""},
    {"/api/revisions", "revisions", ""},
    {"/api/metrics", "metrics", ""},
    {"/api/version", "version", ""},
};

/*
 * Appends an argument to the route's command. An argument that is too long becomes "", which names no VIP,
 * node or other item of the cluster.
 */
static void append_route_argument(struct route *route, const char *text, size_t len)
{
    (void)text_copy_padded(route->args[route->n_args], ROUTE_TEXT_SIZE, text, len);
    route->n_args++;
}

/* Returns whether a path matches a pattern, and if so appends the path's arguments to the route. The "*" also
 * matches slashes, because a VIP can be named by its address and prefix length. */
static bool match_path_pattern(const char *pattern, const char *path, struct route *route)
{
    size_t fixed_len = strcspn(pattern, "*");
    size_t explain_len = strlen(EXPLAIN_PATH_PREFIX);
    bool has_wildcard = pattern[fixed_len] == '*';

    if (strncmp(pattern, path, fixed_len) != 0) {
        return false;
    }
    const char *rest = path + fixed_len;
    bool has_rest = rest[0] != '\0';
    if (has_rest != has_wildcard) {
        return false;
    }
    if (strncmp(pattern, EXPLAIN_PATH_PREFIX, explain_len) == 0) {
        append_route_argument(route, pattern + explain_len, fixed_len - explain_len - 1);
    }
    if (has_wildcard) {
        append_route_argument(route, rest, strlen(rest));
    }
    return true;
}

bool web_route_find(const char *path, struct route *ret)
{
    FOR_ALL(entry, API_PATHS) {
        struct route route = {.command = entry->command, .options = entry->options};
        if (match_path_pattern(entry->pattern, path, &route)) {
            *ret = route;
            return true;
        }
    }
    return false;
}

static bool route_accepts_query_parameter(const struct route *route, const char *name)
{
    if (name[0] == '\0' || strchr(name, ' ') != NULL) {
        return false;
    }
    const char *found = strstr(route->options, name);
    if (found == NULL) {
        return false;
    }
    size_t len = strlen(name);
    bool starts_word = found == route->options || found[-1] == ' ';
    bool ends_word = found[len] == ' ' || found[len] == '\0';
    return starts_word && ends_word;
}

bool route_add_query_parameter(struct route *route, const char *name, const char *value)
{
    if (!route_accepts_query_parameter(route, name)) {
        return false;
    }
    if (route->n_options == ROUTE_OPTIONS_MAX) {
        return false;
    }
    if (strlen(name) >= ROUTE_OPTION_NAME_SIZE) {
        return false;
    }
    if (strlen(value) >= ROUTE_TEXT_SIZE) {
        return false;
    }
    TEXT_COPY(route->given[route->n_options].name, name);
    TEXT_COPY(route->given[route->n_options].value, value);
    route->n_options++;
    return true;
}

bool route_equal(const struct route *a, const struct route *b)
{
    if (!streq(a->command, b->command) || !streq(a->options, b->options) || a->n_args != b->n_args ||
        a->n_options != b->n_options) {
        return false;
    }
    for (int i = 0; i < a->n_args; i++) {
        if (!streq(a->args[i], b->args[i])) {
            return false;
        }
    }
    for (int i = 0; i < a->n_options; i++) {
        if (!streq(a->given[i].name, b->given[i].name) || !streq(a->given[i].value, b->given[i].value)) {
            return false;
        }
    }
    return true;
}

const char *route_get_api_path_at_index(unsigned index, const char **ret_command, const char **ret_options)
{
    if (index >= countof(API_PATHS)) {
        return NULL;
    }
    *ret_command = API_PATHS[index].command;
    *ret_options = API_PATHS[index].options;
    return API_PATHS[index].pattern;
}
