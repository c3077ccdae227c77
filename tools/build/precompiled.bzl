"""System headers that gcc parses once, instead of once for each translation unit.

gcc uses NAME.h.gch when its flags match, and otherwise reads NAME.h, so the result
is the same either way. With clang the header is empty. Never list a header of this
repository: gcc would not report it to Bazel as an input, and a change would go unnoticed.
"""

load("@strata_rules//:defs.bzl", "CcInfo", "cc_common")

def _precompile(ctx, toolchain, header):
    output = ctx.actions.declare_file(header.basename + ".gch")
    features = cc_common.configure_features(ctx = ctx, cc_toolchain = toolchain)
    variables = cc_common.create_compile_variables(
        feature_configuration = features,
        cc_toolchain = toolchain,
        user_compile_flags = ctx.fragments.cpp.copts + ctx.fragments.cpp.cxxopts + ["-x", "c++-header"],
        source_file = header.path,
        output_file = output.path,
        use_pic = True,
    )
    ctx.actions.run(
        executable = toolchain.compiler_executable,
        arguments = cc_common.get_memory_inefficient_command_line(
            feature_configuration = features,
            action_name = "c++-compile",
            variables = variables,
        ),
        inputs = depset([header], transitive = [toolchain.all_files]),
        outputs = [output],
        use_default_shell_env = True,
        progress_message = "Precompiling " + header.short_path,
    )
    return output

def _precompiled_header_impl(ctx):
    toolchain = ctx.attr._cc_toolchain[cc_common.CcToolchainInfo]
    is_gcc = "clang" not in toolchain.compiler_executable
    header = ctx.actions.declare_file(ctx.label.name + ".h")
    ctx.actions.write(header, "".join(["#include <{}>\n".format(name) for name in ctx.attr.includes if is_gcc]))
    files = [header, _precompile(ctx, toolchain, header)] if is_gcc else [header]
    root = "/".join([part for part in [ctx.bin_dir.path, ctx.label.workspace_root] if part])
    return [CcInfo(compilation_context = cc_common.create_compilation_context(
        headers = depset(files),
        quote_includes = depset([root]),
    ))]

precompiled_header = rule(
    doc = "NAME.h, which includes `includes`, and its precompiled form.",
    implementation = _precompiled_header_impl,
    fragments = ["cpp"],
    attrs = {
        "includes": attr.string_list(),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
)
