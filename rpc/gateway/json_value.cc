#include "rpc/gateway/json_value.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/format.h"
#include "base/utf8.h"

namespace strata::rpc {
namespace {

using Kind = JsonValue::Kind;

// Enough for transactions nested 31 deep. Protobuf cannot print the response to
// a deeper one, which would have been applied by then.
constexpr int kMaxDepth = 94;
constexpr std::string_view kBlanks = " \t\r\n";
constexpr std::string_view kReplacement = "\xef\xbf\xbd";  // U+FFFD
constexpr std::string_view kHexDigits = "0123456789abcdef";

Status CutShort() { return InvalidArgumentError("unexpected EOF"); }

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// A byte as Go quotes a character: '\n', '\x01', and those after ASCII as if
// they were Latin-1.
std::string QuotedByte(char c) {
  static constexpr std::array<std::pair<char, const char*>, 9> kNamed = {
      {{'\'', "\\'"},
       {'\\', "\\\\"},
       {'\a', "\\a"},
       {'\b', "\\b"},
       {'\f', "\\f"},
       {'\n', "\\n"},
       {'\r', "\\r"},
       {'\t', "\\t"},
       {'\v', "\\v"}}};
  for (const auto& [named, quoted] : kNamed) {
    if (c == named) return "'" + std::string(quoted) + "'";
  }
  const auto byte = static_cast<uint8_t>(c);
  const std::string hex = {kHexDigits[byte >> 4], kHexDigits[byte & 15]};
  if (byte < ' ' || byte == 0x7f) return "'\\x" + hex + "'";
  const bool printable = byte < 0x7f || (byte > 0xa0 && byte != 0xad);
  if (!printable) return "'\\u00" + hex + "'";
  std::string quoted = "'";
  AppendUtf8(byte, &quoted);
  return quoted + "'";
}

// A single-pass parser, with the error messages of Go's encoding/json.
class Parser {
 public:
  // Unless `builds` is set, it only checks the text, and keeps no elements.
  Parser(std::string_view text, bool builds) : text_(text), builds_(builds) {}

  StatusOr<JsonValue> ParseAll() {
    JsonValue value;
    RETURN_IF_ERROR(ParseValue(0, &value));
    SkipBlanks();
    if (at_ < text_.size()) return Unexpected("after top-level value");
    return value;
  }

 private:
  Status ParseValue(int depth, JsonValue* value);
  Status ParseWord(std::string_view word, Kind kind, JsonValue* value);
  Status ParseNumber(JsonValue* value);
  Status ParseDigits(std::string_view where);
  Status ParseString(JsonValue* value);
  Status ParseEscape(std::string* out);
  Status ParseHex(uint32_t* code);
  Status ParseArray(int depth, JsonValue* value);
  Status ParseObject(int depth, JsonValue* value);
  Status ParseMember(int depth, JsonValue* value);
  // After an element: true if another one follows.
  StatusOr<bool> ParseComma(char end, std::string_view where);

  JsonValue* Add(std::vector<JsonValue>* list) const {
    if (!builds_) list->clear();
    return &list->emplace_back();
  }
  char Peek() const { return at_ < text_.size() ? text_[at_] : '\0'; }
  bool Take(char c) {
    if (at_ == text_.size() || text_[at_] != c) return false;
    ++at_;
    return true;
  }
  void SkipBlanks() {
    at_ = std::min(text_.find_first_not_of(kBlanks, at_), text_.size());
  }
  Status Unexpected(std::string_view where) const {
    if (at_ >= text_.size()) return CutShort();
    return InvalidArgumentError(
        Format("invalid character {} {}", QuotedByte(text_[at_]), where));
  }

