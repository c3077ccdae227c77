#pragma once

#include <functional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "strata/repair.h"
#include "wal/log_files.h"

namespace strata::node::repair {

// Reads the intact entries of a log. The log may have any contents, or be
// missing. After damage, reading resumes at the next valid record. This object
// writes nothing, and holds one segment in memory at a time. Used by one
// thread.
class DamagedLog {
 public:
  // `options` must outlive the result.
  static StatusOr<DamagedLog> Open(const std::string& directory,
                                   const RepairOptions* options);

  // Declares that no entry follows `applied`. A backup file has no log, and
  // that must not count as a loss.
  void EndAt(LogIndex applied);

  const std::string& metadata() const { return metadata_; }
  const std::vector<std::string>& faults() const { return faults_; }
  // If the log ends with what looks like a torn write, this describes its
  // position and size. Otherwise it is empty.
  const std::string& torn_end() const { return torn_end_; }
  // The index at which the oldest segment begins, or 0 if there is no segment.
  LogIndex first() const {
    return names().empty() ? LogIndex() : names()[0].first_index;
  }
  // The index of the last intact entry, or of a snapshot after it.
  LogIndex last() const { return last_; }
  // Whether entries may be lost from the end of the log that a database, which
  // has applied the entries up to `applied`, does not include either.
  bool MayEndEarly(LogIndex applied) const;
  // Whether the log has every entry after `applied`, up to its true end. A
  // replay on an intact state at `applied` then gives the exact store.
  bool Continues(LogIndex applied) const;
  // Whether a replay can begin after `index`: the next entry is intact, or no
  // entry follows.
  bool ResumesAfter(LogIndex index) const;

  // Visits the intact entries after `after`, in order. It skips entries that a
  // later leader has overwritten. The last ones may be uncommitted. `step`
  // names the work in the progress reports.
  Status ForEach(LogIndex after, const char* step,
                 const std::function<Status(const raft::Entry&)>& visit) const;

 private:
  // Consecutive entries of one term.
  struct Span {
    LogIndex first;
    LogIndex last;
    Term term;
  };

  explicit DamagedLog(const RepairOptions* options) : options_(options) {}
  const std::vector<wal::SegmentName>& names() const {
    return log_.files.names;
  }
  Status Note(const StatusOr<wal::Record>& record);
  void NoteEntry(const raft::Entry& entry);
  void DropFrom(LogIndex index);
  bool Has(LogIndex index, Term term) const;

  const RepairOptions* options_;
  wal::LockedLog log_;
  // Set if the log deferred its syncs. After a crash, such a log may end before
  // the database does, without any damage.
  bool unsynced_ = false;
  std::string metadata_;
  std::string torn_end_;
  std::vector<Span> spans_;
  LogIndex last_;
  LogIndex committed_;
  // The last snapshot received from a leader. It is pending here until a later
  // record of the log shows that it was committed.
  WalSnapshot received_;
  bool has_requests_ = false;
  // Set if the store was restored from a backup. Replaying the whole log on an
  // empty store would then lack the restored data.
  bool restored_ = false;
  bool ends_in_damage_ = true;
  std::vector<std::string> faults_;
};

}  // namespace strata::node::repair
