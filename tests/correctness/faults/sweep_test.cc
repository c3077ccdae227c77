// No single fault of a file loses an acknowledged write in silence (README.md).

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <format>
#include <map>
#include <set>

#include "tests/correctness/faults/lives.h"
#include "tests/correctness/faults/program.h"
#include "tests/correctness/faults/trial.h"

namespace strata::faults {

void PrintTo(const DirectoryKind& kind, std::ostream* out) {
  *out << kind.name;
}

namespace {

uint64_t Setting(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::stoull(text);
}

// The control, and then each kind of fault in each file.
std::vector<std::optional<FileFault>> ChooseFaults(const History& history,
                                                   const Remains& remains,
                                                   Random* random) {
  std::vector<std::optional<FileFault>> faults(1);
  std::set<std::string> chosen;
  const char* const only = std::getenv("FILES");
  for (const auto& [path, file] : remains.files) {
    if (only != nullptr && !path.contains(only)) continue;
    // Most of the data, and so most ways to lose it, are in these files.
    const bool is_large = path.ends_with(".wal") || path.ends_with("/db");
    const uint64_t draws = Setting("FAULTS", 1) * (is_large ? 2 : 1);
    for (const FileFaultKind kind : kFileFaultKinds) {
      for (uint64_t i = 0; i < draws; ++i) {
        auto fault =
            ChooseFileFault(remains.files, history.older, path, kind, random);
        if (fault && chosen.insert(fault->description).second) {
          faults.push_back(std::move(fault));
        }
      }
    }
  }
  return faults;
}

class SweepTest : public testing::TestWithParam<DirectoryKind> {
 protected:
  void Sweep(uint64_t seed, const History& history, const Remains& remains,
             Access access) {
    Random random(seed * 4 + sweeps_++ % 4);
    const auto faults = ChooseFaults(history, remains, &random);
    const auto outcomes = RunTrials(GetParam(), remains, access, faults);
    for (size_t i = 0; i < faults.size(); ++i) {
      const auto& [verdict, detail] = outcomes[i];
      const std::string line = std::format(
          "{} SEED={} {}, {}: {} -> {}", GetParam().name, seed, remains.ending,
          access == Access::kWrite ? "writer" : "reader",
          faults[i] ? faults[i]->description : "no fault", detail);
      if (faults[i]) ++counts_[verdict];
      if (verdict > Verdict::kReported) {
        ADD_FAILURE() << line;
      } else if (Setting("VERBOSE", 0) != 0) {
        std::puts(line.c_str());
      }
    }
  }

  uint64_t sweeps_ = 0;
  std::map<Verdict, int> counts_;
};

TEST_P(SweepTest, EveryAcknowledgedWriteIsReadOrTheCallFails) {
  const uint64_t first = Setting("SEED", 1);
  for (uint64_t seed = first; seed < first + Setting("SEEDS", 2); ++seed) {
    sweeps_ = 0;
    const History history = LiveLives(GetParam(), seed);
    for (const Remains& remains : history.endings) {
      Sweep(seed, history, remains, Access::kWrite);
      if (!GetParam().open_read_only) continue;
      Sweep(seed, history, remains, Access::kReadOnly);
    }
  }
  std::printf(
      "%s: %d intact, %d reported, %d bad errors, %d crashes, %d lost\n",
      GetParam().name.c_str(), counts_[Verdict::kIntact],
      counts_[Verdict::kReported], counts_[Verdict::kBadError],
      counts_[Verdict::kCrash], counts_[Verdict::kLoss]);
  if (std::getenv("FILES") != nullptr) return;
  // The faults must matter, and a program must not refuse all of them.
  EXPECT_GE(counts_[Verdict::kReported], 10);
  EXPECT_GE(counts_[Verdict::kIntact], 3);
}

std::vector<DirectoryKind> AllKinds() {
  std::vector<DirectoryKind> kinds = EmbeddedKinds();
  kinds.insert(kinds.end(), {ServerKind(), GroupKind(), ProgramLogKind()});
  return kinds;
}

INSTANTIATE_TEST_SUITE_P(Faults, SweepTest, testing::ValuesIn(AllKinds()),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace strata::faults
