#include "engine/index/key_record.h"

#include <algorithm>

#include "engine/index/layer.h"

namespace strata::engine {

StatusOr<KeyState> KeyRecord::Change(uint64_t number) const {
  if (number == older) return newest;
  return layer->OlderChange(older_at, number);
}

// Each step in a long history is a cache miss. Most keys change at a steady
// rate, so the first steps estimate the place from the revisions around it.
StatusOr<uint64_t> KeyRecord::CountUpTo(ChangeId at) const {
  constexpr uint64_t kLongHistory = 64;
  constexpr int kEstimates = 6;
  if (newest.id <= at) return older + 1;
  uint64_t low = 0, high = older;
  // Of the changes low - 1 and high. The first estimate finds the former.
  Revision below = at.main, above = newest.id.main;
  for (int estimates = older < kLongHistory ? 0 : kEstimates; low < high;) {
    uint64_t middle = (low + high) / 2;
    if (estimates-- > 0 && below < above) {
      const double share = static_cast<double>(at.main - below) /
                           static_cast<double>(above - below);
      middle = std::min(
          high - 1,
          low + static_cast<uint64_t>(share * static_cast<double>(high - low)));
    }
    ASSIGN_OR_RETURN(const KeyState change, Change(middle));
    if (change.id <= at) {
      low = middle + 1;
      below = change.id.main;
    } else {
      high = middle;
      above = change.id.main;
    }
  }
  return low;
}

StatusOr<bool> KeyRecord::Rewind(ChangeId at) {
  if (newest.id <= at) return true;
  ASSIGN_OR_RETURN(const uint64_t count, CountUpTo(at));
  if (count == 0) return false;
  ASSIGN_OR_RETURN(newest, Change(count - 1));
  older = count - 1;
  detail = RowDetail::kState;
  lease = {};
  value = {};
  return true;
}

}  // namespace strata::engine
