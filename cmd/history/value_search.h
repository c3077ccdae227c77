#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/history/show.h"
#include "engine/key_bounds.h"

namespace strata::history {

// `history --contains`. Besides the puts of the log, it finds the versions
// whose puts are older than the log, such as a value that has never changed. It
// remembers only the keys that match. Used by one thread.
class ValueSearch {
 public:
  // Without the flags, every change matches.
  static StatusOr<ValueSearch> Of(const LogArguments& arguments,
                                  const Screen& screen);
  bool active() const { return !lines_.empty(); }

  // Call these in order. Reads the state at the log's end.
  Status Begin(const Db& db, const KeyBounds& keys, Revision until);
  // Takes each change, with its previous value, the newest revision first.
  bool Matches(const WatchedChange& change);
  // Visits the older versions, while `visit` returns true.
  Status VisitRest(Db* db,
                   const std::function<bool(const WatchedChange&)>& visit);

 private:
  bool Has(const KeyValue& kv) const;

  // A value must have these, in order. So line ends and indentation may differ.
  std::vector<std::string> lines_;
  // The matching versions whose puts have not been seen, the newest first.
  std::set<std::pair<Revision, std::string>, std::greater<>> unseen_;
};

}  // namespace strata::history
