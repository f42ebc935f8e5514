#!/usr/bin/python3
"""An application that writes one row at a time, each over a new connection: writer.py HOST FIRST_ROW

It prints a line for each attempt, which says whether the row was written, whether it reached a read-only server, or neither.
"""

import itertools
import sys
import time

import psycopg2

PAUSE_S = 0.05


def write_row(host: str, row: int) -> str:
    """Returns the outcome of one attempt."""
    connection = psycopg2.connect(host=host, user="postgres", sslmode="disable", connect_timeout=2, tcp_user_timeout=2000)
    try:
        connection.autocommit = True
        cursor = connection.cursor()
        cursor.execute("select current_setting('vipd.node'), pg_is_in_recovery()")
        node, is_read_only = cursor.fetchone()
        if is_read_only:
            return f"read-only server {node}"
        cursor.execute("insert into ledger values (%s)", (row,))
        return f"row {row}, 8 bytes from {node}"
    finally:
        connection.close()


def main() -> None:
    for row in itertools.count(int(sys.argv[2])):
        try:
            outcome = write_row(sys.argv[1], row)
        except psycopg2.Error as error:
            outcome = "error: " + " ".join(str(error).split())
        print(f"[{time.time():.3f}] {outcome}", flush=True)
        time.sleep(PAUSE_S)


main()
