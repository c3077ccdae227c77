#include "engine/history/work/kept_history.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/shortage.h"
#include "engine/background/compactor.h"
#include "engine/history/state/kept_state.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

constexpr Duration kRebuildPoll = std::chrono::milliseconds(50);
// Close works for at most this long. The limit of steps ends it on a simulated
// clock, which does not advance.
constexpr Duration kKeptCloseTime = std::chrono::seconds(1);
constexpr int kKeptCloseSteps = 64;
// A compaction waits until the kept versions are copied, but may be the only
// way to free space on a full disk. So the copying is given up after this many
// attempts, which take a few seconds. Its versions are then recorded as lost.
constexpr int kSaveAttemptsMax = 7;
// A leaf of the B-tree is at least a quarter full, which bounds the pages that
// the table's bytes can take.
constexpr int64_t kPageBytesPerByteMax = 4;
// The work runs at full speed for this long after the disk was full.
constexpr Duration kFullDiskHurry = std::chrono::hours(1);

bool IsPurgeSweep(const keep::Sweep& sweep) {
  return sweep.kind == keep::Sweep::Kind::kPurge;
}

// Whether any of `keys` has, at the revision `at`, a value that was written at
// or before `floor`.
StatusOr<bool> HasValueUpTo(const RecentRows& rows, KeyBounds keys, Revision at,
                            Revision floor) {
  constexpr size_t kKeysPerLock = 128;
  for (;;) {
    ASSIGN_OR_RETURN(const auto page,
                     rows.Keys(keys, Revision(), kKeysPerLock));
    if (page.empty()) return false;
    for (const std::string& key : page) {
      ASSIGN_OR_RETURN(const auto record, rows.RecordAt(key, at));
      if (record && record->id.main <= floor) return true;
    }
    keys.begin = page.back() + '\0';
  }
}

// A keep::Cut leaves a region in the policy that names a key or a folder, so a
// purge of those keys removes the region. That lowers their floor, the oldest
// readable revision. Readers then expect the journal to list each current value
// that was written after the lower floor. But the cut has removed the journal's
// puts up to its own floor, so the region stays while such a value exists. It
// then reveals no name that the value's key does not show too.
void RemovePurgedCuts(const KeyBounds& purged, Revision at,
                      const RecentRows& rows, DamageRecovery* damage,
                      keep::Policy* policy) {
  std::erase_if(policy->regions, [&](const keep::Region& region) {
    const KeyBounds keys = region.keys();
    if (!region.is_cut() || keys.Within(purged) != keys) return false;
    const StatusOr<bool> needed = damage->Run(
        [&] { return HasValueUpTo(rows, keys, at, region.floor.revision); });
    // If the lookup has failed, the region stays. The store has reported the
    // damage already, and the purge must still take effect.
    return needed.ok() && !*needed;
  });
}

void LogAdoption(const keep::Adoption& adoption, const keep::Policy& before,
                 const keep::Policy& after, Logger* logger) {
  const auto agrees = [&](const keep::Policy& policy) {
    return std::ranges::equal(policy.ListRules(), adoption.rules, {},
                              &keep::Trim::rule, &keep::Trim::rule);
  };
  if (agrees(before)) return;
  if (agrees(after)) {
    return logger->Warn(
        "adopted the other members' rules, which changed while etcd or an "
        "older Strata served this database",
        {{"advice",
          "if `keep list` shows a gap, replace this member to get the others' "
          "kept history"}});
  }
  // The rules may have changed after the proposer read them, and before its
  // entry reached the log. A difference is then harmless. If the proposer has
  // really missed a change, it logs the warning when it applies the entry in
  // which this member announces its rules.
  if (adoption.changes < before.changes) return;
  logger->Warn(
      "another member has different rules for kept history",
      {{"advice",
        "compare their `keep list`, and replace the member that is wrong"}});
}

}  // namespace

