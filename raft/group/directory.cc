#include "raft/group/directory.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/limits.h"
#include "raft/group/layout.h"
#include "raft/group/roster.h"
#include "raft/shell/incoming_snapshot.h"
#include "wal/kinds.h"
#include "wal/newest_snapshot.h"

namespace strata::raft {
namespace {

// The identity file consists of this magic string, the incarnation, the group's
// ID, the member's name, and the CRC-32C of all that. Each number takes eight
// bytes, little-endian.
constexpr std::string_view kIdentityMagic = "STRATAG1";
constexpr size_t kIdentityNameAt = 24;

Status WriteIdentity(const GroupDirectory& dir) {
  std::string bytes(kIdentityMagic);
  AppendLittle64(&bytes, dir.identity.incarnation);
  AppendLittle64(&bytes, dir.identity.group);
  bytes += dir.identity.name;
  AppendLittle64(&bytes, crc32c::Value(bytes));
  return WriteFileAtomically(dir.env, JoinPath(dir.path, layout::kIdentity),
                             bytes);
}

StatusOr<Identity> ReadIdentity(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(env, path, 4096));
  const size_t end = std::max(bytes.size(), size_t{8}) - 8;
  if (end <= kIdentityNameAt ||
      LoadLittle64(&bytes[end]) != crc32c::Value({bytes.data(), end})) {
    return DataLossError(Format("{} offset 0: checksum mismatch", path));
  }
  if (!bytes.starts_with(kIdentityMagic)) {
    return FailedPreconditionError(
               Format("{} is from a later version of Strata", path))
        .WithReason(Reason::kUnsupportedFormat);
  }
  return Identity{.name = bytes.substr(kIdentityNameAt, end - kIdentityNameAt),
                  .incarnation = LoadLittle64(&bytes[8]),
                  .group = LoadLittle64(&bytes[16])};
}

// Nothing is written into a directory that is in use for anything else.
Status CheckNotForeign(Env* env, const std::string& path) {
  if (!env->Exists(path) || env->Exists(JoinPath(path, layout::kIdentity)))
    return Status::Ok();
  // A member makes its identity durable before it creates its log.
  if (env->Exists(JoinPath(path, layout::kLock)) &&
      Wal::Exists(env, JoinPath(path, layout::kWal))) {
    return DataLossError(
        Format("{} is missing, but the directory has a member's log",
               JoinPath(path, layout::kIdentity)));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(path));
  for (const std::string& name : names) {
    if (name == "lost+found" || name.starts_with(layout::kIdentity)) continue;
    return FailedPreconditionError(
               Format("{} is not the directory of a Raft group: it has {}; "
                      "choose an empty directory",
                      path,
                      env->Exists(JoinPath(path, "member/wal"))
                          ? "a key-value store"
                          : Format("{}, but no {}", Printable(name),
                                   layout::kIdentity)))
        .WithReason(Reason::kDirectoryNotEmpty);
  }
  return Status::Ok();
}

// Fails if the log has been used, although the identity has no group. The first
// term has no election and no leader, so any vote, and any entry from a leader,
// comes with a later one. Changes nothing.
Status CheckLogUnused(const GroupDirectory& dir, Logger* logger) {
  const std::string path = JoinPath(dir.path, layout::kWal);
  if (!Wal::Exists(dir.env, path)) return Status::Ok();
  std::optional<Term> term;
  const WalOptions only_read = {.accept = [&term](const WalContent& content) {
    term = content.hard_state.term;
    return Status(Code::kCanceled, "the log is only read");
  }};
  WalSnapshot start;
  WalContent content;
  const auto opened = wal::OpenAtNewestSnapshot(dir.env, path, only_read,
                                                logger, &start, &content);
  if (!term.has_value()) return opened.status();
  if (*term <= Term(1)) return Status::Ok();
  return DataLossError(
      Format("{} is an old copy: it names no group, but the log in {} has "
             "reached term {}",
             JoinPath(dir.path, layout::kIdentity), path, term->value()));
}

// Creates the log of a new member. All founders (the group's initial members)
// begin with the same committed entries, one for each founder. A member that
// joins later gets those entries from the leader.
Status CreateLog(const GroupDirectory& dir, const RaftGroupOptions& options,
                 const WalOptions& wal_options) {
  const std::string path = JoinPath(dir.path, layout::kWal);
  RETURN_IF_ERROR(dir.env->RemoveAll(path));
  RETURN_IF_ERROR(dir.env->MakeDirs(dir.SnapPath()));
  ASSIGN_OR_RETURN(const auto wal, Wal::Create(dir.env, path, wal::kGroupLog,
                                               wal_options, options.logger));
  if (options.join) return Status::Ok();
  std::vector<Entry> entries;
  for (const auto& [name, address] : options.peers) {
    const SeatChange change = {SeatChange::Kind::kFound, name, address};
    entries.push_back({.term = Term(1),
                       .index = LogIndex(entries.size() + 1),
                       .type = EntryType::kConfChange,
                       .data = EncodeConfChange(change.ToConfChange(0))});
  }
  wal->Append(entries, {.term = Term(1), .commit = entries.back().index});
  return wal->Sync();
}

// Loads the newest snapshot that the log records, and fails if it is not
// intact. Falling back to an older snapshot is unsafe, because the entries that
// follow it may have been deleted.
Status ReadSnapshot(GroupDirectory* dir, const WalSnapshot& newest) {
  if (newest.index == LogIndex()) return Status::Ok();
  std::vector<snapshot::DamagedSnapFile> damaged;
  ASSIGN_OR_RETURN(auto found, snapshot::LoadNewestSnapFile(
                                   dir->env, dir->SnapPath(),
                                   [&](Term term, LogIndex index) {
                                     return index == newest.index &&
                                            term == newest.term;
                                   },
                                   &damaged));
  if (!found) {
    if (!damaged.empty()) return damaged.back().error;
    return DataLossError(Format("{} lacks the .snap file of entry {}",
                                dir->SnapPath(), newest.index));
  }
  dir->snapshot = *std::move(found);
  return Status::Ok();
}

Status OpenLog(GroupDirectory* dir, const RaftGroupOptions& options,
               Loop* background) {
  constexpr uint64_t kLeastSegmentBytes = 64 << 10;
  // The log's segments are prepared in the background, and a writer that
  // outruns that work waits for each new one. Small segments keep the wait
  // short.
  WalOptions wal_options = {.segment_bytes = std::clamp(
                                options.snapshot_bytes / 8, kLeastSegmentBytes,
                                limits::kLogSegmentBytes)};
  // A member that has no group yet has neither voted nor acknowledged an entry.
  // So its log can be recreated, which lets a user correct the options after a
  // failed start.
  if (dir->identity.group == 0) {
    RETURN_IF_ERROR(CheckLogUnused(*dir, options.logger));
    RETURN_IF_ERROR(CreateLog(*dir, options, wal_options));
  }
  const std::string path = JoinPath(dir->path, layout::kWal);
  if (!Wal::Exists(dir->env, path)) {
    return DataLossError(
        Format("{} is missing or empty, so this member has forgotten its votes",
               path));
  }
  wal_options.background = background;
  wal_options.accept = [&path](const WalContent& content) {
    if (content.metadata == wal::kGroupLog) return Status::Ok();
    return FailedPreconditionError(
        Format("{} is not the log of a Raft group", path));
  };
  WalSnapshot newest;
  ASSIGN_OR_RETURN(
      dir->wal, wal::OpenAtNewestSnapshot(dir->env, path, wal_options,
                                          options.logger, &newest, &dir->log));
  // If this folder was lost, the missing snapshot is then reported as damage.
  RETURN_IF_ERROR(dir->env->MakeDirs(dir->SnapPath()));
  return ReadSnapshot(dir, newest);
}

}  // namespace

