
#include "web/vips.h"

/* Where the next page begins: as the last one told. */
static void put_next(struct vipd_args *args, const struct vipd_value *next)
{
    for (const struct vipd_value *item = vipd_first(next); item != NULL; item = vipd_next(item)) {
        struct vipd_value *copy = vipd_type(item) == VIPD_TEXT ? vipd_new_text(args, vipd_text(item, "")) : vipd_new_int(args, vipd_int(item, 0));
        vipd_put(args, vipd_args_root(args), vipd_key(item), copy);
    }
}

static struct vipd_args *args_of(const struct cli *cli, const struct vipd_value *next)
{
    struct vipd_args *args = vipd_args_new();

    for (int i = 0; i < cli->n_given; i++) {
        args_text(args, cli->given[i].option->name, cli->given[i].value);
    }
    put_next(args, next);
    return args;
}

int vips_run(struct cli *cli)
{
    struct vipd_reply *page = NULL;
    const struct vipd_value *next = NULL;

    print_open(cli, NULL, '[');
    do {
        struct vipd_reply *reply = NULL;
        int r = cli_ask(cli, "vip.list", args_of(cli, next), &reply);
        vipd_reply_free(page);
        if (r < 0 || vipd_reply_code(reply) != VIPD_DONE) {
            (void)fseek(cli->out, 0, SEEK_SET); /* the refusal takes the place of what was written */
            cli->depth = 0;
            return cli_failed(cli, r, reply);
        }
        page = reply;
        print_items(cli, vipd_get(result_of(page), "rows"), NULL);
        next = vipd_get(vipd_reply_result(page), "next");
    } while (next != NULL);
    vipd_reply_free(page);
    print_close(cli);
    return 0;
}
