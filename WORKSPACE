workspace(name = "strata")

load("//:repositories.bzl", "strata_dependencies")

strata_dependencies()

load("//tools/build:arm64.bzl", "arm64_toolchain")

arm64_toolchain(name = "arm64_toolchain")
