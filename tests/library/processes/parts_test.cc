#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/testing/fake_env.h"
#include "library/shared/feed.h"
#include "library/shared/mailbox.h"
#include "library/shared/spinner.h"

namespace strata::embed::shared {
namespace {

std::string DataAt(uint64_t index) {
  return std::string(index * 7919 % 300'000, static_cast<char>(index));
}

TEST(FeedTest, AReaderGetsTheNextEntryOrLearnsThatItWasOvertaken) {
  constexpr uint64_t kEntries = 200;
  const auto feed = std::make_unique<Feed>();
  std::thread publisher([&] {
    for (uint64_t i = 1; i <= kEntries; ++i) {
      feed->Publish(LogIndex(i), Term(1), DataAt(i), std::to_string(i));
    }
  });
  raft::Entry entry;
  std::string notes;
  for (Feed::End at; at.index < LogIndex(kEntries);) {
    if (at.position == feed->end().position) {
      std::this_thread::yield();
    } else if (feed->Read(&at.position, &entry, &notes)) {
      EXPECT_EQ(entry.index, ++at.index);
      EXPECT_TRUE(entry.data == DataAt(at.index.value()));
      EXPECT_EQ(notes, std::to_string(at.index.value()));
    } else {
      at = feed->end();
    }
  }
  publisher.join();
  uint64_t position = 0;
  EXPECT_FALSE(feed->Read(&position, &entry, &notes));
  position = feed->end().position;
  feed->Publish(LogIndex(kEntries + 1), Term(1), "last");
  EXPECT_TRUE(feed->Read(&position, &entry, &notes));
  feed->Skip(LogIndex(kEntries + 2));
  EXPECT_FALSE(feed->Read(&position, &entry, &notes));
}

TEST(FeedTest, FindsAnEntryUnlessALaterOneWasSkipped) {
  const auto feed = std::make_unique<Feed>();
  const auto find = [&](uint64_t index) {
    return feed->Find(LogIndex(index), feed->end().position);
  };
  feed->Publish(LogIndex(5), Term(1), "a");
  const uint64_t second = feed->end().position;
  feed->Publish(LogIndex(7), Term(1), "", "notes");
  feed->Publish(LogIndex(8), Term(1), "c");
  EXPECT_EQ(find(7), second);
  EXPECT_EQ(find(6), 0u);
  EXPECT_EQ(find(1), 0u);
  feed->Skip(LogIndex(9));
  const uint64_t after = feed->end().position;
  feed->Publish(LogIndex(10), Term(1), "d");
  EXPECT_EQ(find(10), after);
  EXPECT_EQ(find(9), std::nullopt);
}

class MailboxTest : public ::testing::Test {
 protected:
  MailboxTest() { EXPECT_EQ(env_.MakeDirs("/d"), Status::Ok()); }

  // As the only call in progress of `self`.
  std::optional<CallId> SendFirst(Caller self) {
    return Mailbox(memory_.get(), &env_, "/d")
        .Send(self, is_gone_, "request")
        .value();
  }
  std::optional<CallId> Send(LeaseId renews = {}) {
    return mailbox_.Send(1, is_gone_, "request", renews).value();
  }
  CallId SendAndTake() {
    const CallId call = Send(LeaseId(1)).value();
    EXPECT_EQ(mailbox_.Take(UINT64_MAX), std::vector{call});
    return call;
  }
  static std::string ReplyTo(CallId call) {
    return std::to_string(call) + std::string(call % 2 * 10'000, 'x');
  }
  std::vector<CallId> AnswerAllSlots() {
    std::vector<CallId> calls(Mailbox::kSlots);
    for (CallId& call : calls) {
      call = SendAndTake();
      mailbox_.Answer(call, ReplyTo(call));
    }
    return calls;
  }

  FakeEnv env_;
  Caller gone_ = 0;
  const IsGone is_gone_ = [this](Caller one) { return one == gone_; };
  const std::unique_ptr<Mailbox::Memory> memory_ =
      std::make_unique<Mailbox::Memory>();
  Mailbox mailbox_{memory_.get(), &env_, "/d"};
};

TEST_F(MailboxTest, TheSlotOfADeadCallerIsReusedOnceItIsAnswered) {
  CallId last = 0;
  for (size_t i = 0; i < Mailbox::kSlots; ++i) last = SendAndTake();
  gone_ = 1;
  EXPECT_FALSE(SendFirst(2));
  mailbox_.Answer(last, "reply");
  gone_ = 0;
  EXPECT_FALSE(SendFirst(2));
  gone_ = 1;
  EXPECT_TRUE(SendFirst(2));
}

TEST_F(MailboxTest, ABusyCallerLeavesSlotsToOthersAndToItsRenewals) {
  size_t sent = 0;
  while (Send()) ++sent;
  EXPECT_EQ(sent, Mailbox::kSlots - Mailbox::kReservedSlots);
  EXPECT_TRUE(Send(LeaseId(1)));
  EXPECT_TRUE(SendFirst(2));
  EXPECT_EQ(mailbox_.Hoarder(2), std::nullopt);
}

TEST_F(MailboxTest, AStoppedCallerLosesItsSlotsButNotItsReplies) {
  const std::vector<CallId> calls = AnswerAllSlots();
  mailbox_.Park(is_gone_);
  EXPECT_FALSE(SendFirst(2));
  EXPECT_EQ(mailbox_.Hoarder(2), 1u);
  mailbox_.Park(is_gone_);
  // The slots get calls of another caller, and of the one that was stopped.
  EXPECT_TRUE(SendFirst(2));
  const CallId later = Send().value();
  for (const CallId call : mailbox_.Take(UINT64_MAX))
    mailbox_.Answer(call, "later");
  EXPECT_FALSE(mailbox_.Cancel(1, calls[0]));
  for (size_t i = 1; i < calls.size(); ++i) {
    EXPECT_EQ(mailbox_.Receive(1, calls[i]).value().value(), ReplyTo(calls[i]));
  }
  EXPECT_EQ(mailbox_.Receive(1, later).value().value(), "later");
  EXPECT_TRUE(env_.List("/d")->empty());
}

TEST_F(MailboxTest, ParkedRepliesAreRemovedWithTheirCaller) {
  AnswerAllSlots();
  for (int i = 0; i < 2; ++i) mailbox_.Park(is_gone_);
  EXPECT_FALSE(mailbox_.RemoveParked(is_gone_));
  EXPECT_EQ(env_.List("/d")->size(), Mailbox::kSlots);
  gone_ = 1;
  EXPECT_TRUE(mailbox_.RemoveParked(is_gone_));
  EXPECT_TRUE(env_.List("/d")->empty());
}

TEST_F(MailboxTest, AReplyThatCannotBeParkedStaysInItsSlot) {
  const CallId call = AnswerAllSlots()[0];
  ASSERT_EQ(env_.RemoveAll("/d"), Status::Ok());
  for (int i = 0; i < 2; ++i) mailbox_.Park(is_gone_);
  EXPECT_EQ(mailbox_.Hoarder(2), 1u);
  EXPECT_EQ(mailbox_.Receive(1, call).value().value(), ReplyTo(call));
}

TEST_F(MailboxTest, AnAbandonedCallIsNotRepeatedAndItsReplyReachesNoOther) {
  EXPECT_TRUE(mailbox_.Cancel(1, Send().value()));
  const CallId abandoned = SendAndTake();
  EXPECT_FALSE(mailbox_.Cancel(1, abandoned));
  mailbox_.Requeue();
  const CallId next = SendAndTake();
  ASSERT_EQ(next % Mailbox::kSlots, abandoned % Mailbox::kSlots);
  mailbox_.Answer(abandoned, "late");
  EXPECT_FALSE(mailbox_.Receive(1, next).has_value());
}

TEST_F(MailboxTest, ATurnForQuickCallsLeavesTheOthers) {
  const CallId slow = Send().value();
  const CallId quick =
      mailbox_.Send(1, is_gone_, "request", {}, Mailbox::kQuick)->value();
  EXPECT_EQ(mailbox_.Take(UINT64_MAX, Mailbox::kQuick), std::vector{quick});
  EXPECT_FALSE(mailbox_.IsAnswered(1, quick));
  mailbox_.Answer(quick, "reply");
  EXPECT_TRUE(mailbox_.IsAnswered(1, quick));
  EXPECT_EQ(mailbox_.Take(UINT64_MAX), std::vector{slow});
}

TEST(SpinnerTest, PollsRarelyWhileThatFailsAndAlwaysAfterASuccess) {
  Spinner spinner;
  int polled_waits = 0;
  for (int wait = 0; wait < 1000; ++wait) {
    bool polled = false;
    EXPECT_FALSE(spinner.Until([&] {
      polled = true;
      return false;
    }));
    if (polled) ++polled_waits;
  }
  EXPECT_EQ(polled_waits, 10);
  const auto done = [] { return true; };
  uint32_t skips = 0;
  while (!spinner.Until(done)) ASSERT_LE(++skips, Spinner::kSkipsMax);
  EXPECT_TRUE(spinner.Until(done));
}

TEST_F(MailboxTest, ADamagedOrLostMessageIsAnError) {
  const CallId call = SendAndTake();
  memory_->requests[0][0] ^= 1;
  EXPECT_EQ(mailbox_.ReadRequest(call).status().code(), Code::kDataLoss);
  ASSERT_EQ(env_.RemoveAll("/d"), Status::Ok());
  mailbox_.Answer(call, std::string(100'000, 'x'));
  EXPECT_EQ(mailbox_.Receive(1, call).value().status().code(),
            Code::kResourceExhausted);
}

}  // namespace
}  // namespace strata::embed::shared
