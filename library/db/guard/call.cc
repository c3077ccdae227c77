#include "library/db/guard/call.h"

namespace strata::api {

Status InheritedError() {
  return Contain([] {
    return FailedPreconditionError(
        "this object was inherited through fork() and works only in the "
        "parent; open or connect again in this process");
  });
}

Status CallError(FaultDomain* domain, const FaultDomain::Scope& scope,
                 CallKind kind, const std::exception& exception) {
  Status error = ExceptionError(exception);
  // A call from a callback works directly on the state of the library's thread.
  if (scope.role() != FaultDomain::Role::kCall)
    domain->Break(ExceptionError(exception));
  if (domain->failed()) return domain->error();
  // The write may have been applied.
  if (kind == CallKind::kWrite && IsOutOfMemory(error)) {
    return OutOfMemoryError(Code::kUnavailable);
  }
  return error;
}

}  // namespace strata::api
