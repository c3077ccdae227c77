"""C++ code from .proto files, made by the installed protoc and grpc_cpp_plugin."""

load("@strata_protobuf//:defs.bzl", "PREFIX", "SINCE_22")
load("@strata_rules//:defs.bzl", "cc_library")

# Where this repository is: "." if it is the one that is built, and
# external/strata in a program's that uses it.
_ROOT = Label("//:BUILD.bazel").workspace_root or "."

def _generate(name, srcs, protos, flags, suffix):
    """Runs protoc on `srcs`; gives the headers and the sources it makes.

    The last of `flags` is the one that takes a folder, up to its "=".

    protobuf registers each file under its path, once per process. Ours get the prefix
    strata/, so that they cannot collide with a program's own node/proto/auth.proto.
    """
    stems = [src[:-len(".proto")] for src in srcs]
    hdrs = [stem + suffix + ".h" for stem in stems]
    ccs = [stem + suffix + ".cc" for stem in stems]
    native.genrule(
        name = name + "_gen",
        srcs = protos,
        outs = hdrs + ccs,
        cmd = """
            made=$$(mktemp -d)
            {prefix}/bin/protoc -Istrata/{package}={root}/{package} -I{prefix}/include {flags}$$made {srcs}
            for name in {outs}; do
              sed 's,^#include "strata/,#include ",' $$made/strata/{package}/$$name >$(RULEDIR)/$$name
            done
            rm -r $$made""".format(
            prefix = PREFIX,
            root = _ROOT,
            package = native.package_name(),
            flags = flags,
            srcs = " ".join(["{}/{}/{}".format(_ROOT, native.package_name(), src) for src in srcs]),
            outs = " ".join(hdrs + ccs),
        ),
        message = "Generating C++ from",
    )
    return hdrs, ccs

def cc_proto_gen(name, srcs, together = [], deps = [], visibility = None):
    """Generates and compiles the messages of `srcs`.

    Args:
      name: a cc_library; `name`_protos is the filegroup of the sources.
      srcs: .proto files of this package, imported as strata/PACKAGE/NAME.
      together: lists of `srcs`. Each is compiled, and so linked, as one unit before protobuf 22.
      deps: other cc_proto_gen targets whose files these import, as "//pkg:name".
      visibility: of the library and of the filegroup.
    """
    native.filegroup(
        name = name + "_protos",
        srcs = srcs + [dep + "_protos" for dep in deps],
        visibility = visibility,
    )
    hdrs, ccs = _generate(name, srcs, [":" + name + "_protos"], "--cpp_out=", ".pb")
    for number, group in enumerate([] if SINCE_22 else together):
        joined = [src.replace(".proto", ".pb.cc") for src in group]
        unit = "{}_{}".format(name, number)

        # Each file has two static arrays with these names. Later versions keep adding others.
        native.genrule(
            name = unit,
            srcs = joined,
            outs = [unit + ".unit.cc"],
            cmd = r"""for file in $(SRCS); do
                sed -E "s/\b(schemas|file_default_instances)\b/&_$$(basename $$file .pb.cc)/g" $$file
            done >$@""",
        )
        ccs = [unit] + [cc for cc in ccs if cc not in joined]
    cc_library(
        name = name,
        srcs = ccs,
        hdrs = hdrs,
        copts = ["-w"],
        visibility = visibility,
        deps = deps + ["//tools/third_party/system:protobuf"],
    )

def cc_grpc_gen(name, srcs, messages, visibility = None):
    """Generates and compiles the gRPC stubs of the services in `srcs`.

    Args:
      name: a cc_library, with the messages among what it exports.
      srcs: .proto files of this package.
      messages: the cc_proto_gen target of the same files, as ":name".
      visibility: of the library.
    """
    hdrs, ccs = _generate(
        name,
        srcs,
        [messages + "_protos"],
        "--plugin=protoc-gen-grpc={}/bin/grpc_cpp_plugin --grpc_out=".format(PREFIX),
        ".grpc.pb",
    )
    cc_library(
        name = name,
        srcs = ccs,
        hdrs = hdrs,
        copts = ["-w"],
        visibility = visibility,
        deps = [
            messages,
            "//tools/third_party/system:grpc",
        ],
    )
