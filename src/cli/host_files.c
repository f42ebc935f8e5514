/* The node's file, which is docs/vipd.yaml.example with this node's values, and the key beside it. Nothing is overwritten. The
 * file comes last: where it is, all is there. */

#include "cli/host.h"

#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "vipd_yaml.h" /* generated: VIPD_YAML */

#define SERVICE_USER "vipd"

/* --------------------------------------------------------------------------------------------------------- its text */

struct line
{
    const char *key, *value;
    bool is_text; /* not a truth value */
};

/* In quotes where YAML would take it for something else. */
static void put_text(FILE *to, const char *text)
{
    size_t plain = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._-:");

    if (text[plain] == '\0' && text[0] != '\0' && text[0] != '-' && text[plain - 1] != ':' && !yaml_is_ambiguous(text)) {
        fputs(text, to);
    } else {
        json_text(to, text);
    }
}

static void put_line(FILE *to, const struct line *lines, const char *line, size_t len)
{
    for (; lines->key != NULL; lines++) {
        size_t key = strlen(lines->key);
        if (lines->value != NULL && key < len && strncmp(line, lines->key, key) == 0 && line[key] == ':') {
            fprintf(to, "%s: ", lines->key);
            lines->is_text ? put_text(to, lines->value) : (void)fputs(lines->value, to);
            fputc('\n', to);
            return;
        }
    }
    fprintf(to, "%.*s\n", (int)len, line);
}

/* "A:P, [B]:P" as YAML's list. */
static void put_join(FILE *to, const char *members)
{
    fputs("join: [", to);
    for (const char *at = members; *at != '\0';) {
        size_t len = strcspn(at, ",");
        fprintf(to, "\"%.*s\"%s", (int)len, at, at[len] != '\0' ? ", " : "");
        at += len;
        at += strspn(at, ", ");
    }
    fputs("]\n", to);
}

static void put_file(FILE *to, const struct host *host, const struct host_file *file)
{
    const struct line lines[] = {
        { "cluster", file->cluster, true }, { "node", host->node, true },         { "listen", file->listen, true },
        { "data", host->data, true },       { "key-file", host->key_file, true }, { "control", host->socket, true },
        { "timing", file->timing, true },   { "witness", file->witness ? "true" : NULL, false }, { NULL, NULL, false },
    };
    bool in_peers = false;

    for (const char *at = VIPD_YAML; *at != '\0';) {
        size_t len = strcspn(at, "\n");
        bool more = in_peers && at[0] == ' ';
        in_peers = more || strncmp(at, "peers:", 6) == 0;
        if (file->members != NULL && in_peers) {
            fprintf(to, "# %.*s\n", (int)len, at);
        } else if (file->members != NULL && strncmp(at, "# join:", 7) == 0) {
            put_join(to, file->members);
        } else if (in_peers && !more) {
            fputs("peers:\n  ", to);
            put_text(to, host->node);
            fputs(": ", to);
            put_text(to, file->listen);
            fputc('\n', to);
        } else if (!more) {
            put_line(to, lines, at, len);
        }
        at += len + (at[len] == '\n');
    }
}

/* --------------------------------------------------------------------------------------------------------- on disk */

int write_new(struct cli *cli, const char *path, const char *text, mode_t mode, const struct passwd *owner)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    int error = fd < 0 ? errno : -file_write(fd, text, strlen(text));

    if (error == 0 && ((owner != NULL && fchown(fd, owner->pw_uid, owner->pw_gid) < 0) || fchmod(fd, mode) < 0 || fsync(fd) < 0)) {
        error = errno;
    }
    if (fd >= 0 && close(fd) < 0 && error == 0) {
        error = errno;
    }
    if (error != 0 && fd >= 0) {
        unlink(path);
    }
    return error == 0 ? 0 : complain(cli, error == EEXIST ? VIPD_CONFLICT : VIPD_FAILED,
                                    error == EEXIST ? "nothing is overwritten: name another one, or remove it first" : error == ENOENT ? "make its directory first" : NULL,
                                    "%s: %s", path, strerror(error));
}

