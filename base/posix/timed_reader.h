#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "strata/types.h"

namespace strata {

// Reads a fixed set of files outside the store, such as certificates, for a
// thread that serves requests. Their file system may hang, and a read cannot be
// canceled, so each runs on a thread of its own, which the caller can leave
// behind. Thread-safe.
class TimedReader {
 public:
  using Contents = std::vector<std::string>;  // in the order of the paths
  // Reads one file. The function must own everything that it uses, because a
  // read that hangs may outlive this object.
  using ReadOne =
      std::function<StatusOr<std::string>(Env*, const std::string& path)>;

  // An empty path gives an empty content. `env` outlives this object.
  TimedReader(Env* env, std::vector<std::string> paths, ReadOne read_one);

  // Reads the files on the caller's thread, without a time limit.
  StatusOr<Contents> ReadAndWait() const;

  // Reads the files on another thread, and waits for the result. It gives up
  // when any read in progress, even an earlier call's, has lasted `timeout`, so
  // a stall costs one wait and a bounded number of threads. If an earlier read
  // has finished after its caller gave up, this then returns that read's
  // contents, once, so that a slow file system still delivers new files.
  // Otherwise it returns DeadlineExceeded with the path.
  //
  // If `env` is not the real disk, or if no thread can be started, this behaves
  // like ReadAndWait.
  StatusOr<Contents> Read(Duration timeout);

  // Whether a read that is in progress has lasted `timeout`.
  bool IsStalled(Duration timeout) const;

 private:
  struct State;

  Env* const env_;
  const std::shared_ptr<State> state_;
};

}  // namespace strata
