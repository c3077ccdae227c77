"""Makes random mistakes under a real API server, real controllers and Helm, and undoes them as the manual advises.

mistakes_test.py STRATAD STRATACTL [--first=SEED] [--seeds=COUNT]

Each seed is a round of one to three mistakes and their undo, and all rounds share a cluster. A seed determines the
commands, but not the controllers' timing. To run other seeds:

    bazel run //tests/releases/kubernetes:mistakes_test -- --first=1000 --seeds=50

The status 0 must mean that all objects are as they were, and work. With the status 7, the plan must list each object
that differs, and its commands must lead to the status 0, unless the API server refuses to go back.
"""
import argparse
import base64
import collections
import contextlib
import json
import os
import pathlib
import sys
import time
import unittest
from collections.abc import Callable, Iterable

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import charts
import checker
import conda
import containers
import mistakes
import stand_ins
import webhooks
from administrator import Administrator
from charts import RELEASES
from checker import Snapshot
from containers import wait_until
from control_plane import Json
from objects import database_volume, manifest, owned_by, path, plural
from watchers import Watchers

PARSER = argparse.ArgumentParser()
PARSER.add_argument("programs", nargs=2, type=lambda name: pathlib.Path(name).absolute())
PARSER.add_argument("--first", type=int)
PARSER.add_argument("--seeds", type=int, default=1)
OPTIONS = PARSER.parse_args()
# Together, these draw each kind of mistake, each way to undo, and each way for a round to end.
USUAL_SEEDS = [1326, 403, 196, 2, 172, 1, 56, 5049, 6, 3634, 8015, 17988, 297, 64, 10]
SEEDS = USUAL_SEEDS if OPTIONS.first is None else range(OPTIONS.first, OPTIONS.first + OPTIONS.seeds)
DONE, FOLLOWED, REFUSED = "0", "0 by the plan's commands", "7 as the API server refuses"  # how a round ends
UNDOS_MAX = 4  # in a round
HELM_FLAGS = "--history-max=3", "--disable-openapi-validation"


def log(text: str) -> None:
    print(f"{time.strftime('%T')} {text.rstrip()}", flush=True)


