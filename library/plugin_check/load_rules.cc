// The rules for instances that append, read and poll concurrently.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/threads.h"
#include "library/plugin_check/rules.h"
#include "library/plugin_check/tasks.h"

namespace strata::kit {
namespace {

// Keeps the load light enough for a plug-in whose lock is not fair.
constexpr Duration kThinkTime = std::chrono::milliseconds(2);

struct Batch {
  Texts entries;
  bool acknowledged = false;
};

// One instance, and what it did and saw. `batches` and `read` each belong to
// one task until the tasks are joined.
struct Worker {
  Instance log = nullptr;
  std::string name;
  std::vector<Batch> batches;
  Texts read;
  std::atomic<int> acknowledged_batches = 0;
};

// Instances under load, each with one thread for each method.
class Load {
 public:
  enum class Errors { kForbidden, kExpected };
  Load(Trial* trial, Errors errors) : trial_(trial), errors_(errors) {}

  StatusOr<Worker*> AddWorker() {
    ASSIGN_OR_RETURN(Instance log, trial_->Connect());
    Worker* const worker = &workers_.emplace_back();
    worker->log = std::move(log);
    worker->name = Format("instance {}", workers_.size());
    for (const auto step : {&Load::Append, &Load::Read, &Load::Poll}) {
      tasks_.Repeat([this, step, worker] {
        SleepFor(kThinkTime);
        return (this->*step)(worker);
      });
    }
    return worker;
  }

  Status AwaitMoreBatches(const Worker& worker, int count) {
    const int goal = worker.acknowledged_batches + count;
    return trial_->Eventually(
        [&]() -> StatusOr<bool> {
          RETURN_IF_ERROR(tasks_.status());
          return worker.acknowledged_batches >= goal;
        },
        Format("the appends of {} make no progress", worker.name));
  }

  // Ends the load, and compares the log with what each instance did and saw.
  Status Verify() {
    RETURN_IF_ERROR(tasks_.Join());
    ASSIGN_OR_RETURN(const Instance log, trial_->Connect());
    ASSIGN_OR_RETURN(const uint64_t last, log->LastIndex());
    ASSIGN_OR_RETURN(const Texts all, trial_->ReadUpTo(*log, 0, last));
    std::map<std::string, uint64_t> indexes;
    for (const std::string& entry : all) {
      if (!indexes.emplace(entry, indexes.size() + 1).second) {
        return Violation(Format("\"{}\" was committed twice", entry));
      }
    }
    for (const Worker& worker : workers_) {
      RETURN_IF_ERROR(VerifyBatches(worker, &indexes));
      Texts prefix = all;
      if (worker.read.size() < all.size()) prefix.resize(worker.read.size());
      RETURN_IF_ERROR(
          ExpectSame(worker.read, prefix, 0)
              .WithContext(Format("{} read another log", worker.name)));
    }
    if (indexes.empty()) return Status::Ok();
    return Violation(
        Format("no instance appended entry {}", indexes.begin()->second));
  }

 private:
  Status Tolerate(const Status& status) const {
    if (status.ok() || errors_ == Errors::kForbidden) return status;
    SleepFor(10 * kThinkTime);
    return Status::Ok();
  }

  Status Append(Worker* worker) {
    const size_t number = worker->batches.size();
    Batch& batch = worker->batches.emplace_back();
    for (size_t i = 0; i <= number % 3; ++i) {
      batch.entries.push_back(
          Format("{}, batch {}.{}", worker->name, number, i));
    }
    const Status status = AppendTexts(*worker->log, batch.entries);
    batch.acknowledged = status.ok();
    if (status.ok()) {
      ++worker->acknowledged_batches;
      acknowledged_entries_ += batch.entries.size();
    }
    return Tolerate(status);
  }

  Status Read(Worker* worker) {
    const auto entries = worker->log->Read(worker->read.size(), 1 << 20,
                                           std::chrono::milliseconds(50));
    if (entries.status().code() == Code::kOutOfRange) {
      return Violation("Read returned OutOfRange, but nothing was trimmed");
    }
    if (!entries.ok()) return Tolerate(entries.status().WithContext("Read"));
    RETURN_IF_ERROR(Collect(*entries, worker->read.size(), &worker->read));
    Reported(worker->read.size());
    return Status::Ok();
  }

  void Reported(uint64_t index) {
    uint64_t known = reported_;
    while (known < index && !reported_.compare_exchange_weak(known, index)) {
    }
  }

