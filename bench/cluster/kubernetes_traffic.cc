#include "bench/cluster/kubernetes_traffic.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

// Rates are per node and second.
struct KindModel {
  const char* directory;
  size_t value_bytes;
  double writes;
};
constexpr double kPodRate = 0.01;
constexpr uint64_t kPodWrites = 6;  // a create, four updates and a delete
constexpr std::array<KindModel, 4> kKindModels = {{
    {"leases/kube-node-lease/", 600, 1.0 / 10},
    {"minions/", 8000, 1.0 / 300},
    {"pods/default/", kPodBytes, kPodRate * kPodWrites},
    {"events/default/", 700, kPodRate * 4},
}};
constexpr double kGetRate = 0.05;

constexpr uint64_t kEventsPerLease = 1000;
constexpr Duration kEventTtl = std::chrono::hours(1);
constexpr Duration kShortestEventTtl = std::chrono::seconds(30);
// Kubernetes compacts every five minutes, which is a twelfth of the TTL.
constexpr int kCompactionsPerTtl = 12;
// A lease gets new events for this share of the TTL.
constexpr int kLeasesPerTtl = 10;

Duration EventTtl(const KubernetesOptions& options) {
  if (options.compact_every == Duration::zero()) return kEventTtl;
  return std::max(kShortestEventTtl,
                  kCompactionsPerTtl * options.compact_every);
}

uint64_t StampOf(Clock::time_point due) {
  return static_cast<uint64_t>(due.time_since_epoch().count());
}

}  // namespace

std::vector<std::string> KubernetesTraffic::SeriesNames() {
  return {"node lease", "node status", "pod", "event", "get", "watch lag"};
}

KubernetesTraffic::KubernetesTraffic(Cluster* cluster,
                                     const KubernetesOptions& options,
                                     const DriveOptions& drive)
    : cluster_(cluster),
      options_(options),
      drive_(drive),
      pod_spacing_(static_cast<uint64_t>(options.nodes * kPodRate) + 1),
      pods_(std::max(uint64_t{options.nodes} * options.pods_per_node,
                     kPodWrites * pod_spacing_)),
      key_bytes_(
          NumberedKey(cluster->prefix() + kKindModels[kNodeLease].directory, 0)
              .size()),
      random_(drive.seed) {
  for (const KindModel& model : kKindModels) {
    const auto series = static_cast<SeriesIndex>(kinds_.size());
    const std::string prefix = cluster->prefix() + model.directory;
    kinds_.push_back({.series = series,
                      .prefix = prefix,
                      .value_bytes = model.value_bytes,
                      .audit = WatchAudit({.prefix = prefix,
                                           .value_bytes = model.value_bytes,
                                           .keys_expire = series == kEvent,
                                           .lag_series = kWatchLag})});
  }
}

double KubernetesTraffic::requests_per_second() const {
  double rate = kGetRate;
  for (const KindModel& model : kKindModels) rate += model.writes;
  return rate * options_.nodes;
}

double KubernetesTraffic::bytes_per_second() const {
  double rate = -kPodRate * kKindModels[kPod].value_bytes;  // the deletes
  for (const KindModel& model : kKindModels) {
    rate += model.writes * model.value_bytes;
  }
  return rate * options_.nodes;
}

uint64_t KubernetesTraffic::initial_bytes() const {
  return options_.nodes *
             (kinds_[kNodeLease].value_bytes + kinds_[kNode].value_bytes) +
         pods_ * kinds_[kPod].value_bytes;
}

std::chrono::seconds KubernetesTraffic::LeaseTtl(
    const KubernetesOptions& options) {
  const Duration ttl = EventTtl(options);
  return std::chrono::ceil<std::chrono::seconds>(ttl + ttl / kLeasesPerTtl);
}

void KubernetesTraffic::AddStream(decltype(Stream::send) send,
                                  double per_second, Duration delay) {
  streams_.push_back({.send = send,
                      .interval_ns = 1e9 / per_second,
                      .first = preloaded_ + delay});
}

Status KubernetesTraffic::StartWrites() {
  using Self = KubernetesTraffic;
  const double nodes = options_.nodes;
  AddStream(&Self::RenewLease, nodes * kKindModels[kNodeLease].writes);
  AddStream(&Self::UpdateNode, nodes * kKindModels[kNode].writes);
  AddStream(&Self::ChangePod, nodes * kKindModels[kPod].writes);
  AddStream(&Self::CreateEvent, nodes * kKindModels[kEvent].writes);
  lease_ = cluster_->NewLease();
  lease_granted_ = Clock::now();
  return cluster_
      ->Call(kGrantMethod, EncodeGrant(lease_, LeaseTtl(options_).count()))
      .status();
}

void KubernetesTraffic::PreloadInterval() {
  phase_ = Phase::kPreload;
  preloaded_ += options_.compact_every;
  compact_to_ = revision_;
}

