#include "bench/cluster/large_store.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <filesystem>
#include <functional>
#include <future>
#include <iostream>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/cluster/bulk_work.h"
#include "bench/cluster/lister.h"
#include "bench/cluster/pacer.h"
#include "bench/cluster/steady_writes.h"
#include "bench/measure/format.h"
#include "bench/measure/process_stat.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

// One key in this many gets a second revision, for the compaction to remove.
constexpr uint64_t kUpdatedOneIn = 10;
// The steady updates may add one part in this many before they are compacted.
constexpr int64_t kExcessOneIn = 20;
// A compaction's cost includes this part of an interval after its response.
constexpr int kAftermathOneIn = 10;
constexpr Duration kStepTimeout = std::chrono::hours(1);
constexpr Duration kQuotaInterval = std::chrono::seconds(10);

// Sends the puts 0 to count - 1 in a closed loop.
class Filler : public Traffic {
 public:
  Filler(uint64_t count, std::function<std::string(uint64_t)> put)
      : count_(count), put_(std::move(put)) {}

  Duration NextDue() override { return next_ < count_ ? kClosedLoop : kEnded; }
  void SendNext(Pacer* pacer, Clock::time_point due) override {
    pacer->Send(Pacer::kNoSeries, due, kPutMethod, put_(next_++),
                [this](std::string_view response) {
                  revision = std::max(revision, RevisionOf(response));
                  return Status::Ok();
                });
  }
  double Progress() const override { return 1.0 * next_ / count_; }

  int64_t revision = 0;  // the highest that was acknowledged

 private:
  const uint64_t count_;
  const std::function<std::string(uint64_t)> put_;
  std::atomic<uint64_t> next_ = 0;
};

// What the members have used, in some time.
struct Cost {
  double cpu_seconds = 0;
  double written_bytes = 0;
  double revisions = 0;

  Cost operator-(const Cost& before) const {
    return {cpu_seconds - before.cpu_seconds,
            written_bytes - before.written_bytes, revisions - before.revisions};
  }
};

Metric MebibyteMetric(const char* name, double bytes) {
  return {name, "MiB", bytes / kMebibyte, Better::kNeither};
}

Metric RateMetric(const char* name, double bytes_per_second) {
  return {name, "MiB/s", bytes_per_second / kMebibyte, Better::kHigher};
}

// The steps. With a rate, the steady updates start with the first step that is
// measured UnderLoad, and go on until a restart, the removal of a backup or a
// floor stops them.
class LargeStore {
 public:
  LargeStore(Cluster* cluster, const LargeStoreOptions& options)
      : cluster_(cluster), servers_(cluster->servers()), options_(options) {}

  StatusOr<Measurement> Fill() {
    const uint64_t count = options_.keys + options_.old_revisions;
    RETURN_IF_ERROR(
        cluster_->CheckFits(StoredBytes(count), options_.keys, Key(0).size()));
    PutOf(0, 0);  // the first value builds the generator's tables
    auto measurement = Put("filling", count, [this](uint64_t number) {
      if (number >= options_.keys) return RandomUpdate();
      cluster_->CountKeys(1, Key(0).size());
      return PutOf(number, /*stamp=*/0);
    });
    history_from_ = HistoryStart();
    return measurement;
  }

  StatusOr<Measurement> List() {
    const auto verify = [this](const Row& row) {
      return VerifyRow(row, options_.value_bytes, options_.content);
    };
    Lister lister(cluster_->prefix(), options_.value_bytes, Pacer::kNoSeries,
                  verify, options_.keys);
    ASSIGN_OR_RETURN(Measurement measurement, UnderLoad([&] {
                       return Pace({.activity = "listing"}, &lister);
                     }));
    RETURN_IF_ERROR(CheckKeys("a list", lister.rows()));
    measurement.metrics.push_back(
        RateMetric("rate", PlainBytes(options_.keys) / measurement.seconds));
    if (lister.paged()) {
      measurement.notes.emplace_back(
          "a server without RangeStream was listed in pages.");
    }
    return measurement;
  }

