#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

#include "extras/archive/format/cursor.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/writer/testing/sim_fixture.h"
#include "tests/correctness/plants/planted.h"

// Real archivers on simulated members, under outages, wrong clocks, deleted
// objects, rollbacks, restores, promotions and returning primaries. Each
// revision and time must give the model's state or a refusal. $SEEDS sets the
// number of runs, and $SEED the first seed.
namespace strata::archive {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kSeeds = 40;
constexpr char kBookmarkPath[] = "data/member/archive-bookmark";

// One history: a cluster, from its founding, restore or rollback on.
struct Life {
  SimLog log = {};
  SimMember* member = nullptr;  // the one that archives it
  int64_t offset = 0;           // a revision is an index plus this
  uint64_t began = 0;           // later entries are its own
  bool writes = true;
  HistoryIdentity identity = {.id = 1};

  Revision RevisionOf(uint64_t index) const {
    return Revision(static_cast<int64_t>(index) + offset);
  }
  uint64_t state() const { return StateOf(log, log.size()); }
};

// A copy of a member's disk.
struct Disk {
  Life life = {};
  std::string bookmark = {};
};

// From `time` on, the cluster that the clients use had `state`.
struct Moment {
  int64_t time = 0;
  uint64_t state = 0;
};

struct Tally {
  int exact = 0;
  int refused = 0;
};

class Model {
 public:
  Model(uint64_t seed, Tally* tally)
      : sim_(seed), random_(seed), tally_(tally) {}

  // Returns the first violation.
  Status Run() {
    primary_ = Begin({.log = sim_.log}, "", std::nullopt);
    Settle();
    for (int round = 0; round < 5; ++round) {
      for (int i = 0; i < 3; ++i) Disturb();
      RETURN_IF_ERROR(CheckTimes());
      Settle();
      Operate();
      Settle();
      RETURN_IF_ERROR(CheckLatest());
      RETURN_IF_ERROR(CheckRevisions());
    }
    return CheckTimes();
  }

 private:
  int64_t Now() const {
    return SimOptions().wall_start_ns + sim_.world.Now().count();
  }
  void NoteState() { moments_.push_back({Now(), primary_->state()}); }
  void Write(uint64_t count) {
    for (; count > 0; --count) {
      for (Life& life : lives_) {
        if (life.writes) sim_.Write(&life.log);
      }
      NoteState();
      sim_.Pass(std::chrono::milliseconds(random_.Below(3000)));
    }
  }

  // Ends all faults, and waits for a check of the chain and for its repair.
  void Settle() {
    sim_.bucket.ClearFaults();
    SimMember* const member = primary_->member;
    member->partitioned = false;
    if (!member->running()) member->Start();
    sim_.Pass(std::exchange(needs_check_, false) ? 80s : 20s);
  }

  void Disturb() {
    SimMember* const member = primary_->member;
    switch (random_.Below(8)) {
      case 0:  // a learner's cluster continues without it
        member->Kill();
        if (member->alone) member->Start();
        break;
      case 1:
        member->partitioned = !member->alone;
        break;
      case 2:
        sim_.bucket.Inject({.skip = random_.Below(8),
                            .count = random_.Below(12),
                            .response_lost = random_.OneIn(2)});
        break;
      case 3:
        if (deletes_) DeleteObject();
        break;
      case 4:
        SetClockWrongForAWhile();
        break;
      default:
        Settle();
        disks_.push_back(
            {*primary_, ReadFile(&member->env, kBookmarkPath, 64).value()});
    }
    Write(1 + random_.Below(3));
  }

  void SetClockWrongForAWhile() {
    Settle();
    for (const Duration error : {random_.OneIn(2) ? 500s : -5s, 0s}) {
      primary_->member->clock_error = error;
      Write(2);
    }
    Settle();
  }

  // format.md lists the deletions that no reader can detect.
  void DeleteObject() {
    Settle();
    const auto objects = sim_.bucket.objects();
    const auto at = static_cast<int64_t>(random_.Below(objects.size()));
    const std::string name = std::next(objects.begin(), at)->first;
    if (JumpName::Parse(name) || name.ends_with("/head")) return;
    CHECK_OK(sim_.store->Delete(name));
    needs_check_ = true;
  }

