/* Writes the configuration file and the key file of a new node.
 *
 * The configuration is docs/vipd.yaml.example with this node's values filled in. No existing file is
 * overwritten. The configuration file is written last, so a host that has it also has the key. */

#include "base/yaml_scalar.h"
#include "cli/setup/host.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVICE_USER "vipd"

/* The documented node configuration file is the template. */
static const unsigned char TEMPLATE_BYTES[] = {
#embed "../../../docs/vipd.yaml.example"
    , '\0'};
#define VIPD_YAML ((const char *)TEMPLATE_BYTES)

/* A top-level key of the configuration template, and the value that replaces the example value. */
struct template_value
{
    const char *key;
    const char *value; /* NULL to keep the template's line */
    bool is_string;    /* false for a boolean, which must not be quoted */
};

/* Writes a YAML string, in quotes if a parser could otherwise read it as another type or as syntax. */
static void write_yaml_string(FILE *out, const char *text)
{
    size_t plain = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._-:");

    if (text[plain] == '\0' && text[0] != '\0' && text[0] != '-' && text[plain - 1] != ':' &&
        !yaml_is_ambiguous(text)) {
        fputs(text, out);
    } else {
        json_text(out, text);
    }
}

/* Copies one line of the template, and substitutes the value if `values` has one for the line's key. */
static void write_template_line(FILE *out, const struct template_value *values, size_t n_values,
                                const char *line, size_t len)
{
    FOR_FIRST(entry, values, n_values) {
        size_t key_len = strlen(entry->key);
        if (entry->value == NULL || key_len >= len) {
            continue;
        }
        if (strncmp(line, entry->key, key_len) != 0 || line[key_len] != ':') {
            continue;
        }
        fprintf(out, "%s: ", entry->key);
        if (entry->is_string) {
            write_yaml_string(out, entry->value);
        } else {
            fputs(entry->value, out);
        }
        fputc('\n', out);
        return;
    }
    fprintf(out, "%.*s\n", (int)len, line);
}

/* Writes the line "join: [...]" for a comma-separated list of endpoints. */
static void write_join_list(FILE *out, const char *members)
{
    fputs("join: [", out);
    for (const char *at = members; *at != '\0';) {
        size_t len = strcspn(at, ",");
        fprintf(out, "\"%.*s\"%s", (int)len, at, at[len] != '\0' ? ", " : "");
        at += len;
        at += strspn(at, ", ");
    }
    fputs("]\n", out);
}

/*
 * Writes the configuration file from the template. For a new cluster, the section "peers:" lists only this
 * node. For a joining host, that section is commented out, and "join:" lists the members.
 */
static void write_config_from_template(FILE *out, const struct host *host, const struct host_config *config)
{
    const struct template_value values[] = {
        {"cluster", config->cluster, true}, {"node", host->node, true},
        {"listen", config->listen, true},   {"data", host->data, true},
        {"key-file", host->key_file, true}, {"control", host->socket, true},
        {"timing", config->timing, true},   {"witness", config->witness ? "true" : NULL, false},
    };
    bool is_joining = config->members != NULL;
    bool in_peers_section = false;

    for (const char *line = VIPD_YAML; *line != '\0';) {
        size_t len = strcspn(line, "\n");
        bool is_peer_entry = in_peers_section && line[0] == ' ';

        in_peers_section = is_peer_entry || strncmp(line, "peers:", strlen("peers:")) == 0;
        if (is_joining && in_peers_section) {
            fprintf(out, "# %.*s\n", (int)len, line);
        } else if (is_joining && strncmp(line, "# join:", strlen("# join:")) == 0) {
            write_join_list(out, config->members);
        } else if (in_peers_section && !is_peer_entry) {
            fputs("peers:\n  ", out);
            write_yaml_string(out, host->node);
            fputs(": ", out);
            write_yaml_string(out, config->listen);
            fputc('\n', out);
        } else if (!is_peer_entry) {
            write_template_line(out, values, countof(values), line, len);
        }
        line += len;
        if (*line == '\n') {
            line++;
        }
    }
}

