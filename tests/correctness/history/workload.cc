#include "tests/correctness/history/workload.h"

#include <chrono>
#include <map>
#include <memory>
#include <thread>
#include <variant>

#include "base/random.h"

namespace strata::testing {
namespace {

using std::chrono::milliseconds;

constexpr uint64_t kKeys = 20;

int64_t Now() {
  return std::chrono::steady_clock::now().time_since_epoch().count();
}

// One call after the other. Used by one thread.
class Actor {
 public:
  Actor(const ActorOptions& options, HistoryFile* file)
      : options_(options), file_(file) {}

  void Run(const std::atomic<bool>& stopping) {
    while (!stopping) {
      Step();
      std::this_thread::sleep_for(
          milliseconds(random_.Below(options_.pause_ms_max)));
    }
  }

 private:
  void Step() {
    const std::string key = "k" + std::to_string(random_.Below(kKeys));
    const uint64_t draw = random_.Below(100);
    start_ = Now();
    if (options_.only_reads) return Get(key, /*linearizable=*/true);
    if (draw < 45) return Put(key);
    if (draw < 52) return Delete(key);
    if (draw < 70) return Swap(key);
    Get(key, draw < 90);
  }

  std::string When() const {
    return std::to_string(start_) + " " + std::to_string(Now()) + " " +
           options_.name + " any ";
  }
  // Returns false, after recording the call as lost, if it failed.
  template <typename Result>
  bool Answered(const StatusOr<Result>& result, const std::string& what) {
    if (result.ok()) return true;
    file_->Write("lost " + When() +
                 std::to_string(static_cast<int>(result.status().code())) +
                 " " + what);
    return false;
  }
  void Write(const std::string& kind, Revision revision,
             const std::string& rest) {
    file_->Write(kind + " " + When() + std::to_string(revision.value()) + " " +
                 rest);
  }
  std::string NewValue() {
    std::string value = options_.name + "-" + std::to_string(++values_);
    file_->Write("try " + value);
    return value;
  }

  void Put(const std::string& key) {
    const std::string value = NewValue();
    const auto put = db_->Put(key, value);
    if (!Answered(put, "put " + key + " " + value)) return;
    Write("put", put->revision, key + " " + value);
  }

  void Delete(const std::string& key) {
    const auto gone = db_->Delete(key);
    if (!Answered(gone, "del " + key + " -")) return;
    Write("del", gone->revision, key + " " + std::to_string(gone->deleted));
  }

  // A compare-and-swap on the key's last known revision.
  void Swap(const std::string& key) {
    const std::string value = NewValue();
    const Revision expected = last_[key];
    TxnRequest txn;
    txn.compare.push_back({.range = {.key = key, .end = {}},
                           .target = CompareTarget::kMod,
                           .number = expected.value()});
    txn.success.emplace_back(PutRequest{.key = key, .value = value});
    txn.failure.emplace_back(RangeRequest{.range = {.key = key, .end = {}}});
    const auto done = db_->Txn(txn);
    if (!Answered(done, "cas " + key + " " + value)) return;
    bool found = false;
    if (done->succeeded) {
      last_[key] = done->revision;
    } else {
      const auto records = Decode(std::get<RangeResult>(done->responses.at(0)));
      found = records.ok() && !records->empty();
      last_[key] = found ? records->front()->mod_revision : Revision();
    }
    Write("cas", done->revision,
          key + " " + std::to_string(expected.value()) + " " + value +
              (done->succeeded ? " 1" : " 0") + (found ? " 1" : " 0"));
  }

  void Get(const std::string& key, bool linearizable) {
    RangeRequest request;
    request.range.key = key;
    if (random_.OneIn(3)) request.range.end = "l";
    const auto range =
        linearizable ? db_->Range(request) : options_.local_range(request);
    if (!Answered(range, "get " + key + " -")) return;
    std::string read = key + " " + (request.range.single() ? "-" : "l") +
                       (linearizable ? " l" : " s");
    const auto records = Decode(*range);
    if (!records.ok()) return;
    for (const Record& record : *records) {
      read += " " + std::string(record->key) + " " +
              std::string(record->value) + " " +
              std::to_string(record->mod_revision.value());
    }
    Write("get", range->revision, read);
  }

  const ActorOptions options_;
  HistoryFile* const file_;
  Db* const db_ = options_.db;
  Random random_{options_.seed};
  int64_t start_ = 0;
  uint64_t values_ = 0;
  std::map<std::string, Revision> last_;
};

}  // namespace

void RunActor(const ActorOptions& options, HistoryFile* file,
              const std::atomic<bool>& stopping) {
  Actor(options, file).Run(stopping);
}

Status RunWatcher(const std::string& name, KeyRange range, Db* db,
                  HistoryFile* file, const std::atomic<bool>& stopping,
                  std::atomic<int64_t>* seen) {
  file->Write("watch " + name + " " + std::string(range.key) + " " +
              std::string(range.single() ? "-" : range.end));
  StatusOr<std::unique_ptr<WatchReader>> watch = UnavailableError("");
  while (!watch.ok() && !stopping) {
    watch = db->Watch({.range = range, .start = Revision(2)});
  }
  if (!watch.ok()) return Status::Ok();
  file->Write("begin " + name + " 2");
  while (!stopping) {
    const auto next = (*watch)->Next(milliseconds(50));
    if (!next.ok()) return next.status().WithContext("watcher " + name);
    if (!next->has_value() || (*next)->changes.empty()) continue;
    std::string line = "events " + name;
    for (const WatchedChange& change : (*next)->changes) {
      line += (change.is_delete ? " del " : " put ") +
              std::to_string(change.kv->mod_revision.value()) + " " +
              std::string(change.kv->key) + " " +
              (change.is_delete ? "-" : std::string(change.kv->value));
    }
    file->Write(line);
    *seen = (*next)->changes.back().kv->mod_revision.value();
  }
  return Status::Ok();
}

Status KeepLease(Db* db, int64_t ttl_seconds,
                 const std::atomic<bool>& stopping) {
  LeaseId lease;
  int64_t renewed = 0;
  while (!stopping) {
    const int64_t sent = Now();
    Status status;
    if (lease == LeaseId()) {
      const auto granted = db->GrantLease(ttl_seconds);
      if (granted.ok()) lease = *granted;
      status = granted.status();
    } else {
      status = db->KeepLeaseAlive(lease).status();
    }
    if (status.ok()) renewed = sent;
    if (status.code() == Code::kNotFound) {
      const int64_t age_ms = (Now() - renewed) / 1'000'000;
      if (age_ms < ttl_seconds * 1000) {
        return InternalError("a lease of " + std::to_string(ttl_seconds) +
                             " s had ended " + std::to_string(age_ms) +
                             " ms after a renewal");
      }
      lease = LeaseId();
    }
    for (int i = 0; i < (status.ok() ? 3 * ttl_seconds : 1) && !stopping; ++i) {
      std::this_thread::sleep_for(milliseconds(100));
    }
  }
  return Status::Ok();
}

}  // namespace strata::testing
