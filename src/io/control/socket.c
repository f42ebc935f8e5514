#include "base/heap.h"
#include "io/control/socket.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static int make_directory(const char *path)
{
    char dir[sizeof((struct sockaddr_un *)0)->sun_path];

    for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        memcpy(dir, path, (size_t)(slash - path));
        dir[slash - path] = '\0';
        if (mkdir(dir, 0755) < 0 && errno != EEXIST) {
            return -errno;
        }
    }
    return 0;
}

/* -EADDRINUSE: a live process listens there. */
static int remove_stale(const struct sockaddr_un *at)
{
    struct stat st;

    if (lstat(at->sun_path, &st) < 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    if (!S_ISSOCK(st.st_mode)) {
        return -ENOTSOCK;
    }
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -errno;
    }
    if (connect(fd, (const struct sockaddr *)at, sizeof *at) == 0 || (errno != ECONNREFUSED && errno != ENOENT)) {
        return -EADDRINUSE;
    }
    if (unlink(at->sun_path) < 0 && errno != ENOENT) {
        return -errno;
    }
    return 0;
}

/* The mode is set before the name exists, so that the socket is never open to more than 0660. */
int control_socket_bind(gid_t group, struct control_socket *own)
{
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    struct stat st;

    TEXT_COPY(at.sun_path, own->path);
    int err = make_directory(own->path);
    if (err < 0) {
        return err;
    }
    err = remove_stale(&at);
    if (err < 0) {
        return err;
    }
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -errno;
    }
    if (fchmod(fd, 0660) < 0) {
        return -errno;
    }
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) < 0) {
        return -errno;
    }
    if (lchown(own->path, (uid_t)-1, group) < 0) {
        return -errno;
    }
    if (chmod(own->path, 0660) < 0) {
        return -errno;
    }
    if (stat(own->path, &st) < 0) {
        return -errno;
    }
    own->dev = st.st_dev;
    own->ino = st.st_ino;
    return fd_take_ownership(&fd);
}

bool control_socket_is_gone(const struct control_socket *socket)
{
    struct stat st;

    return lstat(socket->path, &st) < 0 && errno == ENOENT;
}

void control_socket_remove(const struct control_socket *socket)
{
    struct stat st;

    if (lstat(socket->path, &st) == 0 && st.st_dev == socket->dev && st.st_ino == socket->ino) {
        (void)unlink(socket->path);
    }
}
