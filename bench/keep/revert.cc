#include "bench/keep/revert.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "bench/cluster/objects.h"
#include "bench/engines/strata_store.h"
#include "bench/engines/suite_data.h"
#include "bench/engines/suite_reads.h"
#include "bench/measure/statistics.h"
#include "strata/transaction.h"

namespace strata::bench {
namespace {

// Each edit is one revision that changes its own keys. Every method takes each
// edit back once, so all of them write the same keys and values.
class RevertRound {
 public:
  explicit RevertRound(const KeepRound& round)
      : round_(round), keys_(std::max(round.keys, kEditKeys * round.writes)) {}

  StatusOr<std::vector<Metric>> Run() {
    RETURN_IF_ERROR(Load());
    for (uint64_t pass = 0; pass < kMethods; ++pass) {
      ASSIGN_OR_RETURN(const auto revisions, WriteEdits());
      round_.monitor->Show("reverting");
      for (uint64_t edit = 0; edit < round_.writes; ++edit) {
        const auto method = static_cast<Method>((edit + pass) % kMethods);
        RETURN_IF_ERROR(Measure(method, edit, revisions[edit]));
      }
    }
    const double revert = Median(micros_[kRevert]);
    const double write = Median(micros_[kWrite]);
    const double read_write = Median(micros_[kReadWrite]);
    return std::vector<Metric>{{"revert", "µs", revert},
                               {"write", "µs", write},
                               {"read-write", "µs", read_write},
                               {"revert/write", "", revert / write},
                               {"revert/read-write", "", revert / read_write}};
  }

 private:
  enum Method { kRevert, kWrite, kReadWrite, kMethods };
  static constexpr uint64_t kEditKeys = 3, kValueBytes = 200, kLoadBatch = 100;

  struct Item {
    std::string key;
    std::string_view original;
    std::string edited;
  };

  Item ItemAt(uint64_t number) const {
    const std::string name = std::to_string(Scatter(number));
    const auto value = std::string_view(pool_).substr(
        Scatter(number) % (pool_.size() - kValueBytes), kValueBytes);
    Item item{"items/" + name, value, std::string(value)};
    std::fill_n(item.edited.begin() + kValueBytes / 2, 16, '#');
    return item;
  }

  std::vector<Item> ItemsOf(uint64_t edit) const {
    std::vector<Item> items(kEditKeys);
    for (uint64_t i = 0; i < kEditKeys; ++i)
      items[i] = ItemAt(edit * kEditKeys + i);
    return items;
  }

  Status Load() {
    round_.monitor->Show("loading");
    ASSIGN_OR_RETURN(db_, Db::Open(round_.directory));
    if (round_.has_rule) RETURN_IF_ERROR(db_->Keep({.age = Duration::max()}));
    for (uint64_t first = 0; first < keys_; first += kLoadBatch) {
      RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
      WriteBatch batch;
      for (uint64_t i = first; i < std::min(keys_, first + kLoadBatch); ++i) {
        const Item item = ItemAt(i);
        batch.Put(item.key, item.original);
      }
      RETURN_IF_ERROR(db_->Write(batch).status());
    }
    return Status::Ok();
  }

  StatusOr<std::vector<Revision>> WriteEdits() {
    round_.monitor->Show("editing");
    std::vector<Revision> revisions;
    for (uint64_t edit = 0; edit < round_.writes; ++edit) {
      RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
      WriteBatch batch;
      for (const Item& item : ItemsOf(edit)) batch.Put(item.key, item.edited);
      RETURN_IF_ERROR(db_->Write(batch).status());
      revisions.push_back(db_->revision());
    }
    if (!round_.has_rule) return revisions;
    // One more revision, so that the compaction passes the last edit too.
    ASSIGN_OR_RETURN(const PutResult later, db_->Put("later", ""));
    RETURN_IF_ERROR(db_->Compact(later.revision));
    RETURN_IF_ERROR(AwaitCompaction(db_.get()));
    return revisions;
  }

  Status TakeBack(Method method, const std::vector<Item>& items,
                  Revision revision) {
    if (method == kRevert) return db_->Revert(revision).status();
    const auto body = [&](Transaction& txn) -> Status {
      for (const Item& item : items) {
        if (method == kReadWrite) {
          ASSIGN_OR_RETURN(const auto now, txn.Get(item.key));
          if (!now || (*now)->value != item.edited) return WrongReadError();
        }
        txn.Put(item.key, item.original);
      }
      return Status::Ok();
    };
    return Transact(db_.get(), body).status();
  }

  Status Measure(Method method, uint64_t edit, Revision revision) {
    RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
    const std::vector<Item> items = ItemsOf(edit);
    const Revision next = db_->revision() + 1;
    const Clock::time_point began = Clock::now();
    RETURN_IF_ERROR(TakeBack(method, items, revision));
    micros_[method].push_back(Seconds(Clock::now() - began) * 1e6);
    for (const Item& item : items) {
      ASSIGN_OR_RETURN(const auto now, db_->Get(item.key));
      if (!now || (*now)->value != item.original ||
          (*now)->mod_revision != next)
        return WrongReadError();
    }
    return Status::Ok();
  }

  const KeepRound& round_;
  const uint64_t keys_;
  const std::string pool_ = MakeValuePool(1 << 20, std::nullopt, /*seed=*/1);
  std::unique_ptr<Db> db_;
  std::array<std::vector<double>, kMethods> micros_;
};

}  // namespace

StatusOr<std::vector<Metric>> RunReverts(const KeepRound& round) {
  return RevertRound(round).Run();
}

}  // namespace strata::bench
