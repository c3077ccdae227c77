#include "node/cluster/lineage/greeting.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "node/cluster/lineage/numbers.h"

namespace strata::node {
namespace {

bool KnownToDiffer(uint64_t a, uint64_t b) {
  return a != 0 && b != 0 && a != b;
}

// Raft treats entries with the same index and term as equal, so a term with two
// leaders is fatal even if its entries are not committed.
bool ReuseATerm(const History& a, const History& b) {
  for (const Epoch& one : a.epochs) {
    for (const Epoch& other : b.epochs) {
      if (one.term == other.term && KnownToDiffer(one.nonce, other.nonce))
        return true;
    }
  }
  return false;
}

// A member that was left behind may have a prefix of the new log. So has a new
// member that replays that log, but it has not been removed.
bool LeftBehind(const Greeting& leaver, const History& other) {
  const Lineage& lineage = leaver.history.lineage;
  return leaver.removed != MemberId() && lineage.id != other.lineage.id &&
         (lineage.origin == Origin::kForced ||
          lineage.origin == Origin::kCloned);
}

// REQUIRES: behind.applied <= ahead.applied
Relation RelateApplied(const History& behind, const History& ahead) {
  const LogIndex common = behind.applied;
  const Term term = ahead.TermAt(common);
  if (KnownToDiffer(behind.term.value(), term.value()))
    return Relation::kForeign;
  if (behind.EpochAt(common) != 0 &&
      behind.EpochAt(common) == ahead.EpochAt(common)) {
    return Relation::kSame;
  }
  if (KnownToDiffer(behind.lineage.id, ahead.lineage.id) &&
      ahead.lineage.since <= common) {
    return Relation::kForeign;
  }
  if (behind.term <= Term(1)) {  // it has applied nothing from any leader
    if (behind.lineage.origin != Origin::kRestored ||
        (behind.lineage.base == ahead.lineage.base &&
         (ahead.lineage.id == 0 ||
          ahead.lineage.id != behind.lineage.parent))) {
      return Relation::kSame;
    }
    // Its keys would also match those of the cluster that the backup is from.
    if (ahead.lineage.id != 0) return Relation::kForeign;
  }
  // It has lost an identity that never was part of the other's history.
  const bool is_first = ahead.lineage.origin == Origin::kFounded ||
                        ahead.lineage.origin == Origin::kRestored;
  if (is_first && KnownToDiffer(behind.lineage.parent, ahead.lineage.id) &&
      behind.lineage.parent != ahead.lineage.parent) {
    return Relation::kForeign;
  }
  return Relation::kUnproven;
}

}  // namespace

std::string EncodeGreeting(const Greeting& greeting) {
  std::string bytes;
  AppendNumbers(
      &bytes,
      {greeting.process, greeting.receiver_process, greeting.urls,
       greeting.has_leader ? 1U : 0U, greeting.removed.value(),
       greeting.member.value(), greeting.wall_millis, greeting.disproved,
       greeting.lists_other_cluster ? 1U : 0U, greeting.term.value(),
       greeting.last_index.value(), greeting.outdated_process});
  return bytes + EncodeHistory(greeting.history);
}

std::optional<Greeting> DecodeGreeting(std::string_view bytes) {
  std::array<uint64_t, 12> numbers = {};
  if (!ConsumeNumbers(&bytes, &numbers, /*required=*/5) || numbers[0] == 0)
    return std::nullopt;
  std::optional<History> history = DecodeHistory(bytes);
  if (!history) return std::nullopt;
  return Greeting{.process = numbers[0],
                  .receiver_process = numbers[1],
                  .urls = numbers[2],
                  .has_leader = numbers[3] != 0,
                  .removed = MemberId(numbers[4]),
                  .member = MemberId(numbers[5]),
                  .wall_millis = numbers[6],
                  .disproved = numbers[7],
                  .lists_other_cluster = numbers[8] != 0,
                  .term = Term(numbers[9]),
                  .last_index = LogIndex(numbers[10]),
                  .outdated_process = numbers[11],
                  .history = *std::move(history)};
}

Duration AgeOfForcing(const Greeting& greeting) {
  constexpr uint64_t kCentury = uint64_t{100} * 365 * 24 * 3600 * 1000;
  const uint64_t forced = greeting.history.lineage.forced_millis;
  if (forced == 0 || greeting.wall_millis < forced) return Duration::zero();
  return std::chrono::milliseconds(
      std::min(greeting.wall_millis - forced, kCentury));
}

Relation Relate(const Greeting& a, const Greeting& b) {
  if (KnownToDiffer(a.history.lineage.base, b.history.lineage.base) ||
      ReuseATerm(a.history, b.history) || LeftBehind(a, b.history) ||
      LeftBehind(b, a.history)) {
    return Relation::kForeign;
  }
  return a.history.applied <= b.history.applied
             ? RelateApplied(a.history, b.history)
             : RelateApplied(b.history, a.history);
}

bool Overwrites(const History& leader, const History& follower) {
  if (follower.term == Term()) return false;
  for (const Epoch& epoch : leader.epochs) {
    if (epoch.term > follower.term && epoch.first <= follower.applied)
      return true;
  }
  return false;
}

}  // namespace strata::node
