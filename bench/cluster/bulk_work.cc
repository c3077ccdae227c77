#include "bench/cluster/bulk_work.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <utility>
#include <vector>

#include "base/format.h"
#include "bench/measure/clock.h"
#include "engine/btree/zstd/codec.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr uint64_t kWritebackBytes = 1 << 20;
constexpr uint64_t kCodecTrainingBytes = 1 << 20;
constexpr uint64_t kCodecSampleBytes = 32 << 20;

}  // namespace

StatusOr<std::shared_ptr<BulkFile>> BulkFile::Create(std::string path) {
  const int fd =
      open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return ErrnoError(Format("cannot create {}", path), errno);
  return std::make_shared<BulkFile>(std::move(path), fd);
}

BulkFile::~BulkFile() {
  close(fd_);
  unlink(path_.c_str());
}

Status BulkFile::Append(std::string_view data) {
  while (!data.empty()) {
    const ssize_t written = write(fd_, data.data(), data.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return ErrnoError(Format("cannot write {}", path_), errno);
    data.remove_prefix(static_cast<size_t>(written));
    bytes_ += static_cast<uint64_t>(written);
  }
  if (bytes_ - started_ < kWritebackBytes) return Status::Ok();

  sync_file_range(fd_, static_cast<off_t>(started_), 0, SYNC_FILE_RANGE_WRITE);
  if (const auto length = static_cast<off_t>(started_ - dropped_); length > 0) {
    const auto from = static_cast<off_t>(dropped_);
    if (sync_file_range(fd_, from, length, SYNC_FILE_RANGE_WAIT_AFTER) != 0 &&
        (errno == EIO || errno == ENOSPC)) {
      return ErrnoError(Format("cannot write {}", path_), errno);
    }
    posix_fadvise(fd_, from, length, POSIX_FADV_DONTNEED);
  }
  dropped_ = std::exchange(started_, bytes_);
  return Status::Ok();
}

Status BulkFile::Sync() {
  if (fsync(fd_) != 0)
    return ErrnoError(Format("cannot sync {}", path_), errno);
  posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED);
  return Status::Ok();
}

bool SnapshotSaver::OnMessage(std::string_view bytes) {
  constexpr uint32_t kRemainingBytes = 2, kBlob = 3;
  const Status status = file_->Append(client::BytesIn(bytes, kBlob));
  if (!status.ok()) End(status);
  const auto saved = static_cast<double>(file_->bytes());
  const auto remaining =
      static_cast<double>(client::NumberIn(bytes, kRemainingBytes));
  progress_ = saved / std::max(1.0, saved + remaining);
  return status.ok();
}

void SnapshotSaver::End(const Status& status) {
  Status outcome = status.ok() ? file_->Sync() : status;
  const MutexLock lock(&mutex_);
  if (!outcome_) outcome_ = std::move(outcome);
}

std::optional<Status> SnapshotSaver::outcome() {
  const MutexLock lock(&mutex_);
  return outcome_;
}

Status AwaitIdleDisk(const std::string& path,
                     const std::function<Status()>& after_probe) {
  constexpr auto kSlowSync = std::chrono::milliseconds(50);
  constexpr auto kIdleTime = std::chrono::seconds(2);
  const Clock::time_point deadline = Clock::now() + std::chrono::minutes(2);
  ASSIGN_OR_RETURN(const auto probe, BulkFile::Create(path));
  for (Clock::time_point busy = Clock::now();
       Clock::now() < std::min(busy + kIdleTime, deadline);) {
    const Clock::time_point start = Clock::now();
    RETURN_IF_ERROR(probe->Append("x"));
    RETURN_IF_ERROR(probe->Sync());
    if (Clock::now() > start + kSlowSync) busy = Clock::now();
    RETURN_IF_ERROR(after_probe());
  }
  return Status::Ok();
}

Status CopyBulkFile(const std::string& from, BulkFile* to,
                    const std::function<Status()>& after_piece) {
  std::ifstream in(from, std::ios::binary);
  std::string piece(4 * kWritebackBytes, '\0');
  while (in) {
    in.read(piece.data(), static_cast<std::streamsize>(piece.size()));
    RETURN_IF_ERROR(
        to->Append({piece.data(), static_cast<size_t>(in.gcount())}));
    RETURN_IF_ERROR(after_piece());
  }
  return in.eof() ? to->Sync()
                  : UnavailableError(Format("cannot read {}", from));
}

StatusOr<CodecSpeed> MeasureCodec(
    const std::function<std::string(uint64_t)>& value, uint64_t count) {
  namespace btree = engine::btree;
  uint64_t next = 0, bytes = 0;
  const auto take = [&](uint64_t most_bytes) {
    std::vector<std::string> rows;
    for (bytes = 0; rows.size() < count && bytes < most_bytes;) {
      bytes += rows.emplace_back(value(next++)).size();
    }
    return rows;
  };
  btree::Samples samples;
  for (const std::string& row : take(kCodecTrainingBytes)) samples.Add({}, row);
  btree::RowCompressor compressor(btree::DictionaryId::kNone, "");
  btree::RowDecompressor::Dictionaries dictionaries;
  if (const auto trained =
          btree::DictionaryTrainer().TrainBetter(samples, &compressor)) {
    constexpr btree::DictionaryId kId{1};
    compressor = btree::RowCompressor(kId, *trained);
    ASSIGN_OR_RETURN(dictionaries[kId],
                     btree::RowDecompressor::LoadDictionary(*trained));
  }
  const btree::RowDecompressor decompressor(std::move(dictionaries));
  std::vector<std::string> rows = take(kCodecSampleBytes);
  std::vector<btree::StoredRow> stored;
  stored.reserve(rows.size());
  uint64_t stored_bytes = 1;  // never divides by zero
  const Clock::time_point start = Clock::now();
  for (std::string& row : rows) {
    ASSIGN_OR_RETURN(btree::StoredRow made, compressor.Compress({}, row));
    made.bytes = row.assign(made.bytes);
    stored_bytes += stored.emplace_back(made).bytes.size();
  }
  const Clock::time_point compressed = Clock::now();
  std::string buffer;
  for (const btree::StoredRow& row : stored) {
    RETURN_IF_ERROR(decompressor.Decompress(row, &buffer).status());
  }
  const auto per_second = [bytes](Duration time) {
    return static_cast<double>(bytes) / Seconds(std::max(time, Duration(1)));
  };
  return CodecSpeed{.ratio = 1.0 * bytes / stored_bytes,
                    .compress = per_second(compressed - start),
                    .decompress = per_second(Clock::now() - compressed)};
}

}  // namespace strata::bench
