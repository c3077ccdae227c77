"""Bazel's rules for C++, with the files of a target compiled as one unit (unit.py).

With --config=apart each file is compiled separately, without a precompiled header. That is
slower for a whole build and quicker after a change to one file, and it finds missing includes.
"""

load("@strata_rules//:defs.bzl", _cc_binary = "cc_binary", _cc_library = "cc_library", _cc_test = "cc_test")
load(":precompiled.bzl", "CXX_STANDARD", "precompiled_header")

_APART = "//tools/build:apart"
_SCRIPT = "//tools/build:unit.py"

# gcc takes every file of a unit for a header, and would warn of the linkage of its types.
_COPTS = [CXX_STANDARD, "-Wno-subobject-linkage"]

def _without(passes):
    """The flags that turn off these passes of gcc. clang has no such flags."""
    return select({
        "//tools/build:clang": [],
        "//conditions:default": ["-fno-" + each for each in passes],
    })

# These take a seventh of gcc's time at -O2, and gain about 1% in the benchmarks.
_COSTLY_PASSES = ["gcse", "ipa-icf", "rerun-cse-after-loop", "schedule-insns2", "thread-jumps"]

# These take a quarter of gcc's optimizing at -O1.
_COSTLY_PASSES_AT_O1 = [
    "cprop-registers",
    "forward-propagate",
    "if-conversion",
    "if-conversion2",
    "inline-functions-called-once",
    "ipa-modref",
    "move-loop-invariants",
    "shrink-wrap",
    "thread-jumps",
    "tree-bit-ccp",
    "tree-dominator-opts",
    "tree-loop-optimize",
    "tree-pta",
    "tree-reassoc",
    "tree-sink",
    "tree-slsr",
]

# The flags of each level of optimization; "" is the build's own. gcc accepts a precompiled header only
# at the level at which it was made. Except on Debian, glibc warns of _FORTIFY_SOURCE at -O0.
_LEVELS = {
    "": _without(_COSTLY_PASSES),
    "-O0": ["-O0", "-U_FORTIFY_SOURCE"],
    "-O1": ["-O1", "-Wno-maybe-uninitialized"] + _without(_COSTLY_PASSES_AT_O1),
}

# Folders and targets at -O1, because their code runs rarely, or mostly waits for a disk or the network.
# Not -O0: the linker could then choose their copy of a standard template for the hot paths too.
_QUICK = [
    "//base/cli",
    "//base/json:json",
    "//bench/commands",
    "//bench/report",
    "//cmd",
    "//extras/archive",
    "//extras/console",
    "//extras/imports",
    "//extras/kubernetes",
    "//extras/proxy",
    "//extras/readable",
    "//library/member",
    "//library/plugin_check",
    "//node/auth",
    "//node/cluster/lineage",
    "//node/cluster/rejoin",
    "//node/limits/space",
    "//node/limits/tenants",
    "//node/repair",
    "//node/replication/seed",
    "//node/replication/standby",
    "//node:directory",
    "//node:members",
    "//node:read_only_store",
    "//node:shared_replication",
    "//plugins/postgres",
    "//rpc/api:message_table",
    "//rpc/discovery",
    "//rpc/http:client",
    "//rpc/locks",
    "//rpc/members",
    "//rpc/monitor:metrics",
    "//rpc/x509",
    "//rpc:port_mux",
    "//rpc:services",
    "//server",
    "//snapshot:snap_file",
    "//tests/correctness/whole",
]

# Folders at -O0, because optimizing them takes longer than they ever run.
_UNOPTIMIZED = [
    "//docs/examples",
    "//tests/etcd/conformance",
    "//tests/library/client",
    "//tests/server/logs",
]

# Libraries whose headers include etcd's messages. Their users get those precompiled.
_WITH_MESSAGES = [
    "//cmd/ctl:command",
    "//cmd/ctl/output:output",
    "//server:server",
    "//node/proto:messages_cc",
    "//node/proto:services_cc",
    "//rpc:services",
    "//rpc/api:api",
    "//rpc/testing:member",
    "//node:directory",
    "//node:node",
    "//node:sim_node",
    "//node:state",
    "//node:test_requests",
    "//node/auth:auth",
    "//node/limits/space:space",
    "//node/limits/tenants:tenants",
    "//tests/correctness/sim:cluster",
]

def _absolute(label):
    if label.startswith(":"):
        return "//" + native.package_name() + label
    return label if ":" in label else label + ":" + label.split("/")[-1]

