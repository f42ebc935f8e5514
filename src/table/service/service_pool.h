#ifndef VIPD_TABLE_SERVICE_SERVICE_POOL_H
#define VIPD_TABLE_SERVICE_SERVICE_POOL_H

/* These functions select subsets of a service's backends. Clients can use only backends of their own
 * address family, so each family is evaluated separately. */

#include "table/service/service.h"

/*
 * Returns the number of entries in service->backends, including removed backends.
 *
 * The array keeps removed backends after the n_backends configured ones, as far as it has space. They are
 * marked as draining and have weight 0. Any node can keep forwarding their existing flows until those end,
 * but they get no new flows, and users do not see them.
 */
int service_count_backends_including_removed(const struct service *service);

/* Returns the bitmap of the backends that have the IP version `family`. Bit i stands for backends[i]. */
uint32_t service_get_backends_of_family(const struct service *service, unsigned family);

/* Returns the bitmap of the configured backends that are not draining. */
uint32_t service_get_non_draining_backends(const struct service *service);

/* Returns the bitmap of the configured backends that are backups. */
uint32_t service_get_backup_backends(const struct service *service);

/* Returns whether the address family has backends that are not draining, and all of those fail their
 * checks or are barred (table/role_bar.h). */
bool service_all_backends_failed(const struct service *service, const struct service_health *health,
                                 unsigned family);

/* Returns the bitmap of the backends that get no new flows only because they are silent. */
uint32_t service_find_avoided_silent_backends(const struct service *service,
                                              const struct service_health *health);

/* For a service whose health check tests for a role, such as that of a database's primary, returns the bitmap
 * of the backends of one address family that have the role. Returns 0 for any other service. */
uint32_t service_find_backends_passing_role_check(const struct service *service,
                                                  const struct service_health *health, unsigned family);

/* Returns whether several backends of one address family have the role, other than in a switchover. */
bool service_is_role_duplicated(const struct service *service, const struct service_health *health,
                                unsigned family);

/* Returns the bitmap of the backends that should be replicas, but say `down`. */
uint32_t service_find_dead_replicas(const struct service *service, const struct service_health *health);

/* For a service whose health check tests for a role, such as that of a database's primary, returns the bitmap
 * of the backends that lack the role while another backend has it. Dead replicas are left out. */
uint32_t service_find_standby_backends(const struct service *service, const struct service_health *health);

/* Stores in `*ret` the service's alarm (table/alarm.h): whether all its backends fail their check, or several
 * have a role that only one should have. Returns false if there are too few check results to decide. */
bool service_compute_alarm_state(const struct service *service, const struct service_health *health,
                                 enum alarm *ret);

/* Returns the bitmap of the backends that have `has_failed` set. */
uint32_t service_get_recorded_failures(const struct service *service);

struct table;

/* Returns whether the node checks the service's backends, because one of the VIPs allows it as an owner. */
bool service_is_checked_by_node(const struct table *table, const struct service *service, int node);

/*
 * Returns whether the node runs one of the service's backends, but does not check the service. That backend
 * gets the clients' packets unchanged, so it works only after its node has set up the service.
 */
bool service_has_only_backend_on_node(const struct table *table, const struct service *service, int node);

/*
 * Returns the service whose seed and backend positions `service` uses for hashing.
 *
 * Sticky services with the same backend addresses must send a client to the same server, whatever their
 * ports. They therefore all use the seed and positions of the oldest such service. For any other service,
 * the result is `service` itself.
 */
const struct service *service_find_oldest_with_shared_hash(const struct table *table,
                                                           const struct service *service);

/*
 * Returns the position (backend.place) that the hash uses for a backend. `chooser` is the result of
 * service_find_oldest_with_shared_hash() for the backend's service.
 */
uint8_t service_get_backend_hash_position(const struct service *chooser, const struct backend *backend);

#endif
