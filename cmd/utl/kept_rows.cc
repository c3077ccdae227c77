#include "cmd/utl/kept_rows.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/text.h"
#include "engine/keep/blocks.h"
#include "engine/keyspace/kept_state.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store.h"

namespace strata::utl {
namespace {

namespace keep = engine::keep;

std::string KeptText(Revision revision) {
  return "revision " + std::to_string(revision.value());
}

std::string KeptText(const keep::Policy& policy) {
  std::string text = "purges " + std::to_string(policy.purges);
  if (policy.holds())
    text += "; all keys from " + KeptText(policy.held.revision);
  for (const keep::Region& region : policy.regions) {
    text +=
        "; " + QuotedShort(region.rule.prefix) +
        (region.removed ? " removed" : " for " + DurationText(region.rule.age));
    if (region.owner != 0) text += ", from " + KeptText(region.floor.revision);
  }
  return text;
}

std::string KeptText(const keep::Progress& progress) {
  const keep::Usage total = progress.Total();
  return "saved up to " + KeptText(progress.saved) + ", versions " +
         std::to_string(total.versions) + ", bytes " +
         std::to_string(total.bytes) +
         (progress.gap.revision > Revision()
              ? ", gap up to " + KeptText(progress.gap.revision)
              : "");
}

std::string KeptText(const keep::Sweep& sweep) {
  return (sweep.kind == keep::Sweep::Kind::kPurge ? "purge from " : "from ") +
         QuotedShort(sweep.keys.begin) + " up to " + KeptText(sweep.until);
}

std::string KeptText(const keep::BlockRow& block) {
  return std::to_string(block.count) + " from " + KeptText(block.oldest) +
         " on, " + std::to_string(block.plain_bytes) + " bytes compressed to " +
         std::to_string(block.frame.size());
}

std::string KeptText(const engine::TimeSpan& span) {
  return KeptText(span.first) + " to " + KeptText(span.last) +
         ", microseconds " + std::to_string(span.lowest_time) + " to " +
         std::to_string(span.highest_time);
}

std::string KeptText(const keep::Mark& mark) {
  return QuotedShort(mark.key) + " is unknown before " +
         KeptText(mark.floor.revision);
}

template <typename Row>
std::string KeptRowText(std::string_view key, std::string_view value) {
  const StatusOr<Row> row = keep::DecodeRow<Row>(key, value);
  return row.ok() ? KeptText(*row) : "invalid row: " + Printable(value);
}

struct KeptRowKind {
  char letter;
  const char* name;
  std::string (*describe)(std::string_view key, std::string_view value);
};

// Null for a row of a later release.
const KeptRowKind* KindOfKeptRow(std::string_view key) {
  static constexpr KeptRowKind kKinds[] = {
      {keep::kPolicyRow, "rules", KeptRowText<keep::Policy>},
      {keep::kProgressRow, "progress", KeptRowText<keep::Progress>},
      {keep::kSweepRow, "sweep", KeptRowText<keep::Sweep>},
      {keep::kJournalRow, "journal", KeptRowText<keep::BlockRow>},
      {keep::kSummaryRow, "summary", KeptRowText<engine::TimeSpan>},
      {keep::kMarkRow, "purged key", KeptRowText<keep::Mark>},
      {keep::kVersionsRow, "versions", KeptRowText<keep::BlockRow>}};
  for (const KeptRowKind& kind : kKinds) {
    if (key.starts_with(kind.letter)) return &kind;
  }
  return nullptr;
}

// The blocks that may have versions of one key. The table has the newest
// first, so they are collected, still compressed, and then read backwards.
class BlocksOfKey {
 public:
  explicit BlocksOfKey(std::string_view key)
      : key_(key), name_(keep::RowKeyOf(keep::kVersionsRow, key)) {}

  const std::string& name() const { return name_; }
  // Takes rows in order, until it returns false.
  bool Add(std::string_view row, std::string_view value) {
    if (row < name_) return true;
    if (row.starts_with(keep::kVersionsRow)) rows_.emplace_front(row, value);
    return row.starts_with(name_);
  }

  // Skips the versions that have ended by `floor`, and damaged blocks.
  Status Visit(Revision floor, const VisitKeptChange& visit) {
    Status damage;
    keep::Block<keep::Version> block;
    for (const auto& [row, value] : rows_) {
      if (const Status read = block.Load(row, value); !read.ok()) damage = read;
      for (auto at = block.items().rbegin(); at != block.items().rend(); ++at) {
        if (at->kv.key != key_ || at->end.main <= floor) continue;
        visit({at->begin, /*tombstone=*/false, at->kv});
        if (at->deleted) visit({at->end, /*tombstone=*/true, {.key = key_}});
        last_ = at->deleted ? at->end : at->begin;
      }
    }
    return damage;
  }
  engine::ChangeId last() const { return last_; }

 private:
  const std::string_view key_;
  const std::string name_;
  std::deque<std::pair<std::string, std::string>> rows_;
  engine::ChangeId last_;
};

}  // namespace

std::string DescribeKeptKey(std::string_view key) {
  const KeptRowKind* const kind = KindOfKeptRow(key);
  if (kind == nullptr) return QuotedShort(key);
  if (kind->letter != keep::kVersionsRow) return kind->name;
  key.remove_prefix(1);
  return "versions up to " + QuotedShort(key.substr(0, key.find('\0')));
}

std::string DescribeKeptValue(std::string_view key, std::string_view value) {
  const KeptRowKind* const kind = KindOfKeptRow(key);
  return kind != nullptr ? kind->describe(key, value) : Printable(value);
}

engine::ChangeId ForEachKeptChange(DbReader* file, std::string_view key,
                                   const VisitKeptChange& visit) {
  BlocksOfKey blocks(key);
  file->ForEach(
      engine::TableName(engine::Table::kKept),
      [&](const Record& row) { return blocks.Add(row.key, row.value); });
  const Status damage = blocks.Visit(Revision(), visit);
  if (!damage.ok()) file->faults()->Add(damage);
  return blocks.last();
}

StatusOr<engine::ChangeId> ForEachKeptChange(const engine::Store& store,
                                             std::string_view key,
                                             const VisitKeptChange& visit) {
  const auto pinned = store.Pin();
  const engine::KeptState kept(*pinned->keyspace());
  if (!kept.used()) return engine::ChangeId();
  BlocksOfKey blocks(key);
  RETURN_IF_ERROR(keep::ForEachRow(
      kept.view(), blocks.name(),
      [&](auto row, auto value) { return blocks.Add(row, value); }));
  RETURN_IF_ERROR(
      blocks.Visit(std::max(kept.policy().FloorOf(key, kept.compacted()),
                            kept.PendingPurge(key)),
                   visit));
  return blocks.last();
}

}  // namespace strata::utl
