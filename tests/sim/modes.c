/* Decides which of the simulator's optional modes can run together. */

#include "sim.h"

enum mode_trait
{
    MODE_PASSIVE = 1u << 0,      /* The mode adds no fault and no change. */
    MODE_SCRIPTED = 1u << 1,     /* Its checks assume that only its own events happen. */
    MODE_FAILS_NODES = 1u << 2,  /* It stops, delays or isolates nodes, or makes one lie. */
    MODE_NEEDS_HEALTH = 1u << 3, /* Its checks assume that no other mode makes a node fail. */
    MODE_SPLITS_LINK = 1u << 4,  /* It decides which hosts are cut off from the VIPs' link. */
};

struct mode
{
    const char *option;
    bool is_on;
    unsigned traits;
};

/* Returns why the checks of `mode` are invalid together with `other`, or NULL if they are valid. */
static const char *find_conflict(const struct mode *mode, const struct mode *other)
{
    if ((mode->traits & MODE_SCRIPTED) != 0 && (other->traits & MODE_PASSIVE) == 0) {
        return "allows no faults or changes but its own";
    }
    if ((mode->traits & MODE_NEEDS_HEALTH) != 0 && (other->traits & MODE_FAILS_NODES) != 0) {
        return "assumes that no other mode makes a node fail";
    }
    if ((mode->traits & other->traits & MODE_SPLITS_LINK) != 0) {
        return "must be the only mode that cuts hosts off from the link";
    }
    return NULL;
}

bool modes_validate(const struct options *options)
{
    const struct mode modes[] = {
        {"--auto", options->automatic, MODE_PASSIVE},
        {"--answers", options->answers, MODE_PASSIVE},
        {"--units", options->units, MODE_PASSIVE},
        {"--maintenance", options->maintenance, 0},
        {"--reach", options->reach, 0},
        {"--ports", options->ports, 0},
        {"--slow-kernel", options->slow_kernel, MODE_FAILS_NODES},
        {"--restarts", options->restarts, MODE_FAILS_NODES},
        {"--pair", options->pair, options->clients.is_on ? MODE_PASSIVE : MODE_FAILS_NODES},
        {"--takeovers", options->takeovers, MODE_FAILS_NODES | MODE_SPLITS_LINK},
        {"--stateless", options->stateless, MODE_FAILS_NODES},
        {"--kinds", options->kinds, MODE_FAILS_NODES | MODE_SPLITS_LINK},
        {"--slow-disks", options->slow_disks, MODE_SCRIPTED},
        {"--survival", options->survival, MODE_SCRIPTED},
        {"--voters", options->voters, MODE_SCRIPTED},
        {"--stalls", options->stalls, MODE_SCRIPTED},
        {"--clients", options->clients.is_on, MODE_SCRIPTED},
        {"--loss", options->loss != 0, MODE_NEEDS_HEALTH},
        {"--faulty", options->faulty, MODE_NEEDS_HEALTH | MODE_FAILS_NODES},
    };

    FOR_FIRST(mode, modes, countof(modes)) {
        FOR_FIRST(other, modes, countof(modes)) {
            if (mode == other || !mode->is_on || !other->is_on) {
                continue;
            }
            const char *conflict = find_conflict(mode, other);
            if (conflict != NULL) {
                fprintf(stderr, "sim: %s cannot be combined with %s, because %s %s\n", mode->option,
                        other->option, mode->option, conflict);
                return false;
            }
        }
    }
    return true;
}
