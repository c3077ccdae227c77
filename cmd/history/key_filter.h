#ifndef STRATA_CMD_HISTORY_KEY_FILTER_H_
#define STRATA_CMD_HISTORY_KEY_FILTER_H_

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>

#include "base/status.h"
#include "cmd/history/show.h"
#include "db/key_bounds.h"
#include "readable/object_selector.h"

namespace strata::history {

// Selects a command's keys. With --namespace it also leaves out changes of
// status, and counts them. Used by one thread.
class KeyFilter {
 public:
  // `arguments` outlives the result.
  static StatusOr<KeyFilter> Of(const CommonArguments& arguments);

  // The range to read.
  const api::KeyBounds& keys() const { return keys_; }

  // Whether to show a difference of a key in that range.
  bool Admit(std::string_view key, const KeyDiff& records);
  // Says what was left out, or why nothing may have matched.
  void PrintNotes(std::ostream* err) const;

 private:
  explicit KeyFilter(const CommonArguments* arguments)
      : arguments_(arguments) {}

  const CommonArguments* arguments_;
  api::KeyBounds keys_;
  std::optional<readable::ObjectSelector> objects_;
  bool matched_ = false;
  uint64_t folded_ = 0;
};

}  // namespace strata::history

#endif  // STRATA_CMD_HISTORY_KEY_FILTER_H_
