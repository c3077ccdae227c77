#include "server/replication/waiting_reads.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "server/errors.h"

namespace strata::server {
namespace {

using namespace std::chrono_literals;

class WaitingReadsTest : public testing::Test {
 protected:
  using Answers = std::vector<std::pair<std::string, Status>>;

  WaitingReads::Done Note(const std::string& name) {
    return [this, name](const Status& status) {
      answers_.emplace_back(name, status);
    };
  }
  raft::ReadId Add(const std::string& name, Time deadline = 1s) {
    const raft::ReadId id = reads_.NextId();
    reads_.Add(id, Note(name), deadline);
    return id;
  }
  Answers TakeAnswers() { return std::exchange(answers_, {}); }

  NodeCounters counters_;
  Answers answers_;
  WaitingReads reads_{&counters_};
};

TEST_F(WaitingReadsTest, EachWaitsUntilItsIndexIsApplied) {
  const raft::ReadId a = Add("a");
  const raft::ReadId b = Add("b");
  Add("c");
  reads_.SafeFrom(LogIndex(12), a);
  reads_.SafeFrom(LogIndex(11), b);
  reads_.AnswerUpTo(LogIndex(10));
  EXPECT_EQ(TakeAnswers(), Answers{});
  reads_.AnswerUpTo(LogIndex(11));
  EXPECT_EQ(TakeAnswers(), (Answers{{"b", Status::Ok()}}));
  reads_.AnswerUpTo(LogIndex(20));
  EXPECT_EQ(TakeAnswers(), (Answers{{"a", Status::Ok()}}));
  reads_.GiveUpAll(errors::Stopped());
  EXPECT_EQ(TakeAnswers(), (Answers{{"c", errors::Stopped()}}));
}

TEST_F(WaitingReadsTest, ALostOneTimesOutAtOnce) {
  const raft::ReadId a = Add("a");
  reads_.Lost(a);
  reads_.Lost(a);
  EXPECT_EQ(TakeAnswers(), (Answers{{"a", errors::TimedOut()}}));
  EXPECT_EQ(counters_.reads_timed_out, 1U);
}

TEST_F(WaitingReadsTest, ADeadlineEndsTheWaitForRaftAndForTheIndex) {
  const raft::ReadId a = Add("a", 1s);
  Add("b", 1s);
  const raft::ReadId c = Add("c", 2s);
  reads_.SafeFrom(LogIndex(11), a);
  reads_.SafeFrom(LogIndex(11), c);
  reads_.Expire(999ms);
  EXPECT_EQ(TakeAnswers(), Answers{});
  reads_.Expire(1s);
  EXPECT_EQ(TakeAnswers(),
            (Answers{{"a", errors::TimedOut()}, {"b", errors::TimedOut()}}));
  reads_.AnswerUpTo(LogIndex(11));
  EXPECT_EQ(TakeAnswers(), (Answers{{"c", Status::Ok()}}));
}

TEST_F(WaitingReadsTest, TheyAreBounded) {
  for (uint64_t i = 0; i < limits::kMaxPendingReads; ++i) {
    EXPECT_FALSE(reads_.full());
    Add("one of many");
  }
  EXPECT_TRUE(reads_.full());
  reads_.Refuse(Note("one more"));
  EXPECT_EQ(TakeAnswers(), (Answers{{"one more", errors::TooManyRequests()}}));
  EXPECT_EQ(counters_.reads_refused, 1U);
}

// A callback may read again, because its read has been removed by then.
TEST_F(WaitingReadsTest, AnAnswerMayBringTheNextRead) {
  const raft::ReadId a = reads_.NextId();
  reads_.Add(
      a, [this](const Status&) { Add("next"); }, 1s);
  reads_.SafeFrom(LogIndex(1), a);
  reads_.AnswerUpTo(LogIndex(1));
  EXPECT_EQ(TakeAnswers(), Answers{});
  reads_.GiveUpAll(errors::Stopped());
  EXPECT_EQ(TakeAnswers(), (Answers{{"next", errors::Stopped()}}));
}

}  // namespace
}  // namespace strata::server
