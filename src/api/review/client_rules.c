/* Objects if a service would accept every client, although the user has not said so. A service bypasses the
 * firewalls of the nodes, and with SNAT also the backends' rules about their clients. */

#include <strings.h>

#include "api/request/argument.h"
#include "api/review/rules.h"
#include "document/cluster_document.h"
#include "table/object_command.h"

static bool is_word_all(const char *text)
{
    return strcasecmp(text, "all") == 0;
}

static bool document_allows_all(const struct document *document, const char *service)
{
    const struct document_node *services = cluster_place(document_root(document), "services");

    FOR_VALUES(map, services) {
        if (streq(map->key->text, service)) {
            const struct document_node *first = config_get_first_item(cluster_place(map, "allow"));

            return first != NULL && first->kind == DOCUMENT_SCALAR && is_word_all(first->text);
        }
    }
    return false;
}

static bool request_allows_all(const struct api_call *call)
{
    const struct value *allow = value_get(api_get_arg(call, "set"), "allow");

    if (value_is(allow, VALUE_ARRAY)) {
        allow = value_first(allow);
    }
    return is_word_all(value_as_string(allow, ""));
}

/* Reviews the service `after`, which replaces the one named `replaced` if that exists. */
static bool review_clients_of_service(struct review *review, const char *replaced,
                                      const struct service *after)
{
    const struct service *before = object_find(review->table, OBJECT_SERVICE, replaced);
    bool was_public = before != NULL && before->n_allow == 0;
    struct objection objection = {.level = OBJECTION_REFUSES,
                                  .cause = ERROR_UNSAFE,
                                  .section = "services",
                                  .name = after->name,
                                  .attribute = "allow"};

    if (after->n_allow > 0 || was_public) {
        return true;
    }
    if (review->document != NULL) {
        if (document_allows_all(review->document, after->name)) {
            return true;
        }
        objection.hint =
            "write 'allow: [10.0.0.0/8]' with your networks, or 'allow: all' for a public service; "
            "vipctl import writes that with --allow";
    } else {
        if (request_allows_all(review->call)) {
            return true;
        }
        objection.hint =
            "add --allow with your networks, like 10.0.0.0/8, or --allow all for a public service";
    }
    return review_object(review, &objection,
                         "service %s does not name its clients, so everybody could reach its backends, "
                         "whatever the firewalls allow",
                         after->name);
}

bool review_clients_of_services(struct review *review)
{
    const struct command *command = review->command;
    struct object_change change;

    if (object_command_read(command, &change)) {
        return change.kind != OBJECT_SERVICE || change.is_deletion ||
               review_clients_of_service(review, change.name, change.spec);
    }
    /* A rollback restores what the cluster had, and earlier releases kept a public service without `allow`.
     */
    if (command->type != COMMAND_APPLY || streq(review->call->request->op, "rollback")) {
        return true;
    }
    const struct object_list *list = &command->apply.objects[OBJECT_SERVICE];
    FOR_FIRST(item, list->items, list->n) {
        if (!item->gone && !review_clients_of_service(review, item->spec.name, &item->spec.service)) {
            return false;
        }
    }
    return true;
}
