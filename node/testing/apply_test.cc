#include <gtest/gtest.h>

#include <string>

#include "base/check.h"
#include "base/random.h"
#include "base/wire.h"
#include "node/state/command.h"
#include "node/testing/apply_trial.h"

// Every entry is applied or rejected; none crashes a member.
namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;
using testing::RequestKinds;
using testing::TrialMember;

raft::Entry EntryOf(const google::protobuf::Message& message) {
  return {.data = message.SerializeAsString()};
}

Status Check(const raft::Entry& entry) {
  const auto command = DecodeCommand(entry);
  if (!command.ok()) return command.status();
  return CheckCommand(*command, entry.index);
}

TEST(ApplyTest, AnyEntriesLeaveAllMembersAliveAndAlike) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    testing::RunApplyTrial([&](uint64_t n) { return random.Below(n); }, 40);
  }
}

TEST(ApplyTest, EveryKindCanBeApplied) {
  for (const auto* kind : RequestKinds()) {
    InternalRaftRequest request;
    request.GetReflection()->MutableMessage(&request, kind);
    EXPECT_EQ(Check(EntryOf(request)), Status::Ok()) << kind->name();
  }
}

// etcd 3.4 and 3.5 accept any bytes.
TEST(ApplyTest, ANameThatIsNoTextIsWrittenOut) {
  std::string add, data;
  wire::AppendBytes(&add, etcdserverpb::AuthUserAddRequest::kNameFieldNumber,
                    "ann\xff");
  wire::AppendBytes(&data, InternalRaftRequest::kAuthUserAddFieldNumber, add);
  const auto command = DecodeCommand({.data = data});
  ASSERT_TRUE(command.ok()) << command.ToString();
  EXPECT_EQ(std::get<InternalRaftRequest>(*command).auth_user_add().name(),
            "ann\\xff");
}

// etcd's bound is --max-txn-ops, of which 128 is the default.
TEST(ApplyTest, TransactionsAreAsDeepAsEtcdMakesThem) {
  for (const int depth : {127, 900}) {
    InternalRaftRequest request;
    etcdserverpb::TxnRequest* txn = request.mutable_txn();
    for (int i = 0; i < depth; ++i) {
      txn = txn->add_success()->mutable_request_txn();
    }
    txn->add_success()->mutable_request_put()->set_key("deep");
    TrialMember member(Level::V3_5(), /*of_two=*/true);
    member.Log({EntryOf(request)});
    member.Start();
    member.Flush();
    EXPECT_NE(member.State().find("deep"), std::string::npos) << depth;
  }
}

TEST(ApplyTest, TheKindThatEtcdWouldDoIsDone) {
  InternalRaftRequest request;
  request.mutable_auth_enable();
  request.mutable_alarm();
  request.mutable_lease_checkpoint();
  request.mutable_header()->set_id(7);
  const auto command = DecodeCommand(EntryOf(request));
  ASSERT_TRUE(command.ok());
  request.clear_auth_enable();
  request.clear_alarm();
  EXPECT_EQ(std::get<InternalRaftRequest>(*command).DebugString(),
            request.DebugString());
}

TEST(ApplyTest, OfTheV2ApiOnlyNewKeysCannotBeKept) {
  etcdserverpb::Request request;
  for (const char* method : {"QGET", "SYNC", "DELETE", "none"}) {
    request.set_method(method);
    request.set_path("/1/key");
    EXPECT_TRUE(Check(EntryOf(request)).ok()) << method;
  }
  request.set_method("PUT");
  EXPECT_EQ(Check(EntryOf(request)).message(),
            "log entry 0: a v2 request, PUT /1/key, cannot be applied: strata "
            "has no v2 API");
  request.set_prevexist(true);
  EXPECT_TRUE(Check(EntryOf(request)).ok());
  request.set_prevexist(false);
  EXPECT_FALSE(Check(EntryOf(request)).ok());
  request.clear_prevexist();
  request.set_previndex(3);
  EXPECT_TRUE(Check(EntryOf(request)).ok());
  // How members announce the cluster's version.
  request.set_path("/0/version");
  request.set_val("3.5.0");
  EXPECT_TRUE(Check(EntryOf(request)).ok());
  request.set_val("99.0.0");
  EXPECT_EQ(Check(EntryOf(request)).code(), Code::kFailedPrecondition);
}

TEST(ApplyTest, WhatALaterReleaseAsksIsNamed) {
  std::string data;
  wire::AppendBytes(&data, 9000, "");
  EXPECT_EQ(Check({.index = LogIndex(7), .data = data}),
            UnimplementedError(
                "log entry 7: cannot be applied: it is an unknown request "
                "type, which this version of strata does not support"));
}

}  // namespace
}  // namespace strata::node
