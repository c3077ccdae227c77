#include "engine/history/read/past_keys.h"

#include <algorithm>
#include <iterator>

#include "engine/history/read/past_reader.h"

namespace strata::engine {
namespace {

constexpr size_t kPageKeysMax = 128;
constexpr size_t kPageReadWork = 4096;
constexpr size_t kFirstPatience = 96;
constexpr size_t kLaterPatience = 512;
constexpr size_t kDeletedBytesMax = 4 << 20;
constexpr size_t kDeletedKeyOverhead = 64;
constexpr int64_t kDeletedKeyWork = 2;

}  // namespace

StatusOr<bool> PastKeys::Search(PastReader* past) {
  const Revision intact = past->kept().intact();
  const std::vector<keep::Epoch>& epochs = past->kept().progress().epochs;
  // If changes of these keys were lost, the journal lacks their deletes, and a
  // search of it would miss keys.
  if (!searches_ || past->FindLoss(rest_, at_, intact) != nullptr) return false;
  const auto add = [this](ChangeId /*id*/, std::string_view key) {
    credit_ -= kDeletedKeyWork;
    if (deleted_.emplace(key).second)
      deleted_bytes_ += kDeletedKeyOverhead + key.size();
  };
  for (const keep::Epoch& epoch : epochs) {
    const Revision until = std::min(epoch.until, intact);
    while (epoch.born <= at_ && searched_ < until) {
      if (credit_ <= 0 || deleted_bytes_ > kDeletedBytesMax) return false;
      const size_t before = past->work();
      ASSIGN_OR_RETURN(searched_,
                       past->ScanChanges(searched_, until,
                                         {.keys = rest_, .created = at_}, add));
      credit_ -= static_cast<int64_t>(past->work() - before);
    }
    searched_ = std::max(searched_, until);
  }
  return true;
}

Status PastKeys::List(PastReader* past, bool walks, keep::KeyPage* page) {
  for (auto key = deleted_.lower_bound(page->span.begin);
       !walks && key != deleted_.end() && page->span.EndsAfter(*key); ++key)
    page->Add(*key);
  return past->ListAt(at_, walks, page);
}

// Blocks can be read only forward. So a read in reverse first finds a key that
// is close to the end of the remaining span, and then lists all keys from there
// on.
StatusOr<keep::KeyPage> PastKeys::NextPage(PastReader* past, size_t count,
                                           bool walks) {
  const size_t before = past->work();
  keep::KeyPage page = {rest_, count,
                        searches_ ? kLaterPatience : kFirstPatience};
  if (reverse_) {
    auto key =
        rest_.end.empty() ? deleted_.end() : deleted_.lower_bound(rest_.end);
    if (!walks && std::ranges::advance(key, -static_cast<ptrdiff_t>(count),
                                       deleted_.begin()) == 0)
      page.span.begin = *key;
    // Some of the index's keys did not exist at `at_`. Listing a fifth more
    // costs less than another page.
    ASSIGN_OR_RETURN(
        page.span.begin,
        past->KeyFromEnd(at_, page.span, count + count / 5, walks && crowded_));
    page.max = crowded_ ? SIZE_MAX : 4 * kPageKeysMax;
    if (crowded_) page.patience = SIZE_MAX;
  }
  RETURN_IF_ERROR(List(past, walks, &page));
  if (walks && (page.sparse || (crowded_ && page.keys.empty()))) {
    searches_ = true;
    credit_ += static_cast<int64_t>(past->work() - before);
  }
  return page;
}

Status PastKeys::ReadSome(PastReader* past, size_t count, const Visit& visit) {
  RETURN_IF_ERROR(past->CheckFloors(rest_, at_));
  if (done()) return Status::Ok();
  count = std::min(count + missed_, kPageKeysMax);
  ASSIGN_OR_RETURN(const bool searched, Search(past));
  ASSIGN_OR_RETURN(keep::KeyPage page, NextPage(past, count, !searched));
  // The page ended early, and lacks the keys that a read in reverse needs
  // first. The next call chooses a smaller span.
  if (reverse_ && page.span.end != rest_.end) {
    crowded_ = true;
    return Status::Ok();
  }
  missed_ += count - std::min(count, page.keys.size());
  const size_t work_max = past->work() + kPageReadWork;
  while (!page.keys.empty()) {
    const auto next = page.keys.extract(reverse_ ? std::prev(page.keys.end())
                                                 : page.keys.begin());
    const std::string& key = next.key();
    ASSIGN_OR_RETURN(const auto found,
                     searched
                         ? past->Find(key, at_)
                         : past->FindListed(key, at_, next.mapped().get()));
    if (!found) ++missed_;
    ASSIGN_OR_RETURN(const bool more, found ? visit(found->kv) : true);
    if (!more) {
      page.span = rest_;
      break;
    }
    if (past->work() > work_max) {
      page.span = reverse_ ? KeyBounds{key, rest_.end}
                           : KeyBounds{rest_.begin, key + '\0'};
      break;
    }
  }
  if (reverse_) {
    rest_.end = page.span.begin;
  } else {
    rest_.RemoveFront(page.span);
  }
  return Status::Ok();
}

}  // namespace strata::engine