/* Writes `text` to a new file, sets its owner and mode, and flushes it to the disk. Returns 0 or a negative
 * errno. */
static int write_and_sync_file(int fd, const char *text, mode_t mode, const struct passwd *owner)
{
    int err = file_write(fd, text, strlen(text));

    if (err < 0) {
        return err;
    }
    if (owner != NULL && fchown(fd, owner->pw_uid, owner->pw_gid) < 0) {
        return -errno;
    }
    if (fchmod(fd, mode) < 0) {
        return -errno;
    }
    if (fsync(fd) < 0) {
        return -errno;
    }
    return 0;
}

/* Prints why a new file could not be written; `err` is a negative errno. Returns the exit code. */
static int report_write_error(struct cli *cli, const char *path, int err)
{
    if (err == -EEXIST) {
        return complain(cli, ERROR_FILE_EXISTS,
                        "vipctl does not overwrite files: name another file, or remove this one first",
                        "%s: %s", path, strerror(-err));
    }
    return complain(cli, ERROR_FILE_ERROR, err == -ENOENT ? "create its directory first" : NULL, "%s: %s",
                    path, strerror(-err));
}

int write_new_file(struct cli *cli, const char *path, const char *text, mode_t mode,
                   const struct passwd *owner)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0) {
        return report_write_error(cli, path, -errno);
    }
    int err = write_and_sync_file(fd, text, mode, owner);
    if (close(fd) < 0 && err == 0) {
        err = -errno;
    }
    if (err < 0) {
        unlink(path);
        return report_write_error(cli, path, err);
    }
    return 0;
}

/* Creates a directory unless it exists. Its mode is 0755 whatever the umask is, because the service runs as
 * another user. Returns 0 or a negative errno. */
static int create_world_readable_directory(const char *path)
{
    if (mkdir(path, 0755) < 0) {
        return errno == EEXIST ? 0 : -errno;
    }
    if (chmod(path, 0755) < 0) {
        return -errno;
    }
    return 0;
}

/* Creates the missing directories above a file. Returns 0 or an exit code. */
static int create_parent_directories(struct cli *cli, const char *file)
{
    char path[PATH_MAX];

    TEXT_COPY(path, file);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        int err = create_world_readable_directory(path);
        if (err < 0) {
            return complain(cli, ERROR_FILE_ERROR, NULL, "%s: %s", path, strerror(-err));
        }
        *slash = '/';
    }
    return 0;
}

int host_check_config_is_writable(struct cli *cli, const struct host *host)
{
    char trial_path[PATH_MAX];

    TEXT_PRINT(trial_path, "%.1000s.%d", host->config, (int)getpid());
    int err = create_parent_directories(cli, trial_path);
    if (err != 0) {
        return err;
    }
    err = write_new_file(cli, trial_path, VIPD_YAML, 0600, NULL);
    if (err != 0) {
        return err;
    }
    unlink(trial_path);
    return 0;
}

/* Runs systemd-sysusers to create the service user. Returns whether the program succeeded. */
static bool create_service_user(const struct host *host)
{
    const char *argv[] = {"systemd-sysusers", NULL, NULL};
    char definition[PATH_MAX];

    /* systemd-sysusers searches only /usr and /usr/local, and vipd may be installed under another prefix. */
    if (host_find_installed_file(host, "lib/sysusers.d/vipd.conf", definition)) {
        argv[1] = definition;
    }
    return host_run_program(argv, NULL, NULL, 0) == 0;
}

/*
 * Finds the user who must own the key file, and creates that user if no package has done so. Without
 * systemd, vipd is started by root and needs no such user, so *ret is NULL. Returns 0 or an exit code.
 */
