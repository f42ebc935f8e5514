/* Starts vipd-https for the first HTTPS check, and again whenever it has ended. */

#include "io/check/https_client.h"

#include "io/process/child.h"

#define START_INTERVAL_MIN_MS 1000 /* A program that ends at once must not be started for every run. */
#define REQUESTS_QUEUED_MAX 2048

struct https_client
{
    struct launcher *launcher;
    struct child *child; /* NULL while there is no process */
    int socket;
    uint64_t next_start_ms;
    char last_exit[CHILD_WHY_SIZE];
};

struct https_client *https_client_new(struct launcher *launcher)
{
    struct https_client *client = HEAP_NEW(struct https_client, 1);

    if (client != NULL) {
        client->launcher = launcher;
        client->socket = -1;
    }
    return client;
}

void https_client_kill_process(struct https_client *client)
{
    child_abandon(client->child);
    client->child = NULL;
    fd_close(&client->socket);
}

void https_client_free(struct https_client *client)
{
    https_client_kill_process(client);
    free(client);
}

const char *https_client_get_last_exit(const struct https_client *client, const char *otherwise)
{
    return client->last_exit[0] != '\0' ? client->last_exit : otherwise;
}

static void on_process_ended(void *ud, const struct child_result *result)
{
    struct https_client *client = ud;

    TEXT_COPY(client->last_exit, result->why);
    client->child = NULL;
    fd_close(&client->socket);
}

static int start_process(struct https_client *client)
{
    static const struct child_ops OPS = {.ended = on_process_ended};
    uint64_t now_ms = uv_now(launcher_get_loop(client->launcher));
    int ends[2];

    if (now_ms < client->next_start_ms) {
        return -EAGAIN;
    }
    client->next_start_ms = now_ms + START_INTERVAL_MIN_MS;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0) {
        return -errno;
    }
    AUTO_CLOSE int own_end = ends[0];
    AUTO_CLOSE int other_end = ends[1];
    const struct child_spec spec = {.program = {.path = HTTPS_PROGRAM, .is_helper = true},
                                    .input_fd = &other_end,
                                    .timeout_ms = CHILD_NO_TIMEOUT};

    int err = child_start(&client->child, client->launcher, &spec, &OPS, client);
    if (err < 0) {
        return err;
    }
    launcher_enlarge_socket(own_end, REQUESTS_QUEUED_MAX);
    client->socket = fd_take_ownership(&own_end);
    return 0;
}

static int send_descriptors(const struct https_client *client, int connection, int channel)
{
    struct https_descriptors descriptors = {
        .header = {.cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = sizeof descriptors},
        .connection = connection,
        .channel = channel,
    };
    char byte = 0;
    struct iovec vector = {.iov_base = &byte, .iov_len = sizeof byte};
    const struct msghdr header = {.msg_iov = &vector,
                                  .msg_iovlen = 1,
                                  .msg_control = &descriptors,
                                  .msg_controllen = sizeof descriptors};

    if (sendmsg(client->socket, &header, MSG_NOSIGNAL) < 0) {
        return -errno;
    }
    return 0;
}

int https_client_send_request(struct https_client *client, const struct https_request *request,
                              int connection)
{
    int ends[2];

    if (client->child == NULL) {
        int err = start_process(client);
        if (err < 0) {
            return err;
        }
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0) {
        return -errno;
    }
    AUTO_CLOSE int own_end = ends[0];
    AUTO_CLOSE int other_end = ends[1];

    if (send(own_end, request, sizeof *request, MSG_NOSIGNAL) < 0) {
        return -errno;
    }
    int err = send_descriptors(client, connection, other_end);
    if (err < 0) {
        return err;
    }
    return fd_take_ownership(&own_end);
}
