#ifndef STRATA_CMD_CTL_UNDO_ARCHIVE_SOURCE_H_
#define STRATA_CMD_CTL_UNDO_ARCHIVE_SOURCE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "cmd/ctl/undo/key_source.h"
#include "strata/archive_options.h"

namespace strata::ctl::undo {

struct ArchiveSourceOptions {
  ArchiveOptions archive = {};
  std::string timeline = {};  // empty: the only one that fits
  std::string temp_dir = {};  // for the scratch store
  // Points of other clusters are refused, unless this one was restored from
  // them. 0 accepts all.
  uint64_t cluster_id = 0;
  int64_t cluster_revision = 0;  // to notice that the archive is behind
  Env* env = nullptr;
  std::map<std::string, std::string> variables = {};
  // Called often during a replay. An error cancels it.
  std::function<Status(const std::string& text)> progress = nullptr;
};

// An archive, read through a scratch store. Reading a revision that the scratch
// store lacks replays the archive again. Before its first base, an archive has
// the kept history of that base.
class ArchiveSource : public KeySource {
 public:
  static StatusOr<std::unique_ptr<ArchiveSource>> Open(
      ArchiveSourceOptions options);

  // Replays up to a time, in nanoseconds since 1970, or else to the end.
  // Returns the revision there.
  virtual StatusOr<int64_t> SeekTime(std::optional<int64_t> time) = 0;
  virtual Status SeekRevision(int64_t revision) = 0;

  // Where `revision` came from, for messages. REQUIRES: it was sought last.
  virtual std::string Describe(int64_t revision) const = 0;
  virtual const std::vector<std::string>& warnings() const = 0;
};

// A key that has not changed since `revision` must be the same in the archive
// as in the cluster. That tells apart histories with the same cluster ID.
// Either key-value may be null.
Status CheckSameHistory(const KeyValue* archived, const KeyValue* live,
                        int64_t revision);
// The same for the first keys of the cluster, if the user may read them.
Status CheckSampleOfHistory(State archived, State live);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_ARCHIVE_SOURCE_H_
