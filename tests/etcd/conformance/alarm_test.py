"""Alarms that are none, against etcd 3.5: the same answers by gRPC and by the gateway, and over a restart.

    alarm_test.py STRATAD RPC_CALLS
"""
import json
import os
import pathlib
import re
import sys
import unittest
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import compare
import script
from server import ETCD_3_5, Server

# Neither of a kind, nor of a member; then of a member alone.
REQUESTS = [{"action": "ACTIVATE"}, {"action": "ACTIVATE", "memberID": "5"}, {}, {"action": "DEACTIVATE"},
            {"action": "ACTIVATE", "memberID": "5", "alarm": "NOSPACE"}, {"action": "DEACTIVATE", "memberID": "5"}, {},
            {"action": "DEACTIVATE", "memberID": "5", "alarm": "NOSPACE"}, {}]


def by_gateway(server: Server) -> list[list[dict]]:
    answers = []
    for body in REQUESTS:
        request = urllib.request.Request(f"http://{server.endpoint}/v3/maintenance/alarm", json.dumps(body).encode())
        with urllib.request.urlopen(request, timeout=20) as response:
            answers.append(json.load(response).get("alarms", []))
    return answers


def by_grpc(server: Server, rpc_calls: str) -> list[str]:
    lines = ["Maintenance/Alarm " + " ".join(f"{name}: {value}" for name, value in body.items()) for body in REQUESTS]
    answers = compare.RawCalls(rpc_calls).transcripts(script.parse_rpc("alarm", "\n".join(lines)), server)
    return [re.sub(r"header \{.*?\}\n", "", answer, flags=re.DOTALL) for answer in answers]


class AlarmTest(unittest.TestCase):
    def test_alarms_that_are_none(self) -> None:
        stratad, rpc_calls = ARGUMENTS
        said = []
        for binary in (ETCD_3_5, stratad):
            with Server(binary, level="3.5") as server:
                before = [by_gateway(server), by_grpc(server, rpc_calls)]
                server.must("put", "k", "v")
                server.kill()
                server.start()
                said.append([*before, server.must("alarm", "list"), server.must("get", "k")])
        self.assertEqual(said[1], said[0])


if __name__ == "__main__":
    ARGUMENTS = sys.argv[1:3]
    unittest.main(argv=sys.argv[:1])
