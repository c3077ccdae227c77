// Revisions are spread evenly, so the keys by which a branch bounds a child
// tell roughly where in that child a change is:
//
//   branch   ... 4000  5000 ...      revision 4250: a quarter into the child
//
// A search begins at that guess, and takes growing steps from there. On a page
// it reads the header, an element and that element's key, and each gives the
// address of the next. So the searches descend together, in passes that each
// prefetch what the next one reads.
//
// Every offset is bounded before it is used, so that no content of the file can
// lead outside it.

#include "engine/btree/find_many.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "base/memory.h"

namespace strata::engine::btree {
namespace {

// In memory, more searches at once evict each other's cache lines.
constexpr size_t kSearchesInMemory = 32;
constexpr uint64_t kMaxGuessedPages = 16;
constexpr size_t kLineBytes = 64;

// The numbers of a RevisionKey.
struct Point {
  static Point At(const char* key) {
    return {LoadBig64(key), LoadBig64(key + sizeof(main) + 1)};
  }
  __uint128_t order() const { return __uint128_t{main} << 64 | sub; }

  uint64_t main;
  uint64_t sub;
};
constexpr Point kNoBound = {UINT64_MAX, 0};

// On its page, the search has narrowed the result to the elements from `low` up
// to `high`. `first` is the key of `low`, and `end` that of `high`.
struct Search {
  bool found() const { return low + 1 >= high || first.order() == key.order(); }
  const char* element(int i) const {
    return page + kHeaderBytes + static_cast<size_t>(i) * kElementBytes;
  }
  const char* KeyOf(int i, bool leaf) const {
    const uint64_t position =
        LoadLittle32(element(i) + (leaf ? offsetof(LeafElement, position) : 0));
    return page + std::min<uint64_t>(element(i) - page + position,
                                     bytes - RevisionKey::kBytes);
  }
  // The rows from `first` to `to`, if every revision is as large as the largest
  // that the search has seen.
  float RowsUpTo(Point to) const {
    return static_cast<float>(static_cast<int64_t>(
        (to.main - first.main) * (max_sub + 1) + to.sub - first.sub));
  }
  // The fraction of the remaining elements that is before the key.
  float Share() {
    max_sub = std::max({max_sub, first.sub, end.sub});
    const float share = (RowsUpTo(key) + 0.5F) / std::max(RowsUpTo(end), 1.0F);
    return std::clamp(share, 0.0F, 0.9999F);
  }

  // Compares the key with the element `next`, and chooses another.
  // REQUIRES: low < next < high
  [[gnu::always_inline]] void Step(bool leaf) {
    const Point there = Point::At(KeyOf(next, leaf));
    const int distance = 1 << (steps++ / 3);
    if (there.order() <= key.order()) {
      first = there;
      low = std::exchange(next, next + distance);
      if (next >= high) next = (low + high) / 2;
    } else {
      end = there;
      high = std::exchange(next, next - distance);
      if (next <= low) next = (low + high) / 2;
    }
  }

  [[gnu::always_inline]] void Guess(bool leaf) {
    if (end.main == kNoBound.main && high > 1) {  // the tree's right edge
      first = Point::At(KeyOf(0, leaf));
      next = high - 1;
      Step(leaf);
    }
    next = low + static_cast<int>(Share() * static_cast<float>(high - low));
    if (leaf && first.main != end.main) {
      // In a leaf's first and last revision, the rows can be counted.
      const uint64_t counted = key.main == first.main ? key.sub - first.sub
                               : key.main == end.main
                                   ? high - (end.sub - key.sub)
                                   : UINT64_MAX;
      if (counted < static_cast<uint64_t>(high))
        next = static_cast<int>(counted);
    }
    // If no row seems to be missing between a leaf's bounds, the caller's
    // checksum is check enough.
    if (leaf && (first.main == end.main || max_sub == 0) &&
        RowsUpTo(end) == static_cast<float>(high - low)) {
      low = next;
      high = next + 1;
    }
    next = found() ? low : std::max(next, low + 1);
  }

  Point key;
  Point first;
  Point end;
  uint64_t max_sub;
  const char* page;
  uint64_t bytes;  // of the page with its overflow; a guess until it is opened
  std::string_view* value;
  int low;
  int high;
  int next;
  int steps;
};

// Has no destructor to run, so a fault may end it anywhere (TryAccess).
class Descent {
 public:
  Descent(const PageSource& source, const Mapping& mapping, ReadAhead ahead)
      : file_(source.at(PageId(0))),
        pages_(source.high_water().value()),
        page_size_(source.page_size()),
        mapping_(mapping),
        ahead_(ahead) {}

