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

# The flags of small tests and of the others. Except on Debian, glibc warns of _FORTIFY_SOURCE at -O0.
_TEST_EFFORTS = [["-O0", "-U_FORTIFY_SOURCE"], ["-O1", "-Wno-maybe-uninitialized"]]

# Libraries whose headers include etcd's messages. Their users get those precompiled.
_WITH_MESSAGES = [
    "//cmd/ctl:command",
    "//cmd/ctl/output:output",
    "//server:options",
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

def _with_precompiled(srcs, deps, variant = "", copts = []):
    """The attributes `copts` and `deps` of a target that uses a precompiled header."""
    if not [src for src in srcs if src.endswith(".cc")]:
        return {"deps": deps}
    with_messages = type(deps) == "list" and [dep for dep in deps if _absolute(dep) in _WITH_MESSAGES]
    header = ("protobuf" if with_messages else "standard") + variant
    return {
        "copts": _COPTS + copts + select({
            _APART: [],
            "//conditions:default": ["-include", "tools/build/{}.h".format(header), "-include", "tools/build/{}.own.h".format(header)],
        }),
        "deps": deps + ["//tools/build:" + header],
    }

def cc_library(name, srcs = [], deps = [], **kwargs):
    _cc_library(name = name, srcs = _sources(name, srcs), **dict(kwargs, **_with_precompiled(srcs, deps)))

def cc_binary(name, srcs, deps = [], **kwargs):
    _cc_binary(name = name, srcs = _sources(name, srcs), **dict(kwargs, **_with_precompiled(srcs, deps)))

def cc_test(name, srcs, deps = [], size = "medium", **kwargs):
    # Optimizing a test's own code takes longer than it saves. What it tests is as shipped.
    effort = _TEST_EFFORTS[0 if size == "small" else 1]
    variant = "_gtest" + effort[0] if "//tools/third_party/system:gtest" in str(deps) else ""
    kwargs.update(_with_precompiled(srcs, deps, variant, effort))
    _cc_test(name = name, srcs = _sources(name, srcs), size = size, **kwargs)

def precompiled_gtest(name, includes, generated = []):
    """Declares `name`-O0 and `name`-O1, for cc_test's two optimization levels."""
    for effort in _TEST_EFFORTS:
        precompiled_header(
            name = name + effort[0],
            copts = effort,
            generated = generated,
            includes = includes + ["gtest/gtest.h"],
            visibility = ["//:__subpackages__"],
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
