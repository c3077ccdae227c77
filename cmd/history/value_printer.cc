#include "cmd/history/value_printer.h"

#include <optional>

#include "cmd/history/textconv.h"
#include "extras/readable/line_diff.h"
#include "extras/readable/patch.h"

namespace strata::history {
namespace {

StatusOr<std::string> ConvertedPatch(readable::OptionalValue before,
                                     readable::OptionalValue after,
                                     const ValueArguments& arguments) {
  if (arguments.textconv.empty() || before == after ||
      (!arguments.reveal.secrets &&
       (readable::IsSecretValue(before) || readable::IsSecretValue(after))))
    return readable::Patch(before, after, arguments.reveal);
  std::string old_text, new_text;
  if (before) {
    ASSIGN_OR_RETURN(old_text, RunTextconv(arguments.textconv, *before));
    before = old_text;
  }
  if (after) {
    ASSIGN_OR_RETURN(new_text, RunTextconv(arguments.textconv, *after));
    after = new_text;
  }
  if (before == after) return std::string("Same text after --textconv\n");
  return readable::Patch(before, after, arguments.reveal);
}

std::string PaintedLine(const std::string& line, const Palette& palette) {
  if (line.starts_with('@')) return palette.Paint(Color::kCyan, line);
  if (line.starts_with('-')) return palette.Paint(Color::kRed, line);
  if (line.starts_with('+')) return palette.Paint(Color::kGreen, line);
  return line;
}

}  // namespace

void AddValueFlags(ValueArguments* arguments, line::Flags* flags) {
  flags->Add("show-managed-fields", &arguments->reveal.managed_fields,
             "Show the managedFields of Kubernetes' objects");
  flags->Add("show-secrets", &arguments->reveal.secrets,
             "Show the values and annotations of Kubernetes' Secrets");
  flags->Add("textconv", &arguments->textconv,
             "Compare the output of this shell command, which gets the name of "
             "a file with each value");
}

Status PrintPatch(readable::OptionalValue before, readable::OptionalValue after,
                  const ValueArguments& arguments, const Palette& palette,
                  std::ostream* out) {
  ASSIGN_OR_RETURN(const std::string patch,
                   ConvertedPatch(before, after, arguments));
  for (std::string_view line : readable::SplitLines(patch)) {
    line.remove_suffix(1);
    *out << PaintedLine(std::string(line), palette) << "\n";
  }
  return Status::Ok();
}

}  // namespace strata::history
