#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/index/sorted_run.h"
#include "strata/repair.h"

namespace strata::node::repair {

// The intact index files of a damaged store: a second record of which key each
// change belongs to, with the checksum of its row. Used by one thread.
class SavedIndex {
 public:
  using Visit =
      std::function<Status(const engine::KeyRecord&, const engine::KeyState&)>;

  // Whether the directory lacks index files that `manifest` names, and has
  // others instead. If so, the index was written after the database commit that
  // stored this manifest.
  static bool HasReplaced(Env* env, const std::string& directory,
                          std::string_view manifest);

  // Opens and verifies the files that `manifest` names, or all files if there
  // is no manifest. Damaged and missing files are skipped.
  Status Open(const std::string& directory,
              std::optional<std::string_view> manifest,
              const RepairOptions& options);

  // The files list every change up to this revision that was not compacted.
  Revision complete_up_to() const { return complete_up_to_; }

  // Whether the files show that a compaction at `compacted`, or a later one,
  // has made this put obsolete.
  StatusOr<bool> IsObsolete(std::string_view key, engine::ChangeId put,
                            Revision compacted) const;
  // Returns the key's last change in each file, and also its last one up to
  // `revision`. These are the changes that a logged put may belong to.
  std::vector<engine::KeyState> LastChanges(std::string_view key,
                                            Revision revision) const;
  Status ForEachChange(const Visit& visit) const;

 private:
  Status VisitRun(const engine::SortedRun& run, const Visit& visit) const;
  Status AddFile(const std::string& directory, uint64_t id);

  const RepairOptions* options_ = nullptr;
  std::vector<engine::SortedRun::Pointer> runs_;
  Revision complete_up_to_;
};

}  // namespace strata::node::repair
