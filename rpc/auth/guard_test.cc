#include "rpc/auth/guard.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

namespace protobuf = google::protobuf;

// The least privilege that the request needs in etcd 3.5.33, 3.6.14 and 3.7.1.
// The user has no roles, so kRoot also covers requests that need permission for
// a key.
enum class Least { kAnyone, kUser, kRoot };

struct Expectation {
  Least least;
  std::string request = {};
};

// By service and method, without the package.
std::map<std::string, Expectation> Expectations(Level level) {
  using enum Least;
  const std::string leader = "leader { name: 'e' key: 'e/1' rev: 9 lease: 1 }";
  return {
      {"KV.Range", {kRoot, "key: 'k'"}},
      {"KV.RangeStream", {kRoot, "key: 'k'"}},
      {"KV.Put", {kRoot, "key: 'k'"}},
      {"KV.DeleteRange", {kRoot, "key: 'k'"}},
      {"KV.Txn", {kRoot, "compare { key: 'k' }"}},
      {"KV.Compact", {kRoot}},
      {"Watch.Watch", {kRoot, "create_request { key: 'k' }"}},
      {"Lease.LeaseGrant", {kUser, "TTL: 600"}},
      {"Lease.LeaseRevoke", {kUser, "ID: 404"}},
      {"Lease.LeaseKeepAlive", {kUser, "ID: 404"}},
      {"Lease.LeaseTimeToLive", {kUser, "ID: 404"}},
      {"Lease.LeaseLeases", {kUser}},
      {"Cluster.MemberList", {kUser}},
      {"Cluster.MemberAdd", {kRoot}},
      {"Cluster.MemberRemove", {kRoot}},
      {"Cluster.MemberUpdate", {kRoot}},
      {"Cluster.MemberPromote", {kRoot}},
      {"Maintenance.Status", {kUser}},
      {"Maintenance.Alarm", {kUser}},
      {"Maintenance.Defragment", {kRoot}},
      {"Maintenance.Hash", {kRoot}},
      {"Maintenance.HashKV", {kRoot}},
      {"Maintenance.Snapshot", {kRoot}},
      {"Maintenance.MoveLeader", {kRoot}},
      {"Maintenance.Downgrade", {kRoot}},
      {"Auth.Authenticate", {kAnyone, "name: 'ann'"}},
      {"Auth.AuthStatus", {level >= Level::V3_7() ? kAnyone : kRoot}},
      {"Auth.AuthEnable", {kRoot}},
      {"Auth.AuthDisable", {kRoot}},
      {"Auth.UserAdd", {kRoot, "name: 'x' options { no_password: true }"}},
      {"Auth.UserGet", {kRoot, "name: 'x'"}},
      {"Auth.UserList", {kRoot}},
      {"Auth.UserDelete", {kRoot, "name: 'x'"}},
      {"Auth.UserChangePassword", {kRoot, "name: 'x'"}},
      {"Auth.UserGrantRole", {kRoot, "user: 'x' role: 'x'"}},
      {"Auth.UserRevokeRole", {kRoot, "name: 'x' role: 'x'"}},
      {"Auth.RoleAdd", {kRoot, "name: 'x'"}},
      {"Auth.RoleGet", {kRoot, "role: 'x'"}},
      {"Auth.RoleList", {kRoot}},
      {"Auth.RoleDelete", {kRoot, "role: 'x'"}},
      {"Auth.RoleGrantPermission", {kRoot, "name: 'x' perm { key: 'k' }"}},
      {"Auth.RoleRevokePermission", {kRoot, "role: 'x' key: 'k'"}},
      {"Lock.Lock", {kRoot, "name: 'l' lease: 404"}},
      {"Lock.Unlock", {kRoot, "key: 'l/1'"}},
      {"Election.Campaign", {kRoot, "name: 'e' lease: 404"}},
      {"Election.Proclaim", {kRoot, leader}},
      {"Election.Leader", {kRoot, "name: 'o'"}},
      {"Election.Observe", {kRoot, "name: 'o'"}},
      {"Election.Resign", {kRoot, leader}},
      {"Health.Check", {kAnyone}},
      {"Health.Watch", {kAnyone}},
  };
}

const protobuf::MethodDescriptor* Describe(const std::string& path) {
  std::string name = path.substr(1);
  std::ranges::replace(name, '/', '.');
  return protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
}

std::string Encode(const std::string& path, const std::string& text) {
  const std::unique_ptr<protobuf::Message> request(
      protobuf::MessageFactory::generated_factory()
          ->GetPrototype(Describe(path)->input_type())
          ->New());
  EXPECT_TRUE(protobuf::TextFormat::ParseFromString(text, request.get()))
      << path;
  return request->SerializeAsString();
}

// Keeps the first message or the final status, whichever comes first.
class FirstEventSink : public StreamSink {
 public:
  explicit FirstEventSink(std::string user) : user_(std::move(user)) {}

