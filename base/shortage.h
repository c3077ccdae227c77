#pragma once

#include <exception>
#include <new>
#include <string>

#include "strata/status.h"

// Errors for a shortage of memory, address space, descriptors or threads.
namespace strata {

// Creating and copying this error allocates nothing.
Status OutOfMemoryError(Code code = Code::kResourceExhausted);
bool IsOutOfMemory(const Status& status);

Status ShortageError(std::string message);
// Whether the process lacked a resource. A full disk has the same code, but is
// not a shortage. Code that changes such an error must keep its reason.
bool IsShortage(const Status& status);

Status ExceptionError(const std::exception& exception) noexcept;

// `hook` runs when a CHECK has failed, before the process is aborted.
void SetCheckFailureHook(void (*hook)());

// Returns body(), a Status or a type made from one, or OutOfMemoryError().
template <typename Body>
auto Contain(const Body& body) -> decltype(body()) {
  try {
    return body();
  } catch (const std::bad_alloc&) {
    return decltype(body())(OutOfMemoryError());
  }
}

}  // namespace strata
