"""Headers that gcc parses once, instead of once for each translation unit.

gcc uses NAME.h.gch when its flags match, and otherwise reads NAME.h, which is only slower.
.bazelrc makes that an error in this repository. With clang the headers are empty.

gcc does not report the contents of NAME.h.gch to Bazel as inputs, so a change to one of our
headers would go unnoticed. A unit therefore also includes NAME.own.h, which names those again.
"""

load("@strata_rules//:defs.bzl", "CcInfo", "cc_common")

# Our targets pass this flag themselves, because a workspace that depends on Strata may compile as C++20.
CXX_STANDARD = "-std=c++23"

# In C++23, libstdc++ has each unit compile its own std::string and the core of std::format, which takes a
# seventh of the build's time. base/std_templates.cc has the one copy. The names of the latter are private
# to libstdc++, which declares the same for C++20.
_SHARED_TEMPLATES = """extern template class std::basic_string<char>;
#if _GLIBCXX_RELEASE == 16
namespace std::__format {
extern template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view, format_context&);
extern template _Sink_iter<wchar_t> __do_vformat_to<wchar_t, 1>(_Sink_iter<wchar_t>, wstring_view, wformat_context&);
}
#endif
"""

def _root(ctx):
    return "/".join([part for part in [ctx.bin_dir.path, ctx.label.workspace_root] if part])

def _write(ctx, suffix, includes, end = ""):
    header = ctx.actions.declare_file(ctx.label.name + suffix)
    ctx.actions.write(header, "".join(["#include {}\n".format(name) for name in includes]) + end)
    return header

def _precompile(ctx, toolchain, header, own):
    output = ctx.actions.declare_file(header.basename + ".gch")
    features = cc_common.configure_features(ctx = ctx, cc_toolchain = toolchain)
    variables = cc_common.create_compile_variables(
        feature_configuration = features,
        cc_toolchain = toolchain,
        user_compile_flags = ctx.fragments.cpp.copts + ctx.fragments.cpp.cxxopts + ctx.attr.copts + [CXX_STANDARD, "-x", "c++-header"],
        source_file = header.path,
        output_file = output.path,
        quote_include_directories = depset([_root(ctx)]),
        use_pic = True,
    )
    ctx.actions.run(
        executable = toolchain.compiler_executable,
        arguments = cc_common.get_memory_inefficient_command_line(
            feature_configuration = features,
            action_name = "c++-compile",
            variables = variables,
        ),
        inputs = depset([header] + own, transitive = [toolchain.all_files]),
        outputs = [output],
        use_default_shell_env = True,
        progress_message = "Precompiling " + header.short_path,
    )
    return output

def _precompiled_header_impl(ctx):
    toolchain = ctx.attr._cc_toolchain[cc_common.CcToolchainInfo]
    if "clang" in toolchain.compiler_executable:
        files = [_write(ctx, ".h", []), _write(ctx, ".own.h", [])]
    else:
        own = [file for file in ctx.files.generated if file.extension == "h"]
        quoted = ['"{}"'.format(file.path[len(_root(ctx)) + 1:]) for file in own]
        header = _write(ctx, ".h", ["<{}>".format(name) for name in ctx.attr.includes] + quoted, _SHARED_TEMPLATES)
        files = [header, _write(ctx, ".own.h", quoted), _precompile(ctx, toolchain, header, own)] + own
    return [CcInfo(compilation_context = cc_common.create_compilation_context(
        headers = depset(files),
        quote_includes = depset([_root(ctx)]),
    ))]

precompiled_header = rule(
    doc = "NAME.h, which includes the system's `includes` and the headers in `generated`, and its precompiled form.",
    implementation = _precompiled_header_impl,
    fragments = ["cpp"],
    attrs = {
        "copts": attr.string_list(),
        "generated": attr.label_list(),
        "includes": attr.string_list(),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
)
