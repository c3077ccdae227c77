#include "raft/shell/waiting_reads.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/limits.h"

namespace strata::raft {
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
  ReadId Add(const std::string& name, Time deadline = 1s) {
    const ReadId id = reads_.NextId();
    reads_.Add(id, Note(name), deadline);
    return id;
  }
  Answers TakeAnswers() { return std::exchange(answers_, {}); }

  ShellCounters counters_;
  Answers answers_;
  WaitingReads reads_{&counters_};
};

TEST_F(WaitingReadsTest, EachWaitsUntilItsIndexIsApplied) {
  const ReadId a = Add("a");
  const ReadId b = Add("b");
  Add("c");
  reads_.SafeFrom(LogIndex(12), a);
  reads_.SafeFrom(LogIndex(11), b);
  reads_.AnswerUpTo(LogIndex(10));
  EXPECT_EQ(TakeAnswers(), Answers{});
  reads_.AnswerUpTo(LogIndex(11));
  EXPECT_EQ(TakeAnswers(), (Answers{{"b", Status::Ok()}}));
  reads_.AnswerUpTo(LogIndex(20));
  EXPECT_EQ(TakeAnswers(), (Answers{{"a", Status::Ok()}}));
  reads_.GiveUpAll(EtcdError(Reason::kStopped));
  EXPECT_EQ(TakeAnswers(), (Answers{{"c", EtcdError(Reason::kStopped)}}));
}

TEST_F(WaitingReadsTest, ALostOneTimesOutAtOnce) {
  const ReadId a = Add("a");
  reads_.Lost(a);
  reads_.Lost(a);
  EXPECT_EQ(TakeAnswers(), (Answers{{"a", EtcdError(Reason::kTimedOut)}}));
  EXPECT_EQ(counters_.reads_timed_out, 1U);
}

TEST_F(WaitingReadsTest, ADeadlineEndsTheWaitForRaftAndForTheIndex) {
  const ReadId a = Add("a", 1s);
  Add("b", 1s);
  const ReadId c = Add("c", 2s);
  reads_.SafeFrom(LogIndex(11), a);
  reads_.SafeFrom(LogIndex(11), c);
  reads_.Expire(999ms);
  EXPECT_EQ(TakeAnswers(), Answers{});
  reads_.Expire(1s);
  EXPECT_EQ(TakeAnswers(), (Answers{{"a", EtcdError(Reason::kTimedOut)},
                                    {"b", EtcdError(Reason::kTimedOut)}}));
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
  EXPECT_EQ(TakeAnswers(),
            (Answers{{"one more", EtcdError(Reason::kTooManyRequests)}}));
  EXPECT_EQ(counters_.reads_refused, 1U);
}

// A callback may read again, because its read has been removed by then.
TEST_F(WaitingReadsTest, AnAnswerMayBringTheNextRead) {
  const ReadId a = reads_.NextId();
  reads_.Add(a, [this](const Status&) { Add("next"); }, 1s);
  reads_.SafeFrom(LogIndex(1), a);
  reads_.AnswerUpTo(LogIndex(1));
  EXPECT_EQ(TakeAnswers(), Answers{});
  reads_.GiveUpAll(EtcdError(Reason::kStopped));
  EXPECT_EQ(TakeAnswers(), (Answers{{"next", EtcdError(Reason::kStopped)}}));
}

}  // namespace
}  // namespace strata::raft
