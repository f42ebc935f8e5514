/* The agent's loop. See agent.h. */

#include "kubernetes/control/agent.h"

#include <malloc.h>
#include <signal.h>

#include "kubernetes/client/daemon.h"
#include "kubernetes/control/controller.h"
#include "kubernetes/control/enrolment.h"
#include "kubernetes/control/inspect.h"
#include "kubernetes/control/metrics_server.h"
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
/* A pod without a quorum stands in only after the pods with one have had this long to take the Lease. */
#define VACANCY_MIN_MS (3 * LEASE_RENEWAL_MS)
#define STAND_IN_MS 20000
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

    enum role role;
    struct identity identity;
    struct cluster cluster;   /* Only its members are used. */
    char *roster;             /* as of the last quorum */
    uint64_t quorum_ms;       /* when the daemon was last seen to have a quorum, or 0 */
    uint64_t enrolled_ms;     /* when the node was last seen to be enrolled, or the agent's start */
    bool lacks_quorum;        /* The daemon answers, and has no quorum. */
    uint64_t vacant_since_ms; /* since when this pod has seen the Lease free without a break, or 0 */
    uint64_t stand_in_until_ms;
    bool is_holder;
    uint64_t next_lease_ms;
    uint64_t next_secret_ms;
};

static volatile sig_atomic_t is_stopping;

static void on_signal(int number)
{
    is_stopping = 1;
}

static void observe_daemon(struct agent *agent)
{
    bool is_confirmed = false;

    agent->lacks_quorum = false;
    if (agent->role != ROLE_RUNNING && agent->role != ROLE_CONTROLLER) {
        return;
    }
    AUTO_REPLY struct vipd_reply *reply = daemon_read("daemon", NULL);
    if (reply == NULL) {
        return;
    }
    const struct vipd_value *state = vipd_reply_result(reply);
    if (!vipd_bool(vipd_get(state, "quorum"), false) || !vipd_bool(vipd_get(state, "caught_up"), false)) {
        agent->lacks_quorum = true;
        return;
    }
    agent->quorum_ms = clock_boot_ms();
    if (inspect_members(&agent->cluster, &is_confirmed) && is_confirmed) {
        free(agent->roster);
        agent->roster = roster_format(&agent->cluster);
    }
}

static bool has_recent_quorum(const struct agent *agent)
{
    return agent->roster != NULL && clock_boot_ms() <= agent->quorum_ms + QUORUM_GRACE_MS;
}

/* A node that was removed while it was off must not take over. */
static bool is_member_in_lease(const struct agent *agent)
{
    struct roster roster;

    roster_parse(lease_get_annotation(&agent->lease, LEASE_ANNOTATION_MEMBERS), agent->identity.public_key,
                 &roster);
    return agent->role == ROLE_CONTROLLER || roster.n_members == 0 || roster.has_own_key;
}

/* Decides whether this pod holds the Lease without a quorum. It does so only for a while, because a pod with
 * a quorum may appear. */
static void update_stand_in(struct agent *agent)
{
    uint64_t now_ms = clock_boot_ms();

    if (has_recent_quorum(agent) || !agent->lacks_quorum) {
        agent->vacant_since_ms = 0;
        agent->stand_in_until_ms = 0;
    } else if (agent->vacant_since_ms != 0 && now_ms >= agent->vacant_since_ms + VACANCY_MIN_MS &&
               is_member_in_lease(agent)) {
        agent->stand_in_until_ms = now_ms + STAND_IN_MS;
    }
    agent->leadership.is_standing_in = now_ms < agent->stand_in_until_ms;
}

static void record_vacancy(struct agent *agent, enum lease_outcome outcome)
{
    if (outcome == LEASE_NOT_HELD) {
        agent->stand_in_until_ms = 0;
    }
    if (outcome != LEASE_NOT_HELD || !lease_is_free(&agent->lease)) {
        agent->vacant_since_ms = 0;
    } else if (agent->vacant_since_ms == 0) {
        agent->vacant_since_ms = clock_boot_ms();
    }
}

