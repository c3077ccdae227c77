#include "server/repair/draft.h"

#include "engine/backends/btree_backend.h"

namespace strata::server::repair {

Status Draft::Open() {
  ASSIGN_OR_RETURN(backend_,
                   engine::OpenBtreeBackend(
                       env_, path_, {.initial_mmap_bytes = 0, .fsync = false},
                       Logger::Null(), compression_));
  return Status::Ok();
}

StatusOr<std::unique_ptr<Backend>> Draft::Release() {
  RETURN_IF_ERROR(Commit().status());
  return std::move(backend_);
}

Status Draft::Put(Table table, std::string_view key, std::string_view value) {
  constexpr size_t kBatchBytes = 8 << 20;
  batch_.Put(table, key, value);
  batch_bytes_ += sizeof(Batch::Change) + key.size() + value.size();
  return batch_bytes_ < kBatchBytes ? Status::Ok() : Commit().status();
}

StatusOr<std::shared_ptr<const View>> Draft::Commit() {
  if (!batch_.empty()) RETURN_IF_ERROR(backend_->Write(batch_));
  batch_.Clear();
  batch_bytes_ = 0;
  return backend_->NewView();
}

StatusOr<bool> Draft::HasRow(std::string_view key) {
  ASSIGN_OR_RETURN(const auto view, backend_->NewView());
  ASSIGN_OR_RETURN(const auto row, view->GetUnverified(Table::kKey, key));
  return row.has_value();
}

Status Draft::Scan(Table table, std::string_view from, const Visit& visit) {
  ASSIGN_OR_RETURN(const auto view, Commit());
  const auto row = view->NewIterator(table);
  for (row->Seek(from); row->Valid(); row->Next()) {
    ASSIGN_OR_RETURN(const bool more, visit(row->key(), row->value()));
    if (!more) break;
  }
  return row->status();
}

}  // namespace strata::server::repair
