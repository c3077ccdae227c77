#include "cmd/utl/readers/kept_rows.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "engine/history/blocks.h"
#include "engine/history/state/kept_state.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store.h"

namespace strata::utl {
namespace {

namespace keep = engine::keep;

std::string KeptText(Revision revision) {
  return Format("revision {}", revision);
}

std::string KeptText(const keep::Policy& policy) {
  std::string text = Format("purges {}", policy.purges);
  if (policy.holds())
    text += Format("; all keys from {}", KeptText(policy.held.revision));
  for (const keep::Region& region : policy.regions) {
    text += Format("; {}{}", QuotedShort(region.rule.prefix),
                   region.removed
                       ? " removed"
                       : Format(" for {}", DurationText(region.rule.age)));
    if (region.owner != 0)
      text += Format(", from {}", KeptText(region.floor.revision));
  }
  return text;
}

std::string KeptText(const keep::Progress& progress) {
  const keep::Usage total = progress.Total();
  return Format("saved up to {}, versions {}, bytes {}{}",
                KeptText(progress.saved), total.versions, total.bytes,
                progress.gap.revision > Revision()
                    ? Format(", gap up to {}", KeptText(progress.gap.revision))
                    : "");
}

std::string KeptText(const keep::LayoutRow& row) {
  std::string text = "bytes of the runs";
  for (const keep::Run& run : row.layout.runs)
    text += " " + std::to_string(run.bytes);
  for (const keep::Loss& loss : row.layout.losses) {
    text += Format("; lost from {}, {} to {}", QuotedShort(loss.keys.begin),
                   KeptText(loss.from), KeptText(loss.until.revision));
  }
  return text + (row.gap.revision > Revision()
                     ? Format("; gap up to {}", KeptText(row.gap.revision))
                     : "; a gap in the progress is only for Strata 1.2");
}

std::string KeptText(const keep::Sweep& sweep) {
  return Format(
      "{}{} up to {}",
      sweep.kind == keep::Sweep::Kind::kPurge ? "purge from " : "from ",
      QuotedShort(sweep.keys.begin), KeptText(sweep.until));
}

std::string KeptText(const keep::BlockRow& block) {
  return Format("{} from {} on, {} bytes compressed to {}", block.count,
                KeptText(block.oldest), block.plain_bytes, block.frame.size());
}

std::string KeptText(const engine::TimeSpan& span) {
  return Format("{} to {}, microseconds {} to {}", KeptText(span.first),
                KeptText(span.last), span.lowest_time, span.highest_time);
}

std::string KeptText(const keep::Mark& mark) {
  return Format("{} is unknown before {}", QuotedShort(mark.key),
                KeptText(mark.floor.revision));
}

template <typename Row>
std::string KeptRowText(std::string_view key, std::string_view value) {
  const StatusOr<Row> row = keep::DecodeRow<Row>(key, value);
  return row.ok() ? KeptText(*row)
                  : Format("invalid row: {}", Printable(value));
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
      {keep::kLayoutRow, "layout", KeptRowText<keep::LayoutRow>},
      {keep::kBufferedRow, "buffered versions", KeptRowText<keep::BlockRow>},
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
      : key_(key), name_(keep::RowKeyOf(keep::kVersionsRow, key).substr(1)) {}

  std::string NameIn(uint64_t run) const {
    return keep::RunPrefix(run) + name_;
  }
  // Takes a run's rows in order, until it returns false.
  bool Add(std::string_view row, std::string_view value) {
    const uint64_t id = keep::RunOf(row);
    if (!row.starts_with(keep::RunPrefix(id)) || row < NameIn(id)) return true;
    auto& rows = runs_[id].rows;
    if (rows.empty() || rows.front().first.starts_with(NameIn(id)))
      rows.emplace_front(row, value);
    return row.starts_with(NameIn(id));
  }

  // Skips the versions that have ended by `floor`, and damaged blocks.
  Status Visit(Revision floor, const VisitKeptChange& visit) {
    for (;;) {
      const keep::Version* oldest = nullptr;
      for (auto& [id, run] : runs_) {
        const keep::Version* const next = Next(floor, &run);
        if (next != nullptr &&
            (oldest == nullptr || next->begin < oldest->begin))
          oldest = next;
      }
      if (oldest == nullptr) return damage_;
      visit({oldest->begin, /*tombstone=*/false, oldest->kv});
      if (oldest->deleted)
        visit({oldest->end, /*tombstone=*/true, {.key = key_}});
      last_ = oldest->deleted ? oldest->end : oldest->begin;
    }
  }
  engine::ChangeId last() const { return last_; }

 private:
  struct RunRows {
    std::deque<std::pair<std::string, std::string>> rows;
    keep::Block<keep::Version> block;
    size_t unread = 0;  // of the block's items
  };

  // The run's oldest version after `last_`, or null.
  const keep::Version* Next(Revision floor, RunRows* run) {
    for (;; run->rows.pop_front()) {
      for (; run->unread > 0; --run->unread) {
        const keep::Version& next = run->block.items()[run->unread - 1];
        if (next.kv.key == key_ && next.end.main > floor && next.begin > last_)
          return &next;
      }
      if (run->rows.empty()) return nullptr;
      const auto& [row, value] = run->rows.front();
      if (const Status read = run->block.Load(row, value); !read.ok())
        damage_ = read;
      run->unread = run->block.items().size();
    }
  }

  const std::string_view key_;
  const std::string name_;
  std::map<uint64_t, RunRows> runs_;
  engine::ChangeId last_;
  Status damage_;
};

}  // namespace

std::string DescribeKeptKey(std::string_view key) {
  const KeptRowKind* const kind = KindOfKeptRow(key);
  if (kind == nullptr) return QuotedShort(key);
  const std::string prefix = keep::RunPrefix(keep::RunOf(key));
  if (!key.starts_with(prefix)) return kind->name;
  return Format("{} up to {}", kind->name,
                QuotedShort(keep::HeadOfName(key.substr(prefix.size()))));
}

std::string DescribeKeptValue(std::string_view key, std::string_view value) {
  const KeptRowKind* const kind = KindOfKeptRow(key);
  return kind != nullptr ? kind->describe(key, value) : Printable(value);
}

engine::ChangeId ForEachKeptChange(DbReader* file, std::string_view key,
                                   const VisitKeptChange& visit) {
  BlocksOfKey blocks(key);
  file->ForEach(engine::TableName(engine::Table::kKept),
                [&](const Record& row) {
                  return blocks.Add(row.key, row.value) ||
                         !row.key.starts_with(keep::kVersionsRow);
                });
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
  for (const keep::Run& run : kept.progress().readable_runs()) {
    RETURN_IF_ERROR(keep::ForEachRow(
        kept.view(), blocks.NameIn(run.id), [&](auto row, auto value) {
          return keep::RunOf(row) == run.id && blocks.Add(row, value);
        }));
  }
  RETURN_IF_ERROR(
      blocks.Visit(std::max(kept.policy().FloorOf(key, kept.compacted()),
                            kept.PendingPurge(key)),
                   visit));
  return blocks.last();
}

}  // namespace strata::utl
