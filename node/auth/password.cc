#include "node/auth/password.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <memory>

#include "base/format.h"

namespace strata::node {
namespace {

constexpr size_t kPrefixBytes = 4;  // "$2a$"
// Go writes "2a" for the variant that the crypt library calls "2b". The
// library's "2a" has a countermeasure for an old bug, which changes some
// hashes.
constexpr std::string_view kStored = "$2a$";
constexpr std::string_view kMeant = "$2b$";

// Empty if the library rejects the setting.
std::string Crypt(std::string_view password, const std::string& setting) {
  const auto data = std::make_unique<crypt_data>();  // 32 KB, zeros
  const std::string phrase(password);
  const char* const hash = crypt_r(phrase.c_str(), setting.c_str(), data.get());
  // An error is reported as null, or as a text that begins with '*'.
  std::string result = hash == nullptr || *hash == '*' ? "" : hash;
  OPENSSL_cleanse(data.get(), sizeof *data);
  return result;
}

bool HasZero(std::string_view password) { return password.contains('\0'); }

}  // namespace

StatusOr<std::string> HashPassword(std::string_view password, int cost,
                                   const PasswordSalt& salt) {
  if (password.size() > kMaxPasswordBytes) {
    return Status(Code::kUnknown, "bcrypt: password length exceeds 72 bytes");
  }
  if (HasZero(password)) {
    return InvalidArgumentError(
        "etcdserver: a password must not contain a zero byte");
  }
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting = {};
  const char* const made =
      crypt_gensalt_rn(kMeant.data(), static_cast<unsigned long>(cost),
                       salt.data(), static_cast<int>(salt.size()),
                       setting.data(), static_cast<int>(setting.size()));
  std::string hash = made == nullptr ? "" : Crypt(password, made);
  if (hash.size() <= kPrefixBytes) {
    return InternalError(Format(
        "the system's crypt library does not support bcrypt with cost {}",
        cost));
  }
  return hash.replace(0, kPrefixBytes, kStored);
}

bool IsPassword(std::string_view password, std::string_view hash) {
  const bool is_bcrypt = hash.size() > kPrefixBytes && hash.starts_with("$2") &&
                         hash[kPrefixBytes - 1] == '$';
  if (!is_bcrypt || HasZero(password)) return false;
  const std::string_view rest = hash.substr(kPrefixBytes);
  const std::string found =
      Crypt(password, std::string(kMeant) + std::string(rest));
  return found.size() == hash.size() &&
         CRYPTO_memcmp(found.data() + kPrefixBytes, rest.data(), rest.size()) ==
             0;
}

}  // namespace strata::node
