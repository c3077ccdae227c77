#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rpc/channel/channel.h"

namespace strata::proxy {

// The base class of channel decorators. By default it forwards every call to
// the channel below, which outlives it.
class ChannelLayer : public client::Channel {
 public:
  explicit ChannelLayer(client::Channel* below) : below_(below) {}

  void Call(std::string_view method, std::string request,
            const client::CallSettings& settings, Done done) override {
    below_->Call(method, std::move(request), settings, std::move(done));
  }
  std::unique_ptr<client::Stream> Open(
      std::string_view method, const client::CallSettings& settings,
      std::shared_ptr<client::StreamReader> reader) override {
    return below_->Open(method, settings, std::move(reader));
  }
  std::vector<std::string> endpoints() const override {
    return below_->endpoints();
  }
  Status SetEndpoints(const std::vector<std::string>& endpoints) override {
    return below_->SetEndpoints(endpoints);
  }
  bool DropToken() override { return below_->DropToken(); }
  void Shutdown() override { below_->Shutdown(); }
  Loop* loop() override { return below_->loop(); }

 protected:
  client::Channel* below() const { return below_; }

 private:
  client::Channel* const below_;
};

}  // namespace strata::proxy
