"""The mistakes of mistakes_test.py. Each is drawn from the seed alone, whatever state the cluster is in."""
import json
import random
import shlex
from collections.abc import Callable
from typing import NamedTuple

import charts
from charts import RELEASES
from control_plane import Json
from objects import manifest


class Mistake(NamedTuple):
    command: str  # for the shell
    spaces: frozenset[str]  # an undo of these namespaces takes it back
    # The manual's other ways to take it back, if it is the only mistake. TO stands for the revision before it.
    undos: tuple[str, ...] = ()
    charts: dict[str, list[Json]] = {}  # the command reads these from charts/NAME


class Draw(NamedTuple):
    dice: random.Random
    word: str  # no earlier mistake has used it
    number: int  # it is greater than those of earlier mistakes


class Target(NamedTuple):
    name: str  # KIND/NAME
    space: str
    spaces: frozenset[str]

    def __str__(self) -> str:
        return self.name + (f" -n {self.space}" if self.space else "")

    def undo(self, point: str) -> str:
        return (f"--namespace {self.space}" if self.space else "--kubernetes") + f" {self.name} {point}"


def target(space: str, name: str) -> Target:
    return Target(name, space, frozenset({space}))


def objects_of(release: str) -> list[Target]:
    return [Target(f"{each['kind'].lower()}/{each['metadata']['name']}", each["metadata"]["namespace"] or "",
                   RELEASES[release].spaces)
            for each in RELEASES[release].chart("") if each["kind"] not in ("Namespace", "Job")]


GENERATED = [target("data", "secret/db"), target("fleet", "secret/owned")]
OBJECTS = [*objects_of("shop"), *objects_of("data"), *GENERATED, target("data", "statefulset/db"),
           target("data", "persistentvolumeclaim/data-db-0"), target("fleet", "configmap/settings")]
ONLY_DELETED = "--kubernetes --only-deleted --to TO"


def piped(each: Json, command: str) -> str:
    return f"echo {shlex.quote(json.dumps(each))} | kubectl {command} -f -"


def patch(each: Target, change: Json) -> Mistake:
    return Mistake(f"kubectl patch {each} --type=merge -p {shlex.quote(json.dumps(change))}", each.spaces,
                   (each.undo("--to TO"),))


def bad_upgrade(draw: Draw) -> Mistake:
    name = draw.dice.choice(["shop", "shop", "shop", *RELEASES])
    return Mistake(f"helm upgrade {name} ./charts/{draw.word} -n {RELEASES[name].home} --force-conflicts "
                   "--history-max=3", RELEASES[name].spaces,
                   charts={draw.word: charts.bad_chart(name, draw.word, draw.dice)})


def uninstall(draw: Draw) -> Mistake:
    name = draw.dice.choice(["shop", "data", "platform"])
    return Mistake(f"helm uninstall {name} -n {RELEASES[name].home}", RELEASES[name].spaces,
                   ("--namespace data --before-deletion",) * (name == "data"))


def uninstall_webhook(_: Draw) -> Mistake:
    return Mistake("helm uninstall guard -n guard", RELEASES["guard"].spaces)


def delete_namespace(draw: Draw) -> Mistake:
    space = draw.dice.choice(["shop", "data", "fleet"])
    return Mistake(f"kubectl delete namespace {space} --wait=false", frozenset({space}),
                   (f"--namespace {space} --before-deletion",))


def delete_definition(draw: Draw) -> Mistake:
    each = Target(f"crd/{draw.dice.choice(['widgets', 'databases', 'disks'])}.example.com", "",
                  RELEASES["platform"].spaces)
    return Mistake(f"kubectl delete {each} --wait=false", each.spaces, (each.undo("--before-deletion"),))


def delete_owner(draw: Draw) -> Mistake:
    each = draw.dice.choice([target("data", "database/db"), target("data", "database/db"),
                             target("fleet", "configmap/settings"), target("shop", "deployment/web")])
    cascade = draw.dice.choice(["background", "background", "foreground"])
    return Mistake(f"kubectl delete {each} --cascade={cascade} --wait=false", each.spaces,
                   (each.undo("--before-deletion"), ONLY_DELETED))


def delete_secrets(draw: Draw) -> Mistake:
    space = draw.dice.choice(["shop", "data", "fleet"])
    return Mistake(f"kubectl delete secrets --all -n {space} --wait=false", frozenset({space}),
                   (f"--namespace {space} secrets --to TO",))