def _level(name, default = ""):
    label = _absolute(":" + name)
    for level, places in [("-O0", _UNOPTIMIZED), ("-O1", _QUICK)]:
        if [place for place in places if label == place or label.replace(":", "/").startswith(place + "/")]:
            return level
    return default

def _glob(files, exclude, suffix):
    """The files with this suffix that cc_library's `files` and `exclude` select."""
    include, exclude = [
        [name if name.endswith((".cc", ".h")) else name + suffix for name in names]
        for names in [files, exclude]
    ]
    found = native.glob(include, exclude = exclude + ["**/*_test.cc"], allow_empty = True)
    return [file for file in found if file.endswith(suffix)]

def _sources(name, srcs):
    """What is compiled for `srcs`. `name`_sources is the filegroup of the .cc files."""
    files = [src for src in srcs if src.endswith(".cc")]
    if files:
        native.filegroup(name = name + "_sources", srcs = files, visibility = ["//tests:__subpackages__"])
    if len(files) < 2:
        return srcs
    native.genrule(
        name = name + "_unit",
        srcs = [_SCRIPT, name + "_sources"],
        outs = [name + ".unit.cc"],
        cmd = "/usr/bin/python3 $(location {}) $@ $(locations {}_sources)".format(_SCRIPT, name),
        message = "Joining",
    )
    return select({
        _APART: srcs,
        "//conditions:default": [name + "_unit"] + [src for src in srcs if src not in files],
    })

def _with_precompiled(srcs, deps, level, variant = ""):
    """The attributes `copts` and `deps` of a target that uses a precompiled header."""
    if not [src for src in srcs if src.endswith(".cc")]:
        return {"deps": deps}
    with_messages = type(deps) == "list" and [dep for dep in deps if _absolute(dep) in _WITH_MESSAGES]
    header = ("protobuf" if with_messages else "standard") + variant + level
    return {
        "copts": _COPTS + _LEVELS[level] + select({
            _APART: [],
            "//conditions:default": ["-include", "tools/build/{}.h".format(header), "-include", "tools/build/{}.own.h".format(header)],
        }),
        "deps": deps + ["//tools/build:" + header],
    }

def cc_library(name, files = [], exclude = [], srcs = [], hdrs = [], deps = [], **kwargs):
    """Bazel's rule, with two more attributes.

    Args:
      name: of the library.
      files: sources and headers. "a/b" means a/b.cc and a/b.h, and "a/*" the folder a without its tests.
      exclude: what `files` leaves out, in the same form.
      srcs: other sources.
      hdrs: other headers.
      deps: as usual.
      **kwargs: as usual.
    """
    for each in files + exclude:
        if not _glob([each], [], ".cc") + _glob([each], [], ".h"):
            fail("{} names no file".format(each))
    srcs = srcs + _glob(files, exclude, ".cc")
    kwargs.update(_with_precompiled(srcs, deps, _level(name)))
    _cc_library(name = name, srcs = _sources(name, srcs), hdrs = hdrs + _glob(files, exclude, ".h"), **kwargs)

def cc_binary(name, srcs, deps = [], **kwargs):
    kwargs.update(_with_precompiled(srcs, deps, _level(name)))
    _cc_binary(name = name, srcs = _sources(name, srcs), **kwargs)

def cc_test(name, srcs, deps = [], size = "medium", **kwargs):
    # Optimizing a test's own code takes longer than it saves. What it tests is as shipped.
    level = "-O0" if size == "small" else _level(name, default = "-O1")
    variant = "_gtest" if "//tools/third_party/system:gtest" in str(deps) else ""
    kwargs.update(_with_precompiled(srcs, deps, level, variant))
    _cc_test(name = name, srcs = _sources(name, srcs), size = size, **kwargs)

def precompiled_headers(name, includes, generated = []):
    """Declares a header for each level: `name`, `name`-O1, `name`_gtest-O0 and so on."""
    for level, copts in _LEVELS.items():
        for variant, more in [("", [])] + ([("_gtest", ["gtest/gtest.h"])] if level else []):
            precompiled_header(
                name = name + variant + level,
                copts = copts,
                generated = generated,
                includes = includes + more,
                tags = ["manual"],
            )

def all_cc():
    """The last line of a package with C++: declares :all_cc, which clang-tidy reads."""
    native.filegroup(
        name = "all_cc",
        testonly = True,
        srcs = [name for name, rule in native.existing_rules().items() if rule["kind"].startswith("cc_")],
        tags = ["manual"],
        visibility = ["//tests/checks:__pkg__"],
    )
