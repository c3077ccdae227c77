#include "engine/history/read/past_tally.h"

#include <algorithm>

#include "engine/history/read/past_reader.h"

namespace strata::engine {

Status PastTally::Step(const PinnedReader& reader) {
  PastReader past(reader);
  while (!counts_.exact && !past.SliceIsOver()) {
    if (!keys_.empty()) {
      RETURN_IF_ERROR(CountKey(&past));
    } else if (!rest_.empty()) {
      ASSIGN_OR_RETURN(keys_, past.NextKeys(&rest_, Revision(), at_));
      keys_.erase(std::string(kPurgeKey));
    } else {
      EndName(past);
    }
  }
  return Status::Ok();
}

Status PastTally::CountKey(PastReader* past) {
  bool finished = true;
  const auto count = [&](ChangeId id, const PastChange& change) {
    // A purge keeps only a key's newest change, and only if that is a put.
    const bool is_newest = !std::exchange(next_, ChangeBefore(id)).has_value();
    if (change.is_delete || !is_newest)
      last_removed_ = std::max(last_removed_, id.main);
    if (!change.is_delete && !is_newest) {
      ++counts_.versions;
      if (!std::exchange(key_has_past_, true)) ++counts_.keys;
      name_has_past_ = true;
    }
    finished = !past->SliceIsOver();
    return finished;
  };
  RETURN_IF_ERROR(
      past->ForEachChange(*keys_.begin(), next_.value_or(EndOf(at_)), count));
  if (finished) {
    keys_.erase(keys_.begin());
    next_.reset();
    key_has_past_ = false;
  }
  return Status::Ok();
}

void PastTally::EndName(const PastReader& past) {
  // Other members may have changes that this member has lost, and the purge
  // removes those too. So `last_removed_` must cover every revision for which
  // this member lacks history.
  const auto* const loss =
      past.FindLoss(SpanOf(names_[name_]), Revision(), at_);
  last_removed_ =
      std::max({last_removed_, past.kept().policy().missed,
                past.kept().progress().ReadersGap().revision,
                loss != nullptr ? loss->until.revision : Revision()});
  if (!std::exchange(name_has_past_, false))
    counts_.unmatched.push_back(names_[name_].name);
  counts_.exact = ++name_ == names_.size();
  if (!counts_.exact) rest_ = SpanOf(names_[name_]);
}

}  // namespace strata::engine
