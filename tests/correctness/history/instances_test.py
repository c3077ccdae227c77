"""Three instances of a replicated store (instance.cc) as processes, under faults.

Their history must be linearizable, with every acknowledged write in it, and no watch may miss or repeat a change.
A kept lease must survive, and abandoned ones must expire. Then the same check must find an injected bug: reads
without the barrier. The seed decides the calls, the order of the faults and their victims.
"""
import argparse
import collections
import contextlib
import os
import pathlib
import random
import select
import shutil
import signal
import subprocess
import sys
import time

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import cluster
import patroni
import postgres
import server
from server import check

PATIENCE = 60  # seconds
FAULT_SECONDS = 1
# The TTL of the instances' own leases, so that they look expired to a leader that resumes.
PAUSE_SECONDS = 3


class Instance:
    """One directory, and the processes that run on it one after another."""

    def __init__(self, group, number):
        self.group = group
        self.number = number
        self.name = "abc"[number]
        self.directory = group.folder / self.name
        self.log = group.folder / f"{self.name}.log"
        self.runs = 0
        self.process = None

    def start(self):
        self.runs += 1
        run = f"{self.name}{self.runs}"
        wrapper, store = self.group.command(self)
        program = (self.number == 0 and self.group.options.older) or self.group.options.instance
        command = [*wrapper, program, self.directory, self.group.folder / f"{run}.history", run,
                   str(self.group.random.getrandbits(32)), self.group.bug, *store]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                            bufsize=0)

    def kill(self):
        self.process.kill()
        self.check_exit(-signal.SIGKILL)

    def check_exit(self, expected):
        self.process.communicate(timeout=PATIENCE)
        check(self.process.returncode == expected, f"{self.name} exited with {self.process.returncode}")

    def run(self, command):
        """Repeats the command until it succeeds, and returns its number."""
        replies = []

        def succeeds():
            self.process.stdin.write(command.encode() + b"\n")
            check(select.select([self.process.stdout], [], [], PATIENCE)[0], f"{self.name} hangs in {command}")
            replies.append(self.process.stdout.readline().decode().strip())
            check(replies[-1], f"{self.name} has exited")
            return replies[-1].isdigit()

        cluster.wait(f"{self.name}: {command}", succeeds, PATIENCE, lambda: replies[-1])
        return int(replies[-1])


class Group(contextlib.ExitStack):
    """The three instances. A subclass provides `command`, `cut`, `heal` and `faults`."""

    def __init__(self, options, bug):
        super().__init__()
        self.options = options
        self.bug = bug
        self.random = random.Random(options.seed)
        self.folder = server.scratch("strata-instances-")
        self.instances = [Instance(self, number) for number in range(3)]

    def __exit__(self, kind, *rest):
        for instance in self.instances:
            if instance.process is not None:
                instance.process.kill()
                instance.process.wait()
                if kind is not None:
                    print(f"--- {instance.name}", *instance.log.read_text().splitlines()[-30:], sep="\n")
        if kind is None:
            shutil.rmtree(self.folder)
        return super().__exit__(kind, *rest)

    def start(self):
        for instance in self.instances:
            instance.start()
        self.check_writable()

    def others(self, victim):
        return [one for one in self.instances if one is not victim]

    def leader(self, without=None):
        return cluster.wait("a leader", lambda: next((one for one in self.others(without) if one.run("leads")), None),
                            PATIENCE)

    def follower(self):
        return self.random.choice(self.others(self.leader()))

    def check_writable(self, without=None):
        """Each write is a key whose lease is abandoned."""
        for instance in self.others(without):
            instance.run("abandon")

    def continue_without(self, victim, seconds=FAULT_SECONDS):
        """`seconds` count from the moment at which the others have a leader."""
        self.leader(without=victim)
        until = time.monotonic() + seconds
        for instance in self.others(victim):
            instance.run("replace writers")
        self.check_writable(without=victim)
        time.sleep(max(0, until - time.monotonic()))

    # Each fault leaves all instances running.

    def kill_leader(self):
        victim = self.leader()
        victim.kill()
        self.continue_without(victim)
        victim.start()

    def kill_all(self):
        for instance in self.instances:
            instance.kill()
        self.start()

    def pause_leader(self):
        victim = self.leader()
        victim.process.send_signal(signal.SIGSTOP)
        self.continue_without(victim, PAUSE_SECONDS)
        victim.process.send_signal(signal.SIGCONT)

    def cut_off(self, victim):
        self.cut(victim)
        self.continue_without(victim)
        self.heal(victim)

    def cut_off_leader(self):
        self.cut_off(self.leader())

    def cut_off_follower(self):
        self.cut_off(self.follower())

    def finish(self):
        """Stops the instances, and returns the path of their common history."""
        for instance in self.instances:
            last = instance.run("finish")
            cluster.wait(f"the watches of {instance.name}", lambda: instance.run("watched") >= last, PATIENCE)
        until = max(instance.run("revision") for instance in self.instances)
        for instance in self.instances:
            instance.run(f"show {until}")
        for instance in self.instances:
            instance.process.stdin.close()
        for instance in self.instances:
            check(instance.process.wait(PATIENCE) == 0, f"{instance.name} exited with {instance.process.returncode}")
        history = self.folder / "history"
        # kill -9 may have cut the last line of a file short.
        history.write_text("".join(path.read_text().rpartition("\n")[0] + "\n"
                                   for path in sorted(self.folder.glob("*.history"))))
        return history


