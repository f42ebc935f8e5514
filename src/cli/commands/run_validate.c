/* Implements `vipctl validate`, which needs no daemon. */

#include <errno.h>

#include "cli/cli.h"
#include "validate/validate.h"

#define READ_BYTES_MAX                                                                                       \
    (17u << 20) /* This exceeds the largest document, so the parser reports its own limit. */

static void print_messages(struct cli *cli, const char *key, const struct validation_messages *messages)
{
    print_open(cli, key, '[');
    FOR_FIRST(message, messages->items, messages->n) {
        print_text(cli, NULL, *message);
    }
    print_close(cli);
}

static void print_validation(struct cli *cli, const struct validation *validation)
{
    print_open(cli, NULL, '{');
    print_bool(cli, "valid", validation->errors.n == 0);
    if (validation->errors.n > 0) {
        print_text(cli, "error", validation->errors.items[0]);
        print_text(cli, "cause", error_cause_get_word(ERROR_INVALID_DOCUMENT));
        print_uint(cli, "code", VIPD_USAGE);
    }
    print_messages(cli, "errors", &validation->errors);
    print_messages(cli, "warnings", &validation->warnings);
    print_close(cli);
}

/* The lines have no prefix, so that editors and CI systems find their positions. */
static void show_messages(const struct validation_messages *messages)
{
    FOR_FIRST(message, messages->items, messages->n) {
        fprintf(stderr, "%s\n", CLEAN(*message));
    }
}

int run_validate(struct cli *cli)
{
    const char *path = cli->n_args > 0 ? cli->args[0] : arguments_option(cli, "file");

    if (path == NULL || (cli->n_args > 0 && has_option(cli, "file"))) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "for example: vipctl validate cluster.yaml",
                        "validate needs one document");
    }
    AUTO_FREE char *bytes = malloc(READ_BYTES_MAX);
    must(bytes != NULL);
    ssize_t size = read_whole(path, bytes, READ_BYTES_MAX);
    if (size < 0) {
        return complain(cli, ERROR_INVALID_DOCUMENT, NULL, "cannot read %s: %s", path,
                        file_error((int)-size));
    }
    const char *name = streq(path, "-") ? "stdin" : path;
    CLEANUP(validation_clear) struct validation validation = {0};
    must(validate_document(name, bytes, (size_t)size, &validation) == 0);

    size_t n_errors = validation.errors.n;
    show_messages(&validation.errors);
    show_messages(&validation.warnings);
    if (is_json(cli)) {
        print_validation(cli, &validation);
    } else if (n_errors > 0) {
        fprintf(stderr, "vipctl: %s has %zu error%s\n", CLEAN(name), n_errors, plural(n_errors));
    } else {
        say(cli, "%s is valid\n", CLEAN(name));
    }
    return n_errors > 0 ? VIPD_USAGE : 0;
}
