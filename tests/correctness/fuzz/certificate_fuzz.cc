// Fuzzes the rules for certificates. An input is a leaf and its issuer, in DER.
// Both are signed again, so that changed names, constraints and extensions
// reach the rules behind the signature check. No chain may be accepted for an
// authority that has not signed it.

#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/check.h"
#include "rpc/x509/chain.h"
#include "rpc/x509/extensions.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/pem.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

namespace x509 = rpc::x509;
using Extensions = std::vector<std::pair<const char*, const char*>>;

// Ed25519's signatures need no randomness, so the samples are always the same.
x509::OwnedKey KeyOf(unsigned char number) {
  const std::array<unsigned char, 32> secret = {number};
  return x509::OwnedKey(EVP_PKEY_new_raw_private_key(
      EVP_PKEY_ED25519, nullptr, secret.data(), secret.size()));
}

EVP_PKEY* AuthorityKey() {
  static const x509::OwnedKey kKey = KeyOf(1);
  return kKey.get();
}

// Returns the DER, or nothing if a changed certificate cannot be encoded.
std::string Sign(X509* certificate, EVP_PKEY* key) {
  unsigned char* bytes = nullptr;
  if (X509_sign(certificate, key, nullptr) <= 0) return "";
  const int size = i2d_X509(certificate, &bytes);
  std::string der(BytesOf(bytes, static_cast<size_t>(std::max(size, 0))));
  OPENSSL_free(bytes);
  return der;
}

x509::OwnedX509 Take(std::string_view* der) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(der->data());
  const unsigned char* end = begin;
  x509::OwnedX509 taken(d2i_X509(nullptr, &end, std::ssize(*der)));
  der->remove_prefix(static_cast<size_t>(end - begin));
  return taken;
}

x509::OwnedX509 SignedCopy(X509* certificate, EVP_PKEY* key) {
  const std::string der = Sign(certificate, key);
  std::string_view rest = der;
  return Take(&rest);
}

std::string Sample(const char* subject, const Extensions& extensions) {
  const x509::OwnedX509 owned(X509_new());
  X509* const made = owned.get();
  X509_set_version(made, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(made), 1);
  for (const auto& [set, text] : {std::pair(&X509_set_subject_name, subject),
                                  {&X509_set_issuer_name, "ca"}}) {
    const x509::Owned<X509_NAME, X509_NAME_free> name(X509_NAME_new());
    X509_NAME_add_entry_by_txt(name.get(), "CN", MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(text), -1,
                               -1, 0);
    set(made, name.get());
  }
  ASN1_TIME_set_string(X509_getm_notBefore(made), "200101000000Z");
  ASN1_TIME_set_string(X509_getm_notAfter(made), "99990101000000Z");
  X509_set_pubkey(made, AuthorityKey());
  for (const auto& [name, value] : extensions) {
    const x509::Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_nconf(nullptr, nullptr, name, value));
    CHECK(extension != nullptr) << value;
    X509_add_ext(made, extension.get(), -1);
  }
  return Sign(made, AuthorityKey());
}

x509::Verdict Verify(X509* leaf, X509* authority) {
  const x509::Owned<X509_STORE, X509_STORE_free> store(X509_STORE_new());
  const x509::Owned<X509_STORE_CTX, X509_STORE_CTX_free> context(
      X509_STORE_CTX_new());
  X509_STORE_add_cert(store.get(), authority);
  CHECK_EQ(X509_STORE_CTX_init(context.get(), store.get(), leaf, nullptr), 1);
  return x509::VerifyChain(context.get(), x509::Purpose::kClient);
}

void TestAlone(const X509* certificate) {
  x509::CheckExtensions(certificate).IgnoreError();
  x509::CheckKeyType(certificate).IgnoreError();
  x509::ExpiryOf(certificate, "file");
  const x509::Identity identity = x509::IdentityOf(certificate);
  for (const char* const host : {"a.example.com", "10.0.0.1", "[::1]"}) {
    CHECK(!x509::VerifyHost(identity, host).ok() || identity.has_hosts());
  }
  // Names appear in the log.
  const std::string names = x509::SubjectOf(certificate) +
                            x509::IssuerOf(certificate) +
                            x509::ListNames(identity.dns_names);
  CHECK(names.find('\n') == std::string::npos) << names;
}

// Returns whether the chain is accepted.
bool TestChain(std::string_view der) {
  const x509::OwnedX509 first = Take(&der);
  const x509::OwnedX509 second = Take(&der);
  if (first == nullptr || second == nullptr) return false;
  X509_set_pubkey(second.get(), AuthorityKey());
  const auto leaf = SignedCopy(first.get(), AuthorityKey());
  const auto authority = SignedCopy(second.get(), AuthorityKey());
  if (leaf == nullptr || authority == nullptr) return false;
  TestAlone(leaf.get());
  TestAlone(authority.get());
  if (!Verify(leaf.get(), authority.get()).ok()) return false;
  const auto forged = SignedCopy(first.get(), KeyOf(2).get());
  CHECK(!Verify(forged.get(), authority.get()).ok());
  return true;
}

}  // namespace

std::vector<std::string> Samples() {
  const std::string leaf = Sample(
      "member",
      {{"subjectAltName",
        "DNS:*.example.com,IP:10.0.0.1,IP:::1,email:\\\"a b\\\"@example.com,"
        "URI:spiffe://u@a.example.com:1/x"},
       {"extendedKeyUsage", "clientAuth,serverAuth"}});
  const std::pair is_authority("basicConstraints",
                               "critical,CA:TRUE,pathlen:1");
  return {
      leaf + Sample("ca", {is_authority, {"keyUsage", "keyCertSign"}}),
      leaf +
          Sample("ca",
                 {is_authority,
                  {"extendedKeyUsage", "clientAuth"},
                  {"nameConstraints",
                   "critical,permitted;DNS:example.com,"
                   "permitted;email:example.com,permitted;URI:.example.com,"
                   "excluded;DNS:.b.example.com,excluded;email:b@example.com,"
                   "excluded;IP:11.0.0.0/255.0.0.0"}}),
      "text\r\n-----BEGIN CERTIFICATE-----\r\nA: b\r\n\r\n" +
          EncodeBase64(leaf) + "\r\n-----END CERTIFICATE-----"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace x509 = strata::rpc::x509;
  static const std::string kValid = strata::fuzz::Samples().front();
  const std::string_view bytes = strata::fuzz::BytesOf(data, size);
  CHECK(strata::fuzz::TestChain(bytes) || bytes != kValid);
  const std::string path = "file";
  x509::ReadKeyPair({path, bytes}, {path, bytes}).status().IgnoreError();
  x509::ReadCrl({path, bytes}).status().IgnoreError();
  ERR_clear_error();
  return 0;
}