  // Damage ends all the searches: the caller reports it, which is rare.
  void Run(std::span<Search> searches, const LeafTable* leaves) {
    if (leaves != nullptr) {
      for (Search& search : searches) EnterLeaf(*leaves, &search);
      Fetch(searches, /*leaves=*/true);
      return SearchLeaves(searches);
    }
    for (int depth = 0; depth <= kMaxDepth; ++depth) {
      if (Load<PageHeader>(searches.front().page).flags == kLeafPage) {
        return SearchLeaves(searches);
      }
      if (!SearchBranches(searches)) return;
      Fetch(searches, /*leaves=*/false);
    }
  }
  bool met_overflow() const { return met_overflow_; }

 private:
  struct Extent {
    uint64_t begin;
    uint64_t end;
  };

  uint64_t BytesOf(const char* page, const PageHeader& header) const {
    // Garbage must not look like a huge value. An inline leaf has no id either.
    const bool has_id =
        header.id * page_size_ == static_cast<uint64_t>(page - file_);
    return std::min<uint64_t>(
        (has_id ? uint64_t{header.overflow} + 1 : 1) * page_size_,
        file_ + pages_ * page_size_ - page);
  }

  [[gnu::always_inline]] bool Open(Search* search, bool leaf) const {
    const auto header = Load<PageHeader>(search->page);
    search->bytes = BytesOf(search->page, header);
    search->low = search->steps = 0;
    search->high = header.count;
    const size_t keys = kHeaderBytes + header.count * kElementBytes;
    if (header.count == 0 || keys > search->bytes) return false;
    search->Guess(leaf);
    PrefetchLines(search->element(search->next), 1);
    if (!leaf) {
      const char* const key =
          search->page + keys + search->next * RevisionKey::kBytes;
      PrefetchLines(search->element(search->next + 1), 1);
      PrefetchLines(key - RevisionKey::kBytes, 2 * kLineBytes);
    }
    return true;
  }

  // `next` is the following page of the same level, or 0.
  void Enter(uint64_t page, uint64_t next, Search* search) const {
    search->page = file_ + page * page_size_;
    search->bytes = page_size_;
    if (ahead_ != ReadAhead::kExtents) return;
    // Leaves that were written together are adjacent.
    const uint64_t gap = std::min(next, pages_) - page;
    if (gap > 0 && gap <= kMaxGuessedPages) search->bytes *= gap;
  }

  void EnterLeaf(const LeafTable& table, Search* search) const {
    const auto point_of = [&table](const LeafTable::Leaf& leaf) {
      return Point{
          static_cast<uint64_t>(table.first_revision().value()) + leaf.main,
          leaf.sub};
    };
    const LeafTable::Leaf* const leaf =
        table.Find({Revision(static_cast<int64_t>(search->key.main)),
                    static_cast<uint32_t>(search->key.sub)});
    const bool has_next = leaf + 1 != table.end();
    search->first = point_of(*leaf);
    if (has_next) search->end = point_of(leaf[1]);
    Enter(leaf->page, has_next ? leaf[1].page : 0, search);
  }

  // Begins to read the pages that were entered, which may be known as `leaves`.
  void Fetch(std::span<Search> searches, bool leaves) {
    if (ahead_ != ReadAhead::kNone) RequestFromDisk(searches);
    if (searches.size() == 1) PrefetchGuesses(&searches.front(), leaves);
    // In a loop of its own: a prefetch that misses the TLB stalls the CPU, and
    // only the instructions shortly after it run meanwhile.
    for (const Search& search : searches) PrefetchLines(search.page, 1);
  }

  bool SearchBranches(std::span<Search> searches) const {
    for (Search& search : searches) {
      if (!Open(&search, /*leaf=*/false)) return false;
    }
    for (Search& search : searches) {
      while (!search.found()) search.Step(/*leaf=*/false);
      const auto child_at = [&search](int i) {
        return Load<BranchElement>(search.element(i)).child;
      };
      const uint64_t child = child_at(search.low);
      if (child == 0 || child >= pages_) return false;
      const bool has_next =
          search.element(search.low + 2) <= search.page + search.bytes;
      Enter(child, has_next ? child_at(search.low + 1) : 0, &search);
    }
    return true;
  }

  // A leaf's keys are between its values, so each step waits for memory.
  void SearchLeaves(std::span<Search> searches) const {
    for (Search& search : searches) {
      if (!Open(&search, /*leaf=*/true)) return;
    }
    for (bool more = true; std::exchange(more, false);) {
      for (const Search& search : searches) {
        if (search.found()) continue;
        const char* const key = search.KeyOf(search.next, /*leaf=*/true);
        PrefetchLines(key, 2 * kLineBytes);
      }
      for (Search& search : searches) {
        if (!search.found()) search.Step(/*leaf=*/true);
        more |= !search.found();
      }
    }
    for (const Search& search : searches) {
      const char* const at = search.element(search.low);
      const auto element = Load<LeafElement>(at);
      const uint64_t begin =
          uint64_t{element.position} + element.key_bytes + (at - search.page);
      if (begin + element.value_bytes > search.bytes) continue;
      *search.value = {search.page + begin, element.value_bytes};
    }
  }

