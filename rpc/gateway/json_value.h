#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"

namespace strata::rpc {

// A JSON value that keeps its source text. A value type, except for `raw`.
struct JsonValue {
  enum class Kind { kNull, kBool, kNumber, kString, kArray, kObject };

  // The value of a string, "true" or "false", a number as it was written.
  std::string text = {};
  std::vector<JsonValue> elements = {};  // of an array, and members' values
  std::vector<JsonValue> names = {};     // of an object's members: strings
  Kind kind = Kind::kNull;
  // The source text, borrowed from the input. For an array or object, only its
  // bracket.
  std::string_view raw = {};

  // "array", "number", ...
  std::string_view KindName() const;
};

// Parses `text`, which must be one value and optional white space.
// InvalidArgument if it is nested too deeply or malformed, with the message of
// Go's encoding/json ("unexpected EOF" if truncated). Invalid UTF-8 in a string
// becomes U+FFFD.
StatusOr<JsonValue> ParseJson(std::string_view text);
// An upper bound on the bytes that ParseJson allocates, apart from strings.
uint64_t MemoryForElements(std::string_view text);

// Splits a byte stream into consecutive JSON values, with or without white
// space between them. Used by one thread.
class JsonSplitter {
 public:
  explicit JsonSplitter(size_t max_value_bytes)
      : max_value_bytes_(max_value_bytes) {}

  void Feed(std::string_view bytes) { buffer_.append(bytes); }
  void End() { ended_ = true; }

  // Returns the text of the next complete value; nullopt if there is none yet
  // or, after End, none left. Invalid JSON is returned for ParseJson to reject.
  // InvalidArgument, as from ParseJson, if the stream ended inside a value;
  // ResourceExhausted if one is too long. Do not call again after an error.
  StatusOr<std::optional<std::string>> Next();

 private:
  // Returns the end of the first value; npos if it is incomplete.
  size_t FindEnd();
  size_t LiteralEnd() const;

  const size_t max_value_bytes_;
  std::string buffer_;
  bool ended_ = false;
  // The scanner's position and state within the first value of buffer_.
  size_t at_ = 0;
  int depth_ = 0;
  bool in_string_ = false;
  bool escaped_ = false;
};

}  // namespace strata::rpc
