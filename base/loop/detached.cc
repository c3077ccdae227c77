#include "base/loop/detached.h"

#include <system_error>
#include <utility>

#include "base/host/threads.h"

namespace strata {

void RunDetached(std::function<void()> function) {
  StartThread(FaultDomain::Current(), std::move(function)).detach();
}

Status TryRunDetached(std::function<void()> function) {
  try {
    RunDetached(std::move(function));
    return Status::Ok();
  } catch (const std::system_error& error) {
    return ExceptionError(error);
  }
}

}  // namespace strata
