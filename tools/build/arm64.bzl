"""The C++ toolchain of --config=arm64: Debian's cross compiler, and tools/third_party/arm64."""

# The flags are those that Bazel chooses for the machine's own gcc.
_BUILD = """
load("@bazel_tools//tools/cpp:unix_cc_toolchain_config.bzl", "cc_toolchain_config")

LIBRARIES = {libraries}

cc_toolchain_suite(
    name = "toolchain",
    toolchains = {{"aarch64": ":gcc"}},
    visibility = ["//visibility:public"],
)

sh_binary(
    name = "emulator",
    srcs = ["qemu-aarch64"],
    visibility = ["//visibility:public"],
)

filegroup(name = "empty")

cc_toolchain(
    name = "gcc",
    all_files = ":empty",
    compiler_files = ":empty",
    dwp_files = ":empty",
    linker_files = ":empty",
    objcopy_files = ":empty",
    strip_files = ":empty",
    supports_param_files = 1,
    toolchain_config = ":config",
)

cc_toolchain_config(
    name = "config",
    abi_libc_version = "glibc",
    abi_version = "aarch64",
    compile_flags = [
        "-isystem" + LIBRARIES + "/usr/include",
        "-isystem" + LIBRARIES + "/usr/include/aarch64-linux-gnu",
        "-U_FORTIFY_SOURCE",
        "-fstack-protector",
        "-fno-omit-frame-pointer",
        "-Wno-free-nonheap-object",
        "-Wno-psabi",
    ],
    compiler = "gcc",
    cpu = "aarch64",
    cxx_builtin_include_directories = [
        LIBRARIES,
        "/usr/aarch64-linux-gnu/include",
        "/usr/include",
        "/usr/lib/gcc-cross/aarch64-linux-gnu",
    ],
    dbg_compile_flags = ["-g"],
    host_system_name = "local",
    link_flags = [
        "-L" + LIBRARIES + "/usr/lib/aarch64-linux-gnu",
        "-Wl,-z,relro,-z,now",
    ],
    # Debian's static LevelDB and protobuf need the first two.
    link_libs = ["-lsnappy", "-lz", "-lstdc++", "-lm"],
    opt_compile_flags = ["-g0", "-O2", "-D_FORTIFY_SOURCE=1", "-DNDEBUG", "-ffunction-sections", "-fdata-sections"],
    opt_link_flags = ["-Wl,--gc-sections"],
    target_libc = "glibc",
    target_system_name = "aarch64-linux-gnu",
    tool_paths = {{
        tool: "/usr/bin/aarch64-linux-gnu-" + tool
        for tool in ["ar", "cpp", "dwp", "gcc", "gcov", "ld", "llvm-cov", "nm", "objcopy", "objdump", "strip"]
    }},
    toolchain_identifier = "aarch64-linux-gnu",
    unfiltered_compile_flags = ["-fno-canonical-system-headers"],
)
"""

def _arm64_toolchain_impl(ctx):
    libraries = ctx.path(Label("//:WORKSPACE")).dirname.get_child("tools").get_child("third_party").get_child("arm64")
    if not libraries.get_child("packages").exists:
        fail("the libraries for arm64 are missing; run tools/setup arm64")
    ctx.symlink(str(libraries) + "/emulator/usr/bin/qemu-aarch64", "qemu-aarch64")
    ctx.file("BUILD.bazel", _BUILD.format(libraries = repr(str(libraries))))

arm64_toolchain = repository_rule(implementation = _arm64_toolchain_impl, local = True)
