/* The table of keepalived's keywords, and the validation of a file against it. For each keyword the table has
 * the blocks that allow it, the block that it opens, and a description of what replaces it in vipd. The
 * importer's notes and vipctl(1) show that description. */

#include <stdlib.h>
#include <string.h>

#include "base/near.h"
#include "import/keepalived/keepalived.h"

#define DAEMON_UMASK 077 /* UMask= of vipd.service */
#define KEYWORDS_PER_BLOCK_MAX 200
#define UNKNOWN_KEYWORDS_MAX 1000 /* A file with more unknown keywords is probably not a keepalived.conf. */

#define EFFECT_OF_UNKNOWN_BLOCK                                                                              \
    "keepalived treats their '}' as the end of the enclosing block and ignores the rest of that block, but " \
    "the import reads the rest"

#define BLOCK_INSTANCE_OR_SYNC (BLOCK_INSTANCE | BLOCK_SYNC)

/* Several rows of the table share each of these descriptions. */
/* clang-format off */
#define ADVICE_MAIL "`notifications`, sent to these addresses. keepalived sends mail only if `smtp_alert` is set, so the import adds notifications only in that case"
#define ADVICE_BFD "vipd does not support BFD. To monitor a router, use a `ping` check. The cluster's nodes already monitor each other"
#define ADVICE_ANNOUNCEMENT_TIMING "not needed: vipd repeats gratuitous ARP at even intervals, both as a request and as a reply. If your switch limits ARP, set `settings: {announce: {rate: 50}}`"
#define ADVICE_ANNOUNCEMENT_RATE "vipd has one rate limit for all gratuitous ARP and unsolicited neighbour advertisements. If your switch limits ARP, set the packets per second with `settings: {announce: {rate: 50}}`"
#define ADVICE_CLUSTER_KEY "not needed: the nodes accept only messages that are signed with the cluster key (`key-file` in the node configuration file)"
#define ADVICE_NO_VRRP "not needed: these keywords configure VRRP, which vipd does not use"
#define ADVICE_TIMING "not needed: the setting `timing` (`auto`, `fast`, `default` or `wan`) determines how soon a failed node is detected. Set it in the node configuration file before the first start, or later with `vipctl settings set timing=...`"
#define ADVICE_ANNOUNCEMENT_SETTINGS "`settings: {announce: {count: 5, refresh: 60s}}`, which applies to all VIPs. `count` is the number of gratuitous ARPs after a move, and `refresh` is the interval at which they are repeated. Instead of sending a second burst after `garp_master_delay`, vipd spreads one series over that time"
#define ADVICE_SCRIPT_USER "a script that becomes an `exec` check or a hook runs as that user, through two systemd units that `--nodes DIR` writes"
#define ADVICE_STRICT_MODE "in strict mode keepalived drops packets to the addresses, as with `no_accept`, but vipd accepts them. To drop them, add a rule to the host's firewall"
#define ADVICE_CHECK_PROGRAM "vipd has no equivalent check. Write a program that tests the backend in `$VIPD_BACKEND`, and set it as `exec` in the service's `check`"
#define ADVICE_NO_QUORUM "services do not have these limits and do not run scripts. `vipctl service show` shows the state of each backend, and you can alert on the metric `vipd_backend_up`"
#define ADVICE_NO_IPVS "not needed: services do not use IPVS"
#define ADVICE_SORRY_SERVER "add this server as `backup` of the service. A backup is used while all other backends are down. Unlike a sorry server, it must pass the service's check"
#define ADVICE_BACKEND_READY "not needed: a backend receives connections as soon as its check has passed. `vipctl service show` shows its state"

