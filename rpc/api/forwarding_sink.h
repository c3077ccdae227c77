#pragma once

#include <memory>
#include <utility>

#include "rpc/api/stream.h"

namespace strata::rpc {

// The base of a sink that observes another.
class ForwardingSink : public StreamSink {
 public:
  explicit ForwardingSink(std::shared_ptr<StreamSink> sink)
      : sink_(std::move(sink)) {}

  node::Credentials credentials() const override {
    return sink_->credentials();
  }
  CallMetadata metadata() const override { return sink_->metadata(); }
  bool Writable() const override { return sink_->Writable(); }
  void Write(StreamMessage message) override {
    sink_->Write(std::move(message));
  }
  bool TakesParts() const override { return sink_->TakesParts(); }
  void WriteAll(StreamBatch batch) override {
    sink_->WriteAll(std::move(batch));
  }
  void Flush() override { sink_->Flush(); }
  const void* outlet() const override { return sink_->outlet(); }
  void ReadMore() override { sink_->ReadMore(); }
  void Finish(const Status& status) override { sink_->Finish(status); }

 private:
  const std::shared_ptr<StreamSink> sink_;
};

}  // namespace strata::rpc
