/* The arguments of a request, and the objects that it names: how they are found, listed, made, changed and deleted. */

#include "api/request/argument.h"

#include "api/api.h"
#include "api/request/call.h"
#include "api/request/refusal.h"
#include "document/cluster_document.h"
#include "table/zone.h"
#include "wire/value.h"

const struct value *api_get_arg(const struct api_call *call, const char *key)
{
    return value_get(call->request->args, key);
}

const char *api_get_string_arg(const struct api_call *call, const char *key)
{
    return value_as_string(api_get_arg(call, key), NULL);
}

const char *api_get_vip_name_after_change(const struct control_request *request, const struct value *item, char buffer[NAME_SIZE])
{
    const char *renamed = value_get_string(value_get(request->args, "set"), "name", "");

    if (streq(request->op, "vip.set") && renamed[0] != '\0') {
        return renamed;
    }
    const char *address = value_get_string(item, "address", "");
    struct prefix prefix;
    if (prefix_parse(address, &prefix, NULL) == 0 && addr_needs_zone(&prefix.addr)) {
        snprintf(buffer, NAME_SIZE, "%s%%%.15s", ADDR_TEXT(&prefix.addr), value_get_string(item, "dev", ""));
        return buffer;
    }
    return value_as_string(item, address);
}

uint32_t api_get_row_limit(const struct api_call *call)
{
    uint64_t max = value_as_uint(api_get_arg(call, "max"), API_ROWS_MAX);

    return (uint32_t)(max < 1 ? 1 : MIN(max, API_ROWS_MAX));
}

/* ---------------------------------------------------------------------------------------------------- what is given */

/* What a request gives of an object is read as the cluster's document reads it, and refused in the same words. */

bool api_parse_attributes(const struct api_call *call, const char *name, const struct value *map, cluster_reads *read, void *into)
{
    char error[CONFIG_ERROR_SIZE];
    struct cluster_reader reader = { .config.error = error, .table = call->table, .code = CONTROL_USAGE };
    const struct document_node *given;
    int rv = config_given(&reader.config, call->arena, name, map, &given);

    rv = rv != 0 ? rv : read(&reader, given, into);
    if (rv != 0) {
        const char *op = call->request->op; /* "vip.set" is `vipctl vip set` */
        int noun = (int)strcspn(op, ".");
        const char *help = api_format(call, "vipctl %.*s %s --help lists the options, with examples", noun, op, op + noun + (op[noun] == '.'));

        api_reject(call, reader.code, reader.hint[0] != '\0' ? api_format(call, "%s", reader.hint) : reader.code == CONTROL_USAGE ? help : NULL, "%s", error);
    }
    return rv == 0;
}

struct new_name
{
    const char *what;
    char *ret;
};

static int read_name(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    const struct new_name *name = into;

    return cluster_read_name(&reader->config, map->first, name->what, name->ret);
}

bool api_parse_new_name(const struct api_call *call, const char *name, const char *what, char ret[NAME_SIZE])
{
    struct value *map = value_map(call->arena);
    struct new_name into = { what, ret };

    value_fill(call->arena, map, "name %s", name != NULL ? name : "");
    return value_first(map) != NULL && api_parse_attributes(call, "", map, read_name, &into);
}
