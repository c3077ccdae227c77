#include "node/state/corruption_checker.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/loop/run_and_wait.h"

namespace strata::node {

class CorruptionChecker::State
    : public std::enable_shared_from_this<CorruptionChecker::State> {
 public:
  State(const CorruptionCheckOptions& options, World world)
      : options_(options), world_(std::move(world)) {}

  void Start() {
    if (options_.period > Duration::zero()) {
      Later(options_.period, &State::CheckByTime);
    }
    if (options_.compactions) {
      Later(options_.compaction_period, &State::CheckCompaction);
    }
  }
  void Stop();

 private:
  struct Answer {
    MemberId member;
    StatusOr<MemberHash> hash;
  };
  using Answers = std::vector<Answer>;
  using Self = std::shared_ptr<State>;

  void Later(Duration delay, void (State::*check)()) {
    world_.loop->After(delay, [self = shared_from_this(), check] {
      if (!self->stopped_) (self.get()->*check)();
    });
  }
  void OnLoop(std::function<void()> function) {
    world_.loop->Post(
        [self = shared_from_this(), function = std::move(function)] {
          if (!self->stopped_) function();
        });
  }
  void Hash(Revision revision,
            std::function<void(const engine::HashKvResult&)> then);
  void AskOthers(Revision revision,
                 const std::function<void(const Answers&)>& then);

  void CheckByTime();
  void Confirm(const engine::HashKvResult& before, const Answers& answers);
  void Compare(const engine::HashKvResult& before,
               const engine::HashKvResult& after, const Answers& answers);
  void CheckCompaction();
  void CheckNewest(std::vector<engine::HashKvResult> hashes);
  // Returns whether all other members have responded for that compaction.
  bool CompareCompaction(Revision compacted, const engine::HashKvResult& own,
                         const Answers& answers);
  void Raise(MemberId member, const std::string& why);

  const CorruptionCheckOptions options_;
  const World world_;

  // Bound to the loop.
  bool stopped_ = false;
  Revision checked_compaction_;
  std::set<Revision> suspected_;  // compactions that were compared once
};

void CorruptionChecker::State::Hash(
    Revision revision, std::function<void(const engine::HashKvResult&)> then) {
  world_.worker->Post(
      [self = shared_from_this(), revision, then = std::move(then)] {
        const StatusOr<engine::HashKvResult> hash =
            self->world_.store->HashKv(revision);
        if (hash.ok())
          return self->OnLoop([then, hash = *hash] { then(hash); });
        self->world_.logger->Warn("cannot compute the key hash",
                                  {{"error", hash.status()}});
      });
}

void CorruptionChecker::State::AskOthers(
    Revision revision, const std::function<void(const Answers&)>& then) {
  const std::vector<MemberId> others = world_.others();
  const auto answers = std::make_shared<Answers>();
  if (others.empty()) return then(*answers);
  for (const MemberId member : others) {
    world_.ask(member, revision,
               [self = shared_from_this(), member, answers, then,
                count = others.size()](const StatusOr<MemberHash>& hash) {
                 self->OnLoop([=] {
                   answers->push_back({.member = member, .hash = hash});
                   if (answers->size() == count) then(*answers);
                 });
               });
  }
}

// --- the periodic check ---

void CorruptionChecker::State::CheckByTime() {
  Later(options_.period, &State::CheckByTime);
  if (!world_.leads()) return;
  Hash(Revision(), [this](const engine::HashKvResult& before) {
    AskOthers(before.current, [this, before](const Answers& answers) {
      Confirm(before, answers);
    });
  });
}

// Confirms that this member still leads, and has all data that the others
// hashed.
void CorruptionChecker::State::Confirm(const engine::HashKvResult& before,
                                       const Answers& answers) {
  world_.read_index(
      [self = shared_from_this(), before, answers](const Status& status) {
        if (!status.ok()) return;
        self->OnLoop([self, before, answers] {
          self->Hash(Revision(), [self, before, answers](const auto& after) {
            self->Compare(before, after, answers);
          });
        });
      });
}

void CorruptionChecker::State::Compare(const engine::HashKvResult& before,
                                       const engine::HashKvResult& after,
                                       const Answers& answers) {
  if (!world_.leads()) return;
  if (before.current == after.current &&
      before.compact_revision == after.compact_revision &&
      before.hash != after.hash) {
    return Raise(world_.self, "the leader's hash changed at the same revision");
  }
  size_t checked = 0;
  for (const Answer& answer : answers) {
    if (!answer.hash.ok()) continue;
    ++checked;
    if (answer.hash->current > after.current) {
      return Raise(answer.member, "its revision is ahead of the leader's");
    }
    if (answer.hash->compact_revision > after.compact_revision) {
      return Raise(answer.member,
                   "its compact revision is ahead of the leader's");
    }
    if (answer.hash->compact_revision == before.compact_revision &&
        answer.hash->hash != before.hash) {
      return Raise(answer.member, "its hash differs from the leader's");
    }
  }
  world_.logger->Info("finished peer corruption check",
                      {{"revision", before.current.value()},
                       {"members", static_cast<uint64_t>(checked)}});
}

// --- after a compaction ---

constexpr char kCompactionChecked[] = "finished compaction hash check";

// A compaction's hash is equal on all members, however far they have applied.
// At levels without such a hash, the keys are compared at the current revision.
void CorruptionChecker::State::CheckCompaction() {
  Later(options_.compaction_period, &State::CheckCompaction);
  const Revision compacted = world_.store->compact_revision();
  if (!world_.leads() || compacted <= checked_compaction_) return;
  if (world_.hashes_compact_revision) {
    return CheckNewest(world_.store->CompactionHashes());
  }
  Hash(Revision(), [this, compacted](const engine::HashKvResult& own) {
    AskOthers(own.hash_revision, [=, this](const Answers& answers) {
      if (CompareCompaction(compacted, own, answers)) {
        checked_compaction_ = compacted;
      }
      world_.logger->Info(kCompactionChecked);
    });
  });
}

// Checks the newest unchecked compaction. If a member does not have it, falls
// back to the compaction before.
void CorruptionChecker::State::CheckNewest(
    std::vector<engine::HashKvResult> hashes) {
  if (hashes.empty() || hashes.back().hash_revision <= checked_compaction_) {
    return world_.logger->Info(kCompactionChecked);
  }
  const engine::HashKvResult own = hashes.back();
  hashes.pop_back();
  AskOthers(own.hash_revision,
            [this, own, hashes = std::move(hashes)](const Answers& answers) {
              if (!CompareCompaction(own.hash_revision, own, answers)) {
                return CheckNewest(hashes);
              }
              checked_compaction_ =
                  std::max(checked_compaction_, own.hash_revision);
              world_.logger->Info(kCompactionChecked);
            });
}

bool CorruptionChecker::State::CompareCompaction(
    Revision compacted, const engine::HashKvResult& own,
    const Answers& answers) {
  // Group the members by hash.
  std::map<uint32_t, std::vector<MemberId>> members = {
      {own.hash, {world_.self}}};
  size_t answered = 0;
  for (const Answer& answer : answers) {
    if (!answer.hash.ok() ||
        answer.hash->compact_revision != own.compact_revision) {
      continue;
    }
    ++answered;
    members[answer.hash->hash].push_back(answer.member);
  }
  if (members.size() == 1) {
    if (answered < answers.size()) return false;
    world_.logger->Info("successfully checked hash on whole cluster",
                        {{"revision", own.hash_revision.value()},
                         {"members", static_cast<uint64_t>(answered)}});
    return true;
  }
  // The hash also differs on a member that has yet to run a compaction that
  // leaves no key. So wait for the next check: real corruption will persist.
  if (suspected_.insert(compacted).second) return false;
  suspected_.clear();
  const size_t quorum = (answers.size() + 1) / 2 + 1;
  for (const auto& [hash, right] : members) {
    if (right.size() < quorum) continue;
    for (const auto& [other, wrong] : members) {
      if (other == hash) continue;
      for (const MemberId member : wrong) {
        Raise(member, "its hash differs from the majority's");
      }
    }
    return true;
  }
  world_.logger->Warn(
      "members have different hashes, and no hash has a majority");
  world_.raise(MemberId(0));
  return true;
}

void CorruptionChecker::State::Raise(MemberId member, const std::string& why) {
  world_.logger->Error("found data inconsistency; raising the CORRUPT alarm",
                       {{"member-id", HexId(member.value())}, {"why", why}});
  world_.raise(member);
}

void CorruptionChecker::State::Stop() {
  RunAndWait(world_.loop, [this] { stopped_ = true; });
  RunAndWait(world_.worker, [] {});
}

CorruptionChecker::CorruptionChecker(const CorruptionCheckOptions& options,
                                     World world)
    : state_(std::make_shared<State>(options, std::move(world))) {}

CorruptionChecker::~CorruptionChecker() = default;

void CorruptionChecker::Start() { state_->Start(); }
void CorruptionChecker::Stop() { state_->Stop(); }

}  // namespace strata::node