  // A single search has no others to overlap with. So it fetches at once what
  // it will need if the page is a full branch, or a leaf with equal rows.
  void PrefetchGuesses(Search* search, bool leaf) const {
    const float share = search->Share();
    const auto around = [&](size_t begin, size_t bytes, size_t lines) {
      const auto part = static_cast<size_t>(share * static_cast<float>(bytes));
      PrefetchLines(search->page + begin + part - (lines - 1) * kLineBytes / 2,
                    lines * kLineBytes);
    };
    const size_t children =
        page_size_ / (kElementBytes + RevisionKey::kBytes + kLinkBytes);
    if (!leaf && search->RowsUpTo(search->end) > static_cast<float>(children)) {
      const size_t keys = kHeaderBytes + children * kElementBytes;
      around(0, keys, 3);
      around(keys, children * RevisionKey::kBytes, 3);
    } else {
      const size_t elements = page_size_ / 16;
      PrefetchLines(search->page, elements);
      // One row, of at most a quarter page, and a margin.
      const float rows = std::max(search->RowsUpTo(search->end), 4.0F);
      around(elements, page_size_ - elements,
             6 + static_cast<size_t>(72 / rows));
    }
  }

  // Extents that touch become one request.
  void Request(std::span<Extent> extents) const {
    std::ranges::sort(extents, {}, &Extent::begin);
    for (auto at = extents.begin(); at != extents.end();) {
      const uint64_t begin = at->begin;
      uint64_t end = begin;
      for (; at != extents.end() && at->begin <= end; ++at) {
        end = std::max(end, at->end);
      }
      mapping_.Prefetch(begin, end - begin);
    }
  }

  // In two rounds, because only a page's header has the length of its overflow.
  [[gnu::noinline]] void RequestFromDisk(std::span<const Search> searches) {
    std::array<Extent, MappedView::kLocateRows> extents;
    size_t count = 0;
    for (const Search& search : searches) {
      const uint64_t begin = search.page - file_;
      extents[count++] = {begin, begin + search.bytes};
    }
    Request(std::span(extents).first(std::exchange(count, 0)));
    uint64_t budget = kMaxOverflowAheadBytes;
    const char* previous = nullptr;
    for (const Search& search : searches) {
      if (std::exchange(previous, search.page) == search.page) continue;
      const uint64_t bytes =
          BytesOf(search.page, Load<PageHeader>(search.page));
      met_overflow_ = met_overflow_ || bytes > page_size_;
      const uint64_t rest =
          std::min(bytes - std::min(bytes, search.bytes), budget);
      const uint64_t begin = search.page - file_ + search.bytes;
      if (rest > 0) extents[count++] = {begin, begin + rest};
      budget -= rest;
    }
    const auto overflows = std::span(extents).first(count);
    Request(overflows);
  }

  const char* const file_;
  const uint64_t pages_;
  const uint64_t page_size_;
  const Mapping& mapping_;
  const ReadAhead ahead_;
  bool met_overflow_ = false;
};

}  // namespace

bool FindMany(const PageSource& source, const Bucket& bucket,
              std::span<const ChangeId> ids, std::span<std::string_view> values,
              const Mapping& mapping, ReadAhead read_ahead,
              const LeafTable* leaves) {
  if (!bucket.exists || PageId(bucket.root) >= source.high_water())
    return false;
  const char* const root = bucket.root == 0 ? bucket.leaf.run().data()
                                            : source.at(PageId(bucket.root));
  const bool in_memory = read_ahead == ReadAhead::kNone;
  Descent descent(source, mapping, read_ahead);
  std::array<Search, MappedView::kLocateRows> searches;
  const size_t together = in_memory ? kSearchesInMemory : searches.size();
  for (size_t i = 0; i < ids.size();) {
    size_t count = 0;
    for (; i < ids.size() && count < together; ++i) {
      if (in_memory && !values[i].empty()) continue;
      Search& search = searches[count++];
      search.key = {static_cast<uint64_t>(ids[i].main.value()), ids[i].sub};
      search.first = {};
      search.end = kNoBound;
      search.max_sub = ids[i].sub;
      search.page = root;
      search.value = &values[i];
      if (leaves != nullptr)
        PrefetchLines(leaves->Near(ids[i]), 2 * kLineBytes);
    }
    const auto run = [&] {
      descent.Run(std::span(searches).first(count), leaves);
    };
    if (count > 0) TryAccess(std::cref(run));
  }
  return descent.met_overflow();
}

}  // namespace strata::engine::btree
