#!/bin/bash
# Serves from a release's tarball on an old and a new Debian, and from its image, which its chart
# must name: systems_test.sh RELEASE_DIR
# Needs root. Debian packages are downloaded. The programs have no network but 127.0.0.1.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin
top=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT

# The programs must report the commit of the release's source.
commit=$(git get-tar-commit-id < <(gzip -dc "$1"/strata-*-source.tar.gz))

# first_example ROOT COMMIT. The server ends with the PID namespace.
first_example() {
  local -a ctl=(chroot "$1" /usr/local/bin/stratactl --endpoints http://localhost:2379)
  ip link set lo up
  echo "127.0.0.1 localhost" >"$1/etc/hosts"
  chroot "$1" /usr/local/bin/stratad --version | grep -x "Git SHA: ${2:0:12}"
  chroot "$1" /usr/local/bin/stratad --data-dir /data --log-level error &
  until "${ctl[@]}" endpoint health >/dev/null 2>&1; do sleep 0.1; done
  "${ctl[@]}" put color blue
  "${ctl[@]}" get color --print-value-only | grep -x blue
}
export -f first_example

try() {
  timeout --signal=KILL 120 unshare --net --pid --fork --kill-child \
    bash -ec 'first_example "$@"' - "$1" "$commit"
}

for suite in bullseye trixie; do
  echo "The tarball on Debian $suite"
  mmdebstrap --quiet --variant=essential "$suite" "$work/$suite"
  tar -xf "$1"/strata-*-linux-"$(dpkg --print-architecture)".tar.gz \
    -C "$work/$suite/usr/local" --strip-components=1
  try "$work/$suite"
done

image=$("$top/tools/third_party/conda/bin/helm" template "$1"/strata-*.tgz |
  sed -n 's/^ *image: "\(.*\)"/\1/p' | sort -u)
echo "The image $image"
skopeo --insecure-policy copy --quiet "oci-archive:$(echo "$1"/strata-*-image.tar):$image" "oci:$work/layout:own"
umoci unpack --image "$work/layout:own" "$work/bundle"
try "$work/bundle/rootfs"
