"""Random raw calls to etcd and to another server: random_test.py SUBJECT RPC_CALLS [users]

Both are stopped once. Later Strata is killed, but etcd is only stopped: after a kill,
etcd 3.4.23 can be some revisions ahead of its last answer. With `users` the calls are made
by users whose roles change meanwhile, and both are stopped twice: who is logged in after
a kill depends on its moment.
RANDOM_CALLS_SEED sets the seed ("fresh" for a new one, which is printed) and
RANDOM_CALLS how many calls. The seed is fixed unless told otherwise, because some
seeds make etcd 3.4.23 panic (3622331282 does, in applying a transaction).
"""
import os
import pathlib
import random
import sys

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import compare
import server
from random_calls import Generator
from random_users import UserGenerator
from script import RawCall, Restart

SHOWN = 5


def main():
    subject, rpc_calls = map(os.path.abspath, sys.argv[1:3])
    seed = os.environ.get("RANDOM_CALLS_SEED", "1")
    seed = random.SystemRandom().randrange(1 << 32) if seed == "fresh" else int(seed)
    users = sys.argv[3:] == ["users"]
    count = int(os.environ.get("RANDOM_CALLS") or (2000 if users else 6000))  # a login takes etcd long
    print(f"RANDOM_CALLS_SEED={seed} RANDOM_CALLS={count}", flush=True)
    generator = UserGenerator(seed) if users else Generator(seed)
    requests = [*generator.first, *(generator.call() for _ in range(count))]
    calls = [RawCall(f"call {number}", request, request) for number, request in enumerate(requests)]
    calls.insert(count // 3, Restart("first", "%restart"))
    calls.insert(2 * count // 3, Restart("second", "%restart" if users else "%kill-ours"))
    client = compare.RawCalls(rpc_calls)
    mismatches, transcripts = compare.compare(calls, server.ETCD, client, subject, client)
    for mismatch in mismatches[:SHOWN]:
        print(mismatch, end="\n\n")
    refused = sum(transcript.startswith("error") for transcript in transcripts)
    print(f"{len(calls) - len(mismatches)} passed, {len(mismatches)} failed; etcd refused {refused}")
    return 1 if mismatches else 0


if __name__ == "__main__":
    sys.exit(main())
