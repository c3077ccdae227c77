#include "strata/client.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/wire.h"
#include "strata/transaction.h"
#include "tests/library/api/stores.h"

// The calls that only a Client has, and a user with few permissions.
namespace strata::api_test {
namespace {

std::string Field(uint32_t number, std::string_view bytes) {
  std::string message;
  wire::AppendBytes(&message, number, bytes);
  return message;
}

class ClientTest : public testing::Test {
 protected:
  void SetUp() override {
    if (!IsClient()) GTEST_SKIP() << "not applicable: no server";
    store_ = std::make_unique<TestStore>(Access::kDirect);
    client_ = static_cast<Client*>(store_->db());
  }
  static std::unique_ptr<Client> LogIn(const std::string& user) {
    return Client::Connect(
               {.endpoints = {Endpoint()}, .user = user, .password = "secret"})
        .value();
  }
  static void Auth(Client* client, const std::string& method,
                   const std::string& request) {
    EXPECT_EQ(client->Call("/etcdserverpb.Auth/" + method, request).status(),
              Status::Ok())
        << method;
  }

  std::unique_ptr<TestStore> store_;
  Client* client_ = nullptr;
};

TEST_F(ClientTest, SyncEndpointsTakesTheAdvertisedUrls) {
  const std::vector<ClusterMember> members = client_->Members().value();
  ASSERT_EQ(members.size(), 1);
  EXPECT_FALSE(members[0].name.empty());
  ASSERT_EQ(client_->SyncEndpoints(), Status::Ok());
  EXPECT_EQ(client_->endpoints(), members[0].client_urls);
}

TEST_F(ClientTest, ClosingAWrapperClosesNothing) {
  const std::unique_ptr<Db> local = client_->With({.serializable = true});
  EXPECT_EQ(local->Close(), Status::Ok());
  ASSERT_TRUE(client_->Put("a", "1").ok());
  EXPECT_EQ(Join(local->NewIterator()), "a=1");
}

TEST_F(ClientTest, AWrapperAndItsClientRefuseWritesPastEachOthersTransactions) {
  const std::unique_ptr<Db> with = client_->With({});
  const auto put_inside = [](Db* transacts, Db* writes) {
    return Transact(
               transacts,
               [&](Transaction&) { return writes->Put("a", "1").status(); })
        .status();
  };
  EXPECT_EQ(put_inside(client_, with.get()).reason(), Reason::kOwnWrite);
  EXPECT_EQ(put_inside(with.get(), client_).reason(), Reason::kOwnWrite);
  EXPECT_EQ(Join(with->NewIterator()), "");
  const auto deliberate = [&](Transaction&) {
    const OutsideTransaction outside;
    return with->Put("a", "1").status();
  };
  EXPECT_EQ(Transact(client_, deliberate).status(), Status::Ok());
}

TEST_F(ClientTest, AnAsynchronousWritePastATransactionIsRefused) {
  // Returns the status that the callback gets.
  const auto await = [](const auto& start) {
    const auto status = std::make_shared<std::promise<Status>>();
    start([status](const auto& result) { status->set_value(result.status()); });
    return status->get_future().get();
  };
  TxnRequest txn;
  const auto put = [&](auto done) { client_->Put({.key = "a"}, done); };
  const auto send = [&](auto done) { client_->Txn(txn, done); };
  const auto erase = [&](auto done) {
    client_->DeleteRange({.range = {.key = "a"}}, done);
  };
  const auto body = [&](Transaction&) {
    EXPECT_EQ(await(send), Status::Ok());  // it has no write yet
    txn.success.emplace_back(PutRequest{.key = "b"});
    for (const Status& status : {await(put), await(send), await(erase)})
      EXPECT_EQ(status.reason(), Reason::kOwnWrite);
    const OutsideTransaction outside;
    return await(put);
  };
  EXPECT_EQ(Transact(client_, body).status(), Status::Ok());
  EXPECT_EQ(Join(client_->NewIterator()), "a=");
}

TEST_F(ClientTest, ACallbackMayNotBlock) {
  std::promise<Status> nested;
  client_->Put({.key = "a"}, [&](const StatusOr<PutResult>&) {
    nested.set_value(client_->NewIterator().status());
  });
  EXPECT_EQ(nested.get_future().get().code(), Code::kFailedPrecondition);
}

TEST_F(ClientTest, OnReadyAnnouncesEachResult) {
  const Revision start = client_->revision() + 1;
  const auto calls = std::make_shared<std::atomic<int>>(0);
  const auto reader =
      client_->Watch({.range = {"a"}, .start = start}, [calls] { ++*calls; })
          .value();
  for (int round = 0; round < 3;) {
    const int before = *calls;
    const auto next = reader->Next(Duration::zero()).value();
    if (next.has_value()) continue;
    ASSERT_TRUE(client_->Put("a", std::to_string(++round)).ok());
    ASSERT_TRUE(Eventually([&] { return *calls > before; }));
  }
}

// REQUIRES: `ann` may read only "mine/", and "mine/a" was put at `last`
void ExpectWhoDeleted(Client* ann, Revision last) {
  const auto watch = ann->Watch({.range = {"mine/a"}}).value();
  const auto root =
      Client::Connect(
          {.endpoints = {Endpoint()}, .user = "root", .password = "secret"})
          .value();
  ASSERT_TRUE(root->Delete("mine/a").ok());
  const auto history = ann->History("mine/a").value();
  ASSERT_EQ(Join(history), "mine/a deleted, mine/a=2, mine/a=1");
  EXPECT_EQ(history[0].user, "root");
  EXPECT_EQ(history[1].user, "");
  EXPECT_EQ(ann->Changes({.prefix = "mine/", .after = last})->user, "root");
  EXPECT_EQ(watch->Next(Duration::max()).value()->changes.at(0).user, "root");
  EXPECT_EQ(ann->RevisionAt(*history[0].time).value(), last + 1);
  EXPECT_EQ(
      Client::Connect(Endpoint()).value()->RevisionAt({}).status().reason(),
      Reason::kUserEmpty);
}

TEST_F(ClientTest, AUserWithOnePrefixCanIterateIt) {
  ASSERT_TRUE(client_->Put("mine/a", "1").ok());
  const Revision last = client_->Put("mine/a", "2")->revision;
  for (const std::string name : {"root", "ann"}) {
    Auth(client_, "UserAdd", Field(1, name) + Field(2, "secret"));
    Auth(client_, "RoleAdd", Field(1, name));
    Auth(client_, "UserGrantRole", Field(1, name) + Field(2, name));
  }
  Auth(client_, "RoleGrantPermission",
       Field(1, "ann") + Field(2, Field(2, "mine/") + Field(3, "mine0")));
  Auth(client_, "AuthEnable", "");

  const std::unique_ptr<Client> ann = LogIn("ann");
  EXPECT_EQ(ann->revision(), last);
  EXPECT_EQ(Join(ann->NewIterator({.prefix = "mine/"})), "mine/a=2");
  EXPECT_EQ(Join(ann->NewIterator({.prefix = "mine/", .revision = last - 1})),
            "mine/a=1");
  const DiffIterator diff = ann->Diff({.prefix = "mine/", .from = last - 1});
  EXPECT_EQ(diff->key(), "mine/a") << diff.status();
  EXPECT_EQ(ann->Diff({.begin = "mine/", .from = last - 1}).status().code(),
            Code::kPermissionDenied);
  const auto history = ann->History("mine/a");
  EXPECT_EQ(history.ok() ? Join(*history) : history.ToString(),
            "mine/a=2, mine/a=1");
  for (const Status& status :
       {ann->History("other").status(), ann->GetStats().status(),
        ann->Changes({.begin = "mine/", .after = last - 1}).status()}) {
    EXPECT_EQ(status.code(), Code::kPermissionDenied) << status;
  }
  if (!IsEtcd()) ExpectWhoDeleted(ann.get(), last);

  Auth(LogIn("root").get(), "AuthDisable", "");
}

}  // namespace
}  // namespace strata::api_test
