#pragma once

#include <exception>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/host/memory_reserve.h"
#include "base/status.h"
#include "library/db/call_kind.h"

namespace strata::api {

[[gnu::cold]] Status InheritedError();
// The error of a call that `exception` has ended.
Status CallError(FaultDomain* domain, const FaultDomain::Scope& scope,
                 CallKind kind, const std::exception& exception);

[[gnu::always_inline]] inline Status AdmitCall(FaultDomain* domain,
                                               CallKind kind) {
  if (domain->inherited()) return InheritedError();
  const bool writes = kind == CallKind::kWrite;
  if (domain->troubled()) [[unlikely]] {
    RETURN_IF_ERROR(domain->Admit(writes));
  }
  return !writes || HoldMemoryReserve() ? Status::Ok() : OutOfMemoryError();
}

inline const Status& StatusOfCall(const Status& status) { return status; }
template <typename T>
const Status& StatusOfCall(const StatusOr<T>& result) {
  return result.status();
}

// Runs the body of a public call, which returns a Status or a StatusOr. Does
// not throw. Unless there is a shortage, it adds no lock, allocation or system
// call.
template <typename Body>
auto RunCall(FaultDomain* domain, CallKind kind, const Body& body)
    -> decltype(body()) {
  RETURN_IF_ERROR(AdmitCall(domain, kind));
  const FaultDomain::Call call(
      domain, /*counted=*/kind != CallKind::kGet || !domain->has_own_count());
  const FaultDomain::Scope scope(domain, FaultDomain::Role::kCall);
  const auto run = [&] {
    auto result = body();
    // A read may have seen a change that was left half done.
    if (domain->failed() && (kind != CallKind::kWrite || !result.ok()))
        [[unlikely]] {
      result = domain->error();
    }
    if (!result.ok() && !domain->remote()) [[unlikely]] {
      result = StatusOfCall(result).AsEmbedded();
    }
    return result;
  };
  try {
    if (domain->broken()) return domain->error();
    return run();
  } catch (const std::exception& exception) {
    return CallError(domain, scope, kind, exception);
  }
}

// Keeps the object of a smart pointer for ever.
template <typename Pointer>
void Leak(Pointer pointer) {
  alignas(Pointer) char storage[sizeof(Pointer)];
  new (storage) Pointer(std::move(pointer));
}

// Destroys an object of `domain`, unless the threads and locks that its
// destructor needs are gone.
template <typename Pointer>
void Dispose(FaultDomain* domain, Pointer pointer) {
  if (domain->inherited() || domain->broken()) return Leak(std::move(pointer));
  const FaultDomain::Call call(domain);
  const FaultDomain::Scope scope(domain, FaultDomain::Role::kCritical);
  const Pointer last = std::move(pointer);
}

}  // namespace strata::api