@conda.needed
class Mistakes(Administrator):
    good: Snapshot  # before the round's mistakes
    wrong: Snapshot  # after them

    @classmethod
    def setUpClass(cls) -> None:
        cls.start(SCRATCH, *OPTIONS.programs, server_flags=["--etcd-compaction-interval=0"],
                  manager_flags=["--kube-api-qps=500", "--kube-api-burst=500", "--pvclaimbinder-sync-period=1s"])
        cls.addClassCleanup(stand_ins.Kubelet(cls.api).close)
        cls.addClassCleanup(webhooks.Server(cls.api).shutdown)

    def install(self) -> None:
        self.api.call("POST", path("persistentvolumes"), database_volume("data", "Retain"))
        for name, release in RELEASES.items():
            objects = [each for each in release.chart("first") if each != webhooks.of_pods()]
            self.helm(name, release.home, objects, "--install", "--create-namespace", *HELM_FLAGS)
            if name == "platform":
                self.settle()
                self.restart_controllers()  # or the collector takes 30 s to learn of the kinds
        self.api.call("POST", path("namespaces"), manifest("Namespace", "", "fleet"))
        for each in charts.fleet():
            self.api.call("POST", path(plural(each["kind"]), "fleet"), each)
        settings = json.loads(self.kubectl("apply -o json -f -", input=json.dumps(
            manifest("ConfigMap", "fleet", "settings", data={"note": "first", "more": "right"}))))
        self.api.call("POST", path("secrets", "fleet"),
                      manifest("Secret", "fleet", "owned", owned_by(settings), stringData={"key": "generated"}))
        stand_ins.autoscale(self.api, 2)
        self.settle(checker.outages)
        self.helm("guard", "guard", charts.guard("first"), *HELM_FLAGS)

    def settle(self, faults: Callable[[Snapshot], Iterable[str]] = lambda _: ()) -> Snapshot:
        """Waits until the controllers are idle and there are no `faults`, and both outlast the collector's queue.

        The operator acts only here, and only when the controllers are idle, so that it races with nothing.
        """
        states: list[Snapshot] = []
        remaining: list[str] = []

        def is_settled() -> bool:
            states[:] = [now := Snapshot(self.api)]
            parts = stand_ins.missing_parts(now)
            remaining[:] = [*checker.pending_work(now), *([] if parts else faults(now))]
            if remaining:
                return False
            self.await_collector()
            if Snapshot(self.api).versions() != now.versions():
                return False
            stand_ins.create_parts(self.api, parts)
            return not parts

        try:
            wait_until("the cluster has settled", is_settled)
        except AssertionError as error:
            raise AssertionError("\n  ".join([f"{error}:", *remaining])) from None
        return states[0]

    def attempt(self, line: str, text: str = "y\n") -> bool:
        """Runs a command that may fail. The state of the cluster is judged afterwards."""
        done = self.shell(line, text)
        log(f"$ {line}" + (f"\nstatus {done.returncode}: {done.stderr[-1000:]}" if done.returncode else ""))
        return done.returncode == 0

    def make_mistakes(self, drawn: mistakes.Round) -> None:
        stand_ins.autoscale(self.api, drawn.replicas)
        for index, mistake in enumerate(drawn.mistakes):
            for name, objects in mistake.charts.items():
                self.write_chart(name, objects)
            # An earlier mistake may have removed what a later one needs.
            self.assertTrue(self.attempt(mistake.command) or index > 0, "the first mistake has failed")
            self.wrong = self.settle()
        if drawn.compacts:
            self.compact()

    def follow(self, commands: Iterable[str]) -> None:
        """A deletion may wait for a later command, so `settle` waits for it instead of kubectl."""
        for command in dict.fromkeys(commands):
            self.attempt(command.replace("kubectl delete ", "kubectl delete --wait=false "))
        self.settle()

    def undo_through_the_api(self, arguments: str) -> None:
        done = self.shell(f"stratactl undo {arguments} --manifest")
        log(f"$ stratactl undo {arguments} --manifest\n{done.stderr}")
        self.assertIn(done.returncode, (0, 7))
        self.assertEqual(checker.differences(self.wrong, self.wrong, Snapshot(self.api)), {}, "--manifest has written")
        if done.stdout:
            self.attempt("kubectl replace -f -", done.stdout)
        self.follow(line.strip() for line in done.stderr.splitlines() if line.strip().startswith("kubectl delete "))

    def undo(self, arguments: str) -> tuple[int, Json]:
        """Follows the plan's advice on the controller manager. Returns the exit status and the plan."""
        dry_run = self.shell(f"stratactl undo {arguments} --dry-run")
        advice = dry_run.stdout + dry_run.stderr
        if "restart kube-controller-manager" in advice:
            self.restart_controllers()
        with self.api.controllers_stopped() if "stop kube-controller-manager" in advice else contextlib.nullcontext():
            done = self.shell(f"stratactl undo {arguments} --yes -w json")
        log(f"$ stratactl undo {arguments}\n{dry_run.stdout}status {done.returncode} {done.stderr}")
        self.assertIn(done.returncode, (0, 7))
        return done.returncode, json.loads(done.stdout)

    def differences(self, now: Snapshot, excused: Iterable[str] = ()) -> list[str]:
        found = checker.differences(self.good, self.wrong, now)
        return [f"{name} {found[name]}" for name in sorted(found.keys() - set(excused))]

    def undo_until_done(self, arguments: str) -> str:
        """Returns how it ended."""
        grown = checker.grown(self.good, self.wrong)
        for count in range(UNDOS_MAX):
            status, plan = self.undo(arguments)
            if status == 0:
                self.assertEqual(grown, {}, "the status is 0, though these objects may not shrink")
                self.settle(lambda now: [*self.differences(now), *checker.outages(now)])
                return FOLLOWED if count else DONE
            left = [change for change in plan["changes"] if change["action"] == "leave"]
            self.assertTrue(all(change["why"] for change in left), left)
            listed = {base64.b64decode(change["key"]).decode() for change in left + plan["not_written"]}
            self.settle(lambda now: [f"not listed: {text}" for text in self.differences(now, listed)])
            self.follow(change["command"] for change in left if change["command"])
            if grown and listed == set(grown):
                now = self.settle(lambda now: [*self.differences(now, grown), *checker.outages(now)])
                self.assertEqual(checker.grown(self.good, now), grown)
                return REFUSED
        self.fail(f"the plan's commands do not lead to the status 0: {self.differences(Snapshot(self.api))}")

    def check_token(self) -> None:
        token = base64.b64decode(self.good.get("secrets", "shop", "robot")["data"]["token"]).decode()
        wait_until("the token authenticates", lambda: self.api.call(
            "POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}}
        )["status"].get("authenticated"))

    def play(self, seed: int) -> str:
        self.good = self.settle(checker.outages)
        drawn = mistakes.draw_round(seed, self.revision())
        releases = {name: release for name, release in RELEASES.items() if drawn.spaces & {name, release.home}}
        histories = {name: self.helm_history(name, release.home) for name, release in releases.items()}
        self.make_mistakes(drawn)
        with contextlib.closing(Watchers(self.api, self.revision())) as watchers:
            if drawn.through_the_api:
                self.undo_through_the_api(drawn.undo)
            outcome = self.undo_until_done(drawn.undo)
            self.assertEqual(watchers.faults(), [])
        status, plan = self.undo(drawn.undo)
        self.assertEqual((status, plan["written"]), (7 if outcome == REFUSED else 0, 0), "the repeated undo")
        self.check_token()
        if "databases" not in self.wrong.served:
            self.restart_controllers()  # for the next round, as in `install`
        for name, release in releases.items():
            self.assertEqual(self.helm_history(name, release.home), histories[name])
            # An object that could not go back keeps the managers of its mistakes.
            self.helm(name, release.home, release.chart(f"after-{seed}"), *HELM_FLAGS,
                      *["--force-conflicts"] * (outcome == REFUSED))
        return outcome + ", after --manifest" * drawn.through_the_api

    def test_each_mistake_is_undone_or_listed(self) -> None:
        self.install()
        outcomes = collections.Counter[str]()
        for seed in SEEDS:
            log(f"==== seed {seed}")
            try:
                outcomes[self.play(seed)] += 1
            except AssertionError as error:
                error.add_note(f"The seed was {seed}, and the log above has its mistakes and plans. To repeat it, pass "
                               f"--first={seed}")
                raise
        log(f"The rounds ended with these statuses: {dict(outcomes)}")
        if len(SEEDS) >= len(USUAL_SEEDS):
            # An undo that lists everything, and leaves the work to kubectl, must not pass.
            self.assertGreaterEqual(outcomes[DONE], len(SEEDS) / 5)
            self.assertGreaterEqual(outcomes[DONE] + outcomes[f"{DONE}, after --manifest"], len(SEEDS) / 2)
        if SEEDS is USUAL_SEEDS:
            self.assertEqual({outcome.partition(",")[0] for outcome in outcomes}, {DONE, FOLLOWED, REFUSED})

    def test_the_usual_seeds_draw_each_mistake(self) -> None:
        self.assertEqual({kind for seed in USUAL_SEEDS for kind in mistakes.draw_round(seed, 1).kinds},
                         set(mistakes.MISTAKES))


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
