#include "rpc/x509/chain.h"

#include <openssl/objects.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "rpc/x509/extensions.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/name_constraints.h"

namespace strata::rpc::x509 {
namespace {

// Go's limits.
constexpr int kSignatureChecksMax = 100;
constexpr int kRsaBitsMin = 1024;
constexpr int kSentRsaBitsMax = 8192;

constexpr std::array kSecureSignatures = {NID_sha256WithRSAEncryption,
                                          NID_sha384WithRSAEncryption,
                                          NID_sha512WithRSAEncryption,
                                          NID_ecdsa_with_SHA256,
                                          NID_ecdsa_with_SHA384,
                                          NID_ecdsa_with_SHA512,
                                          NID_ED25519};
constexpr std::array kCurves = {NID_secp224r1, NID_X9_62_prime256v1,
                                NID_secp384r1, NID_secp521r1};
constexpr int kKeyCertSignBit = 5;

// The leaf first, the trust anchor last.
using Chain = std::vector<X509*>;

void FreeCertificates(STACK_OF(X509) * stack) {
  sk_X509_pop_free(stack, X509_free);
}
using OwnedStack = Owned<STACK_OF(X509), FreeCertificates>;

std::string Named(const X509* certificate) {
  return "\"" + SubjectOf(certificate) + "\"";
}

Verdict Rejected(const std::string& why) {
  return {.code = X509_V_ERR_CERT_REJECTED, .why = "x509: " + why};
}

// Go compares the encoded names; OpenSSL ignores case and string types.
std::string_view Encoded(const X509_NAME* name) {
  const unsigned char* bytes = nullptr;
  size_t size = 0;
  X509_NAME_get0_der(name, &bytes, &size);
  return {reinterpret_cast<const char*>(bytes), size};
}

// Returns 1 for a future time, 0 for one that is not in RFC 5280's format, and
// otherwise -1. OpenSSL 4 deprecates X509_cmp_current_time, which does this.
int CompareWithNow(const ASN1_TIME* when) {
  const std::string_view format = ASN1_STRING_type(when) == V_ASN1_UTCTIME
                                      ? "YYMMDDHHMMSSZ"
                                      : "YYYYMMDDHHMMSSZ";
  int days = 0;
  int seconds = 0;
  if (BytesOf(when).size() != format.size() || !BytesOf(when).ends_with('Z') ||
      ASN1_TIME_diff(&days, &seconds, /*from=*/nullptr, when) != 1) {
    return 0;
  }
  return days > 0 || seconds > 0 ? 1 : -1;
}

// The checks that do not depend on a certificate's place in a chain.
Verdict CheckCertificate(const X509* certificate) {
  const ASN1_TIME* const begin = X509_get0_notBefore(certificate);
  const ASN1_TIME* const end = X509_get0_notAfter(certificate);
  const bool early = CompareWithNow(begin) >= 0;
  if (early || CompareWithNow(end) <= 0) {
    return {.code = X509_V_ERR_CERT_HAS_EXPIRED,
            .why = Format(
                "x509: certificate has expired or is not yet valid: {}{}",
                Named(certificate),
                early ? Format(" is not valid before {}; check the clocks",
                               TimeText(begin))
                      : Format(" expired at {}; renew it", TimeText(end)))};
  }
  if (const Status key = CheckKeyType(certificate); !key.ok()) {
    return Rejected(key.message());
  }
  const Status extensions = CheckExtensions(certificate);
  return extensions.ok() ? Verdict() : Rejected(extensions.message());
}

bool HasSecureSignature(X509* certificate) {
  const int nid = X509_get_signature_nid(certificate);
  if (nid != NID_rsassaPss) {
    return std::ranges::count(kSecureSignatures, nid) > 0;
  }
  // The flag means SHA-2, and a salt as long as the hash.
  uint32_t flags = 0;
  X509_get_signature_info(certificate, nullptr, nullptr, nullptr, &flags);
  return (flags & X509_SIG_INFO_TLS) != 0;
}

// Whether chain[index] may issue chain[index - 1], which it has signed.
Verdict CheckIssuer(const Chain& chain, size_t index) {
  X509* const issuer = chain[index];
  X509* const child = chain[index - 1];
  if (Encoded(X509_get_issuer_name(child)) !=
      Encoded(X509_get_subject_name(issuer))) {
    return Rejected(
        Format("issuer name does not match subject from issuing certificate: "
               "{} encodes the name {} differently",
               Named(child), Named(issuer)));
  }
  if (!HasSecureSignature(child)) {
    return Rejected(
        Format("cannot verify signature: insecure algorithm {} in {}; reissue "
               "it with SHA-256",
               OBJ_nid2ln(X509_get_signature_nid(child)), Named(child)));
  }
  const auto basic = ExtensionOf<BASIC_CONSTRAINTS, BASIC_CONSTRAINTS_free>(
      issuer, NID_basic_constraints);
  const auto usage =
      ExtensionOf<ASN1_BIT_STRING, ASN1_BIT_STRING_free>(issuer, NID_key_usage);
  // Certificates before version 3 have no extensions, and may only be anchors.
  const bool is_ca = basic != nullptr
                         ? basic->ca != 0
                         : index + 1 == chain.size() &&
                               X509_get_version(issuer) < X509_VERSION_3;
  const bool may_sign =
      usage == nullptr ||
      ASN1_BIT_STRING_get_bit(usage.get(), kKeyCertSignBit) != 0;
  if (!is_ca || !may_sign) {
    return Rejected(Format(
        "certificate is not authorized to sign other certificates: {} lacks {}",
        Named(issuer),
        is_ca ? "keyUsage=keyCertSign" : "basicConstraints=CA:TRUE"));
  }
  if (basic != nullptr && basic->pathlen != nullptr &&
      ASN1_INTEGER_get(basic->pathlen) < static_cast<long>(index) - 1) {
    return Rejected(
        Format("too many intermediates for path length constraint of {}",
               Named(issuer)));
  }
  for (size_t below = 0; below < index; ++below) {
    const std::string violation = ConstraintViolation(issuer, chain[below]);
    if (violation.empty()) continue;
    return Rejected(
        Format("a root or intermediate certificate is not authorized to sign "
               "for this name: {}",
               violation));
  }
  return {};
}

Verdict CheckPurpose(const X509* certificate, Purpose purpose) {
  const auto usages = ExtensionOf<EXTENDED_KEY_USAGE, EXTENDED_KEY_USAGE_free>(
      certificate, NID_ext_key_usage);
  const int count = sk_ASN1_OBJECT_num(usages.get());
  if (count <= 0) return {};
  const int wanted =
      purpose == Purpose::kServer ? NID_server_auth : NID_client_auth;
  for (int i = 0; i < count; ++i) {
    const int nid = OBJ_obj2nid(sk_ASN1_OBJECT_value(usages.get(), i));
    if (nid == wanted || nid == NID_anyExtendedKeyUsage) return {};
  }
  return Rejected(
      Format("certificate specifies an incompatible key usage: {} lacks "
             "extendedKeyUsage={}",
             Named(certificate), OBJ_nid2sn(wanted)));
}

// Any policy is acceptable, so only a policy constraint can fail a chain.
bool SatisfiesPolicies(const Chain& chain) {
  if (std::ranges::none_of(chain, [](const X509* certificate) {
        return X509_get_ext_by_NID(certificate, NID_policy_constraints, -1) >=
               0;
      })) {
    return true;
  }
  STACK_OF(X509)* const stack = sk_X509_new_null();
  for (X509* const certificate : chain) sk_X509_push(stack, certificate);
  STACK_OF(ASN1_OBJECT)* const any = sk_ASN1_OBJECT_new_null();
  sk_ASN1_OBJECT_push(any, OBJ_nid2obj(NID_any_policy));
  X509_POLICY_TREE* tree = nullptr;
  int is_explicit = 0;
  const int result =
      X509_policy_check(&tree, &is_explicit, stack, any, /*flags=*/0);
  X509_policy_tree_free(tree);
  sk_ASN1_OBJECT_free(any);
  sk_X509_free(stack);
  return result == X509_PCY_TREE_VALID;
}

// REQUIRES: each certificate is signed by the next.
Verdict CheckChain(const Chain& chain, Purpose purpose) {
  for (size_t i = 0; i < chain.size(); ++i) {
    Verdict verdict = CheckCertificate(chain[i]);
    if (verdict.ok() && i > 0) verdict = CheckIssuer(chain, i);
    if (verdict.ok()) verdict = CheckPurpose(chain[i], purpose);
    if (!verdict.ok()) return verdict;
  }
  if (SatisfiesPolicies(chain)) return {};
  return Rejected(
      Format("no valid chains built: {} lacks a certificate policy that its "
             "issuers require",
             Named(chain.front())));
}

// A depth-first search over all possible issuers, trust anchors first.
class ChainSearch {
 public:
  ChainSearch(X509_STORE_CTX* context, Purpose purpose)
      : context_(context),
        purpose_(purpose),
        chain_{X509_STORE_CTX_get0_cert(context)} {}

