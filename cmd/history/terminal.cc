#include "cmd/history/terminal.h"

#include "base/text.h"

namespace strata::history {

std::string NameText(std::string_view name) {
  std::string quoted = Quoted(name);
  const bool is_plain = !name.empty() && name != "-" &&
                        quoted.size() == name.size() + 2 && !name.contains(' ');
  if (is_plain) return std::string(name);
  return quoted;
}

std::string Palette::Paint(Color color, const std::string& text) const {
  if (!enabled_) return text;
  return "\x1b[" + std::to_string(static_cast<int>(color)) + "m" + text +
         "\x1b[m";
}

}  // namespace strata::history
