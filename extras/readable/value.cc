#include "extras/readable/value.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "base/utf8.h"
#include "extras/readable/object.h"
#include "extras/readable/yaml.h"

namespace strata::readable {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";

std::string SizeText(std::string_view value) {
  return std::to_string(value.size()) +
         (value.size() == 1 ? " byte" : " bytes");
}

// Moves only the space between tokens, so that numbers, escapes and the order
// of members stay as they are. Nullopt unless it is an object or an array.
std::optional<std::string> IndentedJson(std::string_view json) {
  const size_t first = json.find_first_not_of(kJsonSpace);
  if (first == std::string_view::npos ||
      (json[first] != '{' && json[first] != '[') || !IsJson(json)) {
    return std::nullopt;
  }
  std::string text;
  size_t depth = 0;
  bool opened = false;  // the last token was an opening bracket
  for (size_t at = first; at < json.size(); ++at) {
    const char c = json[at];
    if (kJsonSpace.contains(c)) continue;
    const bool closes = c == '}' || c == ']';
    if (closes) --depth;
    if (opened != closes || text.ends_with(',')) {
      text.append("\n").append(2 * depth, ' ');
    }
    const size_t begin = at;
    if (c == '"') {
      for (++at; json[at] != '"';) at += json[at] == '\\' ? 2 : 1;
    }
    text += json.substr(begin, at + 1 - begin);
    if (c == ':') text += ' ';
    opened = c == '{' || c == '[';
    if (opened) ++depth;
    if (text.size() > MaxIndentedBytes(json)) {
      return std::nullopt;
    }
  }
  return text;
}

// For JSON that is no valid object, as after a faulty edit by hand.
bool ResemblesSecret(std::string_view value) {
  constexpr std::string_view kWords[] = {"\"apiVersion\"", "\"kind\"",
                                         "\"Secret\""};
  return std::ranges::all_of(
      kWords, [value](std::string_view word) { return value.contains(word); });
}

}  // namespace

Rendered Render(std::string_view value, Reveal reveal,
                std::string_view previous) {
  using Form = Rendered::Form;
  if (std::optional<Tree> object = DecodeObject(value)) {
    if (!reveal.managed_fields) (*object)["metadata"].erase("managedFields");
    if (!reveal.secrets && IsSecret(*object))
      HideSecretValues(DecodeObject(previous).value_or(Tree()), &*object);
    return {Form::kObject, YamlText(*object)};
  }
  if (IsEncrypted(value))
    return {Form::kEncrypted, OpaqueText(Form::kEncrypted, {}, value)};
  if (value.contains('\0') || !IsUtf8(value))
    return {Form::kBinary, OpaqueText(Form::kBinary, {}, value)};
  if (!reveal.secrets && ResemblesSecret(value)) {
    std::string text = Format("{} that may be a Secret: ", SizeText(value));
    text += previous.empty() || previous == value ? "(hidden)\n"
                                                  : "(hidden, changed)\n";
    return {Form::kObject, std::move(text)};
  }
  if (auto json = IndentedJson(value)) return {Form::kJson, *std::move(json)};
  return {Form::kText, std::string(value)};
}

bool IsSecretValue(OptionalValue value) {
  const std::optional<Tree> object = DecodeObject(value.value_or(""));
  return object ? IsSecret(*object) : ResemblesSecret(value.value_or(""));
}

std::string VisibleText(std::string_view text) {
  std::string visible;
  while (!text.empty()) {
    const size_t size = std::max<size_t>(Utf8CharacterSize(text), 1);
    if (text[0] == '\t' || text[0] == '\n' ||
        (text[0] >= ' ' && text[0] <= '~')) {
      visible += text[0];
    } else {
      const std::string quoted = Quoted(text.substr(0, size));
      visible.append(quoted, 1, quoted.size() - 2);
    }
    text.remove_prefix(size);
  }
  return visible;
}

std::string OpaqueText(Rendered::Form form, OptionalValue before,
                       OptionalValue after) {
  std::string text = form == Rendered::Form::kEncrypted
                         ? "Value encrypted by Kubernetes: "
                         : "Binary value: ";
  if (before) text += SizeText(*before);
  if (before && after) text += " -> ";
  if (after) text += SizeText(*after);
  return text;
}

}  // namespace strata::readable
