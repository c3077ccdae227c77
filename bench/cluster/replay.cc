#include "bench/cluster/replay.h"

#include <algorithm>
#include <map>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "bench/cluster/lister.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/pacer.h"
#include "bench/cluster/recording.h"

namespace strata::bench {
namespace {

// A recording has an expiry as deletes, so the leases must outlive the replay.
// Recorded leases beyond this number share one.
constexpr size_t kMaxLeases = 1000;
constexpr Duration kLeaseMargin = std::chrono::hours(24);
// A recorded transaction is split if it has more bytes, or more operations than
// servers accept by default.
constexpr uint64_t kTxnBytes = 1 << 20;
constexpr size_t kMaxDistinctKeys = 50'000'000;

uint64_t KeyId(std::string_view key) {
  return std::hash<std::string_view>()(key);
}

struct ReplayedValue {
  uint64_t bytes = 0;
  uint64_t stamp = 0;
};

// What the passes over a recording share.
struct ReplayState {
  std::string prefix = {};
  std::map<uint64_t, int64_t> leases = {};  // by the recorded number
  // By KeyId: what the cluster has once the writes sent so far are applied.
  std::unordered_map<uint64_t, ReplayedValue> values = {};
  uint64_t writes = 0;
};

// One pass over a recording. A `prelude` only creates the keys whose first
// write is an update or a delete.
class ReplayTraffic : public Traffic {
 public:
  ReplayTraffic(RecordingReader reader, ReplayState* state, double speed,
                bool prelude)
      : reader_(std::move(reader)),
        state_(state),
        speed_(speed),
        prelude_(prelude) {}

  void Begin(Pacer* pacer) override {
    ReadWrite(pacer);
    ReadTransaction(pacer);
  }

  Duration NextDue() override {
    if (txn_.empty()) return kEnded;
    for (const RecordedWrite& write : txn_) {
      if (busy_.contains(KeyId(write.key))) return kAfterResponse;
    }
    if (speed_ == 0) return kClosedLoop;
    return FromSeconds(txn_.front().microseconds / 1e6 / speed_);
  }

  void SendNext(Pacer* pacer, Clock::time_point due) override {
    const bool single = txn_.size() == 1;
    std::string_view method = kTxnMethod;
    std::string request;
    std::vector<uint64_t> keys;
    for (const RecordedWrite& write : txn_) {
      const uint64_t id = keys.emplace_back(KeyId(write.key));
      busy_.insert(id);
      const std::string key = state_->prefix + write.key;
      if (write.kind == RecordedWrite::Kind::kDelete) {
        state_->values.erase(id);
        if (single) {
          method = kDeleteMethod;
          request = EncodeRange(key);
        } else {
          AppendTxnDelete(key, &request);
        }
        continue;
      }
      const GeneratedPut put{.key = key,
                             .value_bytes = write.value_bytes,
                             .stamp = ++state_->writes,
                             .lease = LeaseFor(write.lease)};
      state_->values[id] = {.bytes = put.value_bytes, .stamp = put.stamp};
      if (single) {
        method = kPutMethod;
        request = EncodePut(put);
      } else {
        AppendTxnPut(put, &request);
      }
    }
    pacer->Send(Pacer::kNoSeries, due, method, std::move(request),
                [this, keys = std::move(keys)](std::string_view) {
                  for (const uint64_t id : keys) busy_.erase(id);
                  return Status::Ok();
                });
    ReadTransaction(pacer);
  }

 private:
  int64_t LeaseFor(uint64_t recorded) const {
    if (recorded == 0 || state_->leases.empty()) return 0;
    const auto found = state_->leases.lower_bound(recorded);
    return (found != state_->leases.end() ? found : state_->leases.begin())
        ->second;
  }

  void ReadWrite(Pacer* pacer) {
    do {
      auto next = reader_.Next();
      pacer->Fail(next.status());
      ahead_ = next.ok() ? std::move(*next) : std::nullopt;
    } while (prelude_ && ahead_ &&
             (!seen_.insert(KeyId(ahead_->key)).second ||
              ahead_->kind == RecordedWrite::Kind::kCreate));
    if (prelude_ && ahead_) ahead_->kind = RecordedWrite::Kind::kCreate;
  }

  void ReadTransaction(Pacer* pacer) {
    txn_.clear();
    for (uint64_t bytes = 0; ahead_; ReadWrite(pacer)) {
      bytes += state_->prefix.size() + ahead_->key.size() + ahead_->value_bytes;
      if (!txn_.empty() &&
          (ahead_->transaction != txn_.front().transaction ||
           txn_.size() == limits::kMaxTxnOps || bytes > kTxnBytes)) {
        return;
      }
      txn_.push_back(*ahead_);
    }
  }

