#pragma once

#include "base/host/fault_domain.h"
#include "base/status.h"

namespace strata {

// The program's function that may end a thread's wait, as after Ctrl-C.
struct Interrupt {
  int (*function)(void* context) = nullptr;
  void* context = nullptr;
};
inline thread_local Interrupt thread_interrupt;

// Canceled if the wait is to end. Runs the program's code, which may call the
// library, so hold no mutex.
inline Status CheckInterrupt() {
  const Interrupt interrupt = thread_interrupt;
  if (interrupt.function == nullptr) return Status::Ok();
  int ends = 0;
  RETURN_IF_ERROR(FaultDomain::RunCallback(
      [&] { ends = interrupt.function(interrupt.context); }));
  if (ends == 0) return Status::Ok();
  return Status(Code::kCanceled, "the wait was interrupted");
}

}  // namespace strata
