#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/node.h"
#include "rpc/http/handler.h"

namespace strata::rpc {

struct PlainHttpOptions {
  node::Node* node = nullptr;
  Loop* loop = nullptr;  // times the checks
  // Runs the checks' reads and the scrapes, which may wait for the disk, so
  // that the HTTP threads never do. Null: they run on the caller's thread.
  Loop* reader = nullptr;
  Logger* logger = Logger::Null();
  // The text of /metrics, in Prometheus' format; null: there is no such path.
  std::function<std::string()> metrics = nullptr;
  // For /debug/vars; without the program's name.
  std::vector<std::string> command_line = {};
  uint64_t file_descriptor_limit = 0;
  // Optional extra checks, which must not block. /readyz runs both, and /health
  // runs only `progress`.
  std::function<Status()> progress = nullptr;  // fails if the member is stuck
  std::function<Status()> standby = nullptr;
};

// The outcomes of the health checks that clients requested.
struct HealthCounts {
  struct Check {
    bool ok = false;  // the latest outcome
    uint64_t succeeded = 0;
    uint64_t failed = 0;
  };

  uint64_t succeeded = 0;  // of /health
  uint64_t failed = 0;
  std::map<std::pair<std::string, std::string>, Check> checks;  // type, name
};

// The plain HTTP paths, as in etcd: /health, /livez and /readyz with their
// checks, /version, /metrics, /debug/vars. Thread-safe; outlives its routes.
class PlainHttp {
 public:
  explicit PlainHttp(PlainHttpOptions options);

  std::vector<HttpRoute> Routes();
  // The routes of --listen-metrics-urls: /metrics and the health checks.
  std::vector<HttpRoute> MetricsRoutes();

  HealthCounts counts() const;
  // After this call nothing is posted to PlainHttpOptions::reader, so that loop
  // may be destroyed.
  void StopReading();

 private:
  // Runs a check and calls back once, on any thread.
  using Check = std::function<void(std::function<void(const Status&)>)>;
  struct NamedCheck {
    std::string name;
    Check run;
  };
  struct Report;

  void ServeHealth(const HttpRequest& request, const HttpReply& reply);
  void AnswerHealth(const std::string& reason, const HttpReply& reply);
  void AddChecks(const std::string& type, const std::vector<NamedCheck>& checks,
                 std::vector<HttpRoute>* routes);
  HttpRoute CheckRoute(const std::string& path, const std::string& type,
                       std::vector<NamedCheck> checks);
  void RunChecks(const std::string& type, std::vector<NamedCheck> checks,
                 std::function<void(const Report&)> done);
  void ServeMetrics(const HttpRequest& request, const HttpReply& reply);
  // Runs `work` on PlainHttpOptions::reader. Returns false, and drops `work`,
  // if too many tasks wait there or StopReading was called.
  bool RunOnReader(std::function<void()> work);
  Status CheckProgress() const;
  void Read(bool serializable, const std::function<void(const Status&)>& done);
  // As Read, but calls `done` with `late` once `timeout` has passed.
  void ReadWithin(Duration timeout, const Status& late, bool serializable,
                  std::function<void(const Status&)> done);
  // The read of a readiness check, which fails if it takes too long.
  void ReadInTime(bool serializable, std::function<void(const Status&)> done);
  // The read of a liveness check, which passes if it has to wait: a restart
  // does not make a disk faster.
  void ReadIfPrompt(std::function<void(const Status&)> done);
  std::string VersionText() const;
  std::string DebugVars() const;
  void Count(const std::string& type, const std::string& name, bool ok);

  const PlainHttpOptions options_;
  mutable Mutex mutex_;
  HealthCounts counts_ GUARDED_BY(mutex_);
  int waiting_for_reader_ GUARDED_BY(mutex_) = 0;
  bool reading_ GUARDED_BY(mutex_) = true;
};

}  // namespace strata::rpc
