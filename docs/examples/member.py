"""One member of a cluster: member.py NAME NAME=PEER_URL... It creates the directory NAME, and runs until Ctrl-C."""
import sys

import strata

name = sys.argv[1]
peers = dict(peer.split("=") for peer in sys.argv[2:])  # {"a": "http://10.0.0.1:2380", "b": ..., "c": ...}

with strata.member(name, name=name, peers=peers) as db:
    db.wait_ready(timeout=60)
    db.put(b"started/" + name.encode(), b"yes")  # durable on a majority
    for now in db.leadership_changes():
        print("leading" if now.is_self else "not leading", flush=True)
