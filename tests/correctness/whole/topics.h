#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace strata::whole {

// The features, faults and final checks (restore, import or repair) from which
// each seed chooses a subset.
enum class Topic : uint8_t {
  kTransaction,
  kTtl,
  kLease,
  kLock,
  kAuthor,
  kUser,
  kLimit,
  kCompaction,
  kRetention,
  kRule,
  kBudget,
  kPurge,
  kCompression,
  kDefragmentation,
  kPast,
  kWatch,
  kRevert,
  kUndo,
  kArchive,
  kStandby,
  kPostgres,

  kRestart,
  kPowerLoss,
  kFullDisk,
  kStall,
  kBitFlip,
  kNetwork,
  kMembership,
  kWrongClock,
  kWrongClockAtBoot,
  kDowntime,

  kRepair,
  kRestore,
  kImport,
};
inline constexpr size_t kTopics = static_cast<size_t>(Topic::kImport) + 1;
using Topics = std::bitset<kTopics>;

std::string_view TopicName(Topic topic);
Topics TopicsOf(std::initializer_list<Topic> topics);

// Measures coverage: records which pairs of topics (features and faults) have
// met. Two topics meet if they take effect within kWindow steps of each other.
// A pair that many seeds never reach shows what the workload fails to test. The
// class is a plain value, so that one process can send it to another.
class Reach {
 public:
  static constexpr uint64_t kWindow = 20;

  void NextStep() { ++step_; }
  // The topic has taken effect in this step, or is still in force.
  void Note(Topic topic);
  // Notes the restore, import or repair that ends the run. It works on all that
  // is stored, so it counts as meeting every earlier topic.
  void NoteEnding(Topic topic);
  void Add(const Reach& other);

  // Counts the pairs of `possible` that were reached, and names the others.
  std::string Summary(const Topics& possible) const;
  bool ReachedAll(const Topics& possible) const;

 private:
  void Meet(size_t a, size_t b) { met_[a][b] = met_[b][a] = true; }

  uint64_t step_ = 1;
  std::array<uint64_t, kTopics> last_ = {};  // 0: never
  std::array<Topics, kTopics> met_ = {};
};

}  // namespace strata::whole
