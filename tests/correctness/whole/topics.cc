#include "tests/correctness/whole/topics.h"

#include <utility>
#include <vector>

namespace strata::whole {
namespace {

constexpr std::array<std::string_view, kTopics> kTopicNames = {
    "transaction", "TTL",         "lease",
    "lock",        "author",      "user",
    "limit",       "compaction",  "retention",
    "rule",        "budget",      "purge",
    "compression", "defrag",      "past",
    "watch",       "revert",      "undo",
    "archive",     "standby",     "PostgreSQL",
    "restart",     "power loss",  "full disk",
    "stall",       "bit flip",    "network",
    "membership",  "wrong clock", "wrong clock at boot",
    "downtime",    "repair",      "restore",
    "import"};

// Returns the pairs of topics that can occur in one run. A run ends with only
// one of a restore, an import and a repair, so no pair has two of those.
std::vector<std::pair<size_t, size_t>> PairsOf(const Topics& possible) {
  std::vector<std::pair<size_t, size_t>> pairs;
  for (size_t a = 0; a < static_cast<size_t>(Topic::kRepair); ++a) {
    for (size_t b = a + 1; b < kTopics; ++b) {
      if (possible[a] && possible[b]) pairs.emplace_back(a, b);
    }
  }
  return pairs;
}

}  // namespace

std::string_view TopicName(Topic topic) {
  return kTopicNames[static_cast<size_t>(topic)];
}

Topics TopicsOf(std::initializer_list<Topic> topics) {
  Topics set;
  for (const Topic topic : topics) set.set(static_cast<size_t>(topic));
  return set;
}

void Reach::Note(Topic topic) {
  const auto noted = static_cast<size_t>(topic);
  last_[noted] = step_;
  for (size_t other = 0; other < kTopics; ++other) {
    if (last_[other] != 0 && step_ - last_[other] <= kWindow)
      Meet(noted, other);
  }
}

void Reach::NoteEnding(Topic topic) {
  for (size_t other = 0; other < kTopics; ++other) {
    if (last_[other] != 0) Meet(static_cast<size_t>(topic), other);
  }
}

void Reach::Add(const Reach& other) {
  for (size_t a = 0; a < kTopics; ++a) met_[a] |= other.met_[a];
}

bool Reach::ReachedAll(const Topics& possible) const {
  for (const auto& [a, b] : PairsOf(possible)) {
    if (!met_[a][b]) return false;
  }
  return true;
}

std::string Reach::Summary(const Topics& possible) const {
  constexpr size_t kNamedMax = 40;
  const auto pairs = PairsOf(possible);
  std::string missed;
  size_t misses = 0;
  for (const auto& [a, b] : pairs) {
    if (met_[a][b] || ++misses > kNamedMax) continue;
    missed.append("  not reached: ").append(kTopicNames[a]);
    missed.append(" with ").append(kTopicNames[b]).append("\n");
  }
  if (misses > kNamedMax) missed += "  and others\n";
  return "Reached " + std::to_string(pairs.size() - misses) + " of " +
         std::to_string(pairs.size()) + " pairs of features and faults.\n" +
         missed;
}

}  // namespace strata::whole
