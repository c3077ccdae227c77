"""Which folder may know which: the arrows of docs/architecture.md."""

PUBLIC = "strata/"  # include/strata/, which every folder may include
SERVICES = ".grpc.pb.h"

# Every folder of the product, the lowest first. A file may include from its own folder and from those before it.
ORDER = """
    include/strata
    base base/host base/loop base/posix base/json base/cli
    raft
    engine engine/btree/page engine/btree engine/btree/zstd engine/btree/reader engine/backends engine/index
    engine/history engine/read engine/background engine/store engine/watch
    wal wal/program
    snapshot
    raft/shell/leadership raft/shell raft/group
    node/proto node/common node/stats node/auth node/limits/callers node/limits/load node/limits/tenants
    node/cluster/lineage node/state node/limits/space node/replication node/directory node/replication/shared
    node/replication/standby node/replication/seed node/repair node/cluster/members node node/cluster/rejoin
    rpc/x509 rpc/net rpc/http rpc/api rpc/auth rpc/locks rpc/grpc rpc/gateway rpc/peer rpc/members rpc/monitor
    rpc/callers rpc rpc/channel rpc/discovery
    library/db library/db/txn library/db/guard library/db/load library/db/undo
    plugins/postgres
    extras/archive/store/s3 extras/archive/store extras/archive/format extras/archive/restore extras/archive/writer
    extras/archive/standby extras/readable extras/console extras/kubernetes extras/imports extras/imports/kine
    extras/proxy/cluster extras/proxy/watch extras/proxy
    server
    library/embedded library/shared library/archived library/client library/member library/raft library/plugin_check
    recipes library/c library/python/core
    cmd/common cmd/history cmd/daemon/flags cmd/daemon cmd/ctl/output cmd/ctl/live
    cmd/utl/common cmd/utl/readers cmd/utl/inspect cmd/utl/keys cmd/utl/records cmd/utl/rewrite cmd/utl/snapshot
    cmd/utl/repair cmd/utl/archive cmd/utl/replication cmd/utl/kine cmd/utl
    cmd/ctl cmd/ctl/keys cmd/ctl/concurrency cmd/ctl/undo cmd/ctl/cluster cmd/ctl/access cmd/ctl/tools cmd
""".split()
# The parts of kept history that use one of those folders, and that it uses.
SAME_PLACE = {"engine/history/state": "engine/read", "engine/history/read": "engine/store",
              "engine/history/work": "engine/store"}
# These may include everything.
OUTSIDE = ("bench/", "tests/", "docs/", "tools/")

LAYERS = ("base/", "engine/", "wal/", "snapshot/", "raft/", "node/", "rpc/")
EXTRAS = ("extras/", "plugins/")

_STORAGE = ["base/", "engine/", "raft/", "wal/", "snapshot/", "node/"]
# Folders that may include less than the order allows: only themselves, the public headers, and these.
# The longest name that fits a file counts.
ONLY = {
    "engine/": ["base/"],
    "raft/": ["base/"],
    "raft/shell/": ["base/", "raft/", "wal/", "snapshot/"],
    "raft/group/": ["base/", "raft/", "wal/", "snapshot/"],
    "wal/": ["base/", "raft/types.h", "raft/entry_view.h"],
    "snapshot/": ["base/", "raft/types.h"],
    "library/db/": ["base/", "engine/", "node/common/lock_queue.h"],
    "library/embedded/": [*_STORAGE, "library/db/", "extras/archive/"],
    "library/shared/": [*_STORAGE, "library/db/", "library/embedded/", "extras/archive/"],
    "library/raft/": ["base/", "raft/group/", "rpc/http/", "rpc/net/", "rpc/peer/", "rpc/port_mux.h"],
    "library/plugin_check/": ["base/"],
    "library/c/": ["base/"],
    "library/python/": ["base/"],
    "recipes/": ["base/", "engine/", "library/db/", "node/common/lock_queue.h"],
    "extras/archive/": [*_STORAGE, "rpc/x509/", "rpc/net/", "rpc/http/"],
    "extras/readable/": ["base/"],
    # As someone else's plug-in would.
    "plugins/": [],
}

# Libraries of others that only some folders may know.
LIBRARIES = {
    "grpc/": [],
    "grpcpp/": [],
    "google/protobuf/": ["node", "rpc", "extras/console", "extras/proxy", "library/c", "cmd"],
    "absl/": ["rpc"],
    # Sockets and HTTP; HTTP/2; TLS.
    "boost/": ["rpc", "extras/console", "extras/proxy", "cmd"],
    "nghttp2/": ["rpc"],
    "zlib.h": ["rpc"],
    "openssl/ssl.h": ["rpc"],
    # DNS.
    "ares.h": ["rpc/discovery"],
    "spdlog/": ["cmd"],
    "yaml-cpp/": ["cmd"],
    "leveldb/": ["engine"],
    "libpq-fe.h": ["plugins"],
    "postgresql/": ["plugins"],
    "nlohmann/": ["base/json", "snapshot", "node", "rpc", "extras", "cmd"],
    "gtest/": [],
    "gmock/": [],
    "rapidcheck/": [],
    "benchmark/": [],
}
# Test code that lies beside what it tests, or in a folder below it.
TEST_CODE = ("_test.cc", "transcript_main.cc")
TEST_FOLDER = "/testing/"
# What of tests/ they may know.
FOR_TESTS = ("tests/correctness/plants/", "tests/harness/eventually.h", "tests/harness/plugin_calls.h",
             "tests/harness/postgres_server.h")

# raft decides and does nothing else: of base it knows the values, and of the
# system nothing that can do I/O, read a clock, start a thread or make chance.
PURE = ["raft"]  # without its subfolders
IMPURE_BASE = ["base/env.h", "base/loop.h", "base/mutex.h", "base/loop/timer_queue.h"]
IMPURE_SYSTEM = [
    "atomic", "chrono", "condition_variable", "cstdio", "ctime", "fcntl.h",
    "filesystem", "fstream", "future", "iostream", "mutex", "pthread.h",
    "random", "semaphore", "shared_mutex", "stdio.h", "thread", "time.h",
    "unistd.h",
]
