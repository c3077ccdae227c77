#include "wal/program/records.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "raft/entry_view.h"
#include "wal/kinds.h"
#include "wal/program/space.h"
#include "wal/reader.h"

namespace strata::wal {
namespace {

// Returns false if the entry is not the next one.
bool AddEntry(const WalReader& reader, ProgramImage* image) {
  LogIndex& last = image->log.end.last_index;
  if (DecodeProgramRecord(reader.record().data).position != last.value() + 1)
      [[unlikely]] {
    return false;
  }
  ++last;
  image->places.Add({reader.segment(), reader.offset() + reader.record_bytes(),
                     reader.crc(), last});
  return true;
}

// No checksum covers a record's type, so each record must fit its type.
Status AddOtherRecord(const Record& record, ProgramImage* image) {
  LogImage& log = image->log;
  if (record.type == RecordType::kState) {
    ASSIGN_OR_RETURN(image->first, FirstPositionOf(record.data));
    log.content.hard_state = {.term = kOnlyTerm,
                              .commit = LogIndex(image->first - 1)};
  } else if (record.type == RecordType::kSnapshot) {
    // A rescued log may begin after its first position.
    ASSIGN_OR_RETURN(const WalSnapshot drop, DecodeSnapshot(record.data));
    log.end.last_index = std::max(log.end.last_index, drop.index);
  } else if (record.type != RecordType::kCrc &&
             (record.type != RecordType::kMetadata ||
              record.data != kProgramLog)) {
    return DataLossError(
        Format("unexpected record of type {}", RecordTypeName(record.type)));
  }
  return Status::Ok();
}

// The second record of a segment shows the kind of log.
bool IsOfOtherLog(const LogFiles& files) {
  WalReader reader(files.With({files.names.back()}));
  return reader.Next() && reader.Next() &&
         reader.record().type == RecordType::kMetadata &&
         reader.record().data != kProgramLog;
}

}  // namespace

ProgramRecord DecodeAnyProgramRecord(std::string_view entry) {
  const std::optional<raft::EntryView> view = raft::ViewEntry(entry);
  if (!view || view->term != kOnlyTerm ||
      view->type != raft::EntryType::kNormal)
    return {};
  return {view->index.value(), view->data};
}

StatusOr<uint64_t> FirstPositionOf(std::string_view state) {
  ASSIGN_OR_RETURN(const auto decoded, raft::DecodeHardState(state));
  if (decoded.term != kOnlyTerm) return DataLossError("invalid state record");
  return decoded.commit.value() + 1;
}

void AppendDrop(Wal* wal, uint64_t first) {
  const LogIndex dropped(first - 1);
  wal->AppendSnapshot({.index = dropped, .term = kOnlyTerm});
  wal->AppendHardState({.term = kOnlyTerm, .commit = dropped});
}

Status MakeEmptyDirectory(Env* env, const std::string& path) {
  RETURN_IF_ERROR(env->MakeDirs(path));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(path));
  for (const std::string& name : names) {
    if (name == "lost+found" ||
        name.starts_with(std::string(kLogFolder) + ".tmp"))
      continue;
    return FailedPreconditionError(
               Format("{} has no log, but {}; choose an empty directory", path,
                      Printable(name)))
        .WithReason(Reason::kDirectoryNotEmpty);
  }
  return Status::Ok();
}

StatusOr<ProgramImage> ReadProgramLog(const LogFiles& files) {
  RETURN_IF_ERROR(files.CheckLastSegment());
  if (files.names.empty()) {
    return DataLossError(Format("{} has no log segment", files.directory))
        .WithReason(Reason::kLogSegmentMissing);
  }
  if (IsOfOtherLog(files)) {
    return FailedPreconditionError(Format(
        "{} is the log of a store or of a Raft group; choose another directory",
        files.directory));
  }
  WalReader reader(files.With(NewestRun(files.names)));
  const SegmentName oldest = reader.segment();
  const uint64_t begin = std::max<uint64_t>(oldest.first_index.value(), 1);
  ProgramImage image;
  image.log.content.metadata = kProgramLog;
  image.log.end.last_index = LogIndex(begin - 1);
  while (reader.Next()) {
    image.log.last = reader.offset();
    if (reader.record().type != RecordType::kEntry) {
      const Status added = AddOtherRecord(reader.record(), &image);
      if (!added.ok()) return added.WithContext(reader.where());
    } else if (!AddEntry(reader, &image)) {
      return DataLossError(Format("{}: expected the record at position {}",
                                  reader.where(),
                                  image.log.end.last_index.value() + 1));
    }
  }
  RETURN_IF_ERROR(image.log.SetEnd(&reader, WalOptions().max_batch_bytes));
  ASSIGN_OR_RETURN(const uint64_t first,
                   ReadDroppedFile(files.env, files.directory));
  image.first = std::max(image.first, first);
  if (image.first < begin) {
    return DataLossError(Format("{} offset 0: the preceding segment is "
                                "missing, with records before position {}",
                                files.PathOf(oldest), begin))
        .WithReason(Reason::kLogSegmentMissing);
  }
  if (image.first > image.log.end.last_index.value() + 1) {
    return DataLossError(
        Format("{}: the log ends before position {}, which it once had",
               reader.where(), image.first - 1));
  }
  return image;
}

}  // namespace strata::wal
