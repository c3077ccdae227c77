"""Stands in for the scheduler, the kubelet, volumes and DNS: runs the API server's pods as containers.

It follows a pod's command, variables, volumes, user, probes and preStop hook, and reports its status.
Resource limits, seccomp profiles and affinities have no effect.
"""
import base64
import pathlib
import re
import threading
import time
import traceback

import containers
import relay
from control_plane import CORE, HOST, NAMESPACE, PORT, ControlPlane, Json

POLL_SECONDS = 0.25
RESTART_SECONDS = 1


def expand(text: str, variables: dict[str, str]) -> str:
    """$(NAME) and $$, as the kubelet expands them."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda match: variables.get(match[1], match[0]) if match[1] else "$", text)


class Pod(threading.Thread):

    def __init__(self, node: "Node", pod: Json, claims: dict[str, str]) -> None:
        super().__init__(daemon=True)
        self.node, self.api, self.claims = node, node.api, claims
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        self.path = f"{CORE}/pods/{self.metadata['name']}"
        self.wanted, = self.spec["containers"]
        self.host = node.network.add_host()
        self.log = node.folder / f"{self.metadata['name']}.{self.host.address}.log"
        self.deleted = threading.Event()
        self.ready = False
        self.starts = 0
        self.last_failure = ""  # the exit status and the last log line of a container that failed

    def run(self) -> None:
        try:
            self.live()
        except Exception:
            self.node.problems.append(traceback.format_exc())

    def live(self) -> None:
        assert self.wanted["image"] == self.node.image.name, f"there is no image {self.wanted['image']}"
        status = self.run_container()
        while self.spec["restartPolicy"] == "Always" and not self.deleted.wait(RESTART_SECONDS):
            status = self.run_container()
        self.report("Succeeded" if status == 0 else "Failed", False)
        self.deleted.wait()
        self.node.network.remove_host(self.host)
        self.api.call("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}})

    def report(self, phase: str, ready: bool) -> None:
        self.ready = ready
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        status, text = self.api.request("PATCH", f"{self.path}/status", {
            "metadata": {"uid": self.metadata["uid"]},
            "status": {"phase": phase, "podIP": self.host.address,
                       "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}})
        assert status in (200, 404), text

    def variables(self) -> dict[str, str]:
        found = {"KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": "443"}
        for variable in self.wanted.get("env", []):
            match variable.get("valueFrom"):
                case None:
                    value = expand(variable["value"], found)
                case {"fieldRef": {"fieldPath": "metadata.name"}}:
                    value = self.metadata["name"]
                case {"configMapKeyRef": {"name": name, "key": key}}:
                    value = self.api.get(f"{CORE}/configmaps/{name}")["data"][key]
                case {"secretKeyRef": {"name": name, "key": key}}:
                    value = base64.b64decode(self.api.get(f"{CORE}/secrets/{name}")["data"][key]).decode()
                case other:
                    raise NotImplementedError(other)
            found[variable["name"]] = value
        return found

    def volume(self, name: str) -> pathlib.Path:
        volume, = (volume for volume in self.spec["volumes"] if volume["name"] == name)
        if name.startswith("kube-api-access-"):
            return self.service_account()
        if "secret" not in volume:
            folder = self.node.folder / (f"{self.metadata['uid']}.{name}" if "emptyDir" in volume else
                                         self.claims[volume["persistentVolumeClaim"]["claimName"]])
            folder.mkdir(exist_ok=True)
            return folder
        folder = self.node.folder / f"{self.metadata['uid']}.{self.starts}.{name}"
        folder.mkdir()
        for key, value in self.api.get(f"{CORE}/secrets/{volume['secret']['secretName']}")["data"].items():
            (folder / key).write_bytes(base64.b64decode(value))
            (folder / key).chmod(volume["secret"]["defaultMode"])
        return folder

    def service_account(self) -> pathlib.Path:
        folder = self.node.folder / f"{self.metadata['uid']}.account"
        folder.mkdir(exist_ok=True)
        issued = self.api.call("POST", f"{CORE}/serviceaccounts/{self.spec['serviceAccountName']}/token", {"spec": {}})
        (folder / "token").write_text(issued["status"]["token"])
        (folder / "namespace").write_text(NAMESPACE)
        (folder / "ca.crt").write_text(self.api.ca_file.read_text())
        return folder

    def run_container(self) -> int:
        self.starts += 1
        variables = self.variables()
        mounts = {mount["mountPath"]: (self.volume(mount["name"]), mount.get("readOnly", False))
                  for mount in self.wanted.get("volumeMounts", [])}
        self.container = containers.Container(self.node.image, self.host, self.spec["securityContext"]["runAsUser"],
                                              variables, mounts)
        command = [expand(word, variables) for word in self.wanted["command"] + self.wanted["args"]]
        with open(self.log, "a") as log:
            process = self.container.start(command, log)
        self.report("Running", False)
        failures = {kind: 0 for kind in ("startupProbe", "livenessProbe", "readinessProbe") if kind in self.wanted}
        while not self.deleted.wait(POLL_SECONDS) and process.poll() is None:
            self.probe(failures)
        if process.poll() is None:
            self.stop(process)
        elif process.returncode != 0:
            self.last_failure = f"exit status {process.returncode}: {''.join(self.log_lines()[-1:])}"
        self.report("Running", False)
        return process.returncode

    def probe(self, failures: dict[str, float]) -> None:
        """`failures` has the probes that are in effect, each with the time since which it fails."""
        for kind in ["startupProbe"] if "startupProbe" in failures else list(failures):
            probe, request = self.wanted[kind], self.wanted[kind]["httpGet"]
            port, = (port["containerPort"] for port in self.wanted["ports"] if port["name"] == request["port"])
            passed = self.host.answers(port, request["path"], probe["timeoutSeconds"])
            failures[kind] = 0 if passed else failures[kind] or time.monotonic()
            allowed = probe["periodSeconds"] * (probe["failureThreshold"] - 1)
            failed = not passed and time.monotonic() - failures[kind] > allowed
            if kind != "readinessProbe":
                assert not failed, f"the {kind} of {self.metadata['name']} failed"
            elif (failed and self.ready) or (passed and not self.ready):
                self.report("Running", passed)
            if kind == "startupProbe" and passed:
                del failures[kind]

    def stop(self, process) -> None:
        end = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if "lifecycle" in self.wanted and self.node.runs_pre_stop:
            result = self.container.execute(*self.wanted["lifecycle"]["preStop"]["exec"]["command"])
            self.node.pre_stops.append((self.metadata["name"], *result))
        assert containers.stop(process, end - time.monotonic()), f"{self.metadata['name']} ignored SIGTERM"

    def log_lines(self) -> list[str]:
        return self.log.read_text(errors="replace").splitlines() if self.log.exists() else []

    def describe(self) -> list[str]:
        """The pod's state and, unless it is ready, the log lines that may explain it."""
        state = "terminating" if self.deleted.is_set() else "ready" if self.ready else "not ready"
        lines = [f"{self.metadata['name']}: {state}, starts: {self.starts}"]
        if state != "ready":
            lines += ["  " + line for line in [self.last_failure, *self.log_lines()[-2:]] if line]
        return lines