class Raft(Group):
    """Members, each in a network namespace of its own."""

    def __enter__(self):
        self.callback(self.netns, "down")
        self.netns("net", 3)
        return self

    def netns(self, *arguments):
        subprocess.run([self.options.netns, *map(str, arguments)], check=True)

    def command(self, instance):
        return (["nsenter", f"--net=/run/netns/strata{instance.number}"],
                ["raft", instance.name, *(f"http://10.91.0.{number + 1}:2380" for number in range(3))])

    def cut(self, victim):
        self.netns("isolate", victim.number)

    def heal(self, _):
        self.netns("heal")

    def faults(self):
        return [self.kill_leader, self.kill_all, self.pause_leader, self.cut_off_leader, self.cut_off_follower]


class Postgres(Group):
    """Instances on one log, each with a relay of its own to the database."""

    def __enter__(self):
        self.database = self.enter_context(postgres.Postgres())
        self.relays = [self.enter_context(postgres.Relay(self.database.port)) for _ in range(3)]
        return self

    def command(self, instance):
        return [], ["postgres", self.database.conninfo(port=self.relays[instance.number].port)]

    def cut(self, victim):
        self.relays[victim.number].silence()

    def heal(self, victim):
        self.relays[victim.number].heal()

    def reset_connections(self):
        for _ in range(5):
            relay = self.random.choice(self.relays)
            relay.cut()
            time.sleep(0.1)
            relay.heal()
            time.sleep(0.1)

    def restart_database(self):
        self.database.restart()

    def kill_database(self):
        self.database.kill()
        time.sleep(FAULT_SECONDS)
        self.database.start()

    def lose_directory(self):
        victim = self.random.choice(self.instances)
        victim.kill()
        shutil.rmtree(victim.directory)
        cluster.wait("a trimmed log", lambda: self.database.sql("SELECT min(log_index) > 1 FROM strata_log") == "t",
                     PATIENCE)
        victim.start()

    def faults(self):
        return [self.kill_leader, self.pause_leader, self.cut_off_leader, self.reset_connections,
                self.restart_database, self.kill_database, self.lose_directory]


def both_hosts(ports):
    return f"host=127.0.0.1,127.0.0.1 port={','.join(map(str, ports))} user=postgres dbname=postgres sslmode=disable"


