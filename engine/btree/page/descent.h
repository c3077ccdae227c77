#ifndef STRATA_ENGINE_BTREE_PAGE_DESCENT_H_
#define STRATA_ENGINE_BTREE_PAGE_DESCENT_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/memory.h"
#include "engine/btree/page/link.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// The search for one key, from the root to a leaf. Most keys are a revision and
// a position in it (RevisionKey), and both are spread evenly. So the keys by
// which a branch bounds a child tell roughly where in that child the key is:
//
//   branch   ... 4000  5000 ...      key 4250: a quarter into the child
//
// The search begins at that guess and takes doubling steps from there: the
// results equal those of Page for any keys. A right guess waits for memory
// twice on a page, where a binary search does so a dozen times. Borrows the
// key.
class Descent {
 public:
  explicit Descent(std::string_view key)
      : key_(key), point_(PointOf(key)), max_sub_(point_.sub) {}

  std::string_view key() const { return key_; }

  // As Page::ChildFor. The next call must be given that child.
  int Enter(const Page& branch) {
    int at = LastUpToKey(branch);
    if (at < 0) at = branch.ChildFor(key_);
    if (at < 0 || at >= branch.count()) return -1;
    std::string_view bound;
    if (branch.Key(at, &bound)) first_ = PointOf(bound);
    if (at + 1 < branch.count() && branch.Key(at + 1, &bound)) {
      end_ = PointOf(bound);
    }
    max_sub_ = std::max({max_sub_, first_.sub, end_.sub});
    const double before = RowsUpTo(point_);
    const double all = RowsUpTo(end_);
    share_ = before >= 0 && before < all ? (before + 0.5) / all : -1;
    return at;
  }

  // As Page::LowerBound.
  int LowerBound(const Page& leaf) const {
    const int at = LastUpToKey(leaf);
    std::string_view found;
    if (at < 0 || !leaf.Key(at, &found)) return leaf.LowerBound(key_);
    return found == key_ ? at : at + 1;
  }

  // The element that the search tries first. REQUIRES: page.count() > 0
  int Guess(const Page& page) const {
    const int count = page.count();
    if (share_ < 0) return count / 2;
    if (page.is_leaf() && first_.main != end_.main) {
      // In the leaf's first and last revision, the rows can be counted.
      int64_t at = -1;
      if (point_.main == first_.main) at = point_.sub - first_.sub;
      if (point_.main == end_.main) at = count - (end_.sub - point_.sub);
      if (at >= 0 && at < count) return static_cast<int>(at);
    }
    return std::min(static_cast<int>(share_ * count), count - 1);
  }

  // Prefetches the parts of the next page that the search will need if that
  // page is a leaf with items of equal size, or a full branch.
  void Prefetch(std::string_view page) const {
    if (share_ < 0) return;
    const auto part = [this](size_t bytes) {
      return static_cast<size_t>(share_ * static_cast<double>(bytes));
    };
    const auto around = [page](size_t middle, size_t each_side) {
      middle = std::clamp(middle, each_side, page.size() - each_side);
      PrefetchLines(page.data() + middle - each_side, 2 * each_side);
    };
    PrefetchLines(page.data(), kAroundChild);
    const size_t children =
        page.size() / (kElementBytes + kRevisionKeyBytes + kLinkBytes);
    if (RowsUpTo(end_) > static_cast<double>(children)) {
      const size_t keys = kHeaderBytes + children * kElementBytes;
      around(part(keys), kAroundChild);
      around(keys + part(children * kRevisionKeyBytes), kAroundChild);
    }
    // The row's offset is in its element, and the leaf begins with those.
    const size_t elements = page.size() / kLeafShareOfElements;
    around(part(elements), kAroundChild);
    around(elements + part(page.size() - elements), kAroundRow);
  }

 private:
  static constexpr size_t kRevisionKeyBytes = 17;
  // Bytes prefetched on each side of a guess.
  static constexpr size_t kAroundChild = 96;
  static constexpr size_t kAroundRow = 256;
  static_assert(2 * kAroundRow <= kMinPageSize);
  // With rows of 150 bytes. Larger rows have fewer elements, all near the
  // start.
  static constexpr size_t kLeafShareOfElements = 10;

  // A key, read as if it were a RevisionKey.
  struct Point {
    uint64_t main = 0;
    int64_t sub = 0;
  };
  static Point PointOf(std::string_view key) {
    constexpr size_t kSubAt = kRevisionKeyBytes - sizeof(uint64_t);
    if (key.size() < sizeof(uint64_t)) return {};
    if (key.size() < kRevisionKeyBytes) return {LoadBig64(key.data())};
    return {LoadBig64(key.data()),
            static_cast<uint32_t>(LoadBig64(key.data() + kSubAt))};
  }

  // The rows from first_ to `to`, if each revision is as large as the largest
  // that the search has seen.
  double RowsUpTo(const Point& to) const {
    const auto revisions = static_cast<int64_t>(to.main - first_.main);
    return static_cast<double>(revisions) * static_cast<double>(max_sub_ + 1) +
           static_cast<double>(to.sub - first_.sub);
  }

  // Like key_.compare(other).
  int CompareTo(std::string_view other) const {
    if (key_.size() >= sizeof(uint64_t) && other.size() >= sizeof(uint64_t)) {
      const uint64_t main = LoadBig64(other.data());
      if (point_.main != main) return point_.main < main ? -1 : 1;
    }
    return key_.compare(other);
  }

  // The last element whose key is <= key_; -1 if there is none, or if an
  // element leads outside the page.
  int LastUpToKey(const Page& page) const {
    const int count = page.count();
    if (count == 0) return -1;
    int low = -1;      // its key is < key_
    int high = count;  // its key is > key_
    int step = share_ < 0 ? count : 1;
    for (int at = Guess(page); low + 1 < high;
         step = std::min(2 * step, count)) {
      std::string_view there;
      if (!page.Key(at, &there)) return -1;
      const int order = CompareTo(there);
      if (order == 0) return at;
      (order < 0 ? high : low) = at;
      at += order < 0 ? -step : step;
      if (at <= low || at >= high) at = (low + high) / 2;
    }
    return low;
  }

  const std::string_view key_;
  const Point point_;  // of key_
  int64_t max_sub_;    // of key_ and of all bounds so far
  // The next page's first key, and the first key after that page.
  Point first_;
  Point end_;          // zero: none is known
  double share_ = -1;  // fraction of that page before key_; < 0: no guess
};

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_PAGE_DESCENT_H_
