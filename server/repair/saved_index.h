#ifndef STRATA_SERVER_REPAIR_SAVED_INDEX_H_
#define STRATA_SERVER_REPAIR_SAVED_INDEX_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/index/sorted_run.h"
#include "strata/repair.h"

namespace strata::server::repair {

// The intact index files of a damaged store: a second record of which key each
// change belongs to, with the checksum of its row. Used by one thread.
class SavedIndex {
 public:
  using Visit =
      std::function<Status(const engine::KeyRecord&, const engine::KeyState&)>;

  // Whether the directory has other files in place of those of `manifest`.
  static bool HasReplaced(Env* env, const std::string& directory,
                          std::string_view manifest);

  // Verifies the files that `manifest` names or, without one, all.
  Status Open(const std::string& directory,
              std::optional<std::string_view> manifest,
              const RepairOptions& options);

  // The files list every change up to this revision that was not compacted.
  Revision complete_up_to() const { return complete_up_to_; }

  // Whether the files show that a compaction at `compacted`, or a later one,
  // has made this put obsolete.
  StatusOr<bool> IsObsolete(std::string_view key, engine::ChangeId put,
                            Revision compacted) const;
  // The last change of the key in each file, and the last up to `revision`.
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

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_SAVED_INDEX_H_
