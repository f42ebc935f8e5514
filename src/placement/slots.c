/*
 * This file assigns hash slots to backends. Each backend has a number, called a ticket, for each slot, and
 * the highest ticket wins the slot; see placement/slots.h.
 */

#include "placement/slots.h"

#include <assert.h>
#include <string.h>

#define TICKET_BITS 14
#define TICKETS_N (1u << TICKET_BITS)
#define LOG_FRACTION_BITS 24 /* the number of fractional bits in a fixed-point logarithm */
static_assert(TICKETS_N >= SLOTS_N && TICKET_BITS <= 16, "each slot can have a ticket of its own");

/* These tables are the same for every service, and are computed on first use. */
static uint16_t tickets[SLOTS_BACKENDS_MAX][SLOTS_N];
static uint32_t minus_log2[TICKETS_N]; /* the value of -log2((ticket + 1/2) / TICKETS_N) for each ticket */
static bool tables_are_ready;

/* The working state while tickets are assigned to one backend position after another. */
struct ticket_builder
{
    uint16_t winner[SLOTS_N];        /* for each slot, the position with the highest ticket so far */
    uint16_t best_ticket[SLOTS_N];   /* for each slot, the highest ticket so far */
    uint16_t order[SLOTS_N];         /* all slots, in the order in which they get the next tickets */
    uint16_t unsorted[SLOTS_N];      /* a copy of `order` during a sort */
    uint16_t bucket_ends[TICKETS_N]; /* for each sort key, the end of its range in `order` */
};

/* Sorts builder->order by keys[slot], using a counting sort. Slots with equal keys keep their order. */
static void sort_slots_by_key(struct ticket_builder *builder, const uint16_t keys[SLOTS_N])
{
    uint16_t sum = 0;

    memcpy(builder->unsorted, builder->order, sizeof builder->unsorted);
    memset(builder->bucket_ends, 0, sizeof builder->bucket_ends);
    FOR_FIRST(key, keys, SLOTS_N) {
        builder->bucket_ends[*key]++;
    }
    FOR_FIRST(end, builder->bucket_ends, TICKETS_N) {
        sum = (uint16_t)(sum + *end);
        *end = sum;
    }
    for (int i = SLOTS_N - 1; i >= 0; i--) {
        uint16_t slot = builder->unsorted[i];
        uint16_t *end = &builder->bucket_ends[keys[slot]];

        (*end)--;
        builder->order[*end] = slot;
    }
}

static unsigned reverse_ticket_bits(unsigned x)
{
    unsigned reversed = 0;
    for (int i = 0; i < TICKET_BITS; i++) {
        reversed = reversed << 1 | (x >> i & 1);
    }
    return reversed;
}

/*
 * Returns the i-th ticket of a backend position. The tickets form a van der Corput sequence, in which any
 * run of consecutive values has about as many high as low ones. Each position scrambles the sequence
 * differently, with a hash in which a bit of `i` affects only higher bits (Laine and Karras, Stratified
 * Sampling for Stochastic Transparency, 2011).
 */
static uint16_t generate_ticket(uint32_t i, uint32_t place)
{
    i += place * 0x9e3779b9u;
    i ^= i * 0x6c50b47cu;
    i ^= i * 0xb82f1e52u;
    i ^= i * 0xc7afe638u;
    i ^= i * 0x8d22f6e6u;
    return (uint16_t)reverse_ticket_bits(i % TICKETS_N);
}

/*
 * Gives a backend position its ticket for every slot. The slots are first sorted by the position that
 * currently wins them, and then by the winning ticket. Handing out the tickets in that order makes the new
 * position take the same share of slots from each earlier position.
 */
static void assign_tickets(struct ticket_builder *builder, unsigned place)
{
    sort_slots_by_key(builder, builder->best_ticket);
    sort_slots_by_key(builder, builder->winner);
    for (unsigned i = 0; i < SLOTS_N; i++) {
        unsigned slot = builder->order[i];
        uint16_t ticket = generate_ticket(i, place);

        tickets[place][slot] = ticket;
        if (place == 0 || ticket > builder->best_ticket[slot]) {
            builder->winner[slot] = (uint16_t)place;
            builder->best_ticket[slot] = ticket;
        }
    }
}

