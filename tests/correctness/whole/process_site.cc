#include "tests/correctness/whole/process_site.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <utility>

#include "base/env.h"
#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

ServerFlags DrawArchiveFlags(Run* run) {
  return {Text("--archive-interval=", run->AnyOf({"10ms", "100ms", "1s"})),
          Text("--archive-base-interval=", run->AnyOf({"3s", "24h"})),
          Text("--archive-retention=", run->AnyOf({"6s", "168h"}))};
}

}  // namespace

ProcessSite::ProcessSite(Run* run, const Machine& machine,
                         std::vector<Topic> features)
    : run_(*run),
      random_(run->random()),
      folder_(Text(machine.scratch, "/seed-", run->seed())),
      features_(std::move(features)),
      steps_per_fault_(run->AnyOf({15, 30, 60})),
      archive_flags_(DrawArchiveFlags(run)) {
  if (run_.Has(Topic::kLimit)) limits_.operations = random_.Between(8, 12);
  std::filesystem::create_directories(folder_ + "/archive");
}

void ProcessSite::Work() {
  Begin();
  Workload(scene()).Work();
  AwaitFault();
  End();
  std::filesystem::remove_all(folder_);
}

void ProcessSite::Check(const Status& status) const {
  if (!status.ok()) run_.Fail(status.message());
}

// --- Servers and clients ---

ServerFlags ProcessSite::DrawFlags() {
  ServerFlags flags = {
      "--bcrypt-cost=4",
      Text("--max-txn-ops=", limits_.operations),
      Text("--snapshot-count=", random_.Between(10, 100)),
      Text("--backend-page-size=", run_.AnyOf({1024, 4096})),
      Text("--backend-batch-interval=", run_.AnyOf({"5ms", "100ms", "2s"})),
      Text("--backend-batch-limit=", run_.AnyOf({10, 200, 10'000}))};
  if (run_.Has(Topic::kDefragmentation)) {
    flags.emplace_back("--backend-auto-shrink-bytes=32KiB");
  }
  if (run_.Has(Topic::kCompression) && !random_.OneIn(4)) {
    flags.emplace_back("--backend-compression=zstd");
  }
  if (const auto bytes = run_.DrawIndexValueBytes()) {
    flags.push_back(Text("--index-value-bytes=", *bytes));
  }
  return flags;
}

ServerFlags ProcessSite::DrawArchivingFlags() {
  ServerFlags flags = DrawFlags();
  flags.insert(flags.end(), archive_flags_.begin(), archive_flags_.end());
  flags.insert(
      flags.end(),
      {"--archive-url=" + archive_url(), "--max-wals=2", "--max-snapshots=2",
       Text("--snapshot-catchup-entries=", random_.Between(1, 10))});
  return flags;
}

// The client's timeouts are far longer than any fault, so that a failed write
// has never merely timed out. Settle relies on that.
std::unique_ptr<Client> ProcessSite::Connect(
    const std::vector<Stratad*>& servers, const std::string& user) const {
  ClientOptions options = {.endpoints = {},
                           .user = user,
                           .password = user,
                           .call_timeout = seconds(60),
                           .keepalive_timeout = seconds(120)};
  for (const Stratad* const server : servers) {
    options.endpoints.push_back(server->url());
  }
  return Client::Connect(options).value();
}

void ProcessSite::Serve(std::vector<Stratad*> servers) {
  AnnounceClose();
  serving_ = std::move(servers);
  if (run_.Has(Topic::kUser) && !has_users_) {
    Check(AddUsers(Connect({serving_[0]}, "").get()));
    has_users_ = true;
  }
  root_ = Connect(serving_, user());
  if (has_users_) guest_ = Connect(serving_, Text(kGuestName));
}

bool ProcessSite::FilesHave(std::string_view bytes) {
  AwaitFault();
  return std::ranges::any_of(serving_, [&](const Stratad* server) {
    return FolderHas(Env::Posix(), server->directory(), bytes);
  });
}

// --- Time and faults ---

// Shortens the workload's pauses, which take real time here. A few stay long,
// because testing a read by timestamp needs two revisions that are 2.5 s apart.
void ProcessSite::Pause(Duration duration) {
  constexpr int kLongPausesMax = 4;
  if (duration > seconds(5) && long_pauses_ < kLongPausesMax) {
    ++long_pauses_;
    return SleepFor(seconds(3));
  }
  SleepFor(duration < milliseconds(2)
               ? duration
               : std::min<Duration>(duration / 10, milliseconds(100)));
}

void ProcessSite::Disturb() {
  for (const Topic feature : features_) run_.Note(feature);
  if (run_.Has(Topic::kCompression)) run_.Note(Topic::kCompression);
  if (!random_.OneIn(steps_per_fault_)) return;
  AwaitFault();
  run_.Note(Topic::kRestart);
  Strike();
}

ProcessSite::Fault ProcessSite::DrawRestart(Stratad* server, ServerFlags flags,
                                            Fault while_down) {
  const int signal = random_.OneIn(5) ? SIGTERM : SIGKILL;
  const Duration downtime = milliseconds(run_.AnyOf({0, 0, 100, 1000}));
  run_.Trace("fault: ", signal == SIGKILL ? "kill " : "stop ", server->name(),
             " for ", downtime / milliseconds(1), " ms");
  return [server, signal, downtime, flags = std::move(flags),
          while_down = std::move(while_down)] {
    RETURN_IF_ERROR(server->Stop(signal));
    if (while_down) RETURN_IF_ERROR(while_down());
    SleepFor(downtime);
    return server->Start(flags);
  };
}

void ProcessSite::Inject(Fault fault, Outage outage) {
  const Duration delay = run_.Between({}, milliseconds(run_.AnyOf({2, 30})));
  std::promise<FaultEnd> end;
  fault_ = end.get_future();
  outage_ = outage;
  fault_thread_->Post(
      [delay, end = std::move(end), fault = std::move(fault)]() mutable {
        SleepFor(delay);
        end.set_value({.status = fault(), .time = MonotonicNow()});
      });
}

void ProcessSite::AwaitFault() {
  // A client, or an instance on PostgreSQL, needs a moment to reconnect.
  constexpr Duration kRecoveryMax = seconds(5);
  if (!fault_.valid()) return;
  const FaultEnd end = fault_.get();
  Check(end.status);
  if (outage_ == Outage::kPossible) excused_until_ = end.time + kRecoveryMax;
}

bool ProcessSite::Excuses(const Status& error) {
  if (error.code() != Code::kUnavailable) return false;
  AwaitFault();
  if (MonotonicNow() > excused_until_) return false;
  SleepFor(milliseconds(50));
  return true;
}

// Waits until no failed write can still take effect. A client's timeout would
// fail the test, so the server of such a write has either exited or replied. If
// it has exited, the write is in the log or nowhere once the fault is over. If
// it has replied, it never applies the write after a later write that it has
// received, so this sends one to each server.
void ProcessSite::Settle() {
  AwaitFault();
  for (Stratad* const server : serving_) {
    const std::unique_ptr<Client> client = Connect({server}, user());
    scene().Do("a delete",
               [&](Db*) { return client->Delete("barrier").status(); });
  }
}

}  // namespace strata::whole
