#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/env.h"
#include "engine/backend.h"

namespace strata::node::repair {

// The draft is the new database file while the repair is writing it. Changes
// collect in a batch, which is committed when it is full. Nothing is synced,
// because the finished file is synced when it is installed. Used by one thread.
class Draft {
 public:
  // Returns false to end the scan.
  using Visit = std::function<StatusOr<bool>(std::string_view key,
                                             std::string_view value)>;

  Draft(Env* env, std::string path, Compression compression)
      : env_(env), path_(std::move(path)), compression_(compression) {}

  // Opens the file, and creates it if it is missing. Call this first, and again
  // after Release.
  Status Open();
  // Commits, and gives the open database to the caller.
  StatusOr<std::unique_ptr<engine::Backend>> Release();

  Status Put(engine::Table table, std::string_view key, std::string_view value);
  Status Erase(engine::Table table, std::string_view key);
  // The pending batch. Changes that are added here do not trigger a commit, so
  // use it only for a bounded number of them.
  engine::Batch* batch() { return &batch_; }
  // Writes the changes so far, and returns a view that has them.
  StatusOr<std::shared_ptr<const engine::View>> Commit();

  // Commits the changes so far, and then `batch`.
  Status Write(const engine::Batch& batch);

  // Whether the key table had this row at the last commit.
  StatusOr<bool> HasRow(std::string_view key);
  // Commits, and visits the rows from `from` on. `visit` may make changes.
  Status Scan(engine::Table table, std::string_view from, const Visit& visit);

 private:
  Status CommitIfFull(size_t added_bytes);

  Env* const env_;
  const std::string path_;
  const Compression compression_;
  std::unique_ptr<engine::Backend> backend_;
  engine::Batch batch_;
  size_t batch_bytes_ = 0;
};

}  // namespace strata::node::repair
