#ifndef STRATA_CMD_CTL_UNDO_WRITE_ORDER_H_
#define STRATA_CMD_CTL_UNDO_WRITE_ORDER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"

namespace strata::ctl::undo {

// A multiset of hashes in fixed memory (a counting Bloom filter). It may report
// a hash that it does not hold, but never misses one.
class HashFilter {
 public:
  explicit HashFilter(size_t bytes) : bytes_(bytes) {}

  void Add(uint64_t hash);
  void Remove(uint64_t hash);  // REQUIRES: it was added
  bool HasAny(const std::vector<uint64_t>& hashes) const;
  void Clear() { counters_.clear(); }

 private:
  std::array<size_t, 4> Slots(uint64_t hash) const;

  const size_t bytes_;
  std::vector<uint8_t> counters_;  // allocated by the first Add
};

// Sorts changes, on disk, so that Kubernetes' garbage collector never sees an
// object before its owner. Objects are ordered by kind, and one whose owner is
// still unwritten waits for it. Other keys keep their order, and deletions come
// last. README.md has the reasons. Used by one thread.
class WriteOrder {
 public:
  // `root` is Selection::root. Spools are created at `spool_path`.
  WriteOrder(Env* env, std::string spool_path, std::string root)
      : env_(env), spool_path_(std::move(spool_path)), root_(std::move(root)) {}

  Status Add(Change change);
  // Called once, after the last Add.
  Status WriteTo(ChangeWriter* out);

 private:
  // The order of groups.
  enum Rank : uint8_t {
    kLeftOut,
    kNamespaces,        // and CustomResourceDefinitions
    kDefaults,          // which controllers add to every namespace
    kPassive,           // Secrets, volume claims and so on; other keys
    kCustom,            // custom resources, which often own workloads
    kWorkloads,         // Deployments and the like; Services
    kReplicaSets,       // and Jobs
    kPods,              // and ControllerRevisions
    kEncryptedPassive,  // anything may own them
    kDeletions,
    kRanks
  };

  // Also fills in the change's identity and owners.
  Rank Classify(Change* change) const;
  Status AddTo(std::unique_ptr<Spool>* spool, const Change& change);
  // Writes the changes that need not wait, or all if `force` is set, and moves
  // the others to waiting_. Returns whether it wrote any.
  StatusOr<bool> Pass(std::unique_ptr<Spool> spool, bool force,
                      ChangeWriter* out);
  Status DrainWaiting(ChangeWriter* out);

  Env* const env_;
  const std::string spool_path_;
  const std::string root_;
  std::array<std::unique_ptr<Spool>, kRanks> ranks_;
  std::unique_ptr<Spool> waiting_;
  HashFilter unwritten_{16 << 20};
  HashFilter recent_{4 << 20};  // owned objects written since the last pause
  bool wants_pause_ = false;    // a change waits only for a pause
  bool pause_next_ = false;
};

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_WRITE_ORDER_H_
