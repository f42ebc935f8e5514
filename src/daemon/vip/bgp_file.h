#ifndef VIPD_DAEMON_VIP_BGP_FILE_H
#define VIPD_DAEMON_VIP_BGP_FILE_H

/* Keeps the configuration file of vipd's BIRD up to date. If the file cannot be written, BIRD keeps its
 * previous configuration. Only the event loop may call these functions. */

#include "daemon/context.h"
#include "daemon/vip/bgp_neighbors.h"

/* The struct begins zeroed. */
struct bgp_file
{
    char path[PATH_MAX];
    bool exists;
    bool has_bfd;
    /* The file is one of vipd 0.5, or continues one (struct bird_config). The caller clears the field when a
     * reset of the sessions costs nothing. */
    bool keeps_earlier_options;
    uint64_t
        settings_hash;  /* the hash of the written file without the communities of VIPs; 0 before the first */
    uint64_t text_hash; /* the hash of the whole written file */
    uint64_t revision;  /* the table's revision from which the file was generated */
    int logged_error;
};

/* Sets the file's path, and examines the file that an earlier process has left. This waits for the disk, so
 * it is only for the daemon's startup. */
void bgp_file_open(struct bgp_file *file, const struct context *context);

/* Returns the kernel's table for the routes of VIPs, or 0 for the main table. */
uint32_t bgp_file_get_kernel_table(const struct bgp_file *file, const struct context *context);

/* Returns this node's AS number. */
uint32_t bgp_file_get_as(const struct context *context);

/* Returns the BGP hold time. */
uint32_t bgp_file_get_hold_ms(const struct context *context);

/* Writes the file with a session for each of `n` neighbors, if its text changes. Returns whether it has been
 * written. After a failure, the next call tries again. */
bool bgp_file_update(struct bgp_file *file, const struct context *context,
                     const struct bgp_neighbor *neighbors, unsigned n);

#endif
