"""Writes the container images as OCI archives: make_image.py VERSION OUT_DIR PROGRAM...

strata-VERSION-image.tar has localhost/strata:VERSION. strata-VERSION-etcd-tags.tar has the same
files as localhost/etcd:TAG, for tools that derive the tag from an etcd release; each tag sets the
compatibility level of its release. $ETCD_TAGS adds tags. Every tag is an index with one image for
each architecture among the programs. It also has their shared libraries, and libpq.

The same programs and libraries give the same bytes. $SOURCE_DATE_EPOCH is the time of the files.
"""
import datetime
import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import sys
import tarfile
from typing import Any, NamedTuple

import image_libraries

Json = dict[str, Any]

EPOCH = int(os.environ.get("SOURCE_DATE_EPOCH", "315532800"))
MEDIA = "application/vnd.oci.image."
# By e_machine of the ELF header.
ARCHITECTURES = {62: "amd64", 183: "arm64"}
ETCD_NAMES = {"etcd": "stratad", "etcdctl": "stratactl", "etcdutl": "stratautl"}
# The release that each level reports. etcd-operator uses the tag vX.Y.Z, and kubeadm X.Y.Z-0.
RELEASES = ["3.4.45", "3.5.33", "3.6.14", "3.7.1"]
# What kubeadm chooses for Kubernetes 1.33 to 1.37.
KUBEADM_TAGS = ["3.5.24-0", "3.6.5-0", "3.6.6-0", "3.6.8-0", "3.7.0-0"]
# Not the bundle in /etc/ssl, which also has the private CAs of this machine.
PUBLIC_CAS = pathlib.Path("/usr/share/ca-certificates/mozilla")
# The user of the Helm chart and the Compose file. A new volume inherits its directory's owner.
DATA_USER = 65532


class Entry(NamedTuple):
    """A file, a symbolic link, or with neither content nor link a directory."""

    content: bytes | None = None
    link: str = ""
    mode: int = 0o755
    owner: int = 0


