#include "wal/resume.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/shortage.h"
#include "wal/segment_preparer.h"

namespace strata::wal {
namespace {

constexpr size_t kKeptTornFiles = 4;
constexpr uint64_t kCopiedPieceBytes = 256 << 10;

// Writes the bytes [begin, end) of `from`, or zeros if that is null, into `to`
// at `offset`.
Status CopyRange(const File* from, uint64_t begin, uint64_t end, File* to,
                 uint64_t offset) {
  std::string piece;
  for (uint64_t at = begin; at < end; at += piece.size()) {
    piece.resize(std::min(kCopiedPieceBytes, end - at));
    if (from != nullptr) {
      RETURN_IF_ERROR(from->ReadAt(at, piece.size(), piece.data()));
    }
    RETURN_IF_ERROR(to->WriteAt(offset + (at - begin), piece));
  }
  return Status::Ok();
}

// The names of the saved torn ends, oldest first. They begin with a counter.
StatusOr<std::vector<std::string>> ListTornFiles(const LogFiles& files) {
  ASSIGN_OR_RETURN(auto names, files.env->List(files.directory));
  std::erase_if(names, [&](const std::string& name) {
    return !name.ends_with(kTornExtension) || !ParseHex16(name.substr(0, 16));
  });
  return names;
}

std::string TornSuffix(const LogPlace& end) {
  return "-after-entry-" + std::to_string(end.last_index.value()) +
         kTornExtension;
}

// Returns the path for the next torn end, after deleting the oldest ones.
StatusOr<std::string> NextTornPath(const LogFiles& files, const LogPlace& end) {
  ASSIGN_OR_RETURN(const auto names, ListTornFiles(files));
  for (size_t i = 0; i + kKeptTornFiles <= names.size(); ++i) {
    RETURN_IF_ERROR(files.env->Remove(JoinPath(files.directory, names[i])));
  }
  const uint64_t next =
      names.empty() ? 0 : *ParseHex16(names.back().substr(0, 16)) + 1;
  return JoinPath(files.directory, Hex16(next) + TornSuffix(end));
}

Status SaveTornBytes(const LockedLog& log, const LogImage& image,
                     const std::string& path) {
  Env* const env = log.files.env;
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kCreateNew));
  Status status = CopyRange(log.last.get(), image.end.offset, image.torn_end,
                            file.get(), 0);
  if (status.ok()) status = file->Sync();
  if (status.ok()) return env->SyncDir(log.files.directory);
  env->Remove(path).IgnoreError();
  return status;
}

// Saves everything after the last record, and then zeroes it. Does not sync the
// zeros. A full disk must not keep the log closed, because only an open log can
// free its space.
Status CutTail(const LockedLog& log, LogImage* image, Logger* logger) {
  if (image->torn_end == 0) return Status::Ok();
  ASSIGN_OR_RETURN(const std::string path, NextTornPath(log.files, image->end));
  const Status saved = SaveTornBytes(log, *image, path);
  if (saved.code() != Code::kResourceExhausted || IsShortage(saved)) {
    RETURN_IF_ERROR(saved);
  }
  std::optional<std::string>& text = image->content.cut_tail;
  text = text.value_or("") + (saved.ok() ? Format(", saved as {}", path)
                                         : ", not saved: the disk is full");
  RETURN_IF_ERROR(CopyRange(nullptr, image->end.offset, image->torn_end,
                            log.last.get(), image->end.offset));
  logger->Info("cut off the torn end of the log", {{"where", *text}});
  return Status::Ok();
}

// Makes the recovered records durable. Those after the synced place may be only
// in the page cache, if the previous process was killed before its sync or
// after a failed one. In the latter case another sync would do nothing, so the
// last batch is rewritten first.
Status SettleRecords(const LockedLog& log, const LogImage& image,
                     uint64_t max_batch_bytes) {
  const LogFiles& files = log.files;
  const uint64_t end = image.end.offset;
  const uint64_t begin =
      std::max(std::min(image.last, end - std::min(end, max_batch_bytes)),
               files.SyncedOffsetIn(image.end.segment));
  RETURN_IF_ERROR(CopyRange(log.last.get(), begin, end, log.last.get(), begin));
  RETURN_IF_ERROR(log.last->Sync());
  RETURN_IF_ERROR(files.env->SyncDir(files.directory));
  return files.env->SyncDir(DirName(files.directory));
}

}  // namespace

StatusOr<std::unique_ptr<Writer>> ResumeLog(LockedLog log, LogImage* image,
                                            const WalOptions& options,
                                            Logger* logger) {
  // First, because a spare segment's space may be needed below.
  RETURN_IF_ERROR(
      SegmentPreparer::RemoveLeftovers(log.files.env, log.files.directory));
  RETURN_IF_ERROR(CutTail(log, image, logger));
  WalContent& content = image->content;
  ASSIGN_OR_RETURN(const auto torn, ListTornFiles(log.files));
  content.ends_at_cut =
      image->torn_end != 0 ||
      (!torn.empty() && torn.back().ends_with(TornSuffix(image->end)));
  const bool durable = options.just_created && image->torn_end == 0 &&
                       image->end.last_index == LogIndex(0) &&
                       content.hard_state == raft::HardState{};
  if (options.fsync && !durable) {
    RETURN_IF_ERROR(SettleRecords(log, *image, options.max_batch_bytes));
  }
  // Linux may have cached the unused rest in units of megabytes, and would
  // count all of a unit as written with each record in it.
  log.last->DropCache(image->end.offset);
  const std::optional<LogPlace> synced = log.files.synced;
  auto writer =
      std::make_unique<Writer>(std::move(log), content.metadata, options,
                               logger, image->end, content.hard_state);
  RETURN_IF_ERROR(writer->Init(synced));
  return writer;
}

}  // namespace strata::wal
