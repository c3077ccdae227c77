#include "node/limits/load/diff_reads.h"

#include "engine/store/pinned_reader.h"

namespace strata::node {
namespace {

// Keeps a call well within its client's timeout.
constexpr size_t kDiffPageWork = size_t{2} << 20;

}  // namespace

StatusOr<std::unique_ptr<DiffReads>> DiffReads::New(
    const engine::Store& store, const engine::DiffRequest& request) {
  std::unique_ptr<DiffReads> reads(new DiffReads());
  reads->reader_ = store.Pin();
  ASSIGN_OR_RETURN(reads->diff_,
                   engine::DiffReader::New(*reads->reader_, request));
  return reads;
}

StatusOr<bool> DiffReads::Step(size_t work) {
  ASSIGN_OR_RETURN(const size_t worked, diff_->Step(work));
  worked_ += worked;
  return diff_->done() || diff_->full() || worked_ >= kDiffPageWork;
}

DiffPage DiffReads::Take() {
  return {.to = diff_->to(),
          .rows = diff_->TakeRows(),
          .resume = diff_->done() ? std::string() : diff_->position()};
}

}  // namespace strata::node