  Status Poll(Worker* worker) {
    RETURN_IF_ERROR(
        Tolerate(worker->log->IsLeader().status().WithContext("IsLeader")));
    const uint64_t committed =
        std::max(reported_.load(), acknowledged_entries_.load());
    const StatusOr<uint64_t> last = worker->log->LastIndex();
    if (!last.ok()) return Tolerate(last.status().WithContext("LastIndex"));
    Reported(*last);
    if (*last >= committed) return Status::Ok();
    return Violation(Format(
        "LastIndex returned {} although entry {} was committed before the call",
        *last, committed));
  }

  // Removes the worker's entries from `indexes`.
  static Status VerifyBatches(const Worker& worker,
                              std::map<std::string, uint64_t>* indexes) {
    uint64_t acknowledged_up_to = 0;
    for (const Batch& batch : worker.batches) {
      // A failed batch may commit late, so later ones need not follow it.
      uint64_t previous = acknowledged_up_to;
      bool missing = false;
      for (const std::string& entry : batch.entries) {
        const auto found = indexes->extract(entry);
        const std::string quoted = "\"" + entry + "\"";
        if (found.empty()) {
          if (batch.acknowledged)
            return Violation(Format("{} was lost", quoted));
          missing = true;
        } else if (missing) {
          return Violation(
              Format("{} committed without its predecessor", quoted));
        } else if (std::exchange(previous, found.mapped()) > found.mapped()) {
          return Violation(Format("{} overtook an earlier entry", quoted));
        }
      }
      if (batch.acknowledged) acknowledged_up_to = previous;
    }
    return Status::Ok();
  }

  Trial* const trial_;
  const Errors errors_;
  std::deque<Worker> workers_;
  std::atomic<uint64_t> acknowledged_entries_ = 0;
  std::atomic<uint64_t> reported_ = 0;  // by any Read or LastIndex
  Tasks tasks_;
};

}  // namespace

Status CheckConcurrency(Trial& trial) {
  Load load(&trial, Load::Errors::kForbidden);
  std::vector<Worker*> workers(3);
  for (Worker*& worker : workers) {
    ASSIGN_OR_RETURN(worker, load.AddWorker());
  }
  for (const Worker* worker : workers) {
    RETURN_IF_ERROR(load.AwaitMoreBatches(*worker, 15));
  }
  return load.Verify();
}

Status CheckFailures(Trial& trial) {
  Load load(&trial, Load::Errors::kExpected);
  ASSIGN_OR_RETURN(const Worker* survivor, load.AddWorker());
  for (int round = 0; round < 3; ++round) {
    ASSIGN_OR_RETURN(const Worker* victim, load.AddWorker());
    RETURN_IF_ERROR(load.AwaitMoreBatches(*victim, 3));
    if (trial.options().disrupt) trial.options().disrupt();
    RETURN_IF_ERROR(load.AwaitMoreBatches(*victim, 3));
    victim->log->Stop();
    RETURN_IF_ERROR(load.AwaitMoreBatches(*survivor, 3));
  }
  return load.Verify();
}

Status CheckUnconfirmed(Trial& trial) {
  const auto& hold_commits = trial.options().hold_commits;
  if (hold_commits == nullptr) {
    return InvalidArgumentError("set ReplicationCheckOptions::hold_commits");
  }
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  RETURN_IF_ERROR(AppendTexts(*logs[0], {"durable"}));
  std::atomic<bool> held = true;
  const auto forbid = [&held](bool happened, const std::string& what) {
    SleepFor(10 * kThinkTime);
    if (!happened || !held) return Status::Ok();
    return Violation(Format("{} an entry that is not durable", what));
  };
  hold_commits(true);
  Tasks tasks;
  tasks.Start([&] {
    return forbid(AppendTexts(*logs[0], {"held"}).ok(), "Append acknowledged");
  });
  for (const Instance& log : logs) {
    tasks.Repeat([&forbid, log] {
      const auto read = log->Read(1, 1, Duration::zero());
      return forbid(read.ok() && !read->empty(), "Read returned");
    });
    tasks.Repeat([&forbid, log] {
      const StatusOr<uint64_t> last = log->LastIndex();
      return forbid(last.ok() && *last > 1, "LastIndex included");
    });
  }
  SleepFor(trial.options().patience / 10);
  held = false;
  hold_commits(false);
  RETURN_IF_ERROR(tasks.Join());
  return trial.Eventually(
      [&]() -> StatusOr<bool> {
        return AppendTexts(*logs[0], {"later"}).ok() &&
               logs[1]->LastIndex().ok();
      },
      "the plug-in does not recover when commits are possible again");
}

}  // namespace strata::kit