  const std::string_view text_;
  const bool builds_;
  size_t at_ = 0;
};

// As deep as kMaxDepth. NOLINTNEXTLINE(misc-no-recursion)
Status Parser::ParseValue(int depth, JsonValue* value) {
  SkipBlanks();
  const size_t begin = at_;
  Status status;
  switch (Peek()) {
    case '{':
    case '[':
      if (depth >= kMaxDepth) {
        return InvalidArgumentError("the JSON is nested too deeply");
      }
      status = Peek() == '{' ? ParseObject(depth + 1, value)
                             : ParseArray(depth + 1, value);
      value->raw = text_.substr(begin, 1);
      return status;
    case '"':
      status = ParseString(value);
      break;
    case 't':
      status = ParseWord("true", Kind::kBool, value);
      break;
    case 'f':
      status = ParseWord("false", Kind::kBool, value);
      break;
    case 'n':
      status = ParseWord("null", Kind::kNull, value);
      break;
    default:
      if (Peek() != '-' && !IsDigit(Peek())) {
        return Unexpected("looking for beginning of value");
      }
      status = ParseNumber(value);
  }
  value->raw = text_.substr(begin, at_ - begin);
  return status;
}

Status Parser::ParseWord(std::string_view word, Kind kind, JsonValue* value) {
  for (const char c : word) {
    if (!Take(c)) {
      return Unexpected(
          Format("in literal {} (expecting {})", word, QuotedByte(c)));
    }
  }
  value->kind = kind;
  value->text = word;
  return Status::Ok();
}

Status Parser::ParseNumber(JsonValue* value) {
  const size_t begin = at_;
  Take('-');
  if (!Take('0')) RETURN_IF_ERROR(ParseDigits("in numeric literal"));
  if (Take('.')) {
    RETURN_IF_ERROR(ParseDigits("after decimal point in numeric literal"));
  }
  if (Take('e') || Take('E')) {
    if (!Take('+')) Take('-');
    RETURN_IF_ERROR(ParseDigits("in exponent of numeric literal"));
  }
  value->kind = Kind::kNumber;
  value->text = text_.substr(begin, at_ - begin);
  return Status::Ok();
}

// Requires at least one digit.
Status Parser::ParseDigits(std::string_view where) {
  if (!IsDigit(Peek())) return Unexpected(where);
  while (IsDigit(Peek())) ++at_;
  return Status::Ok();
}

Status Parser::ParseString(JsonValue* value) {
  Take('"');
  value->kind = Kind::kString;
  while (!Take('"')) {
    const std::string_view rest = text_.substr(at_);
    if (rest.empty() || static_cast<uint8_t>(rest.front()) < ' ') {
      return Unexpected("in string literal");
    }
    if (Take('\\')) {
      RETURN_IF_ERROR(ParseEscape(&value->text));
      continue;
    }
    const size_t size = Utf8CharacterSize(rest);
    value->text += size == 0 ? kReplacement : rest.substr(0, size);
    at_ += std::max<size_t>(size, 1);
  }
  return Status::Ok();
}

Status Parser::ParseEscape(std::string* out) {
  constexpr std::string_view kLetters = "\"\\/bfnrt";
  constexpr std::string_view kMeant = "\"\\/\b\f\n\r\t";
  const size_t letter =
      at_ < text_.size() ? kLetters.find(Peek()) : std::string_view::npos;
  if (letter != std::string_view::npos) {
    ++at_;
    out->push_back(kMeant[letter]);
    return Status::Ok();
  }
  if (!Take('u')) return Unexpected("in string escape code");
  uint32_t code = 0;
  RETURN_IF_ERROR(ParseHex(&code));
  const bool high = code >= 0xd800 && code < 0xdc00;
  if (high && text_.substr(at_).starts_with("\\u")) {
    const size_t before = at_;
    at_ += 2;
    uint32_t low = 0;
    RETURN_IF_ERROR(ParseHex(&low));
    if (low >= 0xdc00 && low < 0xe000) {
      AppendUtf8(0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00), out);
      return Status::Ok();
    }
    at_ = before;
  }
  if (code >= 0xd800 && code < 0xe000) {
    *out += kReplacement;
  } else {
    AppendUtf8(code, out);
  }
  return Status::Ok();
}

Status Parser::ParseHex(uint32_t* code) {
  for (int i = 0; i < 4; ++i) {
    const char c = Peek();
    const char lower = c >= 'A' && c <= 'F' ? static_cast<char>(c + 32) : c;
    const size_t digit =
        c == '\0' ? std::string_view::npos : kHexDigits.find(lower);
    if (digit == std::string_view::npos) {
      return Unexpected("in \\u hexadecimal character escape");
    }
    *code = *code << 4 | static_cast<uint32_t>(digit);
    ++at_;
  }
  return Status::Ok();
}

StatusOr<bool> Parser::ParseComma(char end, std::string_view where) {
  SkipBlanks();
  if (Take(end)) return false;
  if (Take(',')) return true;
  return Unexpected(where);
}

// NOLINTNEXTLINE(misc-no-recursion): as above
Status Parser::ParseArray(int depth, JsonValue* value) {
  Take('[');
  value->kind = Kind::kArray;
  SkipBlanks();
  bool more = !Take(']');
  while (more) {
    RETURN_IF_ERROR(ParseValue(depth, Add(&value->elements)));
    ASSIGN_OR_RETURN(more, ParseComma(']', "after array element"));
  }
  return Status::Ok();
}

// NOLINTNEXTLINE(misc-no-recursion): as above
Status Parser::ParseObject(int depth, JsonValue* value) {
  Take('{');
  value->kind = Kind::kObject;
  SkipBlanks();
  bool more = !Take('}');
  while (more) {
    RETURN_IF_ERROR(ParseMember(depth, value));
    ASSIGN_OR_RETURN(more, ParseComma('}', "after object key:value pair"));
  }
  return Status::Ok();
}

// NOLINTNEXTLINE(misc-no-recursion): as above
Status Parser::ParseMember(int depth, JsonValue* value) {
  SkipBlanks();
  if (Peek() != '"') {
    return Unexpected("looking for beginning of object key string");
  }
  JsonValue& name = *Add(&value->names);
  const size_t begin = at_;
  RETURN_IF_ERROR(ParseString(&name));
  name.raw = text_.substr(begin, at_ - begin);
  SkipBlanks();
  if (!Take(':')) return Unexpected("after object key");
  return ParseValue(depth, Add(&value->elements));
}

}  // namespace

