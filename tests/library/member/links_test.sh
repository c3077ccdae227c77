#!/bin/bash
# A program that uses only Db::Open links no networking, unlike one that uses
# Member: links_test.sh LOCAL_PROGRAM MEMBER_PROGRAM
set -euo pipefail

# Prints the networking symbols and libraries of a program and of the libraries
# of ours that it loads.
networking() {
  local -a files
  mapfile -t files < <(ldd "$1" | awk '$3 ~ /_solib_/ { print $3 }')
  nm -C "$1" "${files[@]}" |
    grep -E ' U (socket|connect|bind|listen|getaddrinfo)(@|$)|strata::(rpc|member)::' || true
  ldd "$1" | grep -E 'libssl|libnghttp2|libcares' || true
}

found=$(networking "$1")
if [[ -n $found ]]; then
  printf '%s links networking:\n%.2000s\n' "$1" "$found"
  exit 1
fi
[[ -n $(networking "$2") ]] || { echo "the check finds nothing in $2"; exit 1; }
