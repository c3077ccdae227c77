#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/cluster/lineage/history.h"
#include "raft/types.h"

namespace strata::node {

// Follows a member's log to know its History, and stores that with the entries
// that change it. Thread-safe, but the methods that take the store belong to
// the thread that applies entries.
class HistoryTracker {
 public:
  // No two processes may have the same seed.
  explicit HistoryTracker(uint64_t random_seed)
      : random_(random_seed), process_(random_.Next() | 1) {}

  // Without this call, which precedes all others, the tracker does nothing.
  void Enable() { enabled_ = true; }
  // Like Enable, for a single member that had an archive and may have one
  // again. The tracker then only preserves the history that it knows, and
  // writes no marks (the entries that begin an epoch) to the log. All new terms
  // form one epoch, which has no term and no nonce. So no number of restarts
  // can push the archive's epochs out of the bounded history.
  void EnablePassively() { enabled_ = passive_ = true; }
  bool enabled() const { return enabled_; }
  // Whether a new term must begin with a log entry, so that BeforeApply sees it
  // and records where the new epoch begins.
  bool NeedsOpening() const;
  uint64_t process() const { return process_; }  // see Greeting

  struct Start {
    Term term = {};       // of the store's last entry
    bool has_log = true;  // false for a member that is about to join
    bool alone = false;
  };
  // Continues from a store that was just opened. Reads all keys of a restored
  // one, unless this is the only member.
  Status Load(engine::Store* store, const Start& start);

  // `entries` were appended to the log, and replace those from the first on.
  void Logged(std::span<const raft::Entry> entries);
  // A snapshot has replaced the log.
  void LogReplaced(Term term);

  // Returns the data of a mark, which this member appends at `index` as the
  // leader of `term`. `fork` is kForced or kCloned, to begin such a history at
  // the time `wall_now`.
  std::string NewMark(Term term, LogIndex index,
                      std::optional<Origin> fork = std::nullopt,
                      int64_t wall_now = 0);

  // Call before an entry is applied, unless this member has proposed it.
  void BeforeApply(const raft::Entry& entry, engine::Store* store);
  // Call after every entry.
  void AfterApply(LogIndex index, Term term, const engine::Store& store) {
    if (enabled_) Advance(index, term, store);
  }

  History history() const;
  struct Current {
    uint64_t id = 0;
    uint64_t epoch = 0;
  };
  Current current() const;  // cheaper than history()
  // The checksum after a recently applied entry; 0 if it is not known.
  uint64_t ChecksumAt(LogIndex index) const;

 private:
  struct LoggedMark {
    Term term;
    HistoryMark mark;
  };

  void Advance(LogIndex index, Term term, const engine::Store& store);
  Lineage NextLineage(LogIndex index, std::optional<Origin> fork,
                      int64_t wall_now) REQUIRES(mutex_);

  bool enabled_ = false;
  bool passive_ = false;
  mutable Mutex mutex_;
  Random random_ GUARDED_BY(mutex_);
  const uint64_t process_;
  History applied_ GUARDED_BY(mutex_);
  std::map<LogIndex, LoggedMark> unapplied_ GUARDED_BY(mutex_);
  Term last_term_ GUARDED_BY(mutex_);  // of the log
  Epoch led_ GUARDED_BY(mutex_);       // the last term that this process led
  std::vector<uint64_t> checksums_ GUARDED_BY(mutex_);  // a ring, by index
};

}  // namespace strata::node
