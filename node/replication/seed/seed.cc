#include "node/replication/seed/seed.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "node/directory/restore.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/log_state.h"
#include "node/replication/shared/shared_dir.h"
#include "node/state/cluster.h"
#include "snapshot/db_snapshot.h"
#include "strata/level.h"

namespace strata::node {
namespace {

using engine::Table;

Status NotEmptyError() {
  return FailedPreconditionError(
      "the replication log already has a store, so nothing was imported; use "
      "an empty database or another name for the log");
}

class Seeder {
 public:
  Seeder(engine::Backend* database, Replication* log,
         const SeedOptions& options)
      : database_(database), log_(log), options_(options) {}

  StatusOr<Seeded> Run();

 private:
  Status Confirm() const {
    return options_.confirm == nullptr ? Status::Ok() : options_.confirm();
  }
  Status Describe();
  StatusOr<std::string> Digest();
  StatusOr<uint64_t> Claim(const std::string& digest);
  StatusOr<bool> HasSnapshot();
  Status Rewrite(uint64_t writer);
  Status Upload();

  engine::Backend* const database_;
  Replication* const log_;
  const SeedOptions& options_;
  std::string version_;  // of the cluster
  Seeded seeded_;
};

StatusOr<Seeded> Seeder::Run() {
  RETURN_IF_ERROR(Describe());
  ASSIGN_OR_RETURN(const std::string digest, Digest());
  RETURN_IF_ERROR(Confirm());
  ASSIGN_OR_RETURN(const uint64_t writer, Claim(digest));
  ASSIGN_OR_RETURN(seeded_.repeated, HasSnapshot());
  if (seeded_.repeated) return seeded_;
  RETURN_IF_ERROR(Rewrite(writer));
  RETURN_IF_ERROR(Upload().WithContext(
      "the import is unfinished, and no instance can start on the log"));
  RETURN_IF_ERROR(Confirm().WithContext(
      "the imported store may be outdated, so recreate its database before an "
      "instance starts"));
  return seeded_;
}

Status Seeder::Describe() {
  ASSIGN_OR_RETURN(const auto view, database_->NewView());
  ASSIGN_OR_RETURN(version_, StoredClusterVersion(*view));
  // A store that never ran has none, and gets that of a new one.
  if (version_.empty() || version_ == kLeastVersion) {
    version_ = Level::V3_5().ClusterVersion();
  }
  ASSIGN_OR_RETURN(const Level level, Level::OfClusterVersion(version_));
  seeded_.level = level.ToString();
  seeded_.bytes = database_->Sizes().file_bytes;
  ASSIGN_OR_RETURN(const Revision newest, NewestRevision(*view));
  seeded_.revision = std::max(newest, Revision(1));
  // A compaction may have removed the last changes.
  for (const std::string_view name :
       {engine::meta::kScheduledCompact, engine::meta::kFinishedCompact}) {
    ASSIGN_OR_RETURN(const auto record, view->Get(Table::kMeta, name));
    engine::ChangeId id;
    bool tombstone = false;
    if (record && engine::ParseRevisionKey(*record, &id, &tombstone)) {
      seeded_.revision = std::max(seeded_.revision, id.main);
    }
  }
  return Status::Ok();
}

// Of the content, as two copies of one store differ in their pages. Passwords
// are left out, because one that comes from the log gets a new salt each time;
// the revision in the table of auth stands for them.
StatusOr<std::string> Seeder::Digest() {
  ASSIGN_OR_RETURN(const auto view, database_->NewView());
  snapshot::Sha256 hash;
  uint64_t bytes = 0;
  const auto add = [&](std::string_view piece) {
    hash.Update(engine::meta::EncodeNumber(piece.size()));
    hash.Update(piece);
    bytes += piece.size();
  };
  add(std::to_string(seeded_.revision.value()));
  for (const Table table : {Table::kKey, Table::kLease, Table::kAuth,
                            Table::kAuthUsers, Table::kAuthRoles}) {
    add(engine::TableName(table));
    uint64_t count = 0;
    const auto rows = view->NewIterator(table);
    for (rows->SeekToFirst(); rows->Valid(); rows->Next(), ++count) {
      add(rows->key());
      if (table != Table::kAuthUsers) add(rows->value());
      if (table == Table::kKey) {
        RETURN_IF_ERROR(engine::DecodeKeyValue(rows->value()).status());
      }
      RETURN_IF_ERROR(options_.progress("checking", bytes, seeded_.bytes));
    }
    RETURN_IF_ERROR(rows->status());
    if (table == Table::kLease) seeded_.leases = count;
    if (table == Table::kAuthUsers) seeded_.users = count;
    if (table == Table::kAuthRoles) seeded_.roles = count;
  }
  return hash.Finish();
}

// Makes sure that the log's only entry is a seed of this data, and returns its
// writer. Of several that append to an empty log, the first wins.
StatusOr<uint64_t> Seeder::Claim(const std::string& digest) {
  ASSIGN_OR_RETURN(const uint64_t last, log_->LastIndex());
  if (last == 0) {
    const std::string bytes = EncodeEnvelope({.kind = Envelope::Kind::kSeed,
                                              .writer = RandomId(NodeDeps()),
                                              .sequence = 1},
                                             digest);
    const std::string_view entry = bytes;
    RETURN_IF_ERROR(log_->Append({&entry, 1}));
  }
  const auto entries = log_->Read(0, 1, Duration::zero());
  if (entries.status().code() == Code::kOutOfRange) return NotEmptyError();
  RETURN_IF_ERROR(entries.status());
  if (entries->empty()) {
    return DataLossError("the replication log has lost its first entry");
  }
  std::string_view payload;
  ASSIGN_OR_RETURN(const Envelope first,
                   DecodeEnvelope(entries->front(), LogIndex(1), &payload));
  if (first.kind != Envelope::Kind::kSeed) return NotEmptyError();
  const bool same = payload == digest;
  if (same && last <= 1) return first.writer;
  ASSIGN_OR_RETURN(const bool finished, HasSnapshot());
  if (finished) return NotEmptyError();
  if (same) return first.writer;
  return FailedPreconditionError(
      "an import of other data into the replication log has begun and not "
      "finished, or the source has changed since that attempt; recreate the "
      "database, or use another name for the log");
}

StatusOr<bool> Seeder::HasSnapshot() {
  bool found = false;
  const StatusOr<uint64_t> index =
      log_->FetchSnapshot([&found](std::string_view) {
        found = true;
        return Status(Code::kCanceled, "the snapshot is not needed");
      });
  if (found || index.status().code() == Code::kNotFound) return found;
  RETURN_IF_ERROR(index.status());
  return true;
}

Status Seeder::Rewrite(uint64_t writer) {
  engine::Batch batch;
  {
    ASSIGN_OR_RETURN(const auto view, database_->NewView());
    for (const Table table : {Table::kMembers, Table::kMembersRemoved}) {
      ASSIGN_OR_RETURN(const TableRows rows, ListTable(*view, table));
      for (const auto& [key, value] : rows) batch.Erase(table, key);
    }
    ASSIGN_OR_RETURN(const TableRows meta, ListTable(*view, Table::kMeta));
    LogState::Begin(writer).Save(meta, &batch);
  }
  batch.Erase(Table::kMeta, engine::meta::kIndexFile);
  batch.Put(Table::kCluster, kClusterVersionKey, version_);
  for (const auto& [key, value] : options_.meta) {
    batch.Put(Table::kMeta, key, value);
  }
  return database_->Write(batch);
}

Status Seeder::Upload() {
  ASSIGN_OR_RETURN(const auto view, database_->NewView());
  uint64_t sent = 0;
  const auto write = [&](const snapshot::ByteSink& sink) {
    return database_->WriteSnapshot(*view, [&](std::string_view piece) {
      sent += piece.size();
      RETURN_IF_ERROR(options_.progress("uploading", sent, seeded_.bytes));
      return piece.empty() ? Status::Ok() : sink(piece);
    });
  };
  return log_->StoreSnapshot(1, [&](const Replication::Sink& sink) {
    RETURN_IF_ERROR(snapshot::StreamDbSnapshot(write, sink));
    return Confirm();
  });
}

}  // namespace

StatusOr<Seeded> SeedLog(engine::Backend* database, Replication* log,
                         const SeedOptions& options) {
  return Seeder(database, log, options).Run();
}

}  // namespace strata::node
