#include "rpc/peer/snapshot_sender.h"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <future>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/long_step.h"
#include "rpc/peer/codec.h"
#include "rpc/peer/snapshot_rate.h"
#include "rpc/peer/zstd_stream.h"

namespace strata::rpc::peer {
namespace {

// The receiver makes the whole snapshot durable before it responds, and one
// that compresses its database copies that once more.
Duration SnapshotIdleTimeout(uint64_t database_bytes) {
  constexpr uint64_t kSlowBytesPerSecond = 50 << 20;
  return std::chrono::seconds(60 + database_bytes / kSlowBytesPerSecond);
}

Status Cut() { return UnavailableError("the transport has stopped"); }

// The number of attempts after a broken connection, and the first delay.
constexpr int kTries = 5;
constexpr Duration kFirstDelay = std::chrono::milliseconds(200);

constexpr Duration kLeastWait = std::chrono::milliseconds(5);

// The rate limiter catches up on at most this much lost time.
constexpr Duration kMostCredit = std::chrono::milliseconds(100);

// A rate limiter.
class Pace {
 public:
  explicit Pace(Time now) : due_(now) {}

  // Returns how long to wait after sending `bytes`, at `rate` in a second.
  Duration After(size_t bytes, uint64_t rate, Time now) {
    if (rate == 0) return Duration::zero();
    due_ = std::max(due_, now - kMostCredit) +
           Duration(static_cast<int64_t>(static_cast<double>(bytes) /
                                         static_cast<double>(rate) * 1e9));
    const Duration early = due_ - now;
    return early < kLeastWait ? Duration::zero() : early;
  }

 private:
  Time due_;  // of the bytes sent so far
};

bool IsLate(const raft::OutgoingSnapshot& snapshot, uint64_t sent_bytes) {
  const double due = snapshot.due();
  return due >= 1 || static_cast<double>(sent_bytes) <
                         due * static_cast<double>(snapshot.database_bytes);
}

// The message, then the database from `offset` on. Until the database has
// produced that byte, `sink` gets only empty pieces.
Status WriteBody(const raft::OutgoingSnapshot& snapshot, uint64_t offset,
                 const raft::OutgoingSnapshot::Sink& sink) {
  std::string head;
  MessageEncoder().Encode(snapshot.message, &head);
  const auto write = [&](std::string_view bytes) {
    const uint64_t skipped = std::min<uint64_t>(offset, bytes.size());
    offset -= skipped;
    bytes.remove_prefix(skipped);
    if (!bytes.empty() && !head.empty()) {
      RETURN_IF_ERROR(sink(std::exchange(head, {})));
    }
    return sink(bytes);
  };
  RETURN_IF_ERROR(snapshot.write_database(write));
  return head.empty() ? Status::Ok() : sink(head);
}

Status WriteCompressed(const raft::OutgoingSnapshot& snapshot, uint64_t offset,
                       const raft::OutgoingSnapshot::Sink& sink,
                       const raft::OutgoingSnapshot::Sink& pace) {
  ZstdWriter writer(sink, /*is_dense=*/snapshot.compressed.format != 0);
  RETURN_IF_ERROR(WriteBody(snapshot, offset, [&](std::string_view bytes) {
    RETURN_IF_ERROR(pace(bytes));
    return bytes.empty() ? Status::Ok() : writer.Write(bytes);
  }));
  return writer.Finish();
}

}  // namespace

// Runs a SnapshotRate while it exists. The samples are taken on another thread,
// because the sender's may be blocked just when writes are slow.
class SnapshotSender::AdaptiveRate {
 public:
  AdaptiveRate(HttpClient* sampler, LogProbe probe)
      : state_(std::make_shared<State>(sampler, std::move(probe))) {
    Sample(state_);
  }
  ~AdaptiveRate() {
    const MutexLock lock(&state_->mutex);
    state_->probe = nullptr;
  }

  // Counts `bytes` as sent, and returns the current rate.
  uint64_t Count(size_t bytes) {
    state_->sent_bytes += bytes;
    return state_->bytes_per_second;
  }

 private:
  struct State {
    State(HttpClient* client, LogProbe log_probe)
        : sampler(client), probe(std::move(log_probe)), rate(client->Now()) {}

    HttpClient* const sampler;
    // The sender takes no lock: it has a low priority, and the sampler's thread
    // carries heartbeats.
    std::atomic<uint64_t> sent_bytes = 0;
    std::atomic<uint64_t> bytes_per_second = 0;
    Mutex mutex;
    LogProbe probe GUARDED_BY(mutex);  // null: the transfer has ended
    SnapshotRate rate GUARDED_BY(mutex);
  };

  static void Sample(const std::shared_ptr<State>& state) {
    {
      const MutexLock lock(&state->mutex);
      if (state->probe == nullptr) return;
      const LogEnds ends = state->probe();
      state->rate.Sample(state->sampler->Now(), ends.logged, ends.applied,
                         state->sent_bytes);
      state->bytes_per_second = state->rate.bytes_per_second();
    }
    state->sampler->After(SnapshotRate::kSamplePeriod,
                          [state] { Sample(state); });
  }

