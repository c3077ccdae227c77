"""Two instances of one store on PostgreSQL: postgres.py postgres://USER@HOST/DATABASE"""
import sys

import strata

url = sys.argv[1]
with strata.open("first", replication=url) as first, strata.open("second", replication=url) as second:
    first.put(b"color", b"blue")  # committed in PostgreSQL
    print(second.get(b"color"))  # reads are linearizable
