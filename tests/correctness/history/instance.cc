// One instance of a replicated store, which runs a workload (workload.h) on its
// own Db and records it. instances_test.py starts three.
//
//   instance DIRECTORY HISTORY RUN SEED BUG raft NAME URL_A URL_B URL_C
//   instance DIRECTORY HISTORY RUN SEED BUG postgres CONNINFO
//   instance DIRECTORY HISTORY RUN SEED none shared COMMON_DIRECTORY
//
// RUN is unique among all starts. BUG is "none", or "stale-reads" to omit the
// read barrier. Each line of standard input is a command (Instance::Run), whose
// reply is a number or an error. A broken watch or lease ends it with code 3.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <functional>
#include <initializer_list>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "base/status.h"
#include "engine/key_value.h"
#include "strata/db.h"
#include "strata/member.h"
#include "strata/postgres.h"
#include "tests/correctness/history/workload.h"

namespace strata::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kWriters = 3;
constexpr int64_t kOwnLeaseSeconds = 3;
// All instances renew this lease, so it outlives every fault.
constexpr LeaseId kSharedLease(1);
constexpr int64_t kSharedLeaseSeconds = 10;

void ExitOnError(const Status& status) {
  if (status.ok()) return;
  std::cerr << "violation: " << status << std::endl;
  std::_Exit(3);
}

class WarningLogger : public Logger {
 public:
  bool Enabled(LogLevel level) const override {
    return level >= LogLevel::kWarn;
  }
  void Log(LogLevel, std::string_view message,
           std::initializer_list<LogField> fields) override {
    std::string line(message);
    for (const LogField& field : fields) {
      const auto* text = std::get_if<std::string>(&field.value);
      if (text != nullptr) line += "; " + *text;
    }
    std::cerr << line + "\n";
  }
};

// Forwards to a plug-in, and remembers whether this instance leads.
class ObservedReplication : public Replication {
 public:
  explicit ObservedReplication(std::shared_ptr<Replication> log)
      : log_(std::move(log)) {}

  StatusOr<bool> IsLeader() override {
    StatusOr<bool> result = log_->IsLeader();
    leads = result.ok() && *result;
    return result;
  }
  Status Append(std::span<const std::string_view> entries) override {
    return log_->Append(entries);
  }
  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    Duration wait) override {
    return log_->Read(after, max_bytes, wait);
  }
  StatusOr<uint64_t> LastIndex() override { return log_->LastIndex(); }
  Status StoreSnapshot(
      uint64_t index,
      const std::function<Status(const Sink&)>& write) override {
    return log_->StoreSnapshot(index, write);
  }
  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override {
    return log_->FetchSnapshot(sink);
  }
  Status Trim(uint64_t index) override { return log_->Trim(index); }
  void Stop() override { log_->Stop(); }

  std::atomic<bool> leads = false;

 private:
  const std::shared_ptr<Replication> log_;
};

struct OpenedStore {
  std::unique_ptr<Db> db;
  std::function<bool()> leads;
};

StatusOr<OpenedStore> OpenStore(const std::string& directory, DbOptions options,
                                const std::vector<std::string>& how) {
  if (how.size() == 5 && how[0] == "raft") {
    ASSIGN_OR_RETURN(
        std::unique_ptr<Member> member,
        Member::Start(directory,
                      {.name = how[1],
                       .peers = {{"a", how[2]}, {"b", how[3]}, {"c", how[4]}},
                       .heartbeat_interval = milliseconds(50),
                       .election_timeout = milliseconds(500),
                       .snapshot_count = 100,
                       .db = std::move(options)}));
    const auto leads = [m = member.get()] { return m->leadership().is_self; };
    return OpenedStore{std::move(member), leads};
  }
  if (how.size() == 2 && how[0] == "shared") {
    options.shared = true;
    options.shared_timeout = seconds(60);
    ASSIGN_OR_RETURN(std::unique_ptr<Db> db, Db::Open(how[1], options));
    return OpenedStore{std::move(db), [] { return false; }};
  }
  if (how.size() != 2 || how[0] != "postgres") {
    return InvalidArgumentError("see instance.cc for the arguments");
  }
  const auto log = std::make_shared<ObservedReplication>(NewPostgresReplication(
      how[1], {.timeout = seconds(2), .leader_ttl = seconds(1)}));
  options.replication = log;
  options.replication_snapshot_bytes = 8 << 10;
  ASSIGN_OR_RETURN(std::unique_ptr<Db> db, Db::Open(directory, options));
  return OpenedStore{std::move(db), [log] { return log->leads.load(); }};
}

class Instance {
 public:
  Instance(OpenedStore store, const std::string& history, std::string run,
           uint64_t seed)
      : store_(std::move(store)),
        run_(std::move(run)),
        file_(history),
        seeds_(seed) {
    StartActor(/*only_reads=*/true);
    ReplaceWriters();
    Start([this] {
      return RunWatcher(run_ + ".all", {"k", "l"}, db_, &file_, stopping_,
                        &all_seen_);
    });
    Start([this] {
      return RunWatcher(run_ + ".one", {"k1"}, db_, &file_, stopping_,
                        &one_seen_);
    });
    Start([this] { return KeepLease(db_, kOwnLeaseSeconds, stopping_); });
    Start([this] {
      for (; !stopping_; std::this_thread::sleep_for(milliseconds(500))) {
        db_->KeepLeaseAlive(kSharedLease).status().IgnoreError();
      }
      return Status::Ok();
    });
  }

  ~Instance() {
    StopActors();
    stopping_ = true;
    for (std::thread& thread : others_) thread.join();
    ExitOnError(db_->Close());
  }

