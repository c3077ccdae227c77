"""Runs a command under the SystemCallFilter= of a unit: confine.py UNIT COMMAND...

A call that the unit does not permit kills the process with SIGSYS.
"""
import ctypes
import os
import pathlib
import re
import subprocess
import sys

ALLOW, KILL_PROCESS = 0x7FFF0000, 0x80000000


def permitted(unit):
    listing = subprocess.run(["systemd-analyze", "syscall-filter"], capture_output=True, text=True, check=True).stdout
    groups = {name: re.findall(r"^ +([@\w-]+)$", body, re.M)
              for name, body in re.findall(r"^(@\S+)\n((?: .*\n)+)", listing, re.M)}

    def expand(names):
        return {call for name in names for call in (expand(groups[name]) if name in groups else [name])}

    calls = expand(["@default"])
    for deny, names in re.findall(r"^SystemCallFilter=(~?)(.*)$", unit, re.M):
        calls = calls - expand(names.split()) if deny else calls | expand(names.split())
    return calls


def main():
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(ctypes.c_uint32(KILL_PROCESS)))
    for call in permitted(pathlib.Path(sys.argv[1]).read_text(encoding="utf-8")):
        number = seccomp.seccomp_syscall_resolve_name(call.encode())
        if number >= 0:  # else it belongs to another architecture
            seccomp.seccomp_rule_add(rules, ctypes.c_uint32(ALLOW), number, 0)
    if seccomp.seccomp_load(rules) != 0:
        sys.exit("cannot load the seccomp filter")
    os.execvp(sys.argv[2], sys.argv[2:])


if __name__ == "__main__":
    main()
