#ifndef VIPD_DAEMON_VIP_BGP_FILE_H
#define VIPD_DAEMON_VIP_BGP_FILE_H

/* Keeps the configuration file of vipd's BIRD up to date. If the file cannot be written, BIRD keeps its
 * previous configuration. Only the event loop may call these functions. */

#include "daemon/bgp/bgp_neighbors.h"
#include "daemon/context.h"

/* The state of the configuration file that vipd writes for BIRD. The caller initialises the struct with
 * zeros. */
struct bgp_file
{
    char path[PATH_MAX];
    bool exists;
    bool has_bfd;
    uint64_t keeps_bfd_until_ms; /* when the protocol `bfd` may leave the file */
    uint64_t
        settings_hash;  /* hash of the written file without the VIPs' communities; 0 before the first write */
    uint64_t text_hash; /* the hash of the whole written file */
    uint64_t definitions_index; /* of the table from which the file was generated */
    int logged_error;

    struct bgp_file_job *job; /* the job that the worker has, or NULL */
    void (*on_job_done)(void *ud, bool has_changed);
    void *ud;
};

/* Sets the file's path, and examines the file that an earlier process has left. This waits for the disk, so
 * it is only for the daemon's startup. on_job_done() is called after each write or copy, even a failed one.
 */
void bgp_file_open(struct bgp_file *file, const struct context *context,
                   void (*on_job_done)(void *ud, bool has_changed), void *ud);

/* Cancels a write, or waits for it. on_job_done() is not called any more. */
void bgp_file_close(struct bgp_file *file, const struct context *context);

/* Returns whether the worker is writing. No other write or copy starts meanwhile. */
bool bgp_file_is_busy(const struct bgp_file *file);

/* Returns the kernel's table for the routes of VIPs, or 0 for the main table. */
uint32_t bgp_file_get_kernel_table(const struct context *context);

/* Returns this node's AS number. */
uint32_t bgp_file_get_as_number(const struct context *context);

/* Returns the BGP hold time. */
uint32_t bgp_file_get_hold_ms(const struct context *context);

/* Has a worker write the file with a session for each of `n` neighbors, if its text changes. Returns whether
 * this call has started a write. After a failure, the next call tries again. */
bool bgp_file_update(struct bgp_file *file, const struct context *context,
                     const struct bgp_neighbor *neighbors, unsigned n);

/* Has a worker copy the files of `bgp.include` into BIRD's directory again, as each write of BIRD's file
 * does. */
void bgp_file_refresh_included_files(struct bgp_file *file, const struct context *context);

#endif
