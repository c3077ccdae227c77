"""The C++ toolchain of --config=arm64: conda-forge's cross compiler and Debian's libraries (tools/arm64_libraries)."""

# The flags are those that Bazel chooses for the machine's own gcc.
_BUILD = """
load("@bazel_tools//tools/cpp:unix_cc_toolchain_config.bzl", "cc_toolchain_config")

LIBRARIES = {libraries}

GCC = LIBRARIES + "/gcc"

# Debian's libraries need Debian's C library, which is newer than the compiler's own.
LIBC = "/usr/aarch64-linux-gnu"

# This libstdc++ refers to these weakly, so a static program would get null pointers for them.
WEAK = ["__pthread_key_create", "sched_yield"] + ["pthread_" + name for name in [
    "cond_broadcast", "cond_destroy", "cond_signal", "cond_wait", "create", "detach", "getspecific", "join",
    "key_create", "key_delete", "mutex_lock", "mutex_unlock", "once", "rwlock_rdlock", "rwlock_unlock",
    "rwlock_wrlock", "setspecific",
]]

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
        "--sysroot=" + LIBRARIES,
        "-idirafter" + LIBC + "/include",
        "-idirafter/usr/include",
        "-isystem" + LIBRARIES + "/usr/include/aarch64-linux-gnu",
        "-D_GLIBCXX_GTHREAD_USE_WEAK=0",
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
        LIBC,
        "/usr/include",
    ],
    dbg_compile_flags = ["-g"],
    host_system_name = "local",
    link_flags = [
        "--sysroot=" + LIBRARIES,
        "-B" + LIBC + "/lib",
        "-Wl,-rpath-link," + LIBC + "/lib",
        "-static-libgcc",
        "-L" + LIBRARIES + "/usr/lib/aarch64-linux-gnu",
        "-Wl,-z,relro,-z,now",
    ] + ["-Wl,--undefined=" + name for name in WEAK],
    # Debian's static LevelDB and protobuf need the first two. Debian's libstdc++ is too old for the image.
    link_libs = ["-lsnappy", "-lz", "-l:libstdc++.a", "-lm"],
    opt_compile_flags = ["-g0", "-O2", "-D_FORTIFY_SOURCE=1", "-DNDEBUG", "-ffunction-sections", "-fdata-sections"],
    opt_link_flags = ["-Wl,--gc-sections"],
    target_libc = "glibc",
    target_system_name = "aarch64-linux-gnu",
    tool_paths = {{
        tool: GCC + "/bin/aarch64-conda-linux-gnu-" + tool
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
