#include "engine/btree/zstd/compressed_backend.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "engine/btree/database.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/plain_image.h"
#include "engine/btree/zstd/plain_view.h"
#include "engine/btree/zstd/walk.h"

namespace strata::engine::btree {
namespace {

constexpr uint64_t kFirstTrainingBytes = 32 << 10;
constexpr uint64_t kTrainingIntervalBytes = 128 << 20;
// The samples of one training, and the most that one row adds to them.
constexpr size_t kTrainingBytes = 1 << 20;
constexpr size_t kSampleBytes = 16 << 10;
// After this many bytes of incompressible rows in sequence, only one row for
// each kProbeBytes is tried.
constexpr uint64_t kMissedBytesMax = 64 << 10;
constexpr uint64_t kProbeBytes = 16 << 10;

// How many trainings are due after `written` bytes: one each time that number
// has quadrupled, and later one for each interval.
uint64_t TrainingsDue(uint64_t written) {
  const uint64_t early = std::min(written, kTrainingIntervalBytes - 1);
  return (std::bit_width(early / kFirstTrainingBytes) + 1) / 2 +
         written / kTrainingIntervalBytes;
}

// Samples `rows`, which have `bytes` in all, and then the newest stored rows.
std::vector<std::string> SampleRows(const std::vector<Change>& rows,
                                    uint64_t bytes, const PlainView& view) {
  std::vector<std::string> samples;
  size_t total = 0;
  const auto add = [&](std::string_view row) {
    total += sizeof(std::string) +
             samples.emplace_back(row.substr(0, kSampleBytes)).size();
  };
  const size_t stride =
      std::min<uint64_t>(bytes, rows.size() * kSampleBytes) / kTrainingBytes +
      1;
  for (size_t i = 0; i < rows.size() && total < kTrainingBytes; i += stride) {
    if (!rows[i].erase) add(rows[i].value);
  }
  std::string buffer;
  const auto visit = [&](PageId /*leaf*/, const Item& item) -> Status {
    if (total >= kTrainingBytes) return Status(Code::kCanceled, "enough");
    ASSIGN_OR_RETURN(const auto row, view.Plain(item.key, item.value, &buffer));
    add(row);
    return Status::Ok();
  };
  // Damage only ends the sampling: the write does not depend on these rows.
  WalkItems(view.state().verifying_source(), view.state().table(Table::kKey),
            WalkOrder::kDescending, visit)
      .IgnoreError();
  return samples;
}

const State& StateOf(const View& stored) {
  return dynamic_cast<const StateView&>(stored).state();
}

class CompressedBackend final : public Backend {
 public:
  using Report = std::function<void(const std::string&)>;

  CompressedBackend(std::unique_ptr<FileBackend> file, Compression compression,
                    const CompressionCatalog& catalog, Logger* logger)
      : file_(std::move(file)),
        enabled_(compression == Compression::kZstd),
        logger_(logger),
        upgraded_(catalog.usage.has_value()),
        usage_(catalog.usage.value_or(CompressionUsage())),
        trainings_(TrainingsDue(usage_.written_bytes)),
        dictionaries_(catalog.decompressor->dictionaries()),
        newest_(catalog.newest),
        compressor_(catalog.newest, catalog.newest_dictionary),
        decompressor_(catalog.decompressor),
        saved_bytes_(usage_.saved_bytes) {}

  StatusOr<std::shared_ptr<const View>> NewView() override {
    ASSIGN_OR_RETURN(std::shared_ptr<const View> view, NewPlainView());
    return view;
  }
  Status Write(const Batch& batch) override {
    RETURN_IF_ERROR(failed_);
    RETURN_IF_ERROR(CheckBatch(batch));
    Status status = batch.empty() ? file_->Write(batch) : TryWrite(batch);
    if (IsDamage(status)) failed_ = status;
    return status;
  }
  Status Sync() override { return failed_.ok() ? file_->Sync() : failed_; }
  Status Check(const Report& report) override;
  Status WriteSnapshot(const View& view, const Sink& sink) override {
    return WritePlainImage(dynamic_cast<const PlainView&>(view), sink);
  }
  StatusOr<ScrubProgress> ScrubStep(uint64_t max_bytes,
                                    const Report& report) override {
    return file_->ScrubStep(max_bytes, report);
  }
  BackendSizes Sizes() const override {
    BackendSizes sizes = file_->Sizes();
    const MutexLock lock(&mutex_);
    sizes.saved_bytes = saved_bytes_;
    return sizes;
  }
  StatusOr<ShrinkProgress> ShrinkStep(uint64_t max_bytes) override {
    RETURN_IF_ERROR(failed_);
    return file_->ShrinkStep(max_bytes);
  }
  StatusOr<ShrinkProgress> PurgeStep(uint64_t max_bytes) override;
  void EndShrink() override {
    recompress_from_.reset();
    file_->EndShrink();
  }
  std::vector<OldView> OldViews() const override { return file_->OldViews(); }

