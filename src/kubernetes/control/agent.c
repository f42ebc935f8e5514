/* The agent's loop. See agent.h. */

#include "kubernetes/control/agent.h"

#include <malloc.h>
#include <signal.h>

#include "kubernetes/client/daemon.h"
#include "kubernetes/control/controller.h"
#include "kubernetes/control/enrolment.h"
#include "kubernetes/control/inspect.h"
#include "kubernetes/control/members.h"
#include "kubernetes/control/report.h"
#include "kubernetes/control/roster.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define TICK_MS 100
#define NEWCOMER_INTERVAL_MS 500
#define NEWCOMER_HURRY_MS 60000 /* After this time, a node without a cluster asks less often. */
#define SECRET_INTERVAL_MS 5000
#define QUORUM_GRACE_MS 6000 /* A restart of the daemon or an election does not cost the Lease. */
#define PASS_END_TIMEOUT_MS 1500
/* An allocation of this size gives its memory back when it is freed. */
#define OWN_PAGES_BYTES (128 * 1024)

struct agent
{
    struct environment environment;
    struct leadership leadership;
    struct api *api;
    struct lease lease;
    struct reporter reporter;
    struct enroller enroller;
    struct map refusals;

    enum role role;
    struct identity identity;
    struct cluster cluster; /* Only its members are used. */
    char *roster;           /* as of the last quorum */
    uint64_t quorum_ms;     /* when the daemon was last seen to have a quorum, or 0 */
    uint64_t enrolled_ms;   /* when the node was last seen to be enrolled, or the agent's start */
    bool is_holder;
    uint64_t next_lease_ms;
    uint64_t next_secret_ms;
};

static volatile sig_atomic_t is_stopping;

static void on_signal(int number)
{
    is_stopping = 1;
}

static bool has_quorum(void)
{
    AUTO_REPLY struct vipd_reply *reply = daemon_read("daemon", NULL);
    const struct vipd_value *state = reply != NULL ? vipd_reply_result(reply) : NULL;

    return vipd_bool(vipd_get(state, "quorum"), false) && vipd_bool(vipd_get(state, "caught_up"), false);
}

/* Only the survivor of a pair has a daemon with data, so it needs no Lease to be the only one that acts. */
static void take_over_from_reinstalled_peer(struct agent *agent)
{
    CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_POD};
    AUTO_FREE char *path = controller_make_pods_path();
    struct membership_plan plan;
    bool is_confirmed = false;

    if (!inspect_members(&agent->cluster, &is_confirmed) || is_confirmed || agent->cluster.n_members != 2) {
        return;
    }
    if (!api_list(agent->api, path, &cache)) {
        return;
    }
    AUTO_FREE const struct kube_pod **pods = map_list_values(&cache.objects);
    membership_plan(&(struct membership_input){.pods = pods,
                                               .n_pods = cache.objects.n_entries,
                                               .cluster = &agent->cluster,
                                               .founder = agent->identity.enrolment.cluster.founder},
                    &plan);
    FOR_FIRST(change, plan.changes, plan.n_changes) {
        if (!streq(change->name, agent->environment.member)) {
            (void)members_change(change, &agent->refusals); /* The next round repeats it. */
        }
    }
}

static void observe_daemon(struct agent *agent)
{
    bool is_confirmed = false;

    if (agent->role != ROLE_RUNNING && agent->role != ROLE_CONTROLLER) {
        return;
    }
    if (!has_quorum()) {
        if (agent->role == ROLE_RUNNING && agent->enroller.is_in_named_cluster) {
            take_over_from_reinstalled_peer(agent);
        }
        return;
    }
    agent->quorum_ms = clock_now_ms();
    if (inspect_members(&agent->cluster, &is_confirmed) && is_confirmed) {
        free(agent->roster);
        agent->roster = roster_format(&agent->cluster);
    }
}

static bool may_hold_lease(const struct agent *agent)
{
    if (agent->roster == NULL || clock_now_ms() > agent->quorum_ms + QUORUM_GRACE_MS) {
        return false;
    }
    return agent->role == ROLE_CONTROLLER || agent->enroller.is_in_named_cluster;
}

static json_t *make_annotations(struct agent *agent)
{
    struct leadership *leadership = &agent->leadership;
    char founder[PUBLIC_KEY_SIZE];
    char document[DOCUMENT_DIGEST_SIZE];

    leadership_read(leadership, leadership->founder, founder, sizeof founder);
    leadership_read(leadership, leadership->applied_document, document, sizeof document);
    return must_exist(json_pack("{s:s, s:s, s:s*}", LEASE_ANNOTATION_FOUNDER, founder,
                                LEASE_ANNOTATION_MEMBERS, agent->roster, LEASE_ANNOTATION_DOCUMENT,
                                document[0] != '\0' ? document : NULL));
}