Status KeptHistory::Open(const Restored& restored) {
  const std::shared_ptr<const View> view = keyspace_->CurrentState()->view;
  ASSIGN_OR_RETURN(std::optional<keep::Plan> plan, keep::ReadPlan(*view));
  if (!plan) return Status::Ok();
  ASSIGN_OR_RETURN(keep::Progress progress, keep::ReadProgress(*view));
  progress.saved =
      std::max(progress.saved, plan->policy.LowestFloor(restored.compacted()));
  // This release lets a compaction erase rows only after their kept versions
  // have been copied, which is up to `saved`. If later rows are gone, another
  // program has compacted them.
  ASSIGN_OR_RETURN(const Revision begun, Compactor::ErasingUpTo(*view));
  const WorkScope work(worker_);
  unrecorded_gap_ =
      std::max(begun, restored.finished_compaction) > progress.saved;
  if (unrecorded_gap_) {
    RecordGap(KeptState(*keyspace_).WithTime(restored.compacted()),
              "etcd or an older Strata has compacted this database", &progress);
  }
  if (progress.unchecked && progress.purges != plan->policy.purges) {
    logger_->Warn(
        "a purge by Strata 1.2 has not reached all of the kept history; those "
        "versions are removed now, but their bytes may stay in the file",
        {{"advice", "repeat the purge"}});
  }
  Publish(std::move(progress));
  ResetKnownRows(/*is_stable=*/true);
  {
    const WriterLock lock(&keyspace_->lock);
    keyspace_->kept_plan.Exchange(
        std::make_shared<keep::Plan>(*std::move(plan)));
  }
  CountHeld();
  Wake();
  return Status::Ok();
}

void KeptHistory::RecordGap(const keep::Floor& gap, const char* cause,
                            keep::Progress* progress) const {
  logger_->Warn(
      "kept history has a gap; before its end, only single versions can be "
      "read",
      {{"after-revision", progress->saved.value()},
       {"up-to-revision", gap.revision.value()},
       {"cause", cause}});
  progress->gap = gap;
  progress->saved = gap.revision;
  progress->position = {};
}

// Kept history is exempt from the quota. The versions that are stored only
// because a purge has compacted further than users have are not exempt: they
// are ordinary history, which a compaction frees. But they must not count twice
// while their originals in the key table wait to be erased, so `held_bytes_`
// rises only after that.
void KeptHistory::ExemptFromQuota(const keep::Progress& progress) {
  held_bytes_ = std::min(held_bytes_.load(), progress.UsageOf(0).bytes);
  page_bytes_ = std::max<int64_t>(progress.page_bytes - held_bytes_, 0);
}

void KeptHistory::CountHeld() {
  const KeptState kept(*keyspace_);
  const int64_t held = kept.progress().UsageOf(0).bytes;
  if (held > held_bytes_) {
    const auto finished = ReadCompaction(kept.view(), meta::kFinishedCompact);
    if (finished.ok() && *finished >= kept.compacted()) held_bytes_ = held;
  }
  ExemptFromQuota(kept.progress());
}

void KeptHistory::Publish(keep::Progress progress) {
  auto shared = std::make_shared<const keep::Progress>(std::move(progress));
  const WriterLock lock(&keyspace_->lock);
  keyspace_->saved = shared->saved;
  // The old progress is destroyed after the lock is released.
  shared = keyspace_->kept_progress.Exchange(std::move(shared));
}

void KeptHistory::ResetKnownRows(bool is_stable) {
  std::shared_ptr<keep::KnownRows> rows;
  if (is_stable && keyspace_->history_blocks.limit() > 0)
    rows = std::make_shared<keep::KnownRows>(&keyspace_->history_blocks);
  const WriterLock lock(&keyspace_->lock);
  rows = keyspace_->kept_rows.Exchange(std::move(rows));
}

// --- the plan ---

Status KeptHistory::Apply(const keep::KeepChange& change, Revision compacted) {
  const KeptState kept(*keyspace_);
  keep::Policy policy = kept.policy();
  keep::Floor base = kept.WithTime(policy.Base(kept.compacted()));
  if (base.micros == keep::kUnknownTime) base.micros = change.micros;
  ASSIGN_OR_RETURN(auto sweeps, policy.Apply(change, base, compacted));
  if (change.kind == keep::KeepChange::Kind::kPurge) {
    RemovePurgedCuts(change.purged, compacted,
                     RecentRows(keyspace_, state_->deadlines(), &kept),
                     keyspace_->damage, &policy);
  }
  // This is the store's first rule or purge. The versions before `base` were
  // compacted already, so the copying starts there.
  if (!kept.used()) {
    keep::Progress first;
    first.saved = base.revision;
    Publish(std::move(first));
  }
  if (change.purges > kept.policy().purges) {
    logger_->Warn(
        "discarding kept history, because this database has missed a purge "
        "while etcd or an older Strata served it",
        {{"advice", "repeat the purge, to erase this member's files"}});
  }
  if (change.kind == keep::KeepChange::Kind::kAdopt)
    LogAdoption(change.adoption, kept.policy(), policy, logger_);
  SetPlan(kept, std::move(policy), std::move(sweeps));
  if (change.kind == keep::KeepChange::Kind::kPurge)
    worker_->Post(this, &KeptHistory::FlushPlan);
  return Status::Ok();
}

