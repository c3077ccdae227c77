#include "base/memory.h"

#include <gtest/gtest.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>

namespace strata {
namespace {

TEST(MemoryTest, IsWhatTheSystemSays) {
  EXPECT_EQ(ParseAvailableMemory("MemTotal:       100 kB\n"
                                 "MemAvailable:   20 kB\nBuffers: 3 kB\n"),
            20u << 10);
  EXPECT_EQ(ParseAvailableMemory("MemTotal: 100 kB\n"), 0u);
  EXPECT_EQ(ParseAvailableMemory("MemAvailable:"), 0u);
  EXPECT_GT(AvailableMemoryBytes(), 1u << 20);
}

// The kernel's files, as a process in some control group sees them.
class ContainerTest : public ::testing::Test {
 protected:
  ~ContainerTest() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(
        std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }

  const std::string root_ = ::testing::TempDir() + "/container";
};

TEST_F(ContainerTest, TheLimitOfAContainerCounts) {
  Write("/proc/meminfo", "MemAvailable: 1000 kB\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 1000u << 10);
  Write("/proc/self/cgroup", "0::/\n");
  Write("/sys/fs/cgroup/memory.max", "max\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 1000u << 10);
  Write("/sys/fs/cgroup/memory.max", "500000\n");
  Write("/sys/fs/cgroup/memory.stat", "anon 100000\nfile 300000\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 400'000u);
}

TEST_F(ContainerTest, SwapIsObtainableUpToTheLimit) {
  Write("/proc/meminfo", "MemAvailable: 100 kB\nSwapFree: 900 kB\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 100u << 10);
  EXPECT_EQ(ObtainableMemoryBytes(root_), 1000u << 10);
  Write("/proc/self/cgroup", "0::/\n");
  Write("/sys/fs/cgroup/memory.max", "500000\n");
  EXPECT_EQ(ObtainableMemoryBytes(root_), 500'000u);
}

TEST_F(ContainerTest, TheLimitOfAGroupAboveCounts) {
  Write("/proc/meminfo", "MemAvailable: 1000 kB\n");
  Write("/proc/self/cgroup", "0::/system.slice/strata.service\n");
  Write("/sys/fs/cgroup/system.slice/strata.service/memory.max", "600000\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 600'000u);
  Write("/sys/fs/cgroup/system.slice/memory.max", "300000\n");
  Write("/sys/fs/cgroup/system.slice/memory.stat", "anon 400000\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 0u);
}

TEST_F(ContainerTest, TheFirstVersionOfControlGroups) {
  Write("/proc/meminfo", "MemAvailable: 1000 kB\n");
  // The path is the host's: the container sees its own group at the top.
  Write("/proc/self/cgroup",
        "5:cpu,memory:/docker/5f1e\n4:devices:/\n0::/docker/5f1e\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "700000\n");
  Write("/sys/fs/cgroup/memory/memory.stat", "rss 5\ntotal_rss 200000\n");
  EXPECT_EQ(FreeMemoryBytes(root_), 500'000u);
}

TEST_F(ContainerTest, BudgetsIgnoreWhatIsInUse) {
  Write("/proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 10 kB\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 1000u << 10);
  Write("/proc/self/cgroup", "0::/a/b\n");
  Write("/sys/fs/cgroup/a/b/memory.max", "9000000\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 1000u << 10);
  Write("/sys/fs/cgroup/a/memory.max", "500000\n");
  Write("/sys/fs/cgroup/a/memory.stat", "anon 499000\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 500'000u);
  Write("/sys/fs/cgroup/a/b/memory.high", "400000\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 400'000u);
}

TEST_F(ContainerTest, ALimitCountsWithoutMeminfo) {
  Write("/proc/self/cgroup", "4:memory:/\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 0u);
  // The limit of a group above, which is not mounted here.
  Write("/sys/fs/cgroup/memory/memory.stat",
        "hierarchical_memory_limit 300000\ntotal_rss 200000\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 300'000u);
}

TEST_F(ContainerTest, AGroupBelowTheMountedOneCounts) {
  Write("/proc/meminfo", "MemTotal: 1000 kB\n");
  Write("/proc/self/cgroup", "4:cpu,memory:/docker/5f1e/service\n");
  Write("/proc/self/mountinfo",
        "35 25 0:29 / /cg/pids rw - cgroup cgroup rw,pids\n"
        "36 25 0:30 /docker/5f1e /cg/mem rw shared:9 - cgroup x rw,memory\n");
  Write("/cg/mem/memory.limit_in_bytes", "700000\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 700'000u);
  Write("/cg/mem/service/memory.limit_in_bytes", "600000\n");
  EXPECT_EQ(AvailableMemoryBytes(root_), 600'000u);
}

TEST(MemoryTest, ALargeBufferHasAllItsBytes) {
  for (const size_t size : {size_t{0}, size_t{10}, size_t{5} << 20}) {
    const LargeBuffer buffer = NewLargeBuffer(size);
    ASSERT_NE(buffer, nullptr);
    std::memset(buffer.get(), 'x', size);
  }
}

}  // namespace
}  // namespace strata
