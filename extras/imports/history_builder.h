#pragma once

#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "engine/history/losses.h"
#include "engine/stamp.h"
#include "engine/store/scratch_store.h"
#include "extras/imports/history_lines.h"

namespace strata::utl {

// Writes a database file from past changes, with their own times. It has no
// log, and nothing expires. Used by one thread.
class HistoryBuilder {
 public:
  HistoryBuilder(Env* env, std::string path)
      : env_(env), path_(std::move(path)) {}

  Status Open(const std::string& index_directory);
  // The changes of one revision, and the gaps that end with it.
  Status Add(std::span<const HistoryLine> lines);
  Status Finish(std::span<const KeepRule> rules, Timestamp now);

  uint64_t changes() const { return changes_; }
  // The number of deletes in the input whose key was already deleted. They
  // change nothing.
  uint64_t absent_deletes() const { return absent_deletes_; }
  uint64_t gaps() const { return gaps_; }
  // The number of updates and deletes in the input whose key has no value from
  // an earlier line.
  uint64_t unknown_pasts() const { return unknown_pasts_; }
  const std::string& first_unknown_key() const { return first_unknown_key_; }
  // Whether the input's history is incomplete in a way that one compaction
  // cannot express, for example only for some keys or for part of a revision.
  // Only kept history can record that, so the new store then needs it.
  bool has_uneven_past() const;

 private:
  StatusOr<std::unique_ptr<engine::Backend>> OpenFile() const;
  // Returns the lines that need an earlier value of their key, and lack it.
  std::vector<const HistoryLine*> FindUnknownPasts(
      std::span<const HistoryLine> lines) const;
  Status PutPlaceholders(std::span<const HistoryLine* const> unknown,
                         int64_t micros);
  void AddUnknownPast(const std::string& key, int64_t micros);
  Status WriteRevision(std::span<const HistoryLine> lines,
                       const engine::Stamp& stamp);
  Status SetRules(std::span<const KeepRule> rules);
  Status CompactAndHold(Revision last);
  Status Compact(Revision last, std::span<const KeepRule> rules);
  // `keys` owns the names that this adds to `txn`.
  void EndLosses(const HistoryLine& gap, std::set<std::string>* keys,
                 TxnRequest* txn);
  void AddGap(const HistoryLine& gap, int64_t micros);
  Status SetUntimedDeadlines(Timestamp now);

  Env* const env_;
  const std::string path_;
  engine::ScratchStore store_;
  std::vector<engine::keep::Loss> losses_;
  // Of current keys whose last change has no time, as with etcd's leases. The
  // store takes a deadline only from a change that has one.
  std::map<std::string, Timestamp> untimed_deadlines_;
  std::set<std::string> lost_;  // keys that now stand for a lost version
  Revision lost_until_;         // none did after this
  Revision last_partial_;
  // The last incomplete revision whose missing changes a purge may have
  // removed.
  Revision last_purged_;
  std::string lowest_, highest_;  // of all keys
  uint64_t changes_ = 0;
  uint64_t absent_deletes_ = 0;
  uint64_t gaps_ = 0;
  uint64_t unknown_pasts_ = 0;
  std::string first_unknown_key_;
  // Whether the input has old versions from before the end of a gap, a span of
  // unknown history. A compaction at the gap's end would discard them.
  bool has_versions_in_gap_ = false;
};

}  // namespace strata::utl