  StatusOr<Measurement> Count() {
    return UnderLoad([&]() -> StatusOr<Measurement> {
      Status counted;
      ASSIGN_OR_RETURN(Measurement measurement, Await("counting", [&] {
                         counted = CountKeys(/*endpoint=*/"");
                         return true;
                       }));
      RETURN_IF_ERROR(counted);
      return measurement;
    });
  }

  // One interval without a compaction, on members that have just started. Like
  // any in service, they were compacted before that.
  StatusOr<Measurement> Steady() {
    StopWrites();
    RETURN_IF_ERROR(CompactHistory("preparing").status());
    for (size_t i = 0; i < servers_->endpoints().size(); ++i)
      RETURN_IF_ERROR(RestartMember(i).status());
    RETURN_IF_ERROR(StartWrites());
    const Cost before = ReadCost();
    ASSIGN_OR_RETURN(Measurement measurement, UnderLoad([&] {
                       return Wait("writing", options_.compact_every);
                     }));
    steady_ = ReadCost() - before;
    if (steady_.revisions == 0) return UnavailableError("no write succeeded");
    measurement.metrics.insert(
        measurement.metrics.end(),
        {{"CPU time", "µs/op", 1e6 * steady_.cpu_seconds / steady_.revisions},
         {"written", "B/op", steady_.written_bytes / steady_.revisions}});
    return measurement;
  }

  // Its cost is what the members use beyond the steady rate. Its share compares
  // that with the cost of writing as many revisions as it removes.
  StatusOr<Measurement> PeriodicCompaction() {
    RETURN_IF_ERROR(Wait("writing", next_compaction_ - Clock::now()).status());
    next_compaction_ = Clock::now() + options_.compact_every;
    const Cost before = ReadCost();
    const int64_t from = history_from_;
    ASSIGN_OR_RETURN(Measurement measurement,
                     UnderLoad([&] { return CompactHistory("compacting"); }));
    RETURN_IF_ERROR(
        Wait("writing", options_.compact_every / kAftermathOneIn).status());
    const Cost used = ReadCost() - before;
    const auto removed = static_cast<double>(history_from_ - from);
    const auto add = [&](double Cost::* kind, Metric own, const char* share) {
      const double per_write = steady_.*kind / steady_.revisions;
      const double extra =
          std::max(0.0, used.*kind - per_write * used.revisions);
      own.value *= extra;
      measurement.metrics.push_back(std::move(own));
      measurement.metrics.push_back(
          {share, "%",
           extra > 0 ? 100 * extra / (extra + per_write * removed) : 0});
    };
    measurement.metrics.push_back({"revisions", "", removed, Better::kNeither});
    add(&Cost::cpu_seconds, {"own CPU time", "s", 1}, "CPU share");
    add(&Cost::written_bytes, {"own writes", "MiB", 1 / kMebibyte},
        "written share");
    return measurement;
  }

  StatusOr<Measurement> Compact() {
    const uint64_t updated = (options_.keys - 1) / kUpdatedOneIn + 1;
    RETURN_IF_ERROR(Put("updating", updated, [this](uint64_t number) {
                      return PutOf(number, ++stamp_);
                    }).status());
    return UnderLoad([&] { return CompactTo("compacting", Acknowledged()); });
  }

  StatusOr<Measurement> Defragment() {
    return UnderLoad([&] {
      return AwaitCall("defragmenting", "/etcdserverpb.Maintenance/Defragment",
                       "");
    });
  }

  StatusOr<Measurement> Restart() {
    if (options_.rate == 0) return RestartMember(0);
    StopWrites();
    StatusOr<Measurement> measurement = Measurement();
    if (servers_->endpoints().size() < 3) {
      // The writes only leave a log to replay, for nothing serves them later.
      RETURN_IF_ERROR(StartWrites());
      measurement = RestartMember(0);
    } else {
      StatusOr<size_t> leader = size_t{0};
      RETURN_IF_ERROR(Await("finding the leader", [&] {
                        return (leader = cluster_->FindLeader()).ok();
                      }).status());
      const size_t follower = *leader == 0 ? 1 : 0;
      RETURN_IF_ERROR(StartWrites(/*skipped=*/follower));
      measurement = UnderLoad([&] { return RestartMember(follower); });
    }
    StopWrites();
    return measurement;
  }