class Node(threading.Thread):

    def __init__(self, folder: pathlib.Path, api: ControlPlane, image: containers.Image) -> None:
        super().__init__(daemon=True)
        folder.mkdir()
        self.folder, self.api, self.image = folder, api, image
        self.network = containers.Network()
        self.pods: dict[str, Pod] = {}  # by uid, in the order of their creation
        self.runs_pre_stop = True
        self.pre_stops: list[tuple[str, int, str]] = []  # pod, exit status, output
        self.other_names: list[tuple[str, str]] = []  # address and name of hosts that are no pods
        self.problems: list[str] = []  # the tracebacks of threads that died
        self.names: dict[str, str] = {}  # of the API server's pods, by uid
        self.closed = threading.Event()
        self.expose(HOST, PORT)

    def expose(self, name: str, port: int, as_port: int = 443) -> None:
        """Lets pods reach a server of the test at `as_port` of this name."""
        host = self.network.add_host()
        relay.start(host, as_port, port)
        self.other_names.append((host.address, name))

    def run(self) -> None:
        try:
            while not self.closed.wait(POLL_SECONDS):
                self.synchronize()
        except Exception:
            self.problems.append(traceback.format_exc())

    def close(self) -> None:
        """Stops the pods too, while the API server can still take their last reports."""
        self.closed.set()
        self.join()
        self.runs_pre_stop = False
        for pod in self.pods.values():
            pod.deleted.set()
        for pod in filter(Pod.is_alive, self.pods.values()):
            pod.join()

    def pod(self, name: str) -> Pod:
        return [pod for pod in list(self.pods.values()) if pod.metadata["name"] == name][-1]

    def synchronize(self) -> None:
        pods = {pod["metadata"]["uid"]: pod for pod in self.api.get(f"{CORE}/pods")["items"]}
        self.names = {uid: pod["metadata"]["name"] for uid, pod in pods.items()}
        new = [self.schedule(pod) for uid, pod in pods.items() if uid not in self.pods]
        self.publish([self.pods[uid] for uid in pods if uid in self.pods])
        for pod in filter(None, new):
            pod.start()
        for uid, pod in self.pods.items():
            if uid not in pods or "deletionTimestamp" in pods[uid]["metadata"]:
                pod.deleted.set()

    def schedule(self, pod: Json) -> Pod | None:
        """A pod waits until its claims exist. A claim's volume is a folder with the name of its uid."""
        claims = {claim["metadata"]["name"]: claim["metadata"]["uid"]
                  for claim in self.api.get(f"{CORE}/persistentvolumeclaims")["items"]
                  if "deletionTimestamp" not in claim["metadata"]}
        needed = {volume["persistentVolumeClaim"]["claimName"] for volume in pod["spec"].get("volumes", [])
                  if "persistentVolumeClaim" in volume}
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        binding = {"metadata": {"name": name, "uid": uid}, "target": {"name": "node"}}
        if needed - claims.keys() or not self.api.call("POST", f"{CORE}/pods/{name}/binding", binding):
            return None
        self.pods[uid] = Pod(self, pod, claims)
        return self.pods[uid]

    def publish(self, pods: list[Pod]) -> None:
        """A Service's name resolves to its pods' addresses; there is no proxy between."""
        names = list(self.other_names)
        for service in self.api.get(f"{CORE}/services")["items"]:
            name, spec = service["metadata"]["name"], service["spec"]
            domain = f"{name}.{NAMESPACE}.svc.cluster.local"
            for pod in pods:
                selected = "selector" in spec and spec["selector"].items() <= pod.metadata["labels"].items()
                if selected and (spec.get("publishNotReadyAddresses") or (pod.ready and not pod.deleted.is_set())):
                    names.append((pod.host.address, domain))
                    if pod.spec.get("subdomain") == name:
                        names.append((pod.host.address, f"{pod.spec['hostname']}.{domain}"))
        self.image.publish(names)

    def describe(self) -> list[str]:
        """The problems, and then the existing pods, those that are ready last."""
        pods = [self.pods[uid].describe() if uid in self.pods else [f"{name}: not scheduled"]
                for uid, name in self.names.items()]
        problems = [problem.splitlines()[-4:] for problem in self.problems]
        return [line for lines in problems + sorted(pods, key=len, reverse=True) for line in lines]

    def print_logs(self) -> None:
        for pod in list(self.pods.values()):
            print(f"--- {pod.log.name}", *(line[:1000] for line in pod.log_lines()[-30:]), sep="\n")
        print(*self.problems, sep="\n", flush=True)
