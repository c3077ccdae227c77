#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <istream>
#include <ostream>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"

// The snapshot of a program's state machine: a stream of any length, compressed
// and checksummed in blocks. All numbers are little-endian.
//
//   header   "STRATAS1", and the index of the last applied entry in 8 bytes
//   block    the stored size, the original size and a checksum in 4 bytes each,
//            and then one zstd frame of at most 256 KiB of the state
//   end      a block whose sizes are 0
//
// A checksum is the CRC-32C of the header and of all sizes and frames so far,
// so a missing or misplaced block is found too.
namespace strata::snapshot {

using ByteSink = std::function<Status(std::string_view bytes)>;

// Calls `save`, encodes the state that it writes as a snapshot file, and passes
// the file's bytes to `sink`. If `sink` returns an error, the stream of `save`
// fails, and WriteState returns that error.
Status WriteState(LogIndex index,
                  const std::function<Status(std::ostream&)>& save,
                  const ByteSink& sink);

// Passes the bytes of a snapshot file to `sink`, each piece after it has been
// verified. Returns DataLoss, with the file and the offset, if the file is
// damaged or is the snapshot of another log index.
Status CopyState(const File& file, LogIndex index, const ByteSink& sink);

// Verifies the whole file, and then calls `restore` with the state.
Status ReadState(const File& file, LogIndex index,
                 const std::function<Status(std::istream&)>& restore);

// Verifies a file that arrives in pieces. Used by one thread.
class StateChecker {
 public:
  // `name` identifies the file in error messages.
  explicit StateChecker(std::string name) : name_(std::move(name)) {}

  // Takes the next bytes, in pieces of any size.
  Status Add(std::string_view bytes);
  // Returns DataLoss unless the bytes so far were a complete file, including
  // its end block.
  Status Finish() const;

  // Returns how many more bytes complete the current part of the file: the
  // header, a block's sizes and checksum, or its zstd frame. Returns 0 after
  // the end.
  size_t wanted() const { return part_bytes_ - part_.size(); }
  uint64_t offset() const { return offset_ + part_.size(); }
  LogIndex index() const { return index_; }
  // If the next part of the file is a zstd frame, returns its decompressed
  // size. Otherwise returns 0.
  uint32_t state_bytes() const { return state_bytes_; }
  Status Damage(std::string_view what) const;

 private:
  Status CheckPart();

  const std::string name_;
  std::string part_;
  size_t part_bytes_ = 16;
  uint64_t offset_ = 0;  // of part_
  LogIndex index_;
  uint32_t crc_ = 0;
  uint32_t stored_crc_ = 0;
  uint32_t state_bytes_ = 0;
};

}  // namespace strata::snapshot
