#include "strata/reason.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include "base/etcd_errors.h"
#include "base/shortage.h"

namespace strata {
namespace {

// The names of the reasons from number `first` on, up to the next gap.
std::string NamesFrom(int first) {
  std::string names;
  for (int i = first; !ReasonName(Reason{i}).empty(); ++i) {
    names.append(ReasonName(Reason{i})).append(" ");
  }
  return names;
}

// New reasons go to the end of either list.
TEST(Reason, NumbersAndNamesArePermanent) {
  EXPECT_EQ(ReasonName(Reason::kNone), "");
  EXPECT_EQ(NamesFrom(1),
            "out_of_memory shortage lock_held disk_full unsupported_format "
            "cluster_directory directory_not_empty log_segment_missing "
            "log_contradicted member_removed member_superseded foreign_history "
            "timeline_required number_out_of_range response_too_large "
            "no_member_available tls_mismatch shared_log_lost damaged "
            "access_denied cold_object later_commits archive_key_missing "
            "ambiguous_time time_not_recorded times_unsupported "
            "deadlines_unsupported keep_unsupported ");
  EXPECT_EQ(NamesFrom(65), "own_write lock_name_in_use ");
  EXPECT_EQ(NamesFrom(70), "requirement_failed ");
  EXPECT_EQ(
      NamesFrom(100),
      "compacted future_revision key_not_found lease_not_found lease_exists "
      "lease_ttl_too_large too_many_requests request_too_large no_space "
      "corrupt stopped timed_out timed_out_leader_failed leader_changed "
      "no_leader not_leader bad_leader_transferee timed_out_transfer "
      "not_capable not_supported_for_learner member_not_found member_exists "
      "peer_url_exists not_enough_started bad_member_urls not_learner "
      "learner_not_ready too_many_learners unhealthy_cluster "
      "wrong_downgrade_format invalid_downgrade_target "
      "cluster_version_not_found downgrade_in_progress no_downgrade "
      "empty_key value_provided lease_provided too_many_ops duplicate_key "
      "invalid_sort_option root_user_not_exist root_role_not_exist "
      "user_exists user_empty user_not_found role_exists role_not_found "
      "role_empty auth_failed no_password_user permission_not_given "
      "permission_denied role_not_granted permission_not_granted "
      "auth_not_enabled invalid_auth_token invalid_auth_management "
      "auth_old_revision ");
}

TEST(Reason, SurvivesEveryChangeOfAnError) {
  const Status error = EtcdError(Reason::kCompacted);
  Status copy;
  copy = error;
  for (const Status& changed :
       {copy, error.WithContext("get"), error.WithHint("read later"),
        error.WithMessage("reworded"), error.AsEmbedded()}) {
    EXPECT_EQ(changed.reason(), Reason::kCompacted) << changed;
    EXPECT_EQ(changed.code(), Code::kOutOfRange) << changed;
  }
  EXPECT_EQ(Status::Ok().WithReason(Reason::kLockHeld).reason(), Reason::kNone);
}

TEST(Reason, AShortageIsKnownByItsReasonAndNotByItsText) {
  EXPECT_TRUE(IsShortage(ErrnoError("open", EMFILE).WithHint("another hint")));
  EXPECT_TRUE(IsOutOfMemory(OutOfMemoryError().WithContext("put")));
  EXPECT_FALSE(IsShortage(ResourceExhaustedError("out of memory")));
  EXPECT_FALSE(IsShortage(ErrnoError("write", ENOSPC)));
}

TEST(Reason, EveryErrorOfEtcdIsRecognizedByItsText) {
  for (int i = 100; IsEtcdReason(Reason{i}); ++i) {
    const Status sent = EtcdError(Reason{i});
    const Status received = ReceivedError(sent.code(), sent.message());
    EXPECT_EQ(received, sent);
    EXPECT_EQ(received.reason(), Reason{i}) << sent;
  }
}

TEST(Reason, ServersMayWrapTheirErrors) {
  const auto reason = [](const char* text) {
    return ReceivedError(Code::kUnknown, text).reason();
  };
  EXPECT_EQ(reason("rpc error: code = Unknown desc = auth: invalid auth token"),
            Reason::kInvalidAuthToken);
  EXPECT_EQ(reason("etcdserver: too many requests (no memory)"),
            Reason::kTooManyRequests);
  EXPECT_EQ(reason("grpc: received message larger than max (9 vs. 5)"),
            Reason::kRequestTooLarge);
  EXPECT_EQ(reason("open /data: Permission denied"), Reason::kNone);
  EXPECT_EQ(reason(""), Reason::kNone);
}

}  // namespace
}  // namespace strata
