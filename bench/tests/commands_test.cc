#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "bench/commands/disk_probe.h"
#include "bench/commands/experiment.h"
#include "bench/commands/scratch_directory.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

// Discards its data, and takes 30 ms for a sync.
class SlowFile : public File {
 public:
  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    if (bytes.size() == 2300) ++(offset < end_ ? overwrites : first_writes);
    end_ = std::max(end_, offset + bytes.size());
    return Status::Ok();
  }
  Status Sync() override {
    std::this_thread::sleep_for(std::chrono::milliseconds(30));
    return Status::Ok();
  }
  Status ReadAt(uint64_t, size_t, char*) const override { return Unused(); }
  Status Resize(uint64_t) override { return Unused(); }
  Status Allocate(uint64_t) override { return Status::Ok(); }
  StatusOr<uint64_t> Size() const override { return Unused(); }
  StatusOr<std::unique_ptr<Mapping>> Map(size_t, const MapOptions&) override {
    return Unused();
  }
  Status Lock() override { return Unused(); }
  const std::string& path() const override { return path_; }

  // Of 2,300 bytes.
  uint64_t overwrites = 0;
  uint64_t first_writes = 0;

 private:
  static Status Unused() { return UnimplementedError("not used by the probe"); }

  const std::string path_ = "slow";
  uint64_t end_ = 0;
};

TEST(DiskProbe, RejectsASlowDiskAndOneInMemory) {
  SlowFile file;
  Monitor monitor;
  for (const std::string file_system : {"ext4", "tmpfs"}) {
    const auto result = ProbeDisk(&file, {file_system, file_system == "ext4"},
                                  std::chrono::milliseconds(1), &monitor);
    ASSERT_TRUE(result.ok()) << result.status();
    std::vector<std::string> failed;
    for (const Check& check : result->checks) {
      if (!check.passed) failed.push_back(check.name);
    }
    EXPECT_THAT(failed, testing::IsSupersetOf({"log sync p99 under 10 ms",
                                               "commit p99 under 25 ms",
                                               "fio sync p99 under 10 ms"}));
    EXPECT_EQ(result->checks[0].passed, file_system == "ext4");
  }
}

TEST(DiskProbe, OverwritesForTheLogButNotForFiosTest) {
  SlowFile file;
  Monitor monitor;
  const auto result =
      ProbeDisk(&file, {}, std::chrono::milliseconds(200), &monitor);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(file.overwrites, result->all.operations());
  ASSERT_EQ(result->series.back().name, "fio sync");
  EXPECT_EQ(file.first_writes, result->series.back().recorder.operations());
}

TEST(DiskProbe, RecognizesMemoryByItsBehavior) {
  const auto scratch = ScratchDirectory::Create("/dev/shm", 0);
  if (!scratch.ok() || MountOf("/dev/shm").type != "tmpfs") GTEST_SKIP();
  EXPECT_TRUE(StaysInMemory((*scratch)->path()).value());
}

TEST(Experiment, KeepsTheRoundsBeforeAnError) {
  Monitor monitor;
  const auto run = [](int round) -> StatusOr<std::vector<Measurement>> {
    if (round == 3) return ResourceExhaustedError("no space");
    return std::vector{Measurement{.target = "a", .workload = "kept"}};
  };
  std::ostringstream out;
  const Context context{.out = &out, .monitor = &monitor};
  Report report;
  ASSERT_EQ(RunExperiment(context, {{"t", run}}, 5, &report), Status::Ok());
  EXPECT_EQ(report.measurements.size(), 2U);
  EXPECT_EQ(Publish(context, {}, report).status(),
            ResourceExhaustedError("t: no space"));
  EXPECT_THAT(out.str(),
              testing::HasSubstr(
                  "Failed: these results are only of the 2 of 5 rounds"));
}

TEST(Experiment, InterleavesRoundsInAlternatingOrder) {
  Monitor monitor;
  std::vector<Trial> trials;
  for (const std::string name : {"a", "b", "c"}) {
    trials.push_back({.name = name, .run = [name](int) {
                        return std::vector{Measurement{.target = name}};
                      }});
  }
  Report report;
  ASSERT_EQ(RunExperiment({.monitor = &monitor}, trials, 3, &report),
            Status::Ok());
  std::string order;
  for (const Measurement& one : report.measurements) {
    order += one.target + std::to_string(one.round);
  }
  EXPECT_EQ(order, "a1b1c1c2b2a2a3b3c3");
}

TEST(Experiment, ReportsAChildsErrorOrDeath) {
  Monitor monitor;
  const auto run = [&monitor](bool dies) {
    const auto work = [dies](int) {
      if (dies) std::raise(SIGKILL);
      return DataLossError("wrong result");
    };
    Report report;
    return RunExperiment({.monitor = &monitor}, {{"t", work, true}}, 1,
                         &report);
  };
  EXPECT_EQ(run(false), DataLossError("t: wrong result"));
  EXPECT_THAT(run(true).message(), testing::HasSubstr("ended by a signal"));
}

}  // namespace
}  // namespace strata::bench