static bool may_hold_lease(const struct agent *agent)
{
    if (!has_recent_quorum(agent) && !agent->leadership.is_standing_in) {
        return false;
    }
    return agent->role == ROLE_CONTROLLER || agent->enroller.is_in_named_cluster;
}

static void put_fact(json_t *annotations, const char *name, enum fact_wish wish)
{
    if (wish != FACT_AS_RECORDED) {
        json_object_set_new(annotations, name, json_string(wish == FACT_TRUE ? "true" : "false"));
    }
}

static void read_facts(struct agent *agent)
{
    const struct lease *lease = &agent->lease;

    agent->leadership.only_stateless.is_recorded =
        streq(lease_get_annotation(lease, LEASE_ANNOTATION_ONLY_STATELESS), "true");
    agent->leadership.unconfirmed_takeover.is_recorded =
        streq(lease_get_annotation(lease, LEASE_ANNOTATION_TAKEOVER), "true");
}

static json_t *make_annotations(struct agent *agent)
{
    struct leadership *leadership = &agent->leadership;
    char founder[PUBLIC_KEY_SIZE];
    char document[DOCUMENT_DIGEST_SIZE];

    leadership_read(leadership, leadership->founder, founder, sizeof founder);
    leadership_read(leadership, leadership->applied_document, document, sizeof document);
    json_t *annotations =
        must_exist(json_pack("{s:s, s:s*, s:s*}", LEASE_ANNOTATION_FOUNDER, founder, LEASE_ANNOTATION_MEMBERS,
                             has_recent_quorum(agent) ? agent->roster : NULL, LEASE_ANNOTATION_DOCUMENT,
                             document[0] != '\0' ? document : NULL));
    if (agent->is_holder) {
        put_fact(annotations, LEASE_ANNOTATION_ONLY_STATELESS, leadership->only_stateless.wish);
        put_fact(annotations, LEASE_ANNOTATION_TAKEOVER, leadership->unconfirmed_takeover.wish);
    }
    return annotations;
}

static void release_lease(struct agent *agent)
{
    struct leadership *leadership = &agent->leadership;
    uint64_t deadline_ms = clock_boot_ms() + PASS_END_TIMEOUT_MS;

    leadership->acting_until_ms = 0;
    leadership->n_interruptions++;
    if (!agent->is_holder) {
        return;
    }
    while (leadership->is_busy && clock_boot_ms() < deadline_ms) {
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
    update_stand_in(agent);
    if (!may_hold_lease(agent)) {
        release_lease(agent);
    }
    AUTO_JSON json_t *annotations = may_hold_lease(agent) ? make_annotations(agent) : NULL;
    uint64_t begun_ms = clock_boot_ms();
    enum lease_outcome outcome = lease_update(&agent->lease, annotations);

    leadership_write(leadership, leadership->recorded_document, DOCUMENT_DIGEST_SIZE,
                     lease_get_annotation(&agent->lease, LEASE_ANNOTATION_DOCUMENT));
    read_facts(agent);
    record_vacancy(agent, outcome);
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
           clock_boot_ms() < agent->enrolled_ms + NEWCOMER_HURRY_MS;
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
        agent->enrolled_ms = clock_boot_ms();
    }
    reporter_advance(&agent->reporter, &agent->identity);
    if (agent->role == ROLE_WAITING || agent->role == ROLE_RETIRED) {
        agent->quorum_ms = 0;
        release_lease(agent);
        return;
    }
    uint64_t now_ms = clock_boot_ms();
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
    agent.enrolled_ms = clock_boot_ms();
    if (!controller_start(&agent.environment, &agent.leadership)) {
        return EXIT_FAILURE;
    }
    const struct endpoint metrics = {agent.environment.address, agent.environment.metrics_port};
    if (metrics.port != 0 && !metrics_server_start(&metrics, &agent.leadership)) {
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
