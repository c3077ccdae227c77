#include "bench/cluster/replay.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/format.h"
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
// Once this many writes wait for earlier ones of their keys, all others wait.
constexpr size_t kMaxWaitingWrites = 10'000;

uint64_t KeyId(std::string_view key) {
  return std::hash<std::string_view>()(key);
}

struct ReplayedValue {
  uint64_t bytes = 0;
  uint64_t stamp = 0;
};

// The state that the passes over a recording share.
struct ReplayState {
  Cluster* cluster = nullptr;
  std::string prefix = {};
  // The lines that are a key's first write, and an update or a delete.
  std::vector<RecordingReader::Position> prelude = {};
  std::map<uint64_t, int64_t> leases = {};  // by the recorded number
  // By KeyId: the cluster's state once the writes sent so far are applied.
  std::unordered_map<uint64_t, ReplayedValue> values = {};
  uint64_t writes = 0;
};

// One pass over a recording. A `prelude` only creates the keys whose first
// write is an update or a delete. A transaction waits for the earlier ones that
// have one of its keys, and others overtake it meanwhile.
class ReplayTraffic : public Traffic {
 public:
  ReplayTraffic(RecordingReader reader, ReplayState* state, double speed,
                bool prelude)
      : reader_(std::move(reader)),
        state_(state),
        speed_(speed),
        prelude_(prelude) {}

  void Begin(Pacer* pacer) override {
    pacer_ = pacer;
    ReadWrite();
  }

  Duration NextDue() override {
    while (ready_.empty() && ahead_ && unsent_writes_ < kMaxWaitingWrites) {
      Enqueue(ReadTransaction());
    }
    if (ready_.empty()) return unsent_writes_ == 0 ? kEnded : kAfterResponse;
    if (speed_ == 0) return kClosedLoop;
    const RecordedWrite& next = txns_.at(*ready_.begin()).writes.front();
    return FromSeconds(next.microseconds / 1e6 / speed_);
  }

