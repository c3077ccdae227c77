#include "cmd/ctl/keys/txn_text.h"

#include <array>
#include <utility>

#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/ctl/line.h"

namespace strata::ctl {
namespace {

using etcdserverpb::Compare;

constexpr std::string_view kBlanks = " \t\n\f\r";

void SkipBlanks(std::string_view* text) {
  text->remove_prefix(std::min(text->find_first_not_of(kBlanks), text->size()));
}

bool TakeNumber(std::string_view* text, size_t digits, int base,
                uint32_t* number) {
  if (text->size() < digits) return false;
  const auto parsed = ParseInteger<uint32_t>(text->substr(0, digits), base);
  text->remove_prefix(digits);
  *number = parsed.value_or(0);
  return parsed.has_value();
}

// Consumes the escape after a backslash. Returns false if Go does not know it.
bool TakeEscape(std::string_view* text, std::string* out) {
  constexpr std::string_view kLetters = "abfnrtv\\\"";
  constexpr std::string_view kMeanings = "\a\b\f\n\r\t\v\\\"";
  if (text->empty()) return false;
  const char letter = text->front();
  uint32_t code = 0;
  if (letter >= '0' && letter <= '7') {
    if (!TakeNumber(text, 3, 8, &code) || code > 0xff) return false;
    *out += static_cast<char>(code);
    return true;
  }
  text->remove_prefix(1);
  if (letter == 'x') {
    if (!TakeNumber(text, 2, 16, &code)) return false;
    *out += static_cast<char>(code);
    return true;
  }
  if (letter == 'u' || letter == 'U') {
    const bool ok = TakeNumber(text, letter == 'u' ? 4 : 8, 16, &code);
    if (!ok || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) {
      return false;
    }
    AppendUtf8(code, out);
    return true;
  }
  const size_t known = kLetters.find(letter);
  if (known == std::string_view::npos) return false;
  *out += kMeanings[known];
  return true;
}

// Returns the position after the word at `begin`; npos for an unclosed quote.
size_t WordEnd(std::string_view line, size_t begin) {
  const char quote = line[begin];
  if (quote == '\'') {
    const size_t end = line.find('\'', begin + 1);
    return end == std::string_view::npos ? end : end + 1;
  }
  if (quote != '"') {
    return std::min(line.find_first_of(kBlanks, begin), line.size());
  }
  for (size_t at = begin + 1; at < line.size(); ++at) {
    if (line[at] == '"') return at + 1;
    if (line[at] == '\\') ++at;
  }
  return std::string_view::npos;
}

struct Target {
  std::array<std::string_view, 2> names;
  Compare::CompareTarget target;
};
constexpr Target kTargets[] = {{{"ver", "version"}, Compare::VERSION},
                               {{"c", "create"}, Compare::CREATE},
                               {{"m", "mod"}, Compare::MOD},
                               {{"val", "value"}, Compare::VALUE},
                               {{"lease", "lease"}, Compare::LEASE}};

constexpr std::pair<std::string_view, Compare::CompareResult> kResults[] = {
    {"=", Compare::EQUAL},
    {"==", Compare::EQUAL},
    {"!=", Compare::NOT_EQUAL},
    {">", Compare::GREATER},
    {"<", Compare::LESS}};

Status SetValue(const std::string& value, Compare* compare) {
  if (compare->target() == Compare::VALUE) {
    compare->set_value(value);
    return Status::Ok();
  }
  // Ids of leases are written in hexadecimal everywhere.
  const bool lease = compare->target() == Compare::LEASE;
  ASSIGN_OR_RETURN(const int64_t number,
                   line::ParseInt(value, lease ? 16 : 10));
  if (compare->target() == Compare::VERSION) compare->set_version(number);
  if (compare->target() == Compare::CREATE) {
    compare->set_create_revision(number);
  }
  if (compare->target() == Compare::MOD) compare->set_mod_revision(number);
  if (lease) compare->set_lease(number);
  return Status::Ok();
}

// Takes a quoted string, or a word of the characters in `bare`, and the blanks
// around it.
StatusOr<std::string> TakeOperand(std::string_view* text,
                                  std::string_view bare) {
  SkipBlanks(text);
  std::string operand(text->substr(0, text->find_first_not_of(bare)));
  if (!operand.empty()) {
    text->remove_prefix(operand.size());
  } else if (text->starts_with('\'') && WordEnd(*text, 0) != text->npos) {
    operand = text->substr(1, WordEnd(*text, 0) - 2);
    text->remove_prefix(operand.size() + 2);
  } else {
    ASSIGN_OR_RETURN(operand, TakeQuoted(text));
  }
  SkipBlanks(text);
  return operand;
}

// etcdctl ignores whatever follows a complete line. That is harmless only for a
// comment or a final separator.
bool IsComment(std::string_view rest) {
  return rest.starts_with('#') || rest.starts_with("//") || rest == ";" ||
         rest == ",";
}

// Whether the arguments after the second are a comment or a separator. In
// `put key issue #12` they are not.
bool EndsWithComment(const std::string& line,
                     const std::vector<std::string>& arguments) {
  const std::string& word = arguments[2];
  if (word == ";" || word == ",") return arguments.size() == 3;
  if (word == "#" || word == "//") return true;
  const std::string before = Trimmed(line.substr(0, line.rfind(word)));
  return IsComment(word) && (before.ends_with('"') || before.ends_with('\''));
}

Status Malformed(const std::string& line, const std::string& why) {
  return InvalidArgumentError(Format("malformed comparison: {}{}", line, why));
}

}  // namespace

StatusOr<std::string> TakeQuoted(std::string_view* text) {
  const Status invalid = InvalidArgumentError("invalid syntax");
  if (text->empty()) return invalid;
  const char quote = text->front();
  if (quote != '"' && quote != '`') {
    return InvalidArgumentError("expected quoted string");
  }
  text->remove_prefix(1);
  std::string out;
  while (!text->empty()) {
    const char c = text->front();
    text->remove_prefix(1);
    if (c == quote) return out;
    if (c == '\\' && quote == '"') {
      if (!TakeEscape(text, &out)) return invalid;
    } else {
      out += c;
    }
  }
  return InvalidArgumentError("unexpected EOF");
}

StatusOr<std::vector<std::string>> SplitWords(std::string_view line) {
  std::vector<std::string> words;
  size_t at = 0;
  while (at < line.size()) {
    if (kBlanks.find(line[at]) != std::string_view::npos) {
      ++at;
      continue;
    }
    const size_t end = WordEnd(line, at);
    if (end == std::string_view::npos) {
      ++at;  // Like etcdctl, skip an unclosed quote.
      continue;
    }
    std::string_view word = line.substr(at, end - at);
    at = end;
    if (word.front() == '"') {
      ASSIGN_OR_RETURN(std::string unquoted, TakeQuoted(&word));
      words.push_back(std::move(unquoted));
    } else if (word.front() == '\'') {
      words.emplace_back(word.substr(1, word.size() - 2));
    } else {
      words.emplace_back(word);
    }
  }
  return words;
}

StatusOr<Compare> ParseCompare(const std::string& line) {
  const size_t parenthesis = line.find('(');
  if (parenthesis == std::string::npos) return Malformed(line, "");
  const std::string name = Trimmed(line.substr(0, parenthesis));
  std::string_view rest = std::string_view(line).substr(parenthesis + 1);
  const auto key = TakeOperand(&rest, /*bare=*/"");
  if (!key.ok() || !rest.starts_with(')')) {
    return Malformed(line,
                     Format("; put the key in quotes: {}(\"key\")", name));
  }
  rest.remove_prefix(1);
  SkipBlanks(&rest);
  const std::string operation(rest.substr(0, rest.find_first_not_of("=!<>~")));
  rest.remove_prefix(operation.size());
  const auto value = TakeOperand(
      &rest, name == "lease" ? "0123456789abcdefABCDEF" : "-0123456789");
  if (operation.empty() || !value.ok() || !(rest.empty() || IsComment(rest))) {
    return Malformed(
        line,
        Format(
            "; expected one comparison with a quoted value: {}({}) = \"value\"",
            name, Quoted(*key)));
  }
  Compare compare;
  compare.set_key(*key);
  const Target* target = nullptr;
  for (const Target& each : kTargets) {
    if (each.names[0] == name || each.names[1] == name) target = &each;
  }
  if (target == nullptr) {
    return Malformed(line, Format(" (unknown target {})", name));
  }
  compare.set_target(target->target);
  bool known = false;
  for (const auto& [sign, result] : kResults) {
    if (sign != operation) continue;
    compare.set_result(result);
    known = true;
  }
  if (!known) {
    return Malformed(line, Format(" ({} is not one of = != > <)", operation));
  }
  if (!SetValue(*value, &compare).ok()) {
    return InvalidArgumentError(
        Format("invalid txn compare request: {}", line));
  }
  return compare;
}

line::Outcome ParseOperation(const std::string& line,
                             etcdserverpb::RequestOp* op) {
  const auto invalid = [&line](const std::string& what) -> line::Outcome {
    return {InvalidArgumentError(Format("invalid txn {}: {}", what, line)),
            line::Exit::kInvalidInput};
  };
  const auto words = SplitWords(line);
  if (!words.ok()) return {words.status(), line::Exit::kInvalidInput};
  if (words->size() < 2) return invalid("compare request");
  GetOptions get;
  PutOptions put;
  DelOptions del;
  Command root("txn", "");
  AddGetFlags(&get, &root.Add("get", "")->flags);
  AddPutFlags(&put, &root.Add("put", "")->flags);
  AddDelFlags(&del, &root.Add("del", "")->flags);
  const ParsedLine parsed = Parse(&root, *words);
  if (!parsed.status.ok() || parsed.help) return invalid("request");
  const std::string& name = parsed.command->name();
  if (parsed.arguments.size() > 2 && name != "del" &&
      !EndsWithComment(line, parsed.arguments)) {
    return line::Outcome::BadArguments(
        Format("too many arguments: {}; put quotes around a key or value that "
               "has spaces",
               line));
  }
  if (name == "get") {
    return MakeGet(get, parsed.arguments, op->mutable_request_range());
  }
  if (name == "put") {
    return MakePut(put, parsed.arguments, nullptr, op->mutable_request_put());
  }
  return MakeDel(del, parsed.arguments, op->mutable_request_delete_range());
}

}  // namespace strata::ctl
