#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"

namespace strata::whole {

using ServerFlags = std::vector<std::string>;

// One data directory and client port, and the stratad processes that use them
// one after another. Used by one thread at a time.
//
// The kernel kills a process when the thread that started it ends. So no server
// outlives a run that fails, and that thread must last as long as the run.
class Stratad {
 public:
  // The data directory and the log are in `folder`, and named after the server.
  Stratad(std::string program, const std::string& folder, std::string name,
          int port);
  ~Stratad();
  Stratad(const Stratad&) = delete;
  Stratad& operator=(const Stratad&) = delete;

  const std::string& name() const { return name_; }
  const std::string& directory() const { return directory_; }
  std::string url() const;

  // Returns once the server is ready. REQUIRES: it is not running
  Status Start(const ServerFlags& flags);
  // `signal` is SIGKILL or SIGTERM. Returns once the process has exited, and an
  // error if it had crashed before, or has failed to stop cleanly.
  Status Stop(int signal);
  // REQUIRES: it is not running
  void RemoveDirectory() const;

  // These fail if the server exits, or after a minute.
  Status AwaitReady();
  Status AwaitMetric(const std::string& name, double at_least);
  // REQUIRES: the metric has no label
  std::optional<double> Metric(const std::string& name) const;

 private:
  Status Await(const std::string& what, const std::function<bool()>& condition);
  // Returns the response with its headers; empty if there is none.
  std::string HttpGet(const std::string& path) const;
  Status Failure(const std::string& what) const;

  const std::string program_;
  const std::string name_;
  const std::string directory_;
  const std::string log_;
  const int port_;
  pid_t process_ = 0;  // 0: it is not running
};

}  // namespace strata::whole
