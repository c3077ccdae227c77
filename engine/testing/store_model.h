#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/key_value.h"
#include "engine/requests.h"

namespace strata::testing {

// A naive model that tests compare the store with: a list of every change ever
// made, and a map with the whole state after each revision. A transaction
// consists of Begin, changes and End.
class StoreModel {
 public:
  struct Pair {
    int64_t create = 0;
    int64_t mod = 0;
    int64_t version = 0;
    std::string value;
    int64_t lease = 0;
  };
  using State = std::map<std::string, Pair>;

  StoreModel() { states_[1]; }

  int64_t revision() const { return revision_; }
  int64_t compacted() const { return compacted_; }
  // The revision that a read inside the open transaction sees.
  int64_t read_revision() const { return revision_ + (changed() ? 1 : 0); }

  void Begin() { open_ = states_[revision_]; }
  void Put(const std::string& key, const std::string& value, int64_t lease);
  int64_t Delete(const KeyRange& range);
  void End();

  // Returns false if the store must refuse the compaction.
  bool Compact(int64_t revision);

  // Returns the expected ToString of the store's RangeResult. With `in_txn`,
  // reads the open transaction at its revision.
  std::string Range(const RangeRequest& request, bool in_txn) const;

  // The expected HashKV at `at` when the last compaction was at `compacted`;
  // or, if `left_behind`, the hash that the compaction at `at` itself records.
  uint32_t Hash(int64_t at, int64_t compacted, bool left_behind) const;

 private:
  struct Change {
    engine::ChangeId id;
    bool tombstone;
    std::string key;
    std::string encoded;
  };

  bool changed() const { return changes_ > 0; }
  void Record(const std::string& key, const Pair* pair);

  int64_t revision_ = 1;
  int64_t compacted_ = -1;
  uint32_t changes_ = 0;
  State open_;
  std::map<int64_t, State> states_;  // by revision
  std::vector<Change> log_;
};

}  // namespace strata::testing
