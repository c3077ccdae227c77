#include "rpc/monitor/plain_http.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string_view>

#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/header.h"
#include "rpc/http/gzip.h"
#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

using Json = nlohmann::ordered_json;

// These requests have no body worth reading.
constexpr uint64_t kMaxBodyBytes = 64 << 10;
// As etcd's: two election timeouts and five seconds.
constexpr Duration kReadTimeout = std::chrono::seconds(7);
// How long a liveness check waits for its read. It is half of the time that
// Kubernetes gives a probe by default.
constexpr Duration kPromptRead = std::chrono::milliseconds(500);
// Bounds the queue of the reader's loop, because probes keep arriving while
// that loop waits for a hanging disk.
constexpr int kMaxWaitingForReader = 4096;

bool TakesGzip(const HttpRequest& request) {
  const std::string* const accepted = request.Find("Accept-Encoding");
  return accepted != nullptr && accepted->contains("gzip");
}

// Returns /health's reason for the first alarm that is not excluded, if any.
std::optional<std::string> AlarmReason(
    const std::vector<node::AlarmRecord>& alarms,
    const std::set<std::string>& excluded) {
  for (const node::AlarmRecord& alarm : alarms) {
    const auto type = static_cast<etcdserverpb::AlarmType>(alarm.type);
    const std::string name = etcdserverpb::AlarmType_Name(type);
    if (excluded.contains(name)) continue;
    return "ALARM " + (name.empty() ? "UNKNOWN" : name);
  }
  return std::nullopt;
}

// Returns the non-empty values of the repeatable query parameter `name`.
std::set<std::string> NonEmpty(const HttpRequest& request,
                               std::string_view name) {
  std::set<std::string> values;
  for (std::string& value : QueryValues(request.query, name)) {
    if (!value.empty()) values.insert(std::move(value));
  }
  return values;
}

// Passes only the status of the first Call to `done`.
class Once {
 public:
  explicit Once(std::function<void(const Status&)> done)
      : done_(std::move(done)) {}

  bool Call(const Status& status) {
    if (called_.exchange(true)) return false;
    done_(status);
    return true;
  }

 private:
  std::atomic<bool> called_ = false;
  const std::function<void(const Status&)> done_;
};

}  // namespace

// The lines of one set of checks.
struct PlainHttp::Report {
  bool ok = true;
  std::string lines;
};

PlainHttp::PlainHttp(PlainHttpOptions options) : options_(std::move(options)) {}

std::vector<HttpRoute> PlainHttp::MetricsRoutes() {
  std::vector<HttpRoute> routes = {GetRoute(
      "/health", [this](const HttpRequest& request, const HttpReply& reply) {
        ServeHealth(request, reply);
      })};
  if (options_.metrics != nullptr) {
    routes.push_back(WholeBodyRoute(
        "/metrics", kMaxBodyBytes,
        [this](const HttpRequest& request, const std::string&,
               const HttpReply& reply) { ServeMetrics(request, reply); }));
  }
  const auto read = [this](bool serializable) {
    return [this, serializable](auto done) {
      ReadInTime(serializable, std::move(done));
    };
  };
  const Check no_corruption = [this](const auto& done) {
    for (const node::AlarmRecord& alarm : options_.node->alarms()) {
      if (alarm.type == etcdserverpb::CORRUPT) {
        return done(DataLossError("alarm activated: CORRUPT"));
      }
    }
    done(Status::Ok());
  };
  const Check no_learner = [this](const auto& done) {
    const snapshot::Membership membership = options_.node->membership();
    const auto self = membership.members.find(options_.node->member_id());
    const bool learns =
        self != membership.members.end() && self->second.is_learner;
    done(learns ? FailedPreconditionError("not supported for learner")
                : Status::Ok());
  };
  const Check alive = [this](auto done) { ReadIfPrompt(std::move(done)); };
  AddChecks("livez", {{"serializable_read", alive}}, &routes);
  std::vector<NamedCheck> ready = {{"data_corruption", no_corruption},
                                   {"serializable_read", read(true)},
                                   {"linearizable_read", read(false)}};
  if (options_.node->level().ExplainsHealth()) {
    ready.push_back({"non_learner", no_learner});
  }
  if (options_.progress != nullptr) {
    ready.push_back(
        {"progress", [this](const auto& done) { done(CheckProgress()); }});
  }
  if (options_.standby != nullptr) {
    ready.push_back(
        {"standby", [this](const auto& done) { done(options_.standby()); }});
  }
  AddChecks("readyz", ready, &routes);
  return routes;
}

std::vector<HttpRoute> PlainHttp::Routes() {
  std::vector<HttpRoute> routes = MetricsRoutes();
  routes.push_back(
      GetRoute("/version", [this](const HttpRequest&, const HttpReply& reply) {
        reply(JsonResponse(VersionText()));
      }));
  routes.push_back(GetRoute(
      "/debug/vars", [this](const HttpRequest&, const HttpReply& reply) {
        reply(ContentResponse("application/json; charset=utf-8", DebugVars()));
      }));
  return routes;
}

