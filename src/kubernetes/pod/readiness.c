/* Decides whether the pod is ready. See readiness.h. */

#include "kubernetes/pod/readiness.h"

#include "kubernetes/client/daemon.h"
#include "kubernetes/pod/files.h"

static const char *find_fault_of_daemon(void)
{
    AUTO_REPLY struct vipd_reply *own = daemon_read("daemon", NULL);
    if (own == NULL) {
        return "vipd does not answer, or has not joined the cluster yet";
    }
    const struct vipd_value *state = vipd_reply_result(own);
    if (!vipd_bool(vipd_get(state, "quorum"), false) || !vipd_bool(vipd_get(state, "caught_up"), false)) {
        return "vipd has no quorum";
    }
    AUTO_JSON json_t *args = json_pack("{s:s}", "name", daemon_get_text(state, "node"));
    AUTO_REPLY struct vipd_reply *node = daemon_read("node.show", args);
    const struct vipd_value *row = node != NULL ? vipd_reply_result(node) : NULL;
    const char *status = daemon_get_text(row, "status");

    /* A node that an administrator has drained must not block an update. */
    bool is_drained = vipd_bool(vipd_get(row, "draining"), false) &&
                      !vipd_bool(vipd_get(row, "leaving"), false) &&
                      (streq(status, "draining") || streq(status, "drained"));
    return streq(status, "up") || is_drained ? NULL : "the node is not up; see vipctl status";
}

static const char *find_fault(void)
{
    switch (files_read_role()) {
    case ROLE_WAITING:
        return "another pod still runs this node's vipd; see this pod's log";
    case ROLE_PREPARING:
        return files_exists(IDLE_FILE) ? NULL : "vipd has not started; see this pod's log";
    case ROLE_RUNNING:
        if (files_exists(TRIAL_FILE)) {
            return "vipd has only just taken over, so the old pod is still needed";
        }
        return find_fault_of_daemon();
    case ROLE_RETIRED: /* Kubernetes deletes an old pod as soon as it is not ready, and it is still needed. */
    case ROLE_CONTROLLER:
        break;
    }
    return NULL;
}

int readiness_probe(void)
{
    const char *fault = find_fault();

    if (fault != NULL) {
        puts(fault);
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}
