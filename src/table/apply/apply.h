#ifndef VIPD_CORE_APPLY_H
#define VIPD_CORE_APPLY_H

/* Within core: what applying one command is made of. Each apply_*() changes the table or, with any outcome other than
 * OUTCOME_DONE, leaves all of it as it was. */

#include "base/rule.h"
#include "table/command.h"
#include "table/detail.h"
#include "table/table.h"

/* One command being applied. */
struct apply
{
    struct table *table;
    uint64_t index;
    const struct command *command;
    struct outcome *outcome; /* begins as OUTCOME_DONE without a sentence */
    uint64_t checks_coming, checks_going; /* sets of checks that a document makes, and deletes, in this very entry */
};

/* Sets the code and the sentence of its outcome; is false. */
#define refuse(apply, ...) detail_say((apply)->outcome, __VA_ARGS__)

/* apply.c */
void apply_add_history_event(const struct apply *apply, enum history_kind kind, enum reason reason, int from, int to,
                   const char *subject);
/* ... for one without nodes or a reason; for one of a node, which has changed. */
void apply_add_simple_history_event(const struct apply *apply, enum history_kind kind, const char *subject);
void apply_record_node_change(const struct apply *apply, enum history_kind kind, enum reason reason, int slot);
/* The same for an event that ends a stage which began at `since_ms`. */
void apply_add_timed_history_event(const struct apply *apply, enum history_kind kind, int node, const char *subject, int64_t since_ms);
/* HISTORY_VIP_SET of a VIP of which `set` (enum vip_set) was given. */
void apply_record_vip_attribute_change(const struct apply *apply, enum reason reason, const struct vip *vip, const char *was,
                                       uint32_t set);
/* Stores the cause of the entry that was made last, if the format has causes. */
void apply_set_history_cause(const struct apply *apply, struct stored_cause cause);
/* Gives the VIP its new owner, and records the move with its cause in the history. */
void apply_record_move(const struct apply *apply, struct vip *vip, const struct move *move);
/* Gives the entry that was made last the text that history_has_was(). */
void apply_set_history_detail(const struct apply *apply, const char *text);
void apply_mark_table_changed(const struct apply *apply);
/* What became of the command's request, for when it comes again. */
void apply_store_request_result(const struct apply *apply);
/* With format 2: what format 1 remembered. */
void apply_migrate_requests_to_sessions(const struct apply *apply);
/* The same for what a cluster document says: a new revision. */
void apply_mark_new_revision(const struct apply *apply);
/* Records the time of a client's change that makes no new revision, such as a drain. Such a change counts in
 * the order of branches too. */
void apply_date_requested_change(const struct apply *apply);
/* What the objects are whose definitions a command changes. A command adds each one before and after its change. */
struct change_scope
{
    bool has_configuration;
    bool has_managed_objects;
};
void apply_add_to_scope(const struct apply *apply, struct change_scope *scope, enum object_kind kind, int slot);
/* Marks the table as changed. Only a change of the configuration makes a new revision. */
void apply_mark_scope_changed(const struct apply *apply, const struct change_scope *scope);
/* What a move does to the VIP, history aside: owner, prev, moved, reason. */
void apply_set_vip_owner(const struct apply *apply, struct vip *vip, int to, enum reason reason);
/* Since when the node is drained, and by whom, once its `draining` is set. */
void apply_record_drain_time_and_user(const struct apply *apply, struct node *node);
/* Records the --force of a command that drains or removes the node. */
void apply_record_forced_drain(const struct apply *apply, int node);

/* apply_node.c */
void apply_found(const struct apply *apply);
void apply_fence(const struct apply *apply);
void apply_clear(const struct apply *apply);
void apply_admit(const struct apply *apply);
void apply_report(const struct apply *apply);
void apply_drain(const struct apply *apply);
void apply_leave(const struct apply *apply);
void apply_format(const struct apply *apply);

