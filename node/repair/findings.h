#pragma once

#include <bitset>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "strata/repair.h"

namespace strata::node::repair {

// Calls RepairOptions::progress, and returns Canceled if that returns false.
Status ShowProgress(const RepairOptions& options, const RepairProgress& now);

// Adds the message of `fault` to `faults`, unless it is a duplicate or the list
// is full.
void NoteFault(const Status& fault, std::vector<std::string>* faults);

// Records what one attempt at a repair has lost or cannot be sure of, and makes
// the report from that. The methods named Lose record a certain loss, and those
// named Doubt a possible one. Used by one thread.
class Findings {
 public:
  explicit Findings(uint64_t max_listed) : max_listed_(max_listed) {}

  // Records that the table may lack rows, or have outdated ones. Losses of the
  // key table are recorded by key and revision instead.
  void LoseRowsOf(engine::Table table) {
    tables_.set(static_cast<size_t>(table));
  }
  // Reverts LoseRowsOf, once everything in the lost rows has been restored.
  void RecoverRowsOf(engine::Table table) {
    tables_.reset(static_cast<size_t>(table));
  }
  bool LostRowsOf(engine::Table table) const {
    return tables_[static_cast<size_t>(table)];
  }
  bool lost_auth_rows() const;

  // Records that these revisions may lack changes of unknown keys. Any key that
  // was last written up to `last` is then uncertain.
  void DoubtRevisions(Revision first, Revision last);
  // Like DoubtRevisions, for lost writes that came after `revision`, and that
  // have no revision in the new store.
  void DoubtAfter(Revision revision);
  // Records that the replay has made the new store's last revisions, `first` to
  // `last`, from requests that the damaged store may have refused. The keys
  // that they wrote are then uncertain.
  void DoubtLastWrites(Revision first, Revision last);
  // Whether a key is uncertain if its last known change has this revision.
  bool Doubts(Revision revision) const {
    return revision <= doubted_up_to_ || revision >= doubted_from_;
  }
  bool has_doubts() const { return !report_.uncertain_revisions.empty(); }
  // Returns the revision before the first lost or uncertain one, or `last` if
  // there is none.
  Revision CompleteUpTo(Revision last) const;
  // Whether the history lacks a value, or may lack a change.
  bool lost_history() const;

  void LoseVersion(std::string_view key, Revision revision);
  void LoseKey(std::string_view key, Revision revision);
  void DoubtKey(std::string_view key, Revision revision);
  void DoubtDeadline(std::string_view key, Revision revision);
  // Records that kept history may lack versions whose keys and revisions are
  // unknown.
  void LoseKeptHistory() { lost_kept_history_ = true; }
  void LoseUnknownBucket(const std::string& name);
  void Warn(std::string warning);

  void SetResult(Revision revision, uint64_t keys,
                 std::optional<Timestamp> complete_time);
  // The caller adds RepairReport::faults.
  RepairReport Report() const;

 private:
  void AddRange(RepairReport::Revisions range,
                std::vector<RepairReport::Revisions>* ranges) const;

  const uint64_t max_listed_;
  std::bitset<engine::kTableCount> tables_;
  Revision doubted_up_to_;
  Revision doubted_from_{INT64_MAX};
  bool lost_kept_history_ = false;
  RepairReport report_;
};

}  // namespace strata::node::repair
