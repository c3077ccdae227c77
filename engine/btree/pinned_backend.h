#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "engine/backend.h"
#include "engine/btree/page/meta.h"

namespace strata::engine::btree {

class RowDecompressor;  // engine/btree/zstd/codec.h
class State;            // engine/btree/state.h

// A read-only Backend whose views all show one state of a file, while another
// process may continue to write to it. While it lives, no Strata writer reuses
// or truncates a page of that state (format.md, "Readers in other processes").
// Thread-safe.
class PinnedBackend final : public Backend {
 public:
  // Reads only the metas and the root, unless the file has pages without
  // checksums: then it reads every page once. Aborted if the writer committed
  // concurrently, and perhaps DataLoss if it was writing a meta; try again
  // then. FailedPrecondition if the writer's lock does not allow readers.
  static StatusOr<std::unique_ptr<PinnedBackend>> Open(Env* env,
                                                       const std::string& path);
  ~PinnedBackend() override;

  const File& file() const { return *file_; }
  // Whether the newest meta of `file` is that of this backend's state.
  StatusOr<bool> IsNewestStateOf(const File& file) const;
  // FailedPrecondition if a program that ignores read marks, such as etcd, has
  // committed to the file since Open. Makes no system call.
  Status CheckNoForeignCommit() const;
  // Streams the state, with `batches` applied, as a file that etcd can read.
  Status WriteImageWith(std::span<const Batch> batches, const Sink& sink) const;

  StatusOr<std::shared_ptr<const View>> NewView() override {
    return PlainRows();
  }
  BackendSizes Sizes() const override;
  // These return FailedPrecondition.
  Status Write(const Batch& /*batch*/) override { return ReadOnly(); }
  Status WriteParts(const Parts& /*next*/) override { return ReadOnly(); }
  Status Sync() override { return ReadOnly(); }
  Status Check(
      const std::function<void(const std::string&)>& /*report*/) override {
    return ReadOnly();
  }
  Status WriteSnapshot(const View& /*view*/, const Sink& /*sink*/) override {
    return ReadOnly();
  }

 private:
  explicit PinnedBackend(std::unique_ptr<File> file);

  Status Load(const FoundMeta& found);
  Status ReadOnly() const;
  std::shared_ptr<const View> PlainRows() const;

  const std::unique_ptr<File> file_;
  std::unique_ptr<State> state_;
  // Shared with the views. Null unless the file is compressed.
  std::shared_ptr<const RowDecompressor> decompressor_;
  // The meta pages that had the checksum mark at Open. Strata keeps it in all
  // later metas, and bbolt erases it.
  std::vector<const char*> marked_metas_;
};

}  // namespace strata::engine::btree
