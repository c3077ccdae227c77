#include "rpc/x509/identity.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "base/format.h"
#include "base/strings.h"
#include "rpc/x509/openssl.h"

namespace strata::rpc::x509 {
namespace {

// Bounds the text that a peer's certificate adds to a message.
constexpr size_t kShownBytesMax = 1024;

std::string Printable(std::string text) {
  if (text.size() > kShownBytesMax) {
    text = text.substr(0, kShownBytesMax) + "...";
  }
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

std::string NameText(const X509_NAME* name) {
  const OwnedBio bio(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(bio.get(), name, /*indent=*/0, XN_FLAG_RFC2253);
  return Printable(ContentOf(bio.get()));
}

// Formats 4 or 16 bytes; empty for any other size.
std::string AddressText(std::string_view bytes) {
  constexpr std::string_view kMapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  if (bytes.size() == 16 && bytes.starts_with(kMapped)) {
    bytes.remove_prefix(kMapped.size());
  }
  if (bytes.size() != 4 && bytes.size() != 16) return "";
  std::array<char, INET6_ADDRSTRLEN> text = {};
  inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text.data(),
            text.size());
  return text.data();
}

std::string LastCommonName(const X509_NAME* subject) {
  int last = -1;
  for (int next = -1; (next = X509_NAME_get_index_by_NID(
                           subject, NID_commonName, next)) >= 0;) {
    last = next;
  }
  if (last < 0) return "";
  const ASN1_STRING* const name =
      X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last));
  if (ASN1_STRING_type(name) != V_ASN1_BMPSTRING) {
    return std::string(BytesOf(name));
  }
  const OwnedBio utf8(BIO_new(BIO_s_mem()));
  ASN1_STRING_print_ex(utf8.get(), name, ASN1_STRFLGS_UTF8_CONVERT);
  return ContentOf(utf8.get());
}

bool MatchesHost(std::string_view san, std::string_view dialed) {
  const std::string pattern = Lower(san);
  std::string host = Lower(dialed);
  if (host.empty() || host == ".") return false;
  if (pattern == host) return true;
  if (host.ends_with('.')) host.pop_back();
  if (!IsHostName(host)) return false;
  if (!pattern.starts_with("*.")) return pattern == host;
  const size_t dot = host.find('.');
  return dot != std::string::npos && host.substr(dot) == pattern.substr(1);
}

Status HostError(const Identity& identity, const std::string& host,
                 bool is_address) {
  const auto& same_kind = is_address ? identity.addresses : identity.dns_names;
  const auto& other_kind = is_address ? identity.dns_names : identity.addresses;
  std::string text;
  if (!identity.has_hosts() && MatchesHost(identity.common_name, host)) {
    text = "certificate relies on legacy Common Name field, use SANs instead";
  } else if (!same_kind.empty()) {
    text = Format("certificate is valid for {}, not {}", ListNames(same_kind),
                  host);
  } else if (is_address) {
    text = Format(
        "cannot validate certificate for {} because it doesn't contain any IP "
        "SANs",
        host);
  } else {
    text = Format(
        "certificate is not valid for any names, but wanted to match {}", host);
  }
  if (!other_kind.empty()) {
    text += Format(" (its {} SANs: {})", is_address ? "DNS" : "IP",
                   ListNames(other_kind));
  }
  return UnavailableError(
      Format("x509: {}; reissue the certificate with subjectAltName={}{}", text,
             is_address ? "IP:" : "DNS:", host));
}

}  // namespace

bool IsHostName(std::string_view name) {
  char previous = '.';
  for (const char c : name) {
    const bool anywhere =
        (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
    if (!anywhere && (previous == '.' || (c != '.' && c != '-'))) return false;
    previous = c;
  }
  return previous != '.';
}

Identity IdentityOf(const x509_st* certificate) {
  Identity identity = {.common_name =
                           LastCommonName(X509_get_subject_name(certificate))};
  const OwnedNames names = AlternativeNamesOf(certificate);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) {
      identity.dns_names.emplace_back(BytesOf(name->d.dNSName));
    } else if (name->type == GEN_IPADD) {
      identity.addresses.push_back(AddressText(BytesOf(name->d.iPAddress)));
    }
  }
  return identity;
}

Status VerifyHost(const Identity& identity, const std::string& host) {
  const std::string address = CanonicalAddress(host);
  if (!address.empty()) {
    if (std::ranges::count(identity.addresses, address) > 0) {
      return Status::Ok();
    }
    return HostError(identity, address, /*is_address=*/true);
  }
  for (const std::string& name : identity.dns_names) {
    if (MatchesHost(name, host)) return Status::Ok();
  }
  return HostError(identity, host, /*is_address=*/false);
}

std::string CanonicalAddress(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  }
  const std::string text(host);
  std::array<char, 16> bytes = {};
  if (inet_pton(AF_INET, text.c_str(), bytes.data()) == 1) {
    return AddressText({bytes.data(), 4});
  }
  if (inet_pton(AF_INET6, text.c_str(), bytes.data()) == 1) {
    return AddressText({bytes.data(), 16});
  }
  return "";
}

std::string ListNames(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) {
    list += (list.empty() ? "" : ", ") + name;
  }
  return Printable(list);
}

std::string SubjectOf(const x509_st* certificate) {
  return NameText(X509_get_subject_name(certificate));
}

std::string IssuerOf(const x509_st* certificate) {
  return NameText(X509_get_issuer_name(certificate));
}

std::string SerialOf(const x509_st* certificate) {
  const OwnedBio bio(BIO_new(BIO_s_mem()));
  i2a_ASN1_INTEGER(bio.get(), X509_get0_serialNumber(certificate));
  return Printable(ContentOf(bio.get()));
}

Expiry ExpiryOf(const x509_st* certificate, const std::string& file) {
  const ASN1_TIME* const end = X509_get0_notAfter(certificate);
  std::tm parts = {};
  ASN1_TIME_to_tm(end, &parts);
  return {.file = file,
          .subject = SubjectOf(certificate),
          .serial = SerialOf(certificate),
          .seconds = timegm(&parts),
          .time = TimeText(end)};
}

}  // namespace strata::rpc::x509