 private:
  StatusOr<std::shared_ptr<const PlainView>> NewPlainView();
  Status TryWrite(const Batch& batch);
  Status UpgradeFormat();
  Status TrainIfDue(const std::vector<Change>& rows, uint64_t bytes);
  Status Train(const std::vector<Change>& rows, uint64_t bytes);
  Status RetireDictionaries();
  Status RecompressSome(uint64_t max_bytes);
  // Adds `rows` to `stored` in their stored form, and updates `usage`.
  Status EncodeRows(const std::vector<Change>& rows, Batch* stored,
                    CompressionUsage* usage);
  StatusOr<std::string_view> Encode(std::string_view row, std::string* buffer);
  Status Commit(const Batch& stored, CompressionUsage usage);
  void PublishDictionaries();

  const std::unique_ptr<FileBackend> file_;
  const bool enabled_;
  Logger* const logger_;

  // Used by the writing thread.
  Status failed_;
  bool upgraded_;  // both metas have kCompressedVersion
  CompressionUsage usage_;
  uint64_t trainings_;
  uint64_t missed_bytes_ = 0;  // since the last row that was compressed
  RowDecompressor::Dictionaries dictionaries_;
  DictionaryId newest_;
  RowCompressor compressor_;
  // A dictionary has pieces of the rows that it was trained on. So a purge
  // retires all of them if a row may have been erased since the last one.
  bool has_erased_ = true;
  std::set<DictionaryId> retired_;
  std::optional<std::string> recompress_from_;  // set during a purge

