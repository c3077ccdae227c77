#include "strata/prefixed.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>

#include "base/status.h"
#include "engine/history/keep_requests.h"
#include "engine/key_bounds.h"
#include "library/db/forwarding_db.h"
#include "recipes/at_once.h"
#include "recipes/prefix_codec.h"
#include "recipes/prefixed_reads.h"

namespace strata {
namespace {

Record WithKey(std::string_view key, const Record& record) {
  KeyValue kv = *record;
  kv.key = key;
  return Record::Copy(kv);
}

class PrefixedReader : public WatchReader {
 public:
  PrefixedReader(size_t prefix_size, std::unique_ptr<WatchReader> reader)
      : prefix_size_(prefix_size), reader_(std::move(reader)) {}

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    ASSIGN_OR_RETURN(std::optional<WatchedChanges> next,
                     reader_->Next(timeout));
    if (!next.has_value()) return next;
    for (WatchedChange& change : next->changes) {
      CutPrefix(prefix_size_, &change);
    }
    return next;
  }
  Revision compact_revision() const override {
    return reader_->compact_revision();
  }
  void Stop() override { reader_->Stop(); }
  bool NotifyWhenReady(const std::function<void()>& on_ready) override {
    return reader_->NotifyWhenReady(on_ready);
  }

 private:
  const size_t prefix_size_;
  const std::unique_ptr<WatchReader> reader_;
};

class PrefixedDb : public api::KeylessForwardingDb<PrefixedDb, Db>,
                   public AtOnce {
 public:
  PrefixedDb(Db* db, std::string_view prefix) : db_(db), prefix_(prefix) {}

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override {
    return Cut(db_->Put(AddPrefix(prefix_)(request)));
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return Cut(db_->Range(AddPrefix(prefix_)(request)));
  }
  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override {
    ASSIGN_OR_RETURN(
        std::optional<Record> found,
        Explain(db_->Get(AddPrefix(prefix_)(key), revision), key, revision));
    if (found.has_value()) found = WithKey(key, *found);
    return found;
  }
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override {
    ASSIGN_OR_RETURN(
        std::optional<RecordWithDeadline> found,
        Explain(db_->GetWithDeadline(AddPrefix(prefix_)(key), revision), key,
                revision));
    if (found.has_value()) found->record = WithKey(key, found->record);
    return found;
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return Cut(db_->DeleteRange(AddPrefix(prefix_)(request)));
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return Cut(db_->Txn(AddPrefix(prefix_)(request)));
  }
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override;
  void TxnAtOnce(const TxnRequest& request, Duration timeout,
                 Answered<TxnResult> done) override {
    // The response may arrive after this object is destroyed.
    strata::TxnAtOnce(db_, AddPrefix(prefix_)(request), timeout,
                      [size = prefix_.size(),
                       done = std::move(done)](StatusOr<TxnResult> result) {
                        if (!result.ok()) return done(result.status());
                        done(CutPrefix(size, *std::move(result)));
                      });
  }

  StatusOr<ReadView> NewView(Revision revision) const override {
    ASSIGN_OR_RETURN(ReadView view,
                     Explain(db_->NewView(revision), "", revision));
    return PrefixedView(std::move(view), prefix_, {this, alive_});
  }
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    return Explain(db_->RevisionAt(time), "", Revision());
  }
  StatusOr<ReadView> NewLocalView() const override {
    ASSIGN_OR_RETURN(ReadView view, db_->NewLocalView());
    return PrefixedView(std::move(view), prefix_, {this, alive_});
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    ASSIGN_OR_RETURN(std::vector<WatchedChange> history,
                     Explain(db_->History(AddPrefix(prefix_)(key), options),
                             key, options.revision));
    for (WatchedChange& change : history) CutPrefix(prefix_.size(), &change);
    return history;
  }
  ChangeIterator Changes(const ChangesOptions& options) override {
    return ExplainStart(PrefixedChanges(db_, prefix_, options), options,
                        options.after);
  }
  DiffIterator Diff(const DiffOptions& options) const override {
    return ExplainStart(PrefixedDiff(*db_, prefix_, options), options,
                        options.to > Revision()
                            ? std::min(options.from, options.to)
                            : options.from);
  }

