#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/status.h"
#include "wal/log_space.h"

namespace strata::wal {

// Whether the log in `directory` has the file of ProgramSpace.
bool HasDroppedFile(Env* env, const std::string& directory);
// Returns the first position that ProgramSpace::RecordDrop has recorded for the
// log in `directory`, or 0.
StatusOr<uint64_t> ReadDroppedFile(Env* env, const std::string& directory);

// Lets a program's log free a disk that it has filled. It keeps a small file,
// `0.dropped`, that takes a drop for which the segments have no space, and
// whose own space is enough to begin a segment. Used by the log's thread.
class ProgramSpace final : public LogSpace {
 public:
  ProgramSpace(Env* env, std::string directory, uint64_t segment_bytes)
      : env_(env),
        directory_(std::move(directory)),
        segment_bytes_(segment_bytes) {}

  // Holds the file's space if the disk has it, and notices when the disk is no
  // longer full. Does nothing in the usual state.
  void Refresh();
  // Durably records that the positions before `first` are dropped, in place.
  Status RecordDrop(uint64_t first);
  // Gives up the file's spare space until the next Refresh.
  void FreeReserve();

  bool low() const override { return low_; }
  uint64_t data_bytes() const override { return 0; }
  bool MayPreallocate(uint64_t /*bytes*/) override { return !low_; }
  bool FreeForLog(uint64_t bytes) override;
  void SetSpareRemover(std::function<void()> remove) override {
    remove_spare_ = std::move(remove);
  }
  void SetLogState(const State& /*state*/) override {}

 private:
  Status OpenFile();

  Env* const env_;
  const std::string directory_;
  const uint64_t segment_bytes_;
  std::function<void()> remove_spare_;
  std::unique_ptr<File> file_;
  bool has_reserve_ = false;
  bool low_ = false;
};

}  // namespace strata::wal
