// An operator's mistakes with a backup, on members with --auto-rejoin.

#include "node/directory/restore.h"

#include <array>
#include <string>

#include "base/testing/recording_logger.h"
#include "node/cluster/rejoin/rejoin.h"
#include "tests/correctness/sim/rejoin_fixture.h"

namespace strata::sim {
namespace {

using node::rejoin::Founding;
using node::rejoin::Restore;

class RestoreMistakeTest : public RejoinTest {
 protected:
  void TearDown() override { cluster_.reset(); }  // before the loggers

  void StartWith(size_t at, const node::rejoin::Start& flags) {
    At(at).Kill();
    At(at).SetStartFlags(flags, &logs_[at]);
    CHECK_OK(At(at).Start());
  }

  // A member that has a backup takes forever to restore it.
  static node::rejoin::Start SetTo(Restore restore, bool has_backup) {
    const Founding found = {has_backup ? Founding::Action::kWait
                                       : Founding::Action::kFound};
    return {.check_founding = [found](const auto& done) { done(found); },
            .restore = restore};
  }

  void RecoverFromFirst(bool discard) {
    for (size_t i = 0; i < 3; ++i) {
      StartWith(i, {.recover_from = At(0).options().name,
                    .recovery_id = "one",
                    .discard_later_commits = discard});
    }
    Pass(15);
  }

  std::string Backup() {
    std::string bytes;
    CHECK_OK(At(0)->store()->WriteSnapshot([&](std::string_view piece) {
      bytes += piece;
      return Status::Ok();
    }));
    return bytes;
  }

  static void RestoreOn(Member& member, const std::string& backup) {
    member.Wipe();
    CHECK_OK(WriteFileAtomically(member.env(), "backup", backup));
    const node::NodeOptions& node = member.options();
    CHECK_OK(
        node::RestoreSnapshot(member.env(),
                              {.snapshot = "backup",
                               .name = node.name,
                               .data_dir = node.data_dir,
                               .initial_cluster = node.initial_cluster,
                               .initial_advertise_peer_urls = {member.url()},
                               .skip_hash_check = true,
                               .wal_segment_bytes = node.wal_segment_bytes},
                              Logger::Null()));
  }

  std::array<RecordingLogger, 3> logs_;
};

TEST_F(RestoreMistakeTest, NoMemberFoundsWhileAnotherHasABackup) {
  for (const Restore restore : {Restore::kNamedBackup, Restore::kOwnArchive}) {
    for (uint32_t restoring = 1; restoring < 7; ++restoring) {
      Create(3);
      for (size_t i = 0; i < 3; ++i) {
        StartWith(i, (restoring >> i & 1) != 0
                         ? SetTo(restore, /*has_backup=*/true)
                         : node::rejoin::Start());
      }
      Pass(10);
      for (size_t i = 0; i < 3; ++i) EXPECT_FALSE(At(i).up()) << restoring;
    }
  }
  for (const RecordingLogger& log : logs_)
    EXPECT_GT(log.Count("may have a backup to restore"), 0);
  for (size_t i = 0; i < 3; ++i) StartWith(i, {});
  EXPECT_TRUE(Heals());
}

TEST_F(RestoreMistakeTest, AnEmptyArchiveHoldsUpNoFounding) {
  for (size_t restoring = 1; restoring <= 3; ++restoring) {
    Create(3);
    for (size_t i = 0; i < 3; ++i) {
      StartWith(i, i < restoring
                       ? SetTo(Restore::kOwnArchive, /*has_backup=*/false)
                       : node::rejoin::Start());
      Pass(1);
    }
    EXPECT_TRUE(Heals());
  }
  for (const RecordingLogger& log : logs_)
    EXPECT_EQ(log.Count("not restoring"), 0);
}

TEST_F(RestoreMistakeTest, AMemberThatGetsTheFlagLateDoesNotFound) {
  Create(3);
  StartWith(0, {});
  StartWith(1, {});
  Pass(5);
  StartWith(2, {.check_founding = [](const auto&) {}});
  ASSERT_TRUE(Await([&] { return At(0).up() || At(1).up(); }));
  StartWith(2, SetTo(Restore::kNamedBackup, /*has_backup=*/true));
  Pass(10);
  EXPECT_FALSE(At(2).up());
  EXPECT_GT(logs_[2].Count("peers have founded an empty cluster"), 0);
}

TEST_F(RestoreMistakeTest, ALeftoverFlagIsExplainedAndStopsNothing) {
  Found(3);
  StartWith(0, SetTo(Restore::kNamedBackup, /*has_backup=*/true));
  At(1).Wipe();
  StartWith(1, SetTo(Restore::kNamedBackup, /*has_backup=*/true));
  EXPECT_TRUE(Heals());
  EXPECT_EQ(logs_[0].Count("not restoring, because this member has data"), 1);
  EXPECT_EQ(logs_[1].Count("not restoring, because the cluster runs"), 1);
}

TEST_F(RestoreMistakeTest, TheOperatorChoosesBetweenLineages) {
  Found(3);
  const std::string backup = Backup();
  Found(3);
  CHECK_OK(cluster_->Put(cluster_->Leader(), "stray", "write"));
  Pass(1);
  RestoreOn(At(0), backup);
  RecoverFromFirst(/*discard=*/false);
  EXPECT_FALSE(At(0).up());
  EXPECT_GT(logs_[0].Count("(restored) at revision 2, with 1 key,"), 0);
  EXPECT_GT(logs_[0].Count("(founded) at revision 3, with 2 keys"), 0);
  EXPECT_EQ(logs_[0].Count("has later writes"), 0);
  RecoverFromFirst(/*discard=*/true);
  ASSERT_TRUE(At(0).up());
  EXPECT_EQ(ReadHere(&At(0), "key"), kValue);
  EXPECT_EQ(ReadHere(&At(0), "stray"), std::nullopt);
}

TEST_F(RestoreMistakeTest, MembersOfOneRestoreAreComparedByTheirLogs) {
  Found(3);
  const std::string backup = Backup();
  for (size_t i = 0; i < 3; ++i) RestoreOn(At(i), backup);
  StartWith(1, {});
  StartWith(2, {});
  CHECK_OK(cluster_->Put(cluster_->WaitForLeader(), "later", "write"));
  RecoverFromFirst(/*discard=*/false);
  EXPECT_GT(logs_[0].Count("has later writes"), 0);
  EXPECT_EQ(logs_[0].Count("lineages"), 0);
}

TEST(PeerStateTest, OnlyAnOldReleaseOmitsItsLog) {
  using node::rejoin::DecodePeerState;
  EXPECT_TRUE(DecodePeerState(R"({"condition":2})")->omits_log);
  EXPECT_FALSE(DecodePeerState(Encode(node::rejoin::PeerState()))->omits_log);
}

}  // namespace
}  // namespace strata::sim