HealthCounts PlainHttp::counts() const {
  const MutexLock lock(&mutex_);
  return counts_;
}

void PlainHttp::ServeHealth(const HttpRequest& request,
                            const HttpReply& reply) {
  const std::vector<std::string> flag =
      QueryValues(request.query, "serializable");
  const bool serializable = !flag.empty() && flag.front() == "true";
  if (const auto reason =
          AlarmReason(options_.node->alarms(), NonEmpty(request, "exclude"))) {
    return AnswerHealth(*reason, reply);
  }
  // A probe that tolerates an exceeded quota tolerates a full disk too: a
  // restart frees neither.
  if (const Status space = options_.node->CheckDiskSpace();
      !space.ok() && !NonEmpty(request, "exclude").contains("NOSPACE")) {
    return AnswerHealth("NOSPACE: " + space.message(), reply);
  }
  const auto answer = [this, reply](const Status& status) {
    AnswerHealth(status.ok() ? "" : "RANGE ERROR:" + status.message(), reply);
  };
  // kubeadm uses /health?serializable=true as a liveness probe, so a slow read
  // must not fail it.
  if (serializable) return ReadIfPrompt(answer);
  if (const Status progress = CheckProgress(); !progress.ok()) {
    return AnswerHealth(progress.message(), reply);
  }
  const node::ReplicatorStatus log = options_.node->replication();
  if (log.leader == MemberId(0)) {
    return AnswerHealth(
        log.trouble.ok() ? "RAFT NO LEADER" : log.trouble.message(), reply);
  }
  ReadInTime(/*serializable=*/false, answer);
}

void PlainHttp::ServeMetrics(const HttpRequest& request,
                             const HttpReply& reply) {
  const bool taken = RunOnReader([this, gzip = TakesGzip(request), reply] {
    HttpResponse page = ContentResponse(
        "text/plain; version=0.0.4; charset=utf-8", options_.metrics());
    if (gzip) {
      page.headers.emplace_back("Content-Encoding", "gzip");
      page.body = GzipCompress(page.body);
    }
    reply(std::move(page));
  });
  if (!taken) reply(TextError(503, "too many scrapes and probes are waiting"));
}

bool PlainHttp::RunOnReader(std::function<void()> work) {
  if (options_.reader == nullptr) {
    work();
    return true;
  }
  const MutexLock lock(&mutex_);
  if (!reading_ || waiting_for_reader_ >= kMaxWaitingForReader) return false;
  ++waiting_for_reader_;
  options_.reader->Post([this, work = std::move(work)] {
    work();
    const MutexLock done(&mutex_);
    --waiting_for_reader_;
  });
  return true;
}

void PlainHttp::StopReading() {
  const MutexLock lock(&mutex_);
  reading_ = false;
}

Status PlainHttp::CheckProgress() const {
  return options_.progress == nullptr ? Status::Ok() : options_.progress();
}

// An empty `reason` means healthy.
void PlainHttp::AnswerHealth(const std::string& reason,
                             const HttpReply& reply) {
  {
    const MutexLock lock(&mutex_);
    ++(reason.empty() ? counts_.succeeded : counts_.failed);
  }
  Json body = {{"health", reason.empty() ? "true" : "false"}};
  if (options_.node->level().ExplainsHealth()) body["reason"] = ToUtf8(reason);
  if (reason.empty()) {
    return reply(
        {.status = 200, .headers = {PlainText()}, .body = DumpJson(body)});
  }
  options_.logger->Warn("/health error",
                        {{"output", DumpJson(body)}, {"status-code", 503}});
  reply(TextError(503, DumpJson(body)));
}

void PlainHttp::AddChecks(const std::string& type,
                          const std::vector<NamedCheck>& checks,
                          std::vector<HttpRoute>* routes) {
  routes->push_back(CheckRoute("/" + type, type, checks));
  for (const NamedCheck& check : checks) {
    routes->push_back(CheckRoute("/" + type + "/" + check.name, type, {check}));
  }
}

HttpRoute PlainHttp::CheckRoute(const std::string& path,
                                const std::string& type,
                                std::vector<NamedCheck> checks) {
  const bool all = path == "/" + type;
  return GetRoute(path, [this, path, type, all, checks = std::move(checks)](
                            const HttpRequest& request,
                            const HttpReply& reply) {
    std::vector<NamedCheck> chosen = checks;
    if (all) {
      const std::set<std::string> excluded = NonEmpty(request, "exclude");
      std::erase_if(chosen, [&](const NamedCheck& check) {
        return excluded.contains(check.name);
      });
    }
    const bool verbose = !QueryValues(request.query, "verbose").empty();
    RunChecks(
        type, std::move(chosen),
        [this, path, verbose, reply](const Report& report) {
          if (report.ok) {
            return reply({.status = 200,
                          .headers = {PlainText(), NoSniff()},
                          .body = (verbose ? report.lines : "") + "ok\n"});
          }
          options_.logger->Error(
              "Health check error",
              {{"path", path}, {"reason", report.lines}, {"status-code", 503}});
          reply(TextError(503, report.lines));
        });
  });
}