  StatusOr<Measurement> Backup() {
    auto measurement = UnderLoad([&] { return SaveBackup(); });
    if (std::ranges::count(options_.steps, "restore") == 0 && measurement.ok())
      RETURN_IF_ERROR(RemoveBackup());
    return measurement;
  }

  StatusOr<Measurement> Restore() {
    if (backup_ == nullptr) RETURN_IF_ERROR(SaveBackup().status());
    RETURN_IF_ERROR(CheckSpace("the restored member", DatabaseBytes(0)));
    ServerOptions options = servers_->options();
    options.members = 1;
    options.snapshot = backup_->path();
    std::unique_ptr<LocalServers> restored;
    auto measurement = UnderLoad([&]() -> StatusOr<Measurement> {
      ASSIGN_OR_RETURN(restored, LocalServers::Start(options));
      return AwaitNewMember("restoring", restored.get(), [&] {
        return cluster_->Probe(restored->endpoints().front()).ok();
      });
    });
    RETURN_IF_ERROR(measurement.status());
    RETURN_IF_ERROR(CountKeys(restored->endpoints().front()));
    restored = nullptr;
    RETURN_IF_ERROR(RemoveBackup());
    return measurement;
  }

  StatusOr<Measurement> Join() {
    RETURN_IF_ERROR(CheckSpace("the new member", DatabaseBytes(0)));
    ASSIGN_OR_RETURN(const std::string peer_url, servers_->Add());
    std::string request;
    wire::AppendBytes(&request, 1, peer_url);
    wire::AppendUint(&request, 2, 1);  // as a learner
    // A cluster accepts a member only when the others have been up for a while.
    Status added;
    RETURN_IF_ERROR(
        Await("announcing a member", [&] {
          added = cluster_->Call("/etcdserverpb.Cluster/MemberAdd", request)
                      .status();
          return added.code() != Code::kUnavailable;
        }).status());
    RETURN_IF_ERROR(added);
    return UnderLoad([&]() -> StatusOr<Measurement> {
      RETURN_IF_ERROR(servers_->StartAdded());
      // Under load a member is always a little behind, so by one poll.
      int64_t wanted = Acknowledged();
      return AwaitNewMember("adding a member", servers_, [&] {
        return HasRevision(servers_->endpoints().back(), /*serializable=*/true,
                           std::exchange(wanted, Acknowledged()));
      });
    });
  }

  StatusOr<Measurement> Copy() {
    StopWrites();
    const uint64_t bytes = DatabaseBytes(0);
    RETURN_IF_ERROR(CheckSpace("the copy", bytes));
    ASSIGN_OR_RETURN(const auto copy,
                     BulkFile::Create(servers_->directory() + "/copy"));
    const Clock::time_point start = Clock::now();
    RETURN_IF_ERROR(
        CopyBulkFile(servers_->DatabaseFolder(0) + "/db", copy.get(), [&] {
          Show("copying", Clock::now() - start, 1.0 * copy->bytes() / bytes);
          return cluster_->monitor()->CheckInterrupt();
        }));
    Measurement measurement{.seconds = Seconds(Clock::now() - start)};
    AddFileMetrics(*copy, &measurement);
    return measurement;
  }

  // Its time is what one core would need to compress all the values.
  StatusOr<Measurement> Codec() {
    StopWrites();
    cluster_->monitor()->Show("timing the codec");
    const uint64_t count = options_.keys + options_.old_revisions;
    const auto value = [this](uint64_t number) {
      return std::string(client::BytesIn(PutOf(number, number), 2));
    };
    ASSIGN_OR_RETURN(const CodecSpeed speed, MeasureCodec(value, count));
    return Measurement{
        .seconds = PlainBytes(count) / speed.compress,
        .metrics = {
            {"time to decompress", "s", PlainBytes(count) / speed.decompress},
            RateMetric("compress", speed.compress),
            RateMetric("decompress", speed.decompress),
            {"ratio", "", speed.ratio, Better::kHigher}}};
  }

