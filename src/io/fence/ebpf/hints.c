/* Keeps the hints of each address, and combines those that share a byte of the array. See hints.h. */

#include "io/fence/ebpf/hints.h"

#include <errno.h>
#include <string.h>

#include "io/fence/ebpf/programs.h"

constexpr size_t N_CHAINS = 4096;

/* An address that has a hint. All addresses with the same index are in the same chain. */
struct hinted
{
    struct hinted *next;
    struct fence_key key;
    uint32_t index;
    uint32_t n_entries[FENCE_HINTS_N];
};

struct hints
{
    uint64_t *array;
    struct hinted *chains[N_CHAINS];
};

struct hints *hints_new(uint64_t array[static FENCE_HINT_WORDS])
{
    struct hints *hints = HEAP_NEW(struct hints, 1);

    if (hints != nullptr) {
        hints->array = array;
    }
    return hints;
}

void hints_free(struct hints *hints)
{
    if (hints == nullptr) {
        return;
    }
    FOR_ALL(chain, hints->chains) {
        while (*chain != nullptr) {
            struct hinted *first = *chain;
            *chain = first->next;
            free(first);
        }
    }
    free(hints);
}

/* The programs index a link-local address as it is in a packet, without its zone. */
static uint32_t compute_index(const struct fence_key *key)
{
    const struct addr zoned = fence_key_to_addr(key);
    const struct addr plain = addr_without_zone(&zoned);
    union
    {
        __u32 ipv4;
        __u64 ipv6[2];
    } words;

    memcpy(&words, plain.bytes, sizeof words);
    return (uint32_t)(plain.family == 4 ? fence_index_ipv4(words.ipv4) : fence_index_ipv6(words.ipv6));
}

static struct hinted **get_chain(struct hints *hints, uint32_t index)
{
    return &hints->chains[index * N_CHAINS >> FENCE_HINT_INDEX_BITS];
}

/* Returns the pointer to the address in its chain, or the nullptr at the chain's end. */
static struct hinted **find_address(struct hints *hints, const struct fence_key *key)
{
    struct hinted **place = get_chain(hints, compute_index(key));

    while (*place != nullptr && memcmp(&(*place)->key, key, sizeof *key) != 0) {
        place = &(*place)->next;
    }
    return place;
}

static unsigned get_bits(const struct hinted *address)
{
    unsigned bits = 0;

    for (unsigned hint = 0; hint < FENCE_HINTS_N; hint++) {
        bits |= address->n_entries[hint] > 0 ? FENCE_HINT_BIT(hint) : 0;
    }
    return bits;
}

/* Writes the address's byte, and frees the address if it has no hint left. */
static void publish_address(struct hints *hints, struct hinted **place)
{
    struct hinted *address = *place;
    uint64_t *word = &hints->array[FENCE_HINT_WORD(address->index)];
    const unsigned shift = FENCE_HINT_SHIFT(address->index);
    uint64_t bits = 0;

    for (const struct hinted *other = *get_chain(hints, address->index); other; other = other->next) {
        bits |= other->index == address->index ? get_bits(other) : 0;
    }
    const uint64_t unused_bits = ~bits & (FENCE_HINT_BIT(FENCE_HINTS_N) - 1);
    (void)__atomic_or_fetch(word, bits << shift, __ATOMIC_SEQ_CST);
    (void)__atomic_and_fetch(word, ~(unused_bits << shift), __ATOMIC_SEQ_CST);
    if (get_bits(address) == 0) {
        *place = address->next;
        free(address);
    }
}

/* Returns the pointer to the address in its chain, or nullptr if there is no memory for a new one. */
static struct hinted **find_or_add_address(struct hints *hints, const struct fence_key *key)
{
    struct hinted **place = find_address(hints, key);

    if (*place != nullptr) {
        return place;
    }
    *place = HEAP_NEW(struct hinted, 1);
    if (*place == nullptr) {
        return nullptr;
    }
    **place = (struct hinted){.key = *key, .index = compute_index(key)};
    return place;
}

int hints_add(struct hints *hints, const struct fence_key *keys, size_t n, enum fence_hint hint)
{
    FOR_FIRST(key, keys, n) {
        struct hinted **place = find_or_add_address(hints, key);
        if (place == nullptr) {
            return -ENOMEM;
        }
        (*place)->n_entries[hint] = 1;
        publish_address(hints, place);
    }
    return 0;
}

void hints_remove(struct hints *hints, const struct fence_key *keys, size_t n, enum fence_hint hint)
{
    FOR_FIRST(key, keys, n) {
        hints_release(hints, key, hint);
    }
}

int hints_retain(struct hints *hints, const struct fence_key *key, enum fence_hint hint)
{
    struct hinted **place = find_or_add_address(hints, key);

    if (place == nullptr) {
        return -ENOMEM;
    }
    (*place)->n_entries[hint]++;
    publish_address(hints, place);
    return 0;
}

void hints_release(struct hints *hints, const struct fence_key *key, enum fence_hint hint)
{
    struct hinted **place = find_address(hints, key);

    if (*place == nullptr || (*place)->n_entries[hint] == 0) {
        return;
    }
    (*place)->n_entries[hint]--;
    publish_address(hints, place);
}

void hints_add_learnt(const struct hints *hints, const struct fence_key *key)
{
    const uint32_t index = compute_index(key);
    const uint64_t bit = (uint64_t)FENCE_HINT_LEARNT_BIT << FENCE_HINT_SHIFT(index);

    (void)__atomic_or_fetch(&hints->array[FENCE_HINT_WORD(index)], bit, __ATOMIC_SEQ_CST);
}