  StatusOr<int64_t> Run(const std::string& command) {
    if (command == "leads") return int64_t{store_.leads()};
    if (command == "replace writers") return ReplaceWriters();
    if (command == "keep") {
      return PutLeased("lease/kept", kSharedLeaseSeconds, kSharedLease);
    }
    if (command == "abandon")
      return PutLeased("lease/abandoned/" + NewValue(), 2);
    if (command == "count kept") return Count({"lease/kept"});
    if (command == "count abandoned") {
      return Count({"lease/abandoned/", "lease/abandoned0"});
    }
    if (command == "finish") return Finish();
    if (command == "watched") return std::min<int64_t>(all_seen_, one_seen_);
    if (command.starts_with("show ")) {
      return Show(Revision(std::stoll(command.substr(5))));
    }
    if (command != "revision") return InvalidArgumentError("unknown command");
    ASSIGN_OR_RETURN(const Revision now, db_->CurrentRevision());
    return now.value();
  }

 private:
  struct ActorThread {
    bool only_reads = false;
    std::atomic<bool> stopping = false;
    std::thread thread;
  };

  static StatusOr<RangeResult> LocalRange(Db* db, const RangeRequest& request) {
    ASSIGN_OR_RETURN(const ReadView view, db->NewLocalView());
    ASSIGN_OR_RETURN(RangeResult result, view.Range(request));
    result.revision = view.revision();
    return result;
  }

  void Start(const std::function<Status()>& body) {
    others_.emplace_back([body] { ExitOnError(body()); });
  }
  void StartActor(bool only_reads) {
    ActorThread& actor = actors_.emplace_back();
    actor.only_reads = only_reads;
    const ActorOptions options = {
        .name = run_ + ".c" + std::to_string(actors_.size()),
        .seed = seeds_.Next(),
        .pause_ms_max = 60,
        .only_reads = only_reads,
        .db = db_,
        .local_range = std::bind_front(LocalRange, db_)};
    actor.thread =
        std::thread(RunActor, options, &file_, std::cref(actor.stopping));
  }
  // A write that was sent to a lost leader waits for its timeout. New writers
  // keep the history busy while the fault lasts.
  int64_t ReplaceWriters() {
    for (ActorThread& actor : actors_) {
      if (!actor.only_reads) actor.stopping = true;
    }
    for (int i = 0; i < kWriters; ++i) StartActor(/*only_reads=*/false);
    return kWriters;
  }
  void StopActors() {
    for (ActorThread& actor : actors_) actor.stopping = true;
    for (ActorThread& actor : actors_) actor.thread.join();
    actors_.clear();
  }
  std::string NewValue() { return run_ + "-" + std::to_string(++values_); }

  // These return the revision of their put.
  StatusOr<int64_t> PutLeased(const std::string& key, int64_t ttl_seconds,
                              LeaseId id = LeaseId()) {
    const StatusOr<LeaseId> lease = db_->GrantLease(ttl_seconds, id);
    // An earlier attempt may have been applied.
    if (lease.status().code() != Code::kFailedPrecondition) {
      ASSIGN_OR_RETURN(id, lease);
    }
    ASSIGN_OR_RETURN(const PutResult put,
                     db_->Put({.key = key, .value = NewValue(), .lease = id}));
    return put.revision.value();
  }
  // Stops the actors, and puts a key that both watchers must still see.
  StatusOr<int64_t> Finish() {
    StopActors();
    const std::string value = NewValue();
    file_.Write("try " + value);
    ASSIGN_OR_RETURN(const PutResult put, db_->Put("k1", value));
    return put.revision.value();
  }

  StatusOr<int64_t> Count(KeyRange range) const {
    ASSIGN_OR_RETURN(const RangeResult result, db_->Range({.range = range}));
    return result.count;
  }

  // Records this instance's changes up to `until`, and returns their number.
  StatusOr<int64_t> Show(Revision until) {
    ChangeIterator changes = db_->Changes({.until = until});
    std::vector<std::string> lines;
    for (const WatchedChange& change : changes) {
      lines.push_back("shown " + run_ + " " +
                      std::to_string(change.kv->mod_revision.value()) +
                      (change.is_delete ? " del " : " put ") +
                      ToHex(engine::EncodeKeyValue(*change.kv)));
    }
    RETURN_IF_ERROR(changes.status());
    for (const std::string& line : lines) file_.Write(line);
    return std::ssize(lines);
  }

  const OpenedStore store_;
  Db* const db_ = store_.db.get();
  const std::string run_;
  HistoryFile file_;
  Random seeds_;
  int64_t values_ = 0;
  std::atomic<bool> stopping_ = false;
  std::atomic<int64_t> all_seen_ = 0;
  std::atomic<int64_t> one_seen_ = 0;
  std::deque<ActorThread> actors_;
  std::vector<std::thread> others_;
};

int Main(const std::vector<std::string>& words) {
  if (words.size() < 6) return 2;
  WarningLogger logger;
  StatusOr<OpenedStore> store = OpenStore(
      words[0], {.logger = &logger, .local_reads = words[4] == "stale-reads"},
      {words.begin() + 5, words.end()});
  if (!store.ok()) {
    std::cerr << store.status() << "\n";
    return 2;
  }
  Instance instance(std::move(store).value(), words[1], words[2],
                    std::stoull(words[3]));
  for (std::string command; std::getline(std::cin, command);) {
    const StatusOr<int64_t> reply = instance.Run(command);
    std::cout << (reply.ok() ? std::to_string(*reply) : reply.ToString())
              << std::endl;
  }
  return 0;
}

}  // namespace
}  // namespace strata::testing

int main(int argc, char** argv) {
  return strata::testing::Main({argv + 1, argv + argc});
}
