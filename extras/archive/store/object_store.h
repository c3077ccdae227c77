#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace strata::archive {

// The largest object that a store writes or reads.
inline constexpr uint64_t kMaxObjectBytes = uint64_t{640} << 20;

struct ObjectInfo {
  std::string name = {};
  uint64_t bytes = 0;
};

// Named, immutable byte strings: a directory, or a prefix in a bucket. A name
// is a relative path of at most 255 letters, digits and "-_.", with "/" between
// its parts. No part begins with ".", and no name is also a folder. Files with
// other names are never listed.
//
// Thread-safe. Calls block, for a bounded time. Errors name the object's URL:
// Unavailable if another attempt may succeed, PermissionDenied for refused
// credentials and for a forbidden overwrite or delete, ResourceExhausted if the
// destination is full, FailedPrecondition if there is no such bucket.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Durable when it returns. Readers see all of the object or none of it. An
  // object of the same name is replaced.
  virtual Status Put(const std::string& name, std::string_view bytes) = 0;
  // NotFound if there is no such object; Reason::kColdObject if its storage
  // class does not allow reading it now.
  virtual StatusOr<std::string> Get(const std::string& name) = 0;
  // The first `limit` objects, in byte order of their names, that are below
  // `folder` (empty, or ending in "/") at any depth and sort after `after`.
  virtual StatusOr<std::vector<ObjectInfo>> List(const std::string& folder,
                                                 const std::string& after,
                                                 size_t limit) = 0;
  // OK if there is no such object.
  virtual Status Delete(const std::string& name) = 0;

  // Makes calls in flight, and all later ones, return Canceled soon.
  virtual void Cancel() = 0;
  // The URL of an object, for messages. It contains no secret.
  virtual std::string UrlOf(std::string_view name) const = 0;
};

}  // namespace strata::archive
