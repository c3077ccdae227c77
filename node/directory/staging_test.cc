#include "node/directory/staging.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"

namespace strata::node {
namespace {

struct InstallCase {
  std::string existing;  // a directory
  std::string wal_dir;
};

std::string LogFile(const std::string& data_dir, const std::string& wal_dir) {
  return (wal_dir.empty() ? data_dir + "/member/wal" : wal_dir) + "/log";
}

Status InstallFiles(Env* env, const std::string& wal_dir) {
  ASSIGN_OR_RETURN(const auto staging, Staging::Begin(env, "data/", wal_dir));
  for (const std::string& file :
       {staging->data_dir() + "/member/snap/db",
        LogFile(staging->data_dir(), staging->wal_dir())}) {
    RETURN_IF_ERROR(env->MakeDirs(DirName(file)));
    RETURN_IF_ERROR(WriteFileAtomically(env, file, "content"));
  }
  return staging->Install();
}

// The next start finds all or nothing, and in that case can install again.
void CheckAfterPowerLoss(Env* env, const InstallCase& with, bool installed) {
  ASSERT_EQ(FinishInstall(env, "data", with.wal_dir), Status::Ok());
  const bool has_data = env->Exists("data/member/snap/db");
  ASSERT_EQ(env->Exists(LogFile("data", with.wal_dir)), has_data);
  ASSERT_TRUE(has_data || !installed);
  if (!has_data) {
    ASSERT_EQ(InstallFiles(env, with.wal_dir), Status::Ok());
  }
  EXPECT_TRUE(env->Exists("data/member/snap/db"));
  EXPECT_TRUE(env->Exists(LogFile("data", with.wal_dir)));
  EXPECT_TRUE(env->Exists(with.existing));
}

TEST(StagingTest, APowerLossAtAnyOperationLeavesAllOrNothing) {
  for (const InstallCase& with :
       std::vector<InstallCase>{{"other", ""},
                                {"other", "logs/wal"},
                                {"other", "data/log"},
                                {"data/fixtures", ""},
                                {"data/fixtures", "logs/wal"},
                                {"data/member/set-aside", ""},
                                {"data/member/set-aside", "logs/wal"},
                                {"data/member/set-aside", "data/log"}}) {
    for (uint64_t point = 1;; ++point) {
      SCOPED_TRACE(with.existing + " " + with.wal_dir + " " +
                   std::to_string(point));
      FakeEnv env;
      ASSERT_EQ(env.MakeDirs(with.existing), Status::Ok());
      env.PowerOffAt(point);
      const bool installed = InstallFiles(&env, with.wal_dir).ok();
      for (uint64_t seed = 0; seed < 4; ++seed) {
        const auto after = env.AfterPowerLoss(PowerLoss::Random(seed));
        ASSERT_NO_FATAL_FAILURE(
            CheckAfterPowerLoss(after.get(), with, installed));
      }
      if (!env.powered_off()) break;
    }
  }
}

}  // namespace
}  // namespace strata::node
