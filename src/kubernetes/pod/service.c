/* The part of sd_notify(3) that the daemon uses. See service.h. */

#include "kubernetes/pod/service.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/heap.h"
#include "kubernetes/pod/node.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/say.h"

#define NOTIFY_SOCKET_PATH POD_DIRECTORY "/notify.sock"

/* These are the values of vipd.service. */
#define WATCHDOG_MS 10000
#define STOP_TIMEOUT_MS 20000
#define ABORT_TIMEOUT_MS 2000
#define EXIT_INVALID 2
#define EXIT_UNWANTED 4
#define EXIT_UNFIT 5

bool service_open(struct daemon_service *service)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = NOTIFY_SOCKET_PATH};
    const int on = 1;
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    files_remove(NOTIFY_SOCKET_PATH);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &on, sizeof on) < 0 ||
        bind(fd, (const struct sockaddr *)&address, sizeof address) < 0) {
        say("cannot create %s: %s", NOTIFY_SOCKET_PATH, strerror(errno));
        return false;
    }
    service->notify_fd = fd_take_ownership(&fd);
    return true;
}

void service_start(struct daemon_service *service, uint64_t start_timeout_ms)
{
    const char *const argv[] = {"vipd", "-c", NODE_CONFIG_FILE, NULL};
    const struct service_manager manager = {.notify_socket = NOTIFY_SOCKET_PATH,
                                            .watchdog_ms = WATCHDOG_MS,
                                            .descriptors = &service->descriptors};

    service->is_data_refused = false;
    service->watchdog_ms = WATCHDOG_MS;
    service->deadline_ms = clock_boot_ms() + start_timeout_ms;
    program_start(&service->program, argv, &manager);
}

static void begin_stop_timeout(struct daemon_service *service)
{
    if (!service->is_stopping && !service->is_aborted) {
        service->deadline_ms = clock_boot_ms() + STOP_TIMEOUT_MS;
    }
    service->is_stopping = true;
}

void service_stop(struct daemon_service *service, int signal)
{
    if (service->program.pid != 0 && !service->is_stopping) {
        program_signal(&service->program, signal);
        begin_stop_timeout(service);
    }
}

/* Copies the value of a variable of a notification to `ret`. Returns false if it is absent or too long. */
static bool find_variable(const char *text, const char *name, char ret[DESCRIPTOR_NAME_SIZE])
{
    size_t name_len = strlen(name);

    while (*text != '\0') {
        size_t line_len = strcspn(text, "\n");

        if (line_len > name_len && strncmp(text, name, name_len) == 0 && text[name_len] == '=') {
            return text_copy_padded(ret, DESCRIPTOR_NAME_SIZE, text + name_len + 1, line_len - name_len - 1);
        }
        text += line_len + (text[line_len] == '\n');
    }
    return false;
}

/* Returns the number that a variable has, or 0. */
static uint64_t get_number(const struct fd_message *message, const char *name)
{
    char value[DESCRIPTOR_NAME_SIZE];

    return find_variable(message->text, name, value) ? strtoull(value, NULL, 10) : 0;
}

static void update_descriptors(struct daemon_service *service, struct fd_message *message)
{
    char name[DESCRIPTOR_NAME_SIZE];

    if (!find_variable(message->text, "FDNAME", name)) {
        return;
    }
    if (get_number(message, "FDSTOREREMOVE") == 1) {
        descriptors_remove(&service->descriptors, name);
    }
    if (get_number(message, "FDSTORE") == 1) {
        for (size_t i = 0; i < message->n_fds; i++) {
            descriptors_add(&service->descriptors, name, fd_take_ownership(&message->fds[i]));
        }
    }
}

static void update_deadline(struct daemon_service *service, const struct fd_message *message)
{
    uint64_t watchdog_us = get_number(message, "WATCHDOG_USEC");
    uint64_t extension_us = get_number(message, "EXTEND_TIMEOUT_USEC");
    bool becomes_ready = get_number(message, "READY") == 1;
    bool is_alive = becomes_ready || watchdog_us != 0 || get_number(message, "WATCHDOG") == 1;

    service->is_ready = service->is_ready || becomes_ready;
    if (watchdog_us != 0) {
        service->watchdog_ms = watchdog_us / 1000;
    }
    if (get_number(message, "STOPPING") == 1) {
        begin_stop_timeout(service);
    }
    if (service->is_aborted) {
        return;
    }
    if (service->is_stopping || !service->is_ready) {
        service->deadline_ms = MAX(service->deadline_ms, clock_boot_ms() + extension_us / 1000);
    } else if (is_alive) {
        service->deadline_ms = clock_boot_ms() + service->watchdog_ms;
    }
}

void service_receive(struct daemon_service *service)
{
    struct fd_message message;

    while (fd_message_receive(service->notify_fd, &message) >= 0) {
        if (message.sender == service->program.pid && message.sender != 0) {
            update_descriptors(service, &message);
            update_deadline(service, &message);
            service->is_data_refused =
                service->is_data_refused || get_number(&message, "X_VIPD_DATA_REFUSED") == 1;
        }
        fd_message_clear(&message);
    }
}

void service_enforce_deadline(struct daemon_service *service, uint64_t paused_ms)
{
    service->deadline_ms += paused_ms;
    if (service->program.pid == 0 || clock_boot_ms() < service->deadline_ms) {
        return;
    }
    say("vipd hangs, so it is ended");
    program_signal(&service->program, service->is_aborted ? SIGKILL : SIGABRT);
    program_signal(&service->program, SIGCONT);
    service->is_aborted = true;
    service->deadline_ms = clock_boot_ms() + ABORT_TIMEOUT_MS;
}

bool service_record_exit(struct daemon_service *service, int wait_status)
{
    int exit_status = WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : -1;

    service_receive(service);
    program_record_exit(&service->program);
    service->is_ready = false;
    service->is_stopping = false;
    service->is_aborted = false;
    service->is_data_refused = service->is_data_refused && exit_status == EXIT_UNWANTED;
    return exit_status == EXIT_INVALID || exit_status == EXIT_UNWANTED || exit_status == EXIT_UNFIT;
}
