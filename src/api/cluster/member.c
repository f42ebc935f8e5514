/* Changes of the membership as commands of the log. */

#include "api/cluster/member.h"

#include <stdio.h>
#include <string.h>

#include "api/api.h"
#include "api/problems/condition_text.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "wire/value.h"

static bool read_address(const struct api_call *call, const char *text, struct endpoint *ret)
{
    char meant[ENDPOINT_TEXT_MAX];

    if (text != NULL && endpoint_parse(text, ret) != 0 && endpoint_meant(text, meant) != NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, api_format(call, "%s", meant), "\"%.100s\" needs brackets around the IPv6 address", text);
        return false;
    }
    if (text == NULL || endpoint_parse(text, ret) != 0) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "use ADDRESS:PORT, such as 10.1.0.4:7400 or [2001:db8::4]:7400",
                   "\"%.100s\" is not the address of a node", text == NULL ? "" : text);
        return false;
    }
    if (!config_is_reachable(&ret->addr)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "use the value of 'listen' in the node configuration file of that node", "no other node can reach a node at %.100s", text);
        return false;
    }
    return true;
}

static bool may_be_name(const struct api_call *call, const char *name)
{
    if (name == NULL || !config_is_name(name)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "the name must match the one in the node configuration file of that node",
                   "a node name consists of 1 to %d letters, digits, '.', '_' and '-', and begins with a letter or digit", NAME_MAX_LEN);
        return false;
    }
    if (strcasecmp(name, "all") == 0) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "that word is reserved and means every node; choose another name", "\"%s\" is not a valid node name", name);
        return false;
    }
    if (strcasecmp(name, "none") == 0) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "that word is reserved for an empty value; choose another name", "\"%.20s\" is not a valid name", name);
        return false;
    }
    return true;
}

/* That the node will have; without it stays zero. */
static bool read_credential(const struct api_call *call, uint8_t ret[CREDENTIAL_SIZE])
{
    const struct value *given = api_get_arg(call, "credential");

    if (given == NULL) {
        return true;
    }
    if (value_as_bytes(given, ret, CREDENTIAL_SIZE) != CREDENTIAL_SIZE || (ret[0] != 2 && ret[0] != 3)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "run vipd --credential on the new node to print its public key",
                   "the credential is not valid: it must have %d digits and begin with 02 or 03", 2 * CREDENTIAL_SIZE);
        return false;
    }
    return true;
}

bool api_add_node(const struct api_call *call, struct command *command)
{
    const char *name = api_get_string_arg(call, "node");

    if (!may_be_name(call, name)) {
        return false;
    }
    command->type = COMMAND_NODE_ADD;
    memcpy(command->node_add.name, name, strlen(name) + 1);
    if (!read_credential(call, command->node_add.credential)) {
        return false;
    }
    return read_address(call, api_get_string_arg(call, "address"), &command->node_add.at);
}

bool api_remove_node(const struct api_call *call, struct command *command)
{
    int node = api_resolve_node(call, api_get_string_arg(call, "node"));

    if (node == SLOT_NONE) {
        return false;
    }
    command->type = COMMAND_NODE_REMOVE;
    command->node_remove.node = (int8_t)node;
    command->node_remove.id = call->table->nodes[node].id;
    return true;
}

static bool read_role(const struct api_call *call, const char *role, enum node_wish *ret)
{
    for (enum node_wish wish = WISH_AUTO; wish <= WISH_SPARE; wish++) {
        if (streq(node_wish_text(wish), role)) {
            *ret = wish;
            return true;
        }
    }
    api_reject(call, ERROR_INVALID_ARGUMENT, "use auto, voter or spare", "there is no role \"%.100s\"", role);
    return false;
}

bool api_change_node(const struct api_call *call, struct command *command)
{
    const char *role = api_get_string_arg(call, "role"), *address = api_get_string_arg(call, "address"), *name = api_get_string_arg(call, "name");
    int node = api_resolve_node(call, api_get_string_arg(call, "node"));

    if (node == SLOT_NONE) {
        return false;
    }
    if (role == NULL && address == NULL && name == NULL) {
        api_reject(call, ERROR_NOTHING_TO_CHANGE, "vipctl node set --help lists the attributes that you can change", "no attribute to change was given");
        return false;
    }
    command->type = COMMAND_NODE_SET;
    command->node_set.node = (int8_t)node;
    command->node_set.id = call->table->nodes[node].id;
    if (name != NULL && !may_be_name(call, name)) {
        return false;
    }
    snprintf(command->node_set.name, NAME_SIZE, "%s", name != NULL ? name : "");
    command->node_set.set =
        (role != NULL ? NODE_SET_WISH : 0u) | (address != NULL ? NODE_SET_AT : 0u) | (name != NULL ? NODE_SET_NAME : 0u);
    command->node_set.at = call->table->nodes[node].at;
    command->node_set.wish = call->table->nodes[node].wish;
    if (address != NULL && !read_address(call, address, &command->node_set.at)) {
        return false;
    }
    if (role != NULL && !read_role(call, role, &command->node_set.wish)) {
        return false;
    }
    return true;
}

bool api_is_node_change_in_effect(const struct api_view *view, const struct value *args, int node, char *why, size_t size)
{
    const char *until = value_get_string(args, "until", "");
    const char *role = value_get_string(args, "role", NULL);
    const struct node *n = &view->table->nodes[node];

    if (streq(until, "node.remove")) {
        snprintf(why, size, "%.63s is still being removed: it is %s, a %s", n->name, api_node_state_to_string(api_get_node_state(view, node)),
                 node_role_text(n->role));
        return false; /* it is still there */
    }
    if (streq(until, "node.set") && role != NULL) {
        snprintf(why, size, "%.63s is a %s", n->name, node_role_text(n->role));
        if (streq(role, "voter")) {
            return n->role == ROLE_VOTER;
        }
        return !streq(role, "spare") || n->role == ROLE_SPARE;
    }
    snprintf(why, size, "%.63s is not up yet: start vipd on that node", n->name);
    return api_get_node_state(view, node) == NODE_STATE_UP;
}
