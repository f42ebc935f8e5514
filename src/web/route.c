#include "base/base.h"

#include "web/route.h"

/* "*" stands for one part of the path, which is an argument of the command; "vip" etc. after "explain" are arguments as well. */
static const struct
{
    const char *path, *command, *options;
} routes[] = {
    { "/api/status", "status", "" },
    { "/api/vips", "vip list", "node state group" },
    { "/api/vips/*", "vip show", "" },
    { "/api/nodes", "node list", "" },
    { "/api/nodes/*", "node show", "" },
    { "/api/services", "service list", "" },
    { "/api/services/*", "service show", "" },
    { "/api/groups", "group list", "" },
    { "/api/groups/*", "group show", "" },
    { "/api/checks", "check list", "" },
    { "/api/checks/*", "check show", "" },
    { "/api/hooks", "hook list", "" },
    { "/api/notify", "notify list", "" },
    { "/api/notify/*", "notify show", "" },
    { "/api/history", "history", "vip node service since limit" },
    { "/api/events", "events", "vip node service since limit" },
    { "/api/explain/vip/*", "explain", "" },
    { "/api/explain/node/*", "explain", "" },
    { "/api/explain/service/*", "explain", "client" },
    { "/api/plan", "plan", "fail drain" },
    { "/api/doctor", "doctor", "" },
    { "/api/maintenance", "maintenance status", "" },
    { "/api/settings", "settings", "" },
    { "/api/leader", "leader", "" },
    { "/api/revisions", "revisions", "" },
    { "/api/metrics", "metrics", "" },
    { "/api/version", "version", "" },
};

/* An argument: "" when it is too long, which no name is. */
static void add_arg(struct route *route, const char *text, size_t len)
{
    (void)text_fill(route->args[route->n_args++], ROUTE_TEXT_SIZE, text, len);
}

/* Whether the path is as the pattern, whose last part may be "*": a name may have slashes in it, as an address with its length has. */
static bool match(const char *pattern, const char *path, struct route *ret)
{
    const char *star = strchr(pattern, '*'), *explain = "/api/explain/";
    size_t n = star == NULL ? strlen(pattern) : (size_t)(star - pattern);

    if (strncmp(pattern, path, n) != 0 || (star == NULL ? path[n] != '\0' : path[n] == '\0')) {
        return false;
    }
    if (strncmp(pattern, explain, strlen(explain)) == 0) {
        add_arg(ret, pattern + strlen(explain), n - strlen(explain) - 1);
    }
    if (star != NULL) {
        add_arg(ret, path + n, strlen(path + n));
    }
    return true;
}

bool route_find(const char *path, struct route *ret)
{
    for (size_t i = 0; i < LENGTH(routes); i++) {
        struct route route = { .command = routes[i].command, .options = routes[i].options };
        if (match(routes[i].path, path, &route)) {
            *ret = route;
            return true;
        }
    }
    return false;
}

bool route_option(struct route *route, const char *name, const char *value)
{
    const char *at = name[0] == '\0' || strchr(name, ' ') != NULL ? NULL : strstr(route->options, name);
    size_t n = strlen(name);

    if (at == NULL || (at != route->options && at[-1] != ' ') || (at[n] != ' ' && at[n] != '\0') ||
        route->n_options == ROUTE_OPTIONS_MAX || n >= sizeof route->given[0].name || strlen(value) >= ROUTE_TEXT_SIZE) {
        return false;
    }
    TEXT_COPY(route->given[route->n_options].name, name);
    TEXT_COPY(route->given[route->n_options].value, value);
    route->n_options++;
    return true;
}

bool route_equal(const struct route *a, const struct route *b)
{
    if (!streq(a->command, b->command) || !streq(a->options, b->options) || a->n_args != b->n_args || a->n_options != b->n_options) {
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

const char *route_path(unsigned i, const char **ret_command, const char **ret_options)
{
    if (i >= LENGTH(routes)) {
        return NULL;
    }
    *ret_command = routes[i].command;
    *ret_options = routes[i].options;
    return routes[i].path;
}
