/* vipctl group list, group show, hook list */

#include "cli/cli.h"

/* ----------------------------------------------------------------------------------------------------------- groups */

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    *ret = streq(key, "held") && get_uint(row, "held") != get_uint(row, "vips") ? COLOUR_WARN : COLOUR_NONE;
    return NULL;
}

int run_group_list(struct cli *cli)
{
    return cli_rows(cli, "group.list", NULL, "no groups; --group of vipctl vip set begins one",
                    "GROUP:name >VIPS:vips >HELD:held OWNER:owner:- PREFER:prefer REQUIRE:require FAILBACK:failback", cell);
}

static const char *field(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    snprintf(buf, TEXT_SIZE, "%ju, %ju held", get_uint(row, "vips"), get_uint(row, "held"));
    return streq(key, "vips") ? buf : NULL;
}

static void show_group(struct cli *cli, const struct vipd_value *row)
{
    fields_show(cli, "name:name owner:owner:- vips:vips prefer:prefer require:require failback:failback", row, field);
    FOR_EACH (hook, vipd_get(row, "hooks")) {
        say(cli, "%-12s%s: %s, at most %ju ms\n", "hook", vipd_key(hook), get_text(hook, "run"), get_uint(hook, "timeout_ms"));
    }
    FOR_EACH (name, vipd_get(row, "members")) {
        say(cli, "%-12s%s\n", "vip", vipd_text(name, "?"));
    }
}

int run_group_show(struct cli *cli)
{
    return cli_show(cli, "group.show", args_named(cli), show_group);
}

/* ------------------------------------------------------------------------------------------------------------ hooks */

struct hook
{
    const char *when, *run, *vip;
    uint64_t timeout_ms;
};

static int compare(const void *a, const void *b)
{
    const struct hook *x = a, *y = b;
    int r = strcmp(x->run, y->run);

    r = r != 0 ? r : strcmp(x->when, y->when);
    return r != 0 ? r : (x->timeout_ms > y->timeout_ms) - (x->timeout_ms < y->timeout_ms);
}

/* The hooks of all VIPs, those that are the same beside each other; NULL: no memory. */
static struct hook *gather(const struct vipd_value *rows, size_t *ret_n)
{
    struct hook *hooks = NULL;
    size_t n = 0;

    FOR_EACH (row, rows) {
        FOR_EACH (of, vipd_get(row, "hooks")) {
            if (!HEAP_GROW(hooks, n)) {
                free(hooks);
                return NULL;
            }
            hooks[n++] = (struct hook){ vipd_key(of), get_text(of, "run"), get_text(row, "name"),
                                        get_uint(of, "timeout_ms") };
        }
    }
    if (n > 0) {
        qsort(hooks, n, sizeof *hooks, compare);
    }
    *ret_n = n;
    return hooks != NULL ? hooks : calloc(1, sizeof *hooks);
}

/* A row for those that are the same. */
static void show_hooks(struct cli *cli, const struct hook *hooks, size_t n)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *rows = vipd_new_array(args);

    for (size_t at = 0; at < n;) {
        struct vipd_value *row = vipd_new_map(args), *vips = vipd_new_array(args);
        const struct hook *hook = &hooks[at];
        args_put_text(args, row, "run", hook->run);
        args_put_text(args, row, "when", hook->when);
        vipd_put(args, row, "timeout_ms", vipd_new_int(args, (int64_t)hook->timeout_ms));
        for (; at < n && compare(hook, &hooks[at]) == 0; at++) {
            vipd_push(args, vips, vipd_new_text(args, hooks[at].vip));
        }
        vipd_put(args, row, "vips", vips);
        if (cli->local) {
            vipd_put(args, row, "local", vipd_new_bool(args, true));
        }
        vipd_push(args, rows, row);
    }
    show_rows(cli, rows, "no VIP has hooks; --hook of vipctl vip set gives it one",
              "PROGRAM:run WHEN:when >TIMEOUT:timeout_ms VIPS:vips", NULL);
    vipd_args_free(args);
}

int run_hook_list(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    size_t n = 0;
    int r = cli_list(cli, "vip.list", NULL, 0, &reply);

    if (r != 0) {
        return r;
    }
    struct hook *hooks = gather(vipd_reply_result(reply), &n);
    if (hooks == NULL) {
        r = complain(cli, VIPD_FAILED, NULL, "no memory");
    } else {
        show_hooks(cli, hooks, n);
    }
    free(hooks);
    return r;
}
