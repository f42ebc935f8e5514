/* Which connections to the control socket have a place: of how many users, how many of each, and who gives way to whom. */

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/control/private.h"

#include <linux/capability.h>
#include <sys/syscall.h>

/* What the daemon starts has no capability (io/process/launcher.h), and cannot get one. A process that is gone may have been such a program; 0 is one of
 * another PID namespace, which none is. */
static bool is_program(const struct ucred *peer)
{
    struct __user_cap_header_struct who = { .version = _LINUX_CAPABILITY_VERSION_3, .pid = peer->pid };
    struct __user_cap_data_struct has[_LINUX_CAPABILITY_U32S_3] = { { 0 } };

    if (peer->uid != 0 || geteuid() != 0 || peer->pid == 0) {
        return false;
    }
    if (syscall(SYS_capget, &who, has) < 0) {
        return true;
    }
    return (has[0].permitted | has[1].permitted) == 0;
}

int client_read_credentials(struct client *client)
{
    struct ucred peer;
    socklen_t len = sizeof peer;
    uv_os_fd_t fd;
    int r = uv_fileno((uv_handle_t *)&client->pipe, &fd);

    if (r < 0) {
        return r;
    }
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0) {
        return -errno;
    }
    client->uid = is_program(&peer) ? CONTROL_PROGRAM : peer.uid;
    client->gid = peer.gid;
    return 0;
}

bool client_is_in_group(const struct client *client, gid_t group)
{
    gid_t *groups;
    socklen_t size = NGROUPS_MAX * sizeof *groups;
    uv_os_fd_t fd;
    bool in = client->gid == group;

    if (in || uv_fileno((const uv_handle_t *)&client->pipe, &fd) < 0) {
        return in;
    }
    groups = malloc(size);
    if (groups == NULL || getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &size) < 0) {
        size = 0;
    }
    for (size_t i = 0; !in && i < size / sizeof *groups; i++) {
        in = groups[i] == group;
    }
    free(groups);
    return in;
}

size_t client_sum_large_request_bytes(const struct client *client)
{
    size_t bytes = 0;

    for (const struct client *other = client->control->clients; other != NULL; other = other->next) {
        bool has = other->body != NULL || other->call != NULL;
        bool is_same_user = other->uid == client->uid && other->favoured == client->favoured;
        if (has && !other->handles.closed && is_same_user && other->body_len > CONTROL_LARGE_BYTES) {
            bytes += other->body_len;
        }
    }
    return bytes;
}

bool client_may_queue_reply(const struct client *client, size_t len)
{
    size_t class_bytes = len;
    size_t user_bytes = len;

    for (const struct client *other = client->control->clients; other != NULL; other = other->next) {
        if (other->reply == NULL || other->favoured != client->favoured) {
            continue;
        }
        class_bytes += other->reply_len;
        if (other->uid == client->uid) {
            user_bytes += other->reply_len;
        }
    }
    return class_bytes <= CONTROL_QUEUED_MAX && (client->favoured || user_bytes <= CONTROL_USER_QUEUED_MAX);
}

static unsigned count(const struct control *control, const uid_t *uid)
{
    unsigned n = 0;

    for (const struct client *client = control->clients; client != NULL; client = client->next) {
        if (!client->handles.closed && (uid == NULL || client->uid == *uid)) {
            n++;
        }
    }
    return n;
}

/* The connection that is closed for another one: of the clients that have sent no whole request, of `uid` or of whoever has most
 * connections, that which has had its turn for longest. None of an administrator's for others. */
static struct client *idlest(const struct control *control, const uid_t *uid, const struct client *newcomer)
{
    struct client *found = NULL;
    unsigned most = 0;

    for (struct client *client = control->clients; client != NULL; client = client->next) {
        if (client == newcomer || client->handles.closed || client->call != NULL || client->reply != NULL ||
            (uid != NULL && client->uid != *uid) || (client->favoured && !newcomer->favoured)) {
            continue;
        }
        unsigned n = most;
        if (found == NULL || found->uid != client->uid) {
            n = count(control, &client->uid);
        }
        if (found == NULL || n > most || (n == most && client->turn_ms <= found->turn_ms)) {
            found = client;
            most = n;
        }
    }
    return found;
}

bool control_admit_client(const struct control *control, struct client *newcomer, struct client **ret_victim, const char **ret_why)
{
    bool admin = newcomer->uid == 0 || (control->admins != (gid_t)-1 && client_is_in_group(newcomer, control->admins));
    newcomer->favoured = admin;
    bool many = !admin && count(control, &newcomer->uid) > CONTROL_USER_MAX;

    *ret_victim = NULL;
    if (!many && count(control, NULL) <= CONTROL_CLIENTS_MAX + (admin ? CONTROL_RESERVED : 0)) {
        return true;
    }
    *ret_victim = idlest(control, many ? &newcomer->uid : NULL, newcomer);
    *ret_why = many ? "this user already has 48 control connections, which is the limit" : "vipd already has 64 control connections, which is the limit";
    return *ret_victim != NULL;
}
