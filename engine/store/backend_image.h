#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/convertible.h"
#include "engine/read/damage_recovery.h"
#include "engine/store/store.h"

namespace strata::engine {

// Backend::WriteSnapshot, which also reports damage to `damage`.
Status WriteImageOf(Backend* backend, const View& view,
                    const DamageRecovery* damage, const Backend::Sink& sink);

// A StoreImage of one view. The backend and `damage` outlive it.
class BackendImage final : public StoreImage, public CompressedImage {
 public:
  // DataLoss if the view does not say which log entry it has.
  static StatusOr<std::shared_ptr<const StoreImage>> Make(
      Backend* backend, std::shared_ptr<const View> view,
      const DamageRecovery* damage);

  BackendImage(Backend* backend, std::shared_ptr<const View> view,
               const DamageRecovery* damage, LogIndex applied)
      : backend_(backend),
        view_(std::move(view)),
        damage_(damage),
        applied_(applied) {}

  LogIndex applied() const override { return applied_; }
  StatusOr<std::vector<std::pair<std::string, std::string>>> List(
      Table table) const override;
  Status Write(const Backend::Sink& sink) const override {
    return WriteImageOf(backend_, *view_, damage_, sink);
  }
  std::optional<CompressedFile> File() const override;

 private:
  Backend* const backend_;
  const std::shared_ptr<const View> view_;
  const DamageRecovery* const damage_;
  const LogIndex applied_;
};

}  // namespace strata::engine
