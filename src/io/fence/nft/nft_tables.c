/* Finds and deletes the tables of earlier runs; see nft_tables.h. */

#include "io/fence/nft/nft_tables.h"

#include <errno.h>

#include "io/fence/ebpf/programs.h"

/* A daemon process has at most four tables, and the next process deletes them. A listing ignores tables
 * beyond this limit. */
#define TABLES_MAX 64
#define LISTING_TRIES_MAX 8 /* A transaction of another program interrupts a listing. */

struct earlier_table
{
    struct nft_table table;
    uint32_t run;
};

struct earlier_tables
{
    uint32_t own_run;
    size_t n;
    bool is_truncated;
    struct earlier_table items[TABLES_MAX];
};

static void collect_table(void *ud, const struct nft_table *table)
{
    struct earlier_tables *tables = ud;
    uint32_t run;
    enum nft_copy copy;

    if (!nft_parse_fence_table_name(table, &run, &copy) || run == tables->own_run) {
        return;
    }
    if (tables->n == TABLES_MAX) {
        tables->is_truncated = true;
        return;
    }
    tables->items[tables->n] = (struct earlier_table){.table = *table, .run = run};
    tables->n++;
}

static int list_previous_daemon_tables(struct nl_sock *sock, uint32_t own_run, struct earlier_tables *tables)
{
    for (int i = 0; i < LISTING_TRIES_MAX; i++) {
        *tables = (struct earlier_tables){.own_run = own_run};
        int err = nft_list_tables(sock, collect_table, tables);
        if (err != NLSOCK_INTERRUPTED) {
            return err;
        }
    }
    return -EAGAIN;
}

/* Returns 0 if the table has been filled, -ENOENT if not, or another negative errno. */
static int find_ready_element(struct nl_sock *sock, const struct nft_table *table)
{
    return nft_find_element(sock, table, nft_get_set_name(NFT_SET_READY), 0);
}

bool nft_tables_has_previous_daemon_fence(struct nl_sock *sock, uint32_t own_run)
{
    struct earlier_tables tables;

    if (list_previous_daemon_tables(sock, own_run, &tables) < 0) {
        return false;
    }
    FOR_FIRST(item, tables.items, tables.n) {
        struct nft_table arp_table = item->table;
        arp_table.family = NFPROTO_ARP;
        if (item->table.family == NFPROTO_INET && find_ready_element(sock, &item->table) == 0 &&
            find_ready_element(sock, &arp_table) == 0) {
            return true;
        }
    }
    return false;
}

int nft_tables_delete(struct nl_sock *sock, const struct nft_table *table)
{
    struct nft_batch *batch = nft_begin_transaction(table);

    if (batch == NULL) {
        return -ENOMEM;
    }
    nft_delete_table(batch);
    int err = nft_commit_transaction(batch, sock);
    return err == -ENOENT ? 0 : err;
}

int nft_tables_delete_from_previous_daemons(struct nl_sock *sock, uint32_t own_run)
{
    struct earlier_tables tables;

    do {
        int err = list_previous_daemon_tables(sock, own_run, &tables);
        if (err < 0) {
            return err;
        }
        FOR_FIRST(item, tables.items, tables.n) {
            err = nft_tables_delete(sock, &item->table);
            if (err < 0) {
                return err;
            }
        }
    } while (tables.is_truncated);
    return 0;
}

int nft_tables_delete_unfilled(struct nl_sock *sock)
{
    struct earlier_tables tables;
    int err = list_previous_daemon_tables(sock, NFT_NO_RUN, &tables);

    if (err < 0) {
        return err;
    }
    FOR_FIRST(item, tables.items, tables.n) {
        if (find_ready_element(sock, &item->table) != -ENOENT) {
            continue;
        }
        err = nft_tables_delete(sock, &item->table);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

int nft_tables_delete_all(int inherited_fd)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;
    int err = nft_open_socket(inherited_fd, &sock);

    if (err == 0) {
        err = nft_tables_delete_from_previous_daemons(sock, NFT_NO_RUN);
    }
    /* These are the errors of a kernel without netfilter's netlink interface, or without nftables. */
    if (err == -EPROTONOSUPPORT || err == -EINVAL || err == -EOPNOTSUPP) {
        return 0;
    }
    return fence_set_error_if_failed(err, "cannot delete the tables of the nftables packet fence");
}