std::string_view JsonValue::KindName() const {
  switch (kind) {
    case Kind::kNull:
      return "null";
    case Kind::kBool:
      return "bool";
    case Kind::kNumber:
      return "number";
    case Kind::kString:
      return "string";
    case Kind::kArray:
      return "array";
    case Kind::kObject:
      break;
  }
  return "object";
}

StatusOr<JsonValue> ParseJson(std::string_view text) {
  return Parser(text, /*builds=*/true).ParseAll();
}

// Each JSON element and each field name follows one of the four characters that
// are counted here. They count inside strings too, because a quoted number is
// parsed as JSON again. That does not inflate the estimate for keys and values,
// because base64 has none of them.
uint64_t MemoryForElements(std::string_view text) {
  const auto elements = std::ranges::count_if(text, [](char c) {
    return c == ',' || c == ':' || c == '[' || c == '{';
  });
  // A vector needs three times its size while it grows.
  return 3 * sizeof(JsonValue) * static_cast<uint64_t>(elements);
}

StatusOr<std::optional<std::string>> JsonSplitter::Next() {
  if (at_ == 0) {
    buffer_.erase(0,
                  std::min(buffer_.find_first_not_of(kBlanks), buffer_.size()));
  }
  const size_t end = FindEnd();
  if (end != std::string::npos) {
    std::string value = buffer_.substr(0, end);
    buffer_.erase(0, end);
    at_ = 0;
    return std::optional<std::string>(std::move(value));
  }
  if (buffer_.size() > max_value_bytes_) {
    return ResourceExhaustedError("the request is too large");
  }
  if (ended_ && !buffer_.empty()) {
    const Status wrong = Parser(buffer_, /*builds=*/false).ParseAll().status();
    return wrong.ok() ? CutShort() : wrong;
  }
  return std::optional<std::string>();
}

size_t JsonSplitter::FindEnd() {
  if (buffer_.empty()) return std::string::npos;
  const char first = buffer_.front();
  if (first != '{' && first != '[' && first != '"') return LiteralEnd();
  for (; at_ < buffer_.size(); ++at_) {
    const char c = buffer_[at_];
    if (in_string_) {
      in_string_ = escaped_ || c != '"';
      escaped_ = !escaped_ && c == '\\';
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '{' || c == '[') {
      ++depth_;
    } else if (c == '}' || c == ']') {
      --depth_;
    }
    if (!in_string_ && depth_ == 0) return at_ + 1;
  }
  return std::string::npos;
}

// The end of a number, a keyword or an invalid token.
size_t JsonSplitter::LiteralEnd() const {
  const size_t end = buffer_.find_first_of(" \t\r\n,:{}[]\"", 1);
  if (end == std::string::npos && ended_) return buffer_.size();
  return end;
}

}  // namespace strata::rpc
