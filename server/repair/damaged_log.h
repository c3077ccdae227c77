#ifndef STRATA_SERVER_REPAIR_DAMAGED_LOG_H_
#define STRATA_SERVER_REPAIR_DAMAGED_LOG_H_

#include <functional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "strata/repair.h"
#include "wal/reader.h"

namespace strata::server::repair {

// The intact entries of a log with any contents, or of a missing one. Reading
// resumes at the first valid record after damage. Writes nothing, and holds one
// segment in memory. Used by one thread.
class DamagedLog {
 public:
  // `options` must outlive the result.
  static StatusOr<DamagedLog> Open(const std::string& directory,
                                   const RepairOptions* options);

  // For a backup, which has no log and lacks no entry after its state.
  void EndAt(LogIndex applied);

  const std::string& metadata() const { return metadata_; }
  const std::vector<std::string>& faults() const { return faults_; }
  // The place and size of an end that looks like a torn write, if any.
  const std::string& torn_end() const { return torn_end_; }
  // Where the oldest segment begins; 0 if there is none.
  LogIndex first() const {
    return segments_.empty() ? LogIndex() : segments_[0].name.first_index;
  }
  // Of the last intact entry, or of a snapshot after it.
  LogIndex last() const { return last_; }
  // Whether entries after both `applied` and the last intact one may be lost.
  bool MayEndEarly(LogIndex applied) const;
  // Whether the log has all changes since the database's state at `applied`.
  bool Continues(LogIndex applied) const;
  // Whether the entry after `index` is intact, or there is none.
  bool ResumesAfter(LogIndex index) const;

  // Visits the entries after `after` that no later one has replaced, in order.
  // Some may be uncommitted.
  Status ForEach(LogIndex after, const char* step,
                 const std::function<Status(const raft::Entry&)>& visit) const;

 private:
  // Consecutive entries of one term.
  struct Span {
    LogIndex first;
    LogIndex last;
    Term term;
  };
  using VisitRecord = std::function<Status(const StatusOr<wal::Record>&)>;

  explicit DamagedLog(const RepairOptions* options) : options_(options) {}
  Status Scan(size_t segment, const VisitRecord& visit,
              std::string* torn_end = nullptr) const;
  Status Note(const StatusOr<wal::Record>& record);
  void NoteEntry(const raft::Entry& entry);
  void DropFrom(LogIndex index);
  bool Has(LogIndex index, Term term) const;

  const RepairOptions* options_;
  std::vector<wal::Segment> segments_;
  bool unsynced_ = false;  // a crash may have left it behind the database
  std::string metadata_;
  std::string torn_end_;
  std::vector<Span> spans_;
  LogIndex last_;
  LogIndex committed_;
  WalSnapshot received_;  // from a leader, and not yet known to be committed
  bool has_requests_ = false;
  bool restored_ = false;  // its first entry was not applied to an empty store
  bool ends_in_damage_ = true;
  std::vector<std::string> faults_;
};

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_DAMAGED_LOG_H_
