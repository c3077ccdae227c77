"""A server whose log stalls keeps serving, and stops when it is told to."""
import contextlib
import json
import os
import signal
import socket
import unittest

import stalls


class StalledLog(stalls.Case):
    def full_pipe(self):
        """The path of a pipe that is full, and its reading end, which does not block."""
        path = self.root / "pipe"
        os.mkfifo(path)
        reader = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        with open(os.open(path, os.O_WRONLY | os.O_NONBLOCK), "wb", buffering=0) as writer:
            while writer.write(b"\n" * 4096):
                pass
        return path, reader

    def start_with_stderr(self, path, *flags):
        member = self.new(*flags)
        member.wrap = ["sh", "-c", 'exec "$@" 2>"$0"', str(path)]
        member.start(stalls.PATIENCE_S)
        return member

    def test_writes_and_a_stop_do_not_wait_for_standard_error(self):
        path, _ = self.full_pipe()
        member = self.start_with_stderr(path, "--snapshot-count=10")
        self.write(member)
        self.await_ready(member)
        self.check_stops(member)

    def test_a_stalled_file_delays_no_other_output(self):
        path, _ = self.full_pipe()
        member = self.single("--snapshot-count=10", f"--log-outputs={path},stderr")
        self.write(member)
        self.check_stops(member)
        self.assertEqual(json.loads(member.log().splitlines()[-1])["msg"], "stopped")

    def test_dropped_lines_are_counted_when_the_reader_returns(self):
        path, reader = self.full_pipe()
        whole = self.root / "whole.log"
        member = self.start_with_stderr(path, f"--log-outputs=stderr,{whole}")
        # With an alarm, each health check is logged. 70,000 lines do not fit into the queue.
        member.ask("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": 1})
        with socket.create_connection((member.host, member.client_port)) as connection:
            for _ in range(140):
                connection.sendall(b"GET /health HTTP/1.1\r\nHost: a\r\n\r\n" * 500)
                responses = b""
                while responses.count(b"NOSPACE") < 500:
                    responses += connection.recv(1 << 20) or self.fail("the connection was closed")
        text = bytearray()

        def has_ended():
            with contextlib.suppress(BlockingIOError):
                while chunk := os.read(reader, 1 << 20):
                    text.extend(chunk)
                return True

        member.wait("the count", lambda: has_ended() or b"dropped log lines" in text, stalls.PATIENCE_S)
        os.set_blocking(reader, True)
        member.process.terminate()
        self.assertTrue(has_ended())
        lines = [json.loads(line) for line in text.split(b"\n") if line]
        counts = [line["lines"] for line in lines if line["msg"].startswith("dropped log lines")]
        self.assertEqual(len(lines) - len(counts) + sum(counts), len(whole.read_bytes().splitlines()))
        self.assertEqual(lines[-1]["msg"], "stopped")

    def test_an_abort_writes_the_queued_lines_first(self):
        path, reader = self.full_pipe()
        member = self.start_with_stderr(path)
        member.wait("readiness", lambda: member.page("/readyz")[0] == 200)
        member.process.send_signal(signal.SIGABRT)
        os.set_blocking(reader, True)
        with open(reader, "rb", closefd=False) as pipe:
            self.assertIn(b"serving client traffic", pipe.read())
        self.assertEqual(member.process.wait(stalls.STOP_S), -signal.SIGABRT)

    def test_a_supervisor_that_does_not_read_is_notified_when_it_does(self):
        address = "\0strata-test-notify-%d" % os.getpid()
        supervisor = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        supervisor.bind(address)
        with contextlib.suppress(BlockingIOError):
            while True:
                with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other:
                    other.sendto(b"another service", socket.MSG_DONTWAIT, address)
        member = self.new()
        member.wrap = ["env", "NOTIFY_SOCKET=@" + address[1:]]
        member.start(stalls.PATIENCE_S)
        self.await_log(member, "ready to serve")
        member.must("lock", "mutex", "true")
        while supervisor.recv(100) != b"READY=1":
            pass


if __name__ == "__main__":
    unittest.main()
