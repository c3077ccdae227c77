#ifndef STRATA_SERVER_AUTH_JWT_KEY_H_
#define STRATA_SERVER_AUTH_JWT_KEY_H_

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::server {

// Signs and checks by one of the methods that JSON Web Tokens name: HS, RS, PS
// and ES with 256, 384 or 512, and EdDSA. Thread-safe.
//
// It stands on OpenSSL alone, as Debian 12 has no library to trust with it: all
// but rhonabwy lack PS or EdDSA, and rhonabwy, which nobody maintains any more,
// unpacks a token before it checks who signed it, so that anybody's keeps it
// busy for long.
class JwtKey {
 public:
  // The texts of the key files, as PEM (of HS: any bytes, as `private_text`);
  // empty: none. The error says what is wrong with them.
  static StatusOr<std::unique_ptr<const JwtKey>> New(
      std::string_view method, const std::string& public_text,
      const std::string& private_text);

  const std::string& method() const { return method_; }
  // Without a private key tokens are only checked.
  bool may_sign() const { return may_sign_; }

  // REQUIRES: may_sign()
  StatusOr<std::string> Sign(std::string_view text) const;
  bool Verify(std::string_view text, std::string_view signature) const;

 private:
  struct Free {
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  };
  using Pkey = std::unique_ptr<EVP_PKEY, Free>;
  enum class Kind { kHmac, kRsa, kPss, kEcdsa, kEdDsa };

  JwtKey() = default;
  static Pkey Read(const std::string& text, int selection);
  Status Load(const std::string& public_text, const std::string& private_text);
  Status CheckKind() const;
  std::string Hmac(std::string_view text) const;
  bool SetPadding(EVP_PKEY_CTX* context, int salt_bytes) const;

  std::string method_;
  Kind kind_ = Kind::kHmac;
  const EVP_MD* digest_ = nullptr;  // EdDSA has its own
  std::string secret_;              // HS
  Pkey key_;                        // the others
  bool may_sign_ = false;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_AUTH_JWT_KEY_H_
