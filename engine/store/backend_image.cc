#include "engine/store/backend_image.h"

#include <functional>

#include "base/bytes.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

Status WriteAndReport(const std::function<Status(const Backend::Sink&)>& write,
                      const DamageRecovery* damage, const Backend::Sink& sink) {
  Status written;  // an error of the sink says nothing about the backend
  Status status =
      write([&](std::string_view piece) { return written = sink(piece); });
  if (written.ok()) damage->ReportBackend(status);
  return status;
}

}  // namespace

Status WriteImageOf(Backend* backend, const View& view,
                    const DamageRecovery* damage, const Backend::Sink& sink) {
  return WriteAndReport(
      [&](const Backend::Sink& to) { return backend->WriteSnapshot(view, to); },
      damage, sink);
}

std::optional<CompressedFile> BackendImage::File() const {
  auto* const rows = dynamic_cast<Convertible*>(backend_);
  if (rows == nullptr) return std::nullopt;
  // The dictionaries may have parts of values that were compacted or purged.
  const auto compaction = view_->Get(Table::kMeta, meta::kScheduledCompact);
  if (!compaction.ok() || compaction->has_value()) return std::nullopt;
  std::optional<CompressedFile> file = rows->FileOf(*view_);
  if (file) {
    file->write =
        std::bind_front(WriteAndReport, std::move(file->write), damage_);
  }
  return file;
}

StatusOr<std::shared_ptr<const StoreImage>> BackendImage::Make(
    Backend* backend, std::shared_ptr<const View> view,
    const DamageRecovery* damage) {
  const auto read = view->Get(Table::kMeta, meta::kConsistentIndex);
  damage->ReportBackend(read.status());
  ASSIGN_OR_RETURN(const auto index, read);
  if (!index || index->size() != sizeof(uint64_t)) {
    return DataLossError("the database has no valid consistent index");
  }
  const LogIndex applied(LoadBig64(index->data()));
  return std::shared_ptr<const StoreImage>(std::make_shared<BackendImage>(
      backend, std::move(view), damage, applied));
}

StatusOr<std::vector<std::pair<std::string, std::string>>> BackendImage::List(
    Table table) const {
  std::vector<std::pair<std::string, std::string>> rows;
  const auto at = view_->NewIterator(table);
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    rows.emplace_back(at->key(), at->value());
  }
  damage_->ReportBackend(at->status());
  RETURN_IF_ERROR(at->status());
  return rows;
}

}  // namespace strata::engine
