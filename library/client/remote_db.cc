#include "library/client/remote_db.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/wire.h"
#include "engine/errors.h"
#include "engine/history/keep_requests.h"
#include "engine/key_bounds.h"
#include "engine/key_value.h"
#include "engine/stamp.h"
#include "engine/store/ttl.h"
#include "engine/store/txn_writes.h"
#include "library/client/diff.h"
#include "library/client/download.h"
#include "library/client/erase.h"
#include "library/client/guarded_client.h"
#include "library/client/history.h"
#include "library/client/keep.h"
#include "library/client/watcher.h"
#include "library/db/author.h"
#include "library/db/keep.h"
#include "library/db/reads.h"
#include "library/db/timed_view.h"
#include "library/db/txn_shape.h"
#include "rpc/api/deadline_call.h"
#include "rpc/api/history_call.h"
#include "rpc/api/method_table.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/refusals.h"
#include "rpc/channel/renewals.h"
#include "rpc/channel/waiter.h"
#include "rpc/channel/watches.h"
#include "snapshot/db_snapshot.h"
#include "strata/client.h"

namespace strata {
namespace {

using client::BytesIn;
using client::CallSettings;
using client::Channel;
using client::NumberIn;
using client::Renewals;
using client::Watcher;
using client::Watches;
using client::WatchUpdate;

// Per endpoint. Each connection uses memory even before it is established.
constexpr int kConnectionsMax = 4096;

constexpr std::string_view kRange = "/etcdserverpb.KV/Range";
constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kDeleteRange = "/etcdserverpb.KV/DeleteRange";
constexpr std::string_view kTxn = "/etcdserverpb.KV/Txn";
constexpr std::string_view kMemberStatus = "/etcdserverpb.Maintenance/Status";

// A server that would ignore a TTL lacks the method that carries one.
std::string_view MethodOf(const PutRequest& request) {
  return request.ttl.has_value() ? rpc::kPutWithTtlMethod : kPut;
}
std::string_view MethodOf(const TxnRequest& request) {
  return engine::HasTtl(request) ? rpc::kTxnWithTtlMethod : kTxn;
}

bool MayRetry(std::string_view method) {
  return rpc::DescribeMethod(method).Has(rpc::kRetry);
}

// Adds the name of Db::By to an encoded request that writes keys.
std::string WithAuthor(std::string request) {
  wire::AppendNonEmpty(&request, engine::kAuthorField,
                       api::TakenAuthor().name());
  return request;
}

// The state that a client shares with its views. The channel lives until all of
// them are destroyed; calls after Close fail immediately.
struct Core {
  explicit Core(const ClientOptions& o) : options(o) {}
  ~Core() {
    if (channel != nullptr) Close();
  }

  void Close() {
    closed = true;
    client::RunOnLoop(channel->loop(), [this] {
      watches = nullptr;
      renewals = nullptr;
    });
    channel->Shutdown();
  }

  void Renew(LeaseId id, Duration timeout,
             const Client::Done<int64_t>& done) const {
    if (renewals == nullptr) return done(client::ClosedError());
    renewals->Renew(id, timeout, [done](const auto& response) {
      done(client::RenewedTtl(response));
    });
  }

  CallSettings SettingsFor(const CallOptions& call, bool is_read) const {
    return {.timeout = call.timeout > Duration::zero() ? call.timeout
                                                       : options.call_timeout,
            .retry = is_read,
            .needs_leader = !(is_read && call.serializable)};
  }