  void SendNext(Pacer* pacer, Clock::time_point due) override {
    const uint64_t number = ready_.extract(ready_.begin()).value();
    const std::vector<RecordedWrite>& writes = txns_.at(number).writes;
    unsent_writes_ -= writes.size();
    const bool single = writes.size() == 1;
    std::string_view method = kTxnMethod;
    std::string request;
    for (const RecordedWrite& write : writes) {
      const uint64_t id = KeyId(write.key);
      const std::string key = state_->prefix + write.key;
      if (write.kind == RecordedWrite::Kind::kDelete) {
        if (state_->values.erase(id) != 0) {
          state_->cluster->CountKeys(-1, key.size());
        }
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
      const ReplayedValue value{.bytes = put.value_bytes, .stamp = put.stamp};
      if (state_->values.insert_or_assign(id, value).second) {
        state_->cluster->CountKeys(1, key.size());
      }
      if (single) {
        method = kPutMethod;
        request = EncodePut(put);
      } else {
        AppendTxnPut(put, &request);
      }
    }
    pacer->Send(Pacer::kNoSeries, due, method, std::move(request),
                [this, number](std::string_view) {
                  Finish(number);
                  return Status::Ok();
                });
  }

 private:
  // One that has been read, and has no response yet.
  struct Txn {
    std::vector<RecordedWrite> writes = {};
    size_t blockers = 0;                   // its entries in others' `followers`
    std::vector<uint64_t> followers = {};  // the next of each of its keys
  };

  void Enqueue(std::vector<RecordedWrite> writes) {
    const uint64_t number = ++txns_read_;
    Txn& txn = txns_[number] = {.writes = std::move(writes)};
    unsent_writes_ += txn.writes.size();
    for (const RecordedWrite& write : txn.writes) {
      const uint64_t previous =
          std::exchange(last_txn_[KeyId(write.key)], number);
      if (previous == 0 || previous == number) continue;
      txns_.at(previous).followers.push_back(number);
      ++txn.blockers;
    }
    if (txn.blockers == 0) ready_.insert(number);
  }

  void Finish(uint64_t number) {
    const Txn txn = std::move(txns_.extract(number).mapped());
    for (const RecordedWrite& write : txn.writes) {
      const auto last = last_txn_.find(KeyId(write.key));
      if (last != last_txn_.end() && last->second == number) {
        last_txn_.erase(last);
      }
    }
    for (const uint64_t follower : txn.followers) {
      if (--txns_.at(follower).blockers == 0) ready_.insert(follower);
    }
  }

  int64_t LeaseFor(uint64_t recorded) const {
    if (recorded == 0 || state_->leases.empty()) return 0;
    const auto found = state_->leases.lower_bound(recorded);
    return (found != state_->leases.end() ? found : state_->leases.begin())
        ->second;
  }

  void ReadWrite() {
    ahead_.reset();
    if (prelude_) {
      if (prelude_lines_ == state_->prelude.size()) return;
      reader_.SkipTo(state_->prelude[prelude_lines_++]);
    }
    auto next = reader_.Next();
    pacer_->Fail(next.status());
    if (next.ok()) ahead_ = std::move(*next);
    if (prelude_ && ahead_) ahead_->kind = RecordedWrite::Kind::kCreate;
  }

  std::vector<RecordedWrite> ReadTransaction() {
    std::vector<RecordedWrite> writes;
    for (uint64_t bytes = 0; ahead_; ReadWrite()) {
      bytes += state_->prefix.size() + ahead_->key.size() + ahead_->value_bytes;
      if (!writes.empty() &&
          (ahead_->transaction != writes.front().transaction ||
           writes.size() == limits::kMaxTxnOps || bytes > kTxnBytes)) {
        break;
      }
      writes.push_back(*ahead_);
    }
    return writes;
  }

  RecordingReader reader_;
  ReplayState* const state_;
  const double speed_;
  const bool prelude_;
  Pacer* pacer_ = nullptr;
  size_t prelude_lines_ = 0;  // that have been read
  std::optional<RecordedWrite> ahead_;
  // Transactions are numbered from 1, in the order of the file.
  uint64_t txns_read_ = 0;
  std::unordered_map<uint64_t, Txn> txns_;
  std::unordered_map<uint64_t, uint64_t> last_txn_;  // in txns_, by KeyId
  std::set<uint64_t> ready_;  // unsent, and without blockers
  size_t unsent_writes_ = 0;
};

// Validates the file, finds the prelude, checks the quota, and grants the
// leases.
Status PrepareReplay(Cluster* cluster, const ReplayOptions& options,
                     ReplayState* state) {
  ASSIGN_OR_RETURN(RecordingReader reader, RecordingReader::Open(options.path));
  uint64_t bytes = 0, key_bytes = 0, microseconds = 0;
  uint64_t transaction = 0, transaction_line = 1;  // the line where it begins
  std::unordered_map<uint64_t, uint64_t> keys;     // the last line, by KeyId
  for (;;) {
    RETURN_IF_ERROR(cluster->monitor()->CheckInterrupt());
    const RecordingReader::Position position = reader.position();
    ASSIGN_OR_RETURN(const auto write, reader.Next());
    if (!write) break;
    bytes += write->key.size() + write->value_bytes;
    microseconds = write->microseconds;
    if (write->lease != 0 && state->leases.size() < kMaxLeases) {
      state->leases.emplace(write->lease, 0);
    }
    const uint64_t line = position.lines + 1;
    if (transaction != write->transaction) transaction_line = line;
    transaction = write->transaction;
    const uint64_t previous = std::exchange(keys[KeyId(write->key)], line);
    if (previous >= transaction_line) {
      return reader.LineError(
          Format("line {} has the same key in the same transaction; give one "
                 "of them another number",
                 previous));
    }
    if (previous != 0) continue;
    key_bytes += state->prefix.size() + write->key.size();
    if (write->kind != RecordedWrite::Kind::kCreate) {
      state->prelude.push_back(position);
    }
    if (keys.size() > kMaxDistinctKeys) {
      return InvalidArgumentError(
          Format("{} has more than {} distinct keys; replay a part of it",
                 options.path, kMaxDistinctKeys));
    }
  }
  if (keys.empty())
    return InvalidArgumentError(Format("{} has no writes", options.path));
  RETURN_IF_ERROR(
      cluster->CheckFits(bytes, keys.size(), key_bytes / keys.size()));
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
      return DataLossError(
          Format("{} is not the key's last write", Describe(row)));
    }
    return VerifyRow(row, found->second.bytes);
  });
  ASSIGN_OR_RETURN(
      const PaceResult listed,
      Pacer::Run(cluster, caller, &lister, {.activity = "verifying"}));
  RETURN_IF_ERROR(listed.overload);
  if (lister.rows() == state.values.size()) return Status::Ok();
  return DataLossError(
      Format("the cluster has {} of the {} keys that the replay left",
             lister.rows(), state.values.size()));
}

}  // namespace

StatusOr<Measurement> Replay(Cluster* cluster, const ReplayOptions& options) {
  ReplayState state{.cluster = cluster, .prefix = cluster->prefix()};
  RETURN_IF_ERROR(PrepareReplay(cluster, options, &state));
  ASSIGN_OR_RETURN(const auto caller, cluster->NewCaller(options.in_flight));
  const auto play = [&](bool prelude) -> StatusOr<PaceResult> {
    ASSIGN_OR_RETURN(auto reader, RecordingReader::Open(options.path));
    ReplayTraffic traffic(std::move(reader), &state,
                          prelude ? 0 : options.speed, prelude);
    return Pacer::Run(cluster, caller.get(), &traffic,
                      {.activity = prelude ? "creating keys" : "replaying",
                       .in_flight = options.in_flight,
                       .repeat_refused = prelude});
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
