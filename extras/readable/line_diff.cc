#include "extras/readable/line_diff.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

// Patience diff: the lines that occur once in each text, and in the same order,
// are unchanged. Myers' algorithm compares the stretches between them.
namespace strata::readable {
namespace {

// The comparisons that all searches of one diff may make.
constexpr int64_t kBaseSteps = 1 << 20;
constexpr int64_t kStepsPerLine = 32;

// A line's position in the old text and in the new one.
struct LinePair {
  size_t before = 0;
  size_t after = 0;
};

// The longest subsequence of `pairs` in which `before` rises.
std::vector<LinePair> LongestRising(const std::vector<LinePair>& pairs) {
  std::vector<size_t> ends;  // of the best subsequence of each length
  std::vector<size_t> previous(pairs.size());
  for (size_t i = 0; i < pairs.size(); ++i) {
    const auto place = std::ranges::lower_bound(
        ends, pairs[i].before, {}, [&](size_t at) { return pairs[at].before; });
    previous[i] = place == ends.begin() ? i : *(place - 1);
    if (place == ends.end()) {
      ends.push_back(i);
    } else {
      *place = i;
    }
  }
  std::vector<LinePair> rising(ends.size());
  size_t at = ends.empty() ? 0 : ends.back();
  for (size_t i = rising.size(); i > 0; --i, at = previous[at]) {
    rising[i - 1] = pairs[at];
  }
  return rising;
}

class LineDiffer {
 public:
  LineDiffer(const Lines& before, const Lines& after)
      : steps_left_(kBaseSteps +
                    kStepsPerLine * (std::ssize(before) + std::ssize(after))) {
    // Not a hash table, which chosen lines could make quadratic.
    std::map<std::string_view, size_t> numbers;
    const auto number = [&numbers](std::string_view line) {
      return numbers.try_emplace(line, numbers.size()).first->second;
    };
    for (const std::string_view line : before) before_.push_back(number(line));
    for (const std::string_view line : after) after_.push_back(number(line));
    distinct_lines_ = numbers.size();
  }

  std::vector<LineEdit> Run() {
    const LineEdit all = Trim({{0, before_.size()}, {0, after_.size()}});
    LinePair from = {all.removed.begin, all.added.begin};
    for (const LinePair& anchor : LongestRising(UniqueLines(all))) {
      Compare({{from.before, anchor.before}, {from.after, anchor.after}});
      from = {anchor.before + 1, anchor.after + 1};
    }
    Compare({{from.before, all.removed.end}, {from.after, all.added.end}});
    return std::move(edits_);
  }

 private:
  // The furthest old line that d edits reach on diagonal k (old minus new
  // line), at [d][(k + d) / 2].
  using Frontiers = std::vector<std::vector<int64_t>>;

  LineEdit Trim(LineEdit part) const {
    auto& [a, b] = part;
    while (a.size() > 0 && b.size() > 0 &&
           before_[a.begin] == after_[b.begin]) {
      ++a.begin;
      ++b.begin;
    }
    while (a.size() > 0 && b.size() > 0 &&
           before_[a.end - 1] == after_[b.end - 1]) {
      --a.end;
      --b.end;
    }
    return part;
  }

  // In the order of the new text.
  std::vector<LinePair> UniqueLines(const LineEdit& part) const {
    struct Uses {
      size_t before = 0;
      size_t after = 0;
      size_t position = 0;  // in the old text
    };
    std::vector<Uses> uses(distinct_lines_);
    for (size_t i = part.removed.begin; i < part.removed.end; ++i) {
      ++uses[before_[i]].before;
      uses[before_[i]].position = i;
    }
    for (size_t i = part.added.begin; i < part.added.end; ++i) {
      ++uses[after_[i]].after;
    }
    std::vector<LinePair> pairs;
    for (size_t i = part.added.begin; i < part.added.end; ++i) {
      const Uses& line = uses[after_[i]];
      if (line.before == 1 && line.after == 1) {
        pairs.push_back({line.position, i});
      }
    }
    return pairs;
  }

  void Compare(const LineEdit& untrimmed) {
    const LineEdit part = Trim(untrimmed);
    if (part.removed.size() == 0 || part.added.size() == 0 || !Search(part)) {
      Add(part);
    }
  }

  // Whether the best path to entry `i` after `last` ends with an added line.
  static bool Adds(const std::vector<int64_t>& last, size_t i) {
    return i == 0 || (i < last.size() && last[i - 1] < last[i]);
  }

  // Adds the fewest edits of `part`, unless that exceeds a limit.
  bool Search(const LineEdit& part) {
    const auto n = static_cast<int64_t>(part.removed.size());
    const auto m = static_cast<int64_t>(part.added.size());
    const size_t* const a = &before_[part.removed.begin];
    const size_t* const b = &after_[part.added.begin];
    Frontiers frontiers;
    for (int64_t d = 0; d <= kMaxSearchedEdits; ++d) {
      std::vector<int64_t> frontier;
      frontier.reserve(static_cast<size_t>(d) + 1);
      for (int64_t k = -d; k <= d; k += 2) {
        const size_t i = frontier.size();
        int64_t x = 0;
        if (d > 0) {
          const std::vector<int64_t>& last = frontiers.back();
          x = Adds(last, i) ? last[i] : last[i - 1] + 1;
        }
        for (; x < n && x - k < m && a[x] == b[x - k]; ++x) --steps_left_;
        if (x == n && x - k == m) {
          AddPath(part, frontiers, i);
          return true;
        }
        if (--steps_left_ < 0) return false;
        frontier.push_back(x);
      }
      frontiers.push_back(std::move(frontier));
    }
    return false;
  }

  // The path ends at entry `i` of the frontier that follows `frontiers`.
  void AddPath(const LineEdit& part, const Frontiers& frontiers, size_t i) {
    std::vector<LineEdit> path(frontiers.size());
    for (size_t d = frontiers.size(); d-- > 0;) {
      const bool adds = Adds(frontiers[d], i);
      if (!adds) --i;
      const auto reached = static_cast<size_t>(frontiers[d][i]);
      const size_t x = part.removed.begin + reached;
      const size_t y = part.added.begin + reached + d - 2 * i;
      path[d] = {{x, adds ? x : x + 1}, {y, adds ? y + 1 : y}};
    }
    for (const LineEdit& edit : path) Add(edit);
  }

  void Add(const LineEdit& edit) {
    if (edit.removed.size() == 0 && edit.added.size() == 0) return;
    if (edits_.empty() || edits_.back().removed.end != edit.removed.begin) {
      edits_.push_back(edit);
      return;
    }
    edits_.back().removed.end = edit.removed.end;
    edits_.back().added.end = edit.added.end;
  }

  // Equal lines have equal numbers.
  std::vector<size_t> before_;
  std::vector<size_t> after_;
  size_t distinct_lines_ = 0;
  int64_t steps_left_;
  std::vector<LineEdit> edits_;
};

}  // namespace

Lines SplitLines(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    const size_t size = std::min(text.find('\n'), text.size() - 1) + 1;
    lines.push_back(text.substr(0, size));
    text.remove_prefix(size);
  }
  return lines;
}

std::vector<LineEdit> DiffLines(const Lines& before, const Lines& after) {
  return LineDiffer(before, after).Run();
}

}  // namespace strata::readable