static const struct keyword_row KEYWORD_ROWS[] = {
    /* These keywords configure addresses, routes and priorities. */
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_INSTANCE, "vrrp_instance", "one VIP for each address of the instance. If there are several addresses, their VIPs form a group and move together"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_ADDRESS, "virtual_ipaddress virtual_ipaddress_excluded", "VIPs, with `address` and `dev`"},
    {BLOCK_ADDRESS, KEYWORD_IMPORTED, BLOCK_NONE, "dev", "`dev` of the VIP"},
    {BLOCK_ADDRESS, KEYWORD_NEEDLESS, BLOCK_NONE, "scope", "a VIP always has global scope, unless it is a link-local IPv6 address"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "brd broadcast",
     "vipd sets no broadcast address, so the kernel uses the last address of the subnet. If you need a different one, set it on the host's own address"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "noprefixroute",
     "vipd adds a route to the VIP's subnet if the interface has none. To avoid that route, give the VIP the prefix length /32 (IPv6: /128)"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "no_track",
     "vipd always restores an address, route or rule that another program deletes. To remove a VIP, run `vipctl vip disable NAME`"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "-nodad",
     "vipd turns off the kernel's duplicate address detection for an IPv6 VIP, and detects address conflicts itself"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "home mngtmpaddr autojoin",
     "vipd does not apply this flag to a VIP. If you need the flag, use it on an address in the host's own network configuration"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "label", "VIPs have no label. Programs must look up the address itself (`ip address show to ADDRESS`)"},
    {BLOCK_ADDRESS, KEYWORD_LOST, BLOCK_NONE, "peer preferred_lft", "a VIP cannot be one end of a point-to-point link, and vipd controls whether it is used as a source address"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_NONE, "interface", "`dev` of the VIPs"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_NONE, "state priority", "`prefer`: the healthy node with the highest number gets the VIP"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_NONE, "preempt nopreempt preempt_delay", "`failback`: `auto`, `never`, or `after 5m`"},
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_SYNC, "vrrp_sync_group", "one group that contains the VIPs of all instances in the sync group"},
    {BLOCK_SYNC, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "group", "the instances whose VIPs are in the group"},
    {BLOCK_SYNC, KEYWORD_IMPORTED, BLOCK_NONE, "sync_group_tracking_weight global_tracking", "the weights of the instances' checks apply to the group: it has one preference per node, and each of these checks can lower it"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "virtual_routes", "`route` of the VIP, for example `route: \"default via 10.0.0.1\"`"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "virtual_rules", "`rule` of the VIP, for example `rule: \"from 10.0.0.50 table 100\"`"},
    {BLOCK_INSTANCE | BLOCK_ADDRESS, KEYWORD_IMPORTED, BLOCK_NONE, "use_vmac",
     "`vmac`, set to the `virtual_router_id`. Each VIP has its own MAC address, and the first VIP of an instance keeps the MAC address that keepalived used. The interface is named `vipd.NUMBER.N`"},
    {BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_NONE, "vmac_xmit_base", "not needed: only the VIP uses the virtual MAC address"},
    {BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_NONE, "use_vmac_addr", "add `vmac: NUMBER` to each VIP that is not on the instance's interface"},
    {BLOCK_INSTANCE | BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "vmac_prefix vmac_addr_prefix",
     "the interface of a virtual MAC address is always named `vipd.NUMBER.N`. Update any firewall rules and scripts that use the old name"},
    {BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "use_ipvlan", "vipd does not use ipvlan. The VIP uses the MAC address of the node that holds it, and neighbours learn that address from gratuitous ARP"},
    {BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_NONE, "accept promote_secondaries native_ipv6 no_virtual_ipaddress", "not needed: vipd behaves this way without a setting"},
    {BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "no_accept", "the node that holds a VIP always accepts packets to it. To drop them, add a rule to the host's firewall"},
    {BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "strict_mode", ADVICE_STRICT_MODE},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "vrrp_strict", ADVICE_STRICT_MODE},
    {BLOCK_TOP, KEYWORD_LOST, BLOCK_UNCHECKED, "static_ipaddress static_routes static_rules track_group",
     "vipd configures only VIPs. Add these to the host's own network configuration (netplan, ifupdown, systemd-networkd)"},

    /* These keywords configure health checks and tracking. */
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_SCRIPT, "vrrp_script", "a check. It is a built-in `process`, `http`, `tcp`, `ping` or `file` check if the script does exactly that test, and otherwise an `exec` check that runs the script"},
    {BLOCK_SCRIPT, KEYWORD_IMPORTED, BLOCK_NONE, "script interval timeout rise fall", "the target of the check, and its `every`, `timeout`, `rise` and `fall`"},
    {BLOCK_SCRIPT | BLOCK_PROCESS, KEYWORD_IMPORTED, BLOCK_NONE, "weight",
     "`weight` of the check: a failing check lowers the node's preference by this amount. If keepalived adds the weight while the check passes, `prefer` already includes it"},
    {BLOCK_SCRIPT, KEYWORD_NEEDLESS, BLOCK_NONE, "init_fail", "not needed: a node gets a VIP only after the VIP's required checks have passed on that node"},
    {BLOCK_SCRIPT, KEYWORD_IMPORTED, BLOCK_NONE, "user", ADVICE_SCRIPT_USER},
    {BLOCK_INSTANCE_OR_SYNC, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "track_script track_process", "`require` of the VIP or group"},
    {BLOCK_INSTANCE_OR_SYNC, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "track_interface", "`track`, or an `exec` check if the interface has a weight. The VIP's own interface needs no entry, because a VIP always moves when its interface goes down"},
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_PROCESS, "vrrp_track_process", "a `process` check"},
    {BLOCK_PROCESS, KEYWORD_IMPORTED, BLOCK_NONE, "process delay terminate_delay fork_delay", "the check's `process`, `fall` and `rise`"},
    {BLOCK_PROCESS, KEYWORD_LOST, BLOCK_NONE, "param_match quorum quorum_max full_command",
     "the check passes if at least one process has that name. To count processes or match their arguments, use an `exec` check with a program that calls `pgrep -fc`"},
    {BLOCK_TOP | BLOCK_INSTANCE_OR_SYNC, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "track_file vrrp_track_file",
     "with `weight 0`, an `exec` check that fails while the file contains a number other than 0. To move VIPs off a node manually, run `vipctl drain NODE`"},
    {BLOCK_UNCHECKED, KEYWORD_NEEDLESS, BLOCK_NONE, "file init_file", "the file that the `exec` check for `track_file` reads"},
    {BLOCK_TOP | BLOCK_INSTANCE_OR_SYNC, KEYWORD_LOST, BLOCK_UNCHECKED, "bfd_instance track_bfd", ADVICE_BFD},
    {BLOCK_UNCHECKED, KEYWORD_NEEDLESS, BLOCK_NONE, "neighbor_ip neighbour_ip source_ip min_rx min_tx idle_tx multiplier passive ttl hoplimit max_hops multihop weight vrrp checker", ADVICE_BFD},
    {BLOCK_TOP, KEYWORD_LOST, BLOCK_UNCHECKED, "interface_up_down_delays", "a VIP moves immediately when its interface goes down. To delay its return, set `failback: after 1m`"},
    {BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "dont_track_primary track_src_ip", "a node cannot hold a VIP on an interface that is down, and this cannot be turned off"},
    {BLOCK_TOP | BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_UNCHECKED, "linkbeat_use_polling linkbeat_interfaces", "not needed: the kernel notifies vipd when the state of an interface changes"},

    /* These keywords configure the scripts, mails and monitoring that report a change of state. */
    {BLOCK_INSTANCE_OR_SYNC, KEYWORD_IMPORTED, BLOCK_NONE, "notify_master notify_backup notify_fault notify_stop notify",
     "`after-take` and `after-release` hooks. `--nodes DIR` writes the hook program, which calls the script with keepalived's arguments and without a time limit"},
    {BLOCK_INSTANCE_OR_SYNC, KEYWORD_LOST, BLOCK_NONE, "notify_deleted notify_master_rx_lower_pri notify_priority_changes", "vipd has no equivalent states. To follow all events, run `vipctl events --follow`"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE,
     "notify_fifo notify_fifo_script vrrp_notify_fifo vrrp_notify_fifo_script lvs_notify_fifo lvs_notify_fifo_script vrrp_notify_priority_changes fifo_write_vrrp_states_on_reload",
     "use `vipctl events --follow`, which prints one line for each event"},
    {BLOCK_INSTANCE_OR_SYNC | BLOCK_GLOBAL | BLOCK_VS | BLOCK_RS, KEYWORD_IMPORTED, BLOCK_NONE, "smtp_alert", ADVICE_MAIL},
    {BLOCK_GLOBAL, KEYWORD_IMPORTED, BLOCK_NONE, "smtp_alert_vrrp smtp_alert_checker", ADVICE_MAIL},
    {BLOCK_GLOBAL, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "notification_email", ADVICE_MAIL},
    {BLOCK_GLOBAL, KEYWORD_IMPORTED, BLOCK_NONE, "notification_email_from smtp_server", "`notify: {relay: ..., from: ...}` in the node configuration files, which `--nodes DIR` writes"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "no_email_faults no_checker_emails",
     "the import does not filter notifications. To choose which events are sent, see `vipctl notify add --help`"},
    {BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "smtp_helo_name smtp_connect_timeout",
     "not needed: vipd sends one message for related events, and retries if the mail relay does not accept it"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE,
     "snmp_socket enable_snmp_vrrp enable_snmp_keepalived enable_snmp_checker enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3 "
     "enable_traps snmp_vs_stats_update_interval snmp_rs_stats_update_interval enable_dbus dbus_service_name dbus_no_interface_name",
     "use `vipctl metrics` (for Prometheus), `vipctl events --follow`, or `-o json` with any command"},

    /* These keywords configure the VRRP communication between the nodes. */
    {BLOCK_GLOBAL, KEYWORD_IMPORTED, BLOCK_NONE, "router_id lvs_id", "`node` in the node configuration file"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_NONE, "unicast_src_ip mcast_src_ip", "`listen` in the node configuration file"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "unicast_peer", "`peers` in the node configuration file"},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_NONE, "virtual_router_id", "not needed: the nodes identify a VIP by its name. With `use_vmac`, the number becomes `vmac`"},
    {BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_UNCHECKED, "authentication", ADVICE_CLUSTER_KEY},
    {BLOCK_UNCHECKED, KEYWORD_NEEDLESS, BLOCK_NONE, "auth_type auth_pass auth_hmac key active_key time_window anti_replay mode", ADVICE_CLUSTER_KEY},
    {BLOCK_INSTANCE | BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "advert_int down_timer_adverts vrrp_down_timer_adverts", ADVICE_TIMING},
    {BLOCK_INSTANCE | BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE,
     "version mcast_dst_ip unicast_ttl unicast_fault_no_peer check_unicast_src old_unicast_checksum v3_checksum_as_v2 "
     "skip_check_adv_addr vrf lower_prio_no_advert higher_prio_send_advert owner_ignore_adverts timer_expired_backup "
     "thread_timer_expired kernel_rx_buf_size debug vrrp_version vrrp_mcast_group4 vrrp_mcast_group6 vrrp_check_unicast_src vrrp_skip_check_adv_addr "
     "vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert vrrp_owner_ignore_adverts log_unknown_vrids vrrp_rx_bufs_policy "
     "vrrp_rx_bufs_multiplier disable_local_igmp nftables nftables_priority nftables_counters nftables_ifindex vrrp_iptables vrrp_ipsets",
     ADVICE_NO_VRRP},

    /* These keywords configure gratuitous ARP and unsolicited neighbour advertisements. */
    {BLOCK_GLOBAL, KEYWORD_IMPORTED, BLOCK_NONE, "vrrp_garp_master_repeat vrrp_garp_master_delay vrrp_garp_master_refresh", ADVICE_ANNOUNCEMENT_SETTINGS},
    {BLOCK_INSTANCE, KEYWORD_IMPORTED, BLOCK_NONE, "garp_master_repeat garp_master_delay garp_master_refresh", ADVICE_ANNOUNCEMENT_SETTINGS},
    {BLOCK_GLOBAL | BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_NONE,
     "vrrp_garp_master_refresh_repeat vrrp_garp_lower_prio_delay vrrp_garp_lower_prio_repeat vrrp_min_garp "
     "garp_master_refresh_repeat garp_lower_prio_delay garp_lower_prio_repeat",
     ADVICE_ANNOUNCEMENT_TIMING},
    {BLOCK_GLOBAL | BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "vrrp_garp_extra_if vrrp_vmac_garp_intvl garp_extra_if vmac_garp_intvl",
     "vipd has no separate timer for these interfaces. To repeat gratuitous ARP for all VIPs, set `settings: {announce: {refresh: 60s}}`"},
    {BLOCK_GLOBAL | BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "vrrp_garp_interval vrrp_gna_interval", ADVICE_ANNOUNCEMENT_RATE},
    {BLOCK_TOP, KEYWORD_LOST, BLOCK_UNCHECKED, "garp_group", ADVICE_ANNOUNCEMENT_RATE},
    {BLOCK_UNCHECKED, KEYWORD_NEEDLESS, BLOCK_NONE, "garp_interval gna_interval interfaces", ADVICE_ANNOUNCEMENT_RATE},

    /* These keywords configure the keepalived process itself. */
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_GLOBAL, "global_defs", "the node configuration file, and `settings` in the cluster configuration"},
    {BLOCK_TOP | BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "net_namespace net_namespace_ipvs namespace_with_ipsets",
     "to run vipd in that namespace, run `systemctl edit vipd`, and add `NetworkNamespacePath=/run/netns/NAME` under `[Service]`"},
    {BLOCK_TOP | BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "instance use_pid_dir child_wait_time", "not needed: systemd starts and supervises the daemon"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "startup_script startup_script_timeout shutdown_script shutdown_script_timeout",
     "let systemd run the script: run `systemctl edit vipd`, and add `ExecStartPre=` or `ExecStopPost=` under `[Service]`"},
    {BLOCK_GLOBAL, KEYWORD_IMPORTED, BLOCK_NONE, "script_user", ADVICE_SCRIPT_USER},
    {BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "enable_script_security set_supplementary_groups",
     "vipd runs the program of a check or hook only if root alone can write to it, but does not verify the scripts that the program calls"},
    {BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "default_interface dynamic_interfaces",
     "not needed: interfaces can be added and removed while vipd runs. A VIP without `dev` uses the interface whose subnet contains its address"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "vrrp_startup_delay vrrp_delay_after_boot",
     "vipd has no startup delay: a node can hold a stateless VIP a few seconds after its start, and an exclusive one as soon as it has a quorum. To delay the return of a VIP, set `failback: after 1m`"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "umask", "the checks and hooks that vipd starts run with umask 077. If a script needs a different umask, set it in the script"},
    {BLOCK_GLOBAL, KEYWORD_LOST, BLOCK_NONE, "reload_time_file", "vipd does not schedule configuration changes. Run `vipctl apply` from a systemd timer instead"},
    {BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE,
     "tmp_config_directory config_save_dir data_use_instance reload_check_config reload_repeat reload_file random_seed "
     "json_version iproute_usr_dir iproute_etc_dir state_dump_file stats_dump_file json_dump_file use_symlink_paths "
     "state_file_location stats_file_location json_file_location",
     "not needed: the cluster stores its own configuration. Change it with `vipctl diff` and `vipctl apply`, and restore it with `vipctl revisions` and `vipctl rollback`"},
    {BLOCK_TOP | BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE, "include_check", "not needed: the import always reports a missing file"},
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_NONE, "include includer includem includew includeb includea", "the import reads the included files, and writes a single document"},
    {BLOCK_GLOBAL, KEYWORD_NEEDLESS, BLOCK_NONE,
     "process_names process_name vrrp_process_name checker_process_name lvs_process_name bfd_process_name max_auto_priority "
     "min_auto_priority_delay vrrp_priority checker_priority bfd_priority vrrp_no_swap checker_no_swap bfd_no_swap vrrp_cpu_affinity "
     "checker_cpu_affinity bfd_cpu_affinity vrrp_rt_priority checker_rt_priority bfd_rt_priority vrrp_rlimit_rttime "
     "checker_rlimit_rttime bfd_rlimit_rttime vrrp_rlimit_rtime checker_rlimit_rtime bfd_rlimit_rtime vrrp_netlink_cmd_rcv_bufs "
     "vrrp_netlink_cmd_rcv_bufs_force vrrp_netlink_monitor_rcv_bufs vrrp_netlink_monitor_rcv_bufs_force lvs_netlink_cmd_rcv_bufs "
     "lvs_netlink_cmd_rcv_bufs_force lvs_netlink_monitor_rcv_bufs lvs_netlink_monitor_rcv_bufs_force process_monitor_rcv_bufs "
     "process_monitor_rcv_bufs_force",
     "not needed: vipd sets its own scheduling priority, and locks its memory so that it is not swapped out"},

    /* These keywords configure load balancing with IPVS. */
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_VS, "virtual_server", "a service, with `vips`, `ports` and `to`"},
    {BLOCK_TOP, KEYWORD_IMPORTED, BLOCK_UNCHECKED, "virtual_server_group", "`vips` and `ports` of the service"},
    {BLOCK_VS, KEYWORD_IMPORTED, BLOCK_RS, "real_server", "a backend of the service, in `to`"},
    {BLOCK_VS | BLOCK_RS, KEYWORD_IMPORTED, BLOCK_NONE, "weight", "`weight` of the backend"},
    {BLOCK_VS | BLOCK_RS, KEYWORD_IMPORTED, BLOCK_NONE, "lvs_method lb_kind",
     "`mode` of the service: `nat`, `dnat` or `direct`. vipd does not support tunnels, so `TUN` becomes `nat`; in that case, remove the VIP from the backends"},
    {BLOCK_VS, KEYWORD_IMPORTED, BLOCK_NONE, "protocol", "`/udp` after the port, for example `ports: [53/udp]`"},
    {BLOCK_VS, KEYWORD_IMPORTED, BLOCK_NONE, "persistence_timeout", "`sticky: client`, without a time limit"},
    {BLOCK_VS, KEYWORD_IMPORTED, BLOCK_NONE, "lvs_sched lb_algo ops flag-2 sh-port mh-port",
     "vipd chooses the backend by a weighted hash of the client's address and port. `sh` and `mh` become `sticky: client`. There is no scheduling by load, and `fo` is not converted"},
    {BLOCK_VS, KEYWORD_NEEDLESS, BLOCK_NONE, "hashed flag-1 flag-3 sh-fallback mh-fallback", "not needed: the clients of a failed backend are always sent to another backend"},
    {BLOCK_VS, KEYWORD_LOST, BLOCK_NONE, "persistence_engine persistence_granularity", "`sticky: client` always applies to individual client addresses, not to networks"},
    {BLOCK_VS, KEYWORD_LOST, BLOCK_NONE, "sorry_server", ADVICE_SORRY_SERVER},
    {BLOCK_VS, KEYWORD_NEEDLESS, BLOCK_NONE, "sorry_server_inhibit sorry_server_lvs_method", ADVICE_SORRY_SERVER},
    {BLOCK_VS | BLOCK_RS | BLOCK_CHECKER, KEYWORD_IMPORTED, BLOCK_NONE, "connect_timeout retry nb_get_retry delay_before_retry delay_loop misc_timeout",
     "`check` of the service, with `timeout`, `fall`, and an `every` that detects a failed backend as quickly as keepalived does. All backends share these values"},
    {BLOCK_VS | BLOCK_RS | BLOCK_CHECKER, KEYWORD_NEEDLESS, BLOCK_NONE, "warmup alpha omega ha_suspend ip_family snmp_name log_all_failures fast_recovery nat_mask", ADVICE_BACKEND_READY},
    {BLOCK_VS | BLOCK_RS, KEYWORD_IMPORTED, BLOCK_NONE, "inhibit_on_failure", "`on-fail: keep` of the service"},
    {BLOCK_VS | BLOCK_RS, KEYWORD_LOST, BLOCK_NONE, "quorum hysteresis quorum_up quorum_down notify_up notify_down uthreshold lthreshold", ADVICE_NO_QUORUM},
    {BLOCK_RS, KEYWORD_IMPORTED, BLOCK_CHECKER, "TCP_CHECK HTTP_GET SSL_GET MISC_CHECK",
     "`check` of the service: a TCP connection, `http`, `https` or `exec`. For `exec`, `--nodes DIR` writes a program that calls curl or the script named in keepalived.conf"},
    {BLOCK_RS, KEYWORD_LOST, BLOCK_UNCHECKED, "SMTP_CHECK UDP_CHECK BFD_CHECK FILE_CHECK", ADVICE_CHECK_PROGRAM},
    {BLOCK_RS, KEYWORD_IMPORTED, BLOCK_CHECKER, "DNS_CHECK", "`dns` of the service's `check`, which asks each backend for a name"},
    {BLOCK_CHECKER, KEYWORD_IMPORTED, BLOCK_NONE, "name type", "`dns` of the service's `check` has the name. The type is always A"},
    {BLOCK_RS, KEYWORD_LOST, BLOCK_UNCHECKED, "PING_CHECK", "the default check pings the backends of a UDP service, but connects to those of a TCP service. To only ping them, use an `exec` check"},
    {BLOCK_CHECKER, KEYWORD_IMPORTED, BLOCK_URL, "url", "`http` of the check. Several URLs become an `exec` check"},
    {BLOCK_CHECKER, KEYWORD_IMPORTED, BLOCK_NONE, "connect_port misc_path", "`port` and `exec` of the service's `check`"},
    {BLOCK_VS | BLOCK_RS | BLOCK_CHECKER | BLOCK_URL, KEYWORD_IMPORTED, BLOCK_NONE, "virtualhost", "`host` of the service's `check`"},
    {BLOCK_CHECKER, KEYWORD_LOST, BLOCK_NONE, "bindto bind_if bind_port fwmark user", "checks always connect from the node's own address, and run as the user `vipd`"},
    {BLOCK_CHECKER, KEYWORD_LOST, BLOCK_NONE, "misc_dynamic", "the program's exit status determines only whether the backend passes. To change the backend's weight, use `vipctl service set`"},
    {BLOCK_CHECKER | BLOCK_URL, KEYWORD_LOST, BLOCK_NONE,
     "connect_ip http_protocol enable_sni helo_name payload require_reply min_reply_length max_reply_length sni_name tls_compliant host dynamic "
     "regex_no_match regex_options regex_min_offset regex_max_offset regex_stack",
     ADVICE_CHECK_PROGRAM},
    {BLOCK_URL, KEYWORD_IMPORTED, BLOCK_NONE, "path", "`http` of the check"},
    {BLOCK_URL, KEYWORD_IMPORTED, BLOCK_NONE, "status_code", "`http`, which accepts any status from 200 to 399. For a stricter test, use an `exec` check"},
    {BLOCK_URL, KEYWORD_IMPORTED, BLOCK_NONE, "regex", "`expect` of the check, if it is a plain text without options. For a pattern, use an `exec` check"},
    {BLOCK_URL, KEYWORD_IMPORTED, BLOCK_NONE, "digest", "a program for the `exec` check of the service, which calls curl and md5sum"},
    {BLOCK_TOP, KEYWORD_LOST, BLOCK_UNCHECKED, "SSL", "add `--cert` and `--key` to the curl command in the service's check program"},
    {BLOCK_UNCHECKED, KEYWORD_NEEDLESS, BLOCK_NONE, "password ca certificate", "see `SSL`"},
    {BLOCK_GLOBAL | BLOCK_INSTANCE, KEYWORD_LOST, BLOCK_NONE, "lvs_timeouts",
     "the idle timeouts of a service are fixed: 10800 s for TCP and 120 s for UDP. Clients that stay idle for longer must send keepalives"},
    {BLOCK_GLOBAL | BLOCK_INSTANCE, KEYWORD_NEEDLESS, BLOCK_NONE,
     "lvs_sync_daemon lvs_flush lvs_flush_on_stop lvs_flush_onstop nftables_ipvs nftables_ipvs_priority "
     "nftables_ipvs_start_fwmark checker_log_all_failures rs_init_notifies lvs_sync_daemon_interface",
     ADVICE_NO_IPVS},
};
/* clang-format on */

