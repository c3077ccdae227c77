"""The database of a running leader is damaged: live_damage_test.py STRATAD

Its probes fail and it transfers leadership, while the cluster keeps taking writes. One
member is etcd, which has to accept the notices that the damaged member logs.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness"))
import cluster
import server

VALUE = "the value that will be damaged" + "." * 200  # too long for the key index


def flip_value(database):
    content = database.read_bytes()
    with open(database, "r+b") as file:
        at = content.find(VALUE.encode())
        while at >= 0:
            file.seek(at)
            file.write(b"T")
            at = content.find(VALUE.encode(), at + 1)


def truncate(database):
    os.truncate(database, 8192)


def is_ready(member):
    return member.page("/readyz")[0] == 200


def run(stratad, damage):
    with cluster.Cluster([stratad, stratad, server.ETCD]) as members:
        victim, sound, etcd = members.members
        victim_id = victim.id()
        victim.put("key", VALUE)
        victim.stop()  # writes the key to the database
        victim.start()
        members.leader().must("move-leader", f"{victim_id:x}", f"--endpoints={members.endpoints()}")
        assert VALUE in victim.must("get", "key")
        cluster.wait("readiness", lambda: is_ready(victim))

        damage(victim.data_dir / "member/snap/db")
        failed = victim.ctl("get", "key")
        assert failed.returncode != 0 and b"member/snap/db offset " in failed.stderr, failed
        assert not is_ready(victim)
        alarm = f"memberID:{victim_id} alarm:CORRUPT"
        for member in (victim, sound):
            cluster.wait("the alarm", lambda: alarm in member.ctl("alarm", "list").stdout.decode())
        cluster.wait("another leader", lambda: "transferring leadership" in victim.log())
        for member in (sound, etcd):
            cluster.wait("a write", lambda: member.ctl("put", "more", "data").returncode == 0)
            assert VALUE in member.must("get", "key")
        assert is_ready(sound)
        assert victim.running(), victim.log_tail()
        victim.kill()


if __name__ == "__main__":
    for kind in (flip_value, truncate):
        run(os.path.abspath(sys.argv[1]), kind)
    print("2 passed, 0 failed")
