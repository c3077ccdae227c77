"""What a WORKSPACE has to declare for Strata: load this, and call strata_dependencies()."""

def _stub_impl(ctx):
    # By its path, for .bazelignore says that there is no package of ours.
    folder = ctx.path(Label("//:WORKSPACE")).dirname.get_child("third_party").get_child("bazel")
    for file in folder.get_child(ctx.attr.stub).readdir():
        ctx.symlink(file, file.basename)

_stub = repository_rule(
    implementation = _stub_impl,
    attrs = {"stub": attr.string(doc = "A folder of third_party/bazel.")},
    local = True,
)

_ROCKSDB = """cc_library(
    name = "rocksdb",
    hdrs = glob(["include/**/*.h"]),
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

def strata_dependencies():
    """Declares what Bazel 4 would download, as stubs of a few lines, and the benchmarks' RocksDB.

    A repository that the WORKSPACE has already declared stays as it is.
    """
    for name in ["rules_cc", "rules_java", "remote_coverage_tools"]:
        if not native.existing_rule(name):
            _stub(name = name, stub = name)
    if not native.existing_rule("strata_rocksdb"):
        _rocksdb(name = "strata_rocksdb")
