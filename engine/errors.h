#pragma once

#include "base/etcd_errors.h"
#include "base/status.h"

// The errors of the store, with etcd's codes and messages (base/reason.cc).
namespace strata::errors {

inline Status Compacted() { return EtcdError(Reason::kCompacted); }
inline Status FutureRevision() { return EtcdError(Reason::kFutureRevision); }
inline Status KeyNotFound() { return EtcdError(Reason::kKeyNotFound); }
inline Status LeaseNotFound() { return EtcdError(Reason::kLeaseNotFound); }
inline Status LeaseExists() { return EtcdError(Reason::kLeaseExists); }
inline Status LeaseTtlTooLarge() {
  return EtcdError(Reason::kLeaseTtlTooLarge);
}

}  // namespace strata::errors