/* The directory of the files, which may be new, and its parents. */
static int make_folder(struct cli *cli, const char *file)
{
    char path[PATH_MAX];

    TEXT_COPY(path, file);
    for (char *at = path + 1; (at = strchr(at, '/')) != NULL; at++) {
        *at = '\0';
        if (mkdir(path, 0755) < 0 ? errno != EEXIST : chmod(path, 0755) < 0) { /* whatever the umask: the service runs as another user */
            return complain(cli, VIPD_FAILED, NULL, "%s: %s", path, strerror(errno));
        }
        *at = '/';
    }
    return 0;
}

int host_can_write(struct cli *cli, const struct host *host)
{
    char path[PATH_MAX];

    TEXT_PRINT(path, "%.1000s.%d", host->config, (int)getpid());
    int r = make_folder(cli, path);
    r = r != 0 ? r : write_new(cli, path, VIPD_YAML, 0600, NULL);
    if (r == 0) {
        unlink(path);
    }
    return r;
}

/* The user of the unit; made by systemd-sysusers where a package has not done it. */
static int find_owner(struct cli *cli, const struct host *host, const struct passwd **ret)
{
    char users[PATH_MAX]; /* systemd looks below /usr and /usr/local alone */
    const char *words[] = { "systemd-sysusers", host_installed(host, "lib/sysusers.d/vipd.conf", users) ? users : NULL, NULL };

    *ret = NULL;
    if (!host->systemd) {
        return 0; /* root starts it */
    }
    *ret = getpwnam(SERVICE_USER);
    if (*ret == NULL && host_run(words, NULL, NULL, 0) == 0) {
        *ret = getpwnam(SERVICE_USER);
    }
    return *ret != NULL ? 0
                        : complain(cli, VIPD_FAILED, "systemd-sysusers makes it, once vipd is installed: its unit runs as that user",
                                   "there is no user " SERVICE_USER);
}

int host_lacks_key(struct cli *cli, const struct host *host)
{
    return access(host->key_file, F_OK) != 0
               ? 0
               : complain(cli, VIPD_CONFLICT, PHRASE("move it away: mv %.1000s /root/", host->key_file), "there is a key %s already, perhaps of another cluster", host->key_file);
}

static int write_key(struct cli *cli, const struct host *host, const char *keys, const struct passwd *owner)
{
    char text[HOST_KEYS_SIZE];

    if (access(host->key_file, F_OK) == 0) {
        if (keys == NULL) {
            return owner == NULL || chown(host->key_file, owner->pw_uid, owner->pw_gid) == 0
                       ? 0
                       : complain(cli, VIPD_FAILED, NULL, "%s: %s", host->key_file, strerror(errno));
        }
        return host_lacks_key(cli, host);
    }
    if (keys == NULL && !random_key(text)) {
        return complain(cli, VIPD_FAILED, NULL, "no random numbers: %s", strerror(errno));
    }
    int r = write_new(cli, host->key_file, keys != NULL ? keys : text, 0600, owner);
    explicit_bzero(text, sizeof text);
    return r;
}

int host_write(struct cli *cli, const struct host *host, const struct host_file *file, const char *keys)
{
    const char *words[] = { host->vipd, "--check", "-c", host->config, NULL };
    const struct passwd *owner;
    char *text = NULL, said[1024];
    size_t len = 0;
    int r = find_owner(cli, host, &owner);
    bool had_key = access(host->key_file, F_OK) == 0;

    r = r != 0 ? r : make_folder(cli, host->config);
    r = r != 0 ? r : write_key(cli, host, keys, owner);
    if (r != 0) {
        return r;
    }
    FILE *memory = open_memstream(&text, &len);
    if (memory != NULL) {
        put_file(memory, host, file);
    }
    if (memory == NULL || fclose(memory) != 0) {
        free(text);
        return complain(cli, VIPD_FAILED, NULL, "no memory");
    }
    r = write_new(cli, host->config, text, 0644, NULL);
    free(text);
    int checked = r == 0 ? host_run(words, NULL, said, sizeof said) : 0;
    if (checked != 0) { /* it has said why */
        unlink(host->config);
        r = checked < 0 ? complain(cli, VIPD_FAILED, "install it again", "%s cannot be run", host->vipd)
                        : complain(cli, VIPD_FAILED, "give that option another value; nothing was left behind",
                                   "vipd does not take the file that was made for it");
    }
    if (r != 0 && !had_key) {
        unlink(host->key_file); /* it would be in the way of the next try */
    }
    return r;
}
