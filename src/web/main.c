/* vipd-web, which `vipctl web` executes: a separate program, so that vipctl needs no libraries for a web server and TLS. */

#include <getopt.h>
#include <signal.h>
#include <sys/socket.h>
#include <netinet/in.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/file.h"
#include "base/file_text.h"
#include "base/socket_address.h"
#include "cli/cli.h"
#include "web/rights.h"
#include "web/server.h"

#define PEM_BYTES_MAX 262144

static int fail(int code, const char *error, const char *hint)
{
    struct cli cli = { .format = FORMAT_TABLE };

    return complain(&cli, (enum vipd_code)code, hint, "%s", error);
}

/* All of a file; NULL, after the complaint. */
static char *read_file(const char *path, size_t max)
{
    int r = 0;
    char *text = file_text(path, max, NULL, &r);

    if (text != NULL && text[0] != '\0') {
        return text;
    }
    (void)fail(VIPD_FAILED, PHRASE("%.400s: %s", path, text != NULL ? "it is empty" : r == -EFBIG ? "it is too long" : file_error(-r)), "vipctl web --help says what it is for");
    free(text);
    return NULL;
}

static int open_listener(const struct endpoint *listen_at, int *ret)
{
    struct sockaddr_storage at;
    socklen_t len = sockaddr_from(listen_at, &at);
    const int on = 1, off = 0;
    AUTO_CLOSE int fd = socket(at.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -errno;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off); /* which one of IPv4 refuses */
    if (bind(fd, (const struct sockaddr *)&at, len) < 0 || listen(fd, 64) < 0) {
        return -errno;
    }
    *ret = fd_take(&fd);
    return 0;
}

static int listen_there(const struct settings *settings, int *ret)
{
    int r = open_listener(&settings->listen, ret);

    if (r == 0) {
        return 0;
    }
    return fail(VIPD_FAILED, PHRASE("cannot listen at %s: %s", ENDPOINT_TEXT(&settings->listen),
             r == -EADDRINUSE ? "another program does" : r == -EADDRNOTAVAIL ? "this host does not have the address" : strerror(-r)),
                r == -EADDRINUSE      ? "stop it, or take another port: --listen 127.0.0.1:7481"
                : r == -EADDRNOTAVAIL ? "ip address shows what it has"
                : r == -EACCES        ? "ports below 1024 are root's: take a higher one"
                                      : NULL);
}

static int read_users(const char *path, struct users **ret)
{
    static struct users users;
    char *text = read_file(path, PASSWORDS_BYTES_MAX);

    if (text == NULL) {
        return VIPD_FAILED;
    }
    unsigned line = users_read(text, &users);
    free(text);
    if (line != 0) {
        return fail(VIPD_USAGE, PHRASE("%.400s:%u: expected NAME:HASH, with a hash that this host can check", path, line), "htpasswd -nB NAME (apache2-utils) makes such a line; so does mkpasswd (whois) behind NAME:");
    }
    *ret = &users;
    return 0;
}

static int serve(const struct settings *settings)
{
    struct served served = { .settings = settings };
    struct settings_fault fault;
    char where[ENDPOINT_TEXT_MAX];
    int r = settings_allow(settings, &fault) ? 0 : fail(VIPD_UNSAFE, fault.error, fault.hint);

    r = r != 0 || settings->passwords == NULL ? r : read_users(settings->passwords, &served.users);
    if (r == 0 && settings->certificate != NULL) {
        served.certificate = read_file(settings->certificate, PEM_BYTES_MAX);
        served.key = served.certificate == NULL ? NULL : read_file(settings->key, PEM_BYTES_MAX);
        r = served.key == NULL ? VIPD_FAILED : 0;
    }
    r = r != 0 ? r : listen_there(settings, &served.fd);
    if (r != 0) {
        return r;
    }
    int dropped = rights_drop(settings->socket);
    if (dropped < 0) {
        return fail(VIPD_FAILED, strerror(-dropped), "it could not give up its rights: start it as a user of the group vipd");
    }
    if (dropped > 0) {
        fputs("vipctl: the page runs as root, because no other user reaches the daemon's socket in its folder\n"
              "        chmod a+x on that folder lets it run as nobody\n", stderr);
    }
    printf("http%s://%s/ shows the cluster; Ctrl-C ends it\n", served.certificate != NULL ? "s" : "", endpoint_format(&settings->listen, where));
    fflush(stdout);
    int complaints = dup(STDERR_FILENO);
    r = server_run(&served);
    (void)dprintf(complaints, "vipctl: %s\n", r == -EINVAL && served.certificate != NULL ? "the certificate and its key cannot be used: they have to be PEM files of each other"
                                                                                        : strerror(-r));
    return VIPD_FAILED;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
        { "socket", required_argument, NULL, 's' },      { "listen", required_argument, NULL, 'l' }, { "certificate", required_argument, NULL, 'c' },
        { "key", required_argument, NULL, 'k' },         { "passwords", required_argument, NULL, 'p' }, { "behind-proxy", no_argument, NULL, 'b' },
        { NULL, 0, NULL, 0 },
    };
    struct settings settings = { .socket = NULL };
    const char *at = SETTINGS_LISTEN;
    int option;

    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        switch (option) {
        case 's':
            settings.socket = optarg;
            break;
        case 'l':
            at = optarg;
            break;
        case 'c':
            settings.certificate = optarg;
            break;
        case 'k':
            settings.key = optarg;
            break;
        case 'p':
            settings.passwords = optarg;
            break;
        case 'b':
            settings.behind_proxy = true;
            break;
        default:
            return VIPD_USAGE;
        }
    }
    if (!settings_listen(at, &settings.listen)) {
        return fail(VIPD_USAGE, PHRASE("\"%.400s\" is no address to listen at", at), "ADDRESS:PORT, as in 127.0.0.1:7480 or [::1]:7480");
    }
    commands_prepare();
    (void)signal(SIGPIPE, SIG_IGN);
    return serve(&settings);
}
