#pragma once

#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "bench/cluster/caller.h"
#include "bench/measure/monitor.h"

// A cluster's write pattern without its values. docs/cluster-benchmarks.md
// defines the file.
namespace strata::bench {

struct RecordedWrite {
  enum class Kind { kCreate, kUpdate, kDelete };

  uint64_t microseconds = 0;  // since the recording began
  uint64_t transaction = 0;   // the same for writes with the same revision
  Kind kind = Kind::kCreate;
  uint64_t value_bytes = 0;
  uint64_t lease = 0;  // a hash of its ID; 0: none
  std::string key = {};
};

// Streams the writes of a file. Used by one thread at a time.
class RecordingReader {
 public:
  struct Position {
    uint64_t offset = 0;
    uint64_t lines = 0;  // before it
  };

  // Fails unless it is a regular file, which can be read several times.
  static StatusOr<RecordingReader> Open(const std::string& path);
  // Nothing at the end. An unfinished last line, which a killed recorder
  // leaves, counts as the end. Other damage is an error with the line number.
  StatusOr<std::optional<RecordedWrite>> Next();
  // Of the line that Next will read.
  Position position() const { return position_; }
  // Skips ahead to a position that another reader of the file had.
  void SkipTo(Position position);
  // DataLoss, with the file and the line that Next has read.
  Status LineError(const std::string& why) const;

 private:
  // Without its LF or CRLF. Nothing if it is unfinished or too long.
  std::optional<std::string_view> ReadLine();

  std::string path_;
  std::ifstream in_;
  std::string buffer_;
  Position position_;
  uint64_t microseconds_ = 0;
};

// Keeps the first `depth` directories of a key, and replaces each later part,
// and always the last, by a keyed hash of the same length, but at least 12.
std::string HashKeyName(std::string_view key, uint32_t depth,
                        std::string_view secret);

struct RecordOptions {
  CallerOptions caller = {};
  std::string prefix = {};  // to watch; empty: all keys
  uint32_t depth = 2;
  Duration duration = {};  // 0: until an interrupt
  std::string path = {};
};

// Watches the cluster and writes a new file; it changes nothing in the cluster.
// An interrupt is a regular end. Returns the number of writes. After an error
// the file is valid up to that point.
StatusOr<uint64_t> Record(const RecordOptions& options, Monitor* monitor);

}  // namespace strata::bench
