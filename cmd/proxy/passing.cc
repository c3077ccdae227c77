#include "cmd/proxy/passing.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "cmd/proxy/cluster/call_settings.h"
#include "cmd/proxy/cluster/history_methods.h"
#include "rpc/api/all_methods.h"
#include "rpc/api/deadline_call.h"

namespace strata::proxy {
namespace {

using google::protobuf::MethodDescriptor;

// Unary methods that may run for a long time.
constexpr std::string_view kLong[] = {"/etcdserverpb.KV/Compact",
                                      "/etcdserverpb.Maintenance/Defragment",
                                      "/etcdserverpb.Maintenance/Hash",
                                      "/etcdserverpb.Maintenance/HashKV",
                                      "/v3lockpb.Lock/Lock",
                                      "/v3electionpb.Election/Campaign"};
// Methods that are safe to retry.
constexpr std::string_view kReads[] = {
    "/etcdserverpb.KV/Range",           "/etcdserverpb.Lease/LeaseTimeToLive",
    "/etcdserverpb.Lease/LeaseLeases",  "/etcdserverpb.Cluster/MemberList",
    "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Auth/AuthStatus",
    "/etcdserverpb.Auth/Authenticate",  "/etcdserverpb.Auth/UserGet",
    "/etcdserverpb.Auth/UserList",      "/etcdserverpb.Auth/RoleGet",
    "/etcdserverpb.Auth/RoleList",      "/v3electionpb.Election/Leader",
    "/grpc.health.v1.Health/Check"};

template <typename List>
bool IsAmong(const List& list, std::string_view method) {
  return std::ranges::count(list, method) > 0;
}

// A unary call.
class SingleCall : public rpc::StreamHandler {
 public:
  SingleCall(client::Channel* channel, std::string method, Witness witness,
             std::shared_ptr<rpc::StreamSink> sink)
      : channel_(channel),
        method_(std::move(method)),
        witness_(std::move(witness)),
        sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    called_ = true;
    client::CallSettings settings = SettingsOf(*sink_);
    settings.is_read =
        IsAmong(kReads, method_) || FindHistoryMethod(method_) != nullptr;
    channel_->Call(
        method_, std::string(bytes), settings,
        [sink = sink_, witness = witness_, method = method_,
         request = std::string(bytes)](StatusOr<std::string> answer) {
          if (answer.ok()) {
            if (witness != nullptr) witness(method, request, *answer);
            sink->Write(rpc::StreamMessage(std::move(*answer)));
          }
          sink->Finish(answer.status());
        });
    return false;
  }
  void OnWritable() override {}
  void OnReadsDone() override {
    if (!called_) sink_->Finish(InternalError("a call has a request"));
  }
  void OnDone() override {}

 private:
  client::Channel* const channel_;
  const std::string method_;
  const Witness witness_;
  const std::shared_ptr<rpc::StreamSink> sink_;
  bool called_ = false;
};

// Relays the member's responses to the client.
class Answers : public client::StreamReader {
 public:
  explicit Answers(std::shared_ptr<rpc::StreamSink> sink)
      : sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    sink_->Write(rpc::StreamMessage(std::string(bytes)));
    return sink_->Writable();
  }
  void OnWritable() override { sink_->ReadMore(); }
  void OnEnd(const Status& status) override { sink_->Finish(status); }

 private:
  const std::shared_ptr<rpc::StreamSink> sink_;
};

// A streaming call, or a long unary one.
class StreamedCall : public rpc::StreamHandler {
 public:
  explicit StreamedCall(std::unique_ptr<client::Stream> stream)
      : stream_(std::move(stream)) {}

  bool OnMessage(std::string_view bytes) override {
    stream_->Write(std::string(bytes));
    return stream_->Writable();
  }
  void OnWritable() override { stream_->ReadMore(); }
  void OnReadsDone() override { stream_->EndWrites(); }
  void OnDone() override { stream_ = nullptr; }

 private:
  std::unique_ptr<client::Stream> stream_;
};

rpc::StreamMethod Pass(client::Channel* channel, const std::string& path,
                       bool streams, const Witness& witness) {
  if (streams || IsAmong(kLong, path)) {
    return {path,
            [channel, path](const std::shared_ptr<rpc::StreamSink>& sink) {
              return std::make_shared<StreamedCall>(channel->Open(
                  path, SettingsOf(*sink), std::make_shared<Answers>(sink)));
            }};
  }
  return {path,
          [channel, path, witness](std::shared_ptr<rpc::StreamSink> sink) {
            return std::make_shared<SingleCall>(channel, path, witness,
                                                std::move(sink));
          }};
}

}  // namespace

std::vector<rpc::StreamMethod> PassAllMethods(client::Channel* channel,
                                              const Witness& witness) {
  std::vector<rpc::StreamMethod> methods;
  for (const MethodDescriptor* const method : rpc::AllApiMethods()) {
    methods.push_back(Pass(
        channel, rpc::MethodPath(*method),
        method->client_streaming() || method->server_streaming(), witness));
  }
  for (const HistoryMethod& method : HistoryMethods()) {
    methods.push_back(
        Pass(channel, std::string(method.path), /*streams=*/false, witness));
  }
  for (const char* path : {rpc::kPutWithTtlMethod, rpc::kTxnWithTtlMethod})
    methods.push_back(Pass(channel, path, /*streams=*/false, witness));
  return methods;
}

}  // namespace strata::proxy
