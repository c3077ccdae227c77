#!/bin/bash
# What a user does with the packages, from the first install to the last purge, on
# a booted Debian without a network. packages_test.sh puts the packages there.
set -Eeuo pipefail
shopt -s inherit_errexit
export DEBIAN_FRONTEND=noninteractive HOME=/root
trap 'echo "line $LINENO failed: $BASH_COMMAND"; journalctl --no-pager -n 30 -u "strata*" -u etcd' ERR
server=$(ls /packages/strata-server_*.deb)
client=$(ls /packages/strata-client_*.deb)

step() { echo "--- $* ($SECONDS s)"; }
quietly() {
  "$@" >/tmp/log 2>&1 || {
    cat /tmp/log
    return 1
  }
}
apt() { quietly apt-get -y --no-install-recommends --allow-downgrades "$@"; }
is() { [[ $1 == "$2" ]] || { echo "got '$1', not '$2'"; return 1; }; }
value() { etcdctl get --print-value-only "$1"; }
within() {  # SECONDS COMMAND...
  local end=$((SECONDS + $1))
  until "${@:2}" >/dev/null 2>&1; do
    ((SECONDS < end)) || { "${@:2}"; return 1; }
    sleep 0.1
  done
}

step "install: it serves, and a put and a get take no second"
apt install "$server" "$client"
within 60 systemctl is-active strata
begun=$(date +%s%N)
is "$(etcdctl put greeting hello)" OK
is "$(stratactl get greeting --print-value-only)" hello
took=$((($(date +%s%N) - begun) / 1000000))
echo "$took ms"
((took < 1000))
is "$(ps -o user= -C stratad)" strata
is "$(stat -c '%U %a' /var/lib/strata/default)" "strata 700"

step "a member that dies comes back, with what it acknowledged"
systemctl kill --signal=KILL strata
within 60 value greeting
is "$(value greeting)" hello

step "a second member on the host"
cat >/etc/default/strata-second <<EOT
ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:3379
ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:3379
EOT
systemctl start strata@second
is "$(stratactl --endpoints 127.0.0.1:3379 put greeting second)" OK
is "$(value greeting)" hello
systemctl stop strata@second

step "a backup"
systemctl start strata-backup
stratautl snapshot status /var/lib/strata-backup/strata-*.db

step "upgrade: settings and data stay, and it runs the new one"
echo 'ETCD_LOG_LEVEL=warn' >>/etc/default/strata
before=$(systemctl show -P MainPID strata)
apt install /packages/newer/strata-server_*.deb
within 60 value greeting
[[ $(systemctl show -P MainPID strata) != "$before" ]]
grep -q ETCD_LOG_LEVEL /etc/default/strata

step "the package warns of another installation that hides it"
touch /usr/local/bin/stratad
apt install "$server"
grep 'warning: /usr/local/bin/stratad is used instead' /tmp/log
rm /usr/local/bin/stratad

step "remove keeps data and settings, and they are there after a new install"
apt remove strata-server
is "$(systemctl is-active strata || true)" inactive
[[ -d /var/lib/strata/default/member ]]
apt install "$server"
within 60 value greeting
is "$(value greeting)" hello
grep -q ETCD_LOG_LEVEL /etc/default/strata

step "purge takes what is ours, and leaves backups"
apt purge strata-server strata-client
[[ ! -e /var/lib/strata && ! -e /etc/default/strata ]]
[[ ! -e /usr/bin/etcdctl && ! -L /usr/bin/etcdctl ]]
is "$(getent passwd strata || true)" ""
is "$(stat -c %U /var/lib/strata-backup)" root
ls /var/lib/strata-backup/strata-*.db >/dev/null

step "beside Debian's etcd, Strata does not start by itself"
apt install etcd-server etcd-client
within 60 etcdctl endpoint health
export ETCDCTL_API=3
etcdctl put from etcd >/dev/null
echo 'ETCD_SNAPSHOT_COUNT=5000' >>/etc/default/etcd
apt install "$server" "$client"
systemctl is-active --quiet etcd
is "$(systemctl is-enabled strata || true)" disabled
is "$(dpkg -S /usr/bin/etcdctl)" "etcd-client: /usr/bin/etcdctl"
quietly dpkg --verify etcd-client

step "strata-adopt says what it will do"
strata-adopt --dry-run
systemctl is-active --quiet etcd
[[ -d /var/lib/etcd/default/member ]]

step "strata-adopt, and a purge of etcd-server"
strata-adopt --yes >/dev/null
within 60 value from
is "$(value from)" etcd
grep -q ETCD_SNAPSHOT_COUNT=5000 /etc/default/strata
apt purge etcd-server
[[ ! -e /var/lib/etcd ]]
systemctl restart strata
is "$(value from)" etcd
etcdctl put later strata >/dev/null

step "and back"
apt install etcd-server
strata-adopt --back --yes
within 60 value from
is "$(value from) $(value later)" "etcd strata"
is "$(ps -o user= -C etcd)" etcd
is "$(systemctl is-enabled strata || true)" disabled
grep -q ETCD_SNAPSHOT_COUNT=5000 /etc/default/etcd
systemctl restart etcd
is "$(value later)" strata

step "purge leaves etcd alone"
apt purge strata-server strata-client
is "$(value later)" strata
step "a program is built with libstrata-dev, and keeps its data"
apt install /packages/libstrata-{c1,dev}_*.deb g++ pkg-config
# shellcheck disable=SC2046
g++ -std=c++20 /packages/embedded.cc -o /tmp/embedded $(pkg-config --cflags --libs strata)
/tmp/embedded /tmp/embedded.data | grep -x "before   blue"

step "the first examples of C, Python and stratabench"
apt install /packages/{python3-strata,strata-bench,libstrata-postgres-dev}_*.deb
cd "$(mktemp -d -p /var/tmp)"
# shellcheck disable=SC2046
cc -std=c99 /packages/quickstart.c -o quickstart $(pkg-config --cflags --libs strata-c)
./quickstart c.data | grep -x color=blue
python3 /packages/quickstart.py | grep -x "b'blue'"
stratabench run ycsb-a --engine strata,leveldb --keys=200 --operations=100 --rounds=1 | grep '^ycsb-a'
pkg-config --libs strata-postgres | grep -e -lpq
apt purge libstrata-dev libstrata-c1
[[ ! -e /usr/include/strata ]]
echo "all steps done"
