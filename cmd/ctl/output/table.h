#pragma once

#include <string>
#include <vector>

namespace strata::ctl {

using Row = std::vector<std::string>;

enum class TableStyle {
  kAscii,      // "| a |", long cells in lines of 30; up to 3.6
  kUnwrapped,  // like kAscii, but each cell stays on one line
  kBox,        // "│ a │"; from 3.7 on
};

// With headers centred and in capitals, and cells to the right. REQUIRES: each
// row has as many cells as there are headers.
std::string DrawTable(const Row& headers, const std::vector<Row>& rows,
                      TableStyle style);

}  // namespace strata::ctl