  node::Credentials credentials() const override {
    return {.certificate_name = user_};
  }
  bool Writable() const override { return true; }
  void Write(StreamMessage message) override { Set(message.Flatten()); }
  void ReadMore() override {}
  void Finish(const Status& status) override { Set(status.ToString()); }

  std::string Wait() { return first_.get_future().get(); }

 private:
  void Set(const std::string& event) {
    if (!set_.exchange(true)) first_.set_value(event);
  }

  const std::string user_;
  std::atomic<bool> set_ = false;
  std::promise<std::string> first_;
};

// The methods of a member, called by users whom a certificate names.
struct Api {
  // Returns the error text, or the bytes of the first response.
  std::string Call(const std::string& user, const std::string& path,
                   const std::string& request) const {
    const auto unary = std::ranges::find(methods, path, &UnaryMethod::path);
    const auto sink = std::make_shared<FirstEventSink>(user);
    if (unary != methods.end()) {
      protobuf::Arena arena;
      unary->call(sink->credentials(), request, &arena,
                  [sink](const StatusOr<std::string>& response) {
                    sink->Finish(response.status());
                  });
      return sink->Wait();
    }
    const auto handler =
        std::ranges::find(streams, path, &StreamMethod::path)->open(sink);
    handler->OnMessage(request);
    std::string first = sink->Wait();
    handler->OnDone();
    return first;
  }

  void Must(const std::string& method, const std::string& text) const {
    const std::string path = "/etcdserverpb." + method;
    EXPECT_EQ(Call("root", path, Encode(path, text)), Status::Ok().ToString())
        << method;
  }

  std::vector<std::string> Paths() const {
    std::vector<std::string> paths;
    paths.reserve(methods.size() + streams.size());
    for (const UnaryMethod& method : methods) paths.push_back(method.path);
    for (const StreamMethod& stream : streams) paths.push_back(stream.path);
    return paths;
  }

  std::vector<UnaryMethod> methods;
  std::vector<StreamMethod> streams;
};

bool IsRefusal(const std::string& outcome) {
  return outcome.find("user name is empty") != std::string::npos ||
         outcome.find("permission denied") != std::string::npos;
}

void CheckAllMethods(Level level) {
  TestMember member(level);
  const Api api = {member.services()->Methods(), member.services()->Streams()};
  api.Must("Auth/UserAdd", "name: 'root' options { no_password: true }");
  api.Must("Auth/UserAdd", "name: 'ann' options { no_password: true }");
  api.Must("Auth/UserGrantRole", "user: 'root' role: 'root'");
  api.Must("KV/Put", "key: 'o/1'");  // a leader to observe
  const auto expectations = Expectations(level);
  for (const std::string& path : api.Paths()) {
    SCOPED_TRACE(path + " at " + level.ToString());
    const protobuf::MethodDescriptor* const method = Describe(path);
    ASSERT_NE(method, nullptr);
    const auto found =
        expectations.find(std::string(method->service()->name()) + "." +
                          std::string(method->name()));
    ASSERT_NE(found, expectations.end()) << "add the method to Expectations";
    const Least least = found->second.least;
    const std::string request = Encode(path, found->second.request);
    api.Must("Auth/AuthEnable", "");  // again, after AuthDisable
    EXPECT_EQ(IsRefusal(api.Call("", path, request)), least > Least::kAnyone);
    EXPECT_EQ(IsRefusal(api.Call("ann", path, request)), least > Least::kUser);
    EXPECT_FALSE(IsRefusal(api.Call("root", path, request)));
  }
  const std::string alarm = "/etcdserverpb.Maintenance/Alarm";
  EXPECT_TRUE(
      IsRefusal(api.Call("ann", alarm, Encode(alarm, "action: DEACTIVATE"))));
  if (level >= Level::V3_5()) {
    EXPECT_EQ(api.Paths().size(), expectations.size());
  }
}

TEST(GuardTest, EveryMethodChecksItsCallerAsEtcdDoes) {
  for (const Level level :
       {Level::V3_4(), Level::V3_5(), Level::V3_6(), Level::V3_7()}) {
    CheckAllMethods(level);
  }
}

TEST(GuardTest, AMethodWithoutARuleIsRefused) {
  TestMember member(Level::V3_5());
  Api api = {
      {{.path = "/etcdserverpb.KV/New",
        .call = [](auto&, auto, auto*,
                   const Reply& reply) { reply(std::string()); }}},
      {{"/new.Service/Stream", [](const std::shared_ptr<StreamSink>& sink) {
          return RefuseCall(InternalError("was opened"), sink.get());
        }}}};
  Guard(member.node(), &api.methods);
  Guard(member.node(), &api.streams);
  for (const std::string& path : api.Paths()) {
    EXPECT_EQ(api.Call("root", path, ""),
              "PermissionDenied: etcdserver: permission denied: the server has "
              "no access rule for " +
                  path);
  }
}

}  // namespace
}  // namespace strata::rpc
