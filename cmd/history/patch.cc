#include "cmd/history/patch.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/utf8.h"
#include "cmd/history/line_diff.h"

namespace strata::history {
namespace {

constexpr size_t kContextLines = 3;
// Deep nesting would make indented JSON quadratic in size.
constexpr size_t kMaxIndentGrowth = 16;
constexpr size_t kMaxIndentExtraBytes = 64 << 10;
constexpr std::string_view kJsonSpace = " \t\r\n";

using OptionalValue = std::optional<std::string_view>;

bool IsBinary(OptionalValue value) {
  return value &&
         (value->find('\0') != std::string_view::npos || !IsUtf8(*value));
}

std::string SizeText(std::string_view value) {
  return std::to_string(value.size()) +
         (value.size() == 1 ? " byte" : " bytes");
}

// Moves only the space between tokens, so that numbers, escapes and the order
// of members stay as they are. Nullopt unless it is an object or an array.
std::optional<std::string> IndentedJson(std::string_view json) {
  const size_t first = json.find_first_not_of(kJsonSpace);
  if (first == std::string_view::npos ||
      (json[first] != '{' && json[first] != '[') ||
      !nlohmann::json::accept(json)) {
    return std::nullopt;
  }
  std::string text;
  size_t depth = 0;
  bool opened = false;  // the last token was an opening bracket
  for (size_t at = first; at < json.size(); ++at) {
    const char c = json[at];
    if (kJsonSpace.find(c) != std::string_view::npos) continue;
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
    if (text.size() > kMaxIndentGrowth * json.size() + kMaxIndentExtraBytes) {
      return std::nullopt;
    }
  }
  return text;
}

// The texts whose lines are compared. Most values have no final newline, so its
// absence is shown only if the other value has one.
std::pair<std::string, std::string> ComparedTexts(OptionalValue before,
                                                  OptionalValue after) {
  auto old_text = before ? IndentedJson(*before) : std::string();
  auto new_text = after ? IndentedJson(*after) : std::string();
  if (!old_text || !new_text) {
    old_text = before.value_or("");
    new_text = after.value_or("");
  }
  if (!old_text->ends_with('\n') && !new_text->ends_with('\n')) {
    if (!old_text->empty()) *old_text += '\n';
    if (!new_text->empty()) *new_text += '\n';
  }
  return {*std::move(old_text), *std::move(new_text)};
}

std::string SpanText(LineSpan span) {
  if (span.size() == 0) return std::to_string(span.begin) + ",0";
  return std::to_string(span.begin + 1) +
         (span.size() == 1 ? "" : "," + std::to_string(span.size()));
}

class HunkPrinter {
 public:
  HunkPrinter(std::string_view before, std::string_view after,
              const Palette& palette, std::ostream* out)
      : before_(SplitLines(before)),
        after_(SplitLines(after)),
        palette_(palette),
        out_(*out) {}

  void PrintAll() {
    const std::vector<LineEdit> edits = DiffLines(before_, after_);
    size_t first = 0;
    for (size_t next = 1; next <= edits.size(); ++next) {
      if (next == edits.size() ||
          edits[next].removed.begin - edits[next - 1].removed.end >
              2 * kContextLines) {
        PrintHunk(std::span(edits).subspan(first, next - first));
        first = next;
      }
    }
  }

 private:
  void PrintHunk(std::span<const LineEdit> edits) {
    const LineEdit& first = edits.front();
    const LineEdit& last = edits.back();
    const size_t above = std::min(kContextLines, first.removed.begin);
    const size_t below =
        std::min(kContextLines, before_.size() - last.removed.end);
    const LineSpan old = {first.removed.begin - above,
                          last.removed.end + below};
    const LineSpan now = {first.added.begin - above, last.added.end + below};
    out_ << palette_.Paint(Color::kCyan, "@@ -" + SpanText(old) + " +" +
                                             SpanText(now) + " @@")
         << "\n";
    size_t at = old.begin;
    for (const LineEdit& edit : edits) {
      Print(' ', before_, {at, edit.removed.begin});
      Print('-', before_, edit.removed);
      Print('+', after_, edit.added);
      at = edit.removed.end;
    }
    Print(' ', before_, {at, old.end});
  }

  void Print(char sign, const Lines& lines, LineSpan span) {
    const Color color = sign == '-' ? Color::kRed : Color::kGreen;
    for (size_t i = span.begin; i < span.end; ++i) {
      std::string_view line = lines[i];
      const bool is_ended = line.ends_with('\n');
      if (is_ended) line.remove_suffix(1);
      const std::string text = sign + LineText(line);
      out_ << (sign == ' ' ? text : palette_.Paint(color, text)) << "\n";
      if (!is_ended) out_ << "\\ No newline at end of value\n";
    }
  }

  const Lines before_;
  const Lines after_;
  const Palette& palette_;
  std::ostream& out_;
};

}  // namespace

void PrintPatch(OptionalValue before, OptionalValue after,
                const Palette& palette, std::ostream* out) {
  if (before == after) {
    *out << "Same value\n";
  } else if (IsBinary(before) || IsBinary(after)) {
    *out << "Binary value: " << (before ? SizeText(*before) : "")
         << (before && after ? " -> " : "") << (after ? SizeText(*after) : "")
         << "\n";
  } else if (const auto [old_text, new_text] = ComparedTexts(before, after);
             old_text != new_text) {
    HunkPrinter(old_text, new_text, palette, out).PrintAll();
  } else {
    *out << (old_text.empty() ? "Empty value\n"
                              : "Same JSON with other spacing\n");
  }
}

}  // namespace strata::history