  // Keeps the steady updates from growing the store from step to step.
  Status TrimHistory() {
    const auto revisions =
        static_cast<int64_t>(options_.keys + options_.old_revisions);
    if (options_.rate == 0 || servers_ == nullptr ||
        HistoryStart() - history_from_ <= revisions / kExcessOneIn) {
      return Status::Ok();
    }
    return CompactHistory("trimming the history").status();
  }

 private:
  using Step = std::function<StatusOr<Measurement>()>;

  std::string Key(uint64_t number) const {
    return NumberedKey(cluster_->prefix(), number);
  }

  std::string PutOf(uint64_t number, uint64_t stamp) const {
    return EncodePut({.key = Key(number),
                      .value_bytes = options_.value_bytes,
                      .stamp = stamp,
                      .content = options_.content});
  }

  // Thread-safe.
  std::string RandomUpdate() {
    const uint64_t stamp = ++stamp_;
    return PutOf(Scatter(stamp) % options_.keys, stamp);
  }

  double PlainBytes(uint64_t values) const {
    return static_cast<double>(values * options_.value_bytes);
  }

  uint64_t StoredBytes(uint64_t values) const {
    const uint64_t bytes = values * options_.value_bytes;
    return options_.content == Content::kPod ? cluster_->StoredPodBytes(bytes)
                                             : bytes;
  }

  uint64_t DatabaseBytes(size_t member) const {
    return AllocatedBytes(servers_->DatabaseFolder(member));
  }

  // The revision of the last write.
  int64_t Acknowledged() {
    if (writes_) revision_ = std::max(revision_, writes_->revision());
    return revision_;
  }

  int64_t HistoryStart() {
    return Acknowledged() - static_cast<int64_t>(options_.old_revisions);
  }

  Cost ReadCost() {
    // The processes' own counts overstate a compaction's scattered pages.
    const auto on_device = DeviceWrittenBytes(servers_->directory());
    const Usage usage = servers_->ReadUsage();
    return {usage.cpu_seconds.value_or(0),
            static_cast<double>(
                on_device.value_or(usage.written_bytes.value_or(0))),
            static_cast<double>(Acknowledged())};
  }

  Status StartWrites(std::optional<size_t> skipped = {}) {
    ASSIGN_OR_RETURN(auto caller,
                     cluster_->NewCaller(options_.in_flight, skipped));
    writes_ = std::make_unique<SteadyWrites>(cluster_, std::move(caller),
                                             options_.rate,
                                             [this] { return RandomUpdate(); });
    writes_->Begin();
    RETURN_IF_ERROR(Wait("warming up", options_.warm_up).status());
    return writes_->End().status();
  }

  void StopWrites() {
    Acknowledged();
    writes_ = nullptr;
  }

  StatusOr<Measurement> UnderLoad(const Step& step) {
    if (options_.rate == 0) return step();
    if (writes_ == nullptr) RETURN_IF_ERROR(StartWrites());
    writes_->Begin();
    ASSIGN_OR_RETURN(Measurement measurement, step());
    ASSIGN_OR_RETURN(const SteadyWrites::Window window, writes_->End());
    AddWriteResults(window, &measurement);
    return measurement;
  }

  bool HasRevision(const std::string& endpoint, bool serializable,
                   int64_t revision) {
    const auto response = cluster_->Probe(endpoint, serializable);
    return response.ok() && RevisionOf(*response) >= revision;
  }

  Status CheckKeys(const std::string& what, uint64_t found) const {
    if (found == options_.keys) return Status::Ok();
    return DataLossError(
        Format("{} returned {} of {} keys", what, found, options_.keys));
  }

