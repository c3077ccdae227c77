#include "engine/keep/read/skips.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "engine/errors.h"

namespace strata::engine {
namespace {

constexpr std::string_view kSkipsRecord = "strataSkips";
constexpr size_t kSkipBytes = 2 * sizeof(uint64_t);
constexpr size_t kSkipsMax = 64;

}  // namespace

Status RecordSkip(const View& view, Revision from, Revision to, Batch* batch) {
  ASSIGN_OR_RETURN(const auto record, view.Get(Table::kMeta, kSkipsRecord));
  std::string skips(record.value_or(std::string_view()));
  if (skips.size() >= kSkipsMax * kSkipBytes) skips.erase(0, kSkipBytes);
  AppendBig64(&skips, static_cast<uint64_t>(from.value()));
  AppendBig64(&skips, static_cast<uint64_t>(to.value()));
  batch->Put(Table::kMeta, kSkipsRecord, skips);
  return Status::Ok();
}

StatusOr<Revision> LastSkippedTo(const Store& store) {
  ASSIGN_OR_RETURN(const auto skips, store.Get(Table::kMeta, kSkipsRecord));
  if (!skips || skips->size() < kSkipBytes) return Revision();
  const char* const last = skips->data() + skips->size() - sizeof(uint64_t);
  return Revision(static_cast<int64_t>(LoadBig64(last)));
}

// A read that crosses a span may pause just before its end, so that one
// position is allowed.
Status CheckNotSkipped(const Store& store, Revision after) {
  if (after >= store.compact_revision()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto skips, store.Get(Table::kMeta, kSkipsRecord));
  for (size_t at = 0; skips && at + kSkipBytes <= skips->size();
       at += kSkipBytes) {
    const char* const span = skips->data() + at;
    const auto from = static_cast<int64_t>(LoadBig64(span));
    const auto to = static_cast<int64_t>(LoadBig64(span + sizeof(uint64_t)));
    if (from < after.value() && after.value() + 1 < to) {
      return errors::Compacted().WithHint(
          "a restore or a recovery has lost the writes after revision " +
          std::to_string(from) + "; read the keys again");
    }
  }
  return Status::Ok();
}

}  // namespace strata::engine
