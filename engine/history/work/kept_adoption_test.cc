// Instances on a shared log announce their rules for kept history in log
// entries of the kind kAdopt. A store warns of such an entry only if it shows
// that the instances have different rules.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "engine/history/state/kept_state.h"
#include "engine/testing/index_bed.h"

namespace strata::engine::kept_test {
namespace {

class KeptAdoptionTest : public ::testing::Test {
 protected:
  void Apply(const keep::KeepChange& change) {
    CHECK_OK(bed_.store()->ChangeKept(change, {}, nullptr));
    bed_.EndEntry();
  }
  void Set(const std::string& prefix) {
    Apply({.kind = keep::KeepChange::Kind::kSet,
           .rule = {prefix, std::chrono::hours(1)}});
  }
  keep::KeepChange Announcement() {
    const keep::Policy policy =
        KeptState(*bed_.store()->Pin()->keyspace()).policy();
    return {
        .kind = keep::KeepChange::Kind::kAdopt,
        .adoption = {.rules = policy.ListRules(), .changes = policy.changes}};
  }

  FakeEnv env_;
  RecordingLogger warnings_{LogLevel::kWarn};
  testing::DiskBed bed_{
      &env_, testing::index_bed::MakeOptions(&env_, /*index_files=*/false),
      &warnings_};
};

TEST_F(KeptAdoptionTest, IgnoresAnnouncementThatANewRuleHasOvertaken) {
  Set("a/");
  const keep::KeepChange overtaken = Announcement();
  Set("b/");
  Apply(overtaken);
  EXPECT_EQ(warnings_.Count(), 0);
  EXPECT_EQ(Announcement().adoption.rules.size(), 2U);
}

TEST_F(KeptAdoptionTest, WarnsOfOtherRulesAfterAsManyChangesOrMore) {
  Set("a/");
  keep::KeepChange other = Announcement();
  other.adoption.rules[0].rule.prefix = "b/";
  Apply(other);
  ++other.adoption.changes;
  Apply(other);
  EXPECT_EQ(warnings_.Count("another member has different rules"), 2);
}

}  // namespace
}  // namespace strata::engine::kept_test
