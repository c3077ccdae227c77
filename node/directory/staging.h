#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/status.h"
#include "node/directory/scratch_dir.h"

namespace strata::node {

// The way in which restored data gets into a data directory: it is built in a
// locked scratch directory on the same file system, and one rename commits it.
// A crash before that rename leaves no data, and the next Begin removes the
// scratch directory. After it, FinishInstall completes the rest.
//
//   the target has        the commit renames      FinishInstall moves
//   no folder `member`    that folder             a separate log
//   that folder           to member/restored      its entries, and that log
//
// Used by one thread. The destructor removes all that was not installed.
class Staging {
 public:
  // `wal_dir` is empty if the log belongs in `data_dir`/member.
  // FailedPrecondition if another restore is using either directory.
  // REQUIRES: neither has a log or a database
  static StatusOr<std::unique_ptr<Staging>> Begin(Env* env,
                                                  const std::string& data_dir,
                                                  const std::string& wal_dir);

  // Where to build the data directory, and a separate log. Neither exists yet.
  const std::string& data_dir() const { return staged_data_; }
  const std::string& wal_dir() const { return staged_wal_; }
  // For temporary files, which can be renamed into data_dir().
  const ScratchDir& scratch() const { return *scratch_; }

  // Durable. REQUIRES: the staged files are durable
  Status Install();

 private:
  Staging(Env* env, std::string data_dir, std::string wal_dir)
      : env_(env), data_(std::move(data_dir)), wal_(std::move(wal_dir)) {}

  Status CommitLog();

  Env* const env_;
  const std::string data_;
  const std::string wal_;
  std::unique_ptr<ScratchDir> scratch_;
  std::unique_ptr<ScratchDir> wal_scratch_;  // null: the log is in scratch_
  std::string staged_data_;
  std::string staged_wal_;
};

// Completes an installation that was committed before a crash, if there is one.
Status FinishInstall(Env* env, const std::string& data_dir,
                     const std::string& wal_dir);

// Durably moves the entries of the directory `from` into `to`, or renames it if
// `to` is missing. After a crash, call it again if `from` still exists.
Status MoveEntries(Env* env, const std::string& from, const std::string& to);

}  // namespace strata::node
