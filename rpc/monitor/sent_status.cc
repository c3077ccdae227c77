#include "rpc/monitor/sent_status.h"

#include <array>

#include "node/common/errors.h"

namespace strata::rpc {
namespace {

Status WithCode(Code code, const Status& status) {
  return Status(code, status.message(), status.reason());
}

template <size_t size>
bool IsAmong(const Status& status, const std::array<Status, size>& errors) {
  for (const Status& error : errors) {
    if (error == status) return true;
  }
  return false;
}

}  // namespace

Status AsSent(Status status, Level level) {
  static const std::array kUnknown = {errors::TooManyRequests(),
                                      errors::NotEnoughStarted()};
  static const std::array kNotThere = {errors::NotCapable(),
                                       errors::NotSupportedForLearner(),
                                       errors::ClusterVersionNotFound()};
  if (status.ok()) return status;
  if (IsAmong(status, kUnknown)) return WithCode(Code::kUnknown, status);
  if (!IsAmong(status, kNotThere)) return status;
  return WithCode(level.RefusesAsFailedPrecondition()
                      ? Code::kFailedPrecondition
                      : Code::kUnavailable,
                  status);
}

}  // namespace strata::rpc
