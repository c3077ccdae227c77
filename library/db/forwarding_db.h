#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/memory.h"
#include "base/shortage.h"
#include "base/status.h"
#include "library/db/call_kind.h"
#include "strata/db.h"

// The base classes of a Db that wraps another one. `Base` is Db, Member or
// Client. `Wrapper`, the derived class, implements Close and closed, and
//
//   template <typename Body>
//   auto Forward(CallKind kind, const Body& body) const;
//
// which returns body(wrapped Db), a Status or a StatusOr, or else an error.
// tests/checks/override_check.py fails if a wrapper lacks a call.
namespace strata::api {

// Forwards the calls that neither take nor return keys. A wrapper that confines
// its caller to some keys derives from this one, so that it cannot inherit a
// call that reaches the others.
template <typename Wrapper, typename Base>
class KeylessForwardingDb : public Base {
 public:
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    return ForwardRead([&](Db& db) { return db.RevisionAt(time); });
  }
  StatusOr<Revision> CurrentRevision() const override {
    return ForwardRead([](Db& db) { return db.CurrentRevision(); });
  }
  Revision revision() const override {
    return OrEmpty([](Db& db) { return db.revision(); });
  }

  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    return ForwardWrite([&](Db& db) { return db.GrantLease(ttl_seconds, id); });
  }
  using Base::KeepLeaseAlive;
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    return ForwardRead([&](Db& db) { return db.KeepLeaseAlive(id); });
  }
  Status RevokeLease(LeaseId id) override {
    return ForwardWrite([&](Db& db) { return db.RevokeLease(id); });
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return ForwardRead([](Db& db) { return db.ListLeases(); });
  }

  Status Compact(Revision revision) override {
    return ForwardWrite([&](Db& db) { return db.Compact(revision); });
  }
  Status Snapshot(const std::string& path) override {
    return ForwardWrite([&](Db& db) { return db.Snapshot(path); });
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return ForwardWrite([&](Db& db) { return db.Shrink(std::move(progress)); });
  }
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override {
    return ForwardWrite([&](Db& db) { return db.EraseCompacted(progress); });
  }
  Status Refresh() override {
    return ForwardRead([](Db& db) { return db.Refresh(); });
  }
  StatusOr<ArchiveStatus> GetArchiveStatus() const override {
    return ForwardRead([](Db& db) { return db.GetArchiveStatus(); });
  }
  Status WaitArchived(Revision revision, Duration timeout) override {
    return ForwardRead(
        [&](Db& db) { return db.WaitArchived(revision, timeout); });
  }

 protected:
  const Wrapper& wrapper() const { return static_cast<const Wrapper&>(*this); }

  template <typename Body>
  auto ForwardRead(const Body& body) const {
    return wrapper().Forward(CallKind::kRead, body);
  }
  template <typename Body>
  auto ForwardWrite(const Body& body) const {
    return wrapper().Forward(CallKind::kWrite, body);
  }
  // For a read that has no way to return an error.
  template <typename Body>
  auto OrEmpty(const Body& body) const {
    auto result = ForwardValue(body);
    using Value = std::remove_cvref_t<decltype(*result)>;
    return result.ok() ? *std::move(result) : Value();
  }
  // For a read that returns an iterator, which carries its error.
  template <typename Body>
  auto OrFailedIterator(const Body& body) const {
    auto result = ForwardValue(body);
    using Value = std::remove_cvref_t<decltype(*result)>;
    if (result.ok()) return *std::move(result);
    return Contain([&] { return Value(result.status()); });
  }

 private:
  template <typename Body>
  auto ForwardValue(const Body& body) const {
    return ForwardRead(
        [&](auto& db) { return StatusOr<decltype(body(db))>(body(db)); });
  }
};

// Forwards all calls.
template <typename Wrapper, typename Base>
class ForwardingDb : public KeylessForwardingDb<Wrapper, Base> {
 public:
  using Base::DeleteRange;
  using Base::Put;
  using Base::Range;
  using Base::Txn;
  using Base::Watch;

  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override {
    PrefetchLines(key.data(), 1);  // arrives while the call takes its locks
    return this->wrapper().Forward(
        CallKind::kGet, [&](Db& db) { return db.Get(key, revision); });
  }
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override {
    return this->ForwardRead(
        [&](Db& db) { return db.GetWithDeadline(key, revision); });
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return this->ForwardRead([&](Db& db) { return db.Range(request); });
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    return this->ForwardRead([&](Db& db) { return db.History(key, options); });
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    return this->ForwardRead([&](Db& db) { return db.GetLease(id); });
  }
  StatusOr<DbStats> GetStats() const override {
    return this->ForwardRead([](Db& db) { return db.GetStats(); });
  }

  StatusOr<ReadView> NewView(Revision revision) const override {
    return this->ForwardRead(
        [&](Db& db) { return Wrapper::WrapReader(db.NewView(revision)); });
  }
  StatusOr<ReadView> NewLocalView() const override {
    return this->ForwardRead(
        [](Db& db) { return Wrapper::WrapReader(db.NewLocalView()); });
  }
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    return this->ForwardRead(
        [&](Db& db) { return Wrapper::WrapReader(db.Watch(request)); });
  }
  ChangeIterator Changes(const ChangesOptions& options) override {
    return this->OrFailedIterator(
        [&](Db& db) { return Wrapper::WrapReader(db.Changes(options)); });
  }
  DiffIterator Diff(const DiffOptions& options) const override {
    return this->OrFailedIterator(
        [&](Db& db) { return Wrapper::WrapReader(db.Diff(options)); });
  }

  StatusOr<PutResult> Put(const PutRequest& request) override {
    return ForwardChange(request, [&](Db& db) { return db.Put(request); });
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return ForwardChange(request,
                         [&](Db& db) { return db.DeleteRange(request); });
  }
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override {
    return ForwardChange(batch,
                         [&](Db& db) { return db.Write(batch, options); });
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return ForwardChange(request, [&](Db& db) { return db.Txn(request); });
  }

  Status Keep(const KeepRule& rule) override {
    return this->ForwardWrite([&](Db& db) { return db.Keep(rule); });
  }
  Status RemoveKeepRule(std::string_view prefix) override {
    return this->ForwardWrite(
        [&](Db& db) { return db.RemoveKeepRule(prefix); });
  }
  StatusOr<std::vector<KeptPrefix>> ListKeepRules() const override {
    return this->ForwardRead([](Db& db) { return db.ListKeepRules(); });
  }
  StatusOr<Revision> PurgedRevision() const override {
    return this->ForwardRead([](Db& db) { return db.PurgedRevision(); });
  }
  StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const override {
    return this->ForwardRead([&](Db& db) { return db.Gaps(options); });
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override {
    return this->ForwardWrite(
        [&](Db& db) { return db.Purge(request, progress); });
  }

  // Gets each result that reads from the store after its call has returned.
  // `Wrapper` may replace it.
  template <typename Reader>
  static Reader WrapReader(Reader reader) {
    return reader;
  }
  // Likewise, may refuse a write of keys.
  template <typename Request>
  Status AdmitChange(const Request& /*request*/) {
    return Status::Ok();
  }

 private:
  template <typename Request, typename Body>
  std::invoke_result_t<Body, Db&> ForwardChange(const Request& request,
                                                const Body& body) {
    RETURN_IF_ERROR(static_cast<Wrapper*>(this)->AdmitChange(request));
    return this->ForwardWrite(body);
  }
};

}  // namespace strata::api
