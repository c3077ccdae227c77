#include "server/repair/replay.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "engine/store/key_count.h"
#include "engine/store/lease_table.h"
#include "server/auth/password.h"
#include "server/auth/simple_tokens.h"
#include "server/directory/stored_cluster.h"
#include "server/repair/requests.h"
#include "server/state/applier.h"
#include "server/state/command.h"

namespace strata::server::repair {
namespace {

constexpr uint64_t kUnflushedBytesMax = 32 << 20;
constexpr uint64_t kIndexResidentBytes = 128 << 20;
constexpr std::string_view kLowestKey("\0", 1);

class LogReplay {
 public:
  LogReplay(const CopiedKeys* keys, Level level, Attempt* attempt)
      : keys_(*keys),
        level_(level),
        attempt_(attempt),
        findings_(attempt->findings),
        position_(std::min(keys->applied, attempt->state.applied)) {}
  // The flusher's callbacks use the other members.
  ~LogReplay() {
    if (store_ != nullptr) store_->Close().IgnoreError();
  }

  StatusOr<Replayed> Run(const std::string& index_directory) {
    RETURN_IF_ERROR(OpenStore(index_directory));
    const DamagedLog& log = attempt_->log;
    RETURN_IF_ERROR(log.ForEach(position_, "replaying",
                                std::bind_front(&LogReplay::Apply, this)));
    if (log.MayEndEarly(attempt_->state.applied))
      LoseEntriesUpTo(LogIndex(UINT64_MAX));
    if (keys_.log_may_be_older) findings_.DoubtAfter(store_->revision());
    ASSIGN_OR_RETURN(const uint64_t lost, ListKeys());
    const Replayed replayed = {store_->revision(),
                               engine::CountKeys(*store_) - lost};
    RETURN_IF_ERROR(std::exchange(store_, nullptr)->Close());
    return replayed;
  }

 private:
  Status OpenStore(const std::string& index_directory) {
    RETURN_IF_ERROR(ShowProgress(attempt_->options, {"replaying"}));
    ASSIGN_OR_RETURN(auto backend, attempt_->draft.Release());
    {
      ASSIGN_OR_RETURN(const auto view, backend->NewView());
      ASSIGN_OR_RETURN(const auto members, StoredMembership(*view));
      ASSIGN_OR_RETURN(const auto voters, StoredConfState(*view, members));
      cluster_.emplace(members, voters, /*max_learners=*/SIZE_MAX);
    }
    StoreOptions options = {
        .level = level_,
        .compaction_batch = 20'000,
        .index_file = {.env = attempt_->options.env,
                       .directory = index_directory,
                       .resident_bytes = kIndexResidentBytes,
                       .value_bytes = 0},
        .flusher = flusher_.get(),
        .helper = flusher_.get(),
        // Flush and Close return the error.
        .on_fatal = [](const Status&) {}};
    options.shrink.free_fraction = 1;
    ASSIGN_OR_RETURN(store_,
                     Store::Open(std::move(backend), options, Logger::Null()));
    AppliedTo parts = {.store = store_.get(),
                       .cluster = &*cluster_,
                       .alarms = &alarms_,
                       .lessor = &lessor_,
                       .auth = &auth_,
                       .counters = &counters_};
    applier_.emplace(parts, [](Revision) {});
    parts.auth = &no_auth_;
    trusting_applier_.emplace(parts, [](Revision) {});
    RETURN_IF_ERROR(cluster_->Restore(*store_));
    RETURN_IF_ERROR(alarms_.Restore(*store_));
    return auth_.Restore(*store_);
  }

  // The key table and the other tables may each have the entry already.
  Status Apply(const raft::Entry& entry) {
    if (!DecodeCommand(entry, &command_).ok()) {
      LoseEntriesUpTo(entry.index);
      return Status::Ok();
    }
    RETURN_IF_ERROR(CheckCommand(command_, entry.index));
    if (entry.index > position_ + 1) LoseEntriesUpTo(entry.index - 1);
    position_ = entry.index;
    const auto* request =
        std::get_if<etcdserverpb::InternalRaftRequest>(&command_);
    // The new store gets a membership of its own.
    if (request == nullptr) return Status::Ok();
    const KeyWrites writes(*request);
    const bool tables_have_it = entry.index <= attempt_->state.applied;
    if (writes.any ? entry.index <= keys_.applied : tables_have_it)
      return Status::Ok();
    const bool knows_users = !tables_have_it && !findings_.lost_auth_rows();
    const bool knows_leases =
        !tables_have_it && !findings_.LostRowsOf(Table::kLease);
    ASSIGN_OR_RETURN(const bool compares_lost, ComparesLostValue(writes));
    const bool may_differ =
        compares_lost || (writes.reads_keys && !KeysAreExact()) ||
        (writes.needs_lease && !knows_leases) ||
        (!knows_users &&
         (auth_.enabled() || !request->header().username().empty()));

    Applier& applier =
        writes.any && !knows_users ? *trusting_applier_ : *applier_;
    const Revision before = store_->revision();
    // A request that was refused the first time is refused again.
    applier.Apply(*request, entry.index, entry.term, Waiter::kNone)
        .status()
        .IgnoreError();
    RETURN_IF_ERROR(applier.damage());
    if (writes.any && may_differ) {
      findings_.DoubtAfter(before);
      if (store_->revision() > before)
        findings_.DoubtRevisions(before + 1, before + 1);
      findings_.Warn(
          "writes in the log depend on lost data, and may have had another "
          "result");
    }
    return store_->memtable_bytes() > kUnflushedBytesMax ? Flush()
                                                         : Status::Ok();
  }

