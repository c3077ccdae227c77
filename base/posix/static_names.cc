// For statically linked programs. glibc's built-in code reads /etc/hosts and
// queries DNS. For other sources in /etc/nsswitch.conf it would load plug-ins
// from the host's glibc, which may be another version.

#include <nss.h>

namespace {

[[gnu::constructor]] void UseBuiltInNames() {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("services", "files");
}

}  // namespace
