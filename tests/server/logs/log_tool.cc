// For etcd_log_test.py, on the member directory of a stopped server:
//
//   log_tool reencode MEMBER   decodes every record and .snap file, encodes
//                              them again and compares the bytes
//   log_tool rewrite MEMBER SEGMENT_BYTES [release]
//                              rewrites the log and the newest .snap file;
//                              `release` omits the segments and .snap files
//                              that are not needed
//
// Prints its counts, one "name number" per line; exit code 1 on an error.

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"
#include "wal/format.h"
#include "wal/reader.h"
#include "wal/wal.h"

namespace strata {
namespace {

using wal::RecordType;

constexpr uint64_t kFileBytesMax = 1 << 30;

class Tool {
 public:
  explicit Tool(std::string member) : member_(std::move(member)) {}

  Status Reencode();
  Status Rewrite(uint64_t segment_bytes, bool release);

 private:
  Status ReencodeSegment(const wal::SegmentName& name);
  StatusOr<std::string> ReencodeData(const wal::Record& record);
  StatusOr<std::string> ReencodeEntry(std::string_view data);
  Status ReencodeSnap(const std::string& path);
  StatusOr<std::optional<snapshot::RaftSnapshot>> NewestSnap();
  Status MakeLog(const std::string& metadata, const WalContent& content,
                 const WalSnapshot& start, uint64_t segment_bytes,
                 bool release);

  std::string wal_path() const { return JoinPath(member_, "wal"); }
  std::string snap_path() const { return JoinPath(member_, "snap"); }

