"""clang-tidy over the C++ of some targets.

The files of a top folder are read together, in an action of their own, so Bazel reads
folders side by side and only again when a file, a header or .clang-tidy changed.
"""

load("@strata_rules//:defs.bzl", "CcInfo", "cc_common")
load(":precompiled.bzl", "CXX_STANDARD")

TidyInfo = provider(
    doc = "What clang-tidy is to read.",
    fields = {
        "joined": "of a generated unit: the C++ files that it is made of",
        "sources": "a depset of structs: the C++ files of a target, and how they are compiled",
    },
)

def _tidy_aspect_impl(target, ctx):
    below = [src[TidyInfo] for src in getattr(ctx.rule.attr, "srcs", []) if TidyInfo in src]
    files = [file for file in getattr(ctx.rule.files, "srcs", []) if file.is_source and file.extension == "cc"]
    if not ctx.rule.kind.startswith("cc_"):
        return [TidyInfo(sources = depset(transitive = [info.sources for info in below]), joined = files)]
    files += [file for info in below for file in info.joined]
    return [TidyInfo(sources = depset([struct(files = tuple(files), info = target[CcInfo])]), joined = [])]

_tidy_aspect = aspect(
    implementation = _tidy_aspect_impl,
    attr_aspects = ["srcs"],
)

def _top_folder(file):
    return file.dirname.split("/")[0]

def _read_folder(ctx, folder, targets):
    """Declares the report of what the targets have below one top folder."""
    name = folder.replace(".", "top")
    report = ctx.actions.declare_file("{}-{}.tidy".format(ctx.label.name, name))
    compilation = cc_common.merge_cc_infos(cc_infos = [target.info for target in targets]).compilation_context
    sources = depset([file for target in targets for file in target.files if _top_folder(file) == folder]).to_list()
    flags = [CXX_STANDARD, "-Wthread-safety", "-nostdinc++"]

    # clang would otherwise read the standard library of Debian's older gcc.
    for path in ctx.attr._cc_toolchain[cc_common.CcToolchainInfo].built_in_include_directories:
        if "/c++" in path:
            flags += ["-isystem", path]
    for path in compilation.quote_includes.to_list():
        flags += ["-iquote", path]
    for path in compilation.system_includes.to_list() + compilation.includes.to_list():
        flags += ["-isystem", path]
    flags += ["-D" + define for define in compilation.defines.to_list()]
    ctx.actions.run(
        executable = ctx.executable._python,
        arguments = [ctx.file._tidy.path, report.path] + [file.path for file in sources] + ["--"] + flags,
        inputs = depset(sources + [ctx.file._config, ctx.file._tidy, ctx.file._unit], transitive = [compilation.headers]),
        outputs = [report],
        mnemonic = "ClangTidy",
        progress_message = "Reading " + folder,
    )
    return report

def _tidy_test_impl(ctx):
    folders = {}
    for target in depset(transitive = [target[TidyInfo].sources for target in ctx.attr.targets]).to_list():
        for folder in {_top_folder(file): True for file in target.files}:
            folders.setdefault(folder, []).append(target)
    reports = [_read_folder(ctx, folder, folders[folder]) for folder in sorted(folders)]
    read = [file.path for targets in folders.values() for target in targets for file in target.files]
    ctx.actions.write(ctx.outputs.sources, "\n".join(depset(read).to_list()))
    ctx.actions.write(
        output = ctx.outputs.executable,
        is_executable = True,
        content = "\n".join([
            "#!/bin/sh",
            "# Fails if a report says something, or if there is none.",
            "set -- {}".format(" ".join([report.short_path for report in reports])),
            "cat \"$@\" </dev/null",
            "echo \"$# folders read\"",
            "[ $# -gt 0 ] && [ -z \"$(cat \"$@\" </dev/null)\" ]",
            "",
        ]),
    )
    return [DefaultInfo(runfiles = ctx.runfiles(files = reports))]

tidy_test = rule(
    doc = "Passes if clang-tidy finds nothing in the targets. NAME.sources lists their files.",
    implementation = _tidy_test_impl,
    test = True,
    outputs = {"sources": "%{name}.sources"},
    attrs = {
        "targets": attr.label_list(aspects = [_tidy_aspect]),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
        "_config": attr.label(default = "//:.clang-tidy", allow_single_file = True),
        "_tidy": attr.label(default = "//tools/build:run_tidy.py", allow_single_file = True),
        "_unit": attr.label(default = "//tools/build:unit.py", allow_single_file = True),
        "_python": attr.label(
            default = "//tools/build:run_python.sh",
            allow_single_file = True,
            executable = True,
            cfg = "exec",
        ),
    },
)
