#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/crc32c.h"

namespace strata::engine::keep {

// The hashes of a change's author and user. They let a search for an author or
// a user skip changes without reading them. A hash is 0 if the name is unknown,
// or if the search accepts any name.
struct WriterHash {
  using Name = std::optional<std::string_view>;
  static WriterHash Of(Name by, Name user) {
    const auto hash = [](Name name) {
      return static_cast<uint16_t>(name ? 1 + crc32c::Value(*name) % UINT16_MAX
                                        : 0);
    };
    return {hash(by), hash(user)};
  }
  friend bool operator==(const WriterHash&, const WriterHash&) = default;

  bool MayBe(const WriterHash& other) const {
    return (by == other.by || by == 0 || other.by == 0) &&
           (user == other.user || user == 0 || other.user == 0);
  }

  uint16_t by = 0;
  uint16_t user = 0;
};

}  // namespace strata::engine::keep