  Env* const env_ = Env::Posix();
  const std::string member_;
  uint32_t crc_ = 0;  // the running checksum of our encoder
  bool begun_ = false;
};

StatusOr<std::string> Tool::ReencodeEntry(std::string_view data) {
  ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(data));
  if (entry.type == raft::EntryType::kConfChange) {
    ASSIGN_OR_RETURN(const raft::ConfChange change,
                     raft::DecodeConfChange(entry.data));
    if (raft::EncodeConfChange(change) != entry.data) {
      return DataLossError("a ConfChange encodes to other bytes");
    }
    if (!change.context.empty()) {
      ASSIGN_OR_RETURN(const snapshot::MemberRecord member,
                       snapshot::DecodeMemberJson(change.context));
      if (snapshot::EncodeMemberJson(member) != change.context) {
        return DataLossError("a member's JSON encodes to " +
                             snapshot::EncodeMemberJson(member) + ", not " +
                             change.context);
      }
    }
    std::cout << "confchange 1\n";
  }
  return raft::EncodeEntry(entry);
}

StatusOr<std::string> Tool::ReencodeData(const wal::Record& record) {
  std::cout << wal::RecordTypeName(record.type) << " 1\n";
  if (record.type == RecordType::kEntry) return ReencodeEntry(record.data);
  if (record.type == RecordType::kState) {
    ASSIGN_OR_RETURN(const auto state, raft::DecodeHardState(record.data));
    return raft::EncodeHardState(state);
  }
  if (record.type == RecordType::kSnapshot) {
    ASSIGN_OR_RETURN(const auto snapshot, wal::DecodeSnapshot(record.data));
    return wal::EncodeSnapshot(snapshot);
  }
  return std::string(record.data);  // metadata is the server's
}

Status Tool::ReencodeSegment(const wal::SegmentName& name) {
  ASSIGN_OR_RETURN(
      const std::string bytes,
      ReadFile(env_, JoinPath(wal_path(), name.ToString()), kFileBytesMax));
  wal::WalReader reader({env_, wal_path(), {name}});
  std::string made;
  while (reader.Next()) {
    const wal::Record& record = reader.record();
    if (record.type == RecordType::kCrc) {
      std::cout << "crc 1\n";
      if (!begun_) crc_ = record.crc;  // etcd may have released those before
      begun_ = true;
      wal::AppendCrcRecord(&made, crc_);
      continue;
    }
    ASSIGN_OR_RETURN(const std::string data, ReencodeData(record));
    const bool marked = wal::HasSyncMark(bytes, name.sequence, made.size());
    wal::AppendRecord(&made, record.type, data, &crc_,
                      marked ? wal::SyncMark(name.sequence, made.size()) : 0);
  }
  RETURN_IF_ERROR(reader.status());
  if (made != bytes.substr(0, reader.offset())) {
    return DataLossError(reader.path() + " encodes to other bytes");
  }
  std::cout << "segments 1\nbytes " << made.size() << "\n";
  return Status::Ok();
}

Status Tool::ReencodeSnap(const std::string& path) {
  ASSIGN_OR_RETURN(const snapshot::RaftSnapshot snapshot,
                   snapshot::ReadSnapFile(env_, path));
  const std::string copy = JoinPath(snap_path(), "copy");
  RETURN_IF_ERROR(env_->MakeDirs(copy));
  RETURN_IF_ERROR(snapshot::WriteSnapFile(env_, copy, snapshot));
  ASSIGN_OR_RETURN(const auto names, env_->List(copy));
  ASSIGN_OR_RETURN(const std::string made,
                   ReadFile(env_, JoinPath(copy, names[0]), kFileBytesMax));
  ASSIGN_OR_RETURN(const std::string there,
                   ReadFile(env_, path, kFileBytesMax));
  RETURN_IF_ERROR(env_->RemoveAll(copy));
  if (made != there || !path.ends_with(names[0])) {
    return DataLossError(path + " encodes to other bytes");
  }
  ASSIGN_OR_RETURN(const snapshot::Membership membership,
                   snapshot::DecodeV2Store(snapshot.data));
  std::cout << "snapshots 1\n"
            << "v2theirs " << snapshot.data << "\n"
            << "v2ours " << snapshot::EncodeV2Store(membership, snapshot.index)
            << "\n";
  return Status::Ok();
}

Status Tool::Reencode() {
  ASSIGN_OR_RETURN(const auto segments, wal::ListSegments(env_, wal_path()));
  for (const auto& name : segments) RETURN_IF_ERROR(ReencodeSegment(name));
  ASSIGN_OR_RETURN(const auto names, env_->List(snap_path()));
  for (const std::string& name : names) {
    if (!name.ends_with(".snap")) continue;
    RETURN_IF_ERROR(ReencodeSnap(JoinPath(snap_path(), name)));
  }
  return Status::Ok();
}

StatusOr<std::optional<snapshot::RaftSnapshot>> Tool::NewestSnap() {
  ASSIGN_OR_RETURN(const auto records, Wal::ReadSnapshots(env_, wal_path()));
  std::vector<snapshot::DamagedSnapFile> damaged;
  return snapshot::LoadNewestSnapFile(
      env_, snap_path(),
      [&](Term term, LogIndex index) {
        return std::any_of(records.begin(), records.end(), [&](const auto& r) {
          return r.index == index && r.term == term;
        });
      },
      &damaged);
}

Status Tool::MakeLog(const std::string& metadata, const WalContent& content,
                     const WalSnapshot& start, uint64_t segment_bytes,
                     bool release) {
  const WalOptions options{.segment_bytes = segment_bytes};
  ASSIGN_OR_RETURN(auto wal, Wal::Create(env_, wal_path(), metadata, options,
                                         Logger::Null()));
  raft::HardState state = content.hard_state;
  for (const raft::Entry& entry : content.entries) {
    state.term = entry.term;
    state.commit = entry.index;
    wal->Append(std::span(&entry, 1), state);
    if (entry.index == start.index) wal->AppendSnapshot(start);
    RETURN_IF_ERROR(wal->Sync());
  }
  if (release) RETURN_IF_ERROR(wal->ReleaseTo(start.index, 1));
  std::cout << "segments " << wal->GetStats().segments << "\n";
  return Status::Ok();
}

Status Tool::Rewrite(uint64_t segment_bytes, bool release) {
  ASSIGN_OR_RETURN(const auto snap, NewestSnap());
  WalContent content;
  ASSIGN_OR_RETURN(auto wal,
                   Wal::Open(env_, wal_path(), WalSnapshot{}, LogIndex(0),
                             WalOptions{}, Logger::Null(), &content));
  wal.reset();
  WalSnapshot start;
  if (snap.has_value()) {
    start = {.index = snap->index, .term = snap->term};
    snapshot::RaftSnapshot made = *snap;
    ASSIGN_OR_RETURN(const snapshot::Membership membership,
                     snapshot::DecodeV2Store(made.data));
    made.data = snapshot::EncodeV2Store(membership, made.index);
    RETURN_IF_ERROR(snapshot::WriteSnapFile(env_, snap_path(), made));
    if (release)
      RETURN_IF_ERROR(snapshot::RemoveOldSnapFiles(env_, snap_path(), 1));
  }
  RETURN_IF_ERROR(env_->RemoveAll(wal_path()));
  return MakeLog(content.metadata, content, start, segment_bytes, release);
}

Status Run(const std::vector<std::string>& arguments) {
  if (arguments.size() >= 2 && arguments[0] == "reencode") {
    return Tool(arguments[1]).Reencode();
  }
  if (arguments.size() >= 3 && arguments[0] == "rewrite") {
    return Tool(arguments[1])
        .Rewrite(std::strtoull(arguments[2].c_str(), nullptr, 10),
                 arguments.size() > 3);
  }
  return InvalidArgumentError("usage: see the source");
}

}  // namespace
}  // namespace strata

int main(int argc, char** argv) {
  const strata::Status status =
      strata::Run(std::vector<std::string>(argv + 1, argv + argc));
  if (status.ok()) return 0;
  std::cerr << status << "\n";
  return 1;
}
