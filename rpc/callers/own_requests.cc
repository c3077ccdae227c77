#include "rpc/callers/own_requests.h"

namespace strata::rpc {

// tests/proto/audit_test.py fails for an argument that is missing here.
std::span<const AuditedField> AuditedFields() {
  using enum AuditedField::Type;
  static constexpr AuditedField kFields[] = {
      {"Archive.TakeBase", 1, "ticket", kNumber},
      {"History.Changes", 1, "key", kText},
      {"History.Changes", 2, "range_end", kText},
      {"History.Gaps", 1, "key", kText},
      {"History.Gaps", 2, "range_end", kText},
      {"History.Range", 1, "key", kText},
      {"History.Range", 2, "range_end", kText},
      {"History.KeyHistory", 1, "key", kText},
      {"KV.Diff", 1, "key", kText},
      {"KV.Diff", 2, "range_end", kText},
      {"KV.GetWithDeadline", 1, "key", kText},
      {"KV.GetWithDeadline", 9021, "keys", kText, /*repeated=*/true},
      {"Keep.Purge", 1, "key", kText},
      {"Keep.Purge", 2, "prefix", kBool},
      {"Keep.Purge", 3, "keys", kText, /*repeated=*/true},
      {"Keep.Purge", 4, "prefixes", kText, /*repeated=*/true},
      {"Keep.RemoveRule", 1, "prefix", kText},
      {"Keep.RemoveRule", 2, "age_nanos", kNumber},
      {"Keep.RemoveRule", 3, "max_bytes", kNumber},
      {"Keep.SetRule", 1, "prefix", kText},
      {"Keep.SetRule", 2, "age_nanos", kNumber},
      {"Keep.SetRule", 3, "max_bytes", kNumber},
      {"Maintenance.Erase", 1, "member", kId},
      {"Maintenance.Erase", 2, "ticket", kNumber},
      {"Standby.Promote", 1, "force", kBool},
      {"Standby.Promote", 2, "keep_revision", kBool},
  };
  return kFields;
}

}  // namespace strata::rpc