  Life* Begin(const Life& from, const std::string& bookmark,
              const std::optional<Origin>& origin) {
    Life& life = lives_.emplace_back(from);
    life.began = life.log.size();
    life.member = &sim_.Add(&life.log);
    SimMember& member = *life.member;
    member.leads = member.alone = random_.OneIn(2);
    member.has_checksums = checksums_;
    member.history = life.identity;
    member.revision_offset = life.offset;
    member.options.base_interval = random_.OneIn(2) ? 100s : 24h;
    member.options.retention = {};
    if (origin) CHECK_OK(WriteOrigin(&member.env, "data", *origin));
    if (!bookmark.empty()) {
      CHECK_OK(WriteFileAtomically(&member.env, kBookmarkPath, bookmark));
    }
    member.Start();
    return &life;
  }

  void StopAll() {
    for (Life& life : lives_) {
      life.writes = false;
      life.member->Kill();
    }
    sim_.Pass(5s);
  }

  // A promotion is a restore of the end.
  void Replace(uint64_t index) {
    const auto plan = PlanRestore(
        sim_.reader, *ReadCatalog(sim_.reader),
        {.index = LogIndex(index), .timeline = TimelineOf(*primary_)});
    if (!plan.ok()) return;
    Life next = *primary_;
    next.log.resize(index);
    next.identity = {.id = lives_.size() + 1, .copied = true};
    Origin origin = {plan->timeline, plan->end};
    origin.end = plan->timeline_end;
    if (!random_.OneIn(4)) {
      next.offset = 1000 * static_cast<int64_t>(lives_.size());
      origin.new_revision = next.RevisionOf(index);
    }
    StopAll();
    old_disks_ = std::exchange(disks_, {});
    primary_ = Begin(next, "", origin);
  }

  void Operate() {
    const uint64_t action = random_.Below(5);
    if (action == 0 && !disks_.empty()) {
      const Disk& disk = disks_[random_.Below(disks_.size())];
      StopAll();
      primary_ = Begin(disk.life, disk.bookmark, std::nullopt);
    } else if (action == 1) {
      Replace(random_.Between(primary_->began, primary_->log.size()));
    } else if (action == 2) {
      Replace(primary_->log.size());
    } else if (!old_disks_.empty()) {
      const Disk& disk = old_disks_[random_.Below(old_disks_.size())];
      Begin(disk.life, disk.bookmark, std::nullopt);
      old_disks_.clear();
    }
    NoteState();
    if (random_.OneIn(3)) sim_.bucket.Inject({});
    Write(random_.Below(3));
  }

  static std::string TimelineOf(const Life& life) {
    return life.member->progress().stats.timeline;
  }

  // As ReplayPlan, with the simulated store.
  StatusOr<uint64_t> Replay(const RestorePlan& plan) const {
    ASSIGN_OR_RETURN(const auto base, sim_.reader.GetManifest(plan.bases[0]));
    std::string content;
    RETURN_IF_ERROR(ReadBase(sim_.reader, base, [&](std::string_view piece) {
      content += piece;
      return Status::Ok();
    }));
    uint64_t state = std::stoull(content);
    Position at = base.name.position;
    Cursor cursor(&sim_.reader, {.timeline = plan.timeline,
                                 .after = at,
                                 .until = plan.end.index,
                                 .prefetch = 0});
    while (at.index < plan.end.index) {
      ASSIGN_OR_RETURN(const Segment segment, cursor.Next());
      if (segment.entries.empty()) return DataLossError("a hole");
      for (const ArchivedEntry& each : segment.entries) {
        if (plan.target.revision == at.revision) return state;
        state = StateAfter(state, each.entry);
        at = {each.entry.index, at.revision + 1};
      }
    }
    if (plan.target.revision.value_or(at.revision) == at.revision) return state;
    return OutOfRangeError("the revision is skipped");
  }

  // A time after the archive's end counts as refused. Its plan says so.
  StatusOr<uint64_t> Restore(const Catalog& catalog,
                             const Target& target) const {
    ASSIGN_OR_RETURN(const RestorePlan plan,
                     PlanRestore(sim_.reader, catalog, target));
    if (plan.after_end) return OutOfRangeError("after the end");
    return Replay(plan);
  }

