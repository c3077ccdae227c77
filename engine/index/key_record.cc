#include "engine/index/key_record.h"

#include "engine/index/layer.h"

namespace strata::engine {

StatusOr<KeyState> KeyRecord::Change(uint64_t number) const {
  if (number == older) return newest;
  return layer->OlderChange(older_at, number);
}

StatusOr<uint64_t> KeyRecord::CountUpTo(ChangeId at) const {
  if (newest.id <= at) return older + 1;
  uint64_t low = 0;
  for (uint64_t high = older; low < high;) {
    const uint64_t middle = (low + high) / 2;
    ASSIGN_OR_RETURN(const KeyState change, Change(middle));
    if (change.id <= at) {
      low = middle + 1;
    } else {
      high = middle;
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
