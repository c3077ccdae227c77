#include "base/cli/columns.h"

#include <algorithm>

namespace strata::text {

std::vector<std::string> AlignColumns(
    const std::vector<std::vector<std::string>>& rows,
    std::string_view alignment, WidthOf width_of) {
  std::vector<size_t> widths(alignment.size());
  for (const std::vector<std::string>& row : rows) {
    for (size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], width_of(row[i]));
  }
  std::vector<std::string> lines;
  for (const std::vector<std::string>& row : rows) {
    std::string& line = lines.emplace_back();
    for (size_t i = 0; i < row.size(); ++i) {
      if (widths[i] == 0) continue;
      const size_t padding = widths[i] - width_of(row[i]);
      if (i > 0) line += alignment[i] == 'a' ? " " : "  ";
      if (alignment[i] == 'r') line.append(padding, ' ');
      line += row[i];
      if (alignment[i] != 'r' && i + 1 < row.size()) line.append(padding, ' ');
    }
  }
  return lines;
}

std::string PadRight(std::string_view cell, size_t width, WidthOf width_of) {
  return std::string(cell).append(width - std::min(width, width_of(cell)), ' ');
}

}  // namespace strata::text
