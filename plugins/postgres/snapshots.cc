#include "plugins/postgres/snapshots.h"

#include <algorithm>
#include <limits>
#include <string>
#include <string_view>

#include "plugins/postgres/errors.h"
#include "plugins/postgres/pace.h"

namespace strata::postgres {
namespace {

constexpr uint64_t kChunkBytesMax = 1 << 20;

// Cuts a stream into rows. After an error every call returns that error, so a
// writer that ignores it cannot commit a snapshot with a hole.
class ChunkWriter {
 public:
  ChunkWriter(const Statements& sql, Session* session, uint64_t index)
      : sql_(sql), session_(session), index_(index) {}

  Status Write(std::string_view piece) {
    while (status_.ok() && !piece.empty()) {
      const size_t taken =
          std::min<size_t>(piece.size(), pace_.bytes() - chunk_.size());
      chunk_ += piece.substr(0, taken);
      piece.remove_prefix(taken);
      if (chunk_.size() == pace_.bytes()) Insert(/*is_last=*/false);
    }
    return status_;
  }

  Status Finish() {
    if (status_.ok()) Insert(/*is_last=*/true);
    return status_;
  }

  // Whether chunks have gone into NAME_snapshot itself.
  bool has_used_parent() const { return has_used_parent_; }

 private:
  Status ChooseTable() {
    STRATA_RETURN_IF_ERROR(session_->ContinueScript(sql_.create_upload));
    STRATA_ASSIGN_OR_RETURN(const Rows table,
                            session_->Continue(sql_.upload_table));
    has_used_parent_ = table.IsNull(0, 0);
    insert_ = ForTable(sql_.insert_chunk, has_used_parent_ ? sql_.snapshot_table
                                                           : table.Bytes(0, 0));
    return Status::Ok();
  }

  void Insert(bool is_last) {
    if (insert_.empty()) status_ = ChooseTable();
    if (!status_.ok()) return;
    const Deadline start = Now();
    status_ =
        session_
            ->Continue(insert_, {EncodeBigint(index_), EncodeBigint(chunks_++),
                                 std::string(1, is_last ? '\1' : '\0'), chunk_})
            .status();
    pace_.Record(chunk_.size(), start);
    chunk_.clear();
  }

  const Statements& sql_;
  Session* const session_;
  const uint64_t index_;
  std::string insert_;
  bool has_used_parent_ = false;
  uint64_t chunks_ = 0;
  Pace pace_{kChunkBytesMax};
  std::string chunk_;
  Status status_;
};

// Many short statements, so that none reaches the timeout. Returns whether they
// have deleted a row.
StatusOr<bool> DeleteInSteps(Session* session, const std::string& sql,
                             Parameters parameters = {}) {
  for (bool deleted = false;; deleted = true) {
    STRATA_ASSIGN_OR_RETURN(const Rows rows, session->Run(sql, parameters));
    if (!rows.changed_any()) return deleted;
  }
}

Status WriteChunks(const SnapshotWriter& write, ChunkWriter* chunks) {
  STRATA_RETURN_IF_ERROR(
      write([&](std::string_view piece) { return chunks->Write(piece); }));
  return chunks->Finish();
}

}  // namespace

Status UploadSnapshot(const Statements& sql, Session* session, uint64_t index,
                      const SnapshotWriter& write) {
  STRATA_ASSIGN_OR_RETURN(const Rows newest, session->Run(sql.newest_snapshot));
  if (newest.Number(0, 0) > index) return Status::Ok();

  STRATA_RETURN_IF_ERROR(DropReplacedSnapshots(sql, session));
  STRATA_RETURN_IF_ERROR(session->RunScript(sql.begin_upload));
  ChunkWriter chunks(sql, session, index);
  if (Status written = WriteChunks(write, &chunks); !written.ok()) {
    if (session->ContinueScript("ROLLBACK").ok() && chunks.has_used_parent()) {
      session->ContinueSilently(sql.vacuum).IgnoreError();
    }
    return written;
  }
  STRATA_RETURN_IF_ERROR(session->ContinueScript(sql.commit_upload));
  if (!session->unconfirmed().empty()) {
    return UnconfirmedError(session->unconfirmed());
  }
  // The snapshot is stored. The next one removes whatever is left here.
  DropReplacedSnapshots(sql, session).IgnoreError();
  const StatusOr<bool> deleted =
      DeleteInSteps(session, sql.delete_some_old_chunks);
  if (deleted.ok() && *deleted)
    session->ContinueSilently(sql.vacuum).IgnoreError();
  return Status::Ok();
}

Status DropReplacedSnapshots(const Statements& sql, Session* session) {
  STRATA_ASSIGN_OR_RETURN(const Rows tables, session->Run(sql.list_replaced));
  // A download or a dump keeps its table until a later call.
  for (int row = 0; row < tables.size(); ++row) {
    if (!session->ContinueScript(ForTable(sql.drop_table, tables.Bytes(row, 0)))
             .ok())
      break;
  }
  return Status::Ok();
}

StatusOr<uint64_t> DownloadSnapshot(const Statements& sql, Session* session,
                                    const Replication::Sink& sink) {
  // This transaction keeps seeing the chunks if a newer snapshot replaces them.
  STRATA_RETURN_IF_ERROR(session->RunScript(sql.begin_download));
  STRATA_ASSIGN_OR_RETURN(const Rows newest,
                          session->Continue(sql.newest_snapshot));
  if (newest.size() == 0) return NotFoundError("there is no snapshot");
  const uint64_t index = newest.Number(0, 0);
  Pace pace(kChunkBytesMax);
  for (uint64_t number = 0, offset = 0;;) {
    const Deadline start = Now();
    STRATA_ASSIGN_OR_RETURN(
        const Rows chunk,
        session->Continue(
            sql.select_chunk,
            {newest.Bytes(0, 0), newest.Bytes(0, 1), EncodeBigint(number),
             EncodeBigint(offset), EncodeBigint(pace.bytes())}));
    if (chunk.size() == 0) {
      return DataLossError("the snapshot of entry " + std::to_string(index) +
                           " lacks chunk " + std::to_string(number) +
                           "; restore the tables");
    }
    const std::string_view piece = chunk.Bytes(0, 2);
    pace.Record(piece.size(), start);
    STRATA_RETURN_IF_ERROR(sink(piece));
    offset += piece.size();
    if (offset < chunk.Number(0, 1)) continue;
    if (chunk.Number(0, 0) != 0) break;
    ++number;
    offset = 0;
  }
  STRATA_RETURN_IF_ERROR(session->Continue("COMMIT").status());
  return index;
}

Status TrimLog(const Statements& sql, Session* session, uint64_t index) {
  const uint64_t bigint_max = std::numeric_limits<int64_t>::max();
  return DeleteInSteps(session, sql.trim_some,
                       {EncodeBigint(std::min(index, bigint_max))})
      .status();
}

}  // namespace strata::postgres