def delete_objects(draw: Draw) -> Mistake:
    chosen = draw.dice.sample(OBJECTS, draw.dice.randint(1, 4))
    return Mistake("; ".join(f"kubectl delete {each} --wait=false --ignore-not-found" for each in chosen),
                   frozenset().union(*(each.spaces for each in chosen)),
                   (chosen[0].undo("--before-deletion"),) * (len(chosen) == 1))


def edit(draw: Draw) -> Mistake:
    note, labelled = {"note": draw.word}, draw.dice.choice(OBJECTS)
    return draw.dice.choice([
        patch(target("shop", "configmap/web"), {"data": note | {"more": "wrong"}}),
        patch(draw.dice.choice([target("shop", "secret/web"), *GENERATED]), {"stringData": note}),
        patch(target("shop", "widget/banner"), {"spec": note}),
        patch(labelled, {"metadata": {"labels": note}}),
        Mistake(f"kubectl set image -n shop deployment/web deployment/scaled '*={draw.word}'", frozenset({"shop"}),
                ("--namespace shop deployments --to TO",)),
        Mistake(f"kubectl scale -n shop deployment/web --replicas={draw.dice.choice([0, 3])}", frozenset({"shop"}),
                ("--namespace shop deployment/web --to TO",))])


def edit_guarded(draw: Draw) -> Mistake:
    """A transition rule or a webhook checks the edit. If the size grows, no undo may take that back."""
    each = draw.dice.choice([target("data", "database/db"), target("data", "disk/backups")])
    return patch(each, {"spec": draw.dice.choice([{"note": draw.word}, {"size": draw.number}])})


def apply_on_client(draw: Draw) -> Mistake:
    space, name = draw.dice.choice([("shop", "web"), ("fleet", "settings"), ("fleet", "new")])
    return Mistake(piped(manifest("ConfigMap", space, name, data={"note": draw.word}), "apply"), frozenset({space}),
                   (f"--namespace {space} configmaps --to TO",))


def create_again(draw: Draw) -> Mistake:
    each = draw.dice.choice([manifest("Secret", "shop", "web", stringData={"note": draw.word, "extra": "wrong"}),
                             charts.binding("shop", "robot", "writer")])
    old = target("shop", f"{each['kind'].lower()}/{each['metadata']['name']}")
    return Mistake(f"kubectl delete {old} && {piped(each, 'create')}", old.spaces, (old.undo("--to TO"),))


def burst(draw: Draw) -> Mistake:
    kind = draw.dice.choice(["configmaps", "deployments"])
    command = draw.dice.choice([f"delete {kind} --wait=false", f"annotate {kind} note={draw.word} --overwrite"])
    return Mistake(f"kubectl {command} -n fleet -l fleet", frozenset({"fleet"}),
                   (ONLY_DELETED,) * command.startswith("delete"))


MISTAKES = [bad_upgrade, uninstall, uninstall_webhook, delete_namespace, delete_definition, delete_owner,
            delete_secrets, delete_objects, edit, edit_guarded, apply_on_client, create_again, burst]


class Round(NamedTuple):
    replicas: int  # the autoscaler sets these first, and they must stay
    kinds: list[Callable[[Draw], Mistake]]
    mistakes: list[Mistake]
    compacts: bool
    spaces: frozenset[str]  # of all mistakes
    undo: str  # its arguments
    through_the_api: bool  # whether the undo begins with --manifest


def draw_round(seed: int, before: int) -> Round:
    """Draws one to three mistakes that follow the revision `before`. Consecutive seeds begin with each in turn."""
    dice = random.Random(seed)
    replicas = dice.randint(1, 3)
    kinds = [MISTAKES[seed % len(MISTAKES)],
             *dice.choices([*MISTAKES, bad_upgrade, bad_upgrade, edit], k=dice.choice([0, 0, 1, 2]))]
    made = [kind(Draw(dice, f"bad-{seed}-{index}", before + index)) for index, kind in enumerate(kinds)]
    compacts = dice.random() < 0.4
    spaces = frozenset().union(*(mistake.spaces for mistake in made))
    by_namespace = " ".join(f"--namespace {space}" for space in sorted(spaces)) + " --to TO"
    undo = dice.choice([by_namespace] * 3 + ["--kubernetes --to TO"] + list(made[0].undos) * 4 * (len(made) == 1))
    return Round(replicas, kinds, made, compacts, spaces, undo.replace("TO", str(before)), dice.random() < 0.5)
