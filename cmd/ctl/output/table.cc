#include "cmd/ctl/output/table.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string_view>

#include "base/strings.h"
#include "base/text.h"
#include "cmd/ctl/output/text.h"

namespace strata::ctl {
namespace {

// ASCII tables break cells that are wider, between words.
constexpr size_t kWrapWidth = 30;

// The characters that a table is drawn with.
struct Strokes {
  const char* across;
  const char* down;
  // Corners and crossings, from left to right.
  const char* top[3];
  const char* middle[3];
  const char* bottom[3];
};
constexpr Strokes kAsciiStrokes = {
    "-", "|", {"+", "+", "+"}, {"+", "+", "+"}, {"+", "+", "+"}};
constexpr Strokes kBoxStrokes = {
    "─", "│", {"┌", "┬", "┐"}, {"├", "┼", "┤"}, {"└", "┴", "┘"}};

// A cell, line by line.
using Cell = std::vector<std::string>;

size_t Width(const Cell& cell) {
  size_t width = 0;
  for (const auto& line : cell) width = std::max(width, DisplayWidth(line));
  return width;
}

// Wraps to at most `width`, or the longest word's width, with minimum
// raggedness: it minimizes the sum of the squared free space of all lines but
// the last.
Cell Wrap(const std::string& text, size_t width) {
  const Cell words = Split(text, ' ');
  width = std::max(width, Width(words));
  struct Line {
    uint64_t cost = std::numeric_limits<uint64_t>::max();
    size_t end = 0;
  };
  // The best first line for the text from each word on.
  std::vector<Line> lines(words.size() + 1);
  lines.back().cost = 0;
  for (size_t begin = words.size(); begin-- > 0;) {
    size_t taken = DisplayWidth(words[begin]);
    for (size_t end = begin + 1; taken <= width; ++end) {
      const uint64_t free = width - taken;
      if (end == words.size()) {
        lines[begin] = {0, end};
        break;
      }
      const uint64_t cost = free * free + lines[end].cost;
      if (cost < lines[begin].cost) lines[begin] = {cost, end};
      taken += 1 + DisplayWidth(words[end]);
    }
  }
  Cell cell;
  for (size_t at = 0; at < words.size(); at = lines[at].end) {
    cell.push_back(
        Join(Cell(words.begin() + static_cast<int64_t>(at),
                  words.begin() + static_cast<int64_t>(lines[at].end)),
             " "));
  }
  return cell;
}

class Drawing {
 public:
  Drawing(const Row& headers, const std::vector<Row>& rows, TableStyle style)
      : strokes_(style == TableStyle::kBox ? kBoxStrokes : kAsciiStrokes),
        style_(style) {
    widths_.resize(headers.size());
    const std::vector<Cell> header = Measure(headers);
    std::vector<std::vector<Cell>> cells;
    cells.reserve(rows.size());
    for (const Row& row : rows) cells.push_back(Measure(row));
    Line(strokes_.top);
    Draw(header, /*centred=*/true);
    // Without rows an ASCII table ends with two lines.
    if (!rows.empty() || style != TableStyle::kBox) Line(strokes_.middle);
    for (const auto& row : cells) Draw(row, /*centred=*/false);
    Line(strokes_.bottom);
  }

  std::string Take() { return std::move(text_); }

 private:
  // Breaks the cells into lines, and makes the columns wide enough.
  std::vector<Cell> Measure(const Row& row) {
    std::vector<Cell> cells;
    for (size_t i = 0; i < row.size(); ++i) {
      size_t width = 0;
      if (style_ == TableStyle::kAscii) {
        width = std::min(DisplayWidth(row[i]), kWrapWidth);
        cells.push_back(Wrap(row[i], width));
      } else if (style_ == TableStyle::kUnwrapped) {
        cells.push_back({row[i]});
      } else {
        cells.push_back(Split(Trimmed(row[i]), '\n'));
      }
      widths_[i] = std::max({widths_[i], width, Width(cells.back())});
    }
    return cells;
  }

  void Line(const char* const crossings[3]) {
    text_ += crossings[0];
    for (size_t i = 0; i < widths_.size(); ++i) {
      for (size_t at = 0; at < widths_[i] + 2; ++at) text_ += strokes_.across;
      text_ += crossings[i + 1 < widths_.size() ? 1 : 2];
    }
    text_ += "\n";
  }

  void Draw(const std::vector<Cell>& row, bool centred) {
    size_t height = 0;
    for (const Cell& cell : row) height = std::max(height, cell.size());
    for (size_t line = 0; line < height; ++line) {
      text_ += strokes_.down;
      for (size_t i = 0; i < row.size(); ++i) {
        const std::string cell = line < row[i].size() ? row[i][line] : "";
        const size_t free = widths_[i] - DisplayWidth(cell);
        const size_t right = centred ? free - free / 2 : 0;
        text_ += std::string(1 + free - right, ' ') + cell +
                 std::string(right + 1, ' ') + strokes_.down;
      }
      text_ += "\n";
    }
  }

  const Strokes& strokes_;
  const TableStyle style_;
  std::vector<size_t> widths_;
  std::string text_;
};

}  // namespace

std::string DrawTable(const Row& headers, const std::vector<Row>& rows,
                      TableStyle style) {
  Row capitals = headers;
  for (std::string& header : capitals) {
    header = text::Upper(header);
    std::ranges::replace(header, '_', ' ');
  }
  return Drawing(capitals, rows, style).Take();
}

}  // namespace strata::ctl