  Status CountKeys(const std::string& endpoint) {
    constexpr uint32_t kCountOnly = 9, kCount = 4;
    std::string request =
        EncodeRange(cluster_->prefix(), PrefixEnd(cluster_->prefix()));
    wire::AppendUint(&request, kCountOnly, 1);
    ASSIGN_OR_RETURN(
        const std::string response,
        cluster_->Call(kRangeMethod, request, {.endpoint = endpoint}));
    return CheckKeys("a count",
                     static_cast<uint64_t>(client::NumberIn(response, kCount)));
  }

  // A full disk would stop the servers, which hides the reason.
  Status CheckSpace(const std::string& what, uint64_t bytes) const {
    std::error_code unknown;  // the space is then the largest number
    const uint64_t free =
        std::filesystem::space(servers_->directory(), unknown).available;
    if (bytes <= free / 10 * 9) return Status::Ok();
    return ResourceExhaustedError(
        Format("{} needs about {}, and --dir has {}; choose a smaller --size, "
               "or make space",
               what, FormatBytes(bytes), FormatBytes(free)));
  }

  StatusOr<Measurement> CompactHistory(const std::string& activity) {
    return CompactTo(activity, HistoryStart());
  }

  StatusOr<Measurement> CompactTo(const std::string& activity,
                                  int64_t revision) {
    history_from_ = revision;
    if (revision <= std::exchange(compacted_, std::max(compacted_, revision)))
      return Await(activity, [] { return true; });
    return AwaitCall(activity, kCompactMethod,
                     EncodeCompact(revision, /*physical=*/true));
  }

  StatusOr<Measurement> RestartMember(size_t index) {
    const int64_t wanted = Acknowledged();
    RETURN_IF_ERROR(servers_->Restart(index));
    return Await("restarting", [&] {
      return HasRevision(servers_->endpoints()[index], /*serializable=*/false,
                         wanted);
    });
  }

  StatusOr<Measurement> SaveBackup() {
    // A plain page holds a pod with a fifth to spare.
    RETURN_IF_ERROR(
        CheckSpace("the backup", (options_.keys + options_.old_revisions) *
                                     options_.value_bytes / 4 * 5));
    const std::string endpoint = servers_->endpoints().front();
    // A follower could otherwise lack the end of the fill.
    RETURN_IF_ERROR(CountKeys(endpoint));
    ASSIGN_OR_RETURN(backup_,
                     BulkFile::Create(servers_->directory() + "/backup"));
    const auto saver = std::make_shared<SnapshotSaver>(backup_);
    const auto stream = cluster_->channel()->Open(
        "/etcdserverpb.Maintenance/Snapshot", {.endpoint = endpoint}, saver);
    stream->Write("");
    stream->EndWrites();
    std::optional<Status> saved;
    ASSIGN_OR_RETURN(Measurement measurement,
                     Await(
                         "saving a backup",
                         [&] { return (saved = saver->outcome()).has_value(); },
                         [&] { return saver->progress(); }));
    RETURN_IF_ERROR(saved.value_or(Status::Ok()));
    AddFileMetrics(*backup_, &measurement);
    return measurement;
  }

  // The next step must not measure the removal.
  Status RemoveBackup() {
    constexpr uint64_t kQuicklyRemovedBytes = 256 << 20;
    StopWrites();
    if (std::exchange(backup_, nullptr)->bytes() < kQuicklyRemovedBytes)
      return Status::Ok();
    cluster_->monitor()->Show("waiting for the disk");
    return AwaitIdleDisk(servers_->directory() + "/probe", [this] {
      return cluster_->monitor()->CheckInterrupt();
    });
  }

  static void AddFileMetrics(const BulkFile& file, Measurement* measurement) {
    const auto bytes = static_cast<double>(file.bytes());
    measurement->metrics.push_back(MebibyteMetric("file", bytes));
    measurement->metrics.push_back(
        RateMetric("rate", bytes / measurement->seconds));
  }

  StatusOr<Measurement> Put(const std::string& activity, uint64_t count,
                            std::function<std::string(uint64_t)> put) {
    Filler filler(count, std::move(put));
    // How much a compressed database grows is not known.
    const uint64_t plain = count * options_.value_bytes;
    ASSIGN_OR_RETURN(
        Measurement measurement,
        Pace({.activity = activity,
              .committed_bytes = StoredBytes(count) == plain ? plain : 0},
             &filler));
    revision_ = std::max(revision_, filler.revision);
    return measurement;
  }

