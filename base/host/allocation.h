#pragma once

#include <new>

namespace strata {

// For a call of a C library that fails only if malloc does. That failure is
// then contained like one of operator new, whereas a CHECK would abort the
// host program.
inline void CheckAllocation(bool succeeded) {
  if (!succeeded) throw std::bad_alloc();
}

}  // namespace strata
