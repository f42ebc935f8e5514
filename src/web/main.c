/* The main function of vipd-web, which `vipctl web` executes. It is a separate program so that vipctl does
 * not depend on the libraries for HTTP and TLS. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <getopt.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/file.h"
#include "base/file_text.h"
#include "base/socket_address.h"
#include "cli/cli.h"
#include "web/rights.h"
#include "web/server.h"

#define PEM_BYTES_MAX 262144
#define LISTEN_BACKLOG 64

/* Prints an error and a hint in the format of vipctl. `hint` may be NULL. Returns the exit code. */
static int print_startup_error(enum error_cause cause, const char *error, const char *hint)
{
    struct cli cli = {.format = FORMAT_TABLE};

    return complain(&cli, cause, hint, "%s", error);
}

static void report_unusable_file(const char *path, const char *reason)
{
    (void)print_startup_error(ERROR_FILE_ERROR, FORMAT_TEMP("%.400s: %s", path, reason),
                              "vipctl web --help describes the options");
}

/* Reads a whole file that must not be empty. Returns its text, which the caller frees, or NULL after printing
 * an error. */
static char *read_nonempty_file(const char *path, size_t max_bytes)
{
    int err = 0;
    char *text = file_read_as_utf8(path, max_bytes, NULL, &err);

    if (text == NULL) {
        report_unusable_file(path, err == -EFBIG ? "it is too long" : file_error(-err));
        return NULL;
    }
    if (text[0] == '\0') {
        report_unusable_file(path, "it is empty");
        free(text);
        return NULL;
    }
    return text;
}

/* Opens a non-blocking TCP socket that listens on the endpoint. Returns 0 or a negative errno. */
static int open_listening_socket(const struct endpoint *endpoint, int *ret_fd)
{
    struct sockaddr_storage address;
    socklen_t len = sockaddr_from_endpoint(endpoint, &address);
    const int on = 1;
    const int off = 0;
    AUTO_CLOSE int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -errno;
    }
    /*
     * Errors are ignored: the server works without these options, and an IPv4 socket always rejects
     * IPV6_V6ONLY.
     */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(fd, (const struct sockaddr *)&address, len) < 0) {
        return -errno;
    }
    if (listen(fd, LISTEN_BACKLOG) < 0) {
        return -errno;
    }
    *ret_fd = fd_take_ownership(&fd);
    return 0;
}

/* Prints why the server cannot listen on the endpoint; `err` is a negative errno. Returns the exit code. */
static int report_listen_error(const struct endpoint *endpoint, int err)
{
    const char *reason = strerror(-err);
    const char *hint = NULL;

    if (err == -EADDRINUSE) {
        reason = "another program is using the port";
        hint = "stop that program, or choose another port: --listen 127.0.0.1:7481";
    } else if (err == -EADDRNOTAVAIL) {
        reason = "this host does not have the address";
        hint = "ip address lists this host's addresses";
    } else if (err == -EACCES) {
        hint = "only root may use ports below 1024; choose a higher port";
    }
    return print_startup_error(ERROR_START_FAILED,
                               FORMAT_TEMP("cannot listen on %s: %s", ENDPOINT_TEXT(endpoint), reason), hint);
}

/* Reads the password file. *ret points to static memory. Returns 0, or an exit code after printing the error.
 */
static int load_password_file(const char *path, struct users **ret)
{
    static struct users users;
    char *text = read_nonempty_file(path, PASSWORDS_BYTES_MAX);

    if (text == NULL) {
        return VIPD_FAILED;
    }
    unsigned bad_line = users_parse_file(text, &users);
    free(text);
    if (bad_line != 0) {
        return print_startup_error(
            ERROR_INVALID_ARGUMENT,
            FORMAT_TEMP("%.400s:%u: expected NAME:HASH, with a type of hash that this host supports", path,
                        bad_line),
            "htpasswd -nB NAME (apache2-utils) prints such a line; or write NAME: and then the output of "
            "mkpasswd (whois)");
    }
    *ret = &users;
    return 0;
}