  const std::shared_ptr<State> state_;
};

// What the attempts to send one snapshot share.
struct SnapshotSender::Transfer {
  const raft::OutgoingSnapshot& snapshot;
  bool is_strata;
  std::string name;  // empty unless is_strata
  LongStep step;
  std::unique_ptr<AdaptiveRate> rate;  // null: it is fixed
};

void SnapshotSender::Send(raft::OutgoingSnapshot snapshot, bool is_strata,
                          LogProbe probe) {
  const MutexLock lock(&mutex_);
  if (stopped_) return snapshot.done(false);
  try {
    if (thread_ == nullptr)
      thread_ = NewThreadedLoop("snapshot-out", ThreadPriority::kLow);
  } catch (const std::system_error&) {
    return snapshot.done(false);  // raft sends it again
  }
  auto shared = std::make_shared<raft::OutgoingSnapshot>(std::move(snapshot));
  thread_->Post([this, shared, is_strata, probe = std::move(probe)] {
    const std::string to = HexId(shared->message.to.value());
    SnapshotCounters* const counters = &options_.counters->snapshots_sent;
    ++counters->under_way;
    const Time began = options_.client->Now();
    const bool to_strata = Negotiate(shared.get(), is_strata);
    const Status status = SendAll(*shared, to_strata, probe);
    counters->Ended(status.ok(), options_.client->Now() - began);
    if (!status.ok()) {
      options_.logger->Warn("failed to send database snapshot",
                            {{"remote-peer-id", to}, {"error", status}});
    }
    shared->done(status.ok());
  });
}

std::shared_ptr<Fetch> SnapshotSender::Begin(
    FetchRequest request, std::function<void(StatusOr<HttpResponse>)> done) {
  const MutexLock lock(&mutex_);
  if (stopped_) return nullptr;
  fetch_ = FetchWhole(options_.client, std::move(request), std::move(done));
  return fetch_;
}

bool SnapshotSender::stopped() {
  const MutexLock lock(&mutex_);
  return stopped_;
}

void SnapshotSender::Wait(Duration delay) {
  if (delay == Duration::zero()) return;
  auto over = std::make_shared<std::promise<void>>();
  options_.client->After(delay, [over] { over->set_value(); });
  // Bounded, because a stopped client runs no callbacks.
  over->get_future().wait_for(2 * delay);
}

// Returns nullopt if the receiver is unreachable or, like etcd, does not
// support the query.
std::optional<SnapshotSender::Progress> SnapshotSender::QueryProgress(
    const std::string& name) {
  FetchRequest request;
  request.url = options_.urls->Pick();
  request.path = "/raft/snapshot/progress/" + name;
  const std::string url = request.url;
  request.headers = options_.headers();
  request.own_connection = true;
  auto answer = std::make_shared<std::promise<StatusOr<HttpResponse>>>();
  if (Begin(std::move(request), [answer](auto response) {
        answer->set_value(std::move(response));
      }) == nullptr) {
    return std::nullopt;
  }
  const StatusOr<HttpResponse> response = answer->get_future().get();
  if (!response.ok()) options_.urls->Failed(url);
  if (!response.ok() || response->status != 200) return std::nullopt;
  // The second number is optional, and a space precedes it.
  Progress progress;
  const char* const end = response->body.data() + response->body.size();
  const char* const next =
      std::from_chars(response->body.data(), end, progress.bytes).ptr;
  if (next != end) std::from_chars(next + 1, end, progress.compressed_format);
  return progress;
}

bool SnapshotSender::Negotiate(raft::OutgoingSnapshot* snapshot,
                               bool is_strata) {
  const auto compressed = std::exchange(snapshot->compressed, {});
  if (is_strata && compressed.format == 0) return true;
  // A new member may need a snapshot before it has opened a stream, whose
  // headers would show that it runs Strata.
  const std::optional<Progress> receiver = QueryProgress("none");
  if (!receiver) return is_strata;
  if (compressed.format != 0 &&
      compressed.format == receiver->compressed_format) {
    snapshot->compressed = compressed;  // stays set only if it is what is sent
    snapshot->write_database = compressed.write;
    snapshot->database_bytes = compressed.bytes;
    options_.logger->Info(
        "sending the database in its compressed form",
        {{"remote-peer-id", HexId(snapshot->message.to.value())},
         {"bytes", compressed.bytes}});
  }
  return true;
}

Status SnapshotSender::SendAll(const raft::OutgoingSnapshot& snapshot,
                               bool is_strata, const LogProbe& probe) {
  const raft::SnapshotMetadata& metadata = snapshot.message.snapshot->metadata;
  // Another image of the same entry may have other bytes.
  const std::string name =
      is_strata ? HexId(metadata.index.value()) + "-" +
                      std::to_string(options_.client->Now().count())
                : "";
  // One that is due from the start replaces one that came too late.
  const bool adapts = probe != nullptr && snapshot.due() < 1;
  Transfer transfer{
      snapshot, is_strata, name,
      LongStep(options_.logger,
               Format("sending a snapshot to {}",
                      HexId(snapshot.message.to.value())),
               LongStep::Unit::kBytes, snapshot.database_bytes),
      adapts ? std::make_unique<AdaptiveRate>(options_.sampler, probe)
             : nullptr};
  Outcome outcome = SendFrom(&transfer, 0);
  Duration delay = kFirstDelay;
  for (int tries = 1; tries < kTries && is_strata && outcome.broken; ++tries) {
    if (stopped()) break;
    Wait(delay);
    delay *= 2;
    const std::optional<Progress> progress = QueryProgress(name);
    // The receiver may have the data, even if it cannot respond now.
    if (!progress.has_value()) continue;
    options_.logger->Info("resuming an interrupted snapshot transfer",
                          {{"from-byte", progress->bytes}});
    outcome = SendFrom(&transfer, progress->bytes);
  }
  return outcome.status;
}

FetchRequest SnapshotSender::MakeRequest(const Transfer& transfer,
                                         uint64_t offset) const {
  FetchRequest request;
  request.url = options_.urls->Pick();
  request.method = "POST";
  request.path = "/raft/snapshot";
  request.headers = options_.headers();
  request.headers.emplace_back("Content-Type", "application/octet-stream");
  request.own_connection = true;
  if (transfer.is_strata) {
    if (options_.compress) {
      request.headers.emplace_back("Content-Encoding", "zstd");
    }
    request.headers.emplace_back("X-Strata-Snapshot", transfer.name);
    request.headers.emplace_back("X-Strata-Offset", std::to_string(offset));
    request.headers.emplace_back(
        "X-Strata-Bytes", std::to_string(transfer.snapshot.database_bytes));
    if (transfer.rate != nullptr)
      request.headers.emplace_back("X-Strata-Rate", "adaptive");
  }
  request.streams_body = true;
  request.idle_timeout = SnapshotIdleTimeout(transfer.snapshot.database_bytes);
  return request;
}

// The request begins only when there are bytes to send. A large state can take
// longer to produce the first one than either end lets a connection idle.
SnapshotSender::Outcome SnapshotSender::SendFrom(Transfer* transfer,
                                                 uint64_t offset) {
  const raft::OutgoingSnapshot& snapshot = transfer->snapshot;
  const bool compress = transfer->is_strata && options_.compress;
  const FetchRequest request = MakeRequest(*transfer, offset);
  const std::string& url = request.url;
  auto answer = std::make_shared<std::promise<StatusOr<HttpResponse>>>();
  std::shared_ptr<Fetch> fetch;
  Pace pace(options_.client->Now());
  uint64_t sent = offset;
  const auto wait = [&](std::string_view bytes) {
    if (bytes.empty()) return stopped() ? Cut() : Status::Ok();
    if (fetch == nullptr) {
      fetch = Begin(request, [answer](auto response) {
        answer->set_value(std::move(response));
      });
      if (fetch == nullptr) return Cut();
      transfer->step.Resume(offset);
    }
    const uint64_t rate = transfer->rate != nullptr
                              ? transfer->rate->Count(bytes.size())
                              : options_.bytes_per_second;
    if (!IsLate(snapshot, sent)) {
      Wait(pace.After(bytes.size(), rate, options_.client->Now()));
    }
    sent += bytes.size();
    transfer->step.Set(sent);
    return Status::Ok();
  };
  const auto send = [&](std::string_view bytes) {
    options_.counters->sent_bytes += bytes.size();
    return fetch->Write(bytes);
  };
  const Status status =
      compress ? WriteCompressed(snapshot, offset, send, wait)
               : WriteBody(snapshot, offset, [&](std::string_view bytes) {
                   RETURN_IF_ERROR(wait(bytes));
                   return bytes.empty() ? Status::Ok() : send(bytes);
                 });
  if (fetch == nullptr) return {.status = status};
  if (status.ok()) {
    fetch->EndBody();
  } else {
    fetch->Cancel();
  }
  const StatusOr<HttpResponse> response = answer->get_future().get();
  if (response.ok() && response->status == kNoContent) return {};
  options_.urls->Failed(url);
  if (response.ok()) {
    return {.status = UnavailableError(
                Format("{} {}", response->status, response->body))};
  }
  // A read error is permanent, so it is not retried.
  const bool broken = status.ok() || status.code() == Code::kUnavailable;
  return {.status = status.ok() ? response.status() : status, .broken = broken};
}

void SnapshotSender::Stop() {
  std::unique_ptr<Loop> thread;
  {
    const MutexLock lock(&mutex_);
    stopped_ = true;
    if (fetch_ != nullptr) fetch_->Cancel();
    thread = std::move(thread_);
  }
}

}  // namespace strata::rpc::peer
