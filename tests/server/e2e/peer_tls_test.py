"""TLS between members: peer_tls_test.py STRATAD

Two members of etcd and one of ours with certificates of one authority, which
they ask of each other; who has none is turned away. And three of ours with
certificates that they make themselves. A member that joins late gets all over TLS.
"""
import contextlib
import os
import pathlib
import shutil
import socketserver
import ssl
import sys
import threading
import time
import urllib.error
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import certificates
import cluster
import server


def put(member, key, value):
    """Also if a stalled member causes an election."""
    member.wait("a put", lambda: member.ctl("put", key, value).returncode == 0, 60)


def use(some):
    for number, member in enumerate(some.members):
        put(member, f"key{number}", "value")
    some.check_equal()
    some.leader().kill()
    some.leader()
    for member in some.running():
        put(member, "after", member.name)
    some.check_equal()


def joins_late(some, binary):
    """After so much load that it needs a snapshot, over TLS."""
    for member in some.members:
        if not member.running():
            member.start()
    for number in range(60):
        put(some.members[0], f"late{number}", "x" * 100)
    joined = some.add(binary)
    some.promote(joined)
    assert joined.must("get", "late59", "--print-value-only").strip() == "x" * 100
    put(joined, "joined", joined.name)
    some.check_equal()


def is_served(url, certificate=None):
    context = ssl._create_unverified_context()
    if certificate:
        context.load_cert_chain(certificate.cert, certificate.key)
    try:
        return urllib.request.urlopen(url, timeout=5, context=context).status == 200
    except (urllib.error.URLError, ssl.SSLError, ConnectionError):
        return False


def waits_for_a_slow_handshake(stratad, flags, pair):
    """The other member is so busy that its handshakes take longer than a connect may."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pair.cert, pair.key)
    requests = []

    def serve_late(connection, *_):
        time.sleep(2.5)
        with contextlib.suppress(OSError), context.wrap_socket(connection, server_side=True) as secured:
            requests.append(secured.recv(100))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), serve_late) as slow:
        threading.Thread(target=slow.serve_forever, daemon=True).start()
        with contextlib.closing(cluster.Member(stratad, "quick", flags=flags, scheme="https")) as member:
            member.initial = f"quick={member.peer_url},slow=https://127.0.0.1:{slow.server_address[1]}"
            member.launch()
            member.wait("a stream", lambda: any(b"/raft/stream/" in request for request in requests))
        slow.shutdown()


def auto_tls(stratad, directory):
    """It checks certificates only if the generated ones are trusted."""
    some = cluster.Cluster([stratad] * 3, flags=["--peer-auto-tls"], scheme="https", level="3.5")
    first, second, _ = some.members
    first.flags.append("--peer-skip-client-san-verification=false")
    with some:
        assert is_served(first.peer_url + "/version")
        pinned = directory / "pinned.pem"
        pinned.write_text("".join((one.data_dir / "fixtures/peer/cert.pem").read_text() for one in some.members))
        second.flags += ["--peer-client-cert-auth", f"--peer-trusted-ca-file={pinned}"]
        second.become(stratad)
        assert not is_served(second.peer_url + "/version"), "no certificate was asked for"
        use(some)


def main():
    stratad = sys.argv[1]
    directory = server.scratch("strata-peer-tls-")
    try:
        authority = certificates.Authority(directory / "ca")
        ours = authority.issue("member", hosts=["127.0.0.1", "localhost"])
        stranger = certificates.Authority(directory / "other").issue("stranger", hosts=["127.0.0.1"])
        flags = [f"--peer-cert-file={ours.cert}", f"--peer-key-file={ours.key}",
                 f"--peer-trusted-ca-file={authority.cert}", "--peer-client-cert-auth", "--snapshot-count=20"]
        waits_for_a_slow_handshake(stratad, flags, ours)
        with cluster.Cluster([server.ETCD, server.ETCD, stratad], flags=flags, scheme="https") as some:
            url = some.members[2].peer_url + "/version"
            assert is_served(url, ours), "a member's certificate was refused"
            assert not is_served(url), "no certificate was asked for"
            assert not is_served(url, stranger), "a stranger's certificate was taken"
            use(some)
            joins_late(some, stratad)
            joins_late(some, server.ETCD)
        auto_tls(stratad, directory)
    finally:
        shutil.rmtree(directory)


if __name__ == "__main__":
    main()
