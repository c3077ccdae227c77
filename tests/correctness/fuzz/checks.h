#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/status.h"

// Framing and assertions that several fuzz targets share.
namespace strata::fuzz {

// A sample for a target whose first byte selects the parser.
template <typename Parser>
std::string SampleFor(Parser parser, std::string_view bytes) {
  return std::string(1, static_cast<char>(parser)).append(bytes);
}

// Prepends the CRC-32C of `body`, as several formats store it.
inline std::string WithChecksum(std::string_view body) {
  std::string bytes(sizeof(uint32_t), '\0');
  StoreLittle32(bytes.data(), crc32c::Value(body));
  return bytes.append(body);
}

// Checks that `status` is OK, or has `code` and a message that contains `name`.
inline void CheckError(const Status& status, Code code, std::string_view name) {
  CHECK(status.ok() || (status.code() == code &&
                        status.message().find(name) != std::string::npos))
      << status;
}

// If `decode` accepts `bytes`, checks that it also accepts the encoding of its
// result, and that a second round changes nothing. The first round may, because
// a decoder drops unknown fields. `decode` returns a StatusOr or an optional.
void CheckRoundTrip(std::string_view bytes, const auto& decode,
                    const auto& encode) {
  const auto has_value = [](const auto& result) {
    if constexpr (requires { result.ok(); }) {
      return result.ok();
    } else {
      return result.has_value();
    }
  };
  const auto first = decode(bytes);
  if (!has_value(first)) return;
  const std::string encoded = encode(*first);
  const auto second = decode(encoded);
  CHECK(has_value(second)) << ToHex(encoded);
  CHECK(encode(*second) == encoded) << ToHex(encoded);
}

// Checks the same round trip of decoding and encoding for a type that has the
// methods Decode and Encode.
template <typename Message>
void CheckRoundTrip(std::string_view bytes) {
  CheckRoundTrip(bytes, Message::Decode,
                 [](const Message& message) { return message.Encode(); });
}

}  // namespace strata::fuzz
