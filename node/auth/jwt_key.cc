#include "node/auth/jwt_key.h"

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/decoder.h>
#include <openssl/ecdsa.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include <array>
#include <utility>

#include "base/format.h"

namespace strata::node {
namespace {

template <auto free>
struct Freeing {
  template <typename T>
  void operator()(T* it) const {
    free(it);
  }
};

const EVP_MD* DigestOf(std::string_view bits) {
  if (bits == "256") return EVP_sha256();
  if (bits == "384") return EVP_sha384();
  return bits == "512" ? EVP_sha512() : nullptr;
}

// The size of each of the two integers in an ECDSA signature.
size_t NumberBytes(const EVP_PKEY* key) {
  return (static_cast<size_t>(EVP_PKEY_get_bits(key)) + 7) / 8;
}

// Convert such a signature from OpenSSL's DER to a token's format, and back.
std::string ToNumbers(std::string_view der, size_t bytes) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const std::unique_ptr<ECDSA_SIG, Freeing<ECDSA_SIG_free>> signature(
      d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(der.size())));
  if (signature == nullptr) return "";
  std::string numbers(2 * bytes, '\0');
  auto* const out = reinterpret_cast<unsigned char*>(numbers.data());
  BN_bn2binpad(ECDSA_SIG_get0_r(signature.get()), out, static_cast<int>(bytes));
  BN_bn2binpad(ECDSA_SIG_get0_s(signature.get()), out + bytes,
               static_cast<int>(bytes));
  return numbers;
}

std::string FromNumbers(std::string_view numbers) {
  const auto* const at = reinterpret_cast<const unsigned char*>(numbers.data());
  const int bytes = static_cast<int>(numbers.size() / 2);
  const std::unique_ptr<ECDSA_SIG, Freeing<ECDSA_SIG_free>> signature(
      ECDSA_SIG_new());
  ECDSA_SIG_set0(signature.get(), BN_bin2bn(at, bytes, nullptr),
                 BN_bin2bn(at + bytes, bytes, nullptr));
  unsigned char* der = nullptr;
  const int size = i2d_ECDSA_SIG(signature.get(), &der);
  if (size <= 0) return "";
  std::string result(reinterpret_cast<const char*>(der),
                     static_cast<size_t>(size));
  OPENSSL_free(der);
  return result;
}

// Removes the artifacts of editors that OpenSSL rejects: a byte order mark,
// indentation, empty lines and lone carriage returns.
std::string TidyPem(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  std::string tidy;
  for (const char c : text) {
    const bool line_end = c == '\r' || c == '\n';
    const bool at_start = tidy.empty() || tidy.back() == '\n';
    if (at_start && (line_end || c == ' ' || c == '\t')) continue;
    tidy += line_end ? '\n' : c;
  }
  return tidy + "\n";
}

// Why `text` is not a key in PEM, to be appended to an error; empty if unknown.
std::string WhyNoKey(std::string_view text) {
  const auto has = [text](std::string_view part) {
    return text.contains(part);
  };
  if (has({"-\0-\0-", 5}) || has({"-\0\0\0-", 5})) {
    return ": the file is in UTF-16 or UTF-32; save it as UTF-8";
  }
  if (has("ENCRYPTED")) {
    return ": the key is encrypted; decrypt it with `openssl pkey`";
  }
  if (has("OPENSSH") || text.starts_with("ssh-")) {
    return ": the file is in OpenSSH's format; create keys with `openssl "
           "genpkey`";
  }
  if (text.starts_with('\x30') && !has("-----BEGIN")) {
    return ": the file looks like DER; convert it with `openssl pkey -inform "
           "DER`";
  }
  if (has("----- ") || has("-----\\n")) {
    return ": its line breaks were replaced by spaces or \\n";
  }
  return has("-----END") ? "" : ": it has no -----END line";
}

}  // namespace

StatusOr<std::unique_ptr<const JwtKey>> JwtKey::New(
    std::string_view method, const std::string& public_text,
    const std::string& private_text) {
  std::unique_ptr<JwtKey> key(new JwtKey());
  key->method_ = method;
  if (method == "EdDSA") {
    key->kind_ = Kind::kEdDsa;
  } else {
    const std::string_view family = method.substr(0, 2);
    key->kind_ = family == "HS"   ? Kind::kHmac
                 : family == "RS" ? Kind::kRsa
                 : family == "PS" ? Kind::kPss
                                  : Kind::kEcdsa;
    key->digest_ = method.size() == 5 ? DigestOf(method.substr(2)) : nullptr;
    const bool known = key->kind_ != Kind::kEcdsa || family == "ES";
    if (!known || key->digest_ == nullptr) {
      return InvalidArgumentError(
          Format("sign-method must be HS, RS, PS or ES with 256, 384 or 512, "
                 "or EdDSA, not \"{}\"",
                 method));
    }
  }
  RETURN_IF_ERROR(key->Load(public_text, private_text));
  return std::unique_ptr<const JwtKey>(std::move(key));
}

