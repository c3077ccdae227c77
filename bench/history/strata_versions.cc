#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include "bench/engines/strata_store.h"
#include "bench/history/versioned_store.h"
#include "strata/db.h"

namespace strata::bench {
namespace {

class StrataVersions final : public VersionedStore {
 public:
  static OpenedVersions Open(const StoreOptions& options, bool compacts,
                             bool has_history = true) {
    auto store = std::make_unique<StrataVersions>();
    ASSIGN_OR_RETURN(store->db_, OpenTunedDb(BackendKind::kBtree, options));
    store->compacts_ = compacts;
    store->has_history_ = has_history;
    if (compacts && has_history &&
        store->db_->revision() < Revision(kFirstChange)) {
      RETURN_IF_ERROR(store->db_->Keep({.prefix = std::string(kHistoryRoot),
                                        .age = std::chrono::days(365),
                                        .max_bytes = uint64_t{1} << 40}));
    }
    return store;
  }

  bool has_history() const override { return has_history_; }

  Status Commit(const KeyVersion& change) override {
    Db* const db = By(change.author);
    return change.value.empty() ? db->Delete(change.key).status()
                                : db->Put(change.key, change.value).status();
  }

  // Real compactions are minutes apart, so two must not merge into one. This
  // polls, because the Shrink of AwaitCompaction would add to the writes.
  Status Checkpoint(const HistoryCheckpoint& checkpoint) override {
    if (!compacts_ || checkpoint.compact_to < kFirstChange) return Status::Ok();
    RETURN_IF_ERROR(db_->Compact(Revision(checkpoint.compact_to)));
    if (!has_history_) {
      // Nothing shows the end of the work, which follows the next flush.
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      return Status::Ok();
    }
    const Clock::time_point began = Clock::now();
    while (Clock::now() - began < std::chrono::minutes(2)) {
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
      RETURN_IF_ERROR(checkpoint.monitor->CheckInterrupt());
      ASSIGN_OR_RETURN(const auto rules, db_->ListKeepRules());
      if (!rules.empty() && rules[0].versions >= checkpoint.ended_versions)
        return Status::Ok();
    }
    return InternalError("the rule has not saved a compaction in two minutes");
  }

  StatusOr<int64_t> Undo(std::string_view folder, int64_t to,
                         KeyVersion stamp) override {
    ASSIGN_OR_RETURN(const UndoResult result,
                     By(stamp.author)->Undo(Revision(to), {.prefix = folder}));
    return static_cast<int64_t>(result.written);
  }

  Status Get(std::string_view key, int64_t at, const RowSink& sink) override {
    ASSIGN_OR_RETURN(const auto record, db_->Get(key, ToRevision(at)));
    if (record) sink((*record)->key, (*record)->value, {});
    return Status::Ok();
  }

  Status GetAtTime(std::string_view key, int64_t micros,
                   const RowSink& sink) override {
    const Timestamp time{std::chrono::microseconds(micros)};
    ASSIGN_OR_RETURN(const ReadView view, db_->NewViewAt(time));
    ASSIGN_OR_RETURN(const auto record, view.Get(key));
    if (record) sink((*record)->key, (*record)->value, {});
    return Status::Ok();
  }

  Status Changes(const ChangeQuery& query, const RowSink& sink) override {
    const Revision until = ToRevision(query.until);
    if (query.index == ChangeQuery::kKey) {
      ASSIGN_OR_RETURN(const auto history,
                       db_->History(query.name, {query.limit, until}));
      for (const auto& one : history) sink(one.kv->key, one.kv->value, one.by);
      return Status::Ok();
    }
    ChangesOptions options{.prefix = kHistoryRoot,
                           .until = until,
                           .reverse = true,
                           .limit = query.limit};
    if (query.index == ChangeQuery::kFolder) options.prefix = query.name;
    if (query.index == ChangeQuery::kAuthor) options.by = query.name;
    ChangeIterator changes = db_->Changes(options);
    for (const auto& one : changes) sink(one.kv->key, one.kv->value, one.by);
    return changes.status();
  }

  Status Scan(const ScanQuery& query, const RowSink& sink) override {
    Iterator at = db_->NewIterator(
        {.prefix = query.prefix, .revision = ToRevision(query.at)});
    int64_t left = query.limit;
    query.reverse ? at.SeekToLast() : at.SeekToFirst();
    for (; at.Valid(); query.reverse ? at.Prev() : at.Next()) {
      sink(at.key(), at.value(), {});
      if (--left == 0) break;
    }
    return at.status();
  }

  Status Diff(int64_t from, int64_t to, const RowSink& sink) override {
    DiffIterator diff = db_->Diff(
        {.prefix = kHistoryRoot, .from = Revision(from), .to = Revision(to)});
    for (const KeyDiff& one : diff) {
      sink(one.key(), one.before ? (*one.before)->value : "", {});
      sink(one.key(), one.after ? (*one.after)->value : "", {});
    }
    return diff.status();
  }

 private:
  static Revision ToRevision(int64_t at) {
    return Revision(at == kLatestRevision ? 0 : at);
  }

  Db* By(std::string_view author) {
    std::unique_ptr<Db>& db = authors_[std::string(author)];
    if (db == nullptr) db = db_->By(author);
    return db.get();
  }

  bool compacts_ = false;
  bool has_history_ = true;
  std::unique_ptr<Db> db_;
  std::map<std::string, std::unique_ptr<Db>> authors_;
};

}  // namespace

OpenedVersions OpenKeptVersions(const StoreOptions& options) {
  return StrataVersions::Open(options, /*compacts=*/true);
}

OpenedVersions OpenForgetfulVersions(const StoreOptions& options) {
  return StrataVersions::Open(options, /*compacts=*/true,
                              /*has_history=*/false);
}

OpenedVersions OpenUncompactedVersions(const StoreOptions& options) {
  return StrataVersions::Open(options, /*compacts=*/false);
}

}  // namespace strata::bench
