#include "extras/proxy/passing.h"

#include <memory>
#include <string>
#include <utility>

#include "extras/proxy/cluster/call_settings.h"
#include "rpc/api/method_table.h"

namespace strata::proxy {
namespace {

// A unary call.
class SingleCall : public rpc::StreamHandler {
 public:
  SingleCall(client::Channel* channel, const rpc::MethodInfo* method,
             Witness witness, std::shared_ptr<rpc::StreamSink> sink)
      : channel_(channel),
        method_(method),
        witness_(std::move(witness)),
        sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    called_ = true;
    client::CallSettings settings = SettingsOf(*sink_);
    channel_->Call(
        method_->path, std::string(bytes), settings,
        [sink = sink_, witness = witness_, method = method_->path,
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
  const rpc::MethodInfo* const method_;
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

rpc::StreamMethod Pass(client::Channel* channel, const rpc::MethodInfo* method,
                       const Witness& witness) {
  const std::string path(method->path);
  if (method->Has(rpc::kProxyStream)) {
    return {path,
            [channel, path](const std::shared_ptr<rpc::StreamSink>& sink) {
              return std::make_shared<StreamedCall>(channel->Open(
                  path, SettingsOf(*sink), std::make_shared<Answers>(sink)));
            }};
  }
  return {path,
          [channel, method, witness](std::shared_ptr<rpc::StreamSink> sink) {
            return std::make_shared<SingleCall>(channel, method, witness,
                                                std::move(sink));
          }};
}

}  // namespace

std::vector<rpc::StreamMethod> PassAllMethods(client::Channel* channel,
                                              const Witness& witness) {
  std::vector<rpc::StreamMethod> methods;
  for (const rpc::MethodInfo& method : rpc::AllMethods()) {
    if (!method.Has(rpc::kProxyCall | rpc::kProxyStream)) continue;
    methods.push_back(Pass(channel, &method, witness));
  }
  return methods;
}

}  // namespace strata::proxy
