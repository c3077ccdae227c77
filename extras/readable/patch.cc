#include "extras/readable/patch.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "extras/readable/line_diff.h"

namespace strata::readable {
namespace {

constexpr size_t kContextLines = 3;

std::string SpanText(LineSpan span) {
  if (span.size() == 0) return std::to_string(span.begin) + ",0";
  return std::to_string(span.begin + 1) +
         (span.size() == 1 ? "" : "," + std::to_string(span.size()));
}

class HunkPrinter {
 public:
  HunkPrinter(std::string_view before, std::string_view after)
      : before_(SplitLines(before)), after_(SplitLines(after)) {}

  std::string PrintAll() && {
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
    return std::move(out_);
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
    out_.append("@@ -").append(SpanText(old));
    out_.append(" +").append(SpanText(now)).append(" @@\n");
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
    for (size_t i = span.begin; i < span.end; ++i) {
      out_.append(1, sign).append(VisibleText(lines[i]));
      if (!lines[i].ends_with('\n'))
        out_ += "\n\\ No newline at end of value\n";
    }
  }

  const Lines before_;
  const Lines after_;
  std::string out_;
};

// REQUIRES: the values differ
std::string WhyNoHunks(const Rendered& value, Reveal reveal) {
  if (value.text.empty()) return "Empty value\n";
  if (value.form != Rendered::Form::kObject)
    return "Same JSON with other spacing\n";
  return reveal.managed_fields
             ? "Same object in another encoding\n"
             : "Same object, apart from managedFields or its encoding\n";
}

}  // namespace

std::string Patch(OptionalValue before, OptionalValue after, Reveal reveal) {
  using Form = Rendered::Form;
  if (before == after) return "Same value\n";
  Rendered old = Render(before.value_or(""), reveal);
  Rendered now = Render(after.value_or(""), reveal, before.value_or(""));
  const auto either = [&](Form form) {
    return old.form == form || now.form == form;
  };
  if (either(Form::kEncrypted) || either(Form::kBinary)) {
    return OpaqueText(
               either(Form::kEncrypted) ? Form::kEncrypted : Form::kBinary,
               before, after)
        .append("\n");
  }
  // An edit that breaks the JSON would otherwise seem to change every line.
  if (before && after && either(Form::kJson) && either(Form::kText)) {
    old.text = *before;
    now.text = *after;
  }
  // Most values have no final newline, so its absence is shown only if the
  // other value has one.
  if (!old.text.ends_with('\n') && !now.text.ends_with('\n')) {
    if (!old.text.empty()) old.text += '\n';
    if (!now.text.empty()) now.text += '\n';
  }
  if (old.text == now.text) return WhyNoHunks(now, reveal);
  return HunkPrinter(old.text, now.text).PrintAll();
}

}  // namespace strata::readable
