/* The state machine of a pod's duty to run the daemon. See keeper.h. */

#include "kubernetes/pod/keeper.h"

#include <signal.h>
#include <sys/wait.h>

#include "base/backoff.h"
#include "kubernetes/pod/bird.h"
#include "kubernetes/pod/node.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/say.h"

#define START_TIMEOUT_MS 90000 /* as under systemd */
#define TRIAL_START_TIMEOUT_MS 15000
#define TRIAL_MS 5000
#define REQUEST_INTERVAL_MS 3000
#define LASTING_FAULT_DELAY_MS 10000
#define RETURN_DELAY_MS 3000 /* In this time, the old pod takes the lock that was given back. */

/* Each failed trial is a further restart of the daemon. */
static const struct backoff TRIALS = {.first_ms = 30000, .max_delay_ms = 600000};

bool keeper_open(struct keeper *keeper, const struct environment *environment)
{
    *keeper = (struct keeper){
        .environment = environment,
        .state = files_read_role() == ROLE_RETIRED ? KEEPER_RETIRED : KEEPER_WAITING,
        .handover = {.lock_fd = -1, .listen_fd = -1, .peer_fd = -1},
    };
    files_remove(ADDRESS_FILE);
    files_remove(LEAVE_FILE);
    return service_open(&keeper->service);
}

enum role keeper_get_role(const struct keeper *keeper)
{
    switch (keeper->state) {
    case KEEPER_WAITING:
        return ROLE_WAITING;
    case KEEPER_RETIRED:
        return ROLE_RETIRED;
    case KEEPER_ON_TRIAL:
    case KEEPER_IN_CHARGE:
    case KEEPER_HANDING_OVER:
        break;
    }
    return keeper->service.is_ready ? ROLE_RUNNING : ROLE_PREPARING;
}

/* ---------------------------------------------------------------- The daemon */

static void set_data_aside(struct keeper *keeper)
{
    descriptors_clear(&keeper->service.descriptors);
    program_signal(&keeper->bird, SIGTERM);
    if (identity_set_data_aside()) {
        keeper->is_key_current = false;
    }
}

static bool must_leave_cluster(const struct identity *identity)
{
    char founder[PUBLIC_KEY_SIZE];

    return identity->is_enrolled && files_read_line(LEAVE_FILE, founder, sizeof founder) &&
           streq(founder, identity->enrolment.cluster.founder);
}

static void start_daemon_if_enrolled(struct keeper *keeper)
{
    const struct environment *environment = keeper->environment;
    struct daemon_service *service = &keeper->service;
    struct identity identity;

    if (node_is_daemon_listening()) {
        say("this host runs its own vipd, which the chart uses only with the value daemon: host");
        service->program.next_start_ms = clock_boot_ms() + LASTING_FAULT_DELAY_MS;
        return;
    }
    identity_read(&identity);
    if (identity.is_enrolled && !streq(identity.enrolment.member, environment->member)) {
        say("the data is that of the node %s", identity.enrolment.member);
        set_data_aside(keeper);
    } else if (must_leave_cluster(&identity)) {
        set_data_aside(keeper);
    }
    if (!keeper->is_key_current || !files_exists(PUBLIC_KEY_FILE)) {
        node_refresh_public_key(environment);
        keeper->is_key_current = true;
    }
    identity_read(&identity);
    if (identity.public_key[0] == '\0') {
        service->program.next_start_ms = clock_boot_ms() + LASTING_FAULT_DELAY_MS;
    }
    if (identity.is_enrolled && node_write_config(environment, &identity.enrolment)) {
        keeper->address = node_get_address(environment);
        service_start(service, keeper->state == KEEPER_ON_TRIAL ? TRIAL_START_TIMEOUT_MS : START_TIMEOUT_MS);
    }
}

static void stop_outdated_daemon(struct keeper *keeper)
{
    struct addr address = node_get_address(keeper->environment);
    struct identity identity = {0};

    if (files_exists(LEAVE_FILE)) {
        identity_read(&identity);
    }
    if (!addr_equal(&address, &keeper->address)) {
        say("the Node's address is now %s, so vipd is restarted", ADDR_TEXT(&address));
        service_stop(&keeper->service, SIGTERM);
    } else if (must_leave_cluster(&identity)) {
        service_stop(&keeper->service, SIGTERM);
    }
}

