#ifndef STRATA_ENGINE_BTREE_PAGE_DESCENT_H_
#define STRATA_ENGINE_BTREE_PAGE_DESCENT_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/memory.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// The search for one key, from the root to a leaf. Most keys begin with a
// revision, and revisions are spread evenly. So the keys by which a branch
// bounds a child tell roughly where in that child the key is:
//
//   branch   ... 4000  5000 ...      key 4250: a quarter into the child
//
// A guess is checked, and a wrong one is followed by a binary search: the
// results equal those of Page for any keys. A right guess waits for memory
// twice on a page, where a binary search does so a dozen times. Borrows the
// key.
class Descent {
 public:
  explicit Descent(std::string_view key) : key_(key), number_(NumberOf(key)) {}

  std::string_view key() const { return key_; }

  // As Page::ChildFor. The next call must be given that child.
  int Enter(const Page& branch) {
    int at = LastUpToKey(branch);
    if (at < 0) at = branch.ChildFor(key_);
    if (at < 0 || at >= branch.count()) return -1;
    std::string_view bound;
    if (branch.Key(at, &bound)) first_ = NumberOf(bound);
    if (at + 1 < branch.count() && branch.Key(at + 1, &bound))
      end_ = NumberOf(bound);
    const bool inside = first_ <= number_ && number_ < end_;
    share_ = inside ? (static_cast<double>(number_ - first_) + 0.5) /
                          static_cast<double>(end_ - first_)
                    : -1;
    return at;
  }

  // As Page::LowerBound.
  int LowerBound(const Page& leaf) const {
    const int at = LastUpToKey(leaf);
    std::string_view found;
    if (at < 0 || !leaf.Key(at, &found)) return leaf.LowerBound(key_);
    return found == key_ ? at : at + 1;
  }

  // Prefetches the parts of the next page that the search will need if that
  // page is a leaf with items of equal size.
  void Prefetch(std::string_view page) const {
    if (share_ < 0) return;
    const auto middle =
        static_cast<size_t>(share_ * static_cast<double>(page.size()));
    const size_t from =
        std::clamp(middle, kAround, page.size() - kAround) - kAround;
    PrefetchLines(page.data(), kAround);
    PrefetchLines(page.data() + from, 2 * kAround);
  }

 private:
  // Bytes prefetched at the start of a page, and on each side of the guess.
  static constexpr size_t kAround = 256;
  static_assert(2 * kAround <= kMinPageSize);
  // Elements that are tried, from the guessed one on.
  static constexpr int kTries = 4;

  static uint64_t NumberOf(std::string_view key) {
    return key.size() < sizeof(uint64_t) ? 0 : LoadBig64(key.data());
  }

  // The last element whose key is <= key_; -1 if it is not near the guess.
  int LastUpToKey(const Page& page) const {
    if (share_ < 0) return -1;
    int low = -1;             // its key is <= key_
    int high = page.count();  // its key is > key_
    int at = std::min(static_cast<int>(share_ * high), high - 1);
    for (int tries = 0; tries < kTries && low + 1 < high; ++tries) {
      std::string_view there;
      if (!page.Key(at, &there)) return -1;
      if (KeyLess(key_, there)) {
        high = at--;
      } else if (KeyLess(there, key_)) {
        low = at++;
      } else {
        return at;
      }
    }
    return low + 1 == high ? low : -1;
  }

  const std::string_view key_;
  const uint64_t number_;  // its first eight bytes
  // NumberOf() the next page's first key, and of the first key after that page.
  uint64_t first_ = 0;
  uint64_t end_ = 0;   // 0: none is known
  double share_ = -1;  // fraction of that page before key_; < 0: no guess
};

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_PAGE_DESCENT_H_
