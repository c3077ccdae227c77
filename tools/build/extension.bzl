"""Strata's repositories for MODULE.bazel. Bazel 4 cannot load this file."""

load("//:repositories.bzl", "strata_module_dependencies")

def _repositories_impl(_ctx):
    strata_module_dependencies()

repositories = module_extension(implementation = _repositories_impl)
