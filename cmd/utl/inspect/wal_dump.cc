#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/inspect/commands.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/readers/describe.h"
#include "cmd/utl/readers/log_walk.h"
#include "wal/kinds.h"

namespace strata::utl {
namespace {

using Kind = LogPiece::Kind;

struct WalDumpArguments {
  Target target;
  std::string type;
  uint64_t from = 0;
  uint64_t limit = 0;
};

// The decoded fields of a record.
struct Parts {
  Json index = {};
  Json term = {};
  std::string meaning = {};
};

std::string CrcText(uint32_t crc) {
  std::string bytes(sizeof crc, '\0');
  StoreBig32(bytes.data(), crc);
  return ToHex(bytes);
}

std::string MetadataText(std::string_view data) {
  if (!wal::IsStoreLog(data)) return std::string(data);
  wire::Reader reader(data);
  wire::Field field;
  std::string text;
  while (reader.Next(&field)) {
    if (field.number == 1) text += Format("member {}", HexId(field.varint));
    if (field.number == 2) text += Format(", cluster {}", HexId(field.varint));
  }
  return reader.ok() ? text : Printable(data);
}

std::string IdsText(const char* what, const std::vector<MemberId>& ids) {
  std::string text;
  for (const MemberId id : ids) text += " " + HexId(id.value());
  return text.empty() ? "" : Format(", {}{}", what, text);
}

// Describes one entry of the log for printing. Unless the log belongs to a
// key-value store, the entry's data is a program's own, and is not decoded.
Parts EntryParts(std::string_view data, bool is_of_store) {
  const auto entry = raft::DecodeEntry(data);
  if (!entry.ok()) return {nullptr, nullptr, entry.status().message()};
  std::string meaning =
      is_of_store ? DescribeEntry(*entry) : Printable(entry->data, 200);
  if (entry->type != raft::EntryType::kNormal) {
    meaning = Format("{}: {}", EntryTypeName(entry->type), meaning);
  }
  return {entry->index.value(), entry->term.value(), meaning};
}

Parts StateParts(std::string_view data) {
  const auto state = raft::DecodeHardState(data);
  if (!state.ok()) return {nullptr, nullptr, state.status().message()};
  return {
      nullptr, state->term.value(),
      Format("vote {}, commit {}", HexId(state->vote.value()), state->commit)};
}

Parts SnapshotParts(std::string_view data, std::string_view metadata) {
  const auto snapshot = wal::DecodeSnapshot(data);
  if (!snapshot.ok()) return {nullptr, nullptr, snapshot.status().message()};
  std::string meaning = "the state up to here is in a .snap file";
  if (metadata == wal::kProgramLog)
    meaning = "the records up to here are dropped";
  if (snapshot->index == LogIndex()) meaning = "the beginning";
  if (snapshot->conf_state) {
    meaning += IdsText("voters", snapshot->conf_state->voters) +
               IdsText("learners", snapshot->conf_state->learners);
  }
  return {snapshot->index.value(), snapshot->term.value(), meaning};
}

Parts RecordParts(const wal::Record& record, std::string_view metadata) {
  switch (record.type) {
    case wal::RecordType::kMetadata:
      return {nullptr, nullptr, MetadataText(record.data)};
    case wal::RecordType::kEntry:
      return EntryParts(record.data, wal::IsStoreLog(metadata));
    case wal::RecordType::kState:
      return StateParts(record.data);
    case wal::RecordType::kCrc:
      return {nullptr, nullptr, "checksum of the previous segments"};
    case wal::RecordType::kSnapshot:
      return SnapshotParts(record.data, metadata);
  }
  return {nullptr, nullptr, "unknown type"};
}

class Dumper {
 public:
  Dumper(const Context& context, const WalDumpArguments& options)
      : options_(options),
        faults_(context),
        rows_(context, {{"segment", 7},
                        {"offset", 9},
                        {"bytes", 7},
                        {"type", 8},
                        {"crc", 8},
                        {"index", 6},
                        {"term", 4},
                        {"meaning", 0}}) {}

  bool Add(const LogPiece& piece) {
    if (piece.kind == Kind::kRecord) return AddRecord(piece);
    if (piece.kind == Kind::kDamaged) faults_.Add(piece.fault);
    if (!options_.type.empty()) return true;
    if (piece.kind == Kind::kZeros) {
      AddRow(piece, "zeros", nullptr, {.meaning = "not used yet"});
    } else if (piece.kind == Kind::kTorn) {
      AddRow(
          piece, "torn", nullptr,
          {.meaning = "a torn write; the next open saves it and cuts it off"});
    } else {
      AddRow(piece, "damaged", nullptr, {.meaning = piece.fault.message()});
    }
    return true;
  }

  Status Finish(const std::string& path, const Status& walked) {
    rows_.Finish();
    RETURN_IF_ERROR(walked);
    return faults_.Result(path);
  }

 private:
  bool AddRecord(const LogPiece& piece) {
    const std::string type(wal::RecordTypeName(piece.record->type));
    if (piece.record->type == wal::RecordType::kMetadata)
      metadata_ = piece.record->data;
    if (!options_.type.empty() && options_.type != type) return true;
    const Parts parts = RecordParts(*piece.record, metadata_);
    if (options_.from > 0 && (!parts.index.is_number() ||
                              parts.index.get<uint64_t>() < options_.from)) {
      return true;
    }
    AddRow(piece, type, CrcText(piece.record->crc), parts);
    return options_.limit == 0 || ++shown_ < options_.limit;
  }

  void AddRow(const LogPiece& piece, const std::string& type, const Json& crc,
              const Parts& parts) {
    rows_.Add({piece.segment.sequence, piece.offset, piece.bytes, type, crc,
               parts.index, parts.term, parts.meaning});
  }

  const WalDumpArguments& options_;
  FaultLog faults_;
  Rows rows_;
  std::string metadata_;
  uint64_t shown_ = 0;
};

Status DumpLog(const Context& context, const WalDumpArguments& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   WalPath(context.env, options.target));
  // Fail on a locked log before the header is printed: --timeout may retry.
  ASSIGN_OR_RETURN(const wal::LockedLog log, LockToRead(context, path));
  Dumper dumper(context, options);
  const Status walked = WalkLog(context, log.files, [&](const LogPiece& piece) {
    return dumper.Add(piece);
  });
  return dumper.Finish(path, walked);
}

}  // namespace

void AddWalDump(Command* wal) {
  auto options = std::make_shared<WalDumpArguments>();
  Command* command =
      wal->Add("dump", "Print every record with its position and content");
  AddTarget(command, &options->target, "DIRECTORY");
  command->flags.AddChoice("type", &options->type,
                           {"metadata", "entry", "state", "crc", "snapshot"},
                           "Only records of this type");
  command->flags.Add("from", &options->from,
                     "Only entries and snapshots from this index on");
  command->flags.Add("limit", &options->limit, "Maximum number of records");
  command->notes =
      "DIRECTORY is member/wal or a data directory. The last line shows\n"
      "whether zeros, a torn write or damage follow the last record. Example,\n"
      "the requests from entry 100 on:\n\n"
      "  stratautl wal dump --type entry --from 100 --data-dir data";
  SetRun(command, options, DumpLog);
}

}  // namespace strata::utl
