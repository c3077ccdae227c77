#include "extras/archive/store/s3/address.h"

#include <algorithm>
#include <string_view>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "rpc/net/endpoint.h"

namespace strata::archive::s3 {
namespace {

// Whether `text` has only lower-case letters, digits and `others`.
bool IsLowerCaseOr(std::string_view text, std::string_view others) {
  return std::ranges::all_of(text, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
           others.find(c) != others.npos;
  });
}

bool IsIpAddress(const std::string& host) {
  return host.starts_with('[') ||
         host.find_first_not_of("0123456789.:") == host.npos;
}

}  // namespace

std::string AwsEndpoint(const std::string& service, const std::string& region) {
  return "https://" + service + "." + region + ".amazonaws.com" +
         (region.starts_with("cn-") ? ".cn" : "");
}

StatusOr<Address> ParseAddress(const std::string& what,
                               const std::string& endpoint) {
  if (endpoint.find_first_of("@?#") != endpoint.npos) {
    return InvalidArgumentError(
        Format("invalid {}: it must not contain credentials or a query; "
               "expected https://HOST[:PORT]",
               what));
  }
  const size_t separator = endpoint.find("://");
  const bool has_scheme = separator != endpoint.npos;
  const std::string scheme =
      has_scheme ? Lower(endpoint.substr(0, separator)) : "https";
  std::string rest = endpoint.substr(has_scheme ? separator + 3 : 0);
  while (rest.ends_with('/')) rest.pop_back();
  const size_t slash = std::min(rest.find('/'), rest.size());
  const std::string default_port = scheme == "http" ? ":80" : ":443";
  Address address = {.host = Lower(rest.substr(0, slash)),
                     .path = rest.substr(slash)};
  const bool has_port =
      !address.host.ends_with(']') && address.host.contains(':');
  address.url = scheme + "://" + address.host + (has_port ? "" : default_port);
  if ((scheme != "http" && scheme != "https") || address.host.empty() ||
      address.host.starts_with(':') || address.host.ends_with(':') ||
      !IsLowerCaseOr(address.host, "-_.:[]") ||
      !rpc::ParseEndpoint(address.url, /*tls=*/false).ok()) {
    return InvalidArgumentError(Format(
        "invalid {} {}: expected https://HOST[:PORT] or http://HOST[:PORT]",
        what, Quoted(endpoint)));
  }
  if (address.host.ends_with(default_port)) {
    address.host.resize(address.host.size() - default_port.size());
  }
  return address;
}

StatusOr<Address> AddressOf(const std::string& bucket, const S3Options& options,
                            const Variables& variables) {
  std::string region = FirstSet(Trimmed(options.region), variables,
                                {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (region.empty()) region = "us-east-1";
  if (!IsLowerCaseOr(Lower(region), "-_")) {
    return InvalidArgumentError(
        Format("invalid S3 region {}: expected a name such as eu-west-1",
               QuotedShort(region)));
  }
  const std::string custom =
      FirstSet(Trimmed(options.endpoint), variables,
               {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  ASSIGN_OR_RETURN(
      Address address,
      ParseAddress("S3 endpoint",
                   custom.empty() ? AwsEndpoint("s3", region) : custom));
  address.region = region;
  // A wildcard certificate does not cover a bucket with a dot.
  const bool in_host = options.addressing == S3Options::Addressing::kAuto
                           ? custom.empty() && IsLowerCaseOr(bucket, "-")
                           : options.addressing == S3Options::Addressing::kHost;
  if (!in_host) {
    address.path += "/" + bucket;
    return address;
  }
  if (IsIpAddress(address.host) || !IsLowerCaseOr(bucket, "-.")) {
    return InvalidArgumentError(
        Format("{} is not a host name; use path-style S3 addressing",
               Quoted(bucket + "." + address.host)));
  }
  address.host.insert(0, bucket + ".");
  address.url.insert(address.url.find("://") + 3, bucket + ".");
  return address;
}

}  // namespace strata::archive::s3
