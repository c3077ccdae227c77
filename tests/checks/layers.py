"""Which folder may know which: the arrows of docs/architecture.md."""

ROOT = ""  # strata.h, the facade for embedding

MESSAGES = "rpc/proto/"
SERVICES = ".grpc.pb.h"

# What the files of a folder may include, beside their own folder's.
MAY_INCLUDE = {
    "base": [],
    "engine": ["base/"],
    "raft": ["base/"],
    "wal": ["base/", "raft/types.h"],
    "snapshot": ["base/", "raft/types.h"],
    # Commands in the log are messages of the API: messages, not services.
    "server": ["base/", "engine/", "raft/", "wal/", "snapshot/", MESSAGES],
    ROOT: ["strata_client.h", "strata_version.h", "call_gate.h", "db_options.h", "own_result.h", "txn_shape.h",
           "watch_reader.h", "write_gate.h", "base/", "engine/", "raft/",
           "wal/", "snapshot/", "server/", "rpc/client/", MESSAGES],
    "rpc": ["base/", "engine/", "raft/", "wal/", "snapshot/", "server/"],
    # They stand on what a store is to a program, near or far.
    "recipes": ["strata.h", "strata_client.h", "base/", "engine/"],
}
# The folders inside a module, the lowest first: each may include those before
# it, so there is no circle. Tests and folders named testing/ may see all.
FOLDERS = {
    "base": ["base", "base/loop", "base/posix"],
    "engine": ["engine", "engine/btree/page", "engine/btree/free", "engine/btree",
               "engine/backends", "engine/index", "engine/keyspace", "engine/work",
               "engine/store", "engine/watch"],
    "raft": ["raft"],
    "wal": ["wal"],
    "snapshot": ["snapshot"],
    "server": ["server", "server/stats", "server/auth", "server/load",
               "server/state", "server/space",
               "server/replication/leadership", "server/replication",
               "server/directory", "server/members", "server/node"],
    "rpc": ["rpc/proto", "rpc/x509", "rpc/net", "rpc/http", "rpc/api", "rpc/auth", "rpc/locks", "rpc/grpc",
            "rpc/client", "rpc/client/store",
            "rpc/gateway", "rpc/peer", "rpc/members", "rpc/bootstrap",
            "rpc/monitor", "rpc/console", "rpc", "rpc/proxy/cluster", "rpc/proxy/watch", "rpc/proxy"],
    "recipes": ["recipes"],
    "cmd": ["cmd/text",
            "cmd/line", "cmd/daemon/flags", "cmd/daemon", "cmd/ctl/output", "cmd/utl/reading", "cmd/utl",
            "cmd/ctl/live", "cmd/ctl", "cmd/ctl/keys",
            "cmd/ctl/concurrency", "cmd/ctl/cluster", "cmd/ctl/access",
            "cmd/ctl/tools", "cmd"],
}
# Headers that moved, under the names by which embedding programs may include
# them. Nothing here does.
FORWARDS = ["engine/backend_dir.h", "engine/store.h", "engine/watch_hub.h"]
# Of files beside tests, in a folder of FOLDERS: more are two jobs.
FILES_MAX = 30
# Mains and tests may see all.
SEE_ALL = ("cmd", "bench", "tests", "docs", "tools")

# Libraries of others that only some folders may know.
LIBRARIES = {
    "grpc/": [],
    "grpcpp/": [],
    "google/protobuf/": ["server", "rpc"],
    "absl/": ["rpc"],
    # Sockets and HTTP; HTTP/2; TLS.
    "boost/": ["rpc"],
    "nghttp2/": ["rpc"],
    "zlib.h": ["rpc"],
    "openssl/ssl.h": ["rpc"],
    # DNS.
    "ares.h": ["rpc"],
    "spdlog/": ["cmd"],
    "yaml-cpp/": ["cmd"],
    "leveldb/": ["engine"],
    "CLI/": [],
    "nlohmann/": ["snapshot", "server", "rpc", "cmd"],
    "gtest/": [],
    "gmock/": [],
    "rapidcheck/": [],
    "benchmark/": [],
}
# Test code that lies beside what it tests, or in a folder below it.
TEST_CODE = ("_test.cc", "transcript_main.cc")
TEST_FOLDER = "/testing/"
# What of tests/ they may know.
FOR_TESTS = "tests/plants/"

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
