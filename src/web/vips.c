/*
 * Fetches the list of VIPs from the daemon in batches ("pages") and prints each at once, so that the parsed
 * rows of a large cluster are never all in memory.
 */

#include "web/vips.h"

/* Builds the arguments of a "vip.list" request from the filter options. `cursor` is the item "next" of the
 * previous page, or NULL for the first page. */
static struct vipd_args *build_page_request_args(const struct cli *cli, const struct vipd_value *cursor)
{
    struct vipd_args *args = vipd_args_new();

    for (int i = 0; i < cli->n_given; i++) {
        args_text(args, cli->given[i].option->name, cli->given[i].value);
    }
    FOR_EACH(item, cursor) {
        if (vipd_type(item) == VIPD_TEXT) {
            args_text(args, vipd_key(item), vipd_text(item, ""));
        } else {
            args_int(args, vipd_key(item), vipd_int(item, 0));
        }
    }
    return args;
}

int vips_print_list_in_pages(struct cli *cli)
{
    struct vipd_reply *page = NULL;
    const struct vipd_value *cursor = NULL;

    print_open(cli, NULL, '[');
    do {
        struct vipd_reply *reply = NULL;
        int err = cli_ask(cli, "vip.list", build_page_request_args(cli, cursor), &reply);
        vipd_reply_free(page);
        if (err < 0 || vipd_reply_code(reply) != VIPD_DONE) {
            /* Rewind the output, so that the JSON error replaces the rows that are already written. */
            (void)fseek(cli->out, 0, SEEK_SET);
            cli->depth = 0;
            return cli_failed(cli, err, reply);
        }
        page = reply;
        print_items(cli, vipd_get(result_of(page), "rows"), NULL);
        cursor = vipd_get(vipd_reply_result(page), "next");
    } while (cursor != NULL);
    vipd_reply_free(page);
    print_close(cli);
    return 0;
}
