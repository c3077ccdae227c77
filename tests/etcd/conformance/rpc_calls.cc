// Makes raw gRPC calls that are written as text, one a line on stdin:
//
//   KV/Range key: "a" range_end: "z" limit: -1
//
// A line is a method and a request in protobuf's text form. For each call it
// prints the reply in that form, or "error CODE: text", and a line "----".
//
// "ann@KV/Range ..." is a call by the user ann, with the token of her last
// Auth/Authenticate, or an invalid token if she never logged in.
// "Watch/NAME ..." is about the watch stream of that name (watch_calls.h).
#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <string>

#include "google/protobuf/text_format.h"
#include "node/proto/election.grpc.pb.h"
#include "node/proto/health.grpc.pb.h"
#include "node/proto/lock.grpc.pb.h"
#include "node/proto/rpc.grpc.pb.h"
#include "tests/etcd/conformance/watch_calls.h"

namespace {

using google::protobuf::TextFormat;

constexpr auto kDeadline = std::chrono::seconds(20);

// Returns whether the request could be parsed, and if so sets the output.
using Call = std::function<bool(const std::string& request, std::string* out)>;

std::string Print(const google::protobuf::Message& message) {
  std::string text;
  if (!TextFormat::PrintToString(message, &text)) text = "unprintable\n";
  return text;
}

// The logged-in users' tokens, and the user who makes the next call.
std::map<std::string, std::string> tokens;
std::string caller;

void AddToken(grpc::ClientContext* context) {
  if (caller.empty()) return;
  const auto token = tokens.find(caller);
  context->AddMetadata("token",
                       token == tokens.end() ? "wrong.1" : token->second);
}

// Logs in. The token is stored but not printed, because it is random.
Call Authenticate(etcdserverpb::Auth::Stub* stub) {
  return [=](const std::string& text, std::string* out) {
    etcdserverpb::AuthenticateRequest request;
    if (!TextFormat::ParseFromString(text, &request)) return false;
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kDeadline);
    etcdserverpb::AuthenticateResponse reply;
    const grpc::Status status = stub->Authenticate(&context, request, &reply);
    if (status.ok()) {
      tokens[request.name()] = reply.token();
      reply.clear_token();
    }
    *out = status.ok() ? Print(reply)
                       : "error " + std::to_string(status.error_code()) + ": " +
                             status.error_message() + "\n";
    return true;
  };
}

// The call of one unary method of one service's stub.
template <typename Stub, typename Request, typename Reply>
Call Unary(Stub* stub, grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                    const Request&, Reply*)) {
  return [=](const std::string& text, std::string* out) {
    Request request;
    if (!TextFormat::ParseFromString(text, &request)) return false;
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kDeadline);
    AddToken(&context);
    Reply reply;
    const grpc::Status status = (stub->*method)(&context, request, &reply);
    *out = status.ok() ? Print(reply)
                       : "error " + std::to_string(status.error_code()) + ": " +
                             status.error_message() + "\n";
    return true;
  };
}

// Returns the first response of a stream that never ends.
Call HealthWatch(grpc::health::v1::Health::Stub* stub) {
  return [=](const std::string& text, std::string* out) {
    grpc::health::v1::HealthCheckRequest request;
    if (!TextFormat::ParseFromString(text, &request)) return false;
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kDeadline);
    const auto reader = stub->Watch(&context, request);
    grpc::health::v1::HealthCheckResponse reply;
    *out = reader->Read(&reply) ? Print(reply) : "no answer\n";
    context.TryCancel();
    reader->Finish().IgnoreError();
    return true;
  };
}

struct Stubs {
  explicit Stubs(const std::shared_ptr<grpc::Channel>& channel)
      : auth(etcdserverpb::Auth::NewStub(channel)),
        kv(etcdserverpb::KV::NewStub(channel)),
        lease(etcdserverpb::Lease::NewStub(channel)),
        maintenance(etcdserverpb::Maintenance::NewStub(channel)),
        cluster(etcdserverpb::Cluster::NewStub(channel)),
        lock(v3lockpb::Lock::NewStub(channel)),
        election(v3electionpb::Election::NewStub(channel)),
        health(grpc::health::v1::Health::NewStub(channel)) {}

  const std::unique_ptr<etcdserverpb::Auth::Stub> auth;
  const std::unique_ptr<etcdserverpb::KV::Stub> kv;
  const std::unique_ptr<etcdserverpb::Lease::Stub> lease;
  const std::unique_ptr<etcdserverpb::Maintenance::Stub> maintenance;
  const std::unique_ptr<etcdserverpb::Cluster::Stub> cluster;
  const std::unique_ptr<v3lockpb::Lock::Stub> lock;
  const std::unique_ptr<v3electionpb::Election::Stub> election;
  const std::unique_ptr<grpc::health::v1::Health::Stub> health;
};

