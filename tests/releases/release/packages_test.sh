#!/bin/bash
# Runs packages_steps.sh with a release's Debian packages, on a bare Debian that is booted in a
# container: packages_test.sh RELEASE_DIR
#
# Needs root. Debian packages are downloaded; the container itself has no network.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin
here=$(cd "$(dirname "$0")" && pwd)
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")

work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root
mkdir "$work/packages"
cp "$1"/*.deb "$here"/../../../docs/examples/{embedded.cc,quickstart.c,quickstart.py} "$work/packages"
lintian --fail-on error --tag-display-limit 0 --allow-root "$work"/packages/*.deb

# newer DEB: the same with a later version, in packages/newer.
newer() {
  mkdir -p "$work/packages/newer"
  dpkg-deb -R "$1" "$work/unpacked"
  sed -i 's/^Version: .*/&+newer/' "$work/unpacked/DEBIAN/control"
  dpkg-deb --root-owner-group -b "$work/unpacked" "$work/packages/newer" >/dev/null
}
newer "$work"/packages/strata-server_*.deb

# What the packages depend on waits in apt's cache.
echo "Making a bare Debian $suite"
mmdebstrap --quiet --variant=minbase --include=systemd-sysv,procps \
  --dpkgopt=force-unsafe-io --skip=cleanup/apt \
  --customize-hook="copy-in '$work/packages' /" \
  --customize-hook='chroot "$1" sh -c "apt-get install -qq --no-install-recommends \
    --download-only /packages/*.deb etcd-server etcd-client g++ pkg-config"' \
  "$suite" "$root"

echo "127.0.0.1 localhost" >"$root/etc/hosts"
# The static libraries need the compiler that has built them. If that is not Debian's, the container borrows it.
borrowed=()
compiler=$(realpath "$(dirname "$(g++ -print-libgcc-file-name)")/../../../..")
if [[ $compiler != /usr ]]; then
  borrowed=(--bind-ro="$compiler")
  printf '#!/bin/sh\nexec %s --sysroot=/ -Wl,-rpath,%s "$@"\n' "$compiler/bin/$(g++ -dumpmachine)-g++" \
    "$(dirname "$(realpath "$(g++ -print-file-name=libstdc++.so.6)")")" >"$root/usr/local/bin/g++"
  chmod +x "$root/usr/local/bin/g++"
fi
cp "$here/packages_steps.sh" "$root/steps.sh"
cat >"$root/etc/systemd/system/steps.service" <<'EOT'
[Unit]
After=multi-user.target
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
Type=oneshot
ExecStart=/steps.sh
StandardOutput=append:/steps.log
StandardError=append:/steps.log
[Install]
WantedBy=graphical.target
EOT
systemctl --root="$root" --quiet enable steps.service
timeout 1200 systemd-nspawn --quiet --directory="$root" --boot --register=no "${borrowed[@]}" \
  --keep-unit --private-network </dev/null >"$work/console" 2>&1 || cat "$work/console"
cat "$root/steps.log"
tail -n 1 "$root/steps.log" | grep -qx "all steps done"
