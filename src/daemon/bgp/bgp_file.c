/* Keeps the configuration file of vipd's BIRD up to date; see bgp_file.h. */

#include "daemon/bgp/bgp_file.h"

#include <assert.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/big_endian.h"
#include "base/data_files.h"
#include "base/file.h"
#include "base/fnv.h"
#include "io/bgp/bird_include.h"
#include "io/net/gateway.h"
#include "table/vip/vip_texts.h"

/* The size of a buffer that holds BIRD's configuration file without the BGP communities of VIPs, even if the
 * path of the included file has the maximum length. */
#define SETTINGS_TEXT_SIZE (8192 + NEIGHBORS_MAX * PATH_MAX)

/*
 * The protocol `bfd` stays in the file for this time after the last session has stopped using it. BIRD 3.1
 * can crash if one reconfiguration removes both, while a session is going down.
 */
#define BFD_LINGER_MS 2000

/* What a version of the file was generated from; struct bgp_file describes the members. */
struct file_version
{
    bool has_bfd;
    uint64_t settings_hash;
    uint64_t text_hash;
    uint64_t definitions_index;
};

/* The job that writes the file, or that only copies the included files if `text` is empty. */
struct bgp_file_job
{
    struct job job;
    struct file_version version;
    int err; /* the result */
    char path[PATH_MAX];
    char include[PATH_MAX]; /* the user's file of session options, or "" */
    char text[];
};

/* Runs on the worker's thread. Returns 0 or a negative errno. */
static int copy_included_files(const struct bgp_file_job *job)
{
    if (job->include[0] == '\0') {
        return 0;
    }
    return bird_include_copy(job->include, dirname(FORMAT_TEMP("%s", job->path)));
}

/* Replaces the file atomically. Runs on the worker's thread. Returns 0 or a negative errno. */
static int write_file(const struct bgp_file_job *job)
{
    char folder[PATH_MAX];
    char new_path[PATH_MAX + sizeof ".new"];
    size_t size = strlen(job->text);

    TEXT_PRINT(folder, "%.*s", (int)(strrchr(job->path, '/') - job->path), job->path);
    TEXT_PRINT(new_path, "%s.new", job->path);
    if (mkdir(folder, 0700) < 0 && errno != EEXIST) {
        return -errno;
    }
    int err = copy_included_files(job);
    if (err < 0) {
        return err;
    }
    return file_replace(job->path, new_path, job->text, size, nullptr);
}

/*
 * Returns the BGP router id: the node's IPv4 address or, if it listens on IPv6, a number derived from the
 * random id of its data directory.
 */
static uint32_t choose_router_id(const struct context *context)
{
    const struct addr *listen = &context->config->listen.addr;

    if (listen->family == 4) {
        return (uint32_t)big_endian_get(listen->bytes, 4);
    }
    return (uint32_t)context->identity | 1u;
}

uint32_t bgp_file_get_kernel_table(const struct context *context)
{
    const struct config_bgp *own = &context->config->bgp;

    if (own->table != 0 || own->uses_host_daemon || context->table->settings.bgp_uses_main_table) {
        return own->table;
    }
    return GATEWAY_TABLE_BGP;
}

uint32_t bgp_file_get_as_number(const struct context *context)
{
    return context->config->bgp.as != 0 ? context->config->bgp.as : context->table->settings.bgp_as;
}

uint32_t bgp_file_get_hold_ms(const struct context *context)
{
    uint32_t hold_ms = context->table->settings.bgp_hold_ms;

    return hold_ms != 0 ? hold_ms : BGP_HOLD_MS;
}

static struct bird_config make_bird_config(const struct context *context,
                                           const struct bgp_neighbor *neighbors, unsigned n)
{
    struct bird_config config = {.as = bgp_file_get_as_number(context),
                                 .router_id = choose_router_id(context),
                                 .hold_s = bgp_file_get_hold_ms(context) / 1000,
                                 .table = bgp_file_get_kernel_table(context),
                                 .listen_port =
                                     context->table->settings.bgp_uses_port_179 ? 0 : BIRD_LISTEN_PORT,
                                 .helps_graceful_restart = !context->table->settings.bgp_lacks_extensions,
                                 .password = context->config->bgp.password,
                                 .include = "",
                                 .communities = context->table->settings.bgp_communities};

    FOR_FIRST(neighbor, neighbors, n) {
        /* BIRD's strings cannot contain a quote. */
        if (strchr(neighbor->session.dev, '"') == NULL) {
            config.neighbors[config.n_neighbors] = neighbor->session;
            config.n_neighbors++;
        }
    }
    return config;
}

static int compare_vips(const void *left, const void *right)
{
    const struct bird_vip *a = left;
    const struct bird_vip *b = right;
    int order = strcmp(a->communities, b->communities);

    return order != 0 ? order : addr_compare(&a->addr, &b->addr);
}

/* Lists the routed VIPs that have communities, on whichever node they are, so that a move does not change the
 * file. `ret` has capacity for all VIPs. Returns their number. */
static size_t list_vips_with_communities(const struct table *table, struct bird_vip *ret)
{
    size_t n = 0;

    FOR_USED_VIPS(slot, vip, table) {
        const char *communities = table_get_vip_string(table, vip, VIP_SET_COMMUNITY);
        if (vip->settings.bgp && communities[0] != '\0') {
            ret[n] = (struct bird_vip){.addr = vip->address.addr, .communities = communities};
            n++;
        }
    }
    qsort(ret, n, sizeof *ret, compare_vips);
    return n;
}

