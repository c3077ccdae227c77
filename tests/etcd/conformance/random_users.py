"""Random requests by users whose roles change meanwhile, the same for the same seed.

Few users, roles and keys, so that rights are given, used and taken away. Left out is
what Debian's etcd does unlike later releases, and auth.rpc has. Without the right it
allows a user to compact, to nest transactions, and to see in one what a put replaced; it
grants ranges that end before they begin, and knows no token once auth is disabled. Nor
is a range asked for that ends before it begins: it has no keys, and whether etcd answers
or refuses depends on how its tree of rights has grown.
"""
import random
import re

from random_calls import KEYS, Generator, quote

USERS = ["u0", "u1", "u2", "u3"]
ROLES = ["r0", "r1", "r2", "r3"]
PASSWORDS = ["0", "1"]

# With more than twelve rights etcd lists those of one key in no order.
GRANTED = [b"a", b"b", b"c"]
GRANTED_ENDS = [b"", b"\0", b"c", b"zzz"]


class Requests(Generator):
    """Of ranges that do not end before they begin."""

    def span(self) -> str:
        return span(self.chance, KEYS, [*KEYS, b"\0", b"", b"", b""])

    def compare(self) -> str:
        return re.sub(r" range_end: \S+", "", super().compare())

    def operation(self, depth: int) -> str:
        operation: str = super().operation(depth)
        if not operation.startswith("request_put"):
            return operation
        # Some that keep a lease kill etcd, and are refused here whoever asks.
        return re.sub(r" (prev_kv|ignore_\w+): true", "", operation)


def span(chance: random.Random, keys: list[bytes], ends: list[bytes]) -> str:
    key = chance.choice(keys)
    end = chance.choice([end for end in ends if end in (b"", b"\0") or end > key])
    return f"key: {quote(key)} range_end: {quote(end)}"


class UserGenerator:
    def __init__(self, seed: int) -> None:
        self.chance = random.Random(seed)
        self.requests = Requests(seed)
        self.first = [f'Auth/UserAdd name: "{user}" password: "0"' for user in ["root", *USERS]]
        self.first += [f'Auth/RoleAdd name: "{role}"' for role in ["root", *ROLES]]
        self.first += ['Auth/UserGrantRole user: "root" role: "root"', "Auth/AuthEnable"]
        self.first += [f'Auth/Authenticate name: "{user}" password: "0"' for user in ["root", *USERS]]

    def user(self) -> str:
        return self.chance.choice(USERS * 5 + ["root", "eve", ""])

    def role(self) -> str:
        return self.chance.choice(ROLES * 8 + ["root", "none", ""])

    def password(self) -> str:
        return self.chance.choice(PASSWORDS)

    def keys(self) -> str:
        return span(self.chance, GRANTED, GRANTED_ENDS)

    def permission(self) -> str:
        return f"permType: {self.chance.randint(0, 2)} {self.keys()}"

    def management(self) -> str:
        """A call that changes or shows users and roles."""
        user, role = self.user(), self.role()
        calls = {
            f'Auth/UserAdd name: "{user}" password: "{self.password()}"': 4,
            f'Auth/UserAdd name: "{user}" options {{ no_password: true }}': 1,
            f'Auth/UserDelete name: "{user}"': 2,
            f'Auth/UserChangePassword name: "{user}" password: "{self.password()}"': 1,
            f'Auth/UserGet name: "{user}"': 4,
            f'Auth/UserGrantRole user: "{user}" role: "{role}"': 12,
            f'Auth/UserRevokeRole name: "{user}" role: "{role}"': 5,
            f'Auth/RoleAdd name: "{role}"': 4,
            f'Auth/RoleDelete role: "{role}"': 2,
            f'Auth/RoleGet role: "{role}"': 4,
            f'Auth/RoleGrantPermission name: "{role}" perm {{ {self.permission()} }}': 16,
            f'Auth/RoleRevokePermission role: "{role}" {self.keys()}': 8,
            "Auth/UserList": 1,
            "Auth/RoleList": 1,
            "Auth/AuthEnable": 1,
        }
        return self.chance.choices(list(calls), list(calls.values()))[0]

    def call(self) -> str:
        kind = self.chance.random()
        if kind < 0.05:
            return f'Auth/Authenticate name: "{self.user()}" password: "{self.password()}"'
        if kind < 0.07:
            return f'Auth/Authenticate name: "root" password: "{self.password()}"'
        if kind < 0.35:
            return self.by("root" if self.chance.random() < 0.9 else self.user(), self.management())
        body = {"KV/Range": self.requests.range, "KV/Put": self.requests.put,
                "KV/DeleteRange": self.requests.delete, "KV/Txn": lambda: self.requests.txn(depth=0)}
        method = self.chance.choice(list(body))
        return self.by(self.user(), f"{method} {body[method]()}")

    @staticmethod
    def by(user: str, call: str) -> str:
        return f"{user}@{call}" if user else call