class Failover(Group):
    """Instances on a primary and its synchronous standby. The last one reaches each through PgBouncer."""

    def __enter__(self):
        self.primary = self.enter_context(postgres.Postgres())
        self.standby = self.enter_context(postgres.Postgres(standby_of=self.primary))
        self.primary.require_standby()
        self.relays = {one: self.enter_context(postgres.Relay(one.port)) for one in (self.primary, self.standby)}
        self.poolers = [self.enter_context(postgres.Pooler(relay.port)) for relay in self.relays.values()]
        return self

    def command(self, instance):
        hosts = self.poolers if instance.number == 2 else self.relays.values()
        return [], ["postgres", both_hosts(host.port for host in hosts)]

    def promote(self):
        """The old primary stays as it is until all instances have moved, and then becomes the standby."""
        self.standby.promote()
        self.check_writable()
        self.primary, self.standby = self.standby, self.primary
        self.standby.follow(self.primary)

    def crash_primary(self):
        self.primary.kill()
        self.promote()

    def silence_primary(self):
        relay = self.relays[self.primary]
        relay.silence()
        self.crash_primary()
        relay.cut()
        relay.heal()

    def make_primary_read_only(self):
        self.primary.configure("default_transaction_read_only", "on")
        self.promote()

    def leave_primary_running(self):
        self.standby.configure("primary_conninfo", "")
        cluster.wait("no standby", lambda: not self.primary.sql("SELECT pid FROM pg_stat_replication"), PATIENCE)
        time.sleep(1)  # the lifetime of a proof: see plugins/postgres/format.md
        self.promote()

    def end_waits_and_crash(self):
        """Makes commits visible that the standby does not have, in every way."""
        self.standby.stop()
        for how in ["cancel", "terminate"] * 10:
            self.primary.end_waits(how)
            time.sleep(0.05)
        self.primary.restart()
        time.sleep(FAULT_SECONDS)
        self.primary.kill()
        self.standby.start()
        self.promote()

    def faults(self):
        return [self.crash_primary, self.silence_primary, self.make_primary_read_only, self.leave_primary_running,
                self.end_waits_and_crash]


class Patroni(Group):
    """Instances on two nodes of Patroni in its synchronous mode."""

    def __enter__(self):
        etcd = self.enter_context(server.Server(server.ETCD))
        settings = {"synchronous_mode": True, "ttl": 6, "retry_timeout": 2}
        # Without use_proxies, Patroni would connect to the URL that etcd advertises, which is not this server's.
        etcd3 = {"hosts": etcd.endpoint, "use_proxies": "true"}
        self.nodes = [self.enter_context(patroni.Patroni(name, etcd3, settings)) for name in ("pg1", "pg2")]
        self.roles()
        return self

    def command(self, _):
        return [], ["postgres", both_hosts(node.port for node in self.nodes)]

    def node(self, path):
        return cluster.wait(path, lambda: next((node for node in self.nodes if node.succeeds(path)), None),
                            2 * PATIENCE, lambda: "\n".join(node.log()[-3000:] for node in self.nodes))

    def roles(self):
        standby = self.node("/synchronous")
        return self.node("/primary"), standby

    def switch_over(self):
        primary, standby = self.roles()
        check(primary.succeeds("/switchover", {"leader": primary.name, "candidate": standby.name}), primary.log())
        cluster.wait("the switchover", lambda: standby.succeeds("/primary"), PATIENCE, standby.log)

    def crash_primary(self):
        primary, standby = self.roles()
        primary.kill()
        cluster.wait("the failover", lambda: standby.succeeds("/primary"), PATIENCE, standby.log)
        self.check_writable()
        primary.start()

    def faults(self):
        return [self.switch_over, self.crash_primary]