/* apply_settings.c */
void apply_settings(const struct apply *apply);
/* Checked ones, a new timing included; whether anything but that is another one than before. */
bool apply_store_settings(const struct apply *apply, const struct settings *settings);
void apply_auto_timing_change(const struct apply *apply);
void apply_end_of_timing_change(const struct apply *apply);
void apply_restart_announcement(const struct apply *apply);
void apply_long_lease(const struct apply *apply);
void apply_pair(const struct apply *apply);
/* Ends the terms of a pair after a change of the voters. If terms were in force, that change was a takeover. */
void apply_takeover_to_table(struct table *table);
/* Adds the last takeover to the history, unless it is there. */
void apply_takeover_to_history(const struct apply *apply);

/* apply_roster.c */
void apply_node_add(const struct apply *apply);
void apply_node_set(const struct apply *apply);
void apply_node_remove(const struct apply *apply);
void apply_node_delete(const struct apply *apply);
void apply_voters(const struct apply *apply);
void apply_voting(const struct apply *apply);
/* Nothing refers to a cleared node any more, and what it owned has no owner. */
void apply_forget_node(const struct apply *apply, int node);
void apply_role(struct table *table, int node); /* after whatever its role follows from has changed */

/* apply_move.c; returns how many of the moves were not void */
uint32_t apply_moves(const struct apply *apply, const struct move *moves, uint32_t n);
void apply_move(const struct apply *apply);
void apply_rebalance(const struct apply *apply);
void apply_reachability_report(const struct apply *apply);

/* apply_vip.c */
void apply_vip_add(const struct apply *apply);
void apply_vip_set(const struct apply *apply);
void apply_vip_delete(const struct apply *apply);
void apply_vip_purge(const struct apply *apply);

/* ... the parts that apply_document.c shares. */
/* Adds the VIP of an item in its free slot, not yet kept apart from others; false: its address is not free. Takes back
 * all that were added so in this entry. */
bool apply_vip_insert(const struct apply *apply, const struct vip_item *item);
void apply_vip_take_back(const struct apply *apply);
/* Changes a VIP by an item that may be; whether it was not so already. */
bool apply_vip_change(const struct apply *apply, const struct vip_item *item);
/* Whether the VIP is there and was last moved as the decision says (L0); deletes it. */
bool apply_vip_current(const struct apply *apply, const struct move *at);
void apply_vip_remove(const struct apply *apply, int slot);
void apply_vip_take_hooks(const struct apply *apply, int slot); /* of one that is deleted: its group's become its own */

/* apply_document.c */
void apply_document(const struct apply *apply);

/* apply_conflict.c */
void apply_conflict(const struct apply *apply);
/* The nodes may be given the VIP again that their kernels refused: something has changed there. The owner that still refuses it says
 * itself when that is over. */
void apply_forget_refusal(struct vip *vip, uint64_t nodes);
void apply_forget_refusals(const struct apply *apply, int node);

/* apply_object.c */
void apply_object_command(const struct apply *apply);
/* Validates a document's objects of one plain kind, once its new VIPs are in the table. Returns false after setting the outcome. */
bool apply_validate_document_objects(const struct apply *apply, enum object_kind kind);
void apply_store_document_objects(const struct apply *apply, enum object_kind kind);

/* The functions of the rows in table/object.c; see struct object_type. */
bool apply_validate_check(const struct apply *apply, const void *spec);
const char *apply_find_user_of_check(const struct table *table, int check);
bool apply_store_check(const struct apply *apply, int slot, const void *spec);
void apply_remove_check(const struct apply *apply, int slot);
bool apply_validate_service(const struct apply *apply, const void *spec);
bool apply_validate_service_pair(const struct apply *apply, const void *spec, const void *other_spec);
bool apply_validate_service_keeps_vips(const struct apply *apply, const void *spec);
bool apply_store_service(const struct apply *apply, int slot, const void *spec);
void apply_remove_service(const struct apply *apply, int slot);
bool apply_validate_receiver(const struct apply *apply, const void *spec);
bool apply_store_receiver(const struct apply *apply, int slot, const void *spec);
void apply_remove_receiver(const struct apply *apply, int slot);

/* apply_health.c */
void apply_health(const struct apply *apply);

/* apply_service.c */
void apply_service_drain(const struct apply *apply);
/* Gives the backends that follow the node its new address. Returns false, with the outcome set and nothing changed, if a service cannot use it. */
bool apply_move_backends_of_node(const struct apply *apply, int node, const struct addr *addr);
/* Lets the backends that follow the node, which is being deleted, keep its last address. */
void apply_detach_backends_from_node(const struct apply *apply, int node);
void apply_alarm(const struct apply *apply);
void apply_unbar(const struct apply *apply);
void apply_pause(const struct apply *apply);
/* Whether no service needs the VIP, which is to be deleted. */
bool apply_validate_vip_has_no_service(const struct apply *apply, int vip);

