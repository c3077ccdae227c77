#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace strata::text {

// Measures a cell: by its bytes, or with DisplayWidth of base/text.h.
using WidthOf = size_t (*)(std::string_view);
inline size_t ByteWidth(std::string_view cell) { return cell.size(); }

// One line for each row, without its newline, with two spaces between columns.
// `alignment` has a letter for each column: l for left, r for right, or a for
// left and only one space after the previous column. A column of empty cells is
// left out, and no padding follows the last cell.
std::vector<std::string> AlignColumns(
    const std::vector<std::vector<std::string>>& rows,
    std::string_view alignment, WidthOf width_of = ByteWidth);

// Appends spaces to `cell` up to `width`. It serves output that is printed
// before all rows are known.
std::string PadRight(std::string_view cell, size_t width,
                     WidthOf width_of = ByteWidth);

}  // namespace strata::text