std::map<std::string, Call> Methods(const Stubs& stubs) {
  using etcdserverpb::Auth;
  using etcdserverpb::Cluster;
  using etcdserverpb::KV;
  using etcdserverpb::Lease;
  using etcdserverpb::Maintenance;
  using v3electionpb::Election;
  using v3lockpb::Lock;
  Auth::Stub* const auth = stubs.auth.get();
  Cluster::Stub* const cluster = stubs.cluster.get();
  KV::Stub* const kv = stubs.kv.get();
  Lease::Stub* const lease = stubs.lease.get();
  Maintenance::Stub* const maintenance = stubs.maintenance.get();
  Election::Stub* const election = stubs.election.get();
  return {
      {"Auth/Authenticate", Authenticate(auth)},
      {"Auth/AuthEnable", Unary(auth, &Auth::Stub::AuthEnable)},
      {"Auth/AuthDisable", Unary(auth, &Auth::Stub::AuthDisable)},
      {"Auth/AuthStatus", Unary(auth, &Auth::Stub::AuthStatus)},
      {"Auth/UserAdd", Unary(auth, &Auth::Stub::UserAdd)},
      {"Auth/UserGet", Unary(auth, &Auth::Stub::UserGet)},
      {"Auth/UserList", Unary(auth, &Auth::Stub::UserList)},
      {"Auth/UserDelete", Unary(auth, &Auth::Stub::UserDelete)},
      {"Auth/UserChangePassword", Unary(auth, &Auth::Stub::UserChangePassword)},
      {"Auth/UserGrantRole", Unary(auth, &Auth::Stub::UserGrantRole)},
      {"Auth/UserRevokeRole", Unary(auth, &Auth::Stub::UserRevokeRole)},
      {"Auth/RoleAdd", Unary(auth, &Auth::Stub::RoleAdd)},
      {"Auth/RoleGet", Unary(auth, &Auth::Stub::RoleGet)},
      {"Auth/RoleList", Unary(auth, &Auth::Stub::RoleList)},
      {"Auth/RoleDelete", Unary(auth, &Auth::Stub::RoleDelete)},
      {"Auth/RoleGrantPermission",
       Unary(auth, &Auth::Stub::RoleGrantPermission)},
      {"Auth/RoleRevokePermission",
       Unary(auth, &Auth::Stub::RoleRevokePermission)},
      {"KV/Range", Unary(kv, &KV::Stub::Range)},
      {"KV/Put", Unary(kv, &KV::Stub::Put)},
      {"KV/DeleteRange", Unary(kv, &KV::Stub::DeleteRange)},
      {"KV/Txn", Unary(kv, &KV::Stub::Txn)},
      {"KV/Compact", Unary(kv, &KV::Stub::Compact)},
      {"Lease/LeaseGrant", Unary(lease, &Lease::Stub::LeaseGrant)},
      {"Lease/LeaseRevoke", Unary(lease, &Lease::Stub::LeaseRevoke)},
      {"Lease/LeaseTimeToLive", Unary(lease, &Lease::Stub::LeaseTimeToLive)},
      {"Lease/LeaseLeases", Unary(lease, &Lease::Stub::LeaseLeases)},
      {"Maintenance/Status", Unary(maintenance, &Maintenance::Stub::Status)},
      {"Maintenance/HashKV", Unary(maintenance, &Maintenance::Stub::HashKV)},
      {"Maintenance/Downgrade",
       Unary(maintenance, &Maintenance::Stub::Downgrade)},
      {"Maintenance/Alarm", Unary(maintenance, &Maintenance::Stub::Alarm)},
      {"Maintenance/Hash", Unary(maintenance, &Maintenance::Stub::Hash)},
      {"Maintenance/Defragment",
       Unary(maintenance, &Maintenance::Stub::Defragment)},
      {"Maintenance/MoveLeader",
       Unary(maintenance, &Maintenance::Stub::MoveLeader)},
      {"Cluster/MemberAdd", Unary(cluster, &Cluster::Stub::MemberAdd)},
      {"Cluster/MemberRemove", Unary(cluster, &Cluster::Stub::MemberRemove)},
      {"Cluster/MemberUpdate", Unary(cluster, &Cluster::Stub::MemberUpdate)},
      {"Cluster/MemberPromote", Unary(cluster, &Cluster::Stub::MemberPromote)},
      {"Cluster/MemberList", Unary(cluster, &Cluster::Stub::MemberList)},
      {"Lock/Lock", Unary(stubs.lock.get(), &Lock::Stub::Lock)},
      {"Lock/Unlock", Unary(stubs.lock.get(), &Lock::Stub::Unlock)},
      {"Election/Campaign", Unary(election, &Election::Stub::Campaign)},
      {"Election/Proclaim", Unary(election, &Election::Stub::Proclaim)},
      {"Election/Leader", Unary(election, &Election::Stub::Leader)},
      {"Election/Resign", Unary(election, &Election::Stub::Resign)},
      {"Health/Check",
       Unary(stubs.health.get(), &grpc::health::v1::Health::Stub::Check)},
      {"Health/Watch", HealthWatch(stubs.health.get())},
  };
}

int Run(const std::string& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  const auto channel = grpc::CreateCustomChannel(
      endpoint, grpc::InsecureChannelCredentials(), arguments);

  const Stubs stubs(channel);
  const std::map<std::string, Call> methods = Methods(stubs);
  strata::testing::WatchCalls watches(channel);
  const std::string watch = "Watch/";

  std::string line;
  while (std::getline(std::cin, line)) {
    const size_t space = line.find(' ');
    const size_t at = line.find('@');
    const size_t begin = at < space && at != line.npos ? at + 1 : 0;
    caller = line.substr(0, begin == 0 ? 0 : at);
    const std::string name = line.substr(begin, space - begin);
    const std::string text = space == line.npos ? "" : line.substr(space);
    const auto method = methods.find(name);
    std::string out;
    const bool read =
        name.starts_with(watch)
            ? watches.Run(name.substr(watch.size()), text, &out)
            : method != methods.end() && method->second(text, &out);
    if (!read) {
      std::cerr << "cannot read: " << line.substr(0, 200) << "\n";
      return 2;
    }
    std::cout << out << "----" << std::endl;
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: rpc_calls HOST:PORT < calls\n";
    return 2;
  }
  return Run(argv[1]);
}