// Runs the checks one after another.
void PlainHttp::RunChecks(const std::string& type,
                          std::vector<NamedCheck> checks,
                          std::function<void(const Report&)> done) {
  struct Run {
    std::vector<NamedCheck> left;
    Report report;
    std::function<void(const Report&)> done;
  };
  const auto run = std::make_shared<Run>();
  run->left = std::move(checks);
  run->done = std::move(done);
  std::ranges::reverse(run->left);
  // Only a running check's callback keeps `next` alive, so there is no cycle.
  const auto next = std::make_shared<std::function<void()>>();
  *next = [this, type, run, weak = std::weak_ptr(next)] {
    if (run->left.empty()) return run->done(run->report);
    const NamedCheck check = std::move(run->left.back());
    run->left.pop_back();
    check.run([this, type, run, name = check.name,
               go_on = weak.lock()](const Status& status) {
      Count(type, name, status.ok());
      run->report.ok = run->report.ok && status.ok();
      run->report.lines +=
          status.ok() ? Format("[+]{} ok\n", name)
                      : Format("[-]{} failed: {}\n", name, status.message());
      (*go_on)();
    });
  };
  (*next)();
}

// Any key will do, so this reads the empty key, which never exists.
void PlainHttp::Read(bool serializable,
                     const std::function<void(const Status&)>& done) {
  const auto read = [this, done](const Status& status) {
    if (!status.ok()) return done(status);
    // If the reader's loop refuses the task, `done` is not called, and the
    // timeout in ReadWithin ends the check.
    RunOnReader([node = options_.node, done] {
      done(node->store()->Range({.limit = 1, .keys_only = true}).status());
    });
  };
  if (serializable) return read(Status::Ok());
  const Status trouble = options_.node->replication().trouble;
  trouble.ok() ? options_.node->ReadIndex(read) : done(trouble);
}

void PlainHttp::ReadWithin(Duration timeout, const Status& late,
                           bool serializable,
                           std::function<void(const Status&)> done) {
  const auto once = std::make_shared<Once>(std::move(done));
  const Loop::TimerId timer =
      options_.loop->After(timeout, [once, late] { once->Call(late); });
  Read(serializable, [once, timer, loop = options_.loop](const Status& status) {
    if (once->Call(status)) loop->Cancel(timer);
  });
}

// If the member is already known to be stuck, the timeout is short, so that the
// probe gets the response that says so before it gives up.
void PlainHttp::ReadInTime(bool serializable,
                           std::function<void(const Status&)> done) {
  ReadWithin(CheckProgress().ok() ? kReadTimeout : kPromptRead / 2,
             UnavailableError("etcdserver: request timed out")
                 .WithReason(Reason::kTimedOut),
             serializable, std::move(done));
}

void PlainHttp::ReadIfPrompt(std::function<void(const Status&)> done) {
  ReadWithin(kPromptRead, Status::Ok(), /*serializable=*/true, std::move(done));
}

std::string PlainHttp::VersionText() const {
  const Level level = options_.node->level();
  const std::string cluster = options_.node->membership().cluster_version;
  Json text = {{"etcdserver", level.ServerVersion()},
               {"etcdcluster", cluster.empty() ? "not_decided" : cluster}};
  if (level.StoresStorageVersion()) {
    text["storage"] = cluster.empty() ? "unknown" : cluster;
  }
  return DumpJson(text);
}

std::string PlainHttp::DebugVars() const {
  const node::ReplicatorStatus raft = options_.node->replication();
  const std::string self = HexId(options_.node->member_id().value());
  const bool leads = raft.leader == options_.node->member_id();
  const Json status = {{"id", self},
                       {"term", raft.term.value()},
                       {"commit", raft.committed.value()},
                       {"lead", HexId(raft.leader.value())},
                       {"raftState", leads ? "StateLeader" : "StateFollower"},
                       {"applied", options_.node->store()->applied().value()}};
  std::vector<std::string> command = options_.command_line;
  command.insert(command.begin(), "stratad");
  const Json vars = {{"cmdline", command},
                     {"file_descriptor_limit", options_.file_descriptor_limit},
                     {"raft.status", status}};
  return DumpJson(vars, {.indent = 0}) + "\n";
}

void PlainHttp::Count(const std::string& type, const std::string& name,
                      bool ok) {
  const MutexLock lock(&mutex_);
  HealthCounts::Check& check = counts_.checks[{type, name}];
  check.ok = ok;
  ++(ok ? check.succeeded : check.failed);
}

}  // namespace strata::rpc