/* Returns log2(x) with LOG_FRACTION_BITS fractional bits. `x` is between 1 and 2, with 31 fractional bits.
 * The result is computed bit by bit, because squaring a number doubles its logarithm. */
static uint32_t compute_log2(uint64_t x)
{
    uint32_t result = 0;
    for (int i = 0; i < LOG_FRACTION_BITS; i++) {
        x = x * x >> 31;
        result <<= 1;
        if (x >> 32) {
            x >>= 1;
            result |= 1;
        }
    }
    return result;
}

static void build_ticket_tables(void)
{
    struct ticket_builder builder = {.winner = {0}};

    tables_are_ready = true;
    for (unsigned i = 0; i < SLOTS_N; i++) {
        builder.order[i] = (uint16_t)i;
    }
    for (unsigned ticket = 0; ticket < TICKETS_N; ticket++) {
        /* The fraction (ticket + 1/2) / TICKETS_N equals numerator / 2^(TICKET_BITS + 1). */
        uint32_t numerator = 2 * ticket + 1;
        unsigned leading_zeros = (unsigned)__builtin_clz(numerator);
        uint32_t whole_part = leading_zeros + TICKET_BITS + 1 - 31;

        minus_log2[ticket] =
            (whole_part << LOG_FRACTION_BITS) - compute_log2((uint64_t)numerator << leading_zeros);
    }
    for (unsigned place = 0; place < SLOTS_BACKENDS_MAX; place++) {
        assign_tickets(&builder, place);
    }
}

/* Returns the index of the backend that wins a slot. A backend's score is -log2(u) / weight, where u is
 * its ticket as a fraction of 1. The lowest score wins, which makes each backend's share proportional to
 * its weight. */
static unsigned choose_backend(const struct slots_backend *backends, unsigned n, unsigned slot)
{
    unsigned best = 0;
    uint64_t best_log2 = minus_log2[tickets[backends[0].place][slot]];
    for (unsigned i = 1; i < n; i++) {
        uint64_t log2 = minus_log2[tickets[backends[i].place][slot]];
        /* The two scores are cross-multiplied, to avoid a division. */
        uint64_t score = log2 * backends[best].weight;
        uint64_t best_score = best_log2 * backends[i].weight;
        if (score < best_score || (score == best_score && backends[i].place < backends[best].place)) {
            best = i;
            best_log2 = log2;
        }
    }
    return best;
}

/* Asserts that the pool of backends is valid, and builds the ticket tables on first use. */
static void validate_backends_and_build_tickets(const struct slots_backend *backends, unsigned n)
{
    assert(n > 0 && n <= SLOTS_BACKENDS_MAX);
    FOR_FIRST(backend, backends, n) {
        assert(backend->place < SLOTS_BACKENDS_MAX);
    }
    if (!tables_are_ready) {
        build_ticket_tables();
    }
}

void slots_assign_all(const struct slots_backend *backends, unsigned n, uint8_t ret[SLOTS_N])
{
    validate_backends_and_build_tickets(backends, n);
    for (unsigned slot = 0; slot < SLOTS_N; slot++) {
        ret[slot] = (uint8_t)choose_backend(backends, n, slot);
    }
}

unsigned slots_find_backend(const struct slots_backend *backends, unsigned n, unsigned slot)
{
    validate_backends_and_build_tickets(backends, n);
    return choose_backend(backends, n, slot);
}

static uint64_t load_little_endian_64(const uint8_t *bytes)
{
    uint64_t value = 0;
    for (int i = 7; i >= 0; i--) {
        value = value << 8 | bytes[i];
    }
    return value;
}

uint64_t slots_compute_backend_id(const struct endpoint *at, uint64_t seed)
{
    uint64_t hash = slot_mix_bits(seed + load_little_endian_64(at->addr.bytes));
    hash = slot_mix_bits(hash + load_little_endian_64(at->addr.bytes + 8));
    return slot_mix_bits(hash + at->port);
}

unsigned slots_hash_client(const struct addr *client, uint16_t port, uint64_t seed)
{
    return slot_hash(load_little_endian_64(client->bytes), load_little_endian_64(client->bytes + 8), port,
                     seed);
}
