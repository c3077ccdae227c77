#pragma once

#include <memory>
#include <utility>

#include "engine/backend.h"

namespace strata::engine {

// The base of a backend that changes some calls of another. It forwards the
// required methods only, so it neither scrubs nor shrinks, and WriteParts ends
// in the subclass's Write.
class ForwardingBackend : public Backend {
 public:
  // Shared, so that `backend` can outlive a store that owns this object.
  explicit ForwardingBackend(std::shared_ptr<Backend> backend)
      : backend_(std::move(backend)) {}

  StatusOr<std::shared_ptr<const View>> NewView() override {
    return backend_->NewView();
  }
  Status Write(const Batch& batch) override { return backend_->Write(batch); }
  Status Sync() override { return backend_->Sync(); }
  Status Check(const std::function<void(const std::string&)>& report) override {
    return backend_->Check(report);
  }
  Status WriteSnapshot(const View& view, const Sink& sink) override {
    return backend_->WriteSnapshot(view, sink);
  }
  BackendSizes Sizes() const override { return backend_->Sizes(); }

 protected:
  const std::shared_ptr<Backend> backend_;
};

// Passes all writes to a backend that has another owner too.
class SharedBackend final : public ForwardingBackend {
 public:
  using ForwardingBackend::ForwardingBackend;

  Status WriteParts(const Parts& next) override {
    return backend_->WriteParts(next);
  }
  bool streams_parts() const override { return backend_->streams_parts(); }
};

}  // namespace strata::engine
