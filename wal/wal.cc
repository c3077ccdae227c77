#include "wal/wal.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/shortage.h"
#include "wal/format.h"
#include "wal/reader.h"
#include "wal/recovery.h"
#include "wal/resume.h"
#include "wal/segment_preparer.h"
#include "wal/synced_file.h"
#include "wal/writer.h"

namespace strata {
namespace {

using wal::SegmentName;

// The first records of a new log. `*crc` becomes their checksum.
std::string FirstHeader(std::string_view metadata, uint32_t* crc) {
  std::string header;
  wal::AppendCrcRecord(&header, 0);
  wal::AppendRecord(&header, wal::RecordType::kMetadata, metadata, crc);
  wal::AppendRecord(&header, wal::RecordType::kSnapshot,
                    wal::EncodeSnapshot(WalSnapshot{}), crc);
  return header;
}

// The directory of a new log must be missing or empty.
Status CheckFree(Env* env, const std::string& directory) {
  if (!env->Exists(directory)) return Status::Ok();
  ASSIGN_OR_RETURN(const std::vector<std::string> files, env->List(directory));
  if (files.empty()) return Status::Ok();
  return Status(
      Code::kAlreadyExists,
      Format("{}: cannot create a log: the directory already contains {}",
             directory, files[0]));
}

// Whether the segment follows the entry of `start`, and has the record of that
// snapshot before any entry. The segment before it is then not needed. The
// checksums are verified when the segment is read.
bool BeginsAt(Env* env, const std::string& directory, const SegmentName& name,
              const WalSnapshot& start) {
  constexpr uint64_t kHeadBytes = 4096;
  if (name.first_index != start.index + 1) return false;
  const auto file =
      env->Open(JoinPath(directory, name.ToString()), OpenMode::kReadOnly);
  const StatusOr<uint64_t> size = file.ok() ? (*file)->Size() : file.status();
  if (!size.ok()) return false;
  std::string head(std::min(*size, kHeadBytes), '\0');
  if (!(*file)->ReadAt(0, head.size(), head.data()).ok()) return false;
  for (uint64_t at = 0;;) {
    const wal::Frame frame = wal::ParseFrame(head, at);
    if (frame.kind != wal::Frame::Kind::kRecord ||
        frame.record.type == wal::RecordType::kEntry) {
      return false;
    }
    if (frame.record.type == wal::RecordType::kSnapshot) {
      const auto found = wal::DecodeSnapshot(frame.record.data);
      return found.ok() && found->index == start.index;
    }
    at += frame.bytes;
  }
}

}  // namespace

StatusOr<std::unique_ptr<Wal>> Wal::Create(Env* env,
                                           const std::string& directory,
                                           std::string_view metadata,
                                           const WalOptions& options,
                                           Logger* logger) {
  RETURN_IF_ERROR(CheckFree(env, directory));
  const std::string temporary = directory + ".tmp";
  RETURN_IF_ERROR(env->RemoveAll(temporary));
  RETURN_IF_ERROR(env->MakeDirs(temporary));

  wal::LogPlace end;
  const std::string header = FirstHeader(metadata, &end.crc);
  end.offset = header.size();
  wal::LockedLog log = {.files = {env, directory, {end.segment}}, .last = {}};
  ASSIGN_OR_RETURN(log.last,
                   env->Open(JoinPath(temporary, end.segment.ToString()),
                             OpenMode::kCreateNew));
  File* const file = log.last.get();
  RETURN_IF_ERROR(file->Lock());
  auto writer =
      std::make_unique<wal::Writer>(std::move(log), std::string(metadata),
                                    options, logger, end, raft::HardState{});

  RETURN_IF_ERROR(wal::WriteSmallSegment(file, header, options));
  if (options.fsync) {
    // Created here, so that its name needs no sync of its own.
    RETURN_IF_ERROR(
        env->Open(JoinPath(temporary, wal::kSyncedFile), OpenMode::kCreateNew)
            .status());
    RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(env->SyncDir(temporary));
  }
  RETURN_IF_ERROR(env->Rename(temporary, directory));
  if (options.fsync) RETURN_IF_ERROR(env->SyncDir(DirName(directory)));
  RETURN_IF_ERROR(writer->Init(std::nullopt));
  return writer;
}

StatusOr<std::unique_ptr<Wal>> Wal::Open(Env* env, const std::string& directory,
                                         const WalSnapshot& start,
                                         LogIndex durable_index,
                                         const WalOptions& options,
                                         Logger* logger, WalContent* content) {
  ASSIGN_OR_RETURN(wal::LockedLog log,
                   wal::LockLog(env, directory, OpenMode::kReadWrite));
  RETURN_IF_ERROR(log.files.CheckLastSegment());
  ASSIGN_OR_RETURN(
      std::vector<SegmentName> selected,
      wal::SelectSegments(log.files.names, directory, start.index));
  if (selected.size() > 1 && BeginsAt(env, directory, selected[1], start)) {
    selected.erase(selected.begin());
  }
  ASSIGN_OR_RETURN(
      wal::LogImage image,
      wal::ReadLog(log.files.With(std::move(selected)), start, durable_index,
                   options.max_batch_bytes, options.filter));
  if (options.accept) RETURN_IF_ERROR(options.accept(image.content));
  ASSIGN_OR_RETURN(std::unique_ptr<Wal> writer,
                   wal::ResumeLog(std::move(log), &image, options, logger));
  *content = std::move(image.content);
  return writer;
}

bool Wal::Exists(Env* env, const std::string& directory) {
  const StatusOr<std::vector<std::string>> files = env->List(directory);
  // When in doubt, the caller must not create a new log.
  if (IsShortage(files.status())) return env->Exists(directory);
  return files.ok() &&
         std::any_of(files->begin(), files->end(), [](const std::string& file) {
           return file.ends_with(".wal");
         });
}

StatusOr<std::vector<WalSnapshot>> Wal::ReadSnapshots(
    Env* env, const std::string& directory, LogIndex from) {
  ASSIGN_OR_RETURN(std::vector<SegmentName> names,
                   wal::ListSegments(env, directory));
  if (names.empty())
    return NotFoundError(Format("{}: no log found", directory));
  if (from > LogIndex(0)) {
    ASSIGN_OR_RETURN(names, wal::SelectSegments(names, directory, from));
  } else {
    names = wal::NewestRun(names);
  }
  wal::WalReader reader({env, directory, std::move(names)});
  std::vector<WalSnapshot> snapshots;
  LogIndex commit;
  while (reader.Next()) {
    const wal::Record& record = reader.record();
    if (record.type == wal::RecordType::kSnapshot) {
      ASSIGN_OR_RETURN(WalSnapshot snapshot, wal::DecodeSnapshot(record.data));
      snapshots.push_back(std::move(snapshot));
    } else if (record.type == wal::RecordType::kState) {
      ASSIGN_OR_RETURN(const raft::HardState state,
                       raft::DecodeHardState(record.data));
      commit = state.commit;
    }
  }
  if (!reader.in_last_segment()) RETURN_IF_ERROR(reader.status());
  std::erase_if(snapshots, [&](const WalSnapshot& snapshot) {
    return snapshot.index > commit;
  });
  return snapshots;
}

}  // namespace strata