static void keep_daemon_running(struct keeper *keeper)
{
    if (keeper->is_shutting_down) {
        service_stop(&keeper->service, SIGTERM);
        return;
    }
    if (program_is_due(&keeper->service.program)) {
        start_daemon_if_enrolled(keeper);
    }
    if (keeper->service.program.pid != 0) {
        stop_outdated_daemon(keeper);
        bird_start_if_needed(&keeper->bird);
    }
}

/* ---------------------------------------------------------------- The handover */

static void take_charge(struct keeper *keeper, enum keeper_state state)
{
    struct identity identity;

    identity_read(&identity);
    keeper->state = state;
    keeper->trial_end_ms = 0;
    keeper->service.program = (struct program){0};
    /* The node's lease is running out during a handover, and the other pod has just used the stored key. */
    keeper->is_key_current = keeper->service.descriptors.n > 0 && identity.has_database;
}

static void hand_over(struct keeper *keeper)
{
    bird_stop_for_restart(&keeper->bird);
    keeper->state = KEEPER_RETIRED;
    keeper->next_lock_ms = 0;
    if (handover_release(&keeper->handover, &keeper->service.descriptors)) {
        keeper->has_left_addresses = false;
        say("the new pod takes the daemon over");
    }
}

static void give_daemon_back(struct keeper *keeper)
{
    bird_stop_for_restart(&keeper->bird);
    if (!handover_release(&keeper->handover, &keeper->service.descriptors)) {
        keeper->state = KEEPER_WAITING; /* The old pod is gone, so this one takes the lock again. */
        return;
    }
    say("the new daemon has failed, so the old pod takes over again");
    handover_disconnect(&keeper->handover);
    descriptors_clear(&keeper->service.descriptors);
    keeper->has_left_addresses = false;
    keeper->state = KEEPER_WAITING;
    keeper->n_failed_trials++;
    keeper->next_lock_ms = clock_boot_ms() + RETURN_DELAY_MS;
    keeper->next_request_ms = clock_boot_ms() + backoff_delay_ms(TRIALS, keeper->n_failed_trials);
}

static void on_released(struct keeper *keeper)
{
    bool is_new_pod = keeper->state == KEEPER_WAITING;

    if (keeper->state != KEEPER_WAITING && keeper->state != KEEPER_RETIRED) {
        return;
    }
    bool has_lock = handover_lock(&keeper->handover);
    if (!has_lock || !is_new_pod) {
        handover_disconnect(&keeper->handover);
    }
    if (!has_lock) {
        descriptors_clear(&keeper->service.descriptors);
        return;
    }
    keeper->has_left_addresses = true;
    take_charge(keeper, is_new_pod ? KEEPER_ON_TRIAL : KEEPER_IN_CHARGE);
}

static void on_requested(struct keeper *keeper)
{
    if (keeper->state != KEEPER_IN_CHARGE || keeper->is_shutting_down) {
        handover_disconnect(&keeper->handover);
        return;
    }
    keeper->state = KEEPER_HANDING_OVER;
    service_stop(&keeper->service, SIGUSR2);
}

static void receive_from_other_pod(struct keeper *keeper)
{
    switch (handover_receive(&keeper->handover, &keeper->service.descriptors)) {
    case HANDOVER_NOTHING:
        break;
    case HANDOVER_REQUESTED:
        on_requested(keeper);
        break;
    case HANDOVER_RELEASED:
        on_released(keeper);
        break;
    case HANDOVER_STARTED:
        /* A copy would keep an eBPF program attached that the new daemon has replaced. */
        if (keeper->state == KEEPER_RETIRED) {
            descriptors_clear(&keeper->service.descriptors);
        }
        break;
    case HANDOVER_CLOSED:
        if (keeper->state == KEEPER_ON_TRIAL || keeper->state == KEEPER_HANDING_OVER) {
            keeper->state = KEEPER_IN_CHARGE;
        }
        break;
    }
}