  Status Keep(const KeepRule& rule) override {
    return db_->Keep({prefix_ + rule.prefix, rule.age, rule.max_bytes});
  }
  Status RemoveKeepRule(std::string_view prefix) override {
    return db_->RemoveKeepRule(prefix_ + std::string(prefix));
  }
  StatusOr<std::vector<KeptPrefix>> ListKeepRules() const override {
    ASSIGN_OR_RETURN(std::vector<KeptPrefix> rules, db_->ListKeepRules());
    std::erase_if(rules, [this](const KeptPrefix& kept) {
      return !kept.rule.prefix.starts_with(prefix_);
    });
    for (KeptPrefix& kept : rules) kept.rule.prefix.erase(0, prefix_.size());
    return rules;
  }
  StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const override {
    return PrefixedGaps(*db_, prefix_, options);
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override {
    ASSIGN_OR_RETURN(auto names, engine::NamesOf(request));
    for (engine::PurgedName& each : names) each.name.insert(0, prefix_);
    ASSIGN_OR_RETURN(EraseResult result,
                     db_->Purge(engine::RequestFor(names), progress));
    for (std::string& name : result.purged.unmatched)
      name.erase(0, prefix_.size());
    return result;
  }
  StatusOr<Revision> PurgedRevision() const override {
    return db_->PurgedRevision();
  }

  void KeepLeaseAliveAtOnce(LeaseId id, Answered<int64_t> done) override {
    strata::KeepLeaseAliveAtOnce(db_, id, std::move(done));
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;

  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    AddPrefix add(prefix_);
    return Cut(db_->Watch(add(request)));
  }
  StatusOr<std::unique_ptr<WatchReader>> WatchAtOnce(
      const WatchRequest& request) override {
    AddPrefix add(prefix_);
    return Cut(strata::WatchAtOnce(db_, add(request)));
  }

  StatusOr<DbStats> GetStats() const override;
  Status Close() override { return Status::Ok(); }
  bool closed() const override { return db_->closed(); }

  // For KeylessForwardingDb.
  template <typename Body>
  std::invoke_result_t<Body, Db&> Forward(api::CallKind /*kind*/,
                                          const Body& body) const {
    return body(*db_);
  }

 private:
  Db* ForwardsTo(std::string* prefix) override {
    prefix->insert(0, prefix_);
    return db_;
  }

  // An empty `key` stands for all.
  template <typename T>
  StatusOr<T> Explain(StatusOr<T> result, std::string_view key,
                      Revision at) const {
    if (result.ok()) return result;
    const std::string end = key.empty() ? "" : KeyAfter(key);
    return WithOwnHint(result.status(), *this,
                       {.begin = key, .end = end, .revision = at});
  }
  template <typename It, typename Options>
  It ExplainStart(It it, const Options& keys, Revision at) const {
    if (it.status().ok()) return it;
    return It(WithOwnHint(it.status(), *this,
                          {keys.prefix, keys.begin, keys.end, at}));
  }

  template <typename T>
  StatusOr<T> Cut(StatusOr<T> result) const {
    if (!result.ok()) return result;
    return CutPrefix(prefix_.size(), *std::move(result));
  }

  StatusOr<std::unique_ptr<WatchReader>> Cut(
      StatusOr<std::unique_ptr<WatchReader>> reader) const {
    if (!reader.ok()) return reader;
    return std::make_unique<PrefixedReader>(prefix_.size(), *std::move(reader));
  }

  Db* const db_;
  const std::string prefix_;
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

StatusOr<WriteResult> PrefixedDb::Write(const WriteBatch& batch,
                                        const WriteOptions& options) {
  WriteBatch stored;
  batch.ForEach([&](const WriteBatch::Operation& op) {
    AddPrefix add(prefix_);
    if (op.ttl.has_value()) {
      stored.Put(add(op.key), op.value, *op.ttl, op.lease);
    } else if (op.kind == WriteBatch::Kind::kPut) {
      stored.Put(add(op.key), op.value, op.lease);
    } else {
      const KeyRange range = add(KeyRange{op.key, op.end});
      stored.DeleteRange(range.key, range.end);
    }
  });
  return db_->Write(stored, options);
}

StatusOr<DbStats> PrefixedDb::GetStats() const {
  ASSIGN_OR_RETURN(DbStats stats, db_->GetStats());
  ASSIGN_OR_RETURN(const RangeResult all,
                   Range({.range = {kZeroKey, kZeroKey}, .count_only = true}));
  stats.keys = all.count;
  return stats;
}

StatusOr<LeaseStatus> PrefixedDb::GetLease(LeaseId id) const {
  ASSIGN_OR_RETURN(LeaseStatus status, db_->GetLease(id));
  std::erase_if(status.keys, [this](const std::string& key) {
    return key.size() <= prefix_.size() || !key.starts_with(prefix_);
  });
  for (std::string& key : status.keys) key.erase(0, prefix_.size());
  return status;
}

}  // namespace

std::unique_ptr<Db> Prefixed(Db* db, std::string_view prefix) {
  return std::make_unique<PrefixedDb>(db, prefix);
}

}  // namespace strata
