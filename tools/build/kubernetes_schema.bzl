"""The descriptors of Kubernetes' kinds."""

load("@strata_rules//:defs.bzl", "cc_library")

def kubernetes_schema(name, types):
    """A cc_library with GeneratedSchema (extras/readable/schema.h), from the filegroup `types`, which may be empty."""
    script = "//tools/build:kubernetes_schema.py"
    native.genrule(
        name = name + "_gen",
        srcs = [types],
        tools = [script],
        outs = [name + ".cc"],
        cmd = "/usr/bin/python3 $(location {}) $@ $(SRCS)".format(script),
    )
    cc_library(name = name, srcs = [name + ".cc"])
