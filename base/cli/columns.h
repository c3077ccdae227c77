#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace strata::text {

// One line for each row, without its newline, with two spaces between columns.
// `alignment` has a letter for each column: l for left, r for right, or a for
// left and only one space after the previous column. A column of empty cells is
// left out, and no padding follows the last cell. `width_of` measures a cell.
std::vector<std::string> AlignColumns(
    const std::vector<std::vector<std::string>>& rows,
    std::string_view alignment, size_t (*width_of)(std::string_view));

}  // namespace strata::text