// The background work obeys only the plan that has been flushed to the backend,
// and the caller of a purge waits for that work. So this starts a flush now, as
// a side effect of HasFlushed.
void KeptHistory::FlushPlan() {
  MemtableFlusher* const flusher = state_->flusher();
  flusher->HasFlushed(flusher->newest_sequence());
}

bool KeptHistory::Release(Revision revision) {
  const KeptState kept(*keyspace_);
  if (!kept.policy().holds() || revision <= kept.policy().held.revision)
    return false;
  keep::Policy policy = kept.policy();
  auto sweeps = policy.Release(kept.WithTime(revision), kept.compacted());
  SetPlan(kept, std::move(policy), std::move(sweeps));
  return true;
}

// Publishes a new plan, and writes its rows with the current log entry. `added`
// are the new sweeps, the jobs that remove unreadable rows. A new sweep of the
// kind kTrim is merged with the last waiting one if that has the same kind,
// owner and keys, which bounds the queue. The first waiting sweep is never
// merged, because work on it may have begun.
void KeptHistory::SetPlan(const KeptState& old, keep::Policy policy,
                          std::vector<keep::Sweep> added) {
  const auto plan = std::make_shared<keep::Plan>();
  std::vector<keep::Sweep>& sweeps = plan->sweeps;
  sweeps.assign(old.sweeps().begin(), old.sweeps().end());
  for (keep::Sweep& sweep : added) {
    constexpr auto kTrim = keep::Sweep::Kind::kTrim;
    if (sweep.kind == kTrim && sweeps.size() > 1 &&
        sweeps.back().kind == kTrim && sweeps.back().owner == sweep.owner &&
        sweeps.back().keys == sweep.keys) {
      sweep.after = sweeps.back().after;
      state_->EraseRecord(Table::kKept, keep::SweepRowKey(sweeps.back().id));
      sweeps.pop_back();
    }
    state_->PutRecord(Table::kKept, keep::SweepRowKey(sweep.id),
                      keep::EncodeRow(sweep));
    sweeps.push_back(std::move(sweep));
  }
  state_->PutRecord(Table::kKept, {&keep::kPolicyRow, 1},
                    keep::EncodeRow(policy));
  plan->policy = std::move(policy);
  const WriterLock lock(&keyspace_->lock);
  keyspace_->kept_plan.Exchange(plan);
}

// --- tidying ---

void KeptHistory::Tidy(bool drains, std::function<void()> next) {
  Request request = {drains, std::move(next)};
  const bool is_met = request.IsMetBy(KeptState(*keyspace_).progress());
  {
    const MutexLock lock(&mutex_);
    if (!is_met && !closed_) {
      requests_.push_back(std::move(request));
      return worker_->Post(this, &KeptHistory::Wake);
    }
  }
  request.next();
}

KeptStep::Options KeptHistory::StepOptions() const {
  const MutexLock lock(&mutex_);
  return {.rewrite_bytes = rewrite_bytes_,
          .drains = std::ranges::any_of(requests_, &Request::drains),
          .removes_aged = !requests_.empty(),
          .merges_first = saved_last_,
          .lacks_space = no_space_ > 0,
          .since_full =
              full_at_ ? worker_->loop()->Now() - *full_at_ : Duration::max(),
          .lost_value = lost_value_};
}

void KeptHistory::AnswerRequests(bool all) {
  const KeptState kept(*keyspace_);
  std::vector<Request> answered;
  {
    const MutexLock lock(&mutex_);
    for (Request& request : std::exchange(requests_, {})) {
      (all || request.IsMetBy(kept.progress()) ? answered : requests_)
          .push_back(std::move(request));
    }
  }
  for (const Request& request : answered) request.next();
}

