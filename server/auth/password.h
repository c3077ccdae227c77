#ifndef STRATA_SERVER_AUTH_PASSWORD_H_
#define STRATA_SERVER_AUTH_PASSWORD_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

// Passwords as etcd keeps them: bcrypt's hashes, "$2a$10$...". Each function
// takes long on purpose, twice as long with each step of the cost.
namespace strata::server {

inline constexpr int kMinBcryptCost = 4;
inline constexpr int kMaxBcryptCost = 31;
inline constexpr int kDefaultBcryptCost = 10;

// bcrypt looks at no more.
inline constexpr size_t kMaxPasswordBytes = 72;

using PasswordSalt = std::array<char, 16>;

// Refuses a password of more than 72 bytes, or with a zero byte:
// bcrypt looks at nothing behind either.
StatusOr<std::string> HashPassword(std::string_view password, int cost,
                                   const PasswordSalt& salt);

// False too if `hash` is none of bcrypt's.
bool IsPassword(std::string_view password, std::string_view hash);

}  // namespace strata::server

#endif  // STRATA_SERVER_AUTH_PASSWORD_H_