  mutable Mutex mutex_;
  // Always has the dictionaries that the rows of the newest state need.
  std::shared_ptr<const RowDecompressor> decompressor_ GUARDED_BY(mutex_);
  uint64_t saved_bytes_ GUARDED_BY(mutex_);
};

StatusOr<std::shared_ptr<const PlainView>> CompressedBackend::NewPlainView() {
  const MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const auto stored, file_->NewView());
  return std::make_shared<const PlainView>(stored, &StateOf(*stored),
                                           decompressor_);
}

Status CompressedBackend::TryWrite(const Batch& batch) {
  if (!upgraded_) RETURN_IF_ERROR(UpgradeFormat());
  Batch stored;
  std::vector<Change> rows;
  uint64_t bytes = 0;
  for (const Batch::Change& change : batch.changes()) {
    if (change.table == Table::kKey) {
      rows.push_back(
          {.key = change.key, .value = change.value, .erase = change.erase});
      bytes += change.value.size();
    } else if (change.erase) {
      stored.Erase(change.table, change.key);
    } else {
      stored.PutBorrowed(change.table, change.key, change.value);
    }
  }
  SortChanges(&rows);
  CompressionUsage usage = usage_;
  if (enabled_) {
    RETURN_IF_ERROR(TrainIfDue(rows, bytes));
    usage.written_bytes += bytes;
  }
  RETURN_IF_ERROR(EncodeRows(rows, &stored, &usage));
  return Commit(stored, std::move(usage));
}

// bbolt falls back to the other meta if it does not know the version of one.
// So two commits that change no table give both metas the new version.
Status CompressedBackend::UpgradeFormat() {
  RETURN_IF_ERROR(file_->WriteCompressed({}, {{kDictionaryBucket, {}}}));
  RETURN_IF_ERROR(Commit({}, usage_));
  upgraded_ = true;
  logger_->Info(
      "the database now has the compressed format; before using it with etcd "
      "or an older Strata, run `stratautl db rewrite --compression none`");
  return Status::Ok();
}

Status CompressedBackend::TrainIfDue(const std::vector<Change>& rows,
                                     uint64_t bytes) {
  const uint64_t due = TrainingsDue(usage_.written_bytes + bytes);
  if (due <= trainings_ || dictionaries_.size() >= kMaxDictionaries) {
    return Status::Ok();
  }
  trainings_ = due;
  return Train(rows, bytes);
}

Status CompressedBackend::Train(const std::vector<Change>& rows,
                                uint64_t bytes) {
  ASSIGN_OR_RETURN(const auto view, NewPlainView());
  const std::optional<std::string> dictionary =
      TrainBetterDictionary(SampleRows(rows, bytes, *view), &compressor_);
  if (!dictionary) return Status::Ok();
  auto loaded = RowDecompressor::LoadDictionary(*dictionary);
  if (!loaded.ok()) return Status::Ok();
  const DictionaryId last =
      dictionaries_.empty() ? newest_ : dictionaries_.rbegin()->first;
  const DictionaryId id{static_cast<uint64_t>(last) + 1};
  const std::string key = DictionaryKey(id);
  const std::string value = DictionaryValue(*dictionary);
  const Change put = {.key = key, .value = value};
  RETURN_IF_ERROR(file_->WriteCompressed({}, {{kDictionaryBucket, {put}}}));
  dictionaries_[id] = *std::move(loaded);
  PublishDictionaries();
  newest_ = id;
  compressor_ = RowCompressor(id, *dictionary);
  missed_bytes_ = 0;
  return Status::Ok();
}

Status CompressedBackend::EncodeRows(const std::vector<Change>& rows,
                                     Batch* stored, CompressionUsage* usage) {
  ASSIGN_OR_RETURN(const auto view, file_->NewView());
  std::string buffer;
  for (const Change& row : rows) {
    // A compressed row has a checksum of its own.
    ASSIGN_OR_RETURN(const auto old, view->GetUnverified(Table::kKey, row.key));
    if (old) usage->Remove(*old);
    if (row.erase) {
      stored->Erase(Table::kKey, row.key);
      has_erased_ = true;
      continue;
    }
    ASSIGN_OR_RETURN(const std::string_view value, Encode(row.value, &buffer));
    if (IsCompressedRow(value)) {
      usage->Add(value);
      stored->Put(Table::kKey, row.key, value);
    } else {
      stored->PutBorrowed(Table::kKey, row.key, value);
    }
  }
  return Status::Ok();
}

StatusOr<std::string_view> CompressedBackend::Encode(std::string_view row,
                                                     std::string* buffer) {
  const bool skip = missed_bytes_ > kMissedBytesMax &&
                    missed_bytes_ % kProbeBytes + row.size() < kProbeBytes;
  missed_bytes_ += row.size();
  // A row that looks compressed cannot be stored as it is.
  if ((!enabled_ || skip) && !IsCompressedRow(row)) return row;
  ASSIGN_OR_RETURN(const auto stored, compressor_.Compress(row, buffer));
  if (IsCompressedRow(stored)) missed_bytes_ = 0;
  return stored;
}

// Also removes the older dictionaries that no row needs any more.
Status CompressedBackend::Commit(const Batch& stored, CompressionUsage usage) {
  const auto unused = [&](const auto& entry) {
    return entry.first != newest_ && !usage.rows.contains(entry.first);
  };
  Arena keys;
  std::vector<Change> erased;
  for (const auto& entry : dictionaries_) {
    if (!unused(entry)) continue;
    const std::string_view key = keys.Copy(DictionaryKey(entry.first));
    erased.push_back({.key = key, .value = {}, .erase = true});
  }
  const std::string totals = usage.Encode();
  RETURN_IF_ERROR(file_->WriteCompressed(
      stored, {{kDictionaryBucket, erased},
               {kUsageBucket, {{.key = kUsageKey, .value = totals}}}}));
  if (std::erase_if(dictionaries_, unused) > 0) PublishDictionaries();
  std::erase_if(retired_, [&](auto id) { return !dictionaries_.contains(id); });
  usage_ = std::move(usage);
  const MutexLock lock(&mutex_);
  saved_bytes_ = usage_.saved_bytes;
  return Status::Ok();
}

StatusOr<ShrinkProgress> CompressedBackend::PurgeStep(uint64_t max_bytes) {
  RETURN_IF_ERROR(failed_);
  if (!recompress_from_) {
    RETURN_IF_ERROR(RetireDictionaries());
    recompress_from_.emplace();
  }
  if (retired_.empty()) {
    ASSIGN_OR_RETURN(ShrinkProgress progress, file_->PurgeStep(max_bytes));
    if (progress.done) EndShrink();
    return progress;
  }
  RETURN_IF_ERROR(RecompressSome(max_bytes));
  const BackendSizes sizes = file_->Sizes();
  return ShrinkProgress{.file_bytes = sizes.file_bytes,
                        .live_bytes = sizes.in_use_bytes - sizes.pending_bytes};
}

Status CompressedBackend::RetireDictionaries() {
  if (!has_erased_ || dictionaries_.empty()) return Status::Ok();
  for (const auto& entry : dictionaries_) retired_.insert(entry.first);
  newest_ = DictionaryId::kNone;
  compressor_ = RowCompressor(newest_, {});
  if (dictionaries_.size() < kMaxDictionaries) RETURN_IF_ERROR(Train({}, 0));
  has_erased_ = false;
  return Status::Ok();
}

// Rows stay compressed even if compression is off, so the file does not grow.
Status CompressedBackend::RecompressSome(uint64_t max_bytes) {
  ASSIGN_OR_RETURN(const auto file, file_->NewView());
  ASSIGN_OR_RETURN(const auto view, NewPlainView());
  const auto row = file->NewIterator(Table::kKey);
  CompressionUsage usage = usage_;
  Batch stored;
  std::string plain_buffer;
  std::string buffer;
  row->Seek(recompress_from_.value_or(""));
  for (uint64_t bytes = 0; row->Valid() && bytes <= max_bytes; row->Next()) {
    bytes += row->key().size() + row->value().size();
    if (!IsCompressedRow(row->value())) continue;
    const auto parsed = ParseCompressedRow(row->value());
    if (parsed && !retired_.contains(parsed->dictionary)) continue;
    ASSIGN_OR_RETURN(const std::string_view plain,
                     view->Plain(row->key(), row->value(), &plain_buffer));
    ASSIGN_OR_RETURN(const auto value, compressor_.Compress(plain, &buffer));
    bytes += plain.size();
    usage.Remove(row->value());
    usage.Add(value);
    stored.Put(Table::kKey, row->key(), value);
  }
  RETURN_IF_ERROR(row->status());
  const bool at_end = !row->Valid();
  // The counts include damaged rows that have been erased.
  if (at_end) {
    for (const DictionaryId id : retired_) usage.rows.erase(id);
  }
  if (at_end || !stored.empty()) RETURN_IF_ERROR(Commit(stored, usage));
  if (!at_end) recompress_from_ = row->key();
  return Status::Ok();
}

void CompressedBackend::PublishDictionaries() {
  const MutexLock lock(&mutex_);
  decompressor_ = std::make_shared<const RowDecompressor>(dictionaries_);
}

// Decompresses each row with the dictionaries in the file, not those in memory.
Status CompressedBackend::Check(const Report& report) {
  bool intact = true;
  const Report fault = [&](const std::string& text) {
    intact = false;
    report(text);
  };
  RETURN_IF_ERROR(file_->Check(fault));
  if (!intact) return Status::Ok();
  ASSIGN_OR_RETURN(const auto view, file_->NewView());
  const State& state = StateOf(*view);
  RowDecoder decoder(state.verifying_source(), state.meta());
  CompressionUsage counted = {.written_bytes = usage_.written_bytes};
  const auto row = view->NewIterator(Table::kKey);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    const auto plain = decoder.Plain(row->value());
    if (!plain.ok()) fault(plain.status().message());
    counted.Add(row->value());
  }
  RETURN_IF_ERROR(row->status());
  if (intact && counted != usage_) {
    report(state.source().path() +
           ": the compression totals do not match the rows");
  }
  return Status::Ok();
}

}  // namespace

StatusOr<std::unique_ptr<Backend>> WithCompression(
    std::unique_ptr<Backend> file, Compression compression, Logger* logger) {
  ASSIGN_OR_RETURN(const auto view, file->NewView());
  const State& state = StateOf(*view);
  if (compression == Compression::kNone && !state.meta().compressed()) {
    return file;
  }
  ASSIGN_OR_RETURN(
      const auto catalog,
      CompressionCatalog::Read(state.verifying_source(), state.meta()));
  std::unique_ptr<FileBackend> owned(static_cast<FileBackend*>(file.release()));
  return std::make_unique<CompressedBackend>(std::move(owned), compression,
                                             catalog, logger);
}

}  // namespace strata::engine::btree
