#pragma once

#include <functional>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "cmd/history/show.h"
#include "engine/key_bounds.h"
#include "extras/readable/object_change.h"

namespace strata::history {

// Selects a command's keys. Of Kubernetes' objects it also leaves out what
// controllers did, and counts that. Used by one thread.
class KeyFilter {
 public:
  // `arguments` outlives the result. `complete` is for scripts and searches: it
  // leaves out only Events and changes of status.
  static StatusOr<KeyFilter> Of(const CommonArguments& arguments,
                                bool complete);

  const KeyBounds& keys() const { return keys_; }
  // The parts of keys() that a diff must read.
  StatusOr<std::vector<KeyBounds>> Ranges(Db* db, Revision from,
                                          Revision to) const;
  // VisitNewestFirst, with the keys selected by the server.
  Status VisitChanges(Db* db, ChangesOptions options,
                      const std::function<bool(const WatchedChange&)>& visit);

  // Whether to show a difference of a key in that range.
  bool Admit(std::string_view key, const readable::ObjectChange& change);
  bool Admit(const KeyDiff& records);
  // Whether it may hide something that would be shown.
  bool Concerns(const HistoryGap& gap) const;
  bool has_objects() const { return !objects_.empty(); }
  // Whether Admit has been called with any key that the arguments select.
  bool matched() const { return matched_; }
  // If the key looks like a Kubernetes object's KIND/NAME, returns a sentence
  // that suggests the flags for objects. Otherwise returns "".
  std::string_view SuggestObject() const;
  // Prints which changes the filter has left out, or why nothing may have
  // matched. `saw_all` says that Admit was called for all changes, of all
  // writers.
  void PrintNotes(std::ostream* err, bool saw_all) const;

 private:
  KeyFilter(const CommonArguments* arguments, bool complete)
      : arguments_(arguments), complete_(complete) {}

  bool folds_controllers() const {
    return has_objects() && !objects_[0].has_kind() && !complete_ &&
           !arguments_->show_status;
  }

  // Restricts `options`, so that the server already leaves out keys that belong
  // to none of the selected Kubernetes objects.
  void Narrow(ChangesOptions* options) const;

  const CommonArguments* arguments_;
  bool complete_;
  KeyBounds keys_;
  // One selector for each KIND or KIND/NAME in the arguments. A selector
  // without a kind is possible only if it is the sole one.
  std::vector<readable::ObjectSelector> objects_;
  // For each selector, whether Admit has been called with one of its keys.
  std::vector<bool> found_;
  bool matched_ = false;
  uint64_t folded_status_ = 0;
  uint64_t folded_others_ = 0;
  Revision churn_unread_;  // up to here; 0: it was read
};

readable::ObjectChange CompareRecords(const KeyDiff& records);

}  // namespace strata::history
