#include "engine/history/history_gap.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata {
namespace {

std::string QuotedKey(std::string_view key) {
  return '"' + Printable(key, 256) + '"';
}

std::string KeysOfGap(const HistoryGap& gap) {
  if (gap.end == gap.begin + '\0')
    return Format("the key {}", QuotedKey(gap.begin));
  if (gap.end == PrefixEnd(gap.begin))
    return Format("the prefix {}", QuotedKey(gap.begin));
  const bool has_begin = gap.begin > std::string(1, '\0');
  return Format(
      "the keys{}{}", has_begin ? Format(" from {}", QuotedKey(gap.begin)) : "",
      gap.end.empty() ? "" : Format(" before {}", QuotedKey(gap.end)));
}

// Rounded up, so that a read at the printed time succeeds.
std::string OldestOfGap(const HistoryGap& gap) {
  std::string text = Format("revision {}", gap.oldest_revision);
  if (!gap.oldest_time) return text;
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(
      gap.oldest_time->time_since_epoch());
  return text + UtcText(seconds.count(), " (%FT%TZ)");
}

}  // namespace

std::string HistoryGap::ToString() const {
  const std::string text = Format("the history of {} begins at {}",
                                  KeysOfGap(*this), OldestOfGap(*this));
  switch (cause) {
    case Cause::kNoRule:
      return Format("{}: no rule keeps more", text);
    case Cause::kTooOld:
      return Format("{}: the rule for {} reaches no further", text,
                    QuotedKey(prefix));
    case Cause::kPurged:
      return Format("{}: its past was purged", text);
    case Cause::kLost:
      break;
  }
  return Format(
      "{}: earlier versions were lost to a compaction by etcd or an older "
      "Strata, a full disk, or damage, or before an import",
      text);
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