  StatusOr<Measurement> Pace(PaceOptions pace, Traffic* traffic) {
    pace.in_flight = options_.in_flight;
    pace.repeat_refused = true;
    ASSIGN_OR_RETURN(const auto caller,
                     cluster_->NewCaller(options_.in_flight));
    ASSIGN_OR_RETURN(PaceResult result, Pacer::Run(cluster_, caller.get(),
                                                   traffic, std::move(pace)));
    RETURN_IF_ERROR(result.overload);
    return std::move(result.measurement);
  }

  StatusOr<Measurement> AwaitCall(const std::string& activity,
                                  std::string_view method,
                                  std::string request) {
    const std::shared_future<Status> call =
        cluster_->StartCall(method, std::move(request));
    ASSIGN_OR_RETURN(Measurement measurement, Await(activity, [&] {
                       return call.wait_for(Duration::zero()) ==
                              std::future_status::ready;
                     }));
    RETURN_IF_ERROR(call.get());
    return measurement;
  }

  // For the last member of `servers`, which gets a copy of the database.
  StatusOr<Measurement> AwaitNewMember(const std::string& activity,
                                       LocalServers* servers,
                                       const std::function<bool()>& done) {
    const std::string folder =
        servers->DatabaseFolder(servers->endpoints().size() - 1);
    const auto source = static_cast<double>(DatabaseBytes(0));
    const auto stored = [&] {
      return static_cast<double>(AllocatedBytes(folder));
    };
    ASSIGN_OR_RETURN(
        Measurement measurement,
        Await(activity, done, [&] { return stored() / source; }, servers));
    measurement.metrics.push_back(MebibyteMetric("new database", stored()));
    return measurement;
  }

  StatusOr<Measurement> Wait(const std::string& activity, Duration time) {
    const Clock::time_point start = Clock::now();
    return Await(
        activity, [&] { return Clock::now() - start >= time; },
        [&] { return Seconds(Clock::now() - start) / Seconds(time); });
  }

  void Show(const std::string& activity, Duration waited, double share) {
    cluster_->monitor()->Show(Format("{} {} s{}", activity,
                                     waited / std::chrono::seconds(1),
                                     ProgressText(share, waited)));
  }

  // Polls `done`, and samples the memory while it waits, also that of `others`.
  StatusOr<Measurement> Await(const std::string& activity,
                              const std::function<bool()>& done,
                              const std::function<double()>& progress = nullptr,
                              LocalServers* others = nullptr) {
    const Clock::time_point start = Clock::now();
    Clock::time_point quota_read = start;
    Usage peak;
    while (!done()) {
      RETURN_IF_ERROR(cluster_->monitor()->CheckInterrupt());
      const Duration waited = Clock::now() - start;
      if (waited > kStepTimeout + options_.compact_every) {
        return Status(Code::kDeadlineExceeded,
                      Format("not done after {}", DurationText(kStepTimeout)));
      }
      if (cluster_->monitor()->has_terminal())
        Show(activity, waited, progress ? progress() : 0);
      for (LocalServers* const servers : {servers_, others}) {
        if (servers != nullptr) RETURN_IF_ERROR(servers->CheckRunning());
      }
      if (others != nullptr) KeepPeak(others->ReadUsage(), &peak);
      KeepPeak(cluster_->ReadProcessUsage(/*scrape=*/false), &peak);
      // The updates are charged to the quota until the size is read again.
      if (writes_ != nullptr && Clock::now() > quota_read + kQuotaInterval) {
        KeepPeak(cluster_->ReadUsage(/*scrape=*/false), &peak);
        quota_read = Clock::now();
      }
      std::this_thread::sleep_for(
          std::min<Duration>(std::chrono::milliseconds(5) + waited / 200,
                             std::chrono::seconds(1)));
    }
    Measurement measurement{.seconds = Seconds(Clock::now() - start)};
    if (writes_ == nullptr) RETURN_IF_ERROR(cluster_->AwaitStableSize());
    KeepPeak(cluster_->ReadUsage(), &peak);
    AddSpaceMetrics(peak, &measurement);
    return measurement;
  }

