#include "table/track.h"
#include "table/vip_texts.h"

bool track_next(const char **at, char ret[DEV_SIZE])
{
    size_t n = **at == '\0' ? 0 : strcspn(*at, ",");

    if (n == 0 || n >= DEV_SIZE) {
        return false;
    }
    text_fill(ret, DEV_SIZE, *at, n);
    *at += n + ((*at)[n] == ',');
    return true;
}

static bool is_listed(const char *track, const char *end, const char *name)
{
    char other[DEV_SIZE];

    while (track < end && track_next(&track, other)) {
        if (track <= end && streq(other, name)) {
            return true;
        }
    }
    return false;
}

bool track_is_list(const char *track)
{
    const char *at = track, *before = track;
    char name[DEV_SIZE];

    for (const char *c = track; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || *c == '/') {
            return false;
        }
    }
    while (track_next(&at, name)) {
        if (is_listed(track, before, name)) {
            return false;
        }
        before = at;
    }
    return *at == '\0' && (at == track || at[-1] != ',');
}

/* Puts a name in its place among n, unless it is there; how many there are then. */
static unsigned insert(char names[TRACKED_MAX][DEV_SIZE], unsigned n, const char name[DEV_SIZE])
{
    unsigned at = 0;

    while (at < n && strcmp(names[at], name) < 0) {
        at++;
    }
    if (at < n && streq(names[at], name)) {
        return n;
    }
    if (n == TRACKED_MAX) {
        return n + 1;
    }
    memmove(names[at + 1], names[at], (n - at) * DEV_SIZE);
    memcpy(names[at], name, DEV_SIZE);
    return n + 1;
}

unsigned track_names(const struct table *table, char ret[TRACKED_MAX][DEV_SIZE])
{
    unsigned n = 0;

    for (int slot = 0; slot < table->vips_end && n <= TRACKED_MAX; slot++) {
        const struct vip *vip = &table->vips[slot];
        const char *at = table_vip_text(table, vip, VIP_SET_TRACK);
        char name[DEV_SIZE];

        while (vip_is_there(vip) && n <= TRACKED_MAX && track_next(&at, name)) {
            n = insert(ret, n, name);
        }
    }
    return n;
}

bool tracked_equal(const struct tracked_link *a, unsigned n_a, const struct tracked_link *b, unsigned n_b)
{
    bool equal = n_a == n_b;

    for (unsigned i = 0; i < n_a && equal; i++) {
        equal = a[i].up == b[i].up && streq(a[i].name, b[i].name);
    }
    return equal;
}

static const struct tracked_link *find(const struct node *node, const char *name)
{
    for (unsigned i = 0; i < node->n_tracked; i++) {
        if (streq(node->tracked[i].name, name)) {
            return &node->tracked[i];
        }
    }
    return NULL;
}

bool track_fails(const struct table *table, const struct vip *vip, int node, bool sure, char ret[DEV_SIZE])
{
    const char *at = table_vip_text(table, vip, VIP_SET_TRACK);

    while (track_next(&at, ret)) {
        const struct tracked_link *tracked = find(&table->nodes[node], ret);

        if (tracked == NULL ? !sure : !tracked->up) {
            return true;
        }
    }
    return false;
}

static bool is_nowhere(const struct table *table, const struct vip *vip, const char *name)
{
    bool any = false;

    FOR_EACH_NODE(node, at, table) {
        if (at->witness || (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, node))) {
            continue;
        }
        const struct tracked_link *tracked = find(at, name);
        if (tracked == NULL || tracked->up) {
            return false;
        }
        any = true;
    }
    return any;
}

bool track_is_nowhere(const struct table *table, const struct vip *vip, char ret[DEV_SIZE])
{
    const char *at = table_vip_text(table, vip, VIP_SET_TRACK);

    while (track_next(&at, ret)) {
        if (is_nowhere(table, vip, ret)) {
            return true;
        }
    }
    return false;
}

uint64_t track_passing(const struct table *table, const struct vip *vip, uint64_t nodes)
{
    char name[DEV_SIZE];

    if (table_vip_text(table, vip, VIP_SET_TRACK)[0] == '\0') {
        return nodes;
    }
    FOR_BITS(node, nodes) {
        if (track_fails(table, vip, node, node == vip->owner, name)) {
            nodes &= ~(1ull << node);
        }
    }
    return nodes;
}
