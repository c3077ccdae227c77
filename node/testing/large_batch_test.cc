#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/format.h"
#include "base/random.h"
#include "engine/store/ttl.h"
#include "node/state/command.h"
#include "node/testing/apply_trial.h"

// A large batch is applied from the log's bytes, as its message would be.
namespace strata::node {
namespace {

using Logged = etcdserverpb::InternalRaftRequest;

Logged FromText(const std::string& text) {
  Logged request;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
  return request;
}

raft::Entry AsEntry(const Logged& request) {
  return {.data = request.SerializeAsString()};
}

// A transaction whose first put makes it large.
Logged LargeBatch() {
  Logged request;
  auto* const put = request.mutable_txn()->add_success()->mutable_request_put();
  put->set_key("large");
  put->set_value(std::string(PlainWrite::kLargeBatchBytes, 'v'));
  return request;
}

bool StaysEncoded(const Logged& request) {
  const raft::Entry entry = AsEntry(request);
  Outline outline;
  CHECK_OK(DecodeOutline(entry, &outline));
  return outline.batch.has_value();
}

// `as_messages` adds a failure branch to each transaction, which never runs.
std::string StateAfter(std::vector<Logged> requests, bool follows,
                       bool as_messages) {
  std::vector<raft::Entry> entries;
  for (Logged& request : requests) {
    if (as_messages && request.has_txn()) request.mutable_txn()->add_failure();
    entries.push_back(AsEntry(request));
  }
  testing::TrialMember member(Level::V3_6(), /*of_two=*/follows);
  member.Log(entries);
  member.Start();
  member.Flush();
  return member.State();
}

// Its operations may overlap, name a missing lease, or keep a missing key's.
Logged RandomBatch(Random* random) {
  const auto key = [random] { return Format("k{}", random->Below(8)); };
  Logged request = LargeBatch();
  request.mutable_header()->set_username(random->Below(2) == 0 ? "root" : "u");
  request.mutable_header()->set_auth_revision(1000);
  request.mutable_header()->set_time_micros(1'700'000'000'000'000);
  request.mutable_txn()->set_strata_by("author");
  for (uint64_t left = random->Below(5); left > 0; --left) {
    etcdserverpb::RequestOp* const op = request.mutable_txn()->add_success();
    const uint64_t kind = random->Below(10);
    if (kind < 3) {
      auto* const erase = op->mutable_request_delete_range();
      erase->set_key(key());
      if (kind > 0) erase->set_range_end(kind == 1 ? key() : std::string(1, 0));
      continue;
    }
    auto* const put = op->mutable_request_put();
    put->set_key(key());
    put->set_value(key());
    if (kind == 3) put->set_lease(1 + static_cast<int64_t>(random->Below(3)));
    if (kind == 4) put->set_ignore_lease(true);
    if (kind == 5) put->set_strata_ttl(engine::EncodeTtl(kTtlMax));
  }
  return request;
}

// The user "u" may write the large key, and half of the others.
std::vector<Logged> EnableAuth() {
  std::vector<Logged> requests;
  for (const char* name : {"root", "u"}) {
    requests.push_back(FromText(Format(
        "auth_user_add <name: '{}' options <no_password: true>>", name)));
    requests.push_back(FromText(Format("auth_role_add <name: '{}'>", name)));
    requests.push_back(FromText(
        Format("auth_user_grant_role <user: '{}' role: '{}'>", name, name)));
  }
  requests.push_back(
      FromText("auth_role_grant_permission <name: 'u' "
               "perm <permType: WRITE key: 'k4' range_end: 'm'>>"));
  requests.push_back(FromText("auth_enable <>"));
  return requests;
}

TEST(LargeBatchTest, HasTheEffectOfItsMessage) {
  int encoded = 0;
  for (uint64_t seed = 0; seed < 16; ++seed) {
    Random random(seed + 1);
    std::vector<Logged> requests = {
        FromText("lease_grant <ID: 1 TTL: 1000000>"),
        FromText("lease_grant <ID: 2 TTL: 1000000>")};
    if (seed % 4 >= 2) requests.append_range(EnableAuth());
    for (int i = 0; i < 30; ++i) {
      requests.push_back(RandomBatch(&random));
      encoded += StaysEncoded(requests.back()) ? 1 : 0;
      if (i == 25 && seed >= 8) {
        requests.push_back(
            FromText("alarm <action: ACTIVATE memberID: 4660 alarm: NOSPACE>"));
      }
    }
    const bool follows = seed % 2 == 0;
    EXPECT_EQ(StateAfter(requests, follows, /*as_messages=*/false),
              StateAfter(requests, follows, /*as_messages=*/true))
        << seed;
  }
  EXPECT_GT(encoded, 300);
}

TEST(LargeBatchTest, AFollowerAppliesItWithALargeDelete) {
  Logged puts, erase = LargeBatch();
  for (int i = 0; i < 20'000; ++i) {
    puts.mutable_txn()->add_success()->mutable_request_put()->set_key(
        Format("n/{:05}", i));
  }
  erase.MergeFrom(
      FromText("txn <success <request_delete_range "
               "<key: 'n/00001' range_end: 'n/19999'>>>"));
  EXPECT_TRUE(StaysEncoded(puts));
  EXPECT_TRUE(StaysEncoded(erase));
  const std::string state =
      StateAfter({puts, erase}, /*follows=*/true, /*as_messages=*/false);
  EXPECT_TRUE(state.starts_with("revision 3 ")) << state.substr(0, 80);
  EXPECT_TRUE(state.contains("n/00000") && state.contains("n/19999"));
  EXPECT_FALSE(state.contains("n/00001") || state.contains("n/19998"));
}

TEST(LargeBatchTest, ItsOutlineHasAllButTheOperations) {
  const Logged rest =
      FromText("ID: 5 header <ID: 7 time_micros: 9> txn <strata_by: 'author'>");
  Logged request = LargeBatch();
  request.MergeFrom(rest);
  const raft::Entry entry = AsEntry(request);
  Outline outline;
  ASSERT_EQ(DecodeOutline(entry, &outline), Status::Ok());
  EXPECT_EQ(outline.batch.transform(&PlainWrite::puts), 1);
  EXPECT_EQ(outline.request()->SerializeAsString(), rest.SerializeAsString());
}

TEST(LargeBatchTest, AnyOtherTransactionIsAMessage) {
  EXPECT_TRUE(StaysEncoded(LargeBatch()));
  for (const char* more :
       {"put <key: 'k'>", "txn <compare <key: 'k'>>", "txn <failure <>>",
        "txn <success <>>", "txn <success <request_range <key: 'k'>>>",
        "txn <success <request_txn <>>>", "txn <success <request_put <>>>",
        "txn <success <request_put <key: 'k' prev_kv: true>>>",
        "txn <success <request_put <key: 'k' ignore_value: true>>>",
        "txn <success <request_put <key: 'k' strata_ttl: -1>>>",
        ("txn <success <request_delete_range <key: 'k'>> "
         "success <request_put <key: 'k' ignore_lease: true>>>")}) {
    Logged request = LargeBatch();
    request.MergeFrom(FromText(more));
    EXPECT_FALSE(StaysEncoded(request)) << more;
  }
}

}  // namespace
}  // namespace strata::node
