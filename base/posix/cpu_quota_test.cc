#include "base/posix/cpu_quota.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

namespace strata {
namespace {

class CpuQuotaTest : public testing::Test {
 protected:
  void SetUp() override { std::filesystem::remove_all(root_); }
  void Write(const std::string& path, const std::string& text) {
    const std::filesystem::path file = root_ + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text;
  }

  const std::string root_ = testing::TempDir() + "/cpu_quota";
};

TEST_F(CpuQuotaTest, TheLeastQuotaOfTheGroupAndItsAncestors) {
  const int all = UsableCores(root_);
  EXPECT_GE(all, 1);
  Write("/proc/self/cgroup", "0::/pod/container\n");
  Write("/sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  EXPECT_EQ(UsableCores(root_), all);
  Write("/sys/fs/cgroup/pod/container/cpu.max", "150000 100000\n");
  EXPECT_EQ(UsableCores(root_), std::min(all, 2));
  Write("/sys/fs/cgroup/pod/cpu.max", "50000 100000\n");
  EXPECT_EQ(UsableCores(root_), 1);
}

TEST_F(CpuQuotaTest, VersionOne) {
  const int all = UsableCores(root_);
  Write("/proc/self/cgroup", "4:cpuset:/\n3:cpu,cpuacct:/only/the/host/sees\n");
  Write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(UsableCores(root_), all);
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "100000\n");
  EXPECT_EQ(UsableCores(root_), 1);
}

}  // namespace
}  // namespace strata
