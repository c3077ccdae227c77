#include "library/db/gaps.h"

#include <algorithm>
#include <span>

#include "library/db/keep.h"
#include "strata/db.h"

namespace strata::api {

namespace {

// Reading this many changes takes about as long as visiting one part.
constexpr size_t kChangesPerPart = 16;

// Sets unchanged[i] if no key between gaps i - 1 and i has changed. Gives up
// after an error, which the visit reports, or if visits would be quicker.
void MarkUnchanged(std::span<const HistoryGap> gaps,
                   const ChangeLister& changes, std::span<char> unchanged) {
  std::vector<char> found(gaps.size(), 1);
  found.front() = 0;
  ChangeIterator change = changes({gaps.front().end, gaps.back().begin});
  for (size_t left = kChangesPerPart * gaps.size(); change.Valid();
       change.Next()) {
    if (left-- == 0) return;
    const std::string_view key = change->kv->key;
    const auto next = std::ranges::partition_point(
        gaps, [key](const HistoryGap& gap) { return gap.begin < key; });
    if (next != gaps.end() && next->begin != key)
      found[next - gaps.begin()] = 0;
  }
  if (change.status().ok()) std::ranges::copy(found, unchanged.begin());
}

std::vector<char> FindUnchanged(std::span<const HistoryGap> gaps,
                                const ChangeLister& changes) {
  std::vector<char> unchanged(gaps.size());
  for (size_t first = 0, end = 0; changes && first < gaps.size();
       first = ++end) {
    while (end < gaps.size() && gaps[end].cause == HistoryGap::Cause::kPurged)
      ++end;
    if (end - first < kChangesPerPart) continue;
    MarkUnchanged(gaps.subspan(first, end - first), changes,
                  std::span(unchanged).subspan(first));
  }
  return unchanged;
}

}  // namespace

ChangeLister ChangesBetween(Db* db, Revision after, Revision until) {
  return [=](const KeyBounds& keys) {
    const AcrossPurges listing;
    return db->Changes(
        {.begin = keys.begin, .end = keys.end, .after = after, .until = until});
  };
}

GapSource GapsAt(const Db& db, Revision revision, Revision until) {
  return [&db, revision, until](const KeyBounds& keys) {
    return db.Gaps({.begin = keys.begin,
                    .end = keys.end,
                    .revision = revision,
                    .until = until});
  };
}

Status ForEachPart(const GapSource& source, KeyBounds keys,
                   const std::function<Status(const KeyBounds&)>& known,
                   const std::function<Status(const HistoryGap&)>& unknown,
                   const ChangeLister& changes) {
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(const std::vector<HistoryGap> gaps, source(keys));
    const std::vector<char> unchanged = FindUnchanged(gaps, changes);
    for (size_t i = 0; i < gaps.size(); ++i) {
      const HistoryGap& gap = gaps[i];
      if (known && unchanged[i] == 0 && keys.begin < gap.begin)
        RETURN_IF_ERROR(known({keys.begin, gap.begin}));
      if (unknown) RETURN_IF_ERROR(unknown(gap));
      keys.begin = gap.end;
      if (gap.end.empty() || keys.empty()) return Status::Ok();
    }
    more = gaps.size() >= kGapsMax;
  }
  return known ? known(keys) : Status::Ok();
}

StatusOr<std::vector<KeyBounds>> ListParts(const GapSource& source,
                                           const KeyBounds& keys,
                                           const ChangeLister& changes) {
  std::vector<KeyBounds> parts;
  const auto add = [&parts](const KeyBounds& part) {
    if (!part.empty()) parts.push_back(part);
    return Status::Ok();
  };
  RETURN_IF_ERROR(ForEachPart(source, keys, add, nullptr, changes));
  return parts;
}

}  // namespace strata::api