  Status Expect(const StatusOr<uint64_t>& restored, uint64_t state,
                const std::string& what) {
    ++(restored.ok() ? tally_->exact : tally_->refused);
    if (!restored.ok() || *restored == state) return Status::Ok();
    return DataLossError("wrong state for " + what);
  }

  Status CheckLatest() {
    const Catalog catalog = *ReadCatalog(sim_.reader);
    RETURN_IF_ERROR(
        Expect(Restore(catalog, {}), primary_->state(), "the latest point"));
    for (const Life& life : lives_) {
      if (!life.writes) continue;
      const auto own = Restore(catalog, {.timeline = TimelineOf(life)});
      RETURN_IF_ERROR(own.status().WithContext("healthy, but not restorable"));
      RETURN_IF_ERROR(Expect(own, life.state(), "the end of a timeline"));
    }
    return Status::Ok();
  }

  // A revision that two lives have with different states must be refused.
  Status CheckRevisions() {
    const Catalog catalog = *ReadCatalog(sim_.reader);
    for (const Life& life : lives_) {
      for (uint64_t index = life.began; index <= life.log.size(); ++index) {
        Target target = {.revision = life.RevisionOf(index)};
        const uint64_t state = StateOf(life.log, index);
        const std::string what =
            "revision " + std::to_string(target.revision->value());
        StatusOr<uint64_t> restored = Restore(catalog, target);
        if (!restored.ok() && life.writes && !deletes_) {
          target.timeline = TimelineOf(life);
          restored = Restore(catalog, target);
          RETURN_IF_ERROR(restored.status().WithContext("lost " + what));
        }
        RETURN_IF_ERROR(Expect(restored, state, what));
      }
    }
    return Status::Ok();
  }

  // Each state, as soon as the tolerance has passed and just before it ends.
  Status CheckTimes() {
    sim_.bucket.ClearFaults();
    const Catalog catalog = *ReadCatalog(sim_.reader);
    for (size_t i = 0; i < moments_.size(); ++i) {
      const int64_t first = moments_[i].time + kTimeTolerance;
      const int64_t end =
          i + 1 < moments_.size() ? moments_[i + 1].time : Now();
      if (first >= end) continue;
      for (const int64_t time : {first, end - 1}) {
        RETURN_IF_ERROR(Expect(Restore(catalog, {.time = time}),
                               moments_[i].state, "time " + TimeText(time)));
      }
    }
    return Status::Ok();
  }

  std::deque<Life> lives_;  // outlive their members
  ArchiveSim sim_;
  Random random_;
  Tally* const tally_;
  const bool deletes_ = random_.OneIn(2);
  const bool checksums_ = random_.OneIn(2);
  Life* primary_ = nullptr;
  std::vector<Disk> disks_;
  std::vector<Disk> old_disks_;  // of the primary that was replaced
  std::vector<Moment> moments_;
  bool needs_check_ = false;
};

TEST(ArchiveModelTest, ARestoreIsExactOrRefused) {
  const char* const seeds = std::getenv("SEEDS");
  const char* const start = std::getenv("SEED");
  const uint64_t first = start == nullptr ? 1 : std::stoull(start);
  const uint64_t count = seeds == nullptr ? kSeeds : std::stoull(seeds);
  Tally tally;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    EXPECT_EQ(Model(seed, &tally).Run(), Status::Ok()) << "seed " << seed;
  }
  std::cout << tally.exact << " exact, " << tally.refused << " refused\n";
  // Other seeds may have more deleted objects and wrong clocks.
  EXPECT_GT(tally.exact, start == nullptr ? tally.refused : tally.refused / 4);
}

TEST(ArchiveModelTest, FindsEachInjectedBug) {
  ASSERT_FALSE(planted::All().empty());
  for (const planted::Mistake& bug : planted::All()) {
    const planted::Scope scope(bug.name);
    Tally tally;
    Status found;
    uint64_t seed = 0;
    while (found.ok() && seed < kSeeds) found = Model(++seed, &tally).Run();
    EXPECT_FALSE(found.ok()) << bug.what;
    std::cout << bug.name << ", seed " << seed << ": " << found << "\n";
  }
}

}  // namespace

}  // namespace strata::archive
