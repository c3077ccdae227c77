#include "rpc/x509/issue.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/pem.h>

#include <algorithm>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "rpc/x509/identity.h"

namespace strata::rpc::x509 {
namespace {

constexpr int kSerialBits = 127;  // positive
constexpr size_t kMaxDnsNameBytes = 253;

Status CannotIssue() {
  return InternalError(
      Format("cannot create a certificate: {}", OpensslError()));
}

bool AddExtension(X509* certificate, X509* issuer, int kind,
                  const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  return extension != nullptr &&
         X509_add_ext(certificate, extension.get(), -1) == 1;
}

// In OpenSSL's notation. REQUIRES: CheckHost accepts each host.
std::string SanList(const std::vector<std::string>& hosts) {
  std::vector<std::string> names;
  for (const std::string& host : hosts) {
    const std::string address = CanonicalAddress(host);
    const std::string name =
        address.empty() ? "DNS:" + Lower(host) : "IP:" + address;
    if (std::ranges::count(names, name) == 0) names.push_back(name);
  }
  return Join(names, ",");
}

bool AddExtensions(X509* certificate, X509* issuer,
                   const CertificateSpec& spec) {
  const auto add = [=](int kind, const std::string& value) {
    return AddExtension(certificate, issuer, kind, value);
  };
  if (!add(NID_subject_key_identifier, "hash")) return false;
  if (spec.role == Role::kAuthority) {
    return add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
           add(NID_key_usage, "critical,digitalSignature,keyCertSign,cRLSign");
  }
  const bool names_issuer =
      issuer != certificate && X509_get0_subject_key_id(issuer) != nullptr;
  return add(NID_basic_constraints, "critical,CA:FALSE") &&
         add(NID_key_usage, "critical,digitalSignature") &&
         add(NID_ext_key_usage, spec.role == Role::kMember
                                    ? "serverAuth,clientAuth"
                                    : "clientAuth") &&
         (!names_issuer || add(NID_authority_key_identifier, "keyid")) &&
         (spec.hosts.empty() || add(NID_subject_alt_name, SanList(spec.hosts)));
}

bool AddToSubject(X509* certificate, const char* field,
                  const std::string& value) {
  if (value.empty()) return true;
  const Owned<X509_NAME, X509_NAME_free> name(
      X509_NAME_dup(X509_get_subject_name(certificate)));
  return name != nullptr &&
         X509_NAME_add_entry_by_txt(
             name.get(), field, MBSTRING_UTF8,
             reinterpret_cast<const unsigned char*>(value.data()),
             static_cast<int>(value.size()), -1, 0) == 1 &&
         X509_set_subject_name(certificate, name.get()) == 1;
}

const EVP_MD* DigestFor(const EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "ED25519") == 1) return nullptr;  // it has its own
  const bool large =
      EVP_PKEY_is_a(key, "EC") == 1 && EVP_PKEY_get_bits(key) > 256;
  return large ? EVP_sha512() : EVP_sha256();
}

// Sets a random serial number and the validity, signs, and returns the PEM.
StatusOr<std::string> Sign(X509* certificate, const Validity& validity,
                           EVP_PKEY* key) {
  const Owned<BIGNUM, BN_free> number(BN_new());
  const OwnedBio pem(BIO_new(BIO_s_mem()));
  if (BN_rand(number.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) !=
          1 ||
      !BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate)) ||
      !ASN1_TIME_set(X509_getm_notBefore(certificate), validity.from) ||
      !ASN1_TIME_set(X509_getm_notAfter(certificate), validity.until) ||
      X509_sign(certificate, key, DigestFor(key)) <= 0 ||
      PEM_write_bio_X509(pem.get(), certificate) != 1) {
    return CannotIssue();
  }
  return ContentOf(pem.get());
}

}  // namespace

Status CheckHost(const std::string& host) {
  if (!CanonicalAddress(host).empty()) return Status::Ok();
  const std::string name = Lower(host.substr(host.starts_with("*.") ? 2 : 0));
  // Digits and dots are a mistyped address.
  if (IsHostName(name) && host.size() <= kMaxDnsNameBytes &&
      name.find_first_not_of("0123456789.") != std::string::npos) {
    return Status::Ok();
  }
  const bool url = host.find_first_of(":/") != std::string::npos;
  return InvalidArgumentError(
      Format("{} is neither a host name nor an IP address{}", Quoted(host),
             url ? "; omit the scheme and the port" : ""));
}

StatusOr<Issued> Issue(const CertificateSpec& spec, const KeyPair* authority) {
  for (const std::string& host : spec.hosts) RETURN_IF_ERROR(CheckHost(host));
  const OwnedKey key(EVP_EC_gen(spec.curve.c_str()));
  const OwnedX509 owned(X509_new());
  const OwnedBio key_pem(BIO_new(BIO_s_mem()));
  X509* const certificate = owned.get();
  X509* const issuer =
      authority == nullptr ? certificate : authority->chain.all.front().get();
  if (key == nullptr || X509_set_version(certificate, X509_VERSION_3) != 1 ||
      !AddToSubject(certificate, "O", "strata") ||
      !AddToSubject(certificate, "CN", spec.common_name) ||
      X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) != 1 ||
      X509_set_pubkey(certificate, key.get()) != 1 ||
      !AddExtensions(certificate, issuer, spec) ||
      PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0,
                               nullptr, nullptr) != 1) {
    return CannotIssue();
  }
  Issued issued = {.key = ContentOf(key_pem.get())};
  ASSIGN_OR_RETURN(
      issued.certificate,
      Sign(certificate, spec.validity,
           authority == nullptr ? key.get() : authority->key.get()));
  return issued;
}

StatusOr<std::string> Renew(X509* certificate, const Validity& validity,
                            const KeyPair& authority) {
  if (X509_verify(certificate, authority.key.get()) != 1) {
    ERR_clear_error();
    return InvalidArgumentError(
        Format("it was issued by another CA, {}", IssuerOf(certificate)));
  }
  const OwnedX509 copy(X509_dup(certificate));
  if (copy == nullptr) return CannotIssue();
  return Sign(copy.get(), validity, authority.key.get());
}

}  // namespace strata::rpc::x509
