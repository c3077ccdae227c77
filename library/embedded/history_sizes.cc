#include "library/embedded/history_sizes.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "engine/key_value.h"

namespace strata::embed {
namespace {

// Marks are about this fraction of the history apart. A history that grows to
// a petabyte has a few thousand.
constexpr uint64_t kMarksPerHistory = 64;
constexpr size_t kMarkFieldBytes = 8;
constexpr size_t kMarkBytes = 2 * kMarkFieldBytes;
// A row's name and its header in a page.
constexpr uint64_t kRowFrameBytes = 33;
// A larger revision is read in parts.
constexpr uint32_t kPartChanges = 4096;

}  // namespace

// After a power loss, or in a database that was replaced, the same revisions
// may have other changes.
uint32_t HistorySizes::Checksum(std::string_view marks, Revision last) const {
  const auto list = store_->ReadChanges(
      {.from = last, .end = last + 1, .max_of_revision = kPartChanges});
  const bool found = list.ok() && !list->changes.empty();
  return crc32c::Extend(found ? crc32c::Value(list->changes.back().kv) : 0,
                        marks);
}

void HistorySizes::Decode(std::string_view bytes) {
  if (bytes.size() % kMarkBytes != kMarkFieldBytes) return;
  const std::string_view body = bytes.substr(0, bytes.size() - kMarkFieldBytes);
  std::deque<Mark> marks;
  for (size_t at = 0; at < body.size(); at += kMarkBytes) {
    marks.push_back({Revision(static_cast<int64_t>(LoadBig64(&body[at]))),
                     LoadBig64(&body[at + kMarkFieldBytes])});
  }
  if (marks.empty()) return;
  const Revision last = marks.back().revision;
  if (last > Revision() && last <= store_->revision() &&
      LoadBig64(&bytes[body.size()]) == Checksum(body, last)) {
    marks_ = std::move(marks);
  }
}

std::string HistorySizes::Encode() const {
  std::string bytes;
  for (const Mark& mark : marks_) {
    AppendBig64(&bytes, static_cast<uint64_t>(mark.revision.value()));
    AppendBig64(&bytes, mark.total);
  }
  AppendBig64(&bytes, Checksum(bytes, marks_.back().revision));
  return bytes;
}

void HistorySizes::ForgetCompacted() {
  const Revision retained = store_->retained_revision();
  while (marks_.size() > 1 && marks_.front().revision < retained) {
    marks_.pop_front();
  }
  marks_.front().revision = std::max(marks_.front().revision, retained);
  // What a purge has saved still counts, as far as it was counted before.
  const Revision compacted = store_->compact_revision();
  if (marks_.back().revision < compacted) Add({compacted, marks_.back().total});
}

StatusOr<uint64_t> HistorySizes::Advance(uint64_t max_bytes) {
  ForgetCompacted();
  const Revision newest = store_->revision();
  uint64_t read = 0;
  while (marks_.back().revision < newest && read < max_bytes) {
    Mark mark = marks_.back();
    engine::ChangeRequest request = {.from = mark.revision + 1,
                                     .end = newest + 1,
                                     .max_of_revision = kPartChanges};
    do {
      ASSIGN_OR_RETURN(const engine::ChangeList list,
                       store_->ReadChanges(request));
      for (const engine::Change& change : list.changes) {
        if (change.id.main != mark.revision) Add(mark);
        ASSIGN_OR_RETURN(const uint64_t replaced, ReplacedBy(change));
        mark = {change.id.main, mark.total + replaced};
        read += kRowFrameBytes + change.kv.size() + replaced;
      }
      request.from = list.next;
      request.from_sub = list.next_sub;
      request.end = list.next + 1;
    } while (request.from_sub > 0);
    Add({request.from - 1, mark.total});
  }
  return read;
}

StatusOr<uint64_t> HistorySizes::ReplacedBy(
    const engine::Change& change) const {
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(change.kv));
  uint64_t bytes = change.tombstone ? kRowFrameBytes + change.kv.size() : 0;
  if (kv.version == 1) return bytes;
  ASSIGN_OR_RETURN(const std::optional<std::string> before,
                   store_->ReadBefore(kv.key, change.id.main, /*held=*/false));
  if (before) bytes += kRowFrameBytes + before->size();
  return bytes;
}

// The last mark advances for as long as it stays near the one before it. A
// revision that is large by itself keeps its mark, or a compaction of it would
// take the following ones along.
void HistorySizes::Add(const Mark& mark) {
  if (mark.revision == marks_.back().revision) return;
  if (marks_.size() >= 2 &&
      mark.total - marks_[marks_.size() - 2].total <=
          std::min(bytes(), keep_bytes_) / kMarksPerHistory) {
    marks_.pop_back();
  }
  marks_.push_back(mark);
  // No compaction needs a mark that leaves more than keep_bytes_.
  while (marks_.size() > 2 && mark.total - marks_[1].total > keep_bytes_) {
    marks_.erase(marks_.begin() + 1);
  }
}

Revision HistorySizes::OldestWithin(uint64_t keep_bytes) const {
  if (bytes() <= keep_bytes) return {};
  return std::ranges::lower_bound(marks_, marks_.back().total - keep_bytes, {},
                                  &Mark::total)
      ->revision;
}

}  // namespace strata::embed