void KeptHistory::EndRequests() {
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  AnswerRequests(/*all=*/true);
}

// --- work ---

void KeptHistory::Wake() {
  if (posted_) return;
  {
    const ReaderLock lock(&keyspace_->lock);
    if (keyspace_->kept_plan.get() == nullptr) return;
  }
  const KeptState kept(*keyspace_);
  posted_ = unrecorded_gap_ || kept.intact() < kept.compacted() ||
            !kept.sweeps().empty() || KeptStep::HasUpkeep(kept, StepOptions());
  posted_ ? worker_->Post(this, &KeptHistory::Step)
          : AnswerRequests(/*all=*/false);
}

void KeptHistory::Step() {
  const std::optional<Duration> pause = Advance();
  posted_ = pause.has_value();
  AnswerRequests(/*all=*/no_space_ > 0 || !state_->flusher()->broken().ok());
  if (!pause) return on_idle_();
  worker_->Post(this, &KeptHistory::Step, *pause);
}

void KeptHistory::Close() {
  const Time deadline = worker_->loop()->Now() + kKeptCloseTime;
  for (int i = 0; posted_ && i < kKeptCloseSteps; ++i) {
    if (!Advance() || no_space_ > 0 || worker_->loop()->Now() >= deadline)
      return;
  }
}

// Kubernetes compacts five minutes of changes in one request. Saving them at
// full speed takes most of a core from the clients, although there are five
// minutes until the next compaction. So while clients write, the work runs only
// a quarter of the time, unless a caller or a later compaction waits for it.
bool KeptHistory::CanWait() const {
  const KeptState kept(*keyspace_);
  const keep::Progress& progress = kept.progress();
  // The work is behind if a later compaction has arrived while the versions for
  // an earlier one are still being copied, or if rows wait to be removed.
  const bool is_behind = progress.position.target > progress.saved
                             ? progress.position.target < kept.compacted()
                             : !kept.sweeps().empty();
  const bool is_awaited = progress.saved.value() < awaited_.load() ||
                          std::ranges::any_of(kept.sweeps(), IsPurgeSweep);
  const bool lacks_space =
      full_at_ && worker_->loop()->Now() - *full_at_ < kFullDiskHurry;
  const MutexLock lock(&mutex_);
  return spares_cpu_ && !is_behind && !is_awaited && !lacks_space &&
         requests_.empty();
}

std::optional<Duration> KeptHistory::Advance() {
  MemtableFlusher* const flusher = state_->flusher();
  if (!flusher->broken().ok()) return std::nullopt;
  {
    const ReaderLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return kRebuildPoll;
  }
  const Time began = worker_->loop()->Now();
  const Revision revision = keyspace_->revision();
  const StatusOr<bool> worked = RunStep();
  if (worked.ok()) {
    if (!*worked) {
      // A merge of runs that did not fit on the disk is not retried now. A
      // later flush calls Wake, which tries again.
      AnswerRequests(/*all=*/std::exchange(no_space_, 0) > 0);
      return std::nullopt;
    }
    if (!yields_) return Duration::zero();
    const Duration took = worker_->loop()->Now() - began;
    return keyspace_->revision() > revision && CanWait() ? 3 * took : took / 2;
  }
  if (IsDamage(worked.status()) && keyspace_->damage->NoteIndexDamage())
    return kRebuildPoll;
  if (!flusher->Survives(worked.status())) return std::nullopt;
  // A shortage of memory or of other resources is only retried. Any other error
  // that the store survives means that the disk is full.
  if (!IsShortage(worked.status())) {
    ++no_space_;
    full_at_ = worker_->loop()->Now();
    if (saved_last_) ++failed_saves_;
  }
  return flusher->NextRetry();
}

