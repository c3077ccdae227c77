#include "engine/history/version_reader.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "engine/index/key_record.h"
#include "engine/index/read_probe.h"

namespace strata::engine::keep {
namespace {

constexpr size_t kRowSeekWork = 4;
constexpr size_t kVersionsLoadWork = 24;
constexpr size_t kPlainBytesPerWork = 1024;
// Each version that ListRun finds pays for this much further work. Only work
// beyond that counts toward KeyPage::patience, after which the page ends early.
constexpr size_t kListedVersionWork = 16;
// The most work that ListRun spends on one run for one page of keys. This also
// bounds the number of blocks that the page keeps in memory.
constexpr size_t kListWorkMax = 2048;

size_t LoadWork(const BlockRow& row) {
  return kVersionsLoadWork + row.plain_bytes / kPlainBytesPerWork;
}

}  // namespace

void KeyPage::Add(std::string_view key,
                  std::shared_ptr<const Version> version) {
  if (!span.Contains(key)) return;
  auto at = keys.lower_bound(key);
  if (at == keys.end() || at->first != key)
    at = keys.emplace_hint(at, key, nullptr);
  if (version != nullptr) at->second = std::move(version);
  if (keys.size() > max) keys.erase(std::prev(keys.end()));
  if (keys.size() == max) span.end.assign(keys.rbegin()->first) += '\0';
}

void KeyPage::EndAt(std::string_view end) {
  if (!span.EndsAfter(end)) return;
  span.end = end;
  keys.erase(keys.lower_bound(span.end), keys.end());
}

// --- one key ---

StatusOr<const Version*> VersionReader::Seek(size_t run, std::string_view key,
                                             ChangeId at, Revision ended) {
  constexpr const Version* kNone = nullptr;
  if (runs_[run].born > at.main || runs_[run].died < ended) return kNone;
  const Version wanted = {.kv = {.key = key}, .begin = at};
  const auto& block = blocks_[run];
  if (block == nullptr || Precedes(wanted, block->items().front()) ||
      Precedes(block->items().back(), wanted)) {
    ProbeRead();
    work_ += kRowSeekWork;
    RETURN_IF_ERROR(row_.Seek(VersionRowKey(runs_[run].id, key, at)));
    if (!row_.key().starts_with(RunPrefix(runs_[run].id))) return kNone;
    if (block == nullptr || block->key() != row_.key() ||
        Precedes(block->items().back(), wanted)) {
      ASSIGN_OR_RETURN(const auto* const row, row_.Header<VersionsRow>());
      if (row->born > at.main || row->died < ended || !row->MayHave(key))
        return kNone;
      work_ += LoadWork(*row);
      ASSIGN_OR_RETURN(blocks_[run], row_.Load<Version>());
    }
  }
  const auto found = std::ranges::lower_bound(block->items(), wanted, Precedes);
  if (found == block->items().end()) return InvalidRow(block->key());
  return found->kv.key == key ? &*found : kNone;
}

StatusOr<const Version*> VersionReader::Find(std::string_view key,
                                             ChangeId at) {
  const Version* deleted = nullptr;
  for (size_t run = 0; run < runs_.size(); ++run) {
    ASSIGN_OR_RETURN(const Version* const found, Seek(run, key, at, at.main));
    if (found == nullptr) continue;
    if (found->end > at || (found->deleted && found->end == at)) return found;
    if (found->deleted && found->end.main == at.main) deleted = found;
  }
  return deleted;
}

// This merges the runs by revision. It does not read a run until the run's
// bounds show that it may have the next version.
Status VersionReader::ForEach(
    std::string_view key, ChangeId from,
    const std::function<bool(const Version&)>& visit) {
  std::vector<std::optional<const Version*>> heads(runs_.size());
  for (;; ++work_) {
    const Version* newest = nullptr;
    for (size_t run = runs_.size(); run-- > 0;) {
      std::optional<const Version*>& head = heads[run];
      if (newest != nullptr && runs_[run].died < newest->end.main) continue;
      if (!head || (*head != nullptr && (*head)->begin > from)) {
        ASSIGN_OR_RETURN(head, Seek(run, key, from, Revision()));
      }
      const Version* const next = head.value_or(nullptr);
      if (next != nullptr && (newest == nullptr || next->begin > newest->begin))
        newest = next;
    }
    if (newest == nullptr || !visit(*newest)) return Status::Ok();
    from = ChangeBefore(newest->begin);
  }
}

// --- listing ---

Status VersionReader::List(Revision low, Revision high, KeyPage* page) {
  for (size_t run = 0; run < runs_.size(); ++run) {
    if (runs_[run].born <= high && runs_[run].died > low)
      RETURN_IF_ERROR(ListRun(run, low, high, page));
  }
  return Status::Ok();
}

StatusOr<size_t> VersionReader::ListBlock(Revision low, Revision high,
                                          KeyPage* page) {
  ASSIGN_OR_RETURN(const auto block,
                   low == high ? row_.LoadAt(low) : row_.Load<Version>());
  size_t added = 0;
  std::span<const Version> items = block->items();
  // In a block of one key, only the newest version that began up to `high` can
  // matter.
  if (!items.empty() && items.front().kv.key == items.back().kv.key) {
    const auto at = std::ranges::partition_point(
        items, [high](const Version& each) { return each.begin.main > high; });
    items = {at, at == items.end() ? at : at + 1};
  }
  for (const Version& version : items) {
    if (version.begin.main > high || version.end.main <= low) continue;
    if (!page->Wants(version.kv.key)) break;
    page->Add(version.kv.key, {block, &version});
    ++added;
  }
  return added;
}

// A row key shows the key and the revision with which its block ends. Among the
// further blocks of that key, only the one with its version at `high` can
// matter, so the loop seeks past the others.
Status VersionReader::ListRun(size_t run, Revision low, Revision high,
                              KeyPage* page) {
  const std::string prefix = RunPrefix(runs_[run].id);
  const size_t began = work_;
  size_t earned = 0;
  std::string next =
      VersionRowKey(runs_[run].id, HeadOf(page->span.begin), EndOf(high));
  RETURN_IF_ERROR(row_.Seek(next));
  while (row_.key().starts_with(prefix)) {
    ProbeRead();
    const std::string_view key = row_.key();
    ASSIGN_OR_RETURN(const auto* const row, row_.Header<VersionsRow>());
    work_ += 1 + row_.value_bytes() / kPlainBytesPerWork;
    if (row->born <= high && row->died > low) {
      work_ += LoadWork(*row);
      ASSIGN_OR_RETURN(const size_t added, ListBlock(low, high, page));
      earned = added > 0 ? work_ - began + added * kListedVersionWork : earned;
    }
    const std::string head = HeadOfName(key.substr(prefix.size()));
    if (!page->Wants(head)) break;
    const size_t work = work_ - began;
    const bool sparse = work > earned && work - earned > page->patience;
    if (page->patience != SIZE_MAX && (sparse || work > kListWorkMax) &&
        head > page->span.begin) {
      page->sparse = page->sparse || sparse;
      page->EndAt(head);
      break;
    }
    next.assign(key, 0, key.size() - kRowChangeBytes);
    AppendVersionId(EndOf(high), &next);
    // If the loop has already passed the row with this key's version at `high`,
    // it seeks past all rows of the key.
    if (next <= key)
      next.replace(next.size() - kRowChangeBytes, kRowChangeBytes,
                   kRowChangeBytes + 1, '\xff');
    // Next is cheaper than Seek, so it is tried first. But after a block with
    // only one key (one hash), the next row is rarely the wanted one.
    if (row->hashes.size() != sizeof(uint16_t)) RETURN_IF_ERROR(row_.Next());
    if (row_.key() < next) RETURN_IF_ERROR(row_.Seek(next));
  }
  return Status::Ok();
}

StatusOr<std::string> VersionReader::LastBlockHead(const KeyBounds& keys) {
  std::string head = keys.begin;
  for (const Run& run : runs_) {
    const std::string prefix = RunPrefix(run.id);
    const auto first_of = [&](std::string_view key) {
      return VersionRowKey(run.id, HeadOf(key), EndOf(kNever));
    };
    ASSIGN_OR_RETURN(const std::string last,
                     LastRow(first_of(head),
                             keys.end.empty() ? KeyBounds::OfPrefix(prefix).end
                                              : first_of(keys.end)));
    if (last.size() > prefix.size())
      head = std::max(head, HeadOfName(last.substr(prefix.size())));
  }
  return head;
}

// Returns the greatest row key in [begin, end), or an empty string. A view's
// iterator cannot move backward, so this finds the row key byte by byte, each
// byte by bisection.
StatusOr<std::string> VersionReader::LastRow(const std::string& begin,
                                             const std::string& end) {
  Status status;
  std::string best;
  const auto reaches = [&](const std::string& from) {
    work_ += kRowSeekWork;
    if (status.ok()) status = row_.Seek(from);
    if (!status.ok() || row_.key() >= end) return false;
    best = row_.key();
    return true;
  };
  reaches(begin);
  for (size_t i = 1; i < best.size() && reaches(best + '\0'); ++i) {
    // The greatest row begins with best[0, i), and its next byte is below
    // `high`.
    for (int high = 256, step = 1; static_cast<uint8_t>(best[i]) + 1 < high;) {
      const int tried = static_cast<uint8_t>(best[i]) + step;
      if (!reaches(best.substr(0, i) + static_cast<char>(tried))) high = tried;
      step = (high - static_cast<uint8_t>(best[i])) / 2;
    }
  }
  RETURN_IF_ERROR(status);
  return best;
}

}  // namespace strata::engine::keep
