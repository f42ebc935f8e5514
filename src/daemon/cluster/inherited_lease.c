/* Passes the end of a node's lease to its next process. See inherited_lease.h. */

#include "daemon/cluster/inherited_lease.h"

#include "io/process/host.h"
#include "ownership/holder/roll_call.h"

#define INHERITED_LEASE_STORE_KEY "inherited-lease"

struct inherited_lease
{
    uint64_t boot_id; /* The clock of `end` begins anew at each boot. */
    time_ns end;
};

void inherited_lease_save(const struct context *context, struct storage *storage)
{
    const struct inherited_lease lease = {.boot_id = host_get_boot_id(),
                                          .end = roll_call_get_inheritable_lease(context->core)};

    if (lease.end == 0 || lease.boot_id == 0) {
        return;
    }
    /* Without the record, the next process only probes its VIPs first. */
    (void)log_error(LOG_STORE, "the end of the lease cannot be stored",
                    store_set(storage_store(storage), INHERITED_LEASE_STORE_KEY, &lease, sizeof lease));
}

time_ns inherited_lease_load(struct storage *storage)
{
    struct inherited_lease lease = {0};
    size_t len = 0;

    int err = store_get(storage_store(storage), INHERITED_LEASE_STORE_KEY, &lease, sizeof lease, &len);
    if (err != 0 || len != sizeof lease || lease.boot_id != host_get_boot_id()) {
        return 0;
    }
    return lease.end;
}