  // Whether the keys and their revisions are those that the entry first met.
  bool KeysAreExact() const {
    return findings_.doubted_up_to() == Revision() &&
           keys_.maybe_deleted_up_to == Revision() && !keys_.may_be_ahead &&
           keys_.applied >= attempt_->state.applied &&
           !findings_.LostRowsOf(Table::kLease);
  }

  StatusOr<bool> ComparesLostValue(const KeyWrites& writes) const {
    if (!keys_.has_lost_values) return false;
    for (const etcdserverpb::Compare* compare : writes.compares) {
      if (compare->target() != etcdserverpb::Compare::VALUE) continue;
      ASSIGN_OR_RETURN(const bool lost, HasLostValue(compare->key()));
      if (lost || !compare->range_end().empty()) return true;
    }
    return false;
  }

  StatusOr<bool> HasLostValue(std::string_view key) const {
    bool lost = false;
    RETURN_IF_ERROR(store_->Visit(key, {}, [&lost](const KeyValue& kv) {
      lost = kv.value == kLostValue;
    }));
    return lost;
  }

  // A lost entry may have been any request.
  void LoseEntriesUpTo(LogIndex last) {
    if (last > keys_.applied) {
      findings_.DoubtAfter(store_->revision());
      findings_.Warn(
          "writes after revision " +
          std::to_string(first_loss_.value_or(store_->revision()).value()) +
          " may be lost, and their revisions are used again; restart the "
          "programs that watch or cache, and repeat any purge or change of a "
          "rule since then");
      if (!first_loss_) first_loss_ = store_->revision();
    }
    if (last <= attempt_->state.applied) return;
    for (const Table table : {Table::kLease, Table::kAuth, Table::kAuthUsers,
                              Table::kAuthRoles, Table::kLimits}) {
      findings_.LoseRowsOf(table);
    }
  }

  Status Flush() {
    store_->Flush([this](Status status) {
      const MutexLock lock(&mutex_);
      flushed_ = std::move(status);
      changed_.NotifyAll();
    });
    const MutexLock lock(&mutex_);
    while (!flushed_) changed_.Wait(&mutex_);
    return *std::exchange(flushed_, std::nullopt);
  }

  bool IsUncertain(const KeyValue& kv) const {
    return kv.mod_revision <= findings_.doubted_up_to() ||
           (kv.mod_revision <= keys_.maybe_deleted_up_to &&
            keys_.IsInGap(kv.mod_revision)) ||
           (kv.lease != LeaseId() && !store_->leases().Find(kv.lease));
  }

  // Returns the number of lost keys.
  StatusOr<uint64_t> ListKeys() {
    constexpr int64_t kKeysPerRange = 4096;
    uint64_t lost_keys = 0;
    if (!keys_.has_lost_values && KeysAreExact()) return lost_keys;
    RepairProgress progress = {"finishing", 0, engine::CountKeys(*store_)};
    for (std::string from(kLowestKey);;) {
      RETURN_IF_ERROR(ShowProgress(attempt_->options, progress));
      ASSIGN_OR_RETURN(const RangeResult page,
                       store_->Range({.range = {from, kLowestKey},
                                      .limit = kKeysPerRange,
                                      .keys_only = true,
                                      .uncounted = true}));
      if (page.empty()) return lost_keys;
      for (const KeyValue& kv : page) {
        const bool suspect =
            keys_.has_lost_values &&
            (kv.mod_revision > keys_.last || keys_.IsInGap(kv.mod_revision));
        ASSIGN_OR_RETURN(const bool lost,
                         suspect ? HasLostValue(kv.key) : false);
        if (lost) {
          ++lost_keys;
          findings_.LoseKey(kv.key, kv.mod_revision);
        } else if (IsUncertain(kv)) {
          findings_.DoubtKey(kv.key, kv.mod_revision);
        }
      }
      progress.done += page.size();
      from = std::string(page[page.size() - 1].key) + '\0';
    }
  }

  const CopiedKeys& keys_;
  const Level level_;
  Attempt* const attempt_;
  Findings& findings_;
  LogIndex position_;
  std::optional<Revision> first_loss_;
  Command command_;

  Mutex mutex_;
  CondVar changed_;
  std::optional<Status> flushed_ GUARDED_BY(mutex_);

  const std::unique_ptr<Loop> flusher_ = NewThreadedLoop("repair");
  std::unique_ptr<Store> store_;
  std::optional<Cluster> cluster_;
  Alarms alarms_;
  Lessor lessor_{flusher_.get(), /*revoke=*/nullptr, /*checkpoint=*/nullptr,
                 limits::kMinLeaseTtlSeconds};
  SimpleTokens tokens_{level_, Duration::zero(), flusher_.get(),
                       /*secrets=*/nullptr};
  AuthStore auth_{level_, kDefaultBcryptCost, &tokens_, Logger::Null()};
  AuthStore no_auth_{level_, kDefaultBcryptCost, &tokens_, Logger::Null()};
  NodeCounters counters_;
  std::optional<Applier> applier_;
  // For the writes of users who may be lost.
  std::optional<Applier> trusting_applier_;
};

}  // namespace

StatusOr<Replayed> ReplayLog(const CopiedKeys& keys, Level level,
                             const std::string& index_directory,
                             Attempt* attempt) {
  ASSIGN_OR_RETURN(const Replayed replayed,
                   LogReplay(&keys, level, attempt).Run(index_directory));
  RETURN_IF_ERROR(attempt->draft.Open());
  return replayed;
}

}  // namespace strata::server::repair
