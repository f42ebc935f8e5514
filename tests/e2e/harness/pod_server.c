/*
 * The server in the tests' pods. On TCP and UDP port 8080, it answers whatever arrives with a line that has
 * $NODE, the pod's name and the client's address. After SIGTERM it serves for $LINGER seconds more.
 */

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define PORT 8080

static unsigned linger_s = 1;

static void on_terminate(int number)
{
    (void)number;
    alarm(linger_s);
}

static void on_alarm(int number)
{
    (void)number;
    _exit(EXIT_SUCCESS);
}

static void watch_socket(int poller, int fd)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

    if (fd >= 0 && epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event) < 0) {
        close(fd);
    }
}

static int open_socket(int poller, int type)
{
    const struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_port = htons(PORT)};
    int fd = socket(AF_INET6, type | SOCK_NONBLOCK, 0);

    if (fd < 0 || bind(fd, (const struct sockaddr *)&any, sizeof any) < 0) {
        perror("pod_server");
        exit(EXIT_FAILURE);
    }
    watch_socket(poller, fd);
    return fd;
}

/* Returns whether the socket is still open. */
static int answer(int fd)
{
    struct sockaddr_in6 client = {0};
    socklen_t client_len = sizeof client;
    char address[INET6_ADDRSTRLEN] = "";
    char line[512];

    if (recvfrom(fd, line, sizeof line, 0, (struct sockaddr *)&client, &client_len) <= 0) {
        return 0;
    }
    if (client_len == 0) {
        client_len = sizeof client;
        getpeername(fd, (struct sockaddr *)&client, &client_len);
    }
    inet_ntop(AF_INET6, &client.sin6_addr, address, sizeof address);
    const char *plain = IN6_IS_ADDR_V4MAPPED(&client.sin6_addr) ? strrchr(address, ':') + 1 : address;
    int len = snprintf(line, sizeof line, "%s %s %s\n", getenv("NODE"), getenv("HOSTNAME"), plain);
    return sendto(fd, line, (size_t)len, MSG_NOSIGNAL, (struct sockaddr *)&client, client_len) > 0;
}

int main(void)
{
    const char *linger = getenv("LINGER");
    int poller = epoll_create1(0);
    int listener = open_socket(poller, SOCK_STREAM);
    int datagrams = open_socket(poller, SOCK_DGRAM);

    if (linger != NULL) {
        linger_s = (unsigned)strtoul(linger, NULL, 10);
    }
    signal(SIGTERM, on_terminate);
    signal(SIGALRM, on_alarm);
    listen(listener, SOMAXCONN);
    for (;;) {
        struct epoll_event event;

        if (epoll_wait(poller, &event, 1, -1) != 1) {
            continue;
        }
        if (event.data.fd == listener) {
            watch_socket(poller, accept(listener, NULL, NULL));
        } else if (!answer(event.data.fd) && event.data.fd != datagrams) {
            close(event.data.fd);
        }
    }
}
