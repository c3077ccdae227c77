#include "raft/shell/leadership/log_spill.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "raft/log_storage.h"

namespace strata::raft {
namespace {

constexpr uint64_t kChunkBytes = 256 << 10;
constexpr uint64_t kShareOfFreeSpace = 4;
constexpr size_t kSizeBytes = 8;
// The name begins with "db.tmp", because etcd removes such files at its start,
// in case a crash leaves this one behind.
constexpr std::string_view kFileName = "db.tmp.log";

}  // namespace

LogSpill::LogSpill(Env* env, const std::string& directory, Loop* background,
                   Logger* logger)
    : env_(env),
      directory_(directory),
      logger_(logger),
      reclaimer_(background) {}

Term LogSpill::TermAt(LogIndex index) const {
  return std::prev(terms_.upper_bound(index))->second;
}

void LogSpill::Add(const Entry& entry, Term before) {
  Status status;
  if (empty()) {
    first_ = end_ = entry.index;
    terms_[entry.index - 1] = before;
    open_ = {.first = entry.index};
    status = Create();
  }
  CHECK_EQ(entry.index, end_);
  ++end_;
  if (entry.term != before) terms_[entry.index] = entry.term;
  const std::string encoded = EncodeEntry(entry);
  AppendBig64(&unwritten_, encoded.size());
  unwritten_ += encoded;
  if (status.ok() && unwritten_.size() >= kChunkBytes) status = WriteChunk();
  if (status.ok()) return;
  logger_->Warn(
      "cannot keep the log that follows a snapshot; its receiver will need "
      "another one",
      {{"directory", directory_}, {"error", status}});
  Clear();
}

Status LogSpill::Create() {
  ASSIGN_OR_RETURN(const uint64_t free, env_->FreeBytes(directory_));
  max_bytes_ = free / kShareOfFreeSpace;
  const std::string path = JoinPath(directory_, kFileName);
  ASSIGN_OR_RETURN(file_, env_->Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(env_->Remove(path));
  logger_->Info("keeping the log on disk for the receiver of a snapshot",
                {{"first-index", first_.value()}, {"max-bytes", max_bytes_}});
  return Status::Ok();
}

Status LogSpill::WriteChunk() {
  open_.bytes = unwritten_.size();
  open_.crc = crc32c::Value(unwritten_);
  if (open_.offset + open_.bytes > max_bytes_) {
    return ResourceExhaustedError(
        "it has outgrown a quarter of the free disk space");
  }
  RETURN_IF_ERROR(file_->WriteAt(open_.offset, unwritten_));
  // Start writing now. If dirty pages piled up, flushing them all together
  // would delay the syncs of the write-ahead log.
  file_->StartWriteback();
  chunks_.push_back(open_);
  open_ = {.first = end_, .offset = open_.offset + open_.bytes};
  unwritten_.clear();
  return Status::Ok();
}

Status LogSpill::Load(LogIndex index) const {
  if (!cached_.empty() && cached_.front().index <= index &&
      index <= cached_.back().index) {
    return Status::Ok();
  }
  cached_.clear();
  std::string read;
  std::string_view bytes = unwritten_;
  if (index < open_.first) {
    const Chunk& chunk =
        *std::prev(std::ranges::upper_bound(chunks_, index, {}, &Chunk::first));
    read.resize(chunk.bytes);
    RETURN_IF_ERROR(file_->ReadAt(chunk.offset, read.size(), read.data()));
    if (crc32c::Value(read) != chunk.crc) {
      return DataLossError(Format("{} offset {}: checksum mismatch",
                                  JoinPath(directory_, kFileName),
                                  chunk.offset));
    }
    bytes = read;
  }
  while (!bytes.empty()) {
    const uint64_t size = LoadBig64(bytes.data());
    ASSIGN_OR_RETURN(Entry entry, DecodeEntry(bytes.substr(kSizeBytes, size)));
    cached_.push_back(std::move(entry));
    bytes.remove_prefix(kSizeBytes + size);
  }
  return Status::Ok();
}

Status LogSpill::Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                         std::vector<Entry>* entries) const {
  if (const Status loaded = Load(low); !loaded.ok()) {
    logger_->Warn(
        "cannot read the log that follows a snapshot; its receiver will get "
        "another one",
        {{"error", loaded}});
    return OutOfRangeError(loaded.message());
  }
  uint64_t bytes = 0;
  for (size_t at = low - cached_.front().index; at < cached_.size(); ++at) {
    const Entry& entry = cached_[at];
    bytes += EntryBytes(entry);
    if (entry.index >= high || (bytes > max_bytes && entry.index > low)) break;
    entries->push_back(entry);
  }
  return Status::Ok();
}

void LogSpill::ReleaseTo(LogIndex index) {
  if (empty() || index < first_) return;
  if (index >= end_ - 1) return Clear();
  first_ = index + 1;
  while (chunks_.size() > 1 && chunks_[1].first <= first_) chunks_.pop_front();
}

void LogSpill::Clear() {
  if (empty()) return;
  first_ = end_;
  terms_.clear();
  chunks_.clear();
  cached_.clear();
  std::string().swap(unwritten_);
  if (file_ != nullptr) reclaimer_.Add(std::move(file_));
}

}  // namespace strata::raft
