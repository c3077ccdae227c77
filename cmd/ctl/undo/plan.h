#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "engine/key_bounds.h"

namespace strata::ctl::undo {

struct PlanHeader {
  uint64_t cluster_id = 0;
  int64_t target = 0;          // the revision to go back to
  int64_t revision = 0;        // the cluster's, in the state that is shown
  std::string origin = {};     // describes the archive; empty: none
  std::string arguments = {};  // Selection::Arguments
  std::string any_key = {};    // Selection::AnyKey
  bool temporary = false;      // the file is removed when the plan is finished
  std::vector<std::string> warnings = {};
  std::string fingerprint = {};  // of the cluster at `revision`
  bool has_gap = false;          // the past of some selected keys is unknown
  std::string by = {};           // the author of its writes
  bool spares_locks = false;     // false in the plans of releases before 1.3
  bool marks_objects = false;    // with Change::alone; false before 1.4
  bool keep_new = false;
  bool only_deleted = false;
  bool must_be_atomic = false;
  // As in WholePlan. Without them, the plan is written key by key.
  std::vector<KeyBounds> ranges = {};
  // Selection::root, if the plan restores the intent of objects.
  std::string intent_root = {};
  bool leaves_objects = false;  // it has an Action::kLeave

  // These are not stored.
  std::string time = {};  // of --to, as it was understood
  std::string obstacle =
      "a saved plan has its conflicts by key";  // to `ranges`
};

// A file with the changes of one undo, in the order of writing. It is locked
// while it is open. Used by one thread.
class Plan {
 public:
  // `fill` adds the changes. Fails if `path` exists, and otherwise leaves no
  // file behind on an error.
  static StatusOr<std::unique_ptr<Plan>> Create(
      Env* env, const std::string& path, PlanHeader header,
      const std::function<Status(ChangeWriter*)>& fill);
  static StatusOr<std::unique_ptr<Plan>> Open(Env* env,
                                              const std::string& path);

  const std::string& path() const { return path_; }
  const PlanHeader& header() const { return header_; }
  const Checkpoint& checkpoint() const { return checkpoint_; }
  bool started() const { return checkpoint_.undo_revision != 0; }
  bool finished() const { return checkpoint_.next >= end_; }
  uint64_t end() const { return end_; }  // the last Checkpoint::next
  // The changes from the checkpoint on.
  ChangeReader Remaining() const {
    return {file_.get(), checkpoint_.next, end_};
  }

  // Those before it.
  ChangeReader Applied() const {
    return {file_.get(), begin_, checkpoint_.next};
  }

  // Atomic and durable.
  Status Save(const Checkpoint& checkpoint);
  // Replaces the file at `path`.
  Status MoveTo(Env* env, const std::string& path);

 private:
  explicit Plan(std::unique_ptr<File> file)
      : file_(std::move(file)), path_(file_->path()) {}

  Status Write(const std::function<Status(ChangeWriter*)>& fill);
  Status Read();

  const std::unique_ptr<File> file_;
  std::string path_;
  PlanHeader header_;
  Checkpoint checkpoint_;
  uint64_t begin_ = 0;  // of the changes
  uint64_t end_ = 0;
};

}  // namespace strata::ctl::undo