void KubernetesTraffic::StartLoad() {
  using Self = KubernetesTraffic;
  phase_ = Phase::kLoad;
  AddStream(&Self::Get, options_.nodes * kGetRate);
  if (options_.compact_every > Duration::zero()) {
    // The compaction of a preloaded history belongs to the measured time.
    AddStream(&Self::Compact, 1 / Seconds(options_.compact_every),
              options_.preload_history ? drive_.warm_up : Duration::zero());
  }
  if (options_.relist) {
    AddStream(&Self::Relist, 1 / Seconds(drive_.warm_up + drive_.duration),
              drive_.warm_up + drive_.duration / 2);
  }
}

void KubernetesTraffic::Begin(Pacer* pacer) {
  pacer_ = pacer;
  if (phase_ != Phase::kLoad) return;
  for (Kind& kind : kinds_) {
    for (uint32_t i = 0; i < options_.api_servers; ++i) {
      kind.audit.Watch(pacer, revision_ + 1);
    }
  }
}

Duration KubernetesTraffic::NextDue() {
  if (phase_ == Phase::kCreate) {
    progress_ = 1.0 * kinds_[kPod].end() / pods_;
    return kinds_[kPod].end() < pods_ ? kClosedLoop : kEnded;
  }
  for (size_t i = 0; i < streams_.size(); ++i) {
    if (streams_[i].due() < streams_[next_stream_].due()) next_stream_ = i;
  }
  const Duration due = streams_[next_stream_].due() - preloaded_;
  if (phase_ == Phase::kLoad) return due;
  progress_ = 1 + Seconds(due) / Seconds(options_.compact_every);
  return due < Duration::zero() ? kClosedLoop : kEnded;
}

void KubernetesTraffic::SendNext(Pacer*, Clock::time_point due) {
  if (phase_ == Phase::kCreate) return CreateNext(due);
  Stream& stream = streams_[next_stream_];
  (this->*stream.send)(stream.step++, due);
}

void KubernetesTraffic::CreateNext(Clock::time_point due) {
  Create(&kinds_[kinds_[kNodeLease].end() < options_.nodes ? kNodeLease
                 : kinds_[kNode].end() < options_.nodes    ? kNode
                                                           : kPod],
         due);
}

void KubernetesTraffic::RenewLease(uint64_t step, Clock::time_point due) {
  Submit(&kinds_[kNodeLease], {.number = step % options_.nodes, .due = due});
}

void KubernetesTraffic::UpdateNode(uint64_t step, Clock::time_point due) {
  Submit(&kinds_[kNode], {.number = step % options_.nodes, .due = due});
}

// Each cycle creates a pod, updates four young ones, and deletes the oldest.
void KubernetesTraffic::ChangePod(uint64_t step, Clock::time_point due) {
  Kind* const pods = &kinds_[kPod];
  const uint64_t cycle = step / kPodWrites, stage = step % kPodWrites;
  if (stage == 0) return Create(pods, due);
  const bool erase = stage == kPodWrites - 1;
  Submit(pods, {.number = erase ? cycle : pods_ + cycle - stage * pod_spacing_,
                .erase = erase,
                .due = due});
}

void KubernetesTraffic::CreateEvent(uint64_t, Clock::time_point due) {
  Create(&kinds_[kEvent], due);
  if (++lease_events_ < kEventsPerLease &&
      due - lease_granted_ < EventTtl(options_) / kLeasesPerTtl) {
    return;
  }
  expiries_.emplace_back(due + LeaseTtl(options_), lease_events_);
  for (; expiries_.front().first < due; expiries_.pop_front()) {
    cluster_->CountKeys(-expiries_.front().second, key_bytes_);
  }
  lease_events_ = 0;
  lease_granted_ = due;
  const int64_t lease = cluster_->NewLease();
  pacer_->Send(Pacer::kUntimed, due, kGrantMethod,
               EncodeGrant(lease, LeaseTtl(options_).count()),
               [this, lease](std::string_view) {
                 lease_ = lease;
                 return Status::Ok();
               });
}

void KubernetesTraffic::Create(Kind* kind, Clock::time_point due) {
  kind->objects.emplace_back();
  cluster_->CountKeys(1, key_bytes_);
  Submit(kind, {.number = kind->end() - 1, .due = due});
}

