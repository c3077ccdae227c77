"""Libraries of the product with mistakes planted in them."""

load("@strata_rules//:defs.bzl", "cc_library")

def planted(name, libraries, lists = None, private_hdrs = []):
    """Copies of libraries with the mistakes of `name`.txt, in place of the real ones.

    They come before the libraries' archives when a test is linked, so that nothing
    is left to be taken from there.

    Args:
      name: a cc_library.
      libraries: those whose files have a mistake, as "//package:name".
      lists: files of mistakes in place of `name`.txt. They share one copy, which is compiled once.
      private_hdrs: headers that they do not give to others.
    """
    lists = lists or [name + ".txt"]
    sources = [library + "_sources" for library in libraries]
    native.genrule(
        name = name + "_copies",
        testonly = True,
        srcs = lists + ["plant.py", "//tools/build:unit.py"] + sources,
        outs = [name + ".unit.cc"],
        cmd = " && ".join([
            "/usr/bin/python3 $(location plant.py) {} $@.copies {}".format(
                ",".join(["$(location {})".format(file) for file in lists]),
                " ".join(["$(locations {})".format(group) for group in sources]),
            ),
            "/usr/bin/python3 $(location //tools/build:unit.py) $@ $$(find $@.copies -name '*.cc' | sort)",
            "rm -r $@.copies",
        ]),
        message = "Planting mistakes in",
    )
    cc_library(
        name = name,
        testonly = True,
        srcs = [name + ".unit.cc"] + private_hdrs,
        # The originals are compiled with all warnings.
        copts = ["-w", "-O1"],
        # lld may still take an original, for a standard template that gtest needs. The first
        # definition then counts, which is the copy's.
        linkopts = ["-Wl,--allow-multiple-definition"],
        deps = libraries + [":planted"],
        alwayslink = True,
    )