std::string GroupDirectory::SnapPath() const {
  return JoinPath(path, layout::kSnap);
}

Status GroupDirectory::SaveGroup(uint64_t group) {
  identity.group = group;
  return WriteIdentity(*this);
}

StatusOr<GroupDirectory> GroupDirectory::Open(const std::string& path,
                                              const RaftGroupOptions& options,
                                              uint64_t incarnation,
                                              Loop* background) {
  Env* const env = options.env;
  GroupDirectory dir = {.env = env, .path = path};
  RETURN_IF_ERROR(CheckNotForeign(env, path));
  RETURN_IF_ERROR(env->MakeDirs(path));
  ASSIGN_OR_RETURN(dir.lock,
                   env->Open(JoinPath(path, layout::kLock), OpenMode::kCreate));
  RETURN_IF_ERROR(dir.lock->Lock());
  if (const std::string file = JoinPath(path, layout::kIdentity);
      env->Exists(file)) {
    ASSIGN_OR_RETURN(dir.identity, ReadIdentity(env, file));
    // The previous process may have crashed after it renamed the identity file
    // into place, but before it synced the directory.
    RETURN_IF_ERROR(env->SyncDir(path));
  } else {
    dir.identity = {.name = options.name, .incarnation = incarnation};
    RETURN_IF_ERROR(WriteIdentity(dir));
  }
  if (dir.identity.name != options.name) {
    return FailedPreconditionError(
        Format("{} belongs to the member \"{}\", and not to \"{}\"", path,
               Printable(dir.identity.name), Printable(options.name)));
  }
  RETURN_IF_ERROR(OpenLog(&dir, options, background));
  return dir;
}

}  // namespace strata::raft
