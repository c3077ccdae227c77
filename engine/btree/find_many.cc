// The searches descend one level at a time. On a page, a search reads the
// header, an element and that element's bytes, and each gives the address of
// the next. So each of the three is one pass over all searches, which
// prefetches what the next pass reads.

#include "engine/btree/find_many.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/memory.h"
#include "base/posix/disk_reads.h"
#include "engine/btree/page/descent.h"

namespace strata::engine::btree {
namespace {

// The CPU prefetches the rest of a longer row by itself.
constexpr size_t kRowPrefetchBytes = 512;
constexpr size_t kLineBytes = 64;

struct Search {
  Descent descent;
  PageId id;
  Page page = {};  // without elements once the search has ended
  int guess = 0;

  bool ended() const { return page.count() == 0; }
};

// A search of a branch also reads the neighbours of its guess.
void PrefetchInBranch(const char* address) {
  PrefetchLines(address - kLineBytes + kElementBytes, 3 * kLineBytes);
}

// In a loop of its own: a prefetch that misses the TLB stalls the CPU, and only
// the instructions shortly after it run meanwhile.
void PrefetchHeaders(const PageSource& source,
                     std::span<const Search> searches) {
  for (const Search& search : searches) PrefetchLines(source.at(search.id), 1);
}

struct PageExtent {
  uint64_t first;
  uint64_t end;
};

// Extents that touch become one request.
void RequestExtents(const PageSource& source, const Mapping& mapping,
                    std::vector<PageExtent> extents) {
  std::ranges::sort(extents, {}, &PageExtent::first);
  for (auto at = extents.begin(); at != extents.end();) {
    const uint64_t first = at->first;
    uint64_t end = first;
    for (; at != extents.end() && at->first <= end; ++at) {
      end = std::max(end, at->end);
    }
    mapping.Prefetch(first * source.page_size(),
                     (end - first) * source.page_size());
  }
}

// In two rounds, because only a page's header has the length of its overflow.
void RequestFromDisk(const PageSource& source, const Mapping& mapping,
                     std::span<const Search> searches) {
  std::vector<PageExtent> pages;
  for (const Search& search : searches) {
    const uint64_t id = search.id.value();
    if (search.ended() || (!pages.empty() && pages.back().first == id))
      continue;
    pages.push_back({id, id + 1});
  }
  RequestExtents(source, mapping, pages);

  std::vector<PageExtent> overflows;
  uint64_t budget = kMaxOverflowAheadBytes / source.page_size();
  for (const PageExtent& page : pages) {
    const PageId id(page.first);
    if (source.CheckExtent(id) != nullptr) continue;
    const uint64_t count =
        std::min<uint64_t>(source.header(id).overflow, budget);
    if (count > 0) overflows.push_back({page.end, page.end + count});
    budget -= count;
  }
  RequestExtents(source, mapping, std::move(overflows));
}

// No elements if the page is damaged or has overflow. Its first read verifies
// all of a large value, which the caller may not get to use.
Page ReadSinglePage(const PageSource& source, PageId id) {
  if (source.CheckExtent(id) != nullptr || source.header(id).overflow > 0) {
    return Page();
  }
  const StatusOr<Page> page = source.Read(id);
  return page.ok() ? *page : Page();
}

void ReadPages(const PageSource& source, std::span<Search> searches) {
  const Search* before = nullptr;
  for (Search& search : searches) {
    if (search.ended()) continue;
    const bool same = before != nullptr && before->id == search.id;
    search.page = same ? before->page : ReadSinglePage(source, search.id);
    before = &search;
    if (search.ended()) continue;
    search.guess = search.descent.Guess(search.page);
    const char* const element = search.page.ElementAddress(search.guess);
    search.page.is_leaf() ? PrefetchLines(element, 1)
                          : PrefetchInBranch(element);
  }
}

void PrefetchGuesses(std::span<const Search> searches) {
  for (const Search& search : searches) {
    Item item;
    if (search.ended() || !search.page.Get(search.guess, &item)) continue;
    if (!search.page.is_leaf()) {
      PrefetchInBranch(item.key.data());
      continue;
    }
    const size_t bytes =
        std::min(item.key.size() + item.value.size(), kRowPrefetchBytes);
    PrefetchLines(item.key.data(), bytes);
    PrefetchLines(item.key.data() + bytes, 1);
  }
}

// False if the branch is damaged.
bool EnterChild(const PageSource& source, Search* search) {
  const int at = search->descent.Enter(search->page);
  Item item;
  if (at < 0 || !search->page.Get(at, &item) ||
      item.child >= source.high_water()) {
    return false;
  }
  search->id = item.child;
  return true;
}

void TakeValue(const Search& search, std::string_view* value) {
  const int at = search.descent.LowerBound(search.page);
  Item item;
  if (at >= 0 && at < search.page.count() && search.page.Get(at, &item) &&
      item.flags == 0 && item.key == search.descent.key()) {
    *value = item.value;
  }
}

}  // namespace

ReadAhead ChooseReadAhead(const PageSource& source, size_t keys) {
  // For each thread, as the kernel's count is. It affects no result.
  thread_local ReadAheadPolicy policy;
  const auto memory_bytes = [] {
    static const uint64_t bytes = AvailableMemoryBytes();
    return bytes;
  };
  return policy.Next(keys, source.high_water().value() * source.page_size(),
                     ThreadDiskReadBytes, memory_bytes);
}

void FindMany(const PageSource& source, const Bucket& bucket,
              std::span<const std::string_view> keys,
              std::span<std::string_view> values, const Mapping& mapping,
              ReadAhead read_ahead) {
  if (bucket.root == 0 || keys.empty()) return;
  const PageId root(bucket.root);
  const Page root_page = ReadSinglePage(source, root);
  std::vector<Search> searches;
  searches.reserve(keys.size());
  for (const std::string_view key : keys) {
    searches.push_back({Descent(key), root, root_page});
  }
  for (int depth = 0; depth <= kMaxDepth; ++depth) {
    bool descended = false;
    for (size_t i = 0; i < searches.size(); ++i) {
      Search& search = searches[i];
      if (search.ended()) continue;
      if (search.page.is_leaf()) {
        TakeValue(search, &values[i]);
      } else if (EnterChild(source, &search)) {
        descended = true;
        continue;
      }
      search.page = Page();
    }
    if (!descended) return;
    if (read_ahead != ReadAhead::kNone) {
      RequestFromDisk(source, mapping, searches);
    }
    PrefetchHeaders(source, searches);
    ReadPages(source, searches);
    PrefetchGuesses(searches);
  }
}

}  // namespace strata::engine::btree