static void seek_lock(struct keeper *keeper)
{
    uint64_t now_ms = clock_boot_ms();

    if (keeper->handover.peer_fd >= 0 || keeper->is_shutting_down || now_ms < keeper->next_lock_ms) {
        return;
    }
    if (handover_lock(&keeper->handover)) {
        take_charge(keeper, KEEPER_IN_CHARGE);
        return;
    }
    descriptors_clear(&keeper->service.descriptors);
    if (keeper->state == KEEPER_WAITING && now_ms >= keeper->next_request_ms) {
        keeper->next_request_ms = now_ms + REQUEST_INTERVAL_MS;
        if (node_can_take_over(keeper->environment) && handover_request(&keeper->handover)) {
            say("the old pod has been asked to hand the daemon over");
        }
    }
}

static void advance_trial(struct keeper *keeper)
{
    bool has_nothing_to_try = keeper->service.program.pid == 0;

    if (keeper->service.is_ready && keeper->trial_end_ms == 0) {
        handover_report_start(&keeper->handover);
        keeper->trial_end_ms = clock_boot_ms() + TRIAL_MS;
    }
    if (has_nothing_to_try || (keeper->trial_end_ms != 0 && clock_boot_ms() >= keeper->trial_end_ms)) {
        handover_disconnect(&keeper->handover);
        keeper->state = KEEPER_IN_CHARGE;
    }
}

/* ---------------------------------------------------------------- Events */

void keeper_advance(struct keeper *keeper, uint64_t paused_ms)
{
    service_receive(&keeper->service);
    service_enforce_deadline(&keeper->service, paused_ms);
    if (keeper->handover.listen_fd >= 0) {
        handover_accept(&keeper->handover);
    }
    receive_from_other_pod(keeper);
    if (keeper->state == KEEPER_HANDING_OVER && keeper->service.program.pid == 0) {
        hand_over(keeper);
    }
    if (keeper->state == KEEPER_WAITING || keeper->state == KEEPER_RETIRED) {
        seek_lock(keeper);
    }
    if (keeper->state == KEEPER_ON_TRIAL || keeper->state == KEEPER_IN_CHARGE) {
        keep_daemon_running(keeper);
    }
    if (keeper->state == KEEPER_ON_TRIAL) {
        advance_trial(keeper);
    }
}

static void record_daemon_exit(struct keeper *keeper, int wait_status)
{
    struct daemon_service *service = &keeper->service;
    bool is_fault_lasting = service_record_exit(service, wait_status);
    char end[PROGRAM_END_SIZE];
    struct identity identity;

    say("vipd has ended with %s", program_describe_end(wait_status, end));
    identity_read(&identity);
    keeper->is_key_current = identity.has_database;
    if (!identity.has_database) {
        descriptors_clear(&service->descriptors);
    }
    keeper->has_left_addresses = WIFSIGNALED(wait_status) || keeper->state == KEEPER_HANDING_OVER;
    if (keeper->state == KEEPER_ON_TRIAL && !keeper->is_shutting_down) {
        give_daemon_back(keeper);
    } else if (service->is_data_refused) {
        set_data_aside(keeper);
    } else if (is_fault_lasting) {
        descriptors_clear(&service->descriptors);
        service->program.next_start_ms = clock_boot_ms() + LASTING_FAULT_DELAY_MS;
    }
}

void keeper_record_exit(struct keeper *keeper, pid_t pid, int wait_status)
{
    if (pid == keeper->service.program.pid) {
        record_daemon_exit(keeper, wait_status);
    } else if (pid == keeper->bird.pid) {
        bird_record_exit(&keeper->bird, wait_status);
    }
}

void keeper_shut_down(struct keeper *keeper)
{
    keeper->is_shutting_down = true;
}

bool keeper_has_stopped(const struct keeper *keeper)
{
    return keeper->is_shutting_down && keeper->service.program.pid == 0;
}

void keeper_close(struct keeper *keeper)
{
    const char *const argv[] = {"vipd", "--clean", NULL};
    char output[FD_MESSAGE_TEXT_SIZE];

    program_signal(&keeper->bird, SIGTERM);
    descriptors_clear(&keeper->service.descriptors);
    if (keeper->has_left_addresses && keeper->handover.lock_fd >= 0 &&
        !program_run(argv, output, sizeof output)) {
        say("vipd --clean has failed: %s", output);
    }
}
