#include "cmd/utl/history_builder.h"

#include <algorithm>
#include <future>
#include <utility>

#include "base/logger.h"
#include "engine/backends/btree_backend.h"
#include "engine/keep/progress.h"
#include "engine/keep_requests.h"

namespace strata::utl {
namespace {

namespace keep = engine::keep;

constexpr uint64_t kUnflushedBytesMax = 32 << 20;
constexpr uint64_t kIndexResidentBytes = 64 << 20;

using Done = std::function<void(Status)>;

Status AwaitDone(const std::function<void(const Done&)>& start) {
  // Shared, because the callback may still be returning when this has.
  const auto result = std::make_shared<std::promise<Status>>();
  std::future<Status> done = result->get_future();
  start([result](Status status) { result->set_value(std::move(status)); });
  return done.get();
}

}  // namespace

HistoryBuilder::~HistoryBuilder() {
  if (store_ != nullptr) store_->Close().IgnoreError();
}

StatusOr<std::unique_ptr<engine::Backend>> HistoryBuilder::OpenFile() const {
  return engine::OpenBtreeBackend(
      env_, path_, {.initial_mmap_bytes = 0, .fsync = false}, Logger::Null());
}

Status HistoryBuilder::Open(const std::string& index_directory) {
  ASSIGN_OR_RETURN(auto backend, OpenFile());
  const engine::StoreOptions options = {
      .compaction_batch = 20'000,
      .index_file = {.env = env_,
                     .directory = index_directory,
                     .resident_bytes = kIndexResidentBytes,
                     .value_bytes = 0},
      .flusher = flusher_.get(),
      .helper = flusher_.get(),
      // Flush and Close return the error.
      .on_fatal = [](const Status&) {}};
  ASSIGN_OR_RETURN(
      store_, engine::Store::Open(std::move(backend), options, Logger::Null()));
  return Status::Ok();
}

void HistoryBuilder::EndEntry() {
  store_->EndEntry(store_->applied() + 1, Term(1));
}

Status HistoryBuilder::Add(std::span<const HistoryLine> lines) {
  using enum HistoryLine::Kind;
  // A transaction has happened when its last row has.
  engine::Stamp stamp = {.micros = lines[0].micros, .by = lines[0].author};
  for (const HistoryLine& line : lines) {
    if (line.kind != kGap) stamp.micros = line.micros;
  }
  TxnRequest txn;
  for (const HistoryLine& line : lines) {
    if (line.kind == kGap) continue;
    const auto& [key, value, deadline] = line.record;
    if (lowest_.empty() || key < lowest_) lowest_ = key;
    if (key > highest_) highest_ = key;
    untimed_deadlines_.erase(key);
    if (line.kind == kDelete) {
      txn.success.emplace_back(DeleteRangeRequest{.range = {.key = key}});
      continue;
    }
    PutRequest put = {.key = key, .value = value};
    if (deadline && stamp.known()) {
      put.ttl = std::max<Duration>(Duration(1), *deadline - *stamp.time());
    } else if (deadline) {
      untimed_deadlines_[key] = *deadline;
    }
    txn.success.emplace_back(put);
  }
  changes_ += txn.success.size();
  // A gap needs a revision to end at. Lists of changes hide this key.
  if (txn.success.empty()) {
    txn.success.emplace_back(PutRequest{.key = engine::kPurgeKey});
    txn.success.emplace_back(
        DeleteRangeRequest{.range = {.key = engine::kPurgeKey}});
  }
  store_->SetStamp(stamp);
  ASSIGN_OR_RETURN(const TxnResult result, store_->Txn(txn));
  EndEntry();
  for (const auto& response : result.responses) {
    const auto* const erased = std::get_if<DeleteRangeResult>(&response);
    if (erased != nullptr && erased->deleted == 0) ++absent_deletes_;
  }
  for (const HistoryLine& line : lines) {
    if (line.kind == kGap) AddGap(line, stamp.micros);
  }
  return FlushIfFull();
}

Status HistoryBuilder::SetUntimedDeadlines(Timestamp now) {
  const engine::Stamp stamp = {.micros = now.time_since_epoch() /
                                         std::chrono::microseconds(1)};
  for (const auto& [key, deadline] : untimed_deadlines_) {
    PutRequest put = {.key = key, .ignore_value = true};
    put.ttl = std::max<Duration>(Duration(1), deadline - now);
    TxnRequest txn;
    txn.success.emplace_back(put);
    store_->SetStamp(stamp);
    RETURN_IF_ERROR(store_->Txn(txn).status());
    EndEntry();
    RETURN_IF_ERROR(FlushIfFull());
  }
  return Status::Ok();
}

Status HistoryBuilder::FlushIfFull() {
  if (store_->memtable_bytes() <= kUnflushedBytesMax) return Status::Ok();
  return AwaitDone([this](const Done& done) { store_->Flush(done); });
}

void HistoryBuilder::AddGap(const HistoryLine& gap, int64_t micros) {
  const keep::Floor end = {store_->revision(),
                           micros == 0 ? keep::kUnknownTime : micros};
  const keep::KeySpan keys = {gap.record.key, gap.gap_end};
  ++gaps_;
  keep::AddLoss(
      {.keys = keys, .from = Revision(1), .unlisted = end, .until = end},
      &losses_);
}

// One gap of all keys is a compaction. Only kept history can have others, so
// for those a rule keeps all that the compaction takes.
Status HistoryBuilder::Finish(Timestamp now) {
  RETURN_IF_ERROR(SetUntimedDeadlines(now));
  has_rule_ = gaps_ > 1 || (!losses_.empty() && !lowest_.empty() &&
                            !(losses_[0].keys.Contains(lowest_) &&
                              losses_[0].keys.Contains(highest_)));
  if (has_rule_) {
    RETURN_IF_ERROR(store_->ChangeKept(
        {.kind = keep::KeepChange::Kind::kSet,
         .rule = {.age = Duration::max(), .max_bytes = INT64_MAX}},
        Revision(), nullptr));
    EndEntry();
  }
  Revision last;
  for (const keep::Loss& loss : losses_)
    last = std::max(last, loss.until.revision);
  if (last != Revision()) {
    RETURN_IF_ERROR(store_->Compact(last, nullptr));
    EndEntry();
    RETURN_IF_ERROR(AwaitDone(
        [this](const Done& done) { store_->AfterCompactions(done); }));
  }
  RETURN_IF_ERROR(std::exchange(store_, nullptr)->Close());
  ASSIGN_OR_RETURN(const auto file, OpenFile());
  engine::Batch batch;
  batch.Erase(engine::Table::kMeta, engine::meta::kIndexFile);
  if (has_rule_) {
    ASSIGN_OR_RETURN(const auto view, file->NewView());
    ASSIGN_OR_RETURN(keep::Progress progress, keep::ReadProgress(*view));
    // The disk may have been full for the compaction.
    if (!progress.losses.empty())
      return ResourceExhaustedError("the disk is too full to keep the history");
    progress.losses = losses_;
    keep::PutProgress(std::move(progress), &batch);
  }
  return file->Write(batch);
}

}  // namespace strata::utl