  RecordingReader reader_;
  ReplayState* const state_;
  const double speed_;
  const bool prelude_;
  std::optional<RecordedWrite> ahead_;
  std::vector<RecordedWrite> txn_;     // the next to send
  std::unordered_set<uint64_t> busy_;  // keys with a write in flight
  std::unordered_set<uint64_t> seen_;  // by the prelude
};

// Validates the file, checks the quota, and grants the leases.
Status PrepareReplay(Cluster* cluster, const ReplayOptions& options,
                     ReplayState* state) {
  ASSIGN_OR_RETURN(RecordingReader reader, RecordingReader::Open(options.path));
  uint64_t bytes = 0, microseconds = 0;
  std::unordered_set<uint64_t> keys;
  for (;;) {
    RETURN_IF_ERROR(cluster->monitor()->CheckInterrupt());
    ASSIGN_OR_RETURN(const auto write, reader.Next());
    if (!write) break;
    bytes += write->key.size() + write->value_bytes;
    microseconds = write->microseconds;
    if (write->lease != 0 && state->leases.size() < kMaxLeases) {
      state->leases.emplace(write->lease, 0);
    }
    keys.insert(KeyId(write->key));
    if (keys.size() > kMaxDistinctKeys) {
      return InvalidArgumentError(options.path + " has more than " +
                                  std::to_string(kMaxDistinctKeys) +
                                  " distinct keys; replay a part of it");
    }
  }
  if (keys.empty())
    return InvalidArgumentError(options.path + " has no writes");
  RETURN_IF_ERROR(cluster->CheckFits(bytes));
  const double seconds =
      Seconds(kLeaseMargin) +
      (options.speed == 0 ? 0 : microseconds / 1e6 / options.speed);
  for (auto& [recorded, lease] : state->leases) {
    lease = cluster->NewLease();
    const std::string grant = EncodeGrant(lease, static_cast<int64_t>(seconds));
    RETURN_IF_ERROR(cluster->Call(kGrantMethod, grant).status());
  }
  return Status::Ok();
}

Status VerifyReplay(Cluster* cluster, Caller* caller,
                    const ReplayState& state) {
  uint64_t largest = 0;
  for (const auto& [id, value] : state.values) {
    largest = std::max(largest, value.bytes);
  }
  Lister lister(state.prefix, largest, Pacer::kUntimed, [&](const Row& row) {
    const auto found =
        state.values.find(KeyId(row.key.substr(state.prefix.size())));
    if (found == state.values.end() ||
        (row.stamp() != 0 && row.stamp() != found->second.stamp)) {
      return DataLossError(Describe(row) + " is not the key's last write");
    }
    return VerifyRow(row, found->second.bytes);
  });
  ASSIGN_OR_RETURN(
      const PaceResult listed,
      Pacer::Run(cluster, caller, &lister, {.activity = "verifying"}));
  RETURN_IF_ERROR(listed.overload);
  if (lister.rows() == state.values.size()) return Status::Ok();
  return DataLossError("the cluster has " + std::to_string(lister.rows()) +
                       " of the " + std::to_string(state.values.size()) +
                       " keys that the replay left");
}

}  // namespace

StatusOr<Measurement> Replay(Cluster* cluster, const ReplayOptions& options) {
  ReplayState state{.prefix = cluster->prefix()};
  RETURN_IF_ERROR(PrepareReplay(cluster, options, &state));
  ASSIGN_OR_RETURN(const auto caller, cluster->NewCaller(options.in_flight));
  const auto play = [&](bool prelude) -> StatusOr<PaceResult> {
    ASSIGN_OR_RETURN(auto reader, RecordingReader::Open(options.path));
    ReplayTraffic traffic(std::move(reader), &state,
                          prelude ? 0 : options.speed, prelude);
    return Pacer::Run(cluster, caller.get(), &traffic,
                      {.activity = prelude ? "creating keys" : "replaying",
                       .in_flight = options.in_flight});
  };
  ASSIGN_OR_RETURN(const PaceResult created, play(/*prelude=*/true));
  RETURN_IF_ERROR(created.overload);
  ASSIGN_OR_RETURN(PaceResult played, play(/*prelude=*/false));
  if (played.overload.ok()) {
    RETURN_IF_ERROR(VerifyReplay(cluster, caller.get(), state));
  }
  return std::move(played.measurement);
}

}  // namespace strata::bench
