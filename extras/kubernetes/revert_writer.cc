#include "extras/kubernetes/revert_writer.h"

#include <algorithm>
#include <map>
#include <optional>

#include "base/limits.h"
#include "extras/kubernetes/rebase.h"
#include "library/db/undo/applier.h"

namespace strata::kubernetes {
namespace {

using undo::Change;
using undo::Fate;

class RevertJob : public undo::Job {
 public:
  // The arguments outlive this object.
  RevertJob(Db* db, const std::string& root, const std::vector<Change>& later,
            RevertResult* result, Revision* first)
      : db_(db), root_(root), later_(later), result_(*result), first_(*first) {
    for (const Change& change : later) listed_[change.key] = nullptr;
    bool has_written = false;
    for (UndoChange& change : result_.changes) {
      if (const auto found = listed_.find(change.key); found != listed_.end()) {
        found->second = &change;
        change.outcome = UndoOutcome::kNone;
      }
      has_written = has_written || change.outcome == UndoOutcome::kWritten;
    }
    if (!has_written) result_.revision = {};
    first_ = result_.revision;
  }

  StatusOr<std::optional<Change>> Next() override {
    if (next_ == later_.size()) return std::optional<Change>();
    return std::optional(later_[next_++]);
  }
  uint64_t position() const override { return next_; }
  void Report(const Change& change, Fate fate) override {
    const bool written = fate == Fate::kWritten;
    if (written && undo::IsSecondWrite(change)) return;
    result_.complete = result_.complete && written;
    listed_.at(change.key)->outcome =
        written ? UndoOutcome::kWritten : UndoOutcome::kConflict;
  }
  Status Save(const undo::Checkpoint& checkpoint) override {
    result_.revision =
        std::max(result_.revision, Revision(checkpoint.known_revision));
    if (first_ == Revision()) first_ = result_.revision;
    return Status::Ok();
  }
  StatusOr<Fate> Reconsider(Change* change) override {
    return kubernetes::Reconsider(db_, root_, change);
  }

 private:
  Db* const db_;
  const std::string& root_;
  const std::vector<Change>& later_;
  RevertResult& result_;
  Revision& first_;
  std::map<std::string, UndoChange*> listed_;  // by key, in the result
  size_t next_ = 0;
};

}  // namespace

Status WriteLater(Db* db, const std::string& root,
                  const std::vector<Change>& later, RevertResult* result,
                  Revision* first) {
  RevertJob job(db, root, later, result, first);
  return undo::ApplyChanges(db, &job,
                            {.max_ops = limits::kMaxTxnOps,
                             .max_bytes = limits::kMaxRequestBytes,
                             .deletes_depend = !root.empty()});
}

}  // namespace strata::kubernetes
