#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace strata::readable {

using Lines = std::vector<std::string_view>;

// The lines [begin, end).
struct LineSpan {
  size_t begin = 0;
  size_t end = 0;

  size_t size() const { return end - begin; }
};

// The lines `removed` of the old text give way to `added` of the new one.
struct LineEdit {
  LineSpan removed = {};
  LineSpan added = {};
};

// DiffLines needs memory for the square of this many edits.
inline constexpr int64_t kMaxSearchedEdits = 1024;

// Each line keeps its "\n", which the last one may lack.
Lines SplitLines(std::string_view text);

// The edits that turn `before` into `after`, in order, with unchanged lines
// between them. Takes O(n log n) time for any input: where a short list of
// edits is too costly to find, a whole stretch counts as replaced.
std::vector<LineEdit> DiffLines(const Lines& before, const Lines& after);

}  // namespace strata::readable
