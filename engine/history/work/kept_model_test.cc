// Kept history against a model, under random rules, purges and power losses.

#include <gtest/gtest-spi.h>

#include <deque>

#include "engine/testing/kept_fixture.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::kept_test {
namespace {

TEST_F(KeptTest, FollowsTheModel) {
  for (uint64_t seed = 1; seed <= 16 && !HasFailure(); ++seed) {
    Begin(seed);
    for (int step = 0; step < 150 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " +
                   std::to_string(step));
      ChangeSomething();
      CheckSomething();
      if (step % 50 == 49) CheckTable();
    }
  }
}

TEST_F(KeptTest, FollowsTheModelWithABuffer) {
  for (const uint64_t seed : {4, 9, 12}) {
    BeginLarge(seed);
    size_t most_runs = 0;
    bool has_aged = false;
    for (int step = 0; step < 60 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " +
                   std::to_string(step));
      WriteSome();
      Save();
      if (step % 7 == 3) Trim("a", 10 * step);
      if (step % 9 == 4) LosePower();
      if (step % 11 == 10 && step < 40) Purge({AnyKey()});
      if (step == 42) Cut("a/b", /*is_one_key=*/true, AnyRevision());
      if (step == 48) Cut("a/b/", /*is_one_key=*/false, AnyRevision());
      if (step == 54) Cut("a/", /*is_one_key=*/false, AnyRevision());
      CheckSomething();
      most_runs = std::max(most_runs, progress().runs.size());
      has_aged = has_aged || !progress().aged.empty();
    }
    EXPECT_GE(most_runs, 6U);
    EXPECT_LE(most_runs, 16U);
    EXPECT_TRUE(has_aged);
    CheckTable();
  }
}

TEST_F(KeptTest, AWiderRuleTakesOverTheHistoryAndAgesIt) {
  Set("a/b");
  for (int i = 0; i < 20; ++i) Put("a/b");
  Save();
  Set("a");
  CHECK_OK(store()->ChangeKept({Kind::kRemove, {"a/b"}}, {}, nullptr));
  model_.rules.erase("a/b");
  for (const int64_t floor : {2, 10}) {
    Trim("a", floor);
    EXPECT_EQ(Read({"a/b"}, floor), Line("a/b", std::to_string(floor)));
    EXPECT_EQ(Read({"a/b"}, floor - 1), "unknown");
    CheckTable();
  }
}

