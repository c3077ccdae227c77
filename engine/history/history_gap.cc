#include "engine/history/history_gap.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata {
namespace {

std::string QuotedKey(std::string_view key) {
  return '"' + Printable(key, 256) + '"';
}

std::string KeysOfGap(const HistoryGap& gap) {
  if (gap.end == gap.begin + '\0') return "the key " + QuotedKey(gap.begin);
  if (gap.end == PrefixEnd(gap.begin))
    return "the prefix " + QuotedKey(gap.begin);
  const bool has_begin = gap.begin > std::string(1, '\0');
  return "the keys" + (has_begin ? " from " + QuotedKey(gap.begin) : "") +
         (gap.end.empty() ? "" : " before " + QuotedKey(gap.end));
}

// Rounded up, so that a read at the printed time succeeds.
std::string OldestOfGap(const HistoryGap& gap) {
  std::string text = "revision " + std::to_string(gap.oldest_revision.value());
  if (!gap.oldest_time) return text;
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(
      gap.oldest_time->time_since_epoch());
  return text + UtcText(seconds.count(), " (%FT%TZ)");
}

}  // namespace

std::string HistoryGap::ToString() const {
  const std::string text =
      "the history of " + KeysOfGap(*this) + " begins at " + OldestOfGap(*this);
  switch (cause) {
    case Cause::kNoRule:
      return text + ": no rule keeps more";
    case Cause::kTooOld:
      return text + ": the rule for " + QuotedKey(prefix) +
             " reaches no further";
    case Cause::kPurged:
      return text + ": its past was purged";
    case Cause::kLost:
      break;
  }
  return text +
         ": earlier versions were lost to a compaction by etcd or an older "
         "Strata, a full disk, or damage, or before an import";
}

Status errors::NotKept(const HistoryGap& gap) {
  std::string hint = gap.ToString();
  if (gap.cause != HistoryGap::Cause::kPurged &&
      gap.cause != HistoryGap::Cause::kLost)
    hint +=
        "; to keep more, set a rule with `stratactl keep set` or the library's "
        "keep";
  return Compacted().WithHint(std::move(hint));
}

}  // namespace strata
