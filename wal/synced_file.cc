#include "wal/synced_file.h"

#include <algorithm>
#include <array>
#include <functional>
#include <tuple>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/host/fault_domain.h"

namespace strata::wal {
namespace {

// The file has two slots, which are written in turn. A kill or a concurrent
// reader may find one of them half written, but never both.
constexpr size_t kSlotBytes = 40;
constexpr size_t kSlotsBytes = 2 * kSlotBytes;
constexpr size_t kSlotChecksumAt = kSlotBytes - 4;
// For a log that is synced fewer times, a mapping costs more than it saves.
constexpr uint64_t kSlotWritesBeforeMapping = 8;

void StoreSlot(const LogPlace& place, char* out) {
  StoreLittle64(out, place.segment.sequence);
  StoreLittle64(out + 8, place.segment.first_index.value());
  StoreLittle64(out + 16, place.offset);
  StoreLittle64(out + 24, place.last_index.value());
  StoreLittle32(out + 32, place.crc);
  StoreLittle32(out + kSlotChecksumAt, crc32c::Value({out, kSlotChecksumAt}));
}

std::optional<LogPlace> LoadSlot(const char* slot) {
  if (LoadLittle32(slot + kSlotChecksumAt) !=
      crc32c::Value({slot, kSlotChecksumAt})) {
    return std::nullopt;
  }
  return LogPlace{
      .segment = {LoadLittle64(slot), LogIndex(LoadLittle64(slot + 8))},
      .offset = LoadLittle64(slot + 16),
      .crc = LoadLittle32(slot + 32),
      .last_index = LogIndex(LoadLittle64(slot + 24))};
}

Status UnlessExhausted(const Status& status) {
  return status.code() == Code::kResourceExhausted ? Status::Ok() : status;
}

}  // namespace

StatusOr<std::optional<LogPlace>> ReadSyncedPlace(
    Env* env, const std::string& directory) {
  std::optional<LogPlace> newest;
  const auto file =
      env->Open(JoinPath(directory, kSyncedFile), OpenMode::kReadOnly);
  if (file.status().code() == Code::kNotFound) return newest;
  RETURN_IF_ERROR(file.status());
  ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  std::array<char, kSlotsBytes> slots = {};
  RETURN_IF_ERROR(
      (*file)->ReadAt(0, std::min<uint64_t>(size, kSlotsBytes), slots.data()));
  for (size_t at = 0; at < kSlotsBytes; at += kSlotBytes) {
    const std::optional<LogPlace> place = LoadSlot(&slots[at]);
    if (place &&
        (!newest || std::tie(newest->segment.sequence, newest->offset) <
                        std::tie(place->segment.sequence, place->offset))) {
      newest = place;
    }
  }
  return newest;
}

SyncedFile::SyncedFile(Env* env, const std::string& directory,
                       bool map_anywhere)
    : env_(env),
      path_(JoinPath(directory, kSyncedFile)),
      map_anywhere_(map_anywhere) {}

Status SyncedFile::OpenFile() {
  if (file_ != nullptr) return Status::Ok();
  is_new_ = !env_->Exists(path_);
  ASSIGN_OR_RETURN(file_, env_->Open(path_, is_new_ ? OpenMode::kCreate
                                                    : OpenMode::kReadWrite));
  return Status::Ok();
}

Status SyncedFile::Open(const LogPlace& place,
                        const std::optional<LogPlace>& found) {
  place_ = found;
  // A segment without entries is recorded only by its next sync, because its
  // creator may have stopped when it could not make the name durable.
  const bool is_unused = place.last_index < place.segment.first_index;
  if (place_ == place || is_unused) return UnlessExhausted(OpenFile());
  return Set(place);
}

Status SyncedFile::Set(const LogPlace& place) {
  if (place_ == place) return Status::Ok();
  if (Status written = Write(place); !written.ok()) {
    return UnlessExhausted(written);
  }
  place_ = place;
  is_dirty_ = true;
  if (++writes_ == kSlotWritesBeforeMapping) {
    window_ = AppendWindow::Of(file_.get(), map_anywhere_);
    if (window_ != nullptr) mapped_ = window_->PrepareHead(kSlotsBytes);
  }
  return Status::Ok();
}

// A system call writes both slots, which also gives a new file its size.
Status SyncedFile::Write(const LogPlace& place) {
  std::array<char, kSlotsBytes> slots;
  StoreSlot(place, slots.data());
  if (mapped_ != nullptr && !FaultDomain::CurrentIsBroken()) {
    char* const out = mapped_ + writes_ % 2 * kSlotBytes;
    const auto store = [&] { std::copy_n(slots.data(), kSlotBytes, out); };
    if (TryAccess(std::cref(store))) return Status::Ok();
    mapped_ = nullptr;
  }
  std::copy_n(slots.data(), kSlotBytes, &slots[kSlotBytes]);
  RETURN_IF_ERROR(OpenFile());
  return file_->WriteAt(0, {slots.data(), slots.size()});
}

Status SyncedFile::Sync() {
  if (!std::exchange(is_dirty_, false)) return Status::Ok();
  RETURN_IF_ERROR(UnlessExhausted(file_->Sync()));
  if (!std::exchange(is_new_, false)) return Status::Ok();
  return UnlessExhausted(env_->SyncDir(DirName(path_)));
}

}  // namespace strata::wal
