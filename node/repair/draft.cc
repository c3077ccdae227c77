#include "node/repair/draft.h"

#include "engine/backends/btree_backend.h"

namespace strata::node::repair {

Status Draft::Open() {
  ASSIGN_OR_RETURN(backend_,
                   engine::OpenBtreeBackend(
                       env_, path_, {.initial_mmap_bytes = 0, .fsync = false},
                       Logger::Null(), compression_));
  return Status::Ok();
}

StatusOr<std::unique_ptr<engine::Backend>> Draft::Release() {
  RETURN_IF_ERROR(Commit().status());
  return std::move(backend_);
}

Status Draft::Put(engine::Table table, std::string_view key,
                  std::string_view value) {
  batch_.Put(table, key, value);
  return CommitIfFull(key.size() + value.size());
}

Status Draft::Erase(engine::Table table, std::string_view key) {
  batch_.Erase(table, key);
  // An erase is small in the batch, but its commit holds the changed page in
  // memory. So it counts as this many bytes.
  constexpr size_t kErasedRowBytes = 512;
  return CommitIfFull(kErasedRowBytes);
}

Status Draft::CommitIfFull(size_t added_bytes) {
  constexpr size_t kBatchBytes = 8 << 20;
  batch_bytes_ += sizeof(engine::Batch::Change) + added_bytes;
  return batch_bytes_ < kBatchBytes ? Status::Ok() : Commit().status();
}

StatusOr<std::shared_ptr<const engine::View>> Draft::Commit() {
  if (!batch_.empty()) RETURN_IF_ERROR(backend_->Write(batch_));
  batch_.Clear();
  batch_bytes_ = 0;
  return backend_->NewView();
}

Status Draft::Write(const engine::Batch& batch) {
  RETURN_IF_ERROR(Commit().status());
  return batch.empty() ? Status::Ok() : backend_->Write(batch);
}

StatusOr<bool> Draft::HasRow(std::string_view key) {
  ASSIGN_OR_RETURN(const auto view, backend_->NewView());
  ASSIGN_OR_RETURN(const auto row,
                   view->GetUnverified(engine::Table::kKey, key));
  return row.has_value();
}

Status Draft::Scan(engine::Table table, std::string_view from,
                   const Visit& visit) {
  ASSIGN_OR_RETURN(const auto view, Commit());
  const auto row = view->NewIterator(table);
  for (row->Seek(from); row->Valid(); row->Next()) {
    ASSIGN_OR_RETURN(const bool more, visit(row->key(), row->value()));
    if (!more) break;
  }
  return row->status();
}

}  // namespace strata::node::repair
