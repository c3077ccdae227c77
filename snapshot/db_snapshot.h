#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/status.h"

namespace strata::snapshot {

// A backup in the format of etcd's `snapshot save`: the bytes of a bbolt file,
// followed by their SHA-256.

inline constexpr uint64_t kSha256Bytes = 32;

using ByteSink = std::function<Status(std::string_view piece)>;
// Writes a database to the sink in chunks, in file order; typically
// Backend::WriteSnapshot bound to a view.
using DatabaseWriter = std::function<Status(const ByteSink& sink)>;

// SHA-256 of a stream. Used by one thread.
class Sha256 {
 public:
  Sha256();
  ~Sha256();
  Sha256(const Sha256&) = delete;
  Sha256& operator=(const Sha256&) = delete;

  void Update(std::string_view piece);
  // Returns the 32-byte digest. REQUIRES: called once, last.
  std::string Finish();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Streams the output of `database` to `sink`, followed by its digest. Stops at
// the first error from either.
Status StreamDbSnapshot(const DatabaseWriter& database, const ByteSink& sink);

// Writes the next piece of a large file, and sends the file to the disk as it
// grows. One large sync at the end would stall a log on the same disk.
Status WriteThrough(File* file, uint64_t offset, std::string_view piece);

// Like StreamDbSnapshot, but writes a file, atomically and durably.
Status WriteDbSnapshotFile(Env* env, const std::string& path,
                           const DatabaseWriter& database);

// Verifies the file's checksum and returns the size of the database in it.
// DataLoss if the checksum is wrong or missing.
StatusOr<uint64_t> VerifyDbSnapshotFile(Env* env, const std::string& path);

}  // namespace strata::snapshot