const struct keyword_row *keyword_find(enum ka_block block_kind, const char *name)
{
    FOR_ALL(row, KEYWORD_ROWS) {
        if ((row->allowed_in & block_kind) != 0 && word_list_contains(row->names, name)) {
            return row;
        }
    }
    return NULL;
}

bool import_get_keyword_row(size_t i, const char **ret_names, const char **ret_instead)
{
    if (i >= countof(KEYWORD_ROWS)) {
        return false;
    }
    *ret_names = KEYWORD_ROWS[i].names;
    *ret_instead = KEYWORD_ROWS[i].instead;
    return true;
}

/* Returns the keyword of this kind of block of which `word` is probably a misspelling, or NULL. */
static const char *suggest_similar_keyword(struct import *import, enum ka_block block_kind, const char *word)
{
    const char *names[KEYWORDS_PER_BLOCK_MAX];
    size_t n_names = 0;

    FOR_ALL(row, KEYWORD_ROWS) {
        if ((row->allowed_in & block_kind) == 0) {
            continue;
        }
        for (const char *name = row->names; *name != '\0'; name = string_skip_past(name, ' ')) {
            if (n_names == KEYWORDS_PER_BLOCK_MAX) {
                break;
            }
            names[n_names++] = IMPORT_COPY(import, name, strcspn(name, " "));
        }
    }
    return near_name(word, names, n_names);
}

