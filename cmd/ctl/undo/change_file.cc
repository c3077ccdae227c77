#include "cmd/ctl/undo/change_file.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/wire.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kFileBufferBytes = 256 << 10;
constexpr uint64_t kRecordHeaderBytes = 8;  // length and CRC

enum ChangeField : uint32_t {
  kActionField = 1,
  kKeyField = 2,
  kValueField = 3,
  kLeaseField = 4,
  kGuardField = 5,
  kPauseField = 6,
  kChangeDeadlineField = 9,
  kIntentField = 10,
  kAloneField = 11,
  kRevivesField = 12,
  kOwnerKeyField = 13,
};

bool DecodeChange(std::string_view payload, Change* change) {
  wire::Reader reader(payload);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == kActionField) {
      if (field.varint >= kActions) return false;
      change->action = static_cast<Action>(field.varint);
    }
    if (field.number == kKeyField) change->key = field.bytes;
    if (field.number == kValueField) change->value = field.bytes;
    if (field.number == kLeaseField) change->lease = number;
    if (field.number == kChangeDeadlineField) change->deadline = number;
    if (field.number == kGuardField) change->guard = number;
    if (field.number == kPauseField) change->pause = true;
    if (field.number == kAloneField) change->alone = true;
    if (field.number == kRevivesField) change->revives = true;
    if (field.number == kIntentField) change->intent = field.varint;
    if (field.number == kOwnerKeyField)
      change->owner_keys.emplace_back(field.bytes);
  }
  return reader.ok() && !change->key.empty();
}

}  // namespace

Status ChangeWriter::AddRecord(std::string_view payload) {
  AppendLittle64(&buffer_,
                 uint64_t{crc32c::Value(payload)} << 32 | payload.size());
  buffer_ += payload;
  return buffer_.size() < kFileBufferBytes ? Status::Ok() : Flush();
}

Status ChangeWriter::Add(const Change& change) {
  std::string payload;
  const auto add = [&payload](ChangeField field, uint64_t number) {
    if (number != 0) wire::AppendUint(&payload, field, number);
  };
  add(kActionField, static_cast<uint64_t>(change.action));
  wire::AppendBytes(&payload, kKeyField, change.key);
  wire::AppendBytes(&payload, kValueField, change.value);
  add(kLeaseField, static_cast<uint64_t>(change.lease));
  add(kChangeDeadlineField, static_cast<uint64_t>(change.deadline));
  add(kGuardField, static_cast<uint64_t>(change.guard));
  add(kPauseField, change.pause ? 1 : 0);
  add(kIntentField, change.intent);
  add(kAloneField, change.alone ? 1 : 0);
  add(kRevivesField, change.revives ? 1 : 0);
  for (const std::string& key : change.owner_keys)
    wire::AppendBytes(&payload, kOwnerKeyField, key);
  return AddRecord(payload);
}

Status ChangeWriter::Flush() {
  RETURN_IF_ERROR(file_->WriteAt(flushed_, buffer_));
  flushed_ += buffer_.size();
  buffer_.clear();
  return Status::Ok();
}

Status ChangeReader::Damaged(uint64_t offset) const {
  return DataLossError(
      Format("{}: the record at offset {} is damaged", file_->path(), offset));
}

StatusOr<std::string_view> ChangeReader::Load(uint64_t size) {
  if (done() || size > end_ - offset_) return Damaged(offset_);
  if (offset_ + size > buffer_offset_ + buffer_.size()) {
    buffer_offset_ = offset_;
    buffer_.resize(std::min(std::max(size, kFileBufferBytes), end_ - offset_));
    RETURN_IF_ERROR(file_->ReadAt(offset_, buffer_.size(), buffer_.data()));
  }
  return std::string_view(buffer_).substr(offset_ - buffer_offset_, size);
}

StatusOr<std::string_view> ChangeReader::NextRecord() {
  ASSIGN_OR_RETURN(std::string_view record, Load(kRecordHeaderBytes));
  ASSIGN_OR_RETURN(record,
                   Load(kRecordHeaderBytes + LoadLittle32(record.data())));
  const std::string_view payload = record.substr(kRecordHeaderBytes);
  if (crc32c::Value(payload) != LoadLittle32(record.data() + 4)) {
    return Damaged(offset_);
  }
  offset_ += record.size();
  return payload;
}

StatusOr<Change> ChangeReader::Next() {
  const uint64_t offset = offset_;
  ASSIGN_OR_RETURN(const std::string_view payload, NextRecord());
  Change change;
  if (!DecodeChange(payload, &change)) return Damaged(offset);
  return change;
}

StatusOr<std::unique_ptr<Spool>> Spool::Create(Env* env,
                                               const std::string& path) {
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kCreateNew));
  RETURN_IF_ERROR(env->Remove(path));
  return std::make_unique<Spool>(std::move(file));
}

StatusOr<ChangeReader> Spool::Read() {
  RETURN_IF_ERROR(writer_.Flush());
  return ChangeReader(file_.get(), 0, writer_.end());
}

}  // namespace strata::ctl::undo
