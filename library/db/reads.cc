#include "library/db/reads.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/shortage.h"
#include "engine/key_bounds.h"
#include "engine/key_value.h"
#include "library/db/changes.h"
#include "library/db/timed_view.h"
#include "strata/sources.h"

// Db's default reads, and ReadView.
namespace strata {
namespace api {
namespace {

// Where the history of `key` begins, if that is after `at` and explains
// `error`.
std::optional<Revision> LaterFloor(const Status& error, const Db& db,
                                   std::string_view key, Revision at) {
  if (error.reason() != Reason::kCompacted || at <= Revision()) return {};
  const auto gaps =
      db.Gaps({.begin = key, .end = KeyAfter(key), .revision = at});
  if (!gaps.ok() || gaps->empty() || gaps->front().oldest_revision <= at)
    return {};
  return gaps->front().oldest_revision;
}

}  // namespace

StatusOr<std::optional<Record>> FirstRecord(StatusOr<RangeResult> read) {
  RETURN_IF_ERROR(read.status());
  RangeResult& result = *read;
  if (result.kvs.empty()) return std::optional<Record>();
  ASSIGN_OR_RETURN(const KeyValue kv,
                   engine::DecodeKeyValue(result.kvs.front()));
  // A subclass of Db may set no pin.
  if (result.pin == nullptr) return std::optional<Record>(Record::Copy(kv));
  return std::optional<Record>(std::in_place, kv, std::move(result.pin));
}

Status CheckReadable(const Db& db, std::string_view key, Revision revision) {
  return db
      .Range({.range = {.key = key}, .revision = revision, .count_only = true})
      .status();
}

StatusOr<Revision> FindOldestRevision(const Db& db, std::string_view key,
                                      Revision newest) {
  Revision low(1);
  // The first probe settles the common case of no compaction.
  for (Revision probe = low; low < newest; probe = low + (newest - low) / 2) {
    const Status status = CheckReadable(db, key, probe);
    if (status.ok()) {
      newest = probe;
    } else if (status.reason() == Reason::kCompacted) {
      low = probe + 1;
    } else {
      return status;
    }
  }
  return newest;
}

StatusOr<std::optional<Record>> OrOldestVersion(
    StatusOr<std::optional<Record>> read, Db* db, std::string_view key,
    Revision at) {
  const auto floor = LaterFloor(read.status(), *db, key, at);
  if (!floor) return read;
  auto oldest = db->Get(key, *floor);
  return oldest.ok() && *oldest && (**oldest)->mod_revision <= at ? oldest
                                                                  : read;
}

StatusOr<std::optional<RecordWithDeadline>> OrOldestVersion(
    StatusOr<std::optional<RecordWithDeadline>> read, Db* db,
    std::string_view key, Revision at) {
  const auto floor = LaterFloor(read.status(), *db, key, at);
  if (!floor) return read;
  auto oldest = db->GetWithDeadline(key, *floor);
  return oldest.ok() && *oldest && (*oldest)->record->mod_revision <= at
             ? oldest
             : read;
}

StatusOr<std::vector<WatchedChange>> OrOldestVersion(
    StatusOr<std::vector<WatchedChange>> read, Db* db, std::string_view key,
    Revision at) {
  const auto floor = LaterFloor(read.status(), *db, key, at);
  if (!floor) return read;
  ASSIGN_OR_RETURN(auto oldest,
                   db->History(key, {.limit = 1, .revision = *floor}));
  if (oldest.empty() || oldest[0].kv->mod_revision > at + 1) return read;
  if (oldest[0].kv->mod_revision > at) oldest.clear();
  return oldest;
}

}  // namespace api

namespace {

Status CheckNoneEmpty(std::span<const std::string_view> keys) {
  for (const std::string_view key : keys) {
    if (key.empty()) return EtcdError(Reason::kEmptyKey);
  }
  return Status::Ok();
}

// Reads a Db at a fixed revision, without holding that revision.
class UnpinnedView : public ViewSource {
 public:
  UnpinnedView(api::WeakDb db, Revision revision)
      : db_(std::move(db)), revision_(revision) {}

  Revision revision() const override { return revision_; }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    return db->Range(request);
  }

 private:
  const api::WeakDb db_;
  const Revision revision_;
};

}  // namespace

StatusOr<Revision> Db::RevisionAt(Timestamp /*time*/) const {
  return UnimplementedError("this Db keeps no times; read by revision instead")
      .WithReason(Reason::kTimesUnsupported);
}