// Reads a key in any PEM format, generic or specific to its algorithm.
JwtKey::Pkey JwtKey::Read(const std::string& text, int selection) {
  const std::string pem = TidyPem(text);
  const std::unique_ptr<BIO, Freeing<BIO_free_all>> input(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  EVP_PKEY* key = nullptr;
  const std::unique_ptr<OSSL_DECODER_CTX, Freeing<OSSL_DECODER_CTX_free>>
      decoder(OSSL_DECODER_CTX_new_for_pkey(&key, "PEM", nullptr, nullptr,
                                            selection, nullptr, nullptr));
  if (decoder != nullptr &&
      OSSL_DECODER_from_bio(decoder.get(), input.get()) == 1) {
    return Pkey(key);
  }
  if (selection != EVP_PKEY_PUBLIC_KEY) return nullptr;
  // A certificate also contains a key.
  static_cast<void>(BIO_reset(input.get()));
  const std::unique_ptr<X509, Freeing<X509_free>> certificate(
      PEM_read_bio_X509(input.get(), nullptr, nullptr, nullptr));
  return Pkey(certificate == nullptr ? nullptr
                                     : X509_get_pubkey(certificate.get()));
}

Status JwtKey::Load(const std::string& public_text,
                    const std::string& private_text) {
  if (kind_ == Kind::kHmac) {
    if (private_text.empty()) {
      return InvalidArgumentError(Format("{} needs a priv-key", method_));
    }
    secret_ = private_text;
    may_sign_ = true;
    return Status::Ok();
  }
  if (public_text.empty() && private_text.empty()) {
    return InvalidArgumentError(
        Format("{} needs a pub-key or a priv-key", method_));
  }
  Pkey shared =
      public_text.empty() ? nullptr : Read(public_text, EVP_PKEY_PUBLIC_KEY);
  if (!public_text.empty() && shared == nullptr) {
    return InvalidArgumentError(
        Format("pub-key is not a PEM public key{}", WhyNoKey(public_text)));
  }
  if (private_text.empty()) {
    key_ = std::move(shared);
    return CheckKind();
  }
  key_ = Read(private_text, EVP_PKEY_KEYPAIR);
  if (key_ == nullptr) {
    return InvalidArgumentError(
        Format("priv-key is not a PEM private key{}", WhyNoKey(private_text)));
  }
  if (shared != nullptr && EVP_PKEY_eq(key_.get(), shared.get()) != 1) {
    return InvalidArgumentError("pub-key does not match priv-key");
  }
  may_sign_ = true;
  return CheckKind();
}

Status JwtKey::CheckKind() const {
  const char* const kind = kind_ == Kind::kEcdsa   ? "EC"
                           : kind_ == Kind::kEdDsa ? "ED25519"
                                                   : "RSA";
  if (EVP_PKEY_is_a(key_.get(), kind) != 1) {
    return InvalidArgumentError(
        Format("{} needs a key of type {}", method_, kind));
  }
  if (kind_ != Kind::kEcdsa) return Status::Ok();
  // P-256, P-384 and P-521.
  const int bits = EVP_PKEY_get_bits(key_.get());
  const int digest_bits = 8 * EVP_MD_get_size(digest_);
  if (bits == (digest_bits == 512 ? 521 : digest_bits)) return Status::Ok();
  return InvalidArgumentError(
      Format("{} cannot be used with a curve of {} bits", method_, bits));
}

std::string JwtKey::Hmac(std::string_view text) const {
  std::array<unsigned char, EVP_MAX_MD_SIZE> out;
  unsigned int size = 0;
  HMAC(digest_, secret_.data(), static_cast<int>(secret_.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       out.data(), &size);
  return {reinterpret_cast<const char*>(out.data()), size};
}

bool JwtKey::SetPadding(EVP_PKEY_CTX* context, int salt_bytes) const {
  if (kind_ != Kind::kPss) return true;
  return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_bytes) > 0;
}

StatusOr<std::string> JwtKey::Sign(std::string_view text) const {
  if (kind_ == Kind::kHmac) return Hmac(text);
  const std::unique_ptr<EVP_MD_CTX, Freeing<EVP_MD_CTX_free>> context(
      EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;  // the context's
  const auto* const bytes = reinterpret_cast<const unsigned char*>(text.data());
  size_t size = 0;
  if (EVP_DigestSignInit(context.get(), &options, digest_, nullptr,
                         key_.get()) != 1 ||
      !SetPadding(options, RSA_PSS_SALTLEN_DIGEST) ||
      EVP_DigestSign(context.get(), nullptr, &size, bytes, text.size()) != 1) {
    return InternalError("cannot sign a token");
  }
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(),
                     reinterpret_cast<unsigned char*>(signature.data()), &size,
                     bytes, text.size()) != 1) {
    return InternalError("cannot sign a token");
  }
  signature.resize(size);
  if (kind_ != Kind::kEcdsa) return signature;
  return ToNumbers(signature, NumberBytes(key_.get()));
}

bool JwtKey::Verify(std::string_view text, std::string_view signature) const {
  if (kind_ == Kind::kHmac) {
    const std::string right = Hmac(text);
    return signature.size() == right.size() &&
           CRYPTO_memcmp(signature.data(), right.data(), right.size()) == 0;
  }
  std::string der;
  if (kind_ == Kind::kEcdsa) {
    if (signature.size() != 2 * NumberBytes(key_.get())) return false;
    der = FromNumbers(signature);
    signature = der;
  }
  const std::unique_ptr<EVP_MD_CTX, Freeing<EVP_MD_CTX_free>> context(
      EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  return EVP_DigestVerifyInit(context.get(), &options, digest_, nullptr,
                              key_.get()) == 1 &&
         SetPadding(options, RSA_PSS_SALTLEN_AUTO) &&
         EVP_DigestVerify(
             context.get(),
             reinterpret_cast<const unsigned char*>(signature.data()),
             signature.size(),
             reinterpret_cast<const unsigned char*>(text.data()),
             text.size()) == 1;
}

}  // namespace strata::node