  Verdict Run() {
    if (IsAnchor(chain_.front()) ? IsValid() : Extend()) return {};
    if (!invalid_.ok()) return invalid_;
    return {
        .code = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
        .why = Format("x509: certificate signed by unknown authority \"{}\"{}",
                      missing_issuer_,
                      other_key_ ? " (a trusted certificate has that name, but "
                                   "another key)"
                                 : "")};
  }

 private:
  OwnedStack Anchors(const X509_NAME* name) const {
    return OwnedStack(X509_STORE_CTX_get1_certs(context_, name));
  }

  bool IsAnchor(const X509* certificate) const {
    const OwnedStack anchors = Anchors(X509_get_subject_name(certificate));
    for (int i = 0; i < sk_X509_num(anchors.get()); ++i) {
      if (X509_cmp(sk_X509_value(anchors.get(), i), certificate) == 0) {
        return true;
      }
    }
    return false;
  }

  // Whether chain_ can be completed to a valid chain.
  bool Extend() {
    const OwnedStack anchors = Anchors(X509_get_issuer_name(chain_.back()));
    missing_issuer_ = IssuerOf(chain_.back());
    other_key_ = sk_X509_num(anchors.get()) > 0;
    return TryIssuers(anchors.get(), /*trusted=*/true) ||
           TryIssuers(X509_STORE_CTX_get0_untrusted(context_),
                      /*trusted=*/false);
  }

