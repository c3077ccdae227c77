"""A test that compares stratad with etcd by the scripts of this folder."""

load("//tools/build:python_test.bzl", "python_test")

def conformance_test(name, scripts, args, data = []):
    """Runs `run.py --subject=STRATAD ARG... SCRIPT...`; `data` has the programs that `args` name."""
    python_test(
        name = name,
        size = "medium",
        src = "run.py",
        args = ["--subject=$(location //cmd:stratad)"] + args + ["$(location %s)" % script for script in scripts],
        data = [":runner", "//cmd:stratad"] + data + scripts,
    )
