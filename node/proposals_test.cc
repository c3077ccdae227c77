#include "node/proposals.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/testing/fake_member.h"
#include "node/testing/requests.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

// Records the proposals.
class FakeReplicator final : public Replicator {
 public:
  Capabilities capabilities() const override { return {}; }
  void Propose(std::unique_ptr<Proposal> proposal) override {
    proposals.push_back(std::move(proposal));
  }
  void ReadIndex(std::function<void(const Status&)> done) override {
    done(Status::Ok());
  }
  void SnapshotTaken(const WalSnapshot&, LogIndex,
                     std::function<void(const Status&)> done) override {
    done(Status::Ok());
  }
  Status SyncLog() override { return Status::Ok(); }
  ReplicatorStatus GetStatus() const override { return {}; }
  void Stop() override {}

  std::vector<std::unique_ptr<Proposal>> proposals;
};

class ProposalsTest : public testing::Test {
 protected:
  explicit ProposalsTest(const NodeOptions& options = {})
      : member_({1}, options) {
    proposals_.Start(&replicator_);
  }
  static InternalRaftRequest Put(size_t bytes) {
    return requests::Put("k", std::string(bytes, 'v'));
  }
  // Returns the immediate error; OK if the request reached the replicator.
  Status Propose(InternalRaftRequest* request) {
    Status answer;
    proposals_.Propose(Term(), request,
                       [&answer](const StatusOr<ApplyResult>& result) {
                         answer = result.status();
                       });
    return answer;
  }

  FakeMember member_;
  Alarms alarms_;
  Status grown_ = errors::Stopped();
  Proposals proposals_{member_.context.get(), &alarms_, member_.store.get(),
                       [this](const auto& done) { done(grown_); }};
  FakeReplicator replicator_;
};

TEST_F(ProposalsTest, EachRequestGetsAnIdOfItsOwn) {
  InternalRaftRequest first = Put(1);
  InternalRaftRequest second = Put(1);
  EXPECT_EQ(Propose(&first), Status::Ok());
  EXPECT_EQ(Propose(&second), Status::Ok());
  ASSERT_EQ(replicator_.proposals.size(), 2u);
  EXPECT_NE(first.header().id(), second.header().id());
}

TEST_F(ProposalsTest, WhatIsTooLargeIsRefused) {
  InternalRaftRequest request = Put(member_.context->options.max_request_bytes);
  EXPECT_EQ(Propose(&request), errors::RequestTooLarge());
  EXPECT_TRUE(replicator_.proposals.empty());
}

TEST_F(ProposalsTest, AnOwnRequestMayBeForOneTerm) {
  const auto request = std::make_shared<InternalRaftRequest>(Put(1));
  std::optional<Status> answer;
  proposals_.ProposeOwn(request, Term(3),
                        [&answer](const Status& done) { answer = done; });
  ASSERT_EQ(replicator_.proposals.size(), 1u);
  EXPECT_EQ(replicator_.proposals[0]->required_term, Term(3));
  EXPECT_FALSE(answer.has_value());
  replicator_.proposals[0]->reply(errors::NotLeader());
  EXPECT_EQ(answer, errors::NotLeader());
}

TEST_F(ProposalsTest, AMemberThatStaysAloneChangesNoMembers) {
  std::optional<Status> answer;
  proposals_.ProposeChange({.node = MemberId(2)},
                           [&answer](const Status& done) { answer = done; });
  EXPECT_EQ(answer, errors::Stopped());
  EXPECT_TRUE(replicator_.proposals.empty());
}

class SmallMemtableTest : public ProposalsTest {
 protected:
  SmallMemtableTest() : ProposalsTest(Options()) {}
  static NodeOptions Options() {
    NodeOptions options;
    options.max_memtable_bytes = 1 << 20;
    return options;
  }
  void Fill(size_t bytes) {
    CHECK_OK(
        member_.store->Put({.key = "k", .value = std::string(bytes, 'v')}));
    member_.store->EndEntry(member_.store->applied() + 1, Term(1));
  }
};

TEST_F(SmallMemtableTest, LargeRequestsAreRefusedFirst) {
  InternalRaftRequest small = Put(1);
  InternalRaftRequest large = Put(100'000);
  EXPECT_EQ(Propose(&large), Status::Ok());
  Fill(900'000);
  EXPECT_EQ(Propose(&large), errors::TooManyRequests());
  EXPECT_EQ(Propose(&small), Status::Ok());
  Fill(200'000);
  EXPECT_EQ(Propose(&small), errors::TooManyRequests());
}

class SmallQuotaTest : public ProposalsTest {
 protected:
  SmallQuotaTest() : ProposalsTest(Options()) {}
  static NodeOptions Options() {
    NodeOptions options;
    options.quota_backend_bytes = 1000;
    return options;
  }
};

TEST_F(SmallQuotaTest, WhatHasNoRoomRaisesTheAlarm) {
  InternalRaftRequest small = Put(1);
  EXPECT_EQ(Propose(&small), Status::Ok());
  InternalRaftRequest large = Put(2000);
  std::optional<Status> answer;
  proposals_.Propose(Term(), &large,
                     [&answer](const StatusOr<ApplyResult>& result) {
                       answer = result.status();
                     });
  ASSERT_EQ(replicator_.proposals.size(), 2u);
  const Proposal& alarm = *replicator_.proposals[1];
  EXPECT_EQ(alarm.request->alarm().alarm(), etcdserverpb::NOSPACE);
  EXPECT_FALSE(answer.has_value());
  alarm.reply(ApplyResult());
  EXPECT_EQ(answer, errors::NoSpace());
}

}  // namespace
}  // namespace strata::node
