"""Makes a server on the test's loopback reachable from containers, without letting it reach them."""
import contextlib
import socket
import threading

import containers


def _copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def _accept(listener: socket.socket, port: int) -> None:
    while True:
        client = listener.accept()[0]
        with contextlib.suppress(OSError):
            server = socket.create_connection(("127.0.0.1", port))
            for pair in ((client, server), (server, client)):
                threading.Thread(target=_copy, args=pair, daemon=True).start()


def start(host: containers.Host, port: int, local_port: int) -> None:
    """Forwards the host's `port` to `local_port`, until the test exits."""
    with host.entered():
        listener = socket.create_server((host.address, port))
    threading.Thread(target=_accept, args=(listener, local_port), daemon=True).start()