void KubernetesTraffic::Submit(Kind* kind, const Write& write) {
  Object& object = kind->at(write.number);
  if (std::exchange(object.busy, true)) {
    kind->waiting.emplace(write.number, write);
    return pacer_->Hold(1);
  }
  const std::string key = NumberedKey(kind->prefix, write.number);
  std::string txn = EncodeGuard(key, object.mod_revision);
  object.erased = write.erase;
  if (write.erase) {
    cluster_->CountKeys(-1, key_bytes_);
    kind->audit.Deleting(key, write.due);
    AppendTxnDelete(key, &txn);
  } else {
    AppendTxnPut({.key = key,
                  .value_bytes = kind->value_bytes,
                  .stamp = StampOf(write.due),
                  .lease = kind->series == kEvent ? lease_ : 0,
                  .content = Content::kPod},
                 &txn);
  }
  pacer_->Send(kind->series, write.due, kTxnMethod, std::move(txn),
               [this, kind, write](std::string_view response) {
                 return Written(kind, write, response);
               });
}

Status KubernetesTraffic::Written(Kind* kind, const Write& write,
                                  std::string_view response) {
  Object& object = kind->at(write.number);
  const std::string key = NumberedKey(kind->prefix, write.number);
  const int64_t revision = RevisionOf(response);
  if (client::NumberIn(response, 2) == 0 || revision <= object.mod_revision) {
    return DataLossError(
        Format("a transaction did not find the acknowledged write of {}",
               Describe({.key = key, .mod_revision = object.mod_revision})));
  }
  object.mod_revision = revision;
  object.stamp = write.erase ? 0 : StampOf(write.due);
  object.busy = false;
  revision_ = std::max(revision_, revision);
  if (phase_ == Phase::kLoad)
    kind->audit.Acknowledged(key, revision, object.stamp);

  const auto next = kind->waiting.lower_bound(write.number);
  if (next != kind->waiting.end() && next->first == write.number) {
    pacer_->Hold(-1);
    Submit(kind, kind->waiting.extract(next).mapped());
  }
  // Events are never read or written again.
  while (!kind->objects.empty() && !kind->objects.front().busy &&
         (kind->objects.front().erased || kind->series == kEvent)) {
    kind->objects.pop_front();
    ++kind->first;
  }
  return Status::Ok();
}

void KubernetesTraffic::Get(uint64_t step, Clock::time_point due) {
  Kind* const kind = &kinds_[step % kEvent];
  const uint64_t number = kind->first + random_.Below(kind->objects.size());
  pacer_->Send(kGet, due, kRangeMethod,
               EncodeRange(NumberedKey(kind->prefix, number)),
               [this, kind, number,
                before = kind->at(number)](std::string_view response) {
                 return VerifyGet(kind, number, before, response);
               });
}

// `before` is what had been acknowledged when the get was sent.
Status KubernetesTraffic::VerifyGet(Kind* kind, uint64_t number,
                                    const Object& before,
                                    std::string_view response) {
  const Row row = DecodeRow(client::BytesIn(response, kRowsField));
  const std::string key = NumberedKey(kind->prefix, number);
  if (row.key.empty() && (before.mod_revision == 0 || number < kind->first ||
                          kind->at(number).erased)) {
    return Status::Ok();
  }
  if (row.key != key || row.mod_revision < before.mod_revision ||
      (row.mod_revision == before.mod_revision &&
       row.stamp() != before.stamp)) {
    return DataLossError(
        Format("a linearizable get did not return the acknowledged write of {}",
               Describe({.key = key, .mod_revision = before.mod_revision})));
  }
  return VerifyRow(row, kind->value_bytes, Content::kPod);
}

// Like Kubernetes, it compacts to the revision that it saw one interval ago.
void KubernetesTraffic::Compact(uint64_t, Clock::time_point due) {
  const int64_t revision = std::exchange(compact_to_, revision_);
  if (revision == 0) return;
  for (Kind& kind : kinds_) kind.audit.Compacting(revision);
  pacer_->Send(Pacer::kUntimed, due, kCompactMethod,
               EncodeCompact(revision, /*physical=*/false),
               [](std::string_view) { return Status::Ok(); });
}

void KubernetesTraffic::Relist(uint64_t, Clock::time_point due) {
  for (const Kind& kind : kinds_) {
    const size_t bytes = kind.value_bytes;
    listers_
        .emplace_back(kind.prefix, bytes, Pacer::kUntimed,
                      [bytes](const Row& row) {
                        return VerifyRow(row, bytes, Content::kPod);
                      })
        .SendNext(pacer_, due);
  }
}

bool KubernetesTraffic::Settled(Pacer* pacer) {
  if (phase_ != Phase::kLoad) return true;
  for (Lister& lister : listers_) {
    if (!lister.Settled(pacer)) return false;
  }
  const Clock::time_point now = Clock::now();
  if (settling_since_ == Clock::time_point()) settling_since_ = now;
  for (const Kind& kind : kinds_) {
    const Clock::time_point heard =
        std::max(settling_since_, kind.audit.last_event());
    if (!kind.audit.CaughtUp() && now < heard + cluster_->timeout()) {
      return false;
    }
  }
  for (const Kind& kind : kinds_) pacer->Fail(kind.audit.Verify());
  return true;
}

}  // namespace strata::bench