  const ClientOptions options;
  std::atomic<bool> closed = false;
  std::unique_ptr<Channel> channel;
  // Bound to the channel's loop; null: closed.
  std::unique_ptr<Watches> watches;
  std::unique_ptr<Renewals> renewals;
};

// A caller that does not want the result may pass no callback.
template <typename T>
Client::Done<T> OrIgnore(Client::Done<T> done) {
  return done != nullptr ? std::move(done) : [](const StatusOr<T>&) {};
}

Status CheckClientOptions(const ClientOptions& options) {
  if (options.env == nullptr || options.logger == nullptr) {
    return InvalidArgumentError(
        "ClientOptions::env and ClientOptions::logger must be non-null");
  }
  if (options.connections > kConnectionsMax) {
    return InvalidArgumentError(Format(
        "ClientOptions::connections must be at most {}", kConnectionsMax));
  }
  return Status::Ok();
}

// Adds the name of the limit to an error that reports one as exceeded.
Status NameLimit(const Status& error) {
  if (error.reason() == Reason::kResponseTooLarge) {
    return error.WithHint(
        "the response exceeds ClientOptions::max_answer_bytes; raise the "
        "option, or read less at a time");
  }
  if (error.reason() == Reason::kRequestTooLarge) {
    return error.WithHint(
        "the request exceeds the server's --max-request-bytes (1.5 MiB by "
        "default); raise that flag, or write less at a time");
  }
  if (error.reason() == Reason::kTooManyOps) {
    return error.WithHint(
        "the request exceeds the server's --max-txn-ops (128 by default); "
        "raise that flag, or write less at a time");
  }
  return error;
}

Status ExplainError(std::string_view method, const Status& error) {
  if (error.code() != Code::kUnimplemented ||
      !rpc::DescribeMethod(method).Has(rpc::kOfDeadlines)) {
    return NameLimit(error);
  }
  return UnimplementedError(
             "the server has no keys with a TTL: it is etcd, Strata 1.0 or an "
             "older proxy; connect to a newer member, or use a lease")
      .WithReason(Reason::kDeadlinesUnsupported);
}

class RemoteWatchReader : public WatchReader {
 public:
  RemoteWatchReader(std::weak_ptr<Core> core, std::shared_ptr<Watcher> watcher)
      : core_(std::move(core)), watcher_(std::move(watcher)) {}
  ~RemoteWatchReader() override {
    watcher_->Stop();
    // If this fails, the stopped watcher drops its events until Close.
    Contain([this] {
      const FaultDomain::Scope no_waiting(nullptr, FaultDomain::Role::kCall);
      Post(
          [watcher = watcher_](Watches* watches) { watcher->Detach(watches); });
      return Status::Ok();
    }).IgnoreError();
  }

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    ASSIGN_OR_RETURN(const std::optional<WatchUpdate> batch,
                     watcher_->Next(timeout));
    if (watcher_->TakeWakeUp()) {
      Post(
          [watcher = watcher_](Watches* watches) { watcher->Attach(watches); });
    }
    if (!batch.has_value()) return std::optional<WatchedChanges>();
    WatchedChanges taken{.revision = batch->revision, .changes = {}};
    taken.changes.reserve(batch->events.size());
    for (const WatchUpdate::Event& event : batch->events) {
      ASSIGN_OR_RETURN(WatchedChange change, event.ToChange(batch->bytes));
      taken.changes.push_back(std::move(change));
    }
    return std::optional<WatchedChanges>(std::move(taken));
  }
  Revision compact_revision() const override {
    return watcher_->compact_revision();
  }
  void Stop() override { watcher_->Stop(); }
  bool NotifyWhenReady(const std::function<void()>& on_ready) override {
    watcher_->NotifyOnce(on_ready);
    return true;
  }

 private:
  // Runs `function` on the client's thread, if the client still exists.
  void Post(std::function<void(Watches*)> function) {
    const auto core = core_.lock();
    if (core == nullptr) return;
    core->channel->loop()->Post(
        [core = core.get(), function = std::move(function)] {
          if (core->watches != nullptr) function(core->watches.get());
        });
  }

  const std::weak_ptr<Core> core_;
  const std::shared_ptr<Watcher> watcher_;
};

client::WatchSpec ToSpec(const WatchRequest& request) {
  return {.key = std::string(request.range.key),
          .end = std::string(request.range.end),
          .start = std::max(request.start, Revision()),
          .prev_kv = request.prev_kv,
          .progress = request.progress_notify,
          .no_put = request.no_put,
          .no_delete = request.no_delete,
          .stamps = true};
}

// Implements Db on a Core, with its own call options. `Base` is Db or Client.
template <typename Base>
class RemoteDb : public Base {
 public:
  RemoteDb(std::shared_ptr<Core> core, const CallOptions& options)
      : core_(std::move(core)), options_(options) {}

