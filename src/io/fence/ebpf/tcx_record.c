/* Records the ids of vipd's tcx programs as alternative names of `lo`. See tcx_record.h. */

#include "io/fence/ebpf/programs.h"

#include <errno.h>

#include "io/fence/ebpf/tcx_record.h"
#include "io/net/nlsock.h"

static const struct ifinfomsg LO_HEADER = {.ifi_index = LO_IFINDEX};

static bool parse_records(void *ud, const struct nlmsghdr *message)
{
    struct tcx_records *records = ud;
    struct parsed_link link;

    if (!nlparse_link(message, &link)) {
        return false;
    }
    for (int i = 0; i < link.n_altnames; i++) {
        if (tcx_name_parse(link.altnames[i], &records->items[records->n])) {
            records->n++;
        }
    }
    return false;
}

int tcx_record_read_all(struct tcx_records *ret)
{
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETLINK, 0, &LO_HEADER, sizeof LO_HEADER);

    ret->n = 0;
    return nlsock_send_query(NETLINK_ROUTE, request, parse_records, ret);
}

/* Sends RTM_NEWLINKPROP or RTM_DELLINKPROP for the name of a record. */
static int change_record(int type, const struct tcx_record *record)
{
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(type, 0, &LO_HEADER, sizeof LO_HEADER);
    char name[TCX_NAME_SIZE];

    if (!request) {
        return -ENOMEM;
    }
    tcx_name_format(record, name);
    struct nlattr *list = nla_nest_start(request, IFLA_PROP_LIST | NLA_F_NESTED);
    if (!list || nla_put_string(request, IFLA_ALT_IFNAME, name) < 0 || nla_nest_end(request, list) < 0) {
        return -ENOMEM;
    }
    return nlsock_send_change(request, NULL);
}

int tcx_record_add(const struct tcx_record *record)
{
    int err = change_record(RTM_NEWLINKPROP, record);
    return err == -EEXIST ? 0 : err;
}

static void remove_from_list(struct tcx_records *records, uint32_t id)
{
    unsigned n_left = 0;

    for (unsigned i = 0; i < records->n; i++) {
        if (records->items[i].id != id) {
            records->items[n_left++] = records->items[i];
        }
    }
    records->n = n_left;
}

/* Removes the programs of an interface from the struct tcx_records at `ud`. */
static int exclude_programs_of_link(const char *dev, unsigned ifindex, void *ud)
{
    struct tcx_records *unused = ud;

    for (enum fence_side side = 0; side < FENCE_SIDES_N && unused->n > 0; side++) {
        struct hook_list list;
        int err = tcx_list_programs((int)ifindex, side, &list);
        if (err) {
            return err == -ENODEV ? 0 : err;
        }
        FOR_FIRST(program, list.items, list.n) {
            remove_from_list(unused, program->id);
        }
    }
    return 0;
}

void tcx_record_prune(void)
{
    struct tcx_records unused;

    if (tcx_record_read_all(&unused) != 0 || unused.n == 0) {
        return;
    }
    if (fence_each_link(exclude_programs_of_link, &unused) != 0) {
        return;
    }
    FOR_FIRST(record, unused.items, unused.n) {
        if (change_record(RTM_DELLINKPROP, record) != 0) {
            return;
        }
    }
}
