#include "library/db/undo/remedies.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/format.h"
#include "base/text.h"
#include "engine/key_bounds.h"
#include "library/db/gaps.h"

namespace strata::undo {
namespace {

// The most prefixes that FindKeptPrefix tries. Each try is a call to the store,
// and only improves the text of an error.
constexpr size_t kPrefixTriesMax = 32;

std::string BeginAfter(Revision revision) {
  return Format("to revert only later revisions, set `after` (--since) to {}",
                revision);
}

// Returns a short prefix of one of `keys` whose history is fully known in the
// revisions that `gaps` selects. For conf/db/host it tries "", conf/, conf/db/
// and the key itself, except those that are shorter than `shortest`.
std::optional<std::string_view> FindKeptPrefix(
    const Db& db, GapOptions gaps, size_t shortest,
    std::span<const std::string_view> keys) {
  std::set<std::string_view> tried;
  for (const std::string_view key : keys) {
    for (size_t size = shortest; size <= key.size(); ++size) {
      if (size != shortest && size != key.size() && key[size - 1] != '/')
        continue;
      gaps.prefix = key.substr(0, size);
      if (!tried.insert(gaps.prefix).second) continue;
      if (tried.size() > kPrefixTriesMax) return std::nullopt;
      const auto found = db.Gaps(gaps);
      if (found.ok() && found->empty()) return gaps.prefix;
    }
  }
  return std::nullopt;
}

}  // namespace

std::string RemedyForSize(const RevertOptions& options) {
  if (options.revision != Revision())
    return "revert a part at a time with `prefix` (--prefix)";
  return "revert a few revisions at a time, the newest first, with `after` "
         "(--since) and `until` (--until)";
}

std::string RemedyForSpan(const Db& db, const RevertOptions& options) {
  const Revision until =
      options.until != Revision() ? options.until : Revision(INT64_MAX);
  Revision known_from;
  bool has_known_keys = false;
  const Status listed = api::ForEachPart(
      api::GapsAt(db, options.after, until),
      KeyBounds::Of(IteratorOptions{.prefix = options.prefix.value_or("")}),
      [&](const KeyBounds& keys) {
        has_known_keys |= !keys.empty();
        return Status::Ok();
      },
      [&](const HistoryGap& gap) {
        // The gap in the history of a purged key is no obstacle, because
        // Db::Changes skips it without an error.
        if (gap.cause != HistoryGap::Cause::kPurged)
          known_from = std::max(known_from, gap.oldest_revision);
        return Status::Ok();
      });
  if (!listed.ok()) return "";
  std::string remedy;
  if (known_from > options.after && known_from < until)
    remedy = BeginAfter(known_from);
  if (!has_known_keys) return remedy;
  return Format(
      "{}{}to go further back, revert one revision at a time, or set `prefix` "
      "(--prefix) to keys whose history is kept",
      remedy, remedy.empty() ? "" : "; ");
}

std::string RemedyForRevision(const Db& db, const RevertOptions& options,
                              Revision revision,
                              std::span<const std::string_view> keys) {
  const bool is_span = options.revision == Revision();
  std::string remedy = is_span ? BeginAfter(revision) : "";
  const auto prefix = FindKeptPrefix(
      db,
      {.revision = is_span ? options.after : revision - 1, .until = revision},
      options.prefix.value_or("").size(), keys);
  if (!prefix || prefix == options.prefix) return remedy;
  return Format(
      "{}{}to revert only a known part, set `prefix` (--prefix) to {}", remedy,
      is_span ? "; " : "", QuotedShort(*prefix, 256));
}

}  // namespace strata::undo
