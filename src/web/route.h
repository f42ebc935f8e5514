#ifndef VIPD_WEB_ROUTE_H
#define VIPD_WEB_ROUTE_H

/* Maps a URL path below /api to the vipctl command that produces the response. Only read-only commands have a
 * path. */

#include <stddef.h>

#define ROUTE_ARGS_MAX 2
#define ROUTE_OPTIONS_MAX 6
#define ROUTE_OPTION_NAME_SIZE 16
#define ROUTE_TEXT_SIZE 256 /* bytes of one argument or option value, including the NUL */

/* If route.options has this value, the route takes no options, and its response is plain text instead of
 * JSON. */
#define ROUTE_PLAIN_TEXT "text"

/* A query parameter of a request, which becomes an option of the command. */
struct query_parameter
{
    char name[ROUTE_OPTION_NAME_SIZE];
    char value[ROUTE_TEXT_SIZE];
};

/* A vipctl command with the arguments and options that one HTTP request has supplied. */
struct route
{
    const char *command; /* name in vipctl's command table, such as "vip show" */
    const char *options; /* names of the accepted options, separated by spaces, such as "vip node since" */
    int n_args;
    int n_options;
    char args[ROUTE_ARGS_MAX][ROUTE_TEXT_SIZE];
    struct query_parameter given[ROUTE_OPTIONS_MAX];
};

/* Finds the route for a URL path whose percent-escapes are already decoded. Returns false if the path is
 * unknown. */
bool web_route_find(const char *path, struct route *ret);

/* Adds the query parameter NAME=VALUE to a route. Returns false if the route does not accept the parameter,
 * if the value is too long, or if there are too many parameters. */
bool route_add_query_parameter(struct route *route, const char *name, const char *value);

/* Returns whether two routes have the same command, arguments and options, and can therefore share a
 * response. */
bool route_equal(const struct route *a, const struct route *b);

/* Gets the entry at `index` of the table of paths. Returns its path pattern, and stores its command and the
 * names of its options. Returns NULL after the last entry. */
const char *route_get_api_path_at_index(unsigned index, const char **ret_command, const char **ret_options);

#endif
