#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/posix/append_window.h"
#include "base/status.h"
#include "wal/format.h"

// The file that records how far a log was synced (format.md, "How far the log
// was synced"). It is exact after a kill, may lag after a power loss, and is
// never ahead of the durable log.
namespace strata::wal {

// The name sorts before those of the segments. So a copy that goes by name has
// this file even if it is interrupted, and reads it before the records.
inline constexpr char kSyncedFile[] = "0.synced";

// Returns the place up to which the log in `directory` is known to be durable.
// Nothing if the file is missing or has no valid place: the segments alone are
// a whole log, as etcd writes it. The log may be written concurrently.
StatusOr<std::optional<LogPlace>> ReadSyncedPlace(Env* env,
                                                  const std::string& directory);

// Writes that file. On a full disk, or without a free descriptor, the file lags
// and the calls succeed. Used by the log's thread.
class SyncedFile {
 public:
  SyncedFile(Env* env, const std::string& directory, bool map_anywhere);

  // Opens or creates the file, which has `found`, for a log that ends at
  // `place`.
  Status Open(const LogPlace& place, const std::optional<LogPlace>& found);
  // Records `place` in the page cache, usually without a system call.
  // REQUIRES: the log is durable up to `place`, which never moves back
  Status Set(const LogPlace& place);
  // Makes the last place durable.
  Status Sync();

 private:
  Status OpenFile();
  Status Write(const LogPlace& place);

  Env* const env_;
  const std::string path_;
  const bool map_anywhere_;
  std::unique_ptr<File> file_;
  std::unique_ptr<AppendWindow> window_;
  char* mapped_ = nullptr;  // the file's slots, in window_
  std::optional<LogPlace> place_;
  uint64_t writes_ = 0;
  bool is_dirty_ = false;
  bool is_new_ = false;  // its name is not durable yet
};

}  // namespace strata::wal
