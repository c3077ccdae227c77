#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

#include "base/status.h"
#include "base/wire.h"
#include "base/wire_fields.h"
#include "node/auth/credentials.h"
#include "node/limits/callers/account.h"
#include "node/limits/callers/ledger.h"
#include "node/limits/tenants/limit.h"
#include "rpc/callers/audit_log.h"
#include "rpc/callers/call_kind.h"

namespace strata::rpc {

// One call's line in the audit log. Used by one thread at a time.
//
// Of a request's strings it keeps only the keys and those that are marked as
// audited (rpc/api/message_table.h), so a new field cannot leak a value or a
// secret. They are escaped to printable ASCII.
class AuditRecord {
 public:
  // All outlive this object, and what the credentials refer to lasts until
  // Finish.
  AuditRecord(AuditLog* log, const node::CallerLedger* ledger,
              const CallKind* kind, const node::Credentials& credentials)
      : log_(log),
        ledger_(ledger),
        kind_(kind),
        credentials_(credentials),
        effect_(kind->info.effect) {}

  const node::Credentials& credentials() const { return credentials_; }

  // Call before the request is served, while its leases still have their
  // owners. `by_user`: the caller is, or may turn out to be, a user.
  void SetRequest(std::string_view request, Effect effect, bool by_user);
  // For a call that has no message.
  void AddRequestField(std::string_view name, std::string_view bytes);
  void SetVerdict(const node::Verdict& verdict) { verdict_ = verdict; }
  // See node::Credentials. That user replaces the caller.
  std::string* verified_user() { return &verified_user_; }

  // Adds the line to the log, if its level asks for it.
  void Finish(std::string_view caller, const Status& result,
              std::string_view response);

 private:
  bool IsAtLevel() const;
  void Describe(std::string_view request);
  void DescribeHandCoded(std::string_view request);
  void DescribeRecovery(std::string_view request);
  void AddOwnFields(wire::Schema schema, std::string_view bytes);
  void AddOwnValue(const wire::FieldInfo& field, const wire::Field& value);
  void AddLimits(std::string_view name, const node::Limits& limits);
  void AddFields(const google::protobuf::Message& message);
  void AddValue(const google::protobuf::Message& message,
                const google::protobuf::FieldDescriptor* field, int index);
  void AddLease(LeaseId id);
  // Appends a field, or the beginning of one.
  void AddRaw(std::string_view name, std::string_view json);
  bool UsesForeignLease(std::string_view caller) const;

  AuditLog* const log_;
  const node::CallerLedger* const ledger_;
  const CallKind* const kind_;
  const node::Credentials credentials_;
  Effect effect_;
  node::Verdict verdict_;
  std::string verified_user_;
  std::string undescribed_;  // the request, if it is unlikely to be logged
  std::string fields_;       // of the request, as JSON
  bool truncated_ = false;
  // The user who owns the request's leases, and whether there are several.
  std::string lease_owner_;
  bool several_owners_ = false;
};

}  // namespace strata::rpc