StatusOr<ReadView> Db::NewViewAt(Timestamp time) const try {
  ASSIGN_OR_RETURN(const Revision revision, RevisionAt(time));
  ASSIGN_OR_RETURN(const ReadView view, NewView(revision));
  return api::WithoutExpiredKeys(view, time);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<std::optional<Record>> Db::Get(std::string_view key,
                                        Revision revision) {
  auto found =
      api::FirstRecord(Range({.range = {.key = key}, .revision = revision}));
  return api::OrOldestVersion(std::move(found), this, key, revision);
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<std::optional<RecordWithDeadline>> Db::GetWithDeadline(
    std::string_view /*key*/, Revision /*revision*/) {
  return UnimplementedError("this Db does not implement GetWithDeadline")
      .WithReason(Reason::kDeadlinesUnsupported);
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<ReadView> Db::NewView(Revision revision) const {
  if (revision <= Revision()) {
    ASSIGN_OR_RETURN(revision, CurrentRevision());
  } else {
    // A user who may not read this key learns of a bad revision on first use.
    const Status status = api::CheckReadable(*this, kZeroKey, revision);
    if (status.code() != Code::kPermissionDenied) RETURN_IF_ERROR(status);
  }
  return ReadView(std::make_shared<UnpinnedView>(
      api::WeakDb{this, lifetime_.token}, revision));
}

StatusOr<FoundRecords> Db::GetMany(std::span<const std::string_view> keys,
                                   Revision revision) const try {
  const auto read = [&]() -> StatusOr<FoundRecords> {
    ASSIGN_OR_RETURN(const ReadView view, NewView(revision));
    return view.GetMany(keys);
  };
  return revision > Revision() ? read() : api::RetryIfOvertaken(read);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

Iterator Db::NewIterator(const IteratorOptions& options) const try {
  const StatusOr<ReadView> view = options.skip_gaps
                                      ? NewPartialView(options.revision)
                                      : NewView(options.revision);
  return view.ok() ? view->NewIterator(options) : Iterator(view.status());
} catch (const std::bad_alloc&) {
  return Iterator(OutOfMemoryError());
}

StatusOr<ArchiveStatus> Db::GetArchiveStatus() const {
  return FailedPreconditionError(
      "this Db has no archive; open the store with DbOptions::archive");
}

Status Db::WaitArchived(Revision /*revision*/, Duration /*timeout*/) {
  return Db::GetArchiveStatus().status();
}

StatusOr<Revision> Db::CurrentRevision() const {
  ASSIGN_OR_RETURN(const RangeResult result,
                   Range({.range = {.key = kZeroKey}, .count_only = true}));
  return result.revision;
}

StatusOr<DbStats> Db::GetStats() const {
  ASSIGN_OR_RETURN(const RangeResult all,
                   Range({.range = {kZeroKey, kZeroKey}, .count_only = true}));
  ASSIGN_OR_RETURN(const Revision oldest,
                   api::FindOldestRevision(*this, kZeroKey, all.revision));
  ASSIGN_OR_RETURN(const std::vector<LeaseId> leases, ListLeases());
  return DbStats{.revision = all.revision,
                 .oldest_revision = oldest,
                 .keys = all.count,
                 .leases = static_cast<int64_t>(leases.size())};
}

StatusOr<std::optional<Record>> ViewSource::ReadKey(
    std::string_view key) const {
  return api::FirstRecord(
      Range({.range = {.key = key}, .revision = revision()}));
}

StatusOr<FoundRecords> ViewSource::ReadKeys(
    std::span<const std::string_view> keys) const {
  FoundRecords found;
  for (const std::string_view key : keys) {
    ASSIGN_OR_RETURN(found.emplace_back(), ReadKey(key));
  }
  return found;
}

Revision ReadView::revision() const {
  return source_ != nullptr ? source_->revision() : Revision();
}

Status ReadView::CheckRevision(Revision requested) const {
  if (source_ == nullptr) {
    return FailedPreconditionError("the view has been moved from");
  }
  if (requested <= Revision() || requested == revision()) return Status::Ok();
  return InvalidArgumentError(Format(
      "a view of revision {} cannot read revision {}", revision(), requested));
}

StatusOr<std::optional<Record>> ReadView::Get(std::string_view key) const try {
  RETURN_IF_ERROR(CheckRevision(Revision()));
  // Range decides what the empty key means.
  return key.empty() ? source_->ViewSource::ReadKey(key)
                     : source_->ReadKey(key);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

StatusOr<FoundRecords> ReadView::GetMany(
    std::span<const std::string_view> keys) const try {
  RETURN_IF_ERROR(CheckRevision(Revision()));
  RETURN_IF_ERROR(CheckNoneEmpty(keys));
  return source_->ReadKeys(keys);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

StatusOr<RangeResult> ReadView::Range(const RangeRequest& request) const try {
  RETURN_IF_ERROR(CheckRevision(request.revision));
  RangeRequest fixed = request;
  fixed.revision = revision();
  StatusOr<RangeResult> result = source_->Range(fixed);
  if (result.ok()) result->revision = fixed.revision;
  return result;
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

StatusOr<ViewSource::Deadlines> ReadView::GetDeadlines(
    std::span<const std::string_view> keys) const try {
  RETURN_IF_ERROR(CheckRevision(Revision()));
  RETURN_IF_ERROR(CheckNoneEmpty(keys));
  ASSIGN_OR_RETURN(auto deadlines, source_->ReadDeadlines(keys));
  deadlines.resize(keys.size());
  return deadlines;
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

StatusOr<std::vector<HistoryGap>> ReadView::Gaps(
    const GapOptions& options) const try {
  RETURN_IF_ERROR(CheckRevision(options.revision));
  return source_->SkippedGaps(options);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

Iterator ReadView::NewIterator(const IteratorOptions& options) const try {
  Status status = CheckRevision(options.revision);
  return status.ok() ? Iterator(source_, options) : Iterator(std::move(status));
} catch (const std::bad_alloc&) {
  return Iterator(OutOfMemoryError());
}

}  // namespace strata
