/* Implements the commands `vipctl group ...` and `vipctl hook list`. */

#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"

/* One user hook of one VIP. The strings point into the daemon's reply. */
struct vip_hook_entry
{
    const char *event;
    const char *program;
    const char *vip;
    uint64_t timeout_ms;
};

static const char *format_group_list_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                          enum colour *ret)
{
    bool has_unheld_vips = get_uint(row, "held") != get_uint(row, "vips");

    *ret = streq(key, "held") && has_unheld_vips ? COLOUR_WARN : COLOUR_NONE;
    return NULL;
}

int run_group_list(struct cli *cli)
{
    return cli_rows(
        cli, "group.list", NULL, "no groups; to create one: vipctl vip set VIP --group NAME",
        "GROUP:name >VIPS:vips >HELD:held OWNER:owner:- PREFER:prefer REQUIRE:require FAILBACK:failback",
        format_group_list_cell);
}

static const char *format_group_field(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                      enum colour *ret)
{
    if (streq(key, "vips")) {
        return text_format(buf, TEXT_SIZE, "%ju, %ju held", get_uint(row, "vips"), get_uint(row, "held"));
    }
    return NULL;
}

static void print_group_details(struct cli *cli, const struct vipd_value *row)
{
    fields_show(cli, "name:name owner:owner:- vips:vips prefer:prefer require:require failback:failback", row,
                format_group_field);
    FOR_EACH(hook, vipd_get(row, "hooks")) {
        say(cli, "%-12s%s: %s, timeout %ju ms\n", "hook", vipd_key(hook), get_text(hook, "run"),
            get_uint(hook, "timeout_ms"));
    }
    FOR_EACH(name, vipd_get(row, "members")) {
        say(cli, "%-12s%s\n", "vip", vipd_text(name, "?"));
    }
}

int run_group_show(struct cli *cli)
{
    return cli_show(cli, "group.show", args_named(cli), print_group_details);
}

int run_group_set(struct cli *cli)
{
    struct vipd_args *args = args_named(cli);
    struct vipd_value *set = vipd_new_map(args);

    vip_options_put(cli, args, set);
    args_put(args, "set", set);
    return cli_change(cli, "group.set", args, FORMAT_TEMP("group %s", cli->args[0]), "changed");
}

/* Orders user hooks by program, event and timeout. Equal hooks of different VIPs compare as equal. */
static int compare_hook_entries(const void *a, const void *b)
{
    const struct vip_hook_entry *left = a;
    const struct vip_hook_entry *right = b;
    int order = strcmp(left->program, right->program);

    if (order != 0) {
        return order;
    }
    order = strcmp(left->event, right->event);
    if (order != 0) {
        return order;
    }
    if (left->timeout_ms == right->timeout_ms) {
        return 0;
    }
    return left->timeout_ms < right->timeout_ms ? -1 : 1;
}

/* Collects the user hooks of all VIPs, sorted so that equal hooks are adjacent. Returns false if there is no
 * memory. The caller frees *ret, which is NULL if there are no hooks. */
static bool collect_sorted_hooks(const struct vipd_value *vips, struct vip_hook_entry **ret, size_t *ret_n)
{
    struct vip_hook_entry *hooks = NULL;
    size_t n = 0;

    FOR_EACH(vip, vips) {
        FOR_EACH(hook, vipd_get(vip, "hooks")) {
            if (!HEAP_GROW(hooks, n)) {
                free(hooks);
                return false;
            }
            hooks[n++] = (struct vip_hook_entry){
                .event = vipd_key(hook),
                .program = get_text(hook, "run"),
                .vip = get_text(vip, "name"),
                .timeout_ms = get_uint(hook, "timeout_ms"),
            };
        }
    }
    if (n > 0) {
        qsort(hooks, n, sizeof *hooks, compare_hook_entries);
    }
    *ret = hooks;
    *ret_n = n;
    return true;
}

/* Prints one row for each distinct user hook, with the VIPs that have it. `hooks` must be sorted. */
static void print_hook_table(struct cli *cli, const struct vip_hook_entry *hooks, size_t n)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *rows = vipd_new_array(args);

    for (size_t i = 0; i < n;) {
        struct vipd_value *row = vipd_new_map(args);
        struct vipd_value *vips = vipd_new_array(args);
        const struct vip_hook_entry *hook = &hooks[i];

        args_put_text(args, row, "run", hook->program);
        args_put_text(args, row, "when", hook->event);
        vipd_put(args, row, "timeout_ms", vipd_new_int(args, (int64_t)hook->timeout_ms));
        for (; i < n && compare_hook_entries(hook, &hooks[i]) == 0; i++) {
            vipd_push(args, vips, vipd_new_text(args, hooks[i].vip));
        }
        vipd_put(args, row, "vips", vips);
        if (cli->local) {
            vipd_put(args, row, "local", vipd_new_bool(args, true));
        }
        vipd_push(args, rows, row);
    }
    show_rows(cli, rows, "no VIP has hooks; to add one, see --hook in vipctl vip set --help",
              "PROGRAM:run WHEN:when >TIMEOUT:timeout_ms VIPS:vips", NULL);
    vipd_args_free(args);
}

int run_hook_list(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    struct vip_hook_entry *hooks;
    size_t n_hooks;
    int err = cli_list(cli, "vip.list", NULL, 0, &reply);

    if (err != 0) {
        return err;
    }
    if (!collect_sorted_hooks(vipd_reply_result(reply), &hooks, &n_hooks)) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    print_hook_table(cli, hooks, n_hooks);
    free(hooks);
    return 0;
}
