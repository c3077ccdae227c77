"""Files that are part of a program."""

load("@strata_rules//:defs.bzl", "cc_library")

def embed(name, function, srcs, visibility = None):
    """A cc_library with the files `srcs` inside it.

    Args:
      name: of the library.
      function: `std::span<const EmbeddedFile> function()` (rpc/http/embedded.h),
        which is to be declared where it is used.
      srcs: their names, without folders, must differ.
      visibility: of the library.
    """
    script = "//tools/build:embed.py"
    native.genrule(
        name = name + "_gen",
        srcs = [script] + srcs,
        outs = [name + ".cc"],
        cmd = "/usr/bin/python3 $(location {}) $@ {} {}".format(
            script,
            function,
            " ".join(["$(location {})".format(src) for src in srcs]),
        ),
        message = "Embedding files in",
    )
    cc_library(
        name = name,
        srcs = [name + ".cc"],
        visibility = visibility,
        deps = ["//rpc/http:embedded"],
    )
