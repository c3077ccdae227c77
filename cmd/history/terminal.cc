#include "cmd/history/terminal.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"

namespace strata::history {

std::string NameText(std::string_view name) {
  std::string quoted = Quoted(name);
  const bool is_plain = !name.empty() && name != "-" &&
                        quoted.size() == name.size() + 2 &&
                        name.find(' ') == std::string_view::npos;
  if (is_plain) return std::string(name);
  return quoted;
}

std::string LineText(std::string_view line) {
  std::string text;
  while (!line.empty()) {
    const size_t size = std::max<size_t>(Utf8CharacterSize(line), 1);
    if (line[0] == '\t' || (line[0] >= ' ' && line[0] <= '~')) {
      text += line[0];
    } else {
      const std::string quoted = Quoted(line.substr(0, size));
      text.append(quoted, 1, quoted.size() - 2);
    }
    line.remove_prefix(size);
  }
  return text;
}

std::string Palette::Paint(Color color, const std::string& text) const {
  if (!enabled_) return text;
  return "\x1b[" + std::to_string(static_cast<int>(color)) + "m" + text +
         "\x1b[m";
}

}  // namespace strata::history
