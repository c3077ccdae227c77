#pragma once

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::node {

// Signs and verifies with one of the JWT algorithms: HS, RS, PS and ES with
// 256, 384 or 512, and EdDSA. Thread-safe.
//
// It uses only OpenSSL, because Debian 12 has no suitable JWT library. All but
// rhonabwy lack PS or EdDSA. rhonabwy is unmaintained, and decompresses a token
// before it verifies the signature, so any client could keep it busy.
class JwtKey {
 public:
  // Takes the contents of the key files in PEM (for HS, any bytes as
  // `private_text`); empty if there is none. The error explains an invalid key.
  static StatusOr<std::unique_ptr<const JwtKey>> New(
      std::string_view method, const std::string& public_text,
      const std::string& private_text);

  const std::string& method() const { return method_; }
  // Without a private key, tokens can only be verified.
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

}  // namespace strata::node
