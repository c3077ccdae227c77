#include "engine/btree/zstd/compressed_backend.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/mutex.h"
#include "engine/btree/database.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/plain_image.h"
#include "engine/btree/zstd/plain_view.h"
#include "engine/btree/zstd/row_merge.h"
#include "engine/btree/zstd/walk.h"
#include "engine/convertible.h"

namespace strata::engine::btree {
namespace {

constexpr uint64_t kFirstTrainingBytes = 32 << 10;
constexpr uint64_t kTrainingIntervalBytes = 128 << 20;
// After this many bytes of incompressible rows in sequence, only one row for
// each kProbeBytes is tried.
constexpr uint64_t kMissedBytesMax = 64 << 10;
constexpr uint64_t kProbeBytes = 16 << 10;

// A dictionary is committed before its rows, so a write in parts can train one
// only on its first rows: on this many bytes of them.
constexpr uint64_t kFirstPartsBytes = 1 << 20;

// How many trainings are due after `written` bytes: one each time that number
// has quadrupled, and later one for each interval.
uint64_t TrainingsDue(uint64_t written) {
  const uint64_t early = std::min(written, kTrainingIntervalBytes - 1);
  return (std::bit_width(early / kFirstTrainingBytes) + 1) / 2 +
         written / kTrainingIntervalBytes;
}

// Samples `rows`, which have `bytes` in all, and then the newest stored rows.
Samples SampleRows(const std::vector<Change>& rows, uint64_t bytes,
                   const PlainView& view) {
  Samples samples;
  const size_t stride = Samples::Stride(rows.size(), bytes);
  for (size_t i = 0; i < rows.size() && !samples.full(); i += stride) {
    if (!rows[i].erase) samples.Add(rows[i].key, rows[i].value);
  }
  std::string buffer;
  const auto visit = [&](PageId /*leaf*/, const Item& item) -> Status {
    for (ElementRows stored(item.key, item.value); stored.Valid();
         stored.Next()) {
      if (samples.full()) return Status(Code::kCanceled, "enough");
      ASSIGN_OR_RETURN(const auto row,
                       view.Plain(stored.key(), stored.row(), &buffer));
      samples.Add(stored.key(), row);
    }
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

// The totals of a file that has none yet.
CompressionUsage FirstUsage(const View& stored) {
  CompressionUsage usage;
  const auto row = stored.NewIterator(Table::kKey);
  row->SeekToFirst();
  if (row->Valid() || !row->status().ok()) usage.plain_from.emplace();
  return usage;
}

uint64_t RevisionOfKey(std::string_view key) {
  return KeyParts::Of(key).value_or(KeyParts()).main;
}

// The changes of a batch to the key table. Borrows their bytes.
struct KeyRows {
  explicit KeyRows(const Batch& batch) {
    for (const Batch::Change& change : batch.changes()) {
      if (change.table != Table::kKey) continue;
      sorted.emplace_back(change.key, change.value, change.erase);
      bytes += change.value.size();
    }
    SortChanges(&sorted);
  }

  std::vector<Change> sorted;
  uint64_t bytes = 0;  // of the values
};

// Adds the other changes of `batch` to `out`, which borrows their values.
void AddOtherTables(const Batch& batch, Batch* out) {
  for (const Batch::Change& change : batch.changes()) {
    if (change.table == Table::kKey) continue;
    if (change.erase) {
      out->Erase(change.table, change.key);
    } else {
      out->PutBorrowed(change.table, change.key, change.value);
    }
  }
}

// The rows that one step compresses again, in their plain form.
struct Recoding {
  Arena arena;
  std::vector<Change> rows;
  uint64_t bytes = 0;
  std::optional<std::string> next;  // where the next step begins, if any
};

// Collects the wanted rows from `from` on, until it has read `max_bytes`.
Status CollectRows(const PlainView& view, std::string_view from,
                   uint64_t max_bytes,
                   const std::function<bool(const RowCursor&)>& wanted,
                   Recoding* out) {
  RowCursor row(&view);
  std::string buffer;
  uint64_t skipped = 0;
  for (row.Seek(from); row.Valid(); row.Next()) {
    if (out->bytes + skipped > max_bytes) {
      out->next = row.key();
      break;
    }
    skipped += row.key().size();
    if (!wanted(row)) {
      skipped += row.row().bytes.size();
      continue;
    }
    ASSIGN_OR_RETURN(const std::string_view plain,
                     view.Plain(row.key(), row.row(), &buffer));
    out->rows.push_back(
        {.key = out->arena.Copy(row.key()), .value = out->arena.Copy(plain)});
    out->bytes += plain.size();
  }
  return row.status();
}

class CompressedBackend final : public Backend, public Convertible {
 public:
  using Report = std::function<void(const std::string&)>;

  CompressedBackend(std::unique_ptr<FileBackend> file, Compression compression,
                    const CompressionCatalog& catalog, const View& stored,
                    DictionaryFiles copies, Logger* logger)
      : file_(std::move(file)),
        enabled_(compression == Compression::kZstd),
        logger_(logger),
        copies_(std::move(copies)),
        has_catalog_(catalog.usage.has_value()),
        upgraded_(has_catalog_ &&
                  StateOf(stored).meta().version == kCompressedVersion),
        usage_(catalog.usage ? *catalog.usage : FirstUsage(stored)),
        trainings_(TrainingsDue(usage_.written_bytes)),
        dictionaries_(catalog.decompressor->dictionaries()),
        newest_(catalog.newest),
        compressor_(catalog.newest, catalog.newest_dictionary),
        decompressor_(catalog.decompressor),
        saved_bytes_(usage_.saved_bytes) {
    UpdateCopies().IgnoreError();
  }

  StatusOr<std::shared_ptr<const View>> NewView() override {
    ASSIGN_OR_RETURN(std::shared_ptr<const View> view, NewPlainView());
    return view;
  }
  Status Write(const Batch& batch) override { return WriteAll(batch, nullptr); }
  Status WriteParts(const Parts& next) override;
  bool streams_parts() const override { return true; }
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

  uint64_t RevisionsToConvert() override;
  Status ConvertStep(uint64_t max_bytes) override;
  std::optional<CompressedFile> FileOf(const View& view) override;

 private:
  StatusOr<std::shared_ptr<const PlainView>> NewPlainView();
  // Writes `first`, and then the parts of `rest` unless that is null.
  Status WriteAll(const Batch& first, const Parts& rest);
  Status TryWrite(const Batch& first, const Parts& rest);
  // `rows` are those of `first`.
  Status AddParts(const Batch& first, KeyRows rows, const Parts& rest,
                  Draft* draft, CompressionUsage* usage);
  Status AddLateRows(const Batch& late, Draft* draft, CompressionUsage* usage);
  Status MergeWritten(const KeyRows& rows, RowMerge* merge,
                      CompressionUsage* usage);
  Status WriteBuckets(const std::vector<BucketChanges>& buckets);
  Status UpgradeFormat();
  Status TrainIfDue(const std::vector<Change>& rows, uint64_t bytes);
  Status Train(const std::vector<Change>& rows, uint64_t bytes);
  Status RetireDictionaries();
  Status RecompressSome(uint64_t max_bytes);
  // Adds sorted `rows` to `stored` in their stored form, and updates `usage`.
  Status EncodeRows(const std::vector<Change>& rows, bool compress,
                    Batch* stored, CompressionUsage* usage);
  Status MergeRows(const std::vector<Change>& rows, bool compress,
                   RowMerge* merge);
  StatusOr<StoredRow> Encode(const Change& row);
  using Fill = std::function<Status(Draft* draft, CompressionUsage* usage)>;
  Status CommitDraft(const Fill& fill, CompressionUsage usage);
  Status Commit(const Batch& stored, CompressionUsage usage);
  void PublishDictionaries();
  Status UpdateCopies();

  const std::unique_ptr<FileBackend> file_;
  const bool enabled_;
  Logger* const logger_;
  const DictionaryFiles copies_;

  // Used by the writing thread.
  Status failed_;
  bool copied_ = false;  // `copies_` has the dictionaries
  bool warned_of_copies_ = false;
  const bool has_catalog_;  // when the file was opened
  bool upgraded_;           // both metas have kCompressedVersion
  CompressionUsage usage_;
  uint64_t trainings_;
  uint64_t missed_bytes_ = 0;  // since the last row that was compressed
  RowDecompressor::Dictionaries dictionaries_;
  DictionaryId newest_;
  RowCompressor compressor_;
  DictionaryTrainer trainer_;
  std::optional<uint64_t> last_to_convert_;  // a revision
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

Status CompressedBackend::WriteParts(const Parts& next) {
  RETURN_IF_ERROR(failed_);
  Batch first, part;
  bool more = true;
  for (uint64_t bytes = 0; more && bytes < kFirstPartsBytes; part.Clear()) {
    ASSIGN_OR_RETURN(more, next(&part));
    first.Append(part);
    for (const Batch::Change& change : part.changes()) {
      bytes += change.key.size() + change.value.size();
    }
  }
  return more ? WriteAll(first, next) : Write(first);
}

Status CompressedBackend::WriteAll(const Batch& first, const Parts& rest) {
  RETURN_IF_ERROR(failed_);
  RETURN_IF_ERROR(CheckBatch(first));
  if (first.empty()) return file_->Write(first);
  bool refused = false;
  const auto checked = [&](Batch* part) -> StatusOr<bool> {
    StatusOr<bool> more = rest(part);
    refused = !more.ok();
    if (more.ok()) RETURN_IF_ERROR(CheckBatch(*part));
    return more;
  };
  Status status = TryWrite(first, rest ? Parts(checked) : Parts());
  if (IsDamage(status) && !refused) failed_ = status;
  return status;
}

Status CompressedBackend::TryWrite(const Batch& first, const Parts& rest) {
  if (!upgraded_) RETURN_IF_ERROR(UpgradeFormat());
  KeyRows rows(first);
  if (enabled_) RETURN_IF_ERROR(TrainIfDue(rows.sorted, rows.bytes));
  const auto fill = [&](Draft* draft, CompressionUsage* usage) {
    return AddParts(first, std::move(rows), rest, draft, usage);
  };
  return CommitDraft(fill, usage_);
}

// One merge takes the rows as long as they ascend, so groups span the parts.
Status CompressedBackend::AddParts(const Batch& first, KeyRows rows,
                                   const Parts& rest, Draft* draft,
                                   CompressionUsage* usage) {
  ASSIGN_OR_RETURN(const auto view, file_->NewView());
  const State& state = StateOf(*view);
  Batch stored, part, late;
  RowMerge merge(&state.verifying_source(), &state.table(Table::kKey), &stored,
                 usage);
  std::string last;
  AddOtherTables(first, &stored);
  for (bool more = rest != nullptr;;) {
    if (late.empty() && !rows.sorted.empty() && rows.sorted[0].key > last) {
      RETURN_IF_ERROR(MergeWritten(rows, &merge, usage));
      last = rows.sorted.back().key;
    } else if (!rows.sorted.empty()) {
      late.Append(part);
    }
    if (!more) break;
    RETURN_IF_ERROR(draft->Add(stored));
    stored.Clear();
    part.Clear();
    ASSIGN_OR_RETURN(more, rest(&part));
    rows = KeyRows(part);
    AddOtherTables(part, &stored);
  }
  RETURN_IF_ERROR(merge.Finish());
  RETURN_IF_ERROR(draft->Add(stored));
  return late.empty() ? Status::Ok() : AddLateRows(late, draft, usage);
}

// Merges the key table's rows of `late` with all that the draft has.
Status CompressedBackend::AddLateRows(const Batch& late, Draft* draft,
                                      CompressionUsage* usage) {
  Batch stored;
  RETURN_IF_ERROR(draft->ReadKeyTable(
      [&](const PageSource& source, const Bucket& table) -> Status {
        RowMerge merge(&source, &table, &stored, usage);
        RETURN_IF_ERROR(MergeWritten(KeyRows(late), &merge, usage));
        return merge.Finish();
      }));
  return draft->Add(stored);
}

Status CompressedBackend::MergeWritten(const KeyRows& rows, RowMerge* merge,
                                       CompressionUsage* usage) {
  const std::vector<Change>& sorted = rows.sorted;
  if (enabled_) {
    usage->written_bytes += rows.bytes;
  } else if (const auto put = std::ranges::find(sorted, false, &Change::erase);
             put != sorted.end() &&
             (!usage->plain_from || put->key < *usage->plain_from)) {
    usage->plain_from = put->key;
  }
  return MergeRows(sorted, enabled_, merge);
}

Status CompressedBackend::WriteBuckets(
    const std::vector<BucketChanges>& buckets) {
  return file_->WriteDraft(
      [&buckets](Draft* draft) { return draft->AddCompressed(buckets); });
}

// bbolt falls back to the other meta if it does not know the version of one.
// So two commits that change no table give both metas the new version.
Status CompressedBackend::UpgradeFormat() {
  RETURN_IF_ERROR(has_catalog_ ? Commit({}, usage_)
                               : WriteBuckets({{kDictionaryBucket, {}}}));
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
      trainer_.TrainBetter(SampleRows(rows, bytes, *view), &compressor_);
  if (!dictionary) return Status::Ok();
  auto loaded = RowDecompressor::LoadDictionary(*dictionary);
  if (!loaded.ok()) return Status::Ok();
  const DictionaryId last =
      dictionaries_.empty() ? newest_ : dictionaries_.rbegin()->first;
  const DictionaryId id = DictionaryIdAfter(last);
  const std::string key = DictionaryKey(id);
  const std::string value = DictionaryValue(*dictionary);
  const std::string copy_key = DictionaryKey(CopyIdOf(id));
  const std::string copy =
      DictionaryCopyValue(*dictionary, view->state().meta().page_size);
  const std::vector<Change> puts = {{.key = copy_key, .value = copy},
                                    {.key = key, .value = value}};
  RETURN_IF_ERROR(WriteBuckets({{kDictionaryBucket, puts}}));
  dictionaries_[id] = *std::move(loaded);
  PublishDictionaries();
  newest_ = id;
  compressor_ = RowCompressor(id, *dictionary);
  missed_bytes_ = 0;
  return Status::Ok();
}

Status CompressedBackend::EncodeRows(const std::vector<Change>& rows,
                                     bool compress, Batch* stored,
                                     CompressionUsage* usage) {
  ASSIGN_OR_RETURN(const auto view, file_->NewView());
  const State& state = StateOf(*view);
  RowMerge merge(&state.verifying_source(), &state.table(Table::kKey), stored,
                 usage);
  RETURN_IF_ERROR(MergeRows(rows, compress, &merge));
  return merge.Finish();
}

Status CompressedBackend::MergeRows(const std::vector<Change>& rows,
                                    bool compress, RowMerge* merge) {
  for (const Change& row : rows) {
    if (row.erase) {
      has_erased_ = true;
      RETURN_IF_ERROR(merge->Erase(row.key));
    } else if (compress) {
      ASSIGN_OR_RETURN(const StoredRow encoded, Encode(row));
      RETURN_IF_ERROR(merge->Put(row.key, encoded));
    } else {
      RETURN_IF_ERROR(merge->PutPlain(row.key, row.value));
    }
  }
  return Status::Ok();
}

StatusOr<StoredRow> CompressedBackend::Encode(const Change& row) {
  const bool skip =
      missed_bytes_ > kMissedBytesMax &&
      missed_bytes_ % kProbeBytes + row.value.size() < kProbeBytes;
  missed_bytes_ += row.value.size();
  if (skip) return StoredRow::Plain(row.value);
  StatusOr<StoredRow> stored = compressor_.Compress(row.key, row.value);
  if (stored.ok() && stored->codec != RowCodec::kNone) missed_bytes_ = 0;
  return stored;
}

Status CompressedBackend::Commit(const Batch& stored, CompressionUsage usage) {
  return CommitDraft(
      [&stored](Draft* draft, CompressionUsage*) { return draft->Add(stored); },
      std::move(usage));
}

// Also removes the older dictionaries that no row needs any more.
Status CompressedBackend::CommitDraft(const Fill& fill,
                                      CompressionUsage usage) {
  const auto unused = [&](const auto& entry) {
    return entry.first != newest_ && !usage.rows.contains(entry.first);
  };
  Arena keys;
  std::vector<Change> erased;
  const auto erase = [&](DictionaryId id) {
    erased.push_back(
        {.key = keys.Copy(DictionaryKey(id)), .value = {}, .erase = true});
  };
  RETURN_IF_ERROR(file_->WriteDraft([&](Draft* draft) -> Status {
    RETURN_IF_ERROR(fill(draft, &usage));
    for (const auto& entry : dictionaries_) {
      if (!unused(entry)) continue;
      // In an older file, that ID may be another dictionary's.
      const DictionaryId copy = CopyIdOf(entry.first);
      if (!dictionaries_.contains(copy)) erase(copy);
      erase(entry.first);
    }
    const std::map<std::string, std::string> records = usage.Encode();
    std::vector<Change> totals;
    totals.reserve(records.size());
    for (const auto& [key, value] : records) {
      totals.push_back({.key = key, .value = value});
    }
    return draft->AddCompressed(
        {{kDictionaryBucket, erased}, {kUsageBucket, totals}});
  }));
  if (std::erase_if(dictionaries_, unused) > 0) PublishDictionaries();
  std::erase_if(retired_, [&](auto id) { return !dictionaries_.contains(id); });
  usage_ = std::move(usage);
  UpdateCopies().IgnoreError();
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
  if (retired_.empty() && RevisionsToConvert() == 0) {
    RETURN_IF_ERROR(UpdateCopies());
    ASSIGN_OR_RETURN(ShrinkProgress progress, file_->PurgeStep(max_bytes));
    if (progress.done) EndShrink();
    return progress;
  }
  RETURN_IF_ERROR(retired_.empty() ? ConvertStep(max_bytes)
                                   : RecompressSome(max_bytes));
  const BackendSizes sizes = file_->Sizes();
  return ShrinkProgress{.file_bytes = sizes.file_bytes,
                        .live_bytes = sizes.in_use_bytes - sizes.pending_bytes};
}

Status CompressedBackend::RetireDictionaries() {
  if (!has_erased_ || dictionaries_.empty()) return Status::Ok();
  if (!upgraded_) RETURN_IF_ERROR(UpgradeFormat());
  for (const auto& entry : dictionaries_) retired_.insert(entry.first);
  newest_ = DictionaryId::kNone;
  compressor_ = RowCompressor(newest_, {});
  trainer_ = {};
  if (dictionaries_.size() < kMaxDictionaries) RETURN_IF_ERROR(Train({}, 0));
  has_erased_ = false;
  return Status::Ok();
}

// Rows stay compressed even if compression is off, so the file does not grow.
Status CompressedBackend::RecompressSome(uint64_t max_bytes) {
  ASSIGN_OR_RETURN(const auto view, NewPlainView());
  Recoding step;
  RETURN_IF_ERROR(CollectRows(
      *view, recompress_from_.value_or(""), max_bytes,
      [this](const RowCursor& at) {
        return retired_.contains(at.row().dictionary);
      },
      &step));
  CompressionUsage usage = usage_;
  Batch stored;
  RETURN_IF_ERROR(EncodeRows(step.rows, /*compress=*/true, &stored, &usage));
  // The counts include damaged rows that have been erased.
  if (!step.next) {
    for (const DictionaryId id : retired_) usage.rows.erase(id);
  }
  if (!step.next || !stored.empty()) RETURN_IF_ERROR(Commit(stored, usage));
  if (step.next) recompress_from_ = step.next;
  return Status::Ok();
}

std::optional<CompressedFile> CompressedBackend::FileOf(const View& view) {
  const auto& plain = dynamic_cast<const PlainView&>(view);
  const Meta& meta = plain.state().meta();
  const auto catalog =
      CompressionCatalog::Read(plain.state().verifying_source(), meta);
  if (!catalog.ok()) return std::nullopt;
  const std::optional<CompressionUsage>& usage = catalog->usage;
  if (!usage || usage->plain_from) return std::nullopt;
  return CompressedFile{.version = meta.version,
                        .bytes = meta.high_water * meta.page_size,
                        .write = [this, &plain](const Sink& sink) {
                          return file_->WriteSnapshot(plain.stored(), sink);
                        }};
}

uint64_t CompressedBackend::RevisionsToConvert() {
  if (!enabled_ || !usage_.plain_from) return 0;
  // The next step reports any error.
  const auto view = file_->NewView();
  if (!view.ok()) return 1;
  if (!last_to_convert_) {
    const State& state = StateOf(**view);
    const auto last = FindFloor(state.source(), state.table(Table::kKey),
                                std::string(KeyParts::kBytes, '\xff'));
    last_to_convert_ = last.ok() && *last ? RevisionOfKey((*last)->key) : 0;
  }
  const auto row = (*view)->NewIterator(Table::kKey);
  row->Seek(*usage_.plain_from);
  if (!row->Valid()) return 1;
  const uint64_t last = last_to_convert_.value_or(0);
  return last - std::min(last, RevisionOfKey(row->key())) + 1;
}

Status CompressedBackend::ConvertStep(uint64_t max_bytes) {
  RETURN_IF_ERROR(failed_);
  if (!enabled_ || !usage_.plain_from) return Status::Ok();
  const std::string from = *usage_.plain_from;
  if (!upgraded_) RETURN_IF_ERROR(UpgradeFormat());
  ASSIGN_OR_RETURN(const auto view, NewPlainView());
  Recoding step;
  RETURN_IF_ERROR(
      CollectRows(*view, from, max_bytes, &RowCursor::is_plain, &step));
  if (step.rows.empty() && step.next) {
    usage_.plain_from = step.next;  // stored by the next commit
    return Status::Ok();
  }
  RETURN_IF_ERROR(TrainIfDue(step.rows, step.bytes));
  CompressionUsage usage = usage_;
  usage.written_bytes += step.bytes;
  usage.plain_from = step.next;
  Batch stored;
  RETURN_IF_ERROR(EncodeRows(step.rows, /*compress=*/true, &stored, &usage));
  return Commit(stored, std::move(usage));
}

// After any failure the next commit tries again. Only a purge must know of one,
// and only if an old copy remains.
Status CompressedBackend::UpdateCopies() {
  if (copied_) return Status::Ok();
  ASSIGN_OR_RETURN(const auto view, file_->NewView());
  const PageSource& source = StateOf(*view).verifying_source();
  ASSIGN_OR_RETURN(const Bucket bucket,
                   FindBucket(source, PageId(StateOf(*view).meta().root.root),
                              kDictionaryBucket));
  DictionaryFiles::Dictionaries all;
  RETURN_IF_ERROR(WalkItems(
      source, bucket, WalkOrder::kDescending, [&all](PageId, const Item& item) {
        if (auto stored = StoredDictionary::Parse(item.key, item.value))
          all[stored->id] = std::move(stored->bytes);
        return Status::Ok();
      }));
  Status removed = copies_.RemoveAllBut(all);
  const Status added = removed.ok() ? copies_.AddMissing(all) : removed;
  copied_ = added.ok();
  if (!std::exchange(warned_of_copies_, !copied_) && !copied_) {
    logger_->Warn(
        "cannot copy the compression dictionaries for a repair; will try again",
        {{"error", added}});
  }
  return removed;
}

void CompressedBackend::PublishDictionaries() {
  copied_ = false;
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
  CompressionUsage counted = {.written_bytes = usage_.written_bytes,
                              .plain_from = usage_.plain_from};
  std::string last;
  const auto check_order = [&](std::string_view key, std::string_view) {
    if (key <= last)
      fault(Format("{}: groups of rows overlap", state.source().path()));
    last = key;
    return true;
  };
  const auto row = view->NewIterator(Table::kKey);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    const Status read =
        decoder.ForEachRow(row->key(), row->value(), check_order);
    if (!read.ok()) fault(read.message());
    counted.Add(row->key(), row->value());
  }
  RETURN_IF_ERROR(row->status());
  if (intact && counted != usage_) {
    report(Format("{}: the compression totals do not match the rows",
                  state.source().path()));
  }
  return Status::Ok();
}

}  // namespace

StatusOr<std::unique_ptr<Backend>> WithCompression(
    std::unique_ptr<Backend> file, Compression compression,
    const DictionaryFiles& copies, Logger* logger) {
  ASSIGN_OR_RETURN(const auto view, file->NewView());
  const State& state = StateOf(*view);
  if (compression == Compression::kNone && !state.meta().compressed()) {
    copies.RemoveAllBut({}).IgnoreError();  // of a file that was replaced
    return file;
  }
  ASSIGN_OR_RETURN(
      const auto catalog,
      CompressionCatalog::Read(state.verifying_source(), state.meta()));
  std::unique_ptr<FileBackend> owned(static_cast<FileBackend*>(file.release()));
  return std::make_unique<CompressedBackend>(std::move(owned), compression,
                                             catalog, *view, copies, logger);
}

}  // namespace strata::engine::btree
