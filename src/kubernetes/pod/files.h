#ifndef VIPD_KUBERNETES_POD_FILES_H
#define VIPD_KUBERNETES_POD_FILES_H

/* The files through which the supervisor, the controller and the readiness probe of a pod communicate. */

#include "base/base.h"

/* This directory is on the host, and outlasts the pod. */
#define HOST_DIRECTORY "/var/lib/vipd-kubernetes"
#define DATA_DIRECTORY HOST_DIRECTORY "/data"
#define PUBLIC_KEY_FILE HOST_DIRECTORY "/public-key"
#define CLUSTER_KEY_FILE HOST_DIRECTORY "/cluster.key"
#define ENROLMENT_FILE HOST_DIRECTORY "/enrolment"

/* The old and the new pod of an update share this directory of the host. */
#define SOCKET_DIRECTORY "/run/vipd"

/* This directory belongs to one pod, and outlasts a restart of its container. */
#define POD_DIRECTORY "/run/vipd-pod"
#define ROLE_FILE POD_DIRECTORY "/role"
#define IDLE_FILE POD_DIRECTORY "/idle"   /* It exists while the cluster has no room for this node. */
#define TRIAL_FILE POD_DIRECTORY "/trial" /* It exists while the old pod would take a failed daemon back. */
#define LEAVE_FILE POD_DIRECTORY "/leave" /* It has the founder of a cluster that this node must leave. */
#define ADDRESS_FILE POD_DIRECTORY "/address" /* It has the address that the API server last gave. */

/* What the supervisor is doing. */
enum role
{
    ROLE_WAITING,    /* Another pod runs this node's daemon, and is to hand it over. */
    ROLE_PREPARING,  /* This pod is responsible for the daemon, which has not started. */
    ROLE_RUNNING,    /* This pod's daemon has started. */
    ROLE_RETIRED,    /* This pod has handed the daemon over to a newer one. */
    ROLE_CONTROLLER, /* The host runs its own daemon. */
};

enum role files_read_role(void);
void files_write_role(enum role role);

/* Creates or deletes a file whose existence is its meaning. */
void files_write_flag(const char *path, bool is_set);

/* Reads the first line of a file. Returns false, and stores "", if there is none. */
bool files_read_line(const char *path, char *ret, size_t size);

/* Replaces a file in one step, and syncs it if it is on the host. Returns false after logging the error. */
bool files_write(const char *path, const char *text);

bool files_exists(const char *path);
void files_remove(const char *path);

/* Returns whether a mounted directory has been deleted on the host. Only a new container gets the new one. */
bool files_is_mount_stale(const char *path);

#endif
