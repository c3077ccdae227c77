"""The C++ library as it is installed: its archives, and the headers that they take."""

load("@strata_rules//:defs.bzl", "CcInfo", "cc_common")

def _objects(target, with_deps):
    # Position-independent, so that they can go into a shared library.
    return [
        file
        for linked in target[CcInfo].linking_context.linker_inputs.to_list()
        if with_deps or linked.owner == target.label
        for library in linked.libraries
        for file in library.pic_objects or library.objects
    ]

def _installed_library_impl(ctx):
    info = cc_common.merge_cc_infos(cc_infos = [dep[CcInfo] for dep in ctx.attr.deps + ctx.attr.alone.keys()])
    objects = {
        (file, "lib{}.a".format(name)): file
        for targets, with_deps in [(ctx.attr.alone, False), (ctx.attr.archives, True)]
        for target, names in targets.items()
        for name in names.split(" ")
        for file in _objects(target, with_deps)
    }
    headers = [file for file in info.compilation_context.headers.to_list() if file.path.startswith("include/strata/")]
    folder = ctx.actions.declare_directory(ctx.label.name)
    arguments = ctx.actions.args()
    arguments.add(folder.path)
    for file, archive in objects:
        arguments.add(file, format = "--object=%s:" + archive)
    for target, place in ctx.attr.copies.items():
        arguments.add_all(target.files, format_each = "--copy=%s:" + place)
    arguments.add_all(headers)
    arguments.use_param_file("@%s")
    arguments.set_param_file_format("multiline")
    ctx.actions.run(
        executable = "/usr/bin/python3",
        arguments = ["-B", ctx.file._collect.path, arguments],
        inputs = objects.values() + headers + ctx.files.copies + [ctx.file._collect],
        outputs = [folder],
        mnemonic = "InstalledLibrary",
        progress_message = "Collecting the library",
    )
    return [DefaultInfo(files = depset([folder]), runfiles = ctx.runfiles([folder]))]

installed_library = rule(
    doc = """A folder with the archives, and include/ with the public headers of `deps`.""",
    implementation = _installed_library_impl,
    attrs = {
        "alone": attr.label_keyed_string_dict(providers = [CcInfo], doc = "Like `archives`, without dependencies."),
        "archives": attr.label_keyed_string_dict(
            providers = [CcInfo],
            doc = "Libraries, and the archives that get their objects and those of their dependencies.",
        ),
        "copies": attr.label_keyed_string_dict(allow_files = True, doc = "More files, and the subfolder for each."),
        "deps": attr.label_list(providers = [CcInfo]),
        "_collect": attr.label(default = "//packaging:library/collect.py", allow_single_file = True),
    },
)
