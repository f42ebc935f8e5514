#include "placement/slots.h"

#include <assert.h>

#define BITS 14
#define LOTS_N (1u << BITS)
#define FRACTION 24 /* bits behind the point of a logarithm */
_Static_assert(LOTS_N >= SLOTS_N && BITS <= 16, "a lot of its own for each slot");

/* The same for every service, dealt when they are needed. */
static uint16_t lots[SLOTS_BACKENDS_MAX][SLOTS_N];
static uint32_t minus_log2[LOTS_N]; /* of (lot + 1/2) / LOTS_N */
static bool dealt;

/* ---------------------------------------------------------------- lots */

/* If only the places that have lots were used. */
struct deal
{
    uint16_t owner[SLOTS_N], best[SLOTS_N]; /* of each slot: the place, and its lot */
    uint16_t order[SLOTS_N], spare[SLOTS_N];
    uint16_t ends[LOTS_N];
};

/* Slots with equal keys keep their order. */
static void sort(struct deal *deal, const uint16_t keys[SLOTS_N])
{
    uint16_t sum = 0;
    memcpy(deal->spare, deal->order, sizeof deal->spare);
    memset(deal->ends, 0, sizeof deal->ends);
    FOR_FIRST(key, keys, SLOTS_N) {
        deal->ends[*key]++;
    }
    FOR_FIRST(end, deal->ends, LOTS_N) {
        *end = sum = (uint16_t)(sum + *end);
    }
    for (unsigned i = SLOTS_N; i-- > 0;) {
        uint16_t slot = deal->spare[i];
        deal->order[--deal->ends[keys[slot]]] = slot;
    }
}

static unsigned reverse(unsigned x)
{
    unsigned reversed = 0;
    for (int i = 0; i < BITS; i++) {
        reversed = reversed << 1 | (x >> i & 1);
    }
    return reversed;
}

/* The i-th of a sequence whose every part has large and small lots in equal shares (van der Corput's), another one for each place: a bit of the
 * argument changes only those above it (Laine and Karras, Stratified Sampling for Stochastic Transparency, 2011). */
static uint16_t lot_of(uint32_t i, uint32_t place)
{
    i += place * 0x9e3779b9u;
    i ^= i * 0x6c50b47cu;
    i ^= i * 0xb82f1e52u;
    i ^= i * 0xc7afe638u;
    i ^= i * 0x8d22f6e6u;
    return (uint16_t)reverse(i % LOTS_N);
}

/* In the order of the lots that it has to beat, owner by owner: so a place takes the same share from each of the others. */
static void deal_to(struct deal *deal, unsigned place)
{
    sort(deal, deal->best);
    sort(deal, deal->owner);
    for (unsigned i = 0; i < SLOTS_N; i++) {
        unsigned slot = deal->order[i];
        uint16_t lot = lot_of(i, place);
        lots[place][slot] = lot;
        if (place == 0 || lot > deal->best[slot]) {
            deal->owner[slot] = (uint16_t)place;
            deal->best[slot] = lot;
        }
    }
}

/* Bit by bit: squaring the argument doubles its logarithm. */
static uint32_t log2_of(uint64_t x) /* 1..2, with 31 bits behind the point */
{
    uint32_t result = 0;
    for (int i = 0; i < FRACTION; i++) {
        x = x * x >> 31;
        result <<= 1;
        if (x >> 32) {
            x >>= 1;
            result |= 1;
        }
    }
    return result;
}

static void deal_all(void)
{
    dealt = true;
    struct deal deal = {.owner = {0}};
    for (unsigned i = 0; i < SLOTS_N; i++) {
        deal.order[i] = (uint16_t)i;
    }
    for (unsigned lot = 0; lot < LOTS_N; lot++) {
        uint32_t twice = 2 * lot + 1; /* of 2^(BITS + 1) */
        unsigned zeros = (unsigned)__builtin_clz(twice);
        minus_log2[lot] = ((zeros + BITS + 1 - 31) << FRACTION) - log2_of((uint64_t)twice << zeros);
    }
    for (unsigned place = 0; place < SLOTS_BACKENDS_MAX; place++) {
        deal_to(&deal, place);
    }
}

/* ---------------------------------------------------------------- who has a slot */

/* A backend's score in a slot is -log2(u) / weight, with u its place's lot as a fraction of 1: the lowest one has the slot, which gives each backend a
 * share proportional to its weight. */
static unsigned choose(const struct slots_backend *backends, unsigned n, unsigned slot)
{
    unsigned best = 0;
    uint64_t best_log2 = minus_log2[lots[backends[0].place][slot]];
    for (unsigned i = 1; i < n; i++) {
        uint64_t log2 = minus_log2[lots[backends[i].place][slot]];
        uint64_t mine = log2 * backends[best].weight, other = best_log2 * backends[i].weight;
        if (mine < other || (mine == other && backends[i].place < backends[best].place)) {
            best = i;
            best_log2 = log2;
        }
    }
    return best;
}

static void begin(const struct slots_backend *backends, unsigned n)
{
    assert(n > 0 && n <= SLOTS_BACKENDS_MAX);
    FOR_FIRST(backend, backends, n) {
        assert(backend->place < SLOTS_BACKENDS_MAX);
    }
    if (!dealt) {
        deal_all();
    }
}

void slots_fill(const struct slots_backend *backends, unsigned n, uint8_t ret[SLOTS_N])
{
    begin(backends, n);
    for (unsigned slot = 0; slot < SLOTS_N; slot++) {
        ret[slot] = (uint8_t)choose(backends, n, slot);
    }
}

unsigned slots_find(const struct slots_backend *backends, unsigned n, unsigned slot)
{
    begin(backends, n);
    return choose(backends, n, slot);
}

/* ---------------------------------------------------------------- numbers */

static uint64_t word(const uint8_t *bytes)
{
    uint64_t value = 0;
    for (int i = 7; i >= 0; i--) {
        value = value << 8 | bytes[i];
    }
    return value;
}

uint64_t slots_backend_id(const struct endpoint *at, uint64_t seed)
{
    uint64_t hash = slot_mix(seed + word(at->addr.bytes));
    hash = slot_mix(hash + word(at->addr.bytes + 8));
    return slot_mix(hash + at->port);
}

unsigned slot_of(const struct addr *client, uint16_t port, uint64_t seed)
{
    return slot_hash(word(client->bytes), word(client->bytes + 8), port, seed);
}
