#include "rpc/x509/name_constraints.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/format.h"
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
  if (domain.empty() || domain == ".") return true;
  if (domain.starts_with('.')) return host.ends_with(domain);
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

bool IsAscii(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) { return c < 0x80; });
}

// Printable ASCII without an empty label. The empty domain has no labels.
bool IsDomain(std::string_view text) {
  return !text.starts_with('.') && !text.ends_with('.') &&
         text.find("..") == text.npos &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

// Leading ones, then only zeros.
bool IsNetmask(std::string_view mask) {
  const size_t edge = mask.find_first_not_of('\xff');
  if (edge == mask.npos) return true;
  const auto byte = static_cast<unsigned char>(mask[edge]);
  return std::countl_one(byte) == std::popcount(byte) &&
         mask.find_first_not_of('\0', edge + 1) == mask.npos;
}

// Returns an email address without quoting and with its domain in lower case;
// empty if it is malformed.
std::string CanonicalMailbox(std::string_view address) {
  const size_t at = address.rfind('@');
  if (at == address.npos || at == 0 || !IsDomain(address.substr(at + 1)))
    return "";
  std::string_view local = address.substr(0, at);
  if (local.size() > 1 && local.starts_with('"') && local.ends_with('"')) {
    local = local.substr(1, local.size() - 2);
  } else if (!IsDomain(local) ||
             local.find_first_of("\"(),:;<>@[]") != local.npos) {
    return "";
  }
  std::string mailbox;
  for (size_t i = 0; i < local.size(); ++i) {
    if (local[i] == '\\' && ++i == local.size()) return "";
    mailbox += local[i];
  }
  return mailbox + Lower(address.substr(at));
}

// With the port; empty if the URI has no host.
std::string_view UriHost(std::string_view uri) {
  const size_t end = uri.find_first_of(":/?#");
  if (end == uri.npos || uri.substr(end, 3) != "://") return "";
  uri.remove_prefix(end + 3);
  uri = uri.substr(0, uri.find_first_of("/?#"));
  return uri.substr(uri.rfind('@') + 1);
}

// The part of a name that a domain constraint applies to; empty if it has none
// that can be compared.
std::string_view DomainOf(int type, std::string_view name) {
  if (type == GEN_EMAIL) {
    if (CanonicalMailbox(name).empty()) return "";
    name.remove_prefix(name.rfind('@') + 1);
  } else if (type == GEN_URI) {
    name = UriHost(name);
    name = name.substr(0, name.find(':'));
    if (name.starts_with('[') || !CanonicalAddress(name).empty()) return "";
  }
  return IsDomain(name) ? name : "";
}

bool IsMailboxConstraint(int type, std::string_view constraint) {
  return type == GEN_EMAIL && constraint.find('@') != constraint.npos;
}

bool IsValidConstraint(int type, std::string_view value) {
  if (type == GEN_IPADD) {
    return (value.size() == 8 || value.size() == 32) &&
           IsNetmask(value.substr(value.size() / 2));
  }
  if (IsMailboxConstraint(type, value)) {
    return IsAscii(value) && !CanonicalMailbox(value).empty();
  }
  if (type == GEN_URI && !CanonicalAddress(value).empty()) return false;
  return IsDomain(value.substr(value.starts_with('.') ? 1 : 0));
}

bool Covers(std::string_view constraint, int type, std::string_view name) {
  if (type == GEN_IPADD) return InNetwork(name, constraint);
  if (IsMailboxConstraint(type, constraint)) {
    return CanonicalMailbox(name) == CanonicalMailbox(constraint);
  }
  return InDomain(DomainOf(type, name), constraint);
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

bool HasSupportedName(const X509* certificate) {
  const OwnedNames names = AlternativeNamesOf(certificate);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    if (IsConstrainable(sk_GENERAL_NAME_value(names.get(), i)->type))
      return true;
  }
  return false;
}

bool IsValidName(const GENERAL_NAME* name) {
  if (!IsConstrainable(name->type)) return true;
  const std::string_view value = ValueOf(name);
  if (name->type == GEN_IPADD) return value.size() == 4 || value.size() == 16;
  if (!IsAscii(value)) return false;
  if (name->type != GEN_URI) return true;
  // An escape could hide an excluded host. After "[" it begins an IPv6 zone.
  const std::string_view host = UriHost(value);
  return IsDomain(host) &&
         (host.starts_with('[') || host.find_first_of("%\\") == host.npos);
}

bool AreValidConstraints(const NAME_CONSTRAINTS& constraints) {
  bool any = false;
  for (const auto* all :
       {constraints.permittedSubtrees, constraints.excludedSubtrees}) {
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(all); ++i) {
      const GENERAL_NAME* const base = sk_GENERAL_SUBTREE_value(all, i)->base;
      if (IsConstrainable(base->type) &&
          !IsValidConstraint(base->type, ValueOf(base))) {
        return false;
      }
      any = true;
    }
  }
  return any;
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
    return Format("{} is outside the name constraints of \"{}\"",
                  ListNames({ContentOf(text.get())}), SubjectOf(authority));
  }
  return "";
}

}  // namespace strata::rpc::x509
