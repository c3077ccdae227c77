#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

struct x509_st;

namespace strata::rpc::x509 {

// The names in a certificate. A value.
struct Identity {
  std::string common_name = {};  // the last of several, as in Go
  // The subject alternative names (SANs).
  std::vector<std::string> dns_names = {};
  std::vector<std::string> addresses = {};  // as CanonicalAddress writes them

  bool has_hosts() const { return !dns_names.empty() || !addresses.empty(); }
};

Identity IdentityOf(const x509_st* certificate);

// Whether the certificate is for `host`, a name or an IP address, by the rules
// of Go's VerifyHostname: only SANs count, and "*" stands for exactly the first
// label. The error has Go's text and lists the certificate's names.
Status VerifyHost(const Identity& identity, const std::string& host);

// Returns one spelling for each IP address, without brackets and with
// IPv4-mapped addresses as IPv4; empty if `host` is not an IP address.
std::string CanonicalAddress(std::string_view host);

// Whether `name`, in lower case, consists of non-empty labels of letters,
// digits, underscores and hyphens, none beginning with a hyphen.
bool IsHostName(std::string_view name);

// For messages: "a, b", shortened if long, without control characters.
std::string ListNames(const std::vector<std::string>& names);
// "CN=node,O=Example", in ASCII.
std::string SubjectOf(const x509_st* certificate);
std::string IssuerOf(const x509_st* certificate);
// The serial number in hexadecimal.
std::string SerialOf(const x509_st* certificate);

// When a certificate expires. A value.
struct Expiry {
  std::string file = {};
  std::string subject = {};
  std::string serial = {};
  int64_t seconds = 0;    // since 1970
  std::string time = {};  // the same as "2030-01-31T12:00:00Z"

  auto operator<=>(const Expiry&) const = default;
};

Expiry ExpiryOf(const x509_st* certificate, const std::string& file);

}  // namespace strata::rpc::x509
