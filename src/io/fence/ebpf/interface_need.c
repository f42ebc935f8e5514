/* Decides whether an interface needs the eBPF packet fence. See interface_need.h. */

#include "io/fence/ebpf/interface_need.h"

#include <string.h>

#include "io/fence/ebpf/tcx.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#include <linux/if.h>

/* Docker, podman, LXC and the CNI plugins use this prefix. Any other veth may be this host's uplink. */
#define CONTAINER_PREFIX "veth"

static enum link_need classify_link(const struct parsed_link *link)
{
    if (!(link->header.ifi_flags & IFF_UP)) {
        return LINK_NEED_LATER;
    }
    bool leads_to_container =
        streq(link->kind, "veth") && strncmp(link->name, CONTAINER_PREFIX, strlen(CONTAINER_PREFIX)) == 0;
    bool leads_to_guest = leads_to_container || streq(link->kind, "tun");
    if (leads_to_guest && streq(link->master_kind, "bridge")) {
        return tcx_is_supported() ? LINK_NEED_SOON : LINK_NEED_NONE;
    }
    if (!leads_to_guest || tcx_is_supported()) {
        return LINK_NEED_NOW;
    }
    /* The CNI plugins set the host's end up before it joins the bridge, and the container's end after. */
    return link->header.ifi_flags & IFF_LOWER_UP ? LINK_NEED_NOW : LINK_NEED_LATER;
}

static bool parse_link_reply(void *ud, const struct nlmsghdr *message)
{
    enum link_need *need = ud;
    struct parsed_link link;

    if (nlparse_link(message, &link)) {
        *need = classify_link(&link);
    }
    return false;
}

enum link_need link_need_read(int ifindex)
{
    const struct ifinfomsg header = {.ifi_index = ifindex};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETLINK, 0, &header, sizeof header);
    enum link_need need = LINK_NEED_NOW;

    if (nlsock_send_query(NETLINK_ROUTE, request, parse_link_reply, &need) != 0) {
        return LINK_NEED_NOW;
    }
    return need;
}