static int find_key_file_owner(struct cli *cli, const struct host *host, const struct passwd **ret)
{
    *ret = NULL;
    if (!host->uses_systemd) {
        return 0;
    }
    *ret = getpwnam(SERVICE_USER);
    if (*ret == NULL && create_service_user(host)) {
        *ret = getpwnam(SERVICE_USER);
    }
    if (*ret == NULL) {
        return complain(
            cli, ERROR_NOT_INSTALLED,
            "the vipd unit runs as that user: install vipd, then create the user with systemd-sysusers",
            "there is no user " SERVICE_USER);
    }
    return 0;
}

int host_check_no_key_file(struct cli *cli, const struct host *host)
{
    if (access(host->key_file, F_OK) == 0) {
        return complain(cli, ERROR_FILE_EXISTS, "if the key is not needed, add --replace to delete it",
                        "the key %s already exists, and may belong to another cluster", host->key_file);
    }
    return 0;
}

/* Writes `keys` to the key file. If `keys` is NULL, an existing file is kept, or a new key is generated.
 * Returns 0 or an exit code. */
static int write_key_file(struct cli *cli, const struct host *host, const char *keys,
                          const struct passwd *owner)
{
    char new_key[HOST_KEYS_SIZE];

    if (access(host->key_file, F_OK) == 0) {
        if (keys != NULL) {
            return host_check_no_key_file(cli, host);
        }
        if (owner != NULL && chown(host->key_file, owner->pw_uid, owner->pw_gid) != 0) {
            return complain(cli, ERROR_FILE_ERROR, NULL, "%s: %s", host->key_file, strerror(errno));
        }
        return 0;
    }
    if (keys != NULL) {
        return write_new_file(cli, host->key_file, keys, 0600, owner);
    }
    if (!random_key(new_key)) {
        return complain(cli, ERROR_FAILED, NULL, "cannot generate random numbers: %s", strerror(errno));
    }
    int err = write_new_file(cli, host->key_file, new_key, 0600, owner);
    explicit_bzero(new_key, sizeof new_key);
    return err;
}

/* Returns the text of the configuration file, which the caller frees, or NULL if there is no memory. */
static char *format_config_file(const struct host *host, const struct host_config *config)
{
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);

    if (out == NULL) {
        return NULL;
    }
    write_config_from_template(out, host, config);
    if (fclose(out) != 0) {
        free(text);
        return NULL;
    }
    return text;
}

/* Writes the configuration file and runs `vipd --check` on it. A file that vipd rejects is removed again.
 * Returns 0 or an exit code. */
static int write_and_validate_config(struct cli *cli, const struct host *host, const char *text)
{
    const char *check_argv[] = {host->vipd, "--check", "-c", host->config, NULL};
    char ignored_output[1024];
    int err = write_new_file(cli, host->config, text, 0644, NULL);

    if (err != 0) {
        return err;
    }
    int status = host_run_program(check_argv, NULL, ignored_output, sizeof ignored_output);
    if (status == 0) {
        return 0;
    }
    unlink(host->config);
    if (status < 0) {
        return complain(cli, ERROR_NOT_INSTALLED, "reinstall vipd", "%s cannot be run", host->vipd);
    }
    /* vipd has already printed which value it rejects. */
    return complain(cli, ERROR_START_FAILED, "correct that option; no files were left behind",
                    "vipd rejects the generated node configuration file");
}

int host_write_files(struct cli *cli, const struct host *host, const struct host_config *config,
                     const char *keys)
{
    const struct passwd *owner;
    int err = find_key_file_owner(cli, host, &owner);

    if (err != 0) {
        return err;
    }
    bool had_key_file = access(host->key_file, F_OK) == 0;
    err = create_parent_directories(cli, host->config);
    if (err != 0) {
        return err;
    }
    err = write_key_file(cli, host, keys, owner);
    if (err != 0) {
        return err;
    }
    char *text = format_config_file(host, config);
    if (text == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    err = write_and_validate_config(cli, host, text);
    free(text);
    if (err != 0 && !had_key_file) {
        unlink(host->key_file); /* A leftover key file would make the next `vipctl join` fail. */
    }
    return err;
}
