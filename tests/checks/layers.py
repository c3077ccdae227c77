"""Which folder may know which: the arrows of docs/architecture.md."""

PUBLIC = "strata/"  # include/strata/, which every folder may include

MESSAGES = "proto/"
SERVICES = ".grpc.pb.h"

_STORAGE = ["base/", "engine/", "raft/", "wal/", "snapshot/"]
_NODE = _STORAGE + ["raft/shell/", "server/", MESSAGES]
# What the files of a folder may include, apart from its own and the public headers. A
# subfolder that is listed here is a module of its own: "db/" does not allow "db/embed/".
MAY_INCLUDE = {
    "include": [],
    "base": [],
    "engine": ["base/"],
    "raft": ["base/"],
    # Raft's other parts know neither the engine nor etcd's messages.
    "raft/shell": ["base/", "raft/", "wal/", "snapshot/"],
    "raft/group": ["base/", "raft/", "raft/shell/", "wal/", "snapshot/"],
    "raft/library": ["base/", "raft/group/", "rpc/http/", "rpc/net/", "rpc/peer/", "rpc/port_mux.h"],
    "wal": ["base/", "raft/types.h", "raft/entry_view.h"],
    "snapshot": ["base/", "raft/types.h"],
    "readable": ["base/"],
    "db": ["base/", "engine/"],
    "recipes": ["db/", "base/", "engine/"],
    # Commands in the log are messages of the API: messages, not services.
    "server": _NODE + ["raft/group/"],
    "db/embed": _NODE + ["db/", "archive/"],
    "db/archived": _NODE + ["db/", "db/embed/", "archive/"],
    "rpc": _NODE + ["db/lock_queue.h"],
    "archive": _NODE + ["rpc/x509/", "rpc/net/", "rpc/http/"],
    "client": _NODE + ["db/", "rpc/"],
    "bindings": ["base/"],
    # As someone else's plug-in would: only the public headers.
    "plugins": [],
    "plugins/kit": ["base/"],
    "member/console": _NODE + ["rpc/", "readable/"],
    "client/discovery": _NODE + ["rpc/", "client/"],
    "member": _NODE + ["db/", "db/embed/", "archive/", "rpc/", "member/console/", "client/discovery/"],
    "cmd/proxy": _NODE + ["rpc/", "client/", "client/discovery/"],
}
# The folders inside a module, the lowest first: each may include those before
# it, so there is no cycle. Tests and folders named testing/ may include all.
FOLDERS = {
    "base": ["base", "base/host", "base/loop", "base/posix"],
    "engine": ["engine", "engine/btree/page", "engine/btree", "engine/btree/zstd",
               "engine/btree/reader", "engine/backends", "engine/index", "engine/keep", "engine/keyspace",
               "engine/work", "engine/store", "engine/watch"],
    "raft": ["raft"],
    "raft/shell": ["raft/shell/leadership", "raft/shell"],
    "raft/group": ["raft/group"],
    "raft/library": ["raft/library"],
    "wal": ["wal", "wal/program"],
    "snapshot": ["snapshot"],
    "db": ["db", "db/txn", "db/guard", "db/undo"],
    "readable": ["readable"],
    "recipes": ["recipes"],
    "server": ["server", "server/stats", "server/auth", "server/callers", "server/load",
               "server/tenants", "server/lineage", "server/state", "server/space",
               "server/replication",
               "server/directory", "server/replication/shared", "server/replication/standby",
               "server/replication/seed", "server/repair",
               "server/members", "server/node", "server/rejoin"],
    "archive": ["archive/store/s3", "archive/store", "archive/format", "archive/restore", "archive/writer",
                "archive/standby", "archive"],
    "db/embed": ["db/embed", "db/embed/shared"],
    "db/archived": ["db/archived"],
    "rpc": ["rpc/x509", "rpc/net", "rpc/http", "rpc/api", "rpc/auth", "rpc/locks", "rpc/grpc",
            "rpc/gateway", "rpc/peer", "rpc/members", "rpc/monitor", "rpc/callers", "rpc"],
    "client": ["client", "client/store", "client/library"],
    "bindings": ["bindings/c", "bindings/python/core"],
    "plugins": ["plugins/postgres"],
    "plugins/kit": ["plugins/kit"],
    "member/console": ["member/console"],
    "client/discovery": ["client/discovery"],
    "member": ["member"],
    "cmd/proxy": ["cmd/proxy/cluster", "cmd/proxy/watch", "cmd/proxy"],
    "cmd": ["cmd/text", "cmd/kubernetes",
            "cmd/line", "cmd/history", "cmd/daemon/flags", "cmd/daemon", "cmd/ctl/output", "cmd/ctl/live",
            "cmd/utl/common", "cmd/utl/readers", "cmd/utl/inspect", "cmd/utl/keys", "cmd/utl/records",
            "cmd/utl/rewrite", "cmd/utl/snapshot", "cmd/utl/repair", "cmd/utl/archive",
            "cmd/utl/replication", "cmd/utl/kine", "cmd/utl", "cmd/ctl", "cmd/ctl/keys",
            "cmd/ctl/concurrency", "cmd/ctl/undo", "cmd/ctl/cluster", "cmd/ctl/access",
            "cmd/ctl/tools", "cmd"],
}
# The parts of kept history that use one of those folders, and that it uses.
SAME_LAYER = {"engine/keep/state": "engine/keyspace", "engine/keep/read": "engine/store",
              "engine/keep/work": "engine/store"}
# Mains and tests may see all.
SEE_ALL = ("cmd", "bench", "tests", "docs", "tools")

# Libraries of others that only some folders may know.
LIBRARIES = {
    "grpc/": [],
    "grpcpp/": [],
    "google/protobuf/": ["server", "rpc", "member/console", "cmd/proxy", "bindings"],
    "absl/": ["rpc"],
    # Sockets and HTTP; HTTP/2; TLS.
    "boost/": ["rpc", "client", "member/console", "client/discovery", "cmd/proxy"],
    "nghttp2/": ["rpc", "client"],
    "zlib.h": ["rpc"],
    "openssl/ssl.h": ["rpc"],
    # DNS.
    "ares.h": ["client/discovery"],
    "spdlog/": ["cmd"],
    "yaml-cpp/": ["cmd"],
    "leveldb/": ["engine"],
    "libpq-fe.h": ["plugins"],
    "postgresql/": ["plugins"],
    "nlohmann/": ["snapshot", "server", "rpc", "archive", "member/console", "client/discovery",
                  "cmd/proxy", "cmd", "readable"],
    "gtest/": [],
    "gmock/": [],
    "rapidcheck/": [],
    "benchmark/": [],
}
# Test code that lies beside what it tests, or in a folder below it.
TEST_CODE = ("_test.cc", "transcript_main.cc")
TEST_FOLDER = "/testing/"
# What of tests/ they may know.
FOR_TESTS = ("tests/plants/", "tests/harness/eventually.h", "tests/harness/plugin_calls.h",
             "tests/harness/postgres_server.h")

# raft decides and does nothing else: of base it knows the values, and of the
# system nothing that can do I/O, read a clock, start a thread or make chance.
PURE = ["raft"]
IMPURE_BASE = ["base/env.h", "base/loop.h", "base/mutex.h", "base/loop/timer_queue.h"]
IMPURE_SYSTEM = [
    "atomic", "chrono", "condition_variable", "cstdio", "ctime", "fcntl.h",
    "filesystem", "fstream", "future", "iostream", "mutex", "pthread.h",
    "random", "semaphore", "shared_mutex", "stdio.h", "thread", "time.h",
    "unistd.h",
]
