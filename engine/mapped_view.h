#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "engine/backend.h"
#include "engine/key_value.h"

namespace strata::engine {

// Supplies the memory for copies of rows.
class RowMemory {
 public:
  virtual char* Allocate(size_t bytes) = 0;

 protected:
  ~RowMemory() = default;
};

// A view whose key table can be read straight from a mapped file. Nothing here
// is verified, and another process may change the bytes: the caller makes a
// copy, and compares its checksum with the one in the key index.
class MappedView : public View {
 public:
  static constexpr size_t kLocateRows = 256;

  virtual std::string_view bytes() const = 0;

  // Sets each empty entry of `stored` to the part of bytes() that should have
  // that put: the row itself or, if decompresses(), its group. Damage leaves it
  // empty or wrong. While the thread reads from the disk, this also searches
  // for the other entries, and requests all their pages together.
  // REQUIRES: stored.size() == puts.size() <= kLocateRows
  virtual void Locate(std::span<const ChangeId> puts,
                      std::span<std::string_view> stored) const = 0;

  // Returns the plain row in `memory`, or nothing if `stored` does not have it.
  // REQUIRES: decompresses(); `stored` is a part of bytes()
  virtual std::string_view Decompress(ChangeId /*put*/,
                                      std::string_view /*stored*/,
                                      RowMemory* /*memory*/) const {
    return {};
  }

  const MappedView* mapped() const final { return this; }
};

}  // namespace strata::engine
