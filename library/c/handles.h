#pragma once

#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "base/format.h"
#include "base/status.h"
#include "strata/c.h"

// What keeps the C API safe from misuse. Every object that a C program holds is
// registered here under the pointer that the program received. A pointer is
// looked up, never dereferenced, so a null, freed or mistyped one is an error.
// A call shares ownership of the objects that it uses, so another thread may
// free them concurrently. All functions are thread-safe.
//
// A forked child keeps only shared stores. The inherited objects are never
// destroyed there: their threads do not exist, and their files are the
// parent's.
namespace strata::c {

class Object {
 public:
  virtual ~Object() = default;
  // Called by strata_free, possibly while other threads use the object.
  virtual void OnFree() {}
  // Whether its handle stays registered in a forked child.
  virtual bool SurvivesFork() const { return false; }
};

// Returns a new opaque handle. Handles are never reused.
void* RegisterHandle(std::shared_ptr<Object> object);
void RegisterStruct(const void* address, std::shared_ptr<Object> object);

// Publishes a struct; `object` keeps it and what it points to alive.
template <typename T>
const T* Publish(const T* published, std::shared_ptr<Object> object) {
  RegisterStruct(published, std::move(object));
  return published;
}

// Null if `handle` is not registered.
std::shared_ptr<Object> Lookup(const void* handle);
// Explains why `handle` is not a valid handle of `type`.
Status BadHandle(const void* handle, std::string_view type);

template <typename T>
StatusOr<std::shared_ptr<T>> Find(const typename T::Handle* handle) {
  std::shared_ptr<Object> object = Lookup(handle);
  const Object* const found = object.get();
  // Comparing the types is faster than the cast, and usually enough.
  if (found == nullptr || (typeid(*found) != typeid(T) &&
                           dynamic_cast<const T*>(found) == nullptr)) {
    return BadHandle(handle, T::kType);
  }
  return std::static_pointer_cast<T>(std::move(object));
}

template <typename T, typename... Args>
typename T::Handle* NewHandle(Args&&... args) {
  return static_cast<typename T::Handle*>(
      RegisterHandle(std::make_shared<T>(std::forward<Args>(args)...)));
}

// Null for OK. Both return a static error if memory is exhausted.
const strata_error* ToError(const Status& status) noexcept;
const strata_error* ToError(const std::exception& exception) noexcept;

// Runs the body of an exported function, which returns a Status.
template <typename Body>
const strata_error* Guard(const Body& body) {
  try {
    return ToError(body());
  } catch (const std::exception& exception) {
    return ToError(exception);
  }
}

inline Status NullError(std::string_view argument) {
  return InvalidArgumentError(Format("{} is NULL", argument));
}

// Runs an exported function that creates a handle from no other handle.
template <typename Handle, typename Body>
const strata_error* Create(Handle** output, const Body& body) {
  return Guard([&]() -> Status {
    if (output == nullptr) return NullError("the output argument");
    *output = nullptr;
    ASSIGN_OR_RETURN(*output, body());
    return Status::Ok();
  });
}

}  // namespace strata::c
