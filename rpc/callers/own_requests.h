#ifndef STRATA_RPC_CALLERS_OWN_REQUESTS_H_
#define STRATA_RPC_CALLERS_OWN_REQUESTS_H_

#include <cstdint>
#include <span>
#include <string_view>

namespace strata::rpc {

// A field that the audit log shows of a request in proto/strata.proto, whose
// messages have no descriptors in the server.
struct AuditedField {
  enum class Type {
    kText,  // never a value or a secret
    kNumber,
    kBool,
    kId,
    kMessage,
  };

  // A method, such as "KV.Diff", or for a nested message the name of its field
  // after that of the enclosing one, such as "Service.Method.field".
  std::string_view message;
  uint32_t number;
  std::string_view name;
  Type type;
  bool repeated = false;
};

std::span<const AuditedField> AuditedFields();

}  // namespace strata::rpc

#endif  // STRATA_RPC_CALLERS_OWN_REQUESTS_H_
