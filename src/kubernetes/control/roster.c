/* Writes and reads lists like "02a1b2c3d4e5f607@10.0.0.1:7400,...". See roster.h. */

#include "kubernetes/control/roster.h"

#include "base/buffer.h"
#include "kubernetes/read/words.h"
#include "kubernetes/support/memory.h"

/* The start of a key tells the members apart. The daemons verify the whole key. */
#define KEY_PREFIX_LEN 16
#define ROSTER_SIZE (NODES_MAX * (KEY_PREFIX_LEN + ENDPOINT_TEXT_MAX + 2))

static void append_members(struct buffer *text, const struct cluster *cluster, bool is_running)
{
    FOR_FIRST(member, cluster->members, cluster->n_members) {
        if (member->is_running == is_running && !member->is_removing) {
            buffer_print(buffer_append_separator(text, ","), "%.*s@%s", KEY_PREFIX_LEN, member->public_key,
                         ENDPOINT_TEXT(&member->endpoint));
        }
    }
}

char *roster_format(const struct cluster *cluster)
{
    char bytes[ROSTER_SIZE];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);

    append_members(&text, cluster, true);
    append_members(&text, cluster, false);
    return must_copy(bytes);
}

void roster_parse(const char *text, const char *public_key, struct roster *ret)
{
    char word[WORD_SIZE];

    *ret = (struct roster){0};
    while (words_take_next(&text, ',', word)) {
        const char *at = strchr(word, '@');
        struct endpoint endpoint;

        if (at == NULL || endpoint_parse(at + 1, &endpoint) != 0) {
            continue;
        }
        ret->n_members++;
        if (at - word == KEY_PREFIX_LEN && strncmp(word, public_key, KEY_PREFIX_LEN) == 0) {
            ret->has_own_key = true;
        } else if (ret->n_others < JOIN_ENDPOINTS_MAX) {
            ret->others[ret->n_others++] = endpoint;
        }
    }
}
