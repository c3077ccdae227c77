#include "engine/history/row_cursor.h"

#include <iterator>
#include <utility>

namespace strata::engine::keep {
namespace {

// The memory of one KnownRows::Row, apart from its strings. It includes two
// Block objects, which the row's weak pointers keep allocated after their
// eviction.
constexpr uint64_t kKnownRowOverhead = 1024;
constexpr uint64_t kReservedAtOnce = 8 << 10;
constexpr uint64_t kCachePerKnownBytes = 4;

// Returns an empty string if the row is damaged. The reader of the row then
// decodes it again, and reports the damage.
template <typename Row>
std::string FieldsWithoutFrame(std::string_view key, std::string_view value) {
  StatusOr<Row> row = DecodeRow<Row>(key, value);
  if (!row.ok()) return {};
  row->frame = {};
  return EncodeRow(*row);
}

}  // namespace

KnownRows::Place KnownRows::Find(std::string_view from, Place near) {
  const ReaderLock lock(&lock_);
  const auto is_found = [from, end = rows_.end()](Rows::iterator row) {
    return row != end && row->second.from <= from && from <= row->first;
  };
  if (near && is_found(std::next(*near))) return std::next(*near);
  const auto row = rows_.lower_bound(from);
  return is_found(row) ? Place(row) : std::nullopt;
}

KnownRows::Place KnownRows::Add(std::string_view from, std::string_view key,
                                std::string_view value) {
  if (full_ || !cache_.NoteRow(key)) return std::nullopt;
  const WriterLock lock(&lock_);
  auto row = rows_.lower_bound(key);
  if (row != rows_.end() && row->first == key) {
    std::string& known = row->second.from;
    if (from < known &&
        (from.size() <= known.capacity() || Charge(from.size())))
      known = from;
    return row;
  }
  const bool is_journal = key.starts_with(kJournalRow);
  std::string fields;
  if (is_journal) {
    fields = FieldsWithoutFrame<JournalRow>(key, value);
  } else if (key.starts_with(kVersionsRow) || key.starts_with(kBufferedRow)) {
    fields = FieldsWithoutFrame<VersionsRow>(key, value);
  }
  if (!Charge(kKnownRowOverhead + from.size() + key.size() + fields.capacity()))
    return std::nullopt;
  row = rows_.emplace_hint(
      row, key,
      Row{std::string(from), {}, {}, value.size(), std::move(fields), {}});
  Row& added = row->second;
  if (added.fields.empty()) return row;
  if (is_journal) {
    added.header = *DecodeRow<JournalRow>(key, added.fields);
  } else {
    added.header = *DecodeRow<VersionsRow>(key, added.fields);
  }
  return row;
}

bool KnownRows::Charge(uint64_t bytes) {
  if (bytes_ + bytes > reserved_) {
    const uint64_t more = bytes + kReservedAtOnce;
    full_ = reserved_ + more > cache_.limit() / kCachePerKnownBytes;
    if (full_ || !cache_.Reserve(more)) return false;
    reserved_ += more;
  }
  bytes_ += bytes;
  return true;
}

Status RowCursor::Seek(std::string_view from) {
  if (FindKnown(from)) return Status::Ok();
  SeekStored(from);
  return Arrive(from);
}

Status RowCursor::Next() {
  after_.assign(key_) += '\0';
  if (!is_stored_) return Seek(after_);
  if (FindKnown(after_)) return Status::Ok();
  stored_->Next();
  return Arrive(after_);
}

bool RowCursor::FindKnown(std::string_view from) {
  if (known_ != nullptr) place_ = known_->Find(from, place_);
  if (!place_) return false;
  key_ = (*place_)->first;
  is_stored_ = false;
  return true;
}

void RowCursor::SeekStored(std::string_view from) {
  if (stored_ == nullptr) stored_ = view_->NewIterator(Table::kKept);
  stored_->Seek(from);
}

Status RowCursor::Arrive(std::string_view from) {
  RETURN_IF_ERROR(stored_->status());
  is_stored_ = true;
  const bool is_row = stored_->Valid();
  key_ = is_row ? stored_->key() : kEnd;
  if (known_ != nullptr)
    place_ = known_->Add(from, key_, is_row ? stored_->value() : "");
  return Status::Ok();
}

StatusOr<std::string_view> RowCursor::Value() {
  if (!is_stored_) {
    SeekStored(key_);
    RETURN_IF_ERROR(stored_->status());
    if (!stored_->Valid() || stored_->key() != key_) return InvalidRow(key_);
    is_stored_ = true;
  }
  return stored_->value();
}

size_t RowCursor::value_bytes() const {
  return place_ ? (*place_)->second.value_bytes : stored_->value().size();
}

template <typename Row>
StatusOr<const Row*> RowCursor::Header() {
  if (const Row* const known =
          place_ ? std::get_if<Row>(&(*place_)->second.header) : nullptr)
    return known;
  ASSIGN_OR_RETURN(const std::string_view value, Value());
  ASSIGN_OR_RETURN(header_, DecodeRow<Row>(key_, value));
  return std::get_if<Row>(&header_);
}
template StatusOr<const VersionsRow*> RowCursor::Header();
template StatusOr<const JournalRow*> RowCursor::Header();

// The row's entry in KnownRows remembers a block only if the BlockCache holds
// it too, which the use count shows. A weak pointer to any other block would
// expire immediately.
template <typename Item>
StatusOr<std::shared_ptr<const Block<Item>>> RowCursor::Load() {
  if (place_) {
    const ReaderLock lock(&known_->lock_);
    if (auto block = (*place_)->second.whole.lock())
      return std::static_pointer_cast<const Block<Item>>(std::move(block));
  }
  ASSIGN_OR_RETURN(const std::string_view value, Value());
  ASSIGN_OR_RETURN(auto block, cache_->Load<Item>(key_, value));
  if (place_ && block.use_count() > 1) {
    const WriterLock lock(&known_->lock_);
    (*place_)->second.whole = block;
  }
  return block;
}
template StatusOr<std::shared_ptr<const Block<Version>>> RowCursor::Load();
template StatusOr<std::shared_ptr<const Block<JournalEntry>>> RowCursor::Load();

// A narrowed block has only the versions of one revision. The row's entry in
// KnownRows remembers only the first such block. Otherwise ranges at two
// revisions would keep replacing it, under the exclusive lock.
StatusOr<std::shared_ptr<const Block<Version>>> RowCursor::LoadAt(Revision at) {
  std::shared_ptr<const Block<Version>> narrowed;
  if (place_) {
    const ReaderLock lock(&known_->lock_);
    if (auto whole = (*place_)->second.whole.lock())
      return std::static_pointer_cast<const Block<Version>>(std::move(whole));
    narrowed = (*place_)->second.narrowed.lock();
    if (narrowed != nullptr && narrowed->narrowed_to() == at) return narrowed;
  }
  ASSIGN_OR_RETURN(const std::string_view value, Value());
  ASSIGN_OR_RETURN(auto block, cache_->LoadAt(key_, value, at));
  const bool is_whole = block->narrowed_to() == Revision();
  if (place_ && block.use_count() > 1 && (is_whole || narrowed == nullptr)) {
    const WriterLock lock(&known_->lock_);
    if (is_whole) {
      (*place_)->second.whole = block;
    } else {
      (*place_)->second.narrowed = block;
    }
  }
  return block;
}

StatusOr<Floor> ReadMark(RowCursor* row, std::string_view key) {
  const std::string name = RowKeyOf(kMarkRow, key);
  RETURN_IF_ERROR(row->Seek(name));
  if (row->key() != name) return Floor();
  ASSIGN_OR_RETURN(const std::string_view value, row->Value());
  ASSIGN_OR_RETURN(const Mark mark, DecodeRow<Mark>(name, value));
  return mark.floor;
}

}  // namespace strata::engine::keep
