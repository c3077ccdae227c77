#ifndef STRATA_INCLUDE_STRATA_AUDIT_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_AUDIT_OPTIONS_H_

#include <cstdint>
#include <string>

namespace strata {

// Which calls an audit log records. Each level includes the ones before it.
enum class AuditLevel {
  kAdmin,   // logins, refusals and administration
  kWrites,  // changes of keys and leases
  kAll,
};

// A file with a JSON line for each call of a member's network clients. It never
// has a value, a password or a token. See docs/security.md.
struct AuditOptions {
  std::string path = {};  // empty: no audit log
  AuditLevel level = AuditLevel::kAdmin;
  // A full "audit.log" becomes "audit.1.log", that one "audit.2.log", and so
  // on. Neither number may be 0, and `max_backups` is at most 1000.
  uint64_t max_bytes = 100 << 20;
  uint64_t max_backups = 10;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_AUDIT_OPTIONS_H_
