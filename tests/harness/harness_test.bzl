"""A Python test that runs programs through the modules of tests/harness."""

load("//tools/build:python_test.bzl", "python_test")

def harness_test(name, inputs = ["//cmd:stratad"], args = [], data = [], src = None, size = "medium", **kwargs):
    """Runs `src INPUT... ARG...`.

    Args:
      name: of the test.
      inputs: programs and files, whose paths are the script's first arguments.
      args: the arguments after those.
      data: other files that the test needs.
      src: the script; `name`.py by default.
      size: of the test.
      **kwargs: as for any test.
    """
    python_test(
        name = name,
        src = src or name + ".py",
        size = size,
        args = ["$(location {})".format(label) for label in inputs] + args,
        data = inputs + data + ["//tests/harness"],
        **kwargs
    )