/* apply_serving.c */
void apply_serving(const struct apply *apply);

/* apply_receiver.c */
void apply_notify_test(const struct apply *apply);
void apply_delivery_progress(const struct apply *apply);

/* apply_maintenance.c */
void apply_maintenance(const struct apply *apply);
/* The node is about to be removed: its turn is over, or will not come. */
void apply_maintenance_forget(const struct apply *apply, int node);

/* apply_group.c */
void apply_group_set(const struct apply *apply);
/* The group of that name, made when missing; SLOT_NONE for "" and, with the outcome set, when the name is not allowed
 * or there is no room. */
int apply_group_named(const struct apply *apply, const char *name);
/* Replaces the preferences and checks of a group that there is. */
void apply_group_put(const struct apply *apply, const struct group *wanted);
/* Forgets the groups without VIPs and preferences. */
void apply_groups_forget(const struct apply *apply);
/* Returns whether the groups are within their limit after `changes`, whose groups must all have slots. If not, it refuses the
 * command, and forgets the new groups. */
bool apply_validate_group_count(const struct apply *apply, const struct apply_command *changes);

/* check.c: each returns true, or sets the outcome and returns false. */
bool check_name(const struct apply *apply, const char *what, const char *name);
bool check_manager(const struct apply *apply, const char *manager); /* the value of `managed-by` */
bool check_node(const struct apply *apply, int node);                   /* a used slot */
bool check_node_id(const struct apply *apply, int node, uint64_t id);   /* ... that is still that node */
bool check_nodes(const struct apply *apply, uint64_t nodes);            /* all may own VIPs */
bool check_prefers(const struct apply *apply, const struct prefer *prefers, unsigned n);
bool check_checks(const struct apply *apply, uint64_t checks);          /* all are there, or will be */
bool check_hooks(const struct apply *apply, const struct hook hooks[HOOK_POINTS_N]);
bool check_dev(const struct apply *apply, const char *dev);                /* an interface's name, or "" */
bool check_failback(const struct apply *apply, uint32_t failback);      /* of a VIP or group */
bool check_group(const struct apply *apply, const struct group *group);
bool check_timing(const struct apply *apply, const struct timing *timing);
bool check_settings(const struct apply *apply, const struct settings *settings);
bool check_voting(const struct apply *apply, const struct voting *voting);

/* check_vip.c: likewise. */
bool check_vip_host(const struct apply *apply, const struct prefix *address); /* a host can have it, and no node listens there */
/* ... nor is it another VIP's, nor on an interface of a node, as far as they have reported: later somebody may give a host a VIP's address. */
bool check_vip_address(const struct apply *apply, const struct prefix *address);
bool check_routes(const struct apply *apply, const char *routes);
bool check_rules(const struct apply *apply, const char *rules);
/* Settles the name that `vip` shall have into its `name`. */
bool check_vip_name(const struct apply *apply, struct vip *vip, int slot, const char *name);
bool check_vip_apart(const struct apply *apply, const struct vip_spec *spec, int slot);
/* Those attributes that `set` names, and that are not about other VIPs. */
bool check_vip_attributes(const struct apply *apply, const struct vip_spec *spec, uint32_t set);
/* Its virtual MAC address is no other VIP's, with what is set now. */
bool check_vip_vmac(const struct apply *apply, const struct vip *vip, int slot, const struct vip_spec *spec, uint32_t set);
/* Whether the attributes of a document's item may be, names in use and VIPs to be kept apart from aside; the latter. */
/* Validates the settings that a link-local VIP has once the attributes in `set` are taken from `changes`. */
bool check_vip_zone(const struct apply *apply, const struct addr *addr, const struct vip_settings *before, const struct vip_settings *changes, uint32_t set);
bool check_vip_item(const struct apply *apply, const struct vip_item *item);
bool check_vip_item_apart(const struct apply *apply, const struct vip_item *item);

#endif
