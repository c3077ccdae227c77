#include "extras/readable/yaml.h"

#include <algorithm>
#include <cstdlib>
#include <string_view>

#include "base/json/json.h"
#include "base/strings.h"
#include "base/text.h"
#include "extras/readable/line_diff.h"
#include "extras/readable/value.h"

namespace strata::readable {
namespace {

bool HasOnly(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

// Whether YAML 1.1 may read it as a number, a time, a boolean or null.
bool ReadsAsOtherType(const std::string& text) {
  constexpr std::string_view kWords[] = {
      "",  "~", "null", "true", "false", "yes",   "no", "on", "off",
      "y", "n", ".nan", ".inf", "-.inf", "+.inf", "<<", "="};
  std::string word = Lower(text);
  if (std::ranges::count(kWords, word) > 0) return true;
  if (!HasOnly(word.substr(0, 1), "0123456789+-.")) return false;
  if (word.contains(':') && HasOnly(word, "0123456789+-_:.") &&
      word.find('.') > word.rfind(':'))
    return true;
  if (word.size() >= 8 && word.find('-') == 4 &&
      HasOnly(word, "0123456789+-:. tz"))
    return true;
  std::erase(word, '_');
  if (word[0] == '+' || word[0] == '-') word.erase(0, 1);
  if (word.starts_with("0b") || word.starts_with("0o")) word.erase(1, 1);
  char* end = nullptr;
  std::strtod(word.c_str(), &end);
  return !word.empty() && *end == '\0';
}

// REQUIRES: `text` is not empty
bool HasYamlSyntax(std::string_view text) {
  return HasOnly(text.substr(0, 1), " #,[]{}&*!|>'\"%@`") ||
         (HasOnly(text.substr(0, 1), "-?") &&
          HasOnly(text.substr(1, 1), " ")) ||
         text.starts_with("---") || text.starts_with("...") ||
         text.ends_with(' ') || text.ends_with(':') || text.contains(": ") ||
         text.contains(" #");
}

std::string OneLineScalar(const std::string& text) {
  if (text.find_first_of("\t\n") != std::string::npos ||
      VisibleText(text) != text || ReadsAsOtherType(text))
    return Quoted(text);
  if (!HasYamlSyntax(text)) return text;
  std::string quoted = "'";
  for (const char c : text) quoted.append(c == '\'' ? 2 : 1, c);
  return quoted.append("'");
}

void AppendYamlString(const std::string& text, size_t indent,
                      std::string* out) {
  if (!text.contains('\n') || HasOnly(text, " \n") ||
      VisibleText(text) != text) {
    out->append(OneLineScalar(text)).append("\n");
    return;
  }
  out->append(HasOnly(text.substr(0, 1), " \t\n") ? "|2" : "|");
  if (!text.ends_with('\n')) out->append("-");
  out->append(text.ends_with("\n\n") ? "+\n" : "\n");
  for (const std::string_view line : SplitLines(text)) {
    out->append(line == "\n" ? 0 : indent, ' ').append(line);
  }
  if (!text.ends_with('\n')) out->append("\n");
}

bool IsBlock(const Tree& tree) { return tree.is_structured() && !tree.empty(); }

// Continues the last line of `out`, and indents all further lines.
void AppendYaml(const Tree& tree, size_t indent, std::string* out) {
  if (tree.is_string())
    return AppendYamlString(tree.get_ref<const std::string&>(), indent, out);
  if (!IsBlock(tree)) {
    out->append(DumpJson(tree)).append("\n");
    return;
  }
  for (auto item = tree.begin(); item != tree.end(); ++item) {
    if (out->ends_with('\n')) out->append(indent, ' ');
    if (tree.is_array()) {
      out->append("- ");
    } else {
      out->append(OneLineScalar(item.key()))
          .append(IsBlock(*item) ? ":\n" : ": ");
    }
    AppendYaml(*item,
               tree.is_object() && item->is_array() ? indent : indent + 2, out);
  }
}

}  // namespace

std::string YamlText(const Tree& object) {
  std::string text;
  AppendYaml(object, 0, &text);
  return text;
}

}  // namespace strata::readable
