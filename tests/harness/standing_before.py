"""Starts `gateway` or `grpc-proxy`, etcd's or ours, before members."""
from typing import Iterable

import server


class StandIn(server.Server):
    """Clients take it for a member. `command` is "gateway" or "grpc-proxy"."""

    def __init__(self, binary: str, command: str, endpoints: str, flags: Iterable[str] = ()) -> None:
        super().__init__(binary, flags=flags, level=None, client_port=server.free_port())
        self.command = command
        self.endpoints = endpoints

    def launch(self) -> None:
        self.client_port = self.fixed_port
        command = [self.binary, self.command, "start", f"--listen-addr={self.endpoint}",
                   f"--endpoints={self.endpoints}", *self.flags]
        if self.command == "grpc-proxy" and not any("advertise" in flag for flag in self.flags):
            command.append(f"--advertise-client-url={self.endpoint}")
        self.spawn(command, server.clean_environment())