  Cluster* const cluster_;
  LocalServers* const servers_;  // may be null
  const LargeStoreOptions options_;
  std::atomic<uint64_t> stamp_ = 0;
  int64_t revision_ = 0;      // see Acknowledged
  int64_t compacted_ = 0;     // 0: never
  int64_t history_from_ = 0;  // the same, or where the fill's history begins
  Cost steady_;
  Clock::time_point next_compaction_;
  std::shared_ptr<BulkFile> backup_;      // shared with its stream's reader
  std::unique_ptr<SteadyWrites> writes_;  // destroyed first
};

struct LargeStep {
  std::string_view name;
  StatusOr<Measurement> (LargeStore::*run)();
  bool needs_local = true;
  bool by_default = false;  // on local servers
  bool trims = true;        // its result depends on the length of the history
  // If a name has several steps, each has its own measurement.
  std::string_view measurement = name;
};
constexpr std::array<LargeStep, 14> kLargeSteps = {{
    {"fill", &LargeStore::Fill, false, true, false},
    {"list", &LargeStore::List, false, true},
    {"count", &LargeStore::Count, false},
    {"compactions", &LargeStore::Steady, true, false, false, "steady"},
    {"compactions", &LargeStore::PeriodicCompaction, true, false, false,
     "first compaction"},
    {"compactions", &LargeStore::PeriodicCompaction, true, false, false,
     "next compaction"},
    {"compact", &LargeStore::Compact, false, true},
    {"defragment", &LargeStore::Defragment},
    {"restart", &LargeStore::Restart, true, true},
    {"backup", &LargeStore::Backup},
    {"restore", &LargeStore::Restore},
    {"join", &LargeStore::Join, true, true},
    {"copy", &LargeStore::Copy, true, false, false},
    {"codec", &LargeStore::Codec, false, false, false},
}};

}  // namespace

std::string LargeStoreStepNames() {
  std::string names;
  for (size_t i = 1; i < kLargeSteps.size(); ++i) {
    if (kLargeSteps[i].name == kLargeSteps[i - 1].name) continue;
    names.append(names.empty() ? "" : ", ").append(kLargeSteps[i].name);
  }
  return names;
}

Status CheckLargeStoreSteps(const std::vector<std::string>& steps, bool local) {
  for (const std::string& name : steps) {
    const auto step = std::ranges::find(kLargeSteps, name, &LargeStep::name);
    if (step == kLargeSteps.end()) {
      return InvalidArgumentError(Format("--steps: {} is not one of {}",
                                         Quoted(name), LargeStoreStepNames()));
    }
    if (step->needs_local && !local) {
      return InvalidArgumentError(
          Format("--steps: {} needs --server instead of --endpoints", name));
    }
  }
  return Status::Ok();
}

Status RunLargeStore(Cluster* cluster, const LargeStoreOptions& options,
                     std::vector<Measurement>* finished) {
  LargeStore store(cluster, options);
  for (const LargeStep& step : kLargeSteps) {
    const bool wanted =
        options.steps.empty()
            ? (cluster->servers() != nullptr && step.by_default) ||
                  step.name == "list"
            : std::ranges::count(options.steps, step.name) > 0;
    if (!wanted && step.name != "fill") continue;
    if (step.trims) RETURN_IF_ERROR(store.TrimHistory());
    auto measurement = (store.*step.run)();
    RETURN_IF_ERROR(measurement.status().WithContext(step.measurement));
    measurement->workload = step.measurement;
    measurement->metrics.insert(measurement->metrics.begin(),
                                {"time", "s", measurement->seconds});
    if (!cluster->monitor()->has_terminal()) {
      std::cerr << step.measurement << ": "
                << FormatLatency(measurement->seconds * 1e9) << "\n";
    }
    finished->push_back(std::move(*measurement));
  }
  return Status::Ok();
}

}  // namespace strata::bench
