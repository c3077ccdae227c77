#include "engine/watch/sieve.h"

#include <algorithm>
#include <map>
#include <memory>
#include <ranges>
#include <utility>

#include "engine/arena.h"
#include "engine/key_value.h"

namespace strata::engine {

StatusOr<ChangeList> Sieve::Read(const Store& store, ChangeRequest request,
                                 uint64_t max_changes) {
  constexpr uint32_t kPartChanges = 4096;
  const auto copies = std::make_shared<Arena>();
  request.end = request.from + 1;
  request.max_of_revision = kPartChanges;
  ChangeList list = {.changes = {}, .next = request.end, .pin = copies};
  std::map<const Interest*, uint64_t> counts;
  do {
    ASSIGN_OR_RETURN(const ChangeList part, store.ReadChanges(request));
    for (Change change : part.changes) {
      std::string_view key;
      CHECK(DecodeKey(change.kv, &key));
      bool watched = false;
      ranges_.ForEach(key, [&](const Interest& range) {
        watched = true;
        ++counts[&range];
      });
      if (!watched) continue;
      change.kv = copies->Copy(change.kv);
      if (list.changes.empty()) {
        change.stamp.user = copies->Copy(change.stamp.user);
        change.stamp.by = copies->Copy(change.stamp.by);
      } else {
        change.stamp = list.changes.front().stamp;
      }
      list.changes.push_back(change);
    }
    request.from_sub = part.next_sub;
  } while (request.from_sub > 0 && list.changes.size() <= max_changes);
  if (list.changes.size() <= max_changes) return list;
  const uint64_t most = std::ranges::max(std::views::values(counts));
  for (const auto& [interest, count] : counts) {
    if (2 * count >= most) too_wide_.push_back(interest->range());
  }
  return list;
}

}  // namespace strata::engine