StatusOr<bool> KeptHistory::RunStep() {
  const KeptState kept(*keyspace_);
  ASSIGN_OR_RETURN(const std::optional<keep::Plan> plan,
                   keep::ReadPlan(kept.view()));
  if (!plan) return false;
  ASSIGN_OR_RETURN(const Revision compacted,
                   ReadCompaction(kept.view(), meta::kScheduledCompact));
  KeptStep step(keyspace_, state_->deadlines(), &kept, &*plan, compacted,
                StepOptions());
  StatusOr<Batch> batch = step.Run();
  saved_last_ = step.target() > Revision();
  if (batch.status().reason() == Reason::kCompacted) {
    keep::Progress progress = kept.progress();
    RecordGap(kept.WithTime(compacted),
              "another program has begun to compact this database", &progress);
    RETURN_IF_ERROR(Commit(Batch(), std::move(progress), kept.progress()));
    return true;
  }
  if (failed_saves_ >= kSaveAttemptsMax && saved_last_) {
    // Only a repair and an import of history set `lost_value_`. They can be
    // repeated with more space, so they fail instead of losing versions.
    if (!lost_value_.empty())
      return FailedPreconditionError("the disk is too full for the history");
    ASSIGN_OR_RETURN(keep::Progress progress, step.Lose());
    RETURN_IF_ERROR(Commit(Batch(), std::move(progress), kept.progress()));
    logger_->Warn(
        "kept history has a gap; the versions that ended in it are lost",
        {{"after-revision", kept.progress().saved.value()},
         {"up-to-revision", step.target().value()},
         {"cause", "the disk is full"}});
    return true;
  }
  RETURN_IF_ERROR(batch.status());
  if (step.worked() || unrecorded_gap_) {
    RETURN_IF_ERROR(
        Commit(*std::move(batch), step.progress(), kept.progress(), &step));
  } else {
    // The step has changed only fields of the progress that follow from the
    // plan. They need no commit, because a restart derives them again.
    Publish(step.progress());
  }
  return step.worked();
}

// Writes `batch` together with `progress`, and shows both to readers. If `step`
// has more parts, they follow in the same commit, and its final progress
// counts. The pages that a commit takes can be measured only afterwards, so the
// stored row has an estimate of them, which the next commit corrects.
Status KeptHistory::Commit(Batch batch, keep::Progress progress,
                           const keep::Progress& before, KeptStep* step) {
  int64_t bytes = 0;
  const auto grow = [&](int64_t by) {
    progress.page_bytes =
        std::clamp(before.page_bytes + by, bytes, bytes * kPageBytesPerByteMax);
  };
  const auto add_progress = [&] {
    bytes = std::max<int64_t>(progress.Total().bytes, 0);
    grow(2 * (bytes - before.Total().bytes));
    keep::PutProgress(progress, &batch);
    // The backend's size grows before the commit's pages can be measured. So
    // the bytes that are exempt from the quota are first raised by the worst
    // case. Otherwise the quota could refuse a client's write in between.
    page_bytes_ += kPageBytesPerByteMax *
                   std::max<int64_t>(bytes - before.Total().bytes, 0);
  };
  const auto next_part = [&](Batch* part) -> StatusOr<bool> {
    const bool more = step->has_more();
    if (!more) {
      progress = step->progress();
      add_progress();
    }
    part->Append(batch);
    if (more) {
      ASSIGN_OR_RETURN(batch, step->Continue());
    }
    return more;
  };
  const bool in_parts = step != nullptr && step->has_more();
  if (!in_parts) add_progress();
  const uint64_t size = RowBytes(backend_->Sizes());
  ResetKnownRows(/*is_stable=*/false);
  if (Status written =
          in_parts ? backend_->WriteParts(next_part) : backend_->Write(batch);
      !written.ok()) {
    ExemptFromQuota(before);
    return written;
  }
  // Readers may get the backend's new view before the new progress, so the new
  // list of runs is published first. That list is valid for both views, because
  // a step only widens the runs' revision bounds, and empty runs are still
  // listed.
  keep::Progress between = before;
  between.runs = progress.runs;
  Publish(std::move(between));
  progress.ForgetEmptyRuns();
  // This error must stop the work. With the old view, the next step would
  // replace blocks that no longer exist.
  if (const Status shown = state_->flusher()->ShowBackend(); !shown.ok()) {
    return InternalError(
        Format("cannot read kept history after a commit: {}", shown.message()));
  }
  grow(static_cast<int64_t>(RowBytes(backend_->Sizes()) - size));
  Publish(std::move(progress));
  ResetKnownRows(/*is_stable=*/true);
  CountHeld();
  state_->flusher()->ResetRetry();
  no_space_ = failed_saves_ = 0;
  unrecorded_gap_ = false;
  return Status::Ok();
}

}  // namespace strata::engine
