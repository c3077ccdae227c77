#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "strata/db.h"

namespace strata::api_test {

// A Db's expected contents: a full copy of the keys for each revision. It is as
// simple as possible, and shares no logic with the store. A value.
class Model {
 public:
  using Keys = std::map<std::string, Record, std::less<>>;

  // Has no keys, and no history before `revision`.
  explicit Model(Revision revision);

  Revision revision() const { return states_.rbegin()->first; }
  Revision oldest() const { return oldest_; }
  const std::set<LeaseId>& leases() const { return leases_; }

  // OutOfRange for a compacted or future revision; 0 is the current one.
  Code Check(Revision revision) const;
  // These also know compacted revisions.
  const Keys& At(Revision revision = {}) const;
  std::optional<Duration> TtlAt(std::string_view key, Revision at = {}) const;
  std::vector<WatchedChange> Changes(Revision after, Revision until) const;
  std::vector<WatchedChange> History(std::string_view key, Revision at) const;

  // Applies, for each of `all_keys`, the last operation that affects it.
  Code Write(const std::vector<WriteBatch::Operation>& operations,
             const std::set<std::string>& all_keys);
  Code Grant(LeaseId id);
  Code Revoke(LeaseId id);
  Code Compact(Revision revision);

 private:
  struct State {
    Keys keys = {};
    std::vector<WatchedChange> changes = {};  // from the previous revision
    std::map<std::string, std::optional<Duration>> ttls = {};  // of last puts
  };

  void Put(const WriteBatch::Operation& put, State* next) const;
  void Delete(const std::string& key, State* next) const;
  void Commit(State next);

  std::map<Revision, std::shared_ptr<const State>> states_;  // copies share
  Revision oldest_;
  std::set<LeaseId> leases_;
};

}  // namespace strata::api_test
