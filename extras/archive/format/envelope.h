#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "extras/archive/format/keys.h"

// The envelope of all objects (format.md): a version, the object's name,
// compression, encryption and a checksum. Pure functions.
namespace strata::archive {

inline constexpr uint64_t kMaxContentBytes = uint64_t{512} << 20;

// Must never repeat under one key.
using Nonce = std::array<char, 12>;

// Encrypts unless `key` is null. REQUIRES: content.size() <= kMaxContentBytes
std::string Seal(std::string_view name, std::string_view content,
                 const Key* key, const Nonce& nonce);

// Returns the content. Error messages continue a sentence that begins with the
// object's URL; their codes are those of Archive.
StatusOr<std::string> Unseal(std::string_view name, std::string object,
                             const Keys& keys);

}  // namespace strata::archive
