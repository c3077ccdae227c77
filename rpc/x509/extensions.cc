#include "rpc/x509/extensions.h"

#include <openssl/objects.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "base/format.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/name_constraints.h"

namespace strata::rpc::x509 {
namespace {

// The extensions that Go interprets, and that may therefore be critical.
constexpr std::array kUnderstood = {NID_key_usage,
                                    NID_ext_key_usage,
                                    NID_basic_constraints,
                                    NID_subject_alt_name,
                                    NID_name_constraints,
                                    NID_crl_distribution_points,
                                    NID_certificate_policies,
                                    NID_policy_constraints,
                                    NID_policy_mappings,
                                    NID_inhibit_any_policy};
// Go parses these too, but they must not be critical.
constexpr std::array kInformative = {
    NID_subject_key_identifier, NID_authority_key_identifier, NID_info_access};

bool AreValidNames(const GENERAL_NAMES* names) {
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    if (!IsValidName(sk_GENERAL_NAME_value(names, i))) return false;
  }
  return true;
}

bool AreDistinct(const CERTIFICATEPOLICIES* policies) {
  std::set<std::string_view> seen;
  for (int i = 0; i < sk_POLICYINFO_num(policies); ++i) {
    const ASN1_OBJECT* const id = sk_POLICYINFO_value(policies, i)->policyid;
    const auto* const bytes = reinterpret_cast<const char*>(OBJ_get0_data(id));
    if (!seen.emplace(bytes, OBJ_length(id)).second) return false;
  }
  return true;
}

// An optional number that is missing fits.
bool FitsInt64(const ASN1_INTEGER* number) {
  int64_t value = 0;
  return number == nullptr || ASN1_INTEGER_get_int64(&value, number) == 1;
}

// `value` is the decoded extension of type `nid`.
bool IsValidValue(int nid, const void* value) {
  switch (nid) {
    case NID_name_constraints:
      return AreValidConstraints(*static_cast<const NAME_CONSTRAINTS*>(value));
    case NID_subject_alt_name:
      return AreValidNames(static_cast<const GENERAL_NAMES*>(value));
    case NID_certificate_policies:
      return AreDistinct(static_cast<const CERTIFICATEPOLICIES*>(value));
    case NID_basic_constraints:
      return FitsInt64(static_cast<const BASIC_CONSTRAINTS*>(value)->pathlen);
    case NID_inhibit_any_policy:
      return FitsInt64(static_cast<const ASN1_INTEGER*>(value));
    case NID_policy_constraints: {
      const auto* const limits = static_cast<const POLICY_CONSTRAINTS*>(value);
      return FitsInt64(limits->requireExplicitPolicy) &&
             FitsInt64(limits->inhibitPolicyMapping);
    }
    default:
      return true;
  }
}

bool IsValidExtension(int nid, const ASN1_OCTET_STRING* data) {
  const ASN1_ITEM* const type = ASN1_ITEM_ptr(X509V3_EXT_get_nid(nid)->it);
  const unsigned char* next = ASN1_STRING_get0_data(data);
  const unsigned char* const end = next + ASN1_STRING_length(data);
  ASN1_VALUE* const value = ASN1_item_d2i(nullptr, &next, end - next, type);
  if (value == nullptr) return false;
  // Go ignores trailing bytes in the other extensions.
  const bool valid =
      (next == end || nid != NID_name_constraints) && IsValidValue(nid, value);
  ASN1_item_free(value, type);
  return valid;
}

bool MayBeCritical(int nid, const X509* certificate) {
  if (nid == NID_name_constraints)
    return !HasUnsupportedConstraint(certificate);
  if (nid == NID_subject_alt_name) return HasSupportedName(certificate);
  return std::ranges::count(kUnderstood, nid) > 0;
}

}  // namespace

Status CheckExtensions(const X509* certificate) {
  for (int i = 0; i < X509_get_ext_count(certificate); ++i) {
    auto* const extension = X509_get_ext(certificate, i);
    const ASN1_OBJECT* const id = X509_EXTENSION_get_object(extension);
    const int nid = OBJ_obj2nid(id);
    const bool parsed = std::ranges::count(kUnderstood, nid) > 0 ||
                        std::ranges::count(kInformative, nid) > 0;
    const char* problem = nullptr;
    if (X509_get_ext_by_OBJ(certificate, id, i) >= 0) {
      problem = "certificate contains duplicate extension";
    } else if (parsed &&
               !IsValidExtension(nid, X509_EXTENSION_get_data(extension))) {
      problem = "malformed extension";
    } else if (X509_EXTENSION_get_critical(extension) != 0 &&
               !MayBeCritical(nid, certificate)) {
      problem = "unhandled critical extension";
    } else {
      continue;
    }
    std::array<char, 128> name = {};
    OBJ_obj2txt(name.data(), name.size(), id, /*no_name=*/0);
    return InvalidArgumentError(Format("{} ({}) in \"{}\"", problem,
                                       name.data(), SubjectOf(certificate)));
  }
  return Status::Ok();
}

}  // namespace strata::rpc::x509
