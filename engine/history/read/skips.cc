#include "engine/history/read/skips.h"

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/errors.h"
#include "engine/history/state/kept_state.h"

namespace strata::engine {
namespace {

constexpr std::string_view kSkipsRecord = "strataSkips";
constexpr size_t kSkipBytes = 2 * sizeof(uint64_t);
constexpr size_t kSkipsMax = 64;

// Both revisions have the same keys.
struct Skip {
  Revision from = {};
  Revision to = {};
};

// The oldest first. `tables` is a Store or a View.
StatusOr<std::vector<Skip>> ReadSkips(const auto& tables) {
  ASSIGN_OR_RETURN(const auto record, tables.Get(Table::kMeta, kSkipsRecord));
  const auto load = [&](size_t at) {
    return Revision(static_cast<int64_t>(LoadBig64(record->data() + at)));
  };
  std::vector<Skip> skips;
  for (size_t at = 0; record && at + kSkipBytes <= record->size();
       at += kSkipBytes) {
    skips.push_back({.from = load(at), .to = load(at + sizeof(uint64_t))});
  }
  return skips;
}

// A read that crosses a span may pause just before its end, so that one
// position is allowed.
Status CheckOutsideSkips(const auto& tables, Revision revision,
                         const char* remedy) {
  ASSIGN_OR_RETURN(const std::vector<Skip> skips, ReadSkips(tables));
  for (const Skip& skip : skips) {
    if (skip.from < revision && revision + 1 < skip.to) {
      return errors::Compacted().WithHint(Format(
          "a restore or a recovery has lost the writes after revision {}; {}",
          skip.from, remedy));
    }
  }
  return Status::Ok();
}

}  // namespace

Status RecordSkip(const View& view, Revision from, Revision to, Batch* batch) {
  ASSIGN_OR_RETURN(const auto record, view.Get(Table::kMeta, kSkipsRecord));
  std::string skips(record.value_or(std::string_view()));
  if (skips.size() >= kSkipsMax * kSkipBytes) skips.erase(0, kSkipBytes);
  AppendBig64(&skips, static_cast<uint64_t>(from.value()));
  AppendBig64(&skips, static_cast<uint64_t>(to.value()));
  batch->Put(Table::kMeta, kSkipsRecord, skips);
  return Status::Ok();
}

StatusOr<Revision> LastSkippedTo(const Store& store) {
  ASSIGN_OR_RETURN(const std::vector<Skip> skips, ReadSkips(store));
  return skips.empty() ? Revision() : skips.back().to;
}

StatusOr<Revision> LastSkippedTo(const View& view) {
  ASSIGN_OR_RETURN(const std::vector<Skip> skips, ReadSkips(view));
  return skips.empty() ? Revision() : skips.back().to;
}

Status CheckNotSkipped(const Store& store, Revision after) {
  if (after >= store.compact_revision()) return Status::Ok();
  return CheckOutsideSkips(store, after, "read the keys again");
}

// A trim may end inside a span. Readers take that revision for the start of the
// history, so it stays readable.
Status CheckNotSkipped(const KeptState& kept, Revision at) {
  const auto begins_at = [at](const keep::Region& region) {
    return region.floor.revision == at;
  };
  if (at >= kept.compacted() || at == kept.policy().Base(kept.compacted()) ||
      std::ranges::any_of(kept.policy().regions, begins_at)) {
    return Status::Ok();
  }
  return CheckOutsideSkips(kept.view(), at,
                           "only an archive can still have that state");
}

StatusOr<Revision> RevisionBefore(const Store& store, int64_t count) {
  Revision last = store.revision();
  ASSIGN_OR_RETURN(const std::vector<Skip> skips, ReadSkips(store));
  for (const Skip& skip : std::views::reverse(skips)) {
    if (skip.to > last) continue;  // a snapshot has just replaced the store
    if (last - skip.to >= count) break;
    count -= last - skip.to;
    last = skip.from;
  }
  return last - count;
}

}  // namespace strata::engine
