#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

// Password hashes in etcd's format: bcrypt, "$2a$10$...". These functions are
// slow by design; each step of the cost doubles the time.
namespace strata::node {

inline constexpr int kMinBcryptCost = 4;
inline constexpr int kMaxBcryptCost = 31;
inline constexpr int kDefaultBcryptCost = 10;

// bcrypt ignores further bytes.
inline constexpr size_t kMaxPasswordBytes = 72;

using PasswordSalt = std::array<char, 16>;

// Rejects a password of more than 72 bytes, or with a zero byte, because bcrypt
// would ignore the rest.
StatusOr<std::string> HashPassword(std::string_view password, int cost,
                                   const PasswordSalt& salt);

// Also false if `hash` is not a bcrypt hash.
bool IsPassword(std::string_view password, std::string_view hash);

}  // namespace strata::node