static void report_unknown_keyword(struct import *import, const struct ka_statement *statement,
                                   enum ka_block block_kind)
{
    const char *similar = suggest_similar_keyword(import, block_kind, statement->words[0]);

    if (statement->has_block && block_kind != BLOCK_TOP) {
        import_add_note(import, IMPORT_WARNING, statement->at, "{",
                        "the lines in these braces are ignored. " EFFECT_OF_UNKNOWN_BLOCK);
    }
    if (similar != NULL) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "this keyword is not valid in this block, so it is ignored. Did you mean '%s'?",
                       similar);
    } else {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "this keyword is not valid in this block, so it is ignored");
    }
}

/* Warns about further keywords after a statement's first argument: only a line's first word is a keyword. */
static void report_keywords_on_same_line(struct import *import, const struct ka_statement *statement,
                                         enum ka_block block_kind)
{
    for (int i = 2; i < statement->n_words; i++) {
        if (keyword_find(block_kind, statement->words[i]) != NULL) {
            import_add_note(
                import, IMPORT_WARNING, statement->at, statement->words[i],
                "this keyword is ignored because it follows '%.40s' on the same line. Put it on its own line",
                statement->words[0]);
        }
    }
}

/* Reports a block that is missing or unexpected after a keyword, and validates the keywords in the block. */
static void validate_nested_block(struct import *import, const struct ka_statement *statement,
                                  const struct keyword_row *row)
{
    bool needs_block = row->opens != BLOCK_NONE;

    if (statement->has_block && !needs_block) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "this keyword does not take a block, so the lines in braces are "
                       "ignored. " EFFECT_OF_UNKNOWN_BLOCK);
    } else if (!statement->has_block && needs_block) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "the '{' after this keyword is missing, so the import ignores the keyword. keepalived "
                       "reads the following lines as its block");
    }
    /*
     * If the keyword takes no block but has one, that block has the kind BLOCK_NONE. This kind allows no
     * keywords, so each of its lines is reported as unknown.
     */
    if ((row->opens & (BLOCK_ADDRESS | BLOCK_UNCHECKED)) == 0) {
        keywords_validate_block(import, statement, row->opens);
    }
}

