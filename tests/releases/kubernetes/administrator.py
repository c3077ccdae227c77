"""What an administrator does in the tests of undo: run stratactl, kubectl and Helm on one cluster."""
import json
import pathlib
import shlex
import subprocess
import unittest
from collections.abc import Sequence
from typing import Any

from containers import wait_until
from control_plane import NAMESPACE, ControlPlane, Json
from objects import path

CONTROLLERS = ("namespace,garbagecollector,serviceaccount,serviceaccount-token,root-ca-cert-publisher,deployment,"
               "replicaset,statefulset,cronjob,job,endpoint,endpointslice,endpointslicemirroring,"
               "persistentvolume-binder,pvc-protection,pv-protection")


class Administrator(unittest.TestCase):
    """The tests of a class share a cluster, whose rules keep Kubernetes' history."""
    maxDiff = None
    api: ControlPlane

    @classmethod
    def start(cls, scratch: pathlib.Path, stratad: pathlib.Path, stratactl: pathlib.Path,
              server_flags: Sequence[str] = (), manager_flags: Sequence[str] = ()) -> None:
        folder = scratch / cls.__name__
        folder.mkdir()
        cls.api = ControlPlane(folder, stratad, CONTROLLERS, server_flags=server_flags, manager_flags=manager_flags)
        cls.addClassCleanup(cls.api.close)
        cls.api.environment |= {"PATH": f"{stratactl.parent}:{cls.api.environment['PATH']}", "TMPDIR": str(folder),
                                "ETCDCTL_COMMAND_TIMEOUT": "60s"}
        cls.api.run("stratactl", "keep", "set", "--kubernetes", "--age=30d", "--with-secrets")

    def shell(self, line: str, text: str = "y\n") -> "subprocess.CompletedProcess[str]":
        """`text` is the input, which by default confirms a plan."""
        return subprocess.run(["bash", "-o", "pipefail", "-c", line], input=text, text=True, capture_output=True,
                              env=self.api.environment, cwd=self.api.folder, check=False)

    def ctl(self, line: str, status: int = 0) -> str:
        done = self.shell(f"stratactl {line}")
        self.assertEqual(done.returncode, status, f"{line}\n{done.stdout}{done.stderr}")
        print(f"$ {line}\n{done.stdout}{done.stderr}")
        return done.stdout

    def kubectl(self, line: str, **options: Any) -> str:
        return self.api.run("kubectl", *shlex.split(line), **options)

    def revision(self) -> int:
        return int(json.loads(self.api.run("stratactl", "get", "none", "-w", "json"))["header"]["revision"])

    def compact(self) -> None:
        self.ctl("put tick 1")
        self.ctl(f"compaction {self.revision()} --physical")

    def items(self, kind: str, space: str = "") -> list[Json]:
        return self.api.get(path(kind, space))["items"]

    def write_chart(self, name: str, objects: list[Json]) -> pathlib.Path:
        chart = self.api.folder / "charts" / name
        (chart / "templates").mkdir(parents=True, exist_ok=True)
        (chart / "Chart.yaml").write_text(f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n")
        (chart / "templates/all.yaml").write_text("\n---\n".join(json.dumps(each, indent=1) for each in objects))
        return chart

    def helm(self, release: str, home: str, objects: list[Json], *flags: str) -> None:
        self.api.run("helm", "upgrade", release, self.write_chart(release, objects), "-n", home, *flags)

    def helm_history(self, release: str, home: str) -> list[Json]:
        return json.loads(self.api.run("helm", "history", release, "-n", home, "-ojson"))

    def await_collector(self) -> None:
        """Returns once the garbage collector has taken up all that was in its queue."""
        owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "none", "uid": "0", "controller": True}
        orphans = path("controllerrevisions", NAMESPACE)  # a derived kind, which `history` folds
        self.api.call("POST", orphans, {"metadata": {"name": "orphan", "ownerReferences": [owner]}, "data": {}})
        wait_until("the orphan is collected", lambda: self.api.get(f"{orphans}/orphan") is None)

    def restart_controllers(self) -> None:
        self.api.restart_controllers()
        self.await_collector()
