#include "wal/wal.h"

#include <algorithm>
#include <utility>

#include "base/shortage.h"
#include "wal/format.h"
#include "wal/reader.h"
#include "wal/recovery.h"
#include "wal/segment_preparer.h"
#include "wal/writer.h"

namespace strata {
namespace {

using wal::LogImage;
using wal::LogPoint;
using wal::Segment;
using wal::SegmentName;
using wal::SegmentPreparer;
using wal::Writer;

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
  return Status(Code::kAlreadyExists,
                directory +
                    ": cannot create a log: the directory already contains " +
                    files[0]);
}

// Makes the recovered records durable. They may be only in the page cache, if
// the previous process was killed before its sync or after a failed one. In the
// latter case another sync would do nothing, so the last batch is rewritten
// first.
Status SettleRecords(Env* env, const std::string& directory, File* tail,
                     const LogImage& image, uint64_t max_batch_bytes) {
  const uint64_t begin =
      std::min(image.last, image.end - std::min(image.end, max_batch_bytes));
  std::string batch(image.end - begin, '\0');
  RETURN_IF_ERROR(tail->ReadAt(begin, batch.size(), batch.data()));
  RETURN_IF_ERROR(tail->WriteAt(begin, batch));
  RETURN_IF_ERROR(tail->Sync());
  RETURN_IF_ERROR(env->SyncDir(directory));
  return env->SyncDir(DirName(directory));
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

// Adds the segments that precede `segments`, so that they can be released too.
std::vector<Segment> WithOlder(const std::vector<SegmentName>& names,
                               const std::string& directory,
                               std::vector<Segment> segments) {
  std::vector<Segment> all;
  for (const SegmentName& name : names) {
    if (name == segments.front().name) break;
    all.push_back(
        Segment{.name = name, .path = JoinPath(directory, name.ToString())});
  }
  std::move(segments.begin(), segments.end(), std::back_inserter(all));
  return all;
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

  LogPoint point;
  const std::string header = FirstHeader(metadata, &point.crc);
  Segment segment;
  const std::string name = segment.name.ToString();
  ASSIGN_OR_RETURN(segment.file,
                   env->Open(JoinPath(temporary, name), OpenMode::kCreateNew));
  segment.path = JoinPath(directory, name);
  RETURN_IF_ERROR(segment.file->Lock());
  File* file = segment.file.get();
  std::vector<Segment> segments;
  segments.push_back(std::move(segment));
  auto writer = std::make_unique<Writer>(env, directory, std::string(metadata),
                                         options, logger, std::move(segments),
                                         header.size(), point);

  RETURN_IF_ERROR(wal::WriteSmallSegment(file, header, options));
  if (options.fsync) {
    RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(env->SyncDir(temporary));
  }
  RETURN_IF_ERROR(env->Rename(temporary, directory));
  if (options.fsync) RETURN_IF_ERROR(env->SyncDir(DirName(directory)));
  RETURN_IF_ERROR(writer->Init());
  return writer;
}

StatusOr<std::unique_ptr<Wal>> Wal::Open(Env* env, const std::string& directory,
                                         const WalSnapshot& start,
                                         LogIndex durable_index,
                                         const WalOptions& options,
                                         Logger* logger, WalContent* content) {
  ASSIGN_OR_RETURN(const std::vector<SegmentName> names,
                   wal::ListSegments(env, directory));
  ASSIGN_OR_RETURN(std::vector<SegmentName> selected,
                   wal::SelectSegments(names, directory, start.index));
  if (selected.size() > 1 && BeginsAt(env, directory, selected[1], start)) {
    selected.erase(selected.begin());
  }
  ASSIGN_OR_RETURN(
      std::vector<Segment> segments,
      wal::OpenSegments(env, directory, selected, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(LogImage image,
                   wal::ReadLog(std::move(segments), start, durable_index,
                                options.max_batch_bytes, options.filter));
  if (options.accept) RETURN_IF_ERROR(options.accept(image.content));
  File* const tail = image.segments.back().file.get();
  RETURN_IF_ERROR(CutTail(tail, image));
  const bool durable = options.just_created && image.torn_end == 0 &&
                       image.last_index == LogIndex(0) &&
                       image.content.hard_state == raft::HardState{};
  if (options.fsync && !durable) {
    RETURN_IF_ERROR(
        SettleRecords(env, directory, tail, image, options.max_batch_bytes));
  }
  // Linux may have cached the unused rest in units of megabytes, and would
  // count all of a unit as written with each record in it.
  tail->DropCache(image.end);
  RETURN_IF_ERROR(SegmentPreparer::RemoveLeftovers(env, directory));
  const LogPoint point{.crc = image.crc,
                       .last_index = image.last_index,
                       .hard_state = image.content.hard_state};
  auto writer = std::make_unique<Writer>(
      env, directory, image.content.metadata, options, logger,
      WithOlder(names, directory, std::move(image.segments)), image.end, point);
  RETURN_IF_ERROR(writer->Init());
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
  if (names.empty()) return NotFoundError(directory + ": no log found");
  if (from > LogIndex(0)) {
    ASSIGN_OR_RETURN(names, wal::SelectSegments(names, directory, from));
  } else {
    names = wal::NewestRun(names);
  }
  ASSIGN_OR_RETURN(
      std::vector<Segment> segments,
      wal::OpenSegments(env, directory, names, OpenMode::kReadOnly));
  wal::WalReader reader(std::move(segments));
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