static const struct ka_statement *find_root_statement(const struct ka_statement *statement)
{
    while (statement->parent != NULL) {
        statement = statement->parent;
    }
    return statement;
}

/* Returns whether `lvs_timeouts` sets only values that equal the fixed idle timeouts of vipd's services
 * (io/balance/flow_open.h). */
static bool lvs_timeouts_equal_vipd_timeouts(const struct ka_statement *statement)
{
    for (int i = 1; i < statement->n_words; i += 2) {
        const char *seconds = statement_get_word(statement, i + 1);
        /* Two hours are TCP's keepalive time, and vipd's three hours serve the same purpose. */
        bool is_same_for_tcp =
            streq(statement->words[i], "tcp") && (streq(seconds, "7200") || streq(seconds, "10800"));
        bool is_same_for_udp = streq(statement->words[i], "udp") && streq(seconds, "120");

        if (!is_same_for_tcp && !is_same_for_udp) {
            return false;
        }
    }
    return true;
}

/* Returns whether vipd behaves as keepalived does with this statement, although its keyword is not converted.
 * That is so if the value matches vipd's behaviour, or if the file has nothing that the keyword affects. */
static bool statement_makes_no_difference(const struct ka_statement *statement)
{
    const char *keyword = statement->words[0];
    const char *value = statement_get_word(statement, 1);

    if (word_list_contains("vrrp_garp_interval vrrp_gna_interval vrrp_startup_delay vrrp_delay_after_boot",
                           keyword)) {
        return value[strspn(value, "0.")] == '\0';
    }
    if (streq(keyword, "umask")) {
        return strtoul(value, NULL, 0) == DAEMON_UMASK;
    }
    if (word_list_contains("no_email_faults no_checker_emails", keyword)) {
        return statement_find_global(find_root_statement(statement), "notification_email") == NULL;
    }
    if (streq(keyword, "PING_CHECK")) { /* The default check of a UDP service pings the backend. */
        return strcasecmp(statement_get_value(statement->parent->parent, "protocol"), "UDP") == 0;
    }
    if (streq(keyword, "connect_ip")) {
        const struct ka_statement *real_server = statement->parent->parent;
        return streq(real_server->words[0], "real_server") &&
               streq(value, statement_get_word(real_server, 1));
    }
    if (streq(keyword, "lvs_timeouts")) {
        return lvs_timeouts_equal_vipd_timeouts(statement);
    }
    return false;
}

void keywords_validate_block(struct import *import, const struct ka_statement *block,
                             enum ka_block block_kind)
{
    FOR_LINES(statement, block) {
        const struct keyword_row *row = keyword_find(block_kind, statement->words[0]);

        if (row == NULL) {
            import->n_unknown_keywords++;
            if (import->n_unknown_keywords > UNKNOWN_KEYWORDS_MAX) {
                import_add_note(import, IMPORT_ERROR, statement->at, "",
                                "more than %d lines start with an unknown keyword. Check that this file is a "
                                "keepalived.conf",
                                UNKNOWN_KEYWORDS_MAX);
                return;
            }
            report_unknown_keyword(import, statement, block_kind);
            continue;
        }
        if (row->opens == BLOCK_NONE) {
            report_keywords_on_same_line(import, statement, block_kind);
        }
        switch (row->use) {
        case KEYWORD_IMPORTED:
            validate_nested_block(import, statement, row);
            break;
        case KEYWORD_NEEDLESS:
            break;
        case KEYWORD_LOST:
            if (!statement_makes_no_difference(statement)) {
                NOTE_STATEMENT(import, IMPORT_LOST, statement, "%s", row->instead);
            }
            break;
        }
    }
}
