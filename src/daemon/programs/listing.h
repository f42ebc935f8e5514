#ifndef VIPD_DAEMON_PROGRAMS_LISTING_H
#define VIPD_DAEMON_PROGRAMS_LISTING_H

/* Keeps a recent list of the names in a directory, which a worker reads. */

#include <unistd.h>

#include "daemon/context.h"

struct listing;

/* Returns a listing of the directory `path`, which must outlast it. It has the files that the daemon may
 * access in `mode`, as for access(). */
struct listing *listing_new(const struct context *context, const char *path, int mode);

/* Frees the listing. The workers must have been stopped. */
void listing_free(struct listing *listing);

/* Begins to read the directory again, unless that is in progress. Call it once a second. */
void listing_refresh(struct listing *listing);

/* Returns whether the directory has been read since the time `since_ms`. */
bool listing_is_read_since(const struct listing *listing, uint64_t since_ms);

/* Stores up to `max` names in `ret`, and returns their number. Returns `max` if the list is incomplete or out
 * of date. The names are valid until the event loop runs again. `ud` is the listing. */
unsigned listing_get_names(const void *ud, const char **ret, unsigned max);

/* Returns a digest of the content of the file at `index` among those names. Only a listing with the mode X_OK
 * has digests. Returns 0 if the digest is unknown. */
uint64_t listing_get_digest(const void *ud, unsigned index);

#endif
