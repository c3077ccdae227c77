#include "extras/archive/store/url.h"

#include <algorithm>
#include <cctype>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/utf8.h"

namespace strata::archive {
namespace {

// S3 allows keys of 1024 bytes, including the object's name.
constexpr size_t kMaxPrefixBytes = 512;
constexpr size_t kMaxBucketBytes = 255;

Status InvalidUrl(std::string_view url, const std::string& why) {
  const bool may_be_secret = url.find_first_of("@?") != url.npos;
  return InvalidArgumentError(Format("invalid archive URL{}: {}",
                                     may_be_secret ? "" : " " + Quoted(url),
                                     why));
}

bool HasControl(std::string_view text) {
  return std::ranges::any_of(
      text, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
}

StatusOr<ArchiveUrl> ParseFileUrl(std::string_view url, std::string_view rest) {
  if (rest.starts_with("localhost/")) rest.remove_prefix(rest.find('/'));
  if (!rest.starts_with('/')) {
    return InvalidUrl(url,
                      "the path must be absolute, as in file:///var/backup "
                      "(three slashes)");
  }
  while (rest.size() > 1 && rest.ends_with('/')) rest.remove_suffix(1);
  const ArchiveUrl parsed = {.directory = PercentDecoded(rest)};
  if (HasControl(parsed.directory)) {
    return InvalidUrl(url, "the path contains a control character");
  }
  return parsed;
}

StatusOr<ArchiveUrl> ParseS3Url(std::string_view url, std::string_view rest) {
  // A secret key may contain slashes, so its '@' may follow one.
  if (rest.find('@') != rest.npos && rest.find(':') < rest.find('@')) {
    return InvalidUrl(url,
                      "it must not contain credentials; set AWS_ACCESS_KEY_ID "
                      "and AWS_SECRET_ACCESS_KEY, or use a credentials file");
  }
  if (rest.find('?') != rest.npos) {
    return InvalidUrl(url,
                      "it must not have a query; the S3 endpoint and region "
                      "are separate options");
  }
  ArchiveUrl parsed = {.bucket = std::string(rest.substr(0, rest.find('/')))};
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  };
  if (parsed.bucket.empty() || parsed.bucket.size() > kMaxBucketBytes ||
      parsed.bucket[0] == '.' ||
      !std::ranges::all_of(parsed.bucket, is_allowed)) {
    return InvalidUrl(url,
                      "expected a bucket's name after s3://; a server's "
                      "address belongs in the S3 endpoint option");
  }
  rest.remove_prefix(parsed.bucket.size());
  while (rest.ends_with('/')) rest.remove_suffix(1);
  const std::string path = std::string(rest) + "/";
  // Servers and proxies disagree on what these mean.
  for (const char* const part : {"//", "/./", "/../"}) {
    if (path.find(part) != path.npos) {
      return InvalidUrl(url, Format("the prefix contains {}", Quoted(part)));
    }
  }
  if (path.size() > kMaxPrefixBytes || HasControl(path) || !IsUtf8(path)) {
    return InvalidUrl(
        url, Format("the prefix must be printable UTF-8 of less than {} bytes",
                    kMaxPrefixBytes));
  }
  parsed.prefix = path.substr(1);
  return parsed;
}

}  // namespace

StatusOr<ArchiveUrl> ParseArchiveUrl(std::string_view url) {
  const std::string text = Trimmed(url);
  if (const size_t colon = text.find("://"); colon != text.npos) {
    const std::string scheme = Lower(text.substr(0, colon));
    if (scheme == "file") return ParseFileUrl(text, text.substr(colon + 3));
    if (scheme == "s3") return ParseS3Url(text, text.substr(colon + 3));
  }
  return InvalidUrl(text, "expected file:///directory or s3://bucket/prefix");
}

}  // namespace strata::archive