class Shared(Group):
    """Processes on one directory. The leader is the writer, and no call may fail."""

    def command(self, _):
        return [], ["shared", self.folder / "store"]

    def leader(self, without=None):
        def writes(instance):
            with contextlib.suppress(FileNotFoundError):
                return any(os.readlink(link).endswith("/processes/leases")
                           for link in pathlib.Path(f"/proc/{instance.process.pid}/fd").iterdir())

        return cluster.wait("a writer", lambda: next(filter(writes, self.others(without)), None), PATIENCE)

    def close_leader(self):
        victim = self.leader()
        victim.check_exit(0)
        self.check_writable(without=victim)
        victim.start()

    def pause_leader(self):
        victim = self.leader()
        victim.process.send_signal(signal.SIGSTOP)
        time.sleep(FAULT_SECONDS)
        victim.process.send_signal(signal.SIGCONT)

    def pause_and_kill_follower(self):
        victim = self.follower()
        victim.process.send_signal(signal.SIGSTOP)
        self.check_writable(without=victim)
        victim.kill()
        victim.start()

    def faults(self):
        return [self.kill_leader] * 3 + [self.kill_all, self.close_leader, self.pause_leader,
                                         self.pause_and_kill_follower]

    def finish(self):
        history = super().finish()
        check("\nlost " not in history.read_text(), f"a call in {history} has failed")
        return history


def run_checker(options, history):
    done = subprocess.run([options.recorder, "check", history], capture_output=True, text=True, check=False)
    print(done.stdout[:500] + done.stderr, end="")
    return done


def test_faults(group):
    group.start()
    group.instances[0].run("keep")
    until = time.monotonic() + group.options.seconds
    pending = group.random.sample(group.faults(), len(group.faults()))
    while pending or time.monotonic() < until:
        fault = pending.pop() if pending else group.random.choice(group.faults())
        started = time.monotonic()
        fault()
        group.check_writable()
        print(f"{fault.__name__}: {time.monotonic() - started:.1f} s", flush=True)
        time.sleep(0.5)
    for instance in group.instances:
        cluster.wait("the end of the abandoned leases", lambda: instance.run("count abandoned") == 0, PATIENCE)
        check(instance.run("count kept") == 1, "the kept lease has expired")
    history = group.finish()
    check(run_checker(group.options, history).returncode == 0, f"the history in {history} is wrong")
    answered = collections.Counter((words[0], words[3][0]) for words in map(str.split, history.read_text().splitlines())
                                   if words and words[0] in ("put", "cas", "get"))
    check(len(answered) == 9 and min(answered.values()) >= 30, f"too few calls succeeded: {answered}")


def test_stale_reads_are_found(group):
    group.start()
    group.cut_off_follower()
    group.check_writable()
    done = run_checker(group.options, group.finish())
    check(done.returncode == 1 and 'violation: "get ' in done.stdout and "was known before" in done.stdout,
          "the injected bug was not found")


def enter_namespaces():
    """Runs the program again, where it may create network namespaces."""
    inside = "STRATA_INSTANCES_INSIDE"
    if inside not in os.environ:
        command = ["unshare", "--user", "--map-root-user", "--mount", "--net", sys.executable, *sys.argv]
        os.execvpe(command[0], command, {**os.environ, inside: "1"})
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
    os.mkdir("/run/netns")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for program in ("instance", "recorder", "netns"):
        parser.add_argument(program, type=os.path.abspath)
    kinds = {"raft": Raft, "postgres": Postgres, "failover": Failover, "patroni": Patroni, "shared": Shared}
    parser.add_argument("kind", choices=kinds)
    parser.add_argument("--older", help="`instance` of an earlier release, which the first instance then runs")
    parser.add_argument("--seconds", type=float, default=15, help="after each fault has run once, draw more until then")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    if options.kind == "raft":
        enter_namespaces()
    tests = [(test_faults, "none")]
    if options.kind in ("raft", "postgres"):
        tests.append((test_stale_reads_are_found, "stale-reads"))
    for test, bug in tests:
        print(f"--- {test.__name__}, seed {options.seed}", flush=True)
        with kinds[options.kind](options, bug) as group:
            test(group)


if __name__ == "__main__":
    main()
