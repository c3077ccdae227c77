#include "library/embedded/stored_diff.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/history/state/kept_state.h"
#include "engine/key_bounds.h"
#include "engine/store/diff_reader.h"
#include "library/db/diff.h"
#include "library/db/keep.h"
#include "node/common/errors.h"
#include "strata/sources.h"

namespace strata::embed {
namespace {

class StoredDiff : public DiffSource {
 public:
  StoredDiff(ViewPins* pins, std::shared_ptr<engine::PinnedReader> reader,
             std::unique_ptr<engine::DiffReader> diff,
             std::function<Status()> check)
      : keyspace_(reader->keyspace()),
        older_(std::min(diff->from(), diff->to())),
        fenced_(older_ < reader->compacted() &&
                api::IsFenced(diff->from(), diff->to()) &&
                !api::AcrossPurges::active()),
        hold_(pins, std::move(reader)),
        diff_(std::move(diff)),
        check_(std::move(check)) {}

  StatusOr<std::vector<KeyDiff>> Read() override {
    while (diff_->rows() == 0 && !diff_->done()) RETURN_IF_ERROR(Step());
    std::vector<KeyDiff> keys;
    keys.reserve(diff_->rows());
    for (const engine::DiffRow& row : diff_->TakeRows()) {
      ASSIGN_OR_RETURN(keys.emplace_back(),
                       api::DecodeKeyDiff(row.before, row.after));
    }
    return keys;
  }

 private:
  // Each step is a call of its own, so that Close waits for at most one.
  Status Step() {
    constexpr size_t kStepWork = 1024;
    const CallGate::Call call(hold_.calls());
    if (call.refused()) return StoreClosedError();
    hold_.Touch();
    Status stepped = diff_->Step(kStepWork).status();
    if (check_ != nullptr) RETURN_IF_ERROR(check_());
    if (!stepped.ok() || !fenced_) return stepped;
    return api::CheckNoPurgeAfter(older_,
                                  engine::KeptState(*keyspace_).purged());
  }

  const engine::Keyspace* const keyspace_;  // valid only inside a Call
  const Revision older_;
  // A purge takes nothing from the recent history that the reader holds.
  const bool fenced_;
  ViewPins::Hold hold_;
  const std::unique_ptr<engine::DiffReader> diff_;
  const std::function<Status()> check_;
};

}  // namespace

DiffIterator NewStoredDiff(ViewPins* pins,
                           std::shared_ptr<engine::PinnedReader> reader,
                           const DiffOptions& options,
                           std::function<Status()> check) {
  const KeyBounds keys = KeyBounds::Of(options);
  auto diff =
      engine::DiffReader::New(*reader, {.range = keys.range(),
                                        .from = options.from,
                                        .to = options.to,
                                        .rewritten = options.rewritten});
  if (!diff.ok()) return DiffIterator(diff.status());
  const Revision from = (*diff)->from();
  const Revision to = (*diff)->to();
  return {std::make_unique<StoredDiff>(pins, std::move(reader),
                                       *std::move(diff), std::move(check)),
          from, to};
}

}  // namespace strata::embed
