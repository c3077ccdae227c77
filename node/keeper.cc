#include "node/keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/text.h"
#include "engine/history/keep_requests.h"
#include "engine/history/state/kept_trims.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store.h"
#include "node/clock_poller.h"
#include "node/directory/data_dir.h"
#include "node/limits/space/disk_space.h"
#include "node/proposals.h"
#include "node/state/history_age.h"

namespace strata::node {
namespace {

constexpr Duration kKeeperPeriod = std::chrono::seconds(1);
constexpr Duration kAgingPeriodMax = std::chrono::minutes(10);
constexpr Duration kLowDiskPeriod = std::chrono::milliseconds(100);

// On the database's disk. A file that cannot be read has just been removed.
int64_t LogAndIndexBytes(const MemberContext& member) {
  Env* const env = member.world.env;
  const DataPaths paths(member.options);
  std::vector<std::string> folders = {paths.index};
  if (member.options.wal_dir.empty()) folders.push_back(paths.wal);
  int64_t bytes = 0;
  for (const std::string& folder : folders) {
    const auto names = env->List(folder);
    if (!names.ok()) continue;
    for (const std::string& name : *names) {
      const auto file = env->Open(JoinPath(folder, name), OpenMode::kReadOnly);
      const StatusOr<uint64_t> size =
          file.ok() ? (*file)->Size() : file.status();
      if (size.ok()) bytes += static_cast<int64_t>(*size);
    }
  }
  return bytes;
}

}  // namespace

Keeper::Keeper(MemberContext* member, engine::Store* store,
               Proposals* proposals, const Auth* auth,
               const ClockPoller* clocks, Expirer* expirer)
    : member_(member),
      store_(store),
      proposals_(proposals),
      auth_(auth),
      clocks_(clocks),
      expirer_(expirer),
      logger_(member->world.discard_logger != nullptr
                  ? member->world.discard_logger
                  : member->world.logger),
      downtime_(std::make_unique<DowntimeWatch>()),
      support_(member, Feature::kKeptHistory),
      agreement_(member->self, member->world.logger),
      tasks_(member->world.background) {}

Keeper::~Keeper() = default;

void Keeper::Start() {
  running_ = member_->world.source == nullptr;  // a standby decides nothing
  Notice();
}

void Keeper::Stop() {
  running_ = false;
  tasks_.Stop();
  support_.Stop();
  FailUncounted();
}

// --- users' requests ---

void Keeper::Admit(const Done& done, const std::function<void()>& next) {
  const auto catch_up = [this, done, next](const Status& supported) {
    if (!supported.ok()) return done(supported);
    proposals_->replicator()->ReadIndex(
        [done, next](const Status& read) { read.ok() ? next() : done(read); });
  };
  if (proposals_->capabilities().changes_members)
    return support_.Check(catch_up);
  catch_up(Status::Ok());
}

// etcd applies the entry as a compaction, or as a query.
void Keeper::Propose(KeepChange change, Revision purge_at, const Done& done) {
  if (change.cuts.empty())
    change.purges =
        engine::KeptState(*store_->Pin()->keyspace()).policy().purges;
  change.micros = engine::Stamp::MicrosOf(member_->wall.WallNow());
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  if (change.kind == KeepChange::Kind::kPurge) {
    request->mutable_compaction()->set_revision(purge_at.value());
  } else {
    request->mutable_alarm()->set_action(etcdserverpb::AlarmRequest::GET);
  }
  request->mutable_header()->set_keep_change(engine::keep::EncodeRow(change));
  proposals_->ProposeOwn(request, Term(), done);
}

void Keeper::Set(const KeepRule& rule, const Done& done) {
  Status valid = engine::keep::CheckRule(rule);
  if (valid.ok()) valid = engine::RefuseBudgetWithoutAge(rule);
  if (!valid.ok()) return done(valid);
  Admit(done, [this, rule, done] {
    const auto rules =
        engine::KeptState(*store_->Pin()->keyspace()).ListRules();
    ChangeRule({KeepChange::Kind::kSet, engine::WithBudget(rule, rules)}, done);
  });
}

void Keeper::Remove(std::string_view prefix, const Done& done) {
  Admit(done, [this, rule = KeepRule{std::string(prefix)}, done] {
    ChangeRule({KeepChange::Kind::kRemove, rule}, done);
  });
}

// The same entry discards what is too old for the rule that the keys then
// follow.
void Keeper::ChangeRule(KeepChange change, const Done& done) {
  KeepRule next = change.rule;
  if (change.kind == KeepChange::Kind::kRemove && !next.prefix.empty()) {
    next.prefix.pop_back();
    next = engine::KeptState(*store_->Pin()->keyspace())
               .policy()
               .RuleOf(next.prefix)
               .rule;
  }
  if (const std::optional<int64_t> now = clocks_->AgingNow(next.age)) {
    const auto trim = engine::TrimByAge(*store_->Pin()->keyspace(), next,
                                        {Revision(1)}, *now);
    if (!trim.ok()) return done(trim.status());
    if (trim->has_value()) change.trims.push_back(**trim);
  }
  Propose(std::move(change), Revision(), done);
}

// --- other members ---

std::string Keeper::EncodedDigest() const {
  return engine::keep::EncodeRow(
      engine::KeptState(*store_->Pin()->keyspace()).policy().ToDigest());
}

// Instances on a shared log cannot call each other, so each logs its rules
// after any of them has started.
void Keeper::CompareMembers() {
  const bool has_peers = proposals_->capabilities().changes_members &&
                         !member_->OtherMembers().empty();
  if ((!has_peers && told_starts_ == proposals_->replicator()->CountStarts()) ||
      comparing_.exchange(true))
    return;
  const auto own =
      engine::KeptState(*store_->Pin()->keyspace()).policy().ToDigest();
  if (!has_peers) return Reconcile(own, {});
  AskReleases(member_, tasks_.Bind([this, own](const Releases& others) {
    Reconcile(own, others);
  }));
}

// A member that differs may just be ahead. Then catching up changes `own`.
void Keeper::Reconcile(const engine::keep::Digest& own,
                       const Releases& others) {
  const uint64_t starts = proposals_->replicator()->CountStarts();
  const std::optional<engine::keep::Digest> stale =
      starts != told_starts_
          ? engine::keep::Digest()
          : agreement_.FindStale(own, others, member_->cluster.conf_state(),
                                 member_->world.background->Now());
  comparing_ = stale.has_value();
  if (!stale) return;
  proposals_->ReadIndex(
      [this, own, starts, stale = *stale](const Status& read) {
        const engine::keep::Policy policy =
            engine::KeptState(*store_->Pin()->keyspace()).policy();
        if (!read.ok() || policy.ToDigest() != own) {
          comparing_ = false;
          return;
        }
        Propose({.kind = KeepChange::Kind::kAdopt,
                 .adoption = {stale, policy.ListRules(), policy.changes}},
                Revision(), [this, starts](const Status& logged) {
                  if (logged.ok()) told_starts_ = starts;
                  comparing_ = false;
                });
      });
}

// --- floors ---

void Keeper::Notice() {
  if (!running_ || !engine::KeptState(*store_->Pin()->keyspace()).used())
    return;
  next_aging_ = 0;
  PostLook(Duration::zero());
}

void Keeper::PostLook(Duration delay) {
  const bool is_timer = delay > Duration::zero();
  if (is_timer && timer_set_.exchange(true)) return;
  tasks_.After(delay, [this, is_timer] {
    if (is_timer) timer_set_ = false;
    if (!Look()) return;
    PostLook(member_->space->reserve()->low() ? kLowDiskPeriod : kKeeperPeriod);
  });
}

bool Keeper::Look() {
  CompareMembers();
  KeepChange change;
  {
    const auto reader = store_->Pin();
    const engine::KeptState kept(*reader->keyspace());
    if (kept.policy().regions.empty())
      return proposals_->capabilities().shares_log ||
             member_->world.transport != nullptr;
    // A leader with a gap cannot tell what is due in the others' history.
    const bool leads = !proposals_->capabilities().shares_log ||
                       proposals_->leader() == member_->self ||
                       agreement_.HasGap(proposals_->leader());
    if (!leads) ReleaseTrimmedPages();
    // Until then, the sizes include what has been trimmed.
    if (!leads || trimming_ || !kept.sweeps().empty()) return true;
    const Status read = AddDueTrims(*reader, kept, &change);
    reader->keyspace()->damage->ReportBackend(read);
    if (!read.ok() || (change.trims.empty() && change.cuts.empty()))
      return true;
  }
  trimming_ = true;
  Propose(std::move(change), Revision(), [this](const Status& status) {
    if (!status.ok()) next_aging_ = 0;
    trimming_ = false;
  });
  return true;
}

// Three quarters of the headroom at which DiskSpace calls the space low.
uint64_t Keeper::DiskMargin() const {
  return member_->options.wal_segment_bytes / 16 * 3;
}

// Kept history gives way while writes still have some space, unless it is too
// small to help. Before each trim, the database returns its free pages to the
// disk.
bool Keeper::NeedsDiskSpace() {
  const uint64_t margin = DiskMargin();
  const engine::BackendSizes sizes = store_->Sizes();
  const SpaceGate& gate = *member_->space->gate();
  // One full disk of a cluster refuses no writes: another member then leads.
  const bool alone = member_->cluster.conf_state().voters.size() <= 1;
  const int64_t headroom =
      alone ? member_->space->ScarceHeadroom().value_or(INT64_MAX)
            : gate.quorum_headroom();
  const bool scarce = std::cmp_less(headroom, margin);
  if (!scarce && disk_trims_.stopped) disk_trims_ = {};
  if (shrinking_) return false;
  const bool shrunk = shrunk_.exchange(false);
  if (!scarce || sizes.kept_bytes < margin / 4) return false;
  if (!shrunk) {
    ReleasePages();
    return false;
  }
  // Of other disks only the headroom is known, which is far less exact.
  const DiskReserve& reserve = *member_->space->reserve();
  const int64_t rest =
      alone ? reserve.FreeBytes() + reserve.held() + LogAndIndexBytes(*member_)
            : headroom;
  return FreedSpaceStays(rest + static_cast<int64_t>(sizes.file_bytes),
                         alone ? margin : member_->options.wal_segment_bytes);
}

// A runaway log would take each tenth that is freed, until no history is left.
// Call before each trim, which may follow only if this returns true.
bool Keeper::FreedSpaceStays(int64_t space, uint64_t tolerance) {
  const int64_t gone = disk_trims_.space - space;
  if (2 * gone <= disk_trims_.freed) {
    disk_trims_ = {.space = space};
  } else if (disk_trims_.count >= 2 && std::cmp_greater(gone, tolerance)) {
    if (!std::exchange(disk_trims_.stopped, true)) {
      logger_->Warn(
          "discarding no more kept history for the full disk, because another "
          "program takes the space that this frees",
          {{"taken-bytes", gone},
           {"advice", "stop that program, and free some space"}});
    }
    return false;
  }
  disk_trims_.freed += static_cast<int64_t>(store_->Sizes().kept_bytes / 10);
  ++disk_trims_.count;
  return true;
}

// The leader trims until a majority has space. If followers left the freed
// pages in their files, it would discard all history.
void Keeper::ReleaseTrimmedPages() {
  shrunk_ = false;
  const uint64_t bytes = store_->Sizes().kept_bytes;
  most_kept_bytes_ = std::max(most_kept_bytes_, bytes);
  const int64_t headroom = member_->space->ScarceHeadroom().value_or(INT64_MAX);
  if (shrinking_ || bytes == most_kept_bytes_ ||
      std::cmp_greater_equal(headroom, DiskMargin()))
    return;
  most_kept_bytes_ = bytes;
  ReleasePages();
}

void Keeper::ReleasePages() {
  shrinking_ = true;
  store_->ReleaseSpace([this](const StatusOr<ShrinkProgress>& end) {
    member_->space->Refresh();
    // While a reader holds the pages, a trim would free nothing either.
    shrunk_ = end.ok();
    shrinking_ = false;
  });
}

void Keeper::WarnOfDowntime(const engine::keep::Trim& trim) {
  const std::optional<Duration> gap =
      downtime_->GapAfter(*store_, trim.floor.revision, trim.rule.age);
  if (!gap) return;
  logger_->Warn(
      "by the clock, the store was stopped for longer than a rule's age, so "
      "its history is about to be discarded",
      {{"prefix", Printable(trim.rule.prefix, 256)},
       {"gap", DurationText(*gap)},
       {"advice", "if the clock is wrong, correct it and restore a backup"}});
}

Status Keeper::AddDueTrims(const engine::PinnedReader& reader,
                           const engine::KeptState& kept, KeepChange* change) {
  const std::optional<int64_t> now = clocks_->CheckedWallNow();
  const bool ages = now && (*now >= next_aging_ ||
                            *now < next_aging_ - kAgingPeriodMax.count());
  if (ages) downtime_->Observe(*now);
  const bool disk_full = NeedsDiskSpace();
  Duration period = kAgingPeriodMax;
  for (const engine::keep::Region& region : kept.policy().regions) {
    if (region.removed) continue;
    const engine::keep::Floor& oldest = kept.policy().OldestOf(region);
    if (oldest.revision >= kept.policy().Base(kept.compacted())) continue;
    period = std::min(period, engine::TrimInterval(region.rule));
    std::optional<engine::keep::Trim> trim;
    if (const auto aging_now =
            ages ? clocks_->AgingNow(region.rule.age) : std::nullopt) {
      ASSIGN_OR_RETURN(trim, engine::TrimByAge(*reader.keyspace(), region.rule,
                                               oldest, *aging_now));
    }
    if (!trim) {
      RETURN_IF_ERROR(AddCut(kept, region, disk_full, change));
      continue;
    }
    if (kept.progress().UsageOf(region.owner).bytes > 0) WarnOfDowntime(*trim);
    change->trims.push_back(*std::move(trim));
  }
  if (ages) next_aging_ = *now + period.count();
  return Status::Ok();
}

Status Keeper::AddCut(const engine::KeptState& kept,
                      const engine::keep::Region& region, bool disk_full,
                      KeepChange* change) {
  uint64_t budget = engine::keep::BudgetOf(region.rule);
  // A small rule would lose its history, and free nothing.
  const uint64_t total = kept.progress().Total().bytes;
  const uint64_t bytes = kept.progress().UsageOf(region.owner).bytes;
  if (disk_full && 2 * bytes * kept.progress().usage.size() >= total)
    budget = std::min(budget, bytes - 1);
  ASSIGN_OR_RETURN(auto cut, engine::CutBySize(kept, region, budget));
  if (!cut) return Status::Ok();
  if (disk_full || !kept.policy().RegionOf(cut->prefix).cut_short) {
    logger_->Warn(
        disk_full ? "discarding the oldest kept history, because the disk is "
                    "nearly full"
                  : "discarding kept history before its age, because its "
                    "rule is over budget",
        {{"prefix", Printable(region.rule.prefix, 256)},
         {"bytes", bytes},
         {"mostly-of", Printable(cut->prefix, 256)},
         {"advice",
          disk_full ? "free some space" : "raise the rule's max-bytes"}});
  }
  if (cut->prefix == region.rule.prefix) {
    change->trims.push_back(std::move(cut->trim));
  } else {
    change->purges = kept.policy().purges;  // those before its choice
    change->cuts.push_back(*std::move(cut));
  }
  return Status::Ok();
}

}  // namespace strata::node