/* Does everything that may need root: reads the password file, the certificate and the key, and opens the
 * port. Returns 0, or an exit code after printing the error. */
static int load_files_and_open_port(const struct web_settings *settings, struct server_resources *resources)
{
    if (settings->passwords != NULL) {
        int err = load_password_file(settings->passwords, &resources->users);
        if (err != 0) {
            return err;
        }
    }
    if (settings->certificate != NULL) {
        resources->certificate_pem = read_nonempty_file(settings->certificate, PEM_BYTES_MAX);
        if (resources->certificate_pem == NULL) {
            return VIPD_FAILED;
        }
        resources->key_pem = read_nonempty_file(settings->key, PEM_BYTES_MAX);
        if (resources->key_pem == NULL) {
            return VIPD_FAILED;
        }
    }
    int err = open_listening_socket(&settings->listen, &resources->listen_fd);
    if (err < 0) {
        return report_listen_error(&settings->listen, err);
    }
    return 0;
}

/* Sets up the server, drops privileges and serves requests. It returns only after an error, with the exit
 * code. */
static int start_web_server(const struct web_settings *settings)
{
    struct server_resources resources = {.settings = settings};
    struct settings_error settings_error;

    if (!settings_validate(settings, &settings_error)) {
        return print_startup_error(ERROR_UNSAFE, settings_error.error, settings_error.hint);
    }
    int err = load_files_and_open_port(settings, &resources);
    if (err != 0) {
        return err;
    }
    err = rights_drop_privileges(settings->socket);
    if (err < 0) {
        return print_startup_error(
            ERROR_START_FAILED, strerror(-err),
            "the web server could not drop its privileges; start it as a user in the group vipd");
    }
    if (err == RIGHTS_STILL_ROOT) {
        fputs("vipctl: the web server runs as root, because no other user may use the daemon's socket\n"
              "        to run it as the user nobody, create the group vipd, and let all users enter the "
              "socket's directory\n",
              stderr);
    }
    bool uses_tls = resources.certificate_pem != NULL;
    printf("http%s://%s/ shows the cluster; press Ctrl-C to stop\n", uses_tls ? "s" : "",
           ENDPOINT_TEXT(&settings->listen));
    fflush(stdout);

    /*
     * The command thread has redirected the stream `stderr` to /dev/null, so the final error is written
     * directly to a file descriptor.
     */
    int error_fd = dup(STDERR_FILENO);
    err = server_run(&resources);
    const char *reason =
        err == -EINVAL && uses_tls
            ? "the certificate and its key cannot be used: they must be PEM files that match each other"
            : strerror(-err);
    (void)dprintf(error_fd, "vipctl: %s\n", reason);
    return VIPD_FAILED;
}

int main(int argc, char **argv)
{
    static const struct option OPTIONS[] = {
        {"socket", required_argument, NULL, 's'},
        {"listen", required_argument, NULL, 'l'},
        {"certificate", required_argument, NULL, 'c'},
        {"key", required_argument, NULL, 'k'},
        {"passwords", required_argument, NULL, 'p'},
        {"behind-proxy", no_argument, NULL, 'b'},
        {NULL, 0, NULL, 0},
    };
    struct web_settings settings = {.socket = NULL};
    const char *listen_address = SETTINGS_DEFAULT_LISTEN;

    for (;;) {
        int option = getopt_long(argc, argv, "", OPTIONS, NULL);
        if (option == -1) {
            break;
        }
        switch (option) {
        case 's':
            settings.socket = optarg;
            break;
        case 'l':
            listen_address = optarg;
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
    if (!settings_parse_listen_address(listen_address, &settings.listen)) {
        return print_startup_error(
            ERROR_INVALID_ARGUMENT,
            FORMAT_TEMP("\"%.400s\" is not a valid address to listen on", listen_address),
            "ADDRESS:PORT, as in 127.0.0.1:7480 or [::1]:7480");
    }
    commands_prepare();
    (void)signal(SIGPIPE, SIG_IGN);
    return start_web_server(&settings);
}