static void release_lease(struct agent *agent)
{
    struct leadership *leadership = &agent->leadership;
    uint64_t deadline_ms = clock_now_ms() + PASS_END_TIMEOUT_MS;

    leadership->acting_until_ms = 0;
    leadership->n_interruptions++;
    if (!agent->is_holder) {
        return;
    }
    while (leadership->is_busy && clock_now_ms() < deadline_ms) {
        clock_sleep_ms(10);
    }
    if (!leadership->is_busy) {
        lease_release(&agent->lease);
    }
    leadership_write(leadership, leadership->applied_document, DOCUMENT_DIGEST_SIZE, "");
    agent->is_holder = false;
    say("this pod no longer runs the controller");
}

static void update_lease(struct agent *agent)
{
    struct leadership *leadership = &agent->leadership;

    leadership->is_renewal_due = false;
    observe_daemon(agent);
    if (!may_hold_lease(agent)) {
        release_lease(agent);
    }
    AUTO_JSON json_t *annotations = may_hold_lease(agent) ? make_annotations(agent) : NULL;
    uint64_t begun_ms = clock_now_ms();
    enum lease_outcome outcome = lease_update(&agent->lease, annotations);

    leadership_write(leadership, leadership->recorded_document, DOCUMENT_DIGEST_SIZE,
                     lease_get_annotation(&agent->lease, LEASE_ANNOTATION_DOCUMENT));
    leadership_record_renewal(leadership, outcome, begun_ms);
    if (outcome == LEASE_HELD && !agent->is_holder) {
        say("this pod runs the controller");
        agent->is_holder = true;
    } else if (outcome == LEASE_NOT_HELD && agent->is_holder) {
        say("this pod has lost the Lease");
        leadership_write(leadership, leadership->applied_document, DOCUMENT_DIGEST_SIZE, "");
        agent->is_holder = false;
    }
}

static bool is_in_hurry(const struct agent *agent)
{
    bool is_starting = !agent->identity.is_enrolled || agent->roster == NULL;

    return agent->role != ROLE_CONTROLLER && is_starting &&
           clock_now_ms() < agent->enrolled_ms + NEWCOMER_HURRY_MS;
}

static void advance(struct agent *agent)
{
    agent->role = files_read_role();
    if (agent->role != ROLE_CONTROLLER) {
        identity_read(&agent->identity);
    }
    if (agent->identity.is_enrolled) {
        leadership_write(&agent->leadership, agent->leadership.founder, PUBLIC_KEY_SIZE,
                         agent->identity.enrolment.cluster.founder);
    }
    if (agent->identity.is_enrolled && agent->roster != NULL) {
        agent->enrolled_ms = clock_now_ms();
    }
    reporter_advance(&agent->reporter, &agent->identity);
    if (agent->role == ROLE_WAITING || agent->role == ROLE_RETIRED) {
        agent->quorum_ms = 0;
        release_lease(agent);
        return;
    }
    uint64_t now_ms = clock_now_ms();
    if (now_ms >= agent->next_lease_ms || agent->leadership.is_renewal_due) {
        agent->next_lease_ms = now_ms + (is_in_hurry(agent) ? NEWCOMER_INTERVAL_MS : LEASE_RENEWAL_MS);
        update_lease(agent);
    }
    if (now_ms >= agent->next_secret_ms && agent->identity.public_key[0] != '\0') {
        bool is_newcomer = !agent->identity.is_enrolled && is_in_hurry(agent);

        agent->next_secret_ms = now_ms + (is_newcomer ? NEWCOMER_INTERVAL_MS : SECRET_INTERVAL_MS);
        enroller_advance(&agent->enroller, &agent->identity, agent->is_holder);
    }
}

int agent_run(void)
{
    static struct agent agent = {.leadership.lock = PTHREAD_MUTEX_INITIALIZER};

    mallopt(M_MMAP_THRESHOLD, OWN_PAGES_BYTES);
    if (!environment_read(&agent.environment) || !api_init()) {
        return EXIT_FAILURE;
    }
    signal(SIGTERM, on_signal);
    agent.api = api_new();
    agent.lease = (struct lease){.api = agent.api, .identity = agent.environment.pod};
    agent.reporter = (struct reporter){.api = agent.api, .environment = &agent.environment};
    agent.enroller =
        (struct enroller){.api = agent.api, .environment = &agent.environment, .lease = &agent.lease};
    agent.enrolled_ms = clock_now_ms();
    if (!controller_start(&agent.environment, &agent.leadership)) {
        return EXIT_FAILURE;
    }
    while (!is_stopping) {
        advance(&agent);
        clock_sleep_ms(TICK_MS);
    }
    release_lease(&agent);
    /* The libraries' exit handlers must not run while the controller's thread uses them. */
    _exit(EXIT_SUCCESS);
}
