#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"

namespace strata {

// An open file of a FakeEnv, whose mutex guards what it touches.
class FakeFile : public File {
 public:
  // REQUIRES: the env's mutex is held
  FakeFile(FakeEnv* env, std::shared_ptr<FakeNode> node, std::string path,
           bool writable);
  ~FakeFile() override;

  Status ReadAt(uint64_t offset, size_t size, char* out) const override;
  Status WriteAt(uint64_t offset, std::string_view data) override;
  Status Resize(uint64_t size) override;
  Status Allocate(uint64_t size) override;
  Status Sync() override;
  StatusOr<uint64_t> Size() const override;
  StatusOr<std::unique_ptr<Mapping>> Map(size_t size,
                                         const MapOptions& options) override;
  Status Lock() override { return TakeLock(/*excludes_marks=*/writable_); }
  Status LockAllowingReaders() override {
    return TakeLock(/*excludes_marks=*/false);
  }
  // Unlike a real one, a mark ends with the File even if a mapping remains.
  Status AddReadMark(uint64_t mark) override;
  StatusOr<std::vector<uint64_t>> ReadMarks() const override;
  StatusOr<bool> HasWriter() const override;
  const std::string& path() const override { return path_; }

 private:
  using Guard = std::unique_lock<std::mutex>;

  Status TakeLock(bool excludes_marks);
  std::string What(const char* operation) const;
  std::string What(const char* operation, uint64_t offset) const;
  // Checks that the power is on and that the file was opened in this boot. The
  // env's mutex must be held.
  Status CheckUsable() const;
  // The errno of write(2) if the file is read-only or cannot reach `end`, or 0.
  int WriteError(uint64_t end) const;
  FakeContent& content() const { return *node_->content; }

  FakeEnv* const env_;
  const std::shared_ptr<FakeNode> node_;
  const std::string path_;
  const bool writable_;
  const uint64_t boot_;
  // Failed syncs that this file knows of. As on Linux, a failure is reported
  // once to every open file.
  uint64_t failed_syncs_seen_ = 0;
};

}  // namespace strata