def tar(entries: dict[str, Entry]) -> bytes:
    parents = {str(parent): Entry() for name in entries for parent in pathlib.PurePath(name).parents[:-1]}
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name, entry in sorted({**parents, **entries}.items()):
            info = tarfile.TarInfo(name)
            info.mode, info.mtime, info.linkname = entry.mode, EPOCH, entry.link
            info.uid = info.gid = entry.owner
            if entry.content is None:
                info.type = tarfile.SYMTYPE if entry.link else tarfile.DIRTYPE
            info.size = len(entry.content or b"")
            archive.addfile(info, io.BytesIO(entry.content or b""))
    return out.getvalue()


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def encode(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


class Layer:
    """The whole root file system of one architecture."""

    def __init__(self, architecture: str, programs: list[pathlib.Path]) -> None:
        authorities = b"".join(path.read_bytes() for path in sorted(PUBLIC_CAS.glob("*.crt")))
        if not authorities:
            sys.exit(f"{PUBLIC_CAS} has no certificates; install the package ca-certificates")
        plain = tar({
            **{f"usr/local/bin/{path.name}": Entry(path.read_bytes()) for path in programs},
            **{f"usr/local/bin/{name}": Entry(link=program) for name, program in ETCD_NAMES.items()},
            **{name: Entry(content) for name, content in image_libraries.libraries(architecture, programs).items()},
            **{name: Entry(content, mode=0o644) for name, content in image_libraries.licenses().items()},
            "etc/nsswitch.conf": Entry(b"hosts: files dns\n", mode=0o644),
            "etc/ssl/certs/ca-certificates.crt": Entry(authorities, mode=0o644),
            # Where Debian's OpenSSL looks.
            "usr/lib/ssl/cert.pem": Entry(link="../../../etc/ssl/certs/ca-certificates.crt"),
            "var/lib/strata": Entry(owner=DATA_USER),
        })
        self.diff_id = digest(plain)
        self.compressed = gzip.compress(plain, compresslevel=6, mtime=0)


class Archive:
    """An OCI image layout. It also has manifest.json, for Docker's classic image store, which
    holds one architecture: that of the first layer."""

    def __init__(self, version: str, layers: dict[str, Layer]) -> None:
        self.version = version
        self.layers = layers
        self.files: dict[str, bytes] = {}
        self.indexes: list[Json] = []
        self.for_docker: list[Json] = []

    @staticmethod
    def path(descriptor: Json) -> str:
        return "blobs/" + str(descriptor["digest"]).replace(":", "/")

    def add_blob(self, kind: str, content: bytes) -> Json:
        descriptor = {"mediaType": MEDIA + kind, "digest": digest(content), "size": len(content)}
        self.files[self.path(descriptor)] = content
        return descriptor

    def add_list(self, kind: str, **fields: object) -> Json:
        return self.add_blob(kind, encode({"schemaVersion": 2, "mediaType": MEDIA + kind, **fields}))

    def add_tag(self, name: str, variables: list[str]) -> None:
        created = datetime.datetime.fromtimestamp(EPOCH, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        manifests: list[Json] = []
        for architecture, layer in self.layers.items():
            platform = {"architecture": architecture, "os": "linux"}
            config = self.add_blob("config.v1+json", encode({
                **platform, "created": created,
                "config": {"Cmd": ["/usr/local/bin/etcd"], "Env": ["PATH=/usr/local/bin", *variables],
                           "WorkingDir": "/", "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}},
                           "Labels": {"org.opencontainers.image.version": self.version}},
                "rootfs": {"type": "layers", "diff_ids": [layer.diff_id]},
                "history": [{"created": created, "created_by": f"Strata {self.version}"}]}))
            files = self.add_blob("layer.v1.tar+gzip", layer.compressed)
            if not manifests:
                self.for_docker.append({"Config": self.path(config), "Layers": [self.path(files)], "RepoTags": [name]})
            manifests.append({**self.add_list("manifest.v1+json", config=config, layers=[files]), "platform": platform})
        # The full name: containerd and podman take it as it is.
        names = {"org.opencontainers.image.ref.name": name, "io.containerd.image.name": name}
        self.indexes.append({**self.add_list("index.v1+json", manifests=manifests), "annotations": names})

    def write(self, path: pathlib.Path) -> None:
        files = {**self.files, "oci-layout": encode({"imageLayoutVersion": "1.0.0"}),
                 "index.json": encode({"schemaVersion": 2, "manifests": self.indexes}),
                 "manifest.json": encode(self.for_docker)}
        path.write_bytes(tar({name: Entry(content, mode=0o644) for name, content in files.items()}))
        print(path)


def etcd_levels() -> dict[str, str]:
    """The compatibility level of each tag."""
    levels = {}
    usual = [tag for release in RELEASES for tag in (f"v{release}", f"{release}-0")] + KUBEADM_TAGS
    for tag in usual + os.environ.get("ETCD_TAGS", "").split():
        match = re.fullmatch(r"v?(3\.[4-7])\.[0-9]+(-[0-9]+)?", tag)
        if not match:
            sys.exit(f"ETCD_TAGS: {tag!r} is not a tag of etcd 3.4 to 3.7, such as v3.6.4 or 3.6.4-0")
        levels[tag] = match[1]
    return levels


def by_architecture(paths: list[str]) -> dict[str, list[pathlib.Path]]:
    programs: dict[str, list[pathlib.Path]] = {}
    for path in map(pathlib.Path, paths):
        content = path.read_bytes()
        if not content.startswith(b"\x7fELF") or content[18] not in ARCHITECTURES:
            sys.exit(f"{path} is not a program for amd64 or arm64")
        programs.setdefault(ARCHITECTURES[content[18]], []).append(path)
    return programs


def main() -> None:
    version, folder, *paths = sys.argv[1:]
    levels = etcd_levels()
    layers = {name: Layer(name, programs) for name, programs in by_architecture(paths).items()}
    out = pathlib.Path(folder).absolute()
    out.mkdir(parents=True, exist_ok=True)
    own = Archive(version, layers)
    own.add_tag(f"localhost/strata:{version}", [])
    own.write(out / f"strata-{version}-image.tar")
    as_etcd = Archive(version, layers)
    for tag, level in levels.items():
        as_etcd.add_tag(f"localhost/etcd:{tag}", [f"ETCD_ETCD_LEVEL={level}"])
    as_etcd.write(out / f"strata-{version}-etcd-tags.tar")


if __name__ == "__main__":
    main()