  bool TryIssuers(const STACK_OF(X509) * candidates, bool trusted) {
    for (int i = 0; i < sk_X509_num(candidates); ++i) {
      X509* const candidate = sk_X509_value(candidates, i);
      if (!SignedLast(candidate)) continue;
      chain_.push_back(candidate);
      const bool found = trusted ? IsValid() : Extend();
      chain_.pop_back();
      if (found) return true;
    }
    return false;
  }

  bool SignedLast(const X509* candidate) {
    X509* const last = chain_.back();
    const auto same = [candidate](const X509* used) {
      return X509_cmp(used, candidate) == 0;
    };
    EVP_PKEY* const key = X509_get0_pubkey(candidate);
    return key != nullptr &&
           X509_NAME_cmp(X509_get_issuer_name(last),
                         X509_get_subject_name(candidate)) == 0 &&
           std::ranges::none_of(chain_, same) &&
           ++signature_checks_ <= kSignatureChecksMax &&
           X509_verify(last, key) == 1;
  }

  bool IsValid() {
    Verdict verdict = CheckChain(chain_, purpose_);
    if (verdict.ok()) return true;
    if (invalid_.ok()) invalid_ = std::move(verdict);
    return false;
  }

  X509_STORE_CTX* const context_;
  const Purpose purpose_;
  Chain chain_;
  int signature_checks_ = 0;
  Verdict invalid_;  // of the first chain that reached an anchor
  // Where the search last ended without an anchor.
  std::string missing_issuer_;
  bool other_key_ = false;
};

}  // namespace

Verdict VerifyChain(X509_STORE_CTX* context, Purpose purpose) {
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(context);
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    const EVP_PKEY* const key = X509_get0_pubkey(sk_X509_value(sent, i));
    if (key != nullptr && EVP_PKEY_get_bits(key) > kSentRsaBitsMax) {
      return Rejected("certificate contains an RSA key larger than 8192 bits");
    }
  }
  // Candidates that do not fit leave errors, which must not fail the handshake.
  ERR_set_mark();
  Verdict verdict = ChainSearch(context, purpose).Run();
  ERR_pop_to_mark();
  return verdict;
}

Status CheckKeyType(const X509* certificate) {
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  const int type = key == nullptr ? NID_undef : EVP_PKEY_get_base_id(key);
  std::array<char, 64> curve = {};
  if (type == EVP_PKEY_EC) {
    EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr);
  }
  if (type == EVP_PKEY_ED25519 ||
      (type == EVP_PKEY_RSA && EVP_PKEY_get_bits(key) >= kRsaBitsMin) ||
      (type == EVP_PKEY_EC &&
       std::ranges::count(kCurves, OBJ_sn2nid(curve.data())) > 0)) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      Format("{} has an unsupported key; reissue it with RSA (at least 1024 "
             "bits), ECDSA (P-256, P-384, P-521) or Ed25519",
             Named(certificate)));
}

}  // namespace strata::rpc::x509
