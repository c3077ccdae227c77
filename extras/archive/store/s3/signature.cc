#include "extras/archive/store/s3/signature.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/format.h"
#include "base/host/allocation.h"
#include "base/text.h"

namespace strata::archive::s3 {
namespace {

const unsigned char* Unsigned(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

std::string Hmac(std::string_view key, std::string_view message) {
  std::string mac(SHA256_DIGEST_LENGTH, '\0');
  CheckAllocation(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                       Unsigned(message), message.size(),
                       reinterpret_cast<unsigned char*>(mac.data()),
                       nullptr) != nullptr);
  return mac;
}

// Percent-encodes all but ASCII letters, digits and `kept`.
std::string UriEncoded(std::string_view text, std::string_view kept) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
        (c >= '0' && c <= '9') || kept.find(c) != kept.npos) {
      encoded += c;
    } else {
      encoded += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return encoded;
}

// "20130524T000000Z"
std::string Timestamp(int64_t wall_now) {
  return UtcText(wall_now / 1'000'000'000, "%Y%m%dT%H%M%SZ");
}

}  // namespace

std::string Sha256Hex(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  CHECK(SHA256(Unsigned(bytes), bytes.size(),
               reinterpret_cast<unsigned char*>(digest.data())) != nullptr);
  return ToHex(digest);
}

std::string CanonicalQuery(const std::map<std::string, std::string>& query) {
  // The order is that of the encoded names.
  std::map<std::string, std::string> encoded;
  for (const auto& [name, value] : query) {
    encoded[UriEncoded(name, "-_.~")] = UriEncoded(value, "-_.~");
  }
  std::string text;
  for (const auto& [name, value] : encoded) {
    text += (text.empty() ? "" : "&") + name + "=" + value;
  }
  return text;
}

SignedRequest Sign(const UnsignedRequest& request,
                   const Credentials& credentials, const std::string& region,
                   int64_t wall_now) {
  const std::string timestamp = Timestamp(wall_now);
  const std::string date = timestamp.substr(0, 8);
  const std::string path = UriEncoded(request.path, "-_.~/");
  const std::string query = CanonicalQuery(request.query);
  Headers headers = request.headers;
  headers["host"] = request.host;
  headers["x-amz-content-sha256"] = request.body_sha256;
  headers["x-amz-date"] = timestamp;
  if (!credentials.session_token.empty()) {
    headers["x-amz-security-token"] = credentials.session_token;
  }
  SignedRequest result = {.target = query.empty() ? path : path + "?" + query};
  std::string names;
  std::string canonical = request.method + "\n" + path + "\n" + query + "\n";
  for (const auto& [name, value] : headers) {
    if (name != "host") result.headers.emplace_back(name, value);
    names += (names.empty() ? "" : ";") + name;
    canonical += name + ":" + value + "\n";
  }
  canonical += "\n" + names + "\n" + request.body_sha256;

  const std::string scope = date + "/" + region + "/s3/aws4_request";
  std::string key = Hmac("AWS4" + credentials.secret_access_key, date);
  key = Hmac(Hmac(Hmac(key, region), "s3"), "aws4_request");
  const std::string signature =
      Hmac(key, "AWS4-HMAC-SHA256\n" + timestamp + "\n" + scope + "\n" +
                    Sha256Hex(canonical));
  result.headers.emplace_back(
      "Authorization",
      Format(
          "AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
          credentials.access_key_id, scope, names, ToHex(signature)));
  return result;
}

}  // namespace strata::archive::s3