TEST(KeptPolicyTest, RemovedRulesHaveALimitOfTheirOwnAndAWayOutOfIt) {
  keep::Policy policy;
  const auto set = [&policy](const KeepRule& rule) {
    keep::Policy next = policy;
    const bool ok = next.Apply({Kind::kSet, rule}, {Revision(1)}, {}).ok();
    if (ok) policy = next;
    return ok;
  };
  ASSERT_TRUE(set({"", Duration::max()}));
  for (size_t i = 2; i < keep::kRegionsMax; ++i) {
    policy.regions.push_back({.rule = {"jobs/" + std::to_string(100'000 + i)},
                              .removed = true,
                              .floor = {Revision(9)}});
  }
  EXPECT_TRUE(set({"a"}));
  EXPECT_FALSE(set({"b"}));
  EXPECT_TRUE(set({"jobs/"}));
  EXPECT_EQ(policy.regions.size(), 3U);
}

TEST_F(KeptTest, APurgeOfManyKeysSurvivesPowerLosses) {
  BeginLarge(4);
  for (int i = 0; i < 400; ++i) Put(AnyKey(), 60'000);
  Save();
  for (const int step : {2, 3}) {  // the second meets the marks of the first
    PurgeRequest request;
    for (int i = 0; i < 150; i += step)
      request.keys.push_back("a/" + std::to_string(i));
    Purge(request);
    CHECK_OK(store()->Hash());  // flushes
    for (int loss = 1; loss < 5; ++loss) {
      LosePower(/*operations=*/4 * loss);
      CheckRange({"a/", "a0"}, AnyRevision());
    }
    CheckTable();
    CheckChanges({"a/", "a0"}, 1, now());
  }
}

TEST_F(KeptTest, ASmallSaveOrTrimRewritesNoOldBlock) {
  BeginLarge(4);
  const auto base = [this] {
    std::string rows;
    CHECK_OK(keep::ForEachRow(
        KeptState(*store()->Pin()->keyspace()).view(), {&keep::kVersionsRow, 1},
        [&](auto, auto value) { return rows += value, true; }));
    return rows;
  };
  const std::string before = base();
  for (int round = 1; round <= 10; ++round) {
    for (int i = 0; i < 20; ++i) Put(AnyKey());
    Trim("a", 10 * round);
    Save();
  }
  EXPECT_TRUE(base() == before);
  Trim("a", 500);  // more than an eighth
  Settle();
  EXPECT_LT(base().size(), before.size() * 7 / 8);
}

TEST_F(KeptTest, LargeVersionsShareARowOnlyIfTheyShareBytes) {
  Set("a");
  for (int i = 0; i <= 40; ++i) {
    Put("a", 20'000);
    Put("ax", 0, /*noise=*/20'000);
  }
  Save();
  int rows = 0;
  CHECK_OK(keep::ForEachRow(KeptState(*store()->Pin()->keyspace()).view(),
                            {&keep::kVersionsRow, 1},
                            [&](auto, auto) { return ++rows, true; }));
  EXPECT_EQ(rows, 1 + 40);
}

TEST_F(KeptTest, TheCacheStaysWithinItsLimit) {
  BeginLarge(12);
  for (int i = 0; i < 10; ++i) CheckRange({"a", "b"}, AnyRevision());
  const uint64_t bytes = store()->Pin()->keyspace()->history_blocks.bytes();
  EXPECT_GT(bytes, options_.cache_bytes / 8);
  EXPECT_LE(bytes, options_.cache_bytes / 4);
}

TEST_F(KeptTest, APurgeByAnOlderReleaseReachesTheBuffer) {
  BeginLarge(2);
  for (const char* key : {"a", "a", "ax", "ax", "c", "c"}) Put(key);
  Delete({"ax"});
  Save();
  const int64_t buffered = now() - 3;
  WithoutTheBuffer([&] {
    EXPECT_EQ(Read({"c"}, buffered), "unknown");
    EXPECT_EQ(Read({"c", "d"}, buffered), "unknown");
    Put("c");
    for (const char* key : {"a", "ax"}) Purge({key});
    Settle();
  });
  ASSERT_TRUE(progress().unchecked);
  EXPECT_EQ(Read({"ax"}, buffered), "unknown");
  LosePower();
  Settle();
  for (const char* key : {"a", "ax", "c"}) CheckHistory(key);
  for (int i = 0; i < 20; ++i) CheckSomething();
  CheckTable();
}

TEST_F(KeptTest, AFloorAtAPurgedRevisionCanBeReadByItsTime) {
  for (const char* key : {"a", "a", "c", "c", "a", "c"}) Put(key);
  Purge({"c"});
  Settle();
  for (const int64_t floor : {4, 5}) {
    Compact(floor);
    Settle();
    for (int64_t at = floor; at <= now(); ++at) CheckRange({"a", "b"}, at);
  }
}

// No loop over that many revisions would end.
TEST_F(KeptTest, TheRevisionsThatARestoreSkipsTakeNoWork) {
  Set("a");
  for (const char* key : {"a", "a", "c", "c"}) Put(key);
  EndEntry();
  const RevisionKey far({Revision(int64_t{1} << 60), 0}, /*tombstone=*/false);
  WhileClosed([&](const View&, Batch* batch) {
    batch->Put(Table::kKey, far.view(), "");
    batch->Put(Table::kMeta, meta::kScheduledCompact, far.view());
    batch->Erase(Table::kMeta, meta::kIndexFile);
  });
  Settle();
  const KeptState kept(*store()->Pin()->keyspace());
  EXPECT_EQ(*kept.view().Get(Table::kMeta, meta::kFinishedCompact), far.view());
  EXPECT_EQ(progress().Total().versions, 1);
}

TEST_F(KeptTest, AnOlderReleaseMayHaveCutTheKeysThatBeginWithACutOne) {
  BeginLarge(2);
  Cut("a/b", /*is_one_key=*/true, 1000);
  CheckTable();
  CheckRange({"a/b/", "a/b0"}, 900);
  WithoutTheBuffer([&] { Save(); });
  EXPECT_EQ(Read({"a/b/", "a/b0"}, 900), "unknown");
  CheckRange({"a/x"}, 900);
}

TEST_F(KeptTest, ARuleForACutKeySparesTheKeysThatBeginWithIt) {
  BeginLarge(2);
  Trim("a", 100);
  Cut("a/b", /*is_one_key=*/true, 1000);
  Set("a/b");
  CheckTable();
  for (const char* key : {"a/b", "a/bx", "a/b/x"}) CheckHistory(key);
  EXPECT_EQ(
      PastReader(*store()->Pin()).Gaps({"a/b", "a/c"}, {}, kGapsMax)->size(),
      2U);
}

TEST_F(KeptTest, ARuleForACutKeyLowersNoFloor) {
  BeginLarge(2);
  Cut("a/b", /*is_one_key=*/true, 1000);
  Cut("a/b/", /*is_one_key=*/true, 500);
  Set("a/b");
  Settle();
  Set("a/b/");
  EXPECT_EQ(Read({"a/b/x"}, 700), "unknown");
}

TEST_F(KeptTest, APurgeLeavesNoCutWithItsKey) {
  BeginLarge(2);
  Cut("a/x", /*is_one_key=*/true, 1000);
  Delete({"a/x"});
  Purge({"a/x"});
  EXPECT_EQ(KeptState(*store()->Pin()->keyspace()).policy().regions.size(), 2U);
  CheckTable();
}

TEST_F(KeptTest, ShortLivedKeysAreListedFromTheJournal) {
  Begin(3);
  Set("a");
  std::deque<std::string> alive;
  for (int i = 0; i < 2500; ++i) {
    Put(alive.emplace_back("a/" + std::to_string(random_.Below(4000))), 0, 200);
    if (i % 500 == 0) Put("a/b/" + std::to_string(i));
    if (i == 1800) Delete({"a/b/0"});
    if (i % 200 == 199) Save();
    if (alive.size() < 5) continue;
    Delete({alive.front()});
    alive.pop_front();
  }
  EndEntry();
  for (int i = 0; i < 15; ++i) CheckRange({"a", "b"}, AnyRevision());
}

TEST_F(KeptTest, TheModelCatchesInjectedBugs) {
  for (const planted::Mistake& bug : planted::All()) {
    if (!bug.name.starts_with("kept/")) continue;
    ::testing::TestPartResultArray failures;
    for (uint64_t seed = 2; seed < 8 && failures.size() == 0; ++seed) {
      const planted::Scope active(bug.name);
      const ::testing::ScopedFakeTestPartResultReporter reporter(&failures);
      Begin(seed);
      for (int step = 0; step < 150 && failures.size() == 0; ++step) {
        ChangeSomething();
        CheckSomething();
      }
    }
    EXPECT_GT(failures.size(), 0) << bug.what;
  }
}

TEST_F(KeptTest, WorkOfManyCommitsSurvivesPowerLosses) {
  Begin(4);
  Set("a");
  for (int i = 0; i < 24'000; ++i)
    Put(i % 8000 == 0 ? "a/b/x" : i % 3 == 0 ? "a/1" : "a/2", 600);
  for (int round = 0; round < 3; ++round) {
    if (round == 0) Compact(now());
    if (round == 1) Trim("a", 100);
    if (round == 2) Purge({"a/1"});
    CHECK_OK(store()->Hash());  // flushes
    for (int loss = 0; loss < 3; ++loss) {
      LosePower();
      CheckRange({"a/2", "b"}, AnyRevision());
      CheckChanges({"a/b", "a/c"}, 100, now());
    }
    CheckTable();
  }
}

// 1.4.0 would list a revision twice if it found a part of it in the journal.
TEST_F(KeptTest, TheJournalTakesALargeRevisionInOneCommitOfManyParts) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  constexpr uint32_t kKeys = 10'000;  // three parts
#else
  constexpr uint32_t kKeys = 140'000;  // more than the work of one commit
#endif
  for (uint32_t i = 0; i < kKeys; ++i) Put("a/" + std::to_string(i));
  Compact(now());
  Set("a");
  Delete({"a/", "a0"});
  Compact(now());
  CHECK_OK(store()->Hash());  // flushes
  // The power lasts just long enough for each start to make a commit.
  for (int operations = 8; progress().journal_tail == ChangeId();) {
    const std::string before = keep::EncodeRow(progress());
    LosePower(operations);
    if (keep::EncodeRow(progress()) == before) operations += 4;
    ASSERT_LT(operations, 200);
  }
  EXPECT_EQ(progress().journal_tail, (ChangeId{Revision(now()), kKeys - 1}));
  CheckChanges({"a/", "a0"}, now(), now());
  CheckTable();
}

TEST_F(KeptTest, AMergeOfManyCommitsSurvivesPowerLosses) {
  BeginLarge(4);
  for (int i = 0; i < 400; ++i) Put("a/" + std::to_string(i % 9), 60'000, 0);
  Compact(now());
  CHECK_OK(store()->Hash());  // flushes
  Settle();
  ASSERT_TRUE(progress().has_buffer());
  bool interrupted = false;
  for (int loss = 1; progress().has_buffer() && loss < 100; ++loss) {
    store()->Shrink(nullptr, [](const auto&) {});
    LosePower(/*operations=*/2 * loss);
    interrupted = interrupted || progress().runs.back().merging;
    CheckRange({"a/", "a0"}, now() - 200);
  }
  EXPECT_TRUE(interrupted);
  CheckTable();
}

TEST_F(KeptTest, AnotherProgramsCompactionIsAGapAndNeverAnAbsence) {
  for (const bool finished : {true, false}) {
    Begin(2);
    Set("a");
    for (const char* key : {"a", "a", "ax"}) Put(key);
    Compact(4);
    Settle();
    for (const char* key : {"ax", "d"}) Put(key);
    EndEntry();
    WhileClosed([finished](const View&, Batch* batch) {
      const RevisionKey last({Revision(6)}, false);
      batch->Erase(Table::kKey, RevisionKey({Revision(4)}, false).view());
      batch->Put(Table::kMeta, meta::kScheduledCompact, last.view());
      if (finished)
        batch->Put(Table::kMeta, meta::kFinishedCompact, last.view());
    });
    Settle();
    Put("ax");
    Compact(7);
    LosePower();
    EXPECT_EQ(Read({"ax"}, 4), "unknown");
    EXPECT_EQ(Read({"a", "b"}, 4), "unknown");
    EXPECT_EQ(Read({"a"}, 2), Line("a", "2"));
    EXPECT_EQ(Read({"a", "b"}, 6), Line("a", "3") + Line("ax", "5"));
    EXPECT_TRUE(KeptState(*store()->Pin()->keyspace()).ListRules().at(0).lost);
  }
}

TEST_F(KeptTest, ACopyThatHasMissedAPurgeKeepsNothingFromBeforeIt) {
  Set("a");
  for (int i = 0; i < 3; ++i) Put("a");
  Compact(4);
  ASSERT_EQ(store()->ChangeKept({.purges = 1}, {}, nullptr), Status::Ok());
  model_.Trim("a", 4);
  EndEntry();
  CheckHistory("a");
  CheckTable();
}

TEST_F(KeptTest, ADamagedOrMissingBlockIsNoticed) {
  for (const bool missing : {false, true}) {
    Begin(2);
    Set("a");
    for (int i = 0; i < 3; ++i) Put("a");
    Compact(4);
    CheckTable();
    WhileClosed([missing](const View& view, Batch* batch) {
      const std::string key =
          keep::VersionRowKey(keep::kBaseRun, "a", {Revision(2)});
      std::string value(*view.Get(Table::kKept, key).value());
      value.back() ^= 1;
      missing ? batch->Erase(Table::kKept, key)
              : batch->Put(Table::kKept, key, value);
    });
    EXPECT_TRUE(IsDamage(CheckRows()));
    EXPECT_TRUE(missing || Read({"a"}, 2).starts_with("DataLoss"));
  }
}

TEST_F(KeptTest, ARangeHasTheSameLimitsFiltersAndOrderAsBeforeItsCompaction) {
  Begin(4);
  Set("a");
  for (int i = 0; i < 20; ++i) WriteSome();
  std::vector<std::pair<RangeRequest, std::string>> reads;
  for (int i = 0; i < 200; ++i) {
    const RangeRequest request = {
        .range = {"a", "b"},
        .limit = static_cast<int64_t>(random_.Below(6)),
        .revision = Revision(AnyRevision()),
        .sort_order = static_cast<SortOrder>(random_.Below(3)),
        .sort_target = static_cast<SortTarget>(random_.Below(5)),
        .keys_only = random_.OneIn(2),
        .count_only = random_.OneIn(8),
        .max_mod_revision = Revision(random_.OneIn(3) ? AnyRevision() : 0),
        .max_bytes = random_.Below(2) * 2500};
    reads.emplace_back(request,
                       testing::ToString(store()->Range(request).value()));
  }
  Compact(now());
  Settle();
  for (const auto& [request, expected] : reads) {
    ASSERT_EQ(
        testing::ToString(ReadPastRange(*store()->Pin(), request).value()),
        expected)
        << static_cast<int>(request.sort_order) << " by "
        << static_cast<int>(request.sort_target);
  }
}

}  // namespace
}  // namespace strata::engine::kept_test