static uint64_t hash_settings(const struct bird_config *config)
{
    char text[SETTINGS_TEXT_SIZE];
    struct buffer buffer = buffer_from_array(text, sizeof text);

    bird_format_config(config, &buffer);
    return fnv64_update(FNV64_OFFSET_BASIS, text, buffer.used);
}

static void run_write_job(void *data)
{
    struct bgp_file_job *job = data;

    if (job->text[0] == '\0') {
        job->err = copy_included_files(job);
    } else {
        job->err = write_file(job);
    }
}

static void record_written_version(struct bgp_file *file, const struct file_version *version)
{
    file->exists = true;
    file->has_bfd = version->has_bfd;
    file->settings_hash = version->settings_hash;
    file->text_hash = version->text_hash;
    file->definitions_index = version->definitions_index;
    file->logged_error = 0;
}

static void on_write_job_done(void *ud)
{
    struct bgp_file *file = ud;
    AUTO_FREE struct bgp_file_job *job = file->job;
    bool has_changed = job->err == 0 && job->text[0] != '\0';

    file->job = NULL;
    if (has_changed) {
        record_written_version(file, &job->version);
    } else if (job->err != file->logged_error) {
        file->logged_error = log_error(LOG_NETLINK, "writing BIRD's configuration file", job->err);
    }
    file->on_job_done(file->ud, has_changed);
}

/* Queues a job, which the file then owns. */
static void queue_job(struct bgp_file *file, const struct context *context, struct bgp_file_job *job)
{
    assert(!bgp_file_is_busy(file));
    TEXT_COPY(job->path, file->path);
    TEXT_COPY(job->include, context->config->bgp.include);
    job->job = (struct job){.work = run_write_job, .data = job, .done = on_write_job_done, .ud = file};
    file->job = job;
    worker_queue(context->workers[WORKER_BGP], &job->job);
}

/* Returns a new job with the text of the file, or NULL if memory runs out. */
static struct bgp_file_job *make_write_job(const struct bird_config *config)
{
    char nothing[1];
    struct buffer counter = buffer_from_array(nothing, sizeof nothing);

    bird_format_config(config, &counter);
    struct bgp_file_job *job = calloc(1, sizeof *job + counter.lost + 1);
    if (!job) {
        return NULL;
    }
    struct buffer text = buffer_from_array(job->text, counter.lost + 1);
    bird_format_config(config, &text);
    job->version.text_hash = fnv64_update(FNV64_OFFSET_BASIS, text.bytes, text.used);
    job->version.has_bfd = bird_config_uses_bfd(config);
    return job;
}

bool bgp_file_is_busy(const struct bgp_file *file)
{
    return file->job != NULL;
}

bool bgp_file_update(struct bgp_file *file, const struct context *context,
                     const struct bgp_neighbor *neighbors, unsigned n)
{
    const struct table *table = context->table;
    struct bird_config config = make_bird_config(context, neighbors, n);
    uint64_t now_ms = daemon_now_ms();
    char copy_name[BIRD_INCLUDE_NAME_SIZE];

    if (context->config->bgp.include[0] != '\0') {
        config.include = bird_include_format_copy_name(context->config->bgp.include, copy_name);
    }
    if (file->has_bfd) {
        file->keeps_bfd_until_ms = now_ms + BFD_LINGER_MS;
    }
    config.keeps_bfd_protocol = now_ms < file->keeps_bfd_until_ms;

    uint64_t settings_hash = hash_settings(&config);
    if (bgp_file_is_busy(file)) {
        return false;
    }
    if (settings_hash == file->settings_hash &&
        table_get_definitions_index(table) == file->definitions_index) {
        return false;
    }
    AUTO_FREE struct bird_vip *vips = malloc(((size_t)table->vips_end + 1) * sizeof *vips);
    if (!vips) {
        return false;
    }
    config.vips = vips;
    config.n_vips = list_vips_with_communities(table, vips);
    struct bgp_file_job *job = make_write_job(&config);
    if (!job) {
        return false;
    }
    job->version.settings_hash = settings_hash;
    job->version.definitions_index = table_get_definitions_index(table);
    if (job->version.text_hash == file->text_hash) {
        record_written_version(file, &job->version);
        free(job);
        return false;
    }
    queue_job(file, context, job);
    return true;
}

void bgp_file_refresh_included_files(struct bgp_file *file, const struct context *context)
{
    if (context->config->bgp.include[0] == '\0' || bgp_file_is_busy(file)) {
        return;
    }
    struct bgp_file_job *job = calloc(1, sizeof *job + 1);
    if (job) { /* Otherwise BIRD's fault remains, so the caller tries again. */
        queue_job(file, context, job);
    }
}

void bgp_file_close(struct bgp_file *file, const struct context *context)
{
    if (bgp_file_is_busy(file)) {
        worker_cancel(context->workers[WORKER_BGP], &file->job->job);
        free(file->job);
        file->job = NULL;
    }
}

void bgp_file_open(struct bgp_file *file, const struct context *context,
                   void (*on_job_done)(void *ud, bool has_changed), void *ud)
{
    char text[SETTINGS_TEXT_SIZE] = "";

    file->on_job_done = on_job_done;
    file->ud = ud;
    TEXT_PRINT(file->path, "%.1023s/" DATA_DIRECTORY_BGP "/bird.conf", context->config->data);
    file->exists = access(file->path, F_OK) == 0;
    if (file_read(file->path, text, sizeof text - 1) > 0 && !context->config->bgp.uses_host_daemon) {
        file->has_bfd = bird_file_has_bfd(text);
    }
}
