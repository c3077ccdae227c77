#include "extras/proxy/cluster/prefix_layer.h"

namespace strata::proxy {
namespace {

class PrefixReader : public client::StreamReader {
 public:
  PrefixReader(const KeyPrefix* prefix, std::string method,
               std::shared_ptr<client::StreamReader> reader)
      : prefix_(prefix),
        method_(std::move(method)),
        reader_(std::move(reader)) {}

  bool OnMessage(std::string_view bytes) override {
    std::string message(bytes);
    prefix_->TranslateAnswer(method_, &message);
    return reader_->OnMessage(message);
  }
  void OnWritable() override { reader_->OnWritable(); }
  void OnEnd(const Status& status) override { reader_->OnEnd(status); }

 private:
  const KeyPrefix* const prefix_;
  const std::string method_;
  const std::shared_ptr<client::StreamReader> reader_;
};

class PrefixStream : public client::Stream {
 public:
  PrefixStream(const KeyPrefix* prefix, std::string method,
               std::unique_ptr<client::Stream> stream)
      : prefix_(prefix),
        method_(std::move(method)),
        stream_(std::move(stream)) {}

  bool Writable() const override { return stream_->Writable(); }
  void Write(std::string message) override {
    prefix_->TranslateRequest(method_, &message);
    stream_->Write(std::move(message));
  }
  void EndWrites() override { stream_->EndWrites(); }
  void ReadMore() override { stream_->ReadMore(); }

 private:
  const KeyPrefix* const prefix_;
  const std::string method_;
  const std::unique_ptr<client::Stream> stream_;
};

}  // namespace

void PrefixLayer::Call(std::string_view method, std::string request,
                       const client::CallSettings& settings, Done done) {
  prefix_.TranslateRequest(method, &request);
  below()->Call(method, std::move(request), settings,
                [this, path = std::string(method),
                 done = std::move(done)](StatusOr<std::string> answer) {
                  if (answer.ok()) prefix_.TranslateAnswer(path, &*answer);
                  done(std::move(answer));
                });
}

std::unique_ptr<client::Stream> PrefixLayer::Open(
    std::string_view method, const client::CallSettings& settings,
    std::shared_ptr<client::StreamReader> reader) {
  const std::string path(method);
  return std::make_unique<PrefixStream>(
      &prefix_, path,
      below()->Open(
          method, settings,
          std::make_shared<PrefixReader>(&prefix_, path, std::move(reader))));
}

}  // namespace strata::proxy