  using Base::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override {
    ASSIGN_OR_RETURN(
        std::string answer,
        Wait(MethodOf(request), WithAuthor(client::Encode(request))));
    return client::DecodePut(std::move(answer));
  }
  using Base::Range;
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    ASSIGN_OR_RETURN(
        std::string answer,
        Wait(kRange, client::Encode(request, options_.serializable)));
    return client::DecodeRange(std::move(answer));
  }
  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override {
    if (revision <= Revision()) return Db::Get(key, revision);
    auto found = api::FirstRecord(client::ReadPastRange(
        Calls(), {.range = {.key = key}, .revision = revision},
        options_.serializable));
    return api::OrOldestVersion(std::move(found), this, key, revision);
  }
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override {
    const RangeRequest request = {.range = {.key = key}, .revision = revision};
    StatusOr<std::string> answer =
        Wait(rpc::kGetWithDeadlineMethod,
             client::Encode(request, options_.serializable));
    if (answer.ok()) return client::DecodeWithDeadline(*std::move(answer));
    StatusOr<std::optional<RecordWithDeadline>> refused =
        client::WithGapHint(answer.status(), Calls(), request.range, revision,
                            options_.serializable);
    return api::OrOldestVersion(std::move(refused), this, key, revision);
  }
  using Base::DeleteRange;
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    ASSIGN_OR_RETURN(std::string answer,
                     Wait(kDeleteRange, WithAuthor(client::Encode(request))));
    return client::DecodeDeleteRange(std::move(answer));
  }
  using Base::Txn;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    RETURN_IF_ERROR(CheckTxnShape(request));
    ASSIGN_OR_RETURN(
        std::string answer,
        Wait(MethodOf(request),
             WithAuthor(client::Encode(request, options_.serializable)),
             !engine::HasWrite(request)));
    return client::DecodeTxn(std::move(answer));
  }

  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    std::string request;
    wire::AppendInt(&request, 1, ttl_seconds);
    wire::AppendInt(&request, 2, id.value());
    ASSIGN_OR_RETURN(
        const std::string answer,
        Wait("/etcdserverpb.Lease/LeaseGrant", std::move(request)));
    return LeaseId(NumberIn(answer, 2));
  }
  using Base::KeepLeaseAlive;
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    Channel* const channel = core_->channel.get();
    if (channel->loop()->InLoop()) return client::CallbackWaitsError();
    client::Waiter<int64_t> waiter;
    const Duration timeout = core_->SettingsFor(options_, true).timeout;
    channel->loop()->Post(
        [core = core_.get(), id, timeout, taker = waiter.taker()] {
          core->Renew(id, timeout, taker);
        });
    return waiter.Wait();
  }
  Status RevokeLease(LeaseId id) override {
    std::string request;
    wire::AppendInt(&request, 1, id.value());
    return Wait("/etcdserverpb.Lease/LeaseRevoke",
                WithAuthor(std::move(request)))
        .status();
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    std::string request;
    wire::AppendInt(&request, 1, id.value());
    wire::AppendUint(&request, 2, 1);  // with its keys
    ASSIGN_OR_RETURN(
        const std::string answer,
        Wait("/etcdserverpb.Lease/LeaseTimeToLive", std::move(request)));
    const int64_t left = NumberIn(answer, 3);
    if (left < 0) return errors::LeaseNotFound();
    LeaseStatus status{.id = id,
                       .ttl_seconds = NumberIn(answer, 4),
                       .left = std::chrono::seconds(left),
                       .keys = {}};
    wire::Reader reader(answer);
    wire::Field field;
    while (reader.Next(&field)) {
      if (field.number == 5) status.keys.emplace_back(field.bytes);
    }
    return status;
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    ASSIGN_OR_RETURN(const std::string answer,
                     Wait("/etcdserverpb.Lease/LeaseLeases", ""));
    std::vector<LeaseId> leases;
    wire::Reader reader(answer);
    wire::Field field;
    while (reader.Next(&field)) {
      if (field.number == 2) leases.emplace_back(NumberIn(field.bytes, 1));
    }
    return leases;
  }

  using Base::Watch;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    if (core_->channel->loop()->InLoop()) return client::CallbackWaitsError();
    auto reader = BeginWatch(request, /*on_ready=*/nullptr);
    // The first update confirms that the watch was created.
    const Duration timeout = core_->SettingsFor(options_, true).timeout;
    ASSIGN_OR_RETURN(
        const auto begun,
        reader->Next(timeout > Duration::zero() ? timeout : Duration::max()));
    if (begun.has_value())
      return std::unique_ptr<WatchReader>(std::move(reader));
    return UnavailableError(
        "timed out waiting for a member to create the watch");
  }

  StatusOr<ReadView> NewView(Revision revision) const override {
    if (revision <= Revision()) return NewPresentView();
    const StatusOr<ReadView> recent = Db::NewView(revision);
    if (recent.status().reason() != Reason::kCompacted) {
      RETURN_IF_ERROR(recent.status());
      return client::RemoteView(Calls(), options_.serializable,
                                recent->revision());
    }
    const auto kept = client::ListGaps(Calls(), {.key = kZeroKey}, revision, 1,
                                       options_.serializable);
    if (kept.status().code() != Code::kUnimplemented)
      RETURN_IF_ERROR(kept.status());
    if (!kept.ok()) return recent.status();
    Status refused = recent.status();
    if (revision < kept->oldest) {
      // It stays for a user who may not list the gaps of all keys.
      refused = refused.WithHint(
          Format("no rule keeps history before revision {}", kept->oldest));
    }
    if (kept->oldest == Revision() || revision < kept->oldest)
      return client::WithOldestHint(refused, Calls(), options_.serializable);
    return client::RemoteView(Calls(), options_.serializable, revision);
  }
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    auto found = client::RevisionAt(Calls(), time, options_.serializable);
    if (found.ok()) return found;
    return client::WithOldestHint(found.status(), Calls(),
                                  options_.serializable);
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    auto history =
        client::KeyHistory(Calls(), key, options, options_.serializable);
    if (history.status().code() == Code::kUnimplemented)
      return Db::History(key, options);
    return api::OrOldestVersion(std::move(history), this, key,
                                options.revision);
  }
  ChangeIterator Changes(const ChangesOptions& options) override {
    client::ChangesFallback fallback = {
        .db = {this, alive_}, .replay = [this](const ChangesOptions& all) {
          return Db::Changes(all);
        }};
    return api::Iterate(client::Changes(Calls(), std::move(fallback), options,
                                        options_.serializable));
  }
  DiffIterator Diff(const DiffOptions& options) const override {
    if (options.skip_gaps) return Db::Diff(options);
    return client::Diff(Calls(), options, options_.serializable);
  }

  Status Compact(Revision revision) override {
    std::string request;
    wire::AppendInt(&request, 1, revision.value());
    return Wait("/etcdserverpb.KV/Compact", std::move(request)).status();
  }
  Status Snapshot(const std::string& path) override {
    return snapshot::WriteDbSnapshotFile(
        core_->options.env, path, [this](const snapshot::ByteSink& sink) {
          return client::DownloadSnapshot(
              core_->channel.get(),
              core_->SettingsFor(options_, /*is_read=*/true),
              /*limit=*/Duration::zero(),
              [&](const client::DownloadPiece& piece) {
                return sink(piece.bytes);
              });
        });
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override;
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override {
    return client::EraseCluster(
        core_->channel.get(),
        core_->SettingsFor(options_, /*is_read=*/true).timeout, progress);
  }

  Status Keep(const KeepRule& rule) override {
    RETURN_IF_ERROR(engine::RefuseBudgetWithoutAge(rule));
    // Strata 1.4 and older would give the default to a rule without a budget.
    std::vector<KeptPrefix> rules;
    if (rule.max_bytes == 0 && rule.age > Duration::zero()) {
      ASSIGN_OR_RETURN(rules, ListKeepRules());
    }
    return ChangeKept(rpc::kSetKeepRuleMethod,
                      rpc::EncodeKeepRule(engine::WithBudget(rule, rules)));
  }
  Status RemoveKeepRule(std::string_view prefix) override {
    return ChangeKept(rpc::kRemoveKeepRuleMethod,
                      rpc::EncodeKeepRule({.prefix = std::string(prefix)}));
  }
  StatusOr<std::vector<KeptPrefix>> ListKeepRules() const override {
    ASSIGN_OR_RETURN(const std::string rules,
                     client::CallKeep(Calls(), rpc::kListKeepRulesMethod, ""));
    return rpc::DecodeKeptPrefixes(rules);
  }
  StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const override {
    auto list = client::ListGaps(Calls(), KeyBounds::Of(options).range(),
                                 options.revision, 0, options_.serializable,
                                 options.until);
    if (list.status().code() == Code::kUnimplemented) return Db::Gaps(options);
    RETURN_IF_ERROR(list.status());
    return std::move(list->gaps);
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override {
    return api::EraseAfterPurge(this, client::CallPurge(Calls(), request),
                                progress);
  }
  StatusOr<Revision> PurgedRevision() const override {
    return client::PurgedRevision(Calls(), options_.serializable);
  }

  StatusOr<DbStats> GetStats() const override {
    ASSIGN_OR_RETURN(DbStats stats, Db::GetStats());
    ASSIGN_OR_RETURN(const std::string status, Wait(kMemberStatus, ""));
    stats.file_bytes = static_cast<uint64_t>(NumberIn(status, 3));
    stats.live_bytes = static_cast<uint64_t>(NumberIn(status, 9));
    return stats;
  }
  StatusOr<Revision> CurrentRevision() const override {
    ASSIGN_OR_RETURN(const std::string answer, AskForRevision());
    return client::RevisionIn(answer);
  }
  Revision revision() const override {
    const StatusOr<Revision> current = CurrentRevision();
    return current.ok() ? *current : Revision();
  }
  Status Close() override { return Status::Ok(); }
  bool closed() const override { return core_->closed; }

 protected:
  // Returns a response whose header has the current revision.
  StatusOr<std::string> AskForRevision() const {
    const RangeRequest count = {.range = {.key = kZeroKey}, .count_only = true};
    StatusOr<std::string> answer =
        Wait(kRange, client::Encode(count, options_.serializable));
    if (answer.ok()) RETURN_IF_ERROR(client::DecodeRange(*answer).status());
    if (answer.status().code() != Code::kPermissionDenied) return answer;
    // An empty transaction needs no permission. etcd would serve it from local
    // state, but sends a nested one through the log, which is linearizable.
    TxnRequest nothing;
    nothing.success.emplace_back(std::make_unique<TxnRequest>());
    return Wait(kTxn, client::Encode(nothing, /*serializable=*/false),
                /*is_read=*/true);
  }
  StatusOr<ReadView> NewPresentView() const {
    ASSIGN_OR_RETURN(const std::string answer, AskForRevision());
    const ReadView all = client::RemoteView(Calls(), options_.serializable,
                                            client::RevisionIn(answer));
    const int64_t hidden_until = NumberIn(answer, rpc::kHiddenUntilField);
    if (hidden_until <= 0) return all;
    return api::WithoutExpiredKeys(all, engine::TimestampOf(hidden_until));
  }

  StatusOr<std::string> Wait(std::string_view method,
                             std::string request) const {
    return Wait(method, std::move(request), MayRetry(method));
  }
  // Sends a transaction, and waits for its response. `is_read` says that it has
  // no write, and so may be retried.
  StatusOr<std::string> Wait(std::string_view method, std::string request,
                             bool is_read) const {
    StatusOr<std::string> answer = core_->channel->CallAndWait(
        method, std::move(request), core_->SettingsFor(options_, is_read));
    if (answer.ok()) return answer;
    return ExplainError(method, answer.status());
  }
  Status ChangeKept(std::string_view method, const std::string& request) {
    return client::CallKeep(Calls(), method, request).status();
  }
  // May outlive this object.
  client::ReadCall Calls() const {
    return [db = api::WeakDb{this, alive_}](
               std::string_view method,
               std::string request) -> StatusOr<std::string> {
      ASSIGN_OR_RETURN(const Db* const alive, db.Get());
      return static_cast<const RemoteDb*>(alive)->Wait(method,
                                                       std::move(request));
    };
  }
  std::unique_ptr<WatchReader> BeginWatch(const WatchRequest& request,
                                          std::function<void()> on_ready) {
    auto watcher =
        std::make_shared<Watcher>(ToSpec(request), std::move(on_ready));
    core_->channel->loop()->Post([core = core_.get(), watcher] {
      if (core->watches != nullptr) return watcher->Attach(core->watches.get());
      watcher->End(client::ClosedError(), Revision());
    });
    return std::make_unique<RemoteWatchReader>(core_, std::move(watcher));
  }

  const std::shared_ptr<Core> core_;
  const CallOptions options_;
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

// Defragments one member at a time, because each stalls while it does so.
template <typename Base>
StatusOr<ShrinkProgress> RemoteDb<Base>::Shrink(
    std::function<bool(const ShrinkProgress&)> progress) {
  const auto is_down = [](const Status& status) {
    return status.code() == Code::kUnavailable ||
           status.code() == Code::kDeadlineExceeded;
  };
  ShrinkProgress reached;
  Status unreached;  // A member that is down does not stop the others.
  for (const std::string& endpoint : core_->channel->endpoints()) {
    CallSettings settings = core_->SettingsFor(options_, /*is_read=*/false);
    settings.needs_leader = false;
    settings.endpoint = endpoint;
    const auto call = [&](std::string_view method,
                          const CallSettings& with) -> StatusOr<std::string> {
      auto response = core_->channel->CallAndWait(method, "", with);
      if (!is_down(response.status())) return response;
      return response.status().WithContext(
          Format("cannot shrink {}", endpoint));
    };
    // The defragmentation below has no timeout. So first request the status
    // with the caller's timeout, which limits the wait for a member that is
    // down or hangs.
    const Status up = call(kMemberStatus, settings).status();
    if (is_down(up)) {
      unreached = unreached.ok() ? up : up.WithContext(unreached.message());
      continue;
    }
    RETURN_IF_ERROR(up);
    // If the Defragment call fails, the member may still be defragmenting. So
    // return the error, and do not start on the next member.
    CallSettings without_end = settings;  // proportional to the file size
    without_end.timeout = client::kNoTimeout;
    RETURN_IF_ERROR(
        call("/etcdserverpb.Maintenance/Defragment", without_end).status());
    ASSIGN_OR_RETURN(const std::string status, call(kMemberStatus, settings));
    reached.file_bytes = std::max(reached.file_bytes,
                                  static_cast<uint64_t>(NumberIn(status, 3)));
    reached.live_bytes = std::max(reached.live_bytes,
                                  static_cast<uint64_t>(NumberIn(status, 9)));
    if (progress != nullptr && !progress(reached)) {
      return Status(Code::kCanceled, "canceled");
    }
  }
  RETURN_IF_ERROR(unreached);
  if (core_->closed) return client::ClosedError();  // it has no endpoints
  reached.done = true;
  return reached;
}

class ClientImpl : public RemoteDb<Client> {
 public:
  explicit ClientImpl(std::shared_ptr<Core> core)
      : RemoteDb<Client>(std::move(core), CallOptions()) {}
  ~ClientImpl() override { core_->Close(); }

  using RemoteDb<Client>::Put;
  void Put(const PutRequest& request, Done<PutResult> done,
           const CallOptions& options) override {
    const std::string_view method = MethodOf(request);
    Begin(method, client::Encode(request),
          core_->SettingsFor(options, MayRetry(method)), client::DecodePut,
          std::move(done));
  }
  using RemoteDb<Client>::Range;
  void Range(const RangeRequest& request, Done<RangeResult> done,
             const CallOptions& options) const override {
    Begin(kRange, client::Encode(request, options.serializable),
          core_->SettingsFor(options, MayRetry(kRange)), client::DecodeRange,
          std::move(done));
  }
  using RemoteDb<Client>::DeleteRange;
  void DeleteRange(const DeleteRangeRequest& request,
                   Done<DeleteRangeResult> done,
                   const CallOptions& options) override {
    Begin(kDeleteRange, client::Encode(request),
          core_->SettingsFor(options, MayRetry(kDeleteRange)),
          client::DecodeDeleteRange, std::move(done));
  }
  using RemoteDb<Client>::Txn;
  void Txn(const TxnRequest& request, Done<TxnResult> done,
           const CallOptions& options) override {
    if (Status shape = CheckTxnShape(request); !shape.ok()) {
      return core_->channel->loop()->Post(
          [shape, done = OrIgnore(std::move(done))] { done(shape); });
    }
    Begin(MethodOf(request),
          WithAuthor(client::Encode(request, options.serializable)),
          core_->SettingsFor(options, !engine::HasWrite(request)),
          client::DecodeTxn, std::move(done));
  }
  using RemoteDb<Client>::KeepLeaseAlive;
  void KeepLeaseAlive(LeaseId id, Done<int64_t> done) override {
    core_->channel->loop()->Post(
        [core = core_.get(), id, done = OrIgnore(std::move(done))] {
          core->Renew(id, core->options.call_timeout, done);
        });
  }
  using RemoteDb<Client>::Watch;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request, std::function<void()> on_ready) override {
    if (core_->closed) return client::ClosedError();
    return BeginWatch(request, std::move(on_ready));
  }

  std::unique_ptr<Db> With(const CallOptions& options) override {
    return std::make_unique<RemoteDb<Db>>(core_, options);
  }
  StatusOr<std::vector<ClusterMember>> Members() const override;
  Status SyncEndpoints() override;
  std::vector<std::string> endpoints() const override {
    return core_->channel->endpoints();
  }
  StatusOr<std::string> Call(std::string_view method, std::string request,
                             const CallOptions& options) override {
    return core_->channel->CallAndWait(method, std::move(request),
                                       core_->SettingsFor(options, false));
  }
  Status Close() override {
    core_->Close();
    return Status::Ok();
  }

 private:
  template <typename Result>
  void Begin(std::string_view method, std::string&& request,
             const CallSettings& settings,
             StatusOr<Result> (*decode)(std::string), Done<Result> done) const {
    core_->channel->Call(method, std::move(request), settings,
                         [method, decode, done = OrIgnore(std::move(done))](
                             StatusOr<std::string> answer) {
                           if (!answer.ok()) {
                             return done(ExplainError(method, answer.status()));
                           }
                           done(decode(std::move(*answer)));
                         });
  }
};

StatusOr<std::vector<ClusterMember>> ClientImpl::Members() const {
  ASSIGN_OR_RETURN(const std::string answer,
                   Wait("/etcdserverpb.Cluster/MemberList", ""));
  return client::DecodeMembers(answer);
}

Status ClientImpl::SyncEndpoints() {
  ASSIGN_OR_RETURN(const std::vector<ClusterMember> members, Members());
  std::vector<std::string> endpoints;
  for (const ClusterMember& member : members) {
    // A learner rejects most calls.
    if (member.is_learner) continue;
    endpoints.insert(endpoints.end(), member.client_urls.begin(),
                     member.client_urls.end());
  }
  if (endpoints.empty()) {
    return FailedPreconditionError("no member advertises a client URL");
  }
  return core_->channel->SetEndpoints(endpoints);
}

StatusOr<std::unique_ptr<Db>> NewClient(const ClientOptions& options) {
  ASSIGN_OR_RETURN(auto channel, Channel::New(options));
  return std::unique_ptr<Db>(client::NewClientOn(options, std::move(channel)));
}

}  // namespace

std::unique_ptr<Client> client::NewClientOn(const ClientOptions& options,
                                            std::unique_ptr<Channel> channel) {
  auto core = std::make_shared<Core>(options);
  core->channel = std::move(channel);
  client::RunOnLoop(core->channel->loop(), [&] {
    core->watches = std::make_unique<Watches>(core->channel.get());
    core->renewals = std::make_unique<Renewals>(core->channel.get());
  });
  return std::make_unique<ClientImpl>(std::move(core));
}

StatusOr<std::unique_ptr<Client>> Client::Connect(
    const ClientOptions& options) {
  return Contain([&]() -> StatusOr<std::unique_ptr<Client>> {
    RETURN_IF_ERROR(CheckClientOptions(options));
    return client::NewGuardedClient(options, NewClient);
  });
}

StatusOr<std::unique_ptr<Client>> Client::Connect(const std::string& endpoint) {
  return Contain([&] {
    ClientOptions options;
    options.endpoints = {endpoint};
    return Connect(options);
  });
}

}  // namespace strata
