"""A fuzz target: a test of a few seconds, and a long run by its own name."""

load("@strata_rules//:defs.bzl", "cc_test")

# libFuzzer reports an input that exceeds one of these. Inputs have a few kilobytes, so a larger
# allocation means that a parser has trusted a size in its input.
_MEMORY_CAPS = ["-rss_limit_mb=2048", "-malloc_limit_mb=256"]

def fuzz_target(name, deps, runs, size = "small", samples = False):
    """Makes `name` (so many random inputs) and `name`_long (ten minutes, manual).

    With --config=fuzz both are libFuzzer's; else inputs are random ones.

    Args:
      name: also of the source, name.cc
      deps: libraries
      runs: inputs of the short test
      size: of the short test
      samples: whether the source defines Samples() (input.h)
    """
    caps = select({
        "//tests/correctness/fuzz:libfuzzer": _MEMORY_CAPS,
        "//conditions:default": [],
    })
    common = {
        "srcs": [name + ".cc"],
        "linkopts": select({
            "//tests/correctness/fuzz:libfuzzer": ["-fsanitize=fuzzer"],
            "//conditions:default": [],
        }),
        "deps": deps + ["//tests/correctness/fuzz:input"] + select({
            "//tests/correctness/fuzz:libfuzzer": ["//tests/correctness/fuzz:mutator"] if samples else [],
            "//conditions:default": ["//tests/correctness/fuzz:driver"],
        }),
    }
    cc_test(
        name = name,
        size = size,
        timeout = "moderate",
        args = ["-runs=%d" % runs, "-seed=1"] + caps,
        **common
    )
    cc_test(
        name = name + "_long",
        size = "enormous",
        args = ["-runs=1000000000", "-max_total_time=600"] + caps,
        tags = ["manual"],
        **common
    )
