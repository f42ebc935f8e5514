#ifndef VIPD_API_REQUEST_ATTRIBUTE_H
#define VIPD_API_REQUEST_ATTRIBUTE_H

/*
 * Converts the configuration attributes of VIPs, health checks and other objects
 * (table/attribute/attribute.h) into values for a reply.
 */

#include "api/request/call.h"
#include "table/attribute/attribute.h"

/* Puts the value of `attribute` into the map `row`. `object` is the struct to which the attribute's offset
 * refers. */
void api_put_attribute(const struct api_call *call, struct value *row, const struct attribute *attribute,
                       const void *object);

/* Splits a string like "a,b" at its commas. Returns an array of the parts. */
struct value *api_split_comma_list(const struct api_call *call, const char *list);

/* Returns an array with the names of the nodes in the bit set `nodes`. */
struct value *api_list_node_names(const struct api_call *call, uint64_t nodes);

/* Returns an array with the names of the health checks in the bit set `checks`. */
struct value *api_list_check_names(const struct api_call *call, uint64_t checks);

/* Returns a map from each event that has a user hook program to that hook's {run, timeout_ms}. */
struct value *api_make_hooks_map(const struct api_call *call, const struct hook hooks[HOOK_POINTS_N]);

#endif
