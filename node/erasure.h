#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "strata/archive_options.h"
#include "strata/erase.h"
#include "wal/wal.h"

namespace strata::node {

struct MemberContext;  // node/cluster/members/member_context.h
class Snapshotter;     // node/directory/snapshotter.h

// Removes compacted keys and values from the files of one member, in the steps
// of EraseStep. It has no thread and no timer: its owner polls it, and each
// poll begins the next step if the last one has ended. So it may be destroyed
// at any time, even after its node. Every step is safe to interrupt, and
// several erasures may run concurrently.
//
// Used by one thread at a time, which must not be a loop of the node.
class Erasure {
 public:
  using Done = std::function<void(const Status&)>;

  struct Deps {
    const MemberContext* member = nullptr;
    engine::Store* store = nullptr;
    Wal* wal = nullptr;                  // null: the log is another's
    Snapshotter* snapshotter = nullptr;  // null: the log is never released
    std::function<void(const Done&)> read_index = nullptr;
    std::function<void(const Done&)> log_entry = nullptr;
    std::function<void()> blocked = nullptr;  // Node::ReportBlockedShrink
  };

  explicit Erasure(Deps deps) : deps_(std::move(deps)) {}
  ~Erasure();
  Erasure(const Erasure&) = delete;
  Erasure& operator=(const Erasure&) = delete;

  // Hurries the upload of the entries up to an index, and returns whether the
  // archive has them, or why it cannot get them. It does not block.
  using Upload = std::function<StatusOr<bool>(LogIndex)>;
  // Call before the first Poll, if the member has an archive.
  void SetArchive(Upload upload) { upload_ = std::move(upload); }

  // Returns true once result() is complete. An error is final. `archive` has
  // the member's options. REQUIRES: the node is not destroyed
  StatusOr<bool> Poll(const ArchiveOptions& archive);

  const EraseProgress& progress() const { return progress_; }
  // Leaves out the other members.
  const EraseResult& result() const { return result_; }

 private:
  // What the erasure is waiting for.
  enum class Stage {
    kNothing,
    kCatchUp,
    kCompaction,
    kIndex,
    kDatabase,
    kArchive,
    kLog,
    kDone
  };
  struct Outcome;  // of that wait; shared with the node's threads

  // Returns the callback that ends the wait.
  Done Await(Stage stage, EraseStep step);
  // The wait has ended with `status`.
  Status Advance(const Status& status, const ArchiveOptions& archive);
  Status NoteReader(const Status& status);
  void ReadRevision();
  void ShrinkDatabase();
  bool ReplacesLog() const;
  StatusOr<bool> MayDropLog(Time now);
  // Has an entry logged in the new segment, and a snapshot taken there.
  void PushLog();
  // Returns an error if another PushLog would be pointless. `logged` is the
  // result of logging the previous PushLog's entry.
  Status CheckLogPush(const Status& logged, Time now) const;
  Status Finish(const ArchiveOptions& archive);

  const Deps deps_;
  Upload upload_;
  Stage stage_ = Stage::kNothing;
  std::shared_ptr<Outcome> outcome_;
  Status failure_;
  LogIndex applied_;  // the compaction's entry, or a later one
  uint64_t log_request_ = 0;
  // The first entry that can be in the new segment that log_request_ asked for.
  LogIndex log_from_;
  Time log_deadline_ = {};
  Time next_push_ = {};
  EraseProgress progress_;
  EraseResult result_;
};

}  // namespace strata::node
