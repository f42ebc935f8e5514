#ifndef VIPD_API_REQUEST_ARGUMENT_H
#define VIPD_API_REQUEST_ARGUMENT_H

/* Access to the arguments of a request. */

#include "api/request/call.h"

/* Returns the request's argument `key`, or NULL if the argument is missing. */
const struct value *api_get_arg(const struct api_call *call, const char *key);

/* Returns the request's argument `key` as a string, or NULL if the argument is missing or is not a string. */
const char *api_get_string_arg(const struct api_call *call, const char *key);

/* Returns the number of rows that the request asks for, limited to the range from 1 to API_ROWS_MAX. */
uint32_t api_get_row_limit(const struct api_call *call);

/*
 * Returns the name or address by which a VIP can be looked up after the request has been applied. `item` is
 * the VIP's element of the request's `vips` argument. The result points into the request or into `buffer`.
 */
const char *api_get_vip_name_after_change(const struct control_request *request, const struct value *item,
                                          char buffer[NAME_SIZE]);

/*
 * Parses the attributes in `map`, which a request gives for the VIP, service or other object `name`, and
 * stores them in `into`. `read` is one of the parsers for the cluster's YAML document, so requests and
 * documents get the same error messages. Returns false after rejecting the request.
 */
bool api_parse_attributes(const struct api_call *call, const char *name, const struct value *map,
                          cluster_reads *read, void *into);

/* Validates `name` as the name of a new or renamed object, and copies it to `ret`. `what` names the object's
 * type in error messages, for example "a service". Returns false after rejecting the request. */
bool api_parse_new_name(const struct api_call *call, const char *name, const char *what, char ret[NAME_SIZE]);

#endif
