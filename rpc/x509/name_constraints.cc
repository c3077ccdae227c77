#include "rpc/x509/name_constraints.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/strings.h"
#include "rpc/x509/identity.h"

namespace strata::rpc::x509 {
namespace {

// Names times constraints, for one pair of certificates.
constexpr int64_t kComparisonsMax = 250'000;

auto NameConstraintsOf(const X509* authority) {
  return ExtensionOf<NAME_CONSTRAINTS, NAME_CONSTRAINTS_free>(
      authority, NID_name_constraints);
}

bool IsConstrainable(int type) {
  return type == GEN_DNS || type == GEN_IPADD || type == GEN_EMAIL ||
         type == GEN_URI;
}

// REQUIRES: IsConstrainable(name->type); all four kinds are strings.
std::string_view ValueOf(const GENERAL_NAME* name) {
  return BytesOf(
      static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, nullptr)));
}

std::vector<std::string_view> Subtrees(const STACK_OF(GENERAL_SUBTREE) * all,
                                       int type) {
  std::vector<std::string_view> found;
  for (int i = 0; i < sk_GENERAL_SUBTREE_num(all); ++i) {
    const GENERAL_NAME* const base = sk_GENERAL_SUBTREE_value(all, i)->base;
    if (base->type == type) found.push_back(ValueOf(base));
  }
  return found;
}

// "a.org" covers itself and its subdomains, ".a.org" only the subdomains.
bool InDomain(std::string_view name, std::string_view constraint) {
  const std::string host = Lower(name);
  const std::string domain = Lower(constraint);
  if (domain.empty() || domain.starts_with('.')) return host.ends_with(domain);
  return host == domain || host.ends_with("." + domain);
}

// `network` is an address followed by its mask.
bool InNetwork(std::string_view address, std::string_view network) {
  if (network.size() != 2 * address.size()) return false;
  for (size_t i = 0; i < address.size(); ++i) {
    if (((address[i] ^ network[i]) & network[address.size() + i]) != 0) {
      return false;
    }
  }
  return true;
}

// The part of a name that a domain constraint applies to; empty if it has none
// that can be compared.
std::string_view DomainOf(int type, std::string_view name) {
  if (type == GEN_EMAIL) {
    const size_t at = name.rfind('@');
    name = at == name.npos ? "" : name.substr(at + 1);
  } else if (type == GEN_URI) {
    const size_t slashes = name.find("://");
    name = slashes == name.npos ? "" : name.substr(slashes + 3);
    name = name.substr(0, name.find_first_of("/?#"));
    name = name.substr(name.rfind('@') + 1);
    name = name.substr(0, name.find(':'));
    if (name.starts_with('[') || !CanonicalAddress(name).empty()) return "";
  }
  return name.ends_with('.') ? "" : name;
}

bool Covers(std::string_view constraint, int type, std::string_view name) {
  if (type == GEN_IPADD) return InNetwork(name, constraint);
  const size_t at = constraint.rfind('@');
  if (type != GEN_EMAIL || at == constraint.npos) {
    return InDomain(DomainOf(type, name), constraint);
  }
  return name.starts_with(constraint.substr(0, at + 1)) &&
         Lower(name) == Lower(constraint);
}

// Whether the wildcard `name` can stand for the name `constraint`.
bool WildcardReaches(std::string_view name, std::string_view constraint) {
  const size_t dot = constraint.find('.');
  return name.starts_with("*.") && dot != constraint.npos &&
         Lower(name.substr(1)) == Lower(constraint.substr(dot));
}

bool Permits(const NAME_CONSTRAINTS& constraints, int type,
             std::string_view name) {
  const auto permitted = Subtrees(constraints.permittedSubtrees, type);
  const auto excluded = Subtrees(constraints.excludedSubtrees, type);
  if (permitted.empty() && excluded.empty()) return true;
  if (type != GEN_IPADD && DomainOf(type, name).empty()) return false;
  for (const std::string_view constraint : excluded) {
    if (Covers(constraint, type, name) ||
        (type == GEN_DNS && WildcardReaches(name, constraint))) {
      return false;
    }
  }
  return permitted.empty() ||
         std::ranges::any_of(permitted, [&](std::string_view constraint) {
           return Covers(constraint, type, name);
         });
}

}  // namespace

bool HasUnsupportedConstraint(const X509* authority) {
  const auto constraints = NameConstraintsOf(authority);
  if (constraints == nullptr) return false;
  for (const auto* all :
       {constraints->permittedSubtrees, constraints->excludedSubtrees}) {
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(all); ++i) {
      if (!IsConstrainable(sk_GENERAL_SUBTREE_value(all, i)->base->type)) {
        return true;
      }
    }
  }
  return false;
}

std::string ConstraintViolation(const X509* authority,
                                const X509* certificate) {
  const auto constraints = NameConstraintsOf(authority);
  if (constraints == nullptr) return "";
  const OwnedNames names = AlternativeNamesOf(certificate);
  const int count = sk_GENERAL_NAME_num(names.get());
  const int64_t subtrees =
      std::max(sk_GENERAL_SUBTREE_num(constraints->permittedSubtrees), 0) +
      std::max(sk_GENERAL_SUBTREE_num(constraints->excludedSubtrees), 0);
  if (count * subtrees > kComparisonsMax) return "too many names to check";
  for (int i = 0; i < count; ++i) {
    GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (!IsConstrainable(name->type) ||
        Permits(*constraints, name->type, ValueOf(name))) {
      continue;
    }
    const OwnedBio text(BIO_new(BIO_s_mem()));
    GENERAL_NAME_print(text.get(), name);
    return ListNames({ContentOf(text.get())}) +
           " is outside the name constraints of \"" + SubjectOf(authority) +
           "\"";
  }
  return "";
}

}  // namespace strata::rpc::x509
