#include "bench/cluster/cluster_target.h"

#include <algorithm>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/cluster/messages.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

// Longer than the interval at which etcd and Strata commit their backend.
constexpr Duration kSettleInterval = std::chrono::milliseconds(120);
constexpr int kSettleIntervals = 20;

// A request and, later, its response.
struct Exchange {
  Call* call = nullptr;
  std::string_view method = {};
  std::string bytes = {};
  Status status = {};
};

// The keys and values that the echo pretends to have.
using EchoData = std::unordered_map<std::string, std::string>;

class ClusterSession : public TargetSession {
 public:
  ClusterSession(Cluster* cluster, EchoData* echo,
                 std::unique_ptr<Caller> caller)
      : cluster_(cluster),
        prefix_(cluster->prefix()),
        echo_(echo),
        caller_(std::move(caller)) {}

  void Start(Call* call) override {
    Exchange exchange =
        call->kind == Call::Kind::kWrite ? ToWrite(call) : ToRead(call);
    if (echo_ != nullptr && call->kind == Call::Kind::kScan) {
      exchange.status = UnimplementedError("the echo server has no scans");
    }
    if (!exchange.status.ok()) return call->Done(exchange.status);
    if (echo_ != nullptr) Pretend(&exchange);
    unsent_.push_back(std::move(exchange));
  }

  void Wait(Clock::time_point deadline) override {
    deadline = std::min(deadline, Clock::now() + std::chrono::seconds(1));
    caller_->Run({.begin =
                      [&] {
                        SendAll();
                        return deadline;
                      },
                  .over =
                      [&] {
                        const MutexLock lock(&mutex_);
                        return !answered_.empty() || Clock::now() >= deadline;
                      }});
    std::vector<Exchange> answered;
    {
      const MutexLock lock(&mutex_);
      answered.swap(answered_);
    }
    for (const Exchange& exchange : answered) {
      exchange.call->Done(exchange.status.ok() ? PassRows(exchange)
                                               : exchange.status);
    }
  }

 private:
  std::string Prefixed(std::string_view key) const {
    return prefix_ + std::string(key);
  }

  Exchange ToRead(Call* call) const {
    const std::string key = Prefixed(call->key);
    if (call->kind == Call::Kind::kScan && call->reverse) {
      constexpr uint64_t kDescend = 2;
      std::string request = EncodeRange(prefix_, key + '\0', call->limit);
      wire::AppendUint(&request, 5, kDescend);
      return {.call = call, .method = kRangeMethod, .bytes = request};
    }
    return {.call = call,
            .method = kRangeMethod,
            .bytes = call->kind == Call::Kind::kGet
                         ? EncodeRange(key)
                         : EncodeRange(key, PrefixEnd(prefix_), call->limit)};
  }

  Exchange ToWrite(Call* call) const {
    Exchange exchange{.call = call, .method = kTxnMethod};
    for (const Change& change : call->changes) {
      std::string request = EncodeRange(Prefixed(change.key));
      if (!change.erase) wire::AppendBytes(&request, 2, change.value);
      if (change.erase == change.existed) {
        cluster_->CountKeys(change.erase ? -1 : 1,
                            prefix_.size() + change.key.size());
      }
      if (call->changes.size() == 1) {
        exchange.method = change.erase ? kDeleteMethod : kPutMethod;
        exchange.bytes = std::move(request);
      } else {
        std::string operation;
        wire::AppendBytes(&operation, change.erase ? 3 : 2, request);
        wire::AppendBytes(&exchange.bytes, 2, operation);
      }
    }
    exchange.status = cluster_->Charge(exchange.bytes.size());
    return exchange;
  }

  // A write is discarded. A get sends the response that it wants back.
  void Pretend(Exchange* exchange) {
    const Call& call = *exchange->call;
    if (call.kind == Call::Kind::kWrite) {
      exchange->method = kDiscardMethod;
      for (const Change& change : call.changes) {
        (*echo_)[Prefixed(change.key)] = change.value;
        if (change.erase) echo_->erase(Prefixed(change.key));
      }
      return;
    }
    exchange->method = kEchoMethod;
    exchange->bytes.clear();
    const auto found = echo_->find(Prefixed(call.key));
    if (found == echo_->end()) return;
    std::string row;
    wire::AppendBytes(&row, 1, found->first);
    wire::AppendBytes(&row, 5, found->second);
    wire::AppendBytes(&exchange->bytes, kRowsField, row);
  }

  // Runs on the caller's thread, while Wait blocks.
  void SendAll() {
    for (Exchange& exchange : unsent_) {
      caller_->Call(exchange.method, std::move(exchange.bytes),
                    [this, call = exchange.call](const Status& status,
                                                 std::string_view response) {
                      const MutexLock lock(&mutex_);
                      answered_.push_back({.call = call,
                                           .bytes = std::string(response),
                                           .status = status});
                    });
    }
    unsent_.clear();
  }

  Status PassRows(const Exchange& exchange) const {
    if (exchange.call->kind == Call::Kind::kWrite) return Status::Ok();
    return ForEachField(exchange.bytes, kRowsField, [&](std::string_view kv) {
      const Row row = DecodeRow(kv);
      if (!row.key.starts_with(prefix_)) {
        return DataLossError(
            Format("a read of {} returned {}", Quoted(prefix_), Describe(row)));
      }
      exchange.call->Row(row.key.substr(prefix_.size()), row.value);
      return Status::Ok();
    });
  }

  Cluster* const cluster_;
  const std::string prefix_;
  EchoData* const echo_;  // null for a real server
  std::vector<Exchange> unsent_;
  Mutex mutex_;
  std::vector<Exchange> answered_ GUARDED_BY(mutex_);
  const std::unique_ptr<Caller> caller_;  // destroyed first
};

class ClusterTarget : public Target {
 public:
  ClusterTarget(std::unique_ptr<Cluster> cluster, uint32_t in_flight)
      : cluster_(std::move(cluster)), in_flight_(in_flight) {}

  int asynchronous_sessions() const override { return 1; }
  StatusOr<std::unique_ptr<TargetSession>> NewSession() override {
    ASSIGN_OR_RETURN(auto caller, cluster_->NewCaller(in_flight_));
    return std::make_unique<ClusterSession>(
        cluster_.get(), cluster_->is_echo() ? &echo_ : nullptr,
        std::move(caller));
  }
  Usage ReadUsage() override { return cluster_->ReadUsage(); }
  // Waits until local servers have flushed what they hold back.
  Status Settle() override {
    const LocalServers* const servers = cluster_->servers();
    if (servers == nullptr || cluster_->is_echo()) return Status::Ok();
    for (int i = 0; i < kSettleIntervals; ++i) {
      const auto written = servers->ReadUsage().written_bytes;
      std::this_thread::sleep_for(kSettleInterval);
      if (servers->ReadUsage().written_bytes == written) break;
    }
    SyncFileSystem(servers->directory());
    return Status::Ok();
  }
  Status Close() override { return cluster_->Close(); }

 private:
  const std::unique_ptr<Cluster> cluster_;
  const uint32_t in_flight_;
  EchoData echo_;
};

}  // namespace

StatusOr<std::unique_ptr<Target>> OpenClusterTarget(const ClusterSpec& spec,
                                                    uint32_t in_flight,
                                                    Monitor* monitor) {
  ASSIGN_OR_RETURN(auto cluster, Cluster::Open(spec, monitor));
  return std::make_unique<ClusterTarget>(std::move(cluster), in_flight);
}

}  // namespace strata::bench
