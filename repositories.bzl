"""What a WORKSPACE has to declare for Strata: load this, and call strata_dependencies()."""

def _stub_impl(ctx):
    # By its path, for .bazelignore says that there is no package of ours.
    folder = ctx.path(Label("//:WORKSPACE")).dirname.get_child("tools").get_child("third_party").get_child("bazel")
    for file in folder.get_child(ctx.attr.stub).readdir():
        ctx.symlink(file, file.basename)

_stub = repository_rule(
    implementation = _stub_impl,
    attrs = {"stub": attr.string(doc = "A folder of tools/third_party/bazel.")},
    local = True,
)

_ROCKSDB = """load("@strata_rules//:defs.bzl", "cc_library")

cc_library(
    name = "rocksdb",
    hdrs = glob(["include/**/*.h"], allow_empty = True),
    includes = ["include"],
    linkopts = {},
    visibility = ["//visibility:public"],
)
"""

def _rocksdb_impl(ctx):
    prefix = ctx.os.environ.get("STRATA_ROCKSDB", "")
    linkopts = ["-lrocksdb"]
    if prefix:
        library = prefix + "/lib/librocksdb.so"
        headers = prefix + "/include/rocksdb"
        if not (prefix.startswith("/") and ctx.path(library).exists and ctx.path(headers).exists):
            fail("STRATA_ROCKSDB={}: expected the absolute path of a directory".format(prefix) +
                 " with lib/librocksdb.so and include/rocksdb; correct or unset it")
        ctx.symlink(headers, "include/rocksdb")

        # It may need the newer libstdc++ next to it, which only the loader sees.
        linkopts = [library, "-Wl,-rpath," + prefix + "/lib", "-Wl,--allow-shlib-undefined"]
    ctx.file("BUILD.bazel", _ROCKSDB.format(linkopts))

# For the benchmarks: the system's RocksDB, or the one installed in $STRATA_ROCKSDB.
_rocksdb = repository_rule(implementation = _rocksdb_impl, environ = ["STRATA_ROCKSDB"], local = True)

def _abseil_linkopts(ctx, prefix):
    """Returns flags that link those of Abseil's shared libraries that a program calls.

    pkg-config knows the exact list, but pkgconf 1.8 takes up to a minute to walk Abseil's graph.
    """
    found = ctx.execute(["find", prefix + "/lib/", prefix + "/lib64/", "-maxdepth", "2", "-name", "libabsl_*.so"])
    names = {path.rpartition("/lib")[2][:-len(".so")]: True for path in found.stdout.splitlines()}
    if not names:
        fail("the protobuf in {0} needs Abseil, but {0}/lib has no libabsl_*.so; install it".format(prefix))
    return ["-Wl,--push-state,--as-needed"] + ["-l" + name for name in sorted(names)] + ["-Wl,--pop-state"]

def _protobuf_impl(ctx):
    prefix = ctx.os.environ.get("STRATA_PROTOBUF") or "/usr"
    if prefix != "/usr" and not (prefix.startswith("/") and ctx.path(prefix + "/bin/protoc").exists):
        fail("STRATA_PROTOBUF={}: expected the absolute path of a directory".format(prefix) +
             " with bin/protoc; correct or unset it")

    # This header came with protobuf 22. Since then, generated code calls dozens of Abseil's libraries.
    since_22 = ctx.path(prefix + "/include/google/protobuf/json/json.h").exists
    abseil = _abseil_linkopts(ctx, prefix) if since_22 else []
    ctx.file("BUILD.bazel")
    ctx.file("defs.bzl", "ABSEIL_LINKOPTS = %r\nPREFIX = %r\nSINCE_22 = %r\n" % (abseil, prefix, since_22))

# Where protoc is and how to link its code: the system's, or the one installed in $STRATA_PROTOBUF.
_protobuf = repository_rule(
    implementation = _protobuf_impl,
    environ = ["STRATA_PROTOBUF"],
    local = True,
)

def strata_module_dependencies():
    """Declares the repositories that MODULE.bazel uses."""
    _stub(name = "strata_rules", stub = "module_rules")
    _protobuf(name = "strata_protobuf")
    _rocksdb(name = "strata_rocksdb")

def strata_dependencies():
    """Declares what Bazel 4 would download, as stubs of a few lines, and Strata's own repositories.

    A repository that the WORKSPACE has already declared stays as it is.
    """
    for name in ["rules_cc", "rules_java", "remote_coverage_tools"]:
        if not native.existing_rule(name):
            _stub(name = name, stub = name)
    if not native.existing_rule("strata_rules"):
        _stub(name = "strata_rules", stub = "native_rules")
    if not native.existing_rule("strata_protobuf"):
        _protobuf(name = "strata_protobuf")
    if not native.existing_rule("strata_rocksdb"):
        _rocksdb(name = "strata_rocksdb")
