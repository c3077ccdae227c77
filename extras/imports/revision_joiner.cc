#include "extras/imports/revision_joiner.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/format.h"
#include "base/text.h"

namespace strata::utl {
namespace {

// The estimated memory for one line besides its key and value, both here and in
// the store.
constexpr uint64_t kLineOverhead = 512;
// Rows without a transaction ID form one revision if they share their time and
// author. Such a revision is split when it exceeds this size.
constexpr uint64_t kJoinedBytesMax = 64 << 20;
// Transactions stay in memory, in case more of their rows follow, until
// together they have this size.
constexpr uint64_t kWaitingBytesMax = 32 << 20;
// A larger revision is refused.
constexpr uint64_t kRevisionBytesMax = uint64_t{1} << 30;

// Never returns 0, which marks a free slot in a NameSet.
size_t HashOf(const std::string& name) {
  return std::max<size_t>(std::hash<std::string>()(name), 1);
}

Status RevisionError(const HistoryLine& line, const std::string& problem) {
  return InvalidArgumentError(
      Format("the revision {} {}", QuotedShort(line.revision), problem));
}

Status ContinuesTooLate(const HistoryLine& line) {
  return RevisionError(
      line,
      "continues too far from its earlier rows to be joined; check "
      "--revision-field, or sort each transaction by its last row, as with "
      "ORDER BY max(id) OVER (PARTITION BY xid), id");
}

}  // namespace

size_t RevisionJoiner::NameSet::SlotOf(size_t hash) const {
  const size_t mask = slots_.size() - 1;
  size_t at = hash & mask;
  while (slots_[at] != 0 && slots_[at] != hash) at = (at + 1) & mask;
  return at;
}

void RevisionJoiner::NameSet::Add(const std::string& name) {
  if (++added_ > slots_.size() / 4 * 3) {
    const std::vector<size_t> old =
        std::exchange(slots_, std::vector<size_t>(2 * slots_.size()));
    for (const size_t hash : old) {
      if (hash != 0) slots_[SlotOf(hash)] = hash;
    }
  }
  const size_t hash = HashOf(name);
  slots_[SlotOf(hash)] = hash;
}

bool RevisionJoiner::NameSet::Contains(const std::string& name) const {
  return slots_[SlotOf(HashOf(name))] != 0;
}

Status RevisionJoiner::Add(HistoryLine line) {
  ASSIGN_OR_RETURN(auto group,
                   HasId(line) ? FindById(line) : FindByStamp(line));
  if (group == groups_.end()) {
    group = groups_.emplace(groups_.end());
    if (HasId(line)) by_id_.emplace(line.revision, group);
  }
  groups_.splice(groups_.end(), groups_, group);
  if (!reader_.is_export()) {
    Group* const earlier =
        std::exchange(last_writers_[line.record.key], &*group);
    if (earlier != nullptr && earlier != &*group)
      earlier->released_key = line.record.key;
  }
  const uint64_t bytes =
      line.record.key.size() + line.record.value.size() + kLineOverhead;
  group->bytes += bytes;
  bytes_ += bytes;
  if (!group->author && line.has_stamp()) group->author = line.author;
  group->lines.push_back(std::move(line));
  return Status::Ok();
}

auto RevisionJoiner::FindById(const HistoryLine& line)
    -> StatusOr<Groups::iterator> {
  const auto found = by_id_.find(line.revision);
  if (found == by_id_.end()) {
    if (taken_ids_.Contains(line.revision)) return ContinuesTooLate(line);
    return groups_.end();
  }
  const Group& group = *found->second;
  if (group.bytes > kRevisionBytesMax)
    return RevisionError(line, "takes more than 1 GiB of memory");
  if (line.has_stamp() && group.author && line.author != *group.author) {
    return RevisionError(
        line, Format("has two authors, {} and {}; correct one of them, or "
                     "check --revision-field",
                     QuotedShort(*group.author), QuotedShort(line.author)));
  }
  if (group.released_key) {
    return RevisionError(
        line, Format("continues after another one has changed its key {}, so "
                     "it is not one transaction; check --revision-field, and "
                     "sort the rows by the audit table's ID",
                     QuotedShort(*group.released_key)));
  }
  // If a transaction ID returns after such a long time, the database has more
  // likely reused the ID than continued the transaction.
  if (&group != &groups_.back() &&
      line.micros - group.lines.back().micros > kTransactionMicrosMax)
    return ContinuesTooLate(line);
  return found->second;
}

// Groups rows that have no transaction ID by their stamp, which is their time
// and author. PostgreSQL gives all rows of a transaction one time, so a stamp
// that returns after another time may be the rest of a transaction. With a
// coarse clock it may also be a new transaction, so only an ID can decide.
auto RevisionJoiner::FindByStamp(const HistoryLine& line)
    -> StatusOr<Groups::iterator> {
  if (!groups_.empty()) {
    const Group& last = groups_.back();
    const HistoryLine& first = last.lines.front();
    if (line.revision == first.revision && line.micros == first.micros &&
        line.author == first.author) {
      const auto writer = last_writers_.find(line.record.key);
      const bool repeats =
          writer != last_writers_.end() && writer->second == &last;
      return repeats || last.bytes > kJoinedBytesMax ? groups_.end()
                                                     : std::prev(groups_.end());
    }
  }
  if (std::exchange(stamp_micros_, line.micros) != line.micros) {
    for (const std::string& stamp : open_stamps_) ended_stamps_.Add(stamp);
    open_stamps_.clear();
  }
  std::string stamp =
      std::to_string(line.micros) + '\0' + line.author + '\0' + line.revision;
  if (ended_stamps_.Contains(stamp)) {
    return InvalidArgumentError(
        "this row has the time and the author of an earlier one, but rows with "
        "other times are between them, so a transaction may be split; pass "
        "--revision-field with the ID of the transaction, or with that of the "
        "row if each row is a transaction");
  }
  open_stamps_.push_back(std::move(stamp));
  return groups_.end();
}

std::vector<HistoryLine> RevisionJoiner::Take(bool at_end) {
  if (groups_.empty()) return {};
  Group& group = groups_.front();
  const bool may_return = !reader_.is_export() && HasId(group.lines.front());
  if (!at_end &&
      (groups_.size() == 1 || (may_return && bytes_ <= kWaitingBytesMax)))
    return {};
  std::vector<HistoryLine> lines = std::move(group.lines);
  for (const HistoryLine& line : lines) {
    const auto writer = last_writers_.find(line.record.key);
    if (writer != last_writers_.end() && writer->second == &group)
      last_writers_.erase(writer);
  }
  by_id_.erase(lines.front().revision);
  if (may_return) taken_ids_.Add(lines.front().revision);
  bytes_ -= group.bytes;
  groups_.pop_front();
  if (!reader_.is_export()) RaiseTime(&lines);
  return lines;
}

void RevisionJoiner::RaiseTime(std::vector<HistoryLine>* lines) {
  const int64_t micros =
      std::ranges::max_element(*lines, {}, &HistoryLine::micros)->micros;
  if (micros < taken_micros_) {
    ++raised_times_;
    largest_raise_micros_ =
        std::max(largest_raise_micros_, taken_micros_ - micros);
  }
  taken_micros_ = std::max(taken_micros_, micros);
  for (HistoryLine& line : *lines) line.micros = taken_micros_;
}

}  // namespace strata::utl
