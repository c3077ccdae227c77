#pragma once

#include <string>
#include <string_view>

#include "engine/history/change_selection.h"
#include "extras/console/change_list.h"
#include "extras/console/key_change.h"
#include "extras/readable/object_selector.h"
#include "strata/keep.h"

namespace strata::console {

// Decides which changes and gaps a list leaves out. Borrows the request.
class ChangeFilter {
 public:
  explicit ChangeFilter(const ChangeListRequest& request);

  // It skips the keys that the list leaves out whatever their values are.
  const engine::ChangeSelection& selection() const { return selection_; }
  // The root of Kubernetes' keys.
  const std::string& root() const { return cluster_.root(); }

  bool Folds(std::string_view key, const ChangedValues& values,
             Decoder* decoder) const;
  // Whether the selection skips all keys of the gap.
  bool Skips(const HistoryGap& gap) const;

 private:
  bool NamesKind() const;

  const ChangeListRequest& request_;
  const readable::ObjectSelector cluster_;
  engine::ChangeSelection selection_ = {.prev_kv = true, .skip_gaps = true};
};

}  // namespace strata::console
