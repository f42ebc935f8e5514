#ifndef VIPD_API_VIP_CHECK_WARNINGS_H
#define VIPD_API_VIP_CHECK_WARNINGS_H

/* Finds health checks that keep a VIP from failing over, because they test its own address or unit. */

#include "api/request/call.h"

/* Appends a sentence for each such check to the array `warnings`, and returns the array. */
struct value *api_warn_of_circular_checks(const struct table *table, struct value_arena *arena,
                                          struct value *warnings);

/* Adds a problem for each such check to call->findings. */
void api_add_circular_check_findings(const struct api_call *call);

/* Appends a sentence to `warnings` for each check of a file that vipd.service hides. Only checks that changed
 * at log index `min_index` or later are considered. */
void api_warn_of_hidden_files(const struct table *table, struct value_arena *arena, uint64_t min_index,
                              struct value *warnings);

/* Appends a sentence to `warnings` for each DNS check, of nodes or of backends, that probably tests something
 * else than was meant. Only checks and services that changed at log index `min_index` or later are
 * considered. */
void api_warn_of_dns_checks(const struct table *table, struct value_arena *arena, uint64_t min_index,
                            struct value *warnings);

#endif
