#include "bench/engines/strata_store.h"

#include <bit>
#include <optional>
#include <utility>

#include "base/byte_size.h"
#include "base/cli/flags.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/workloads/workload_file.h"
#include "strata/bulk_loader.h"
#include "strata/db.h"
#include "strata/transaction.h"

namespace strata::bench {
namespace {

template <typename Enum>
void AddEnumOption(line::Flags* flags, const std::string& name, Enum* target,
                   const std::vector<std::string>& words) {
  flags->AddCustom(name, "", "", [target, words](const std::string& value) {
    for (size_t i = 0; i < words.size(); ++i) {
      if (words[i] != value) continue;
      *target = static_cast<Enum>(i);
      return Status::Ok();
    }
    return InvalidArgumentError(Format("expected one of {}", Join(words, ",")));
  });
}

line::Flags TunableOptions(DbOptions* options) {
  line::Flags flags;
  if (options->backend == BackendKind::kBtree) {
    BtreeOptions& btree = options->btree;
    AddEnumOption(&flags, "freelist-type", &btree.freelist_type,
                  {"array", "map"});
    flags.Add("freelist-sync", &btree.freelist_sync, "");
    AddEnumOption(&flags, "mmap-populate", &btree.mmap_populate,
                  {"off", "on", "auto"});
    flags.AddSize("page-size", &btree.page_size, "");
    flags.AddSize("initial-mmap-size", &btree.initial_mmap_bytes, "");
    flags.Add("mlock", &btree.mlock, "");
    flags.AddCustom("fill-percent", "", "", [&btree](const std::string& text) {
      ASSIGN_OR_RETURN(const uint64_t percent, ParseCount(text));
      btree.fill_fraction = static_cast<double>(percent) / 100;
      return percent >= 10 && percent <= 100
                 ? Status::Ok()
                 : InvalidArgumentError("must be from 10 to 100");
    });
  }
  if (options->backend != BackendKind::kMem) {
    flags.AddCustom(
        "index-value-bytes", "", "", [options](const std::string& text) {
          ASSIGN_OR_RETURN(options->index_value_bytes, ParseByteSize(text));
          return options->index_value_bytes <= UINT16_MAX
                     ? Status::Ok()
                     : InvalidArgumentError("must be at most 65535");
        });
  }
  flags.Add("batch-interval", &options->batch_interval, "");
  flags.Add("batch-changes", &options->batch_changes, "");
  flags.Add("keep-revisions", &options->auto_compaction.keep_revisions, "");
  return flags;
}

Status SetStrataOption(const Setting& option, DbOptions* options) {
  line::Flags flags = TunableOptions(options);
  line::Flag* const flag = flags.Find(option.name);
  if (flag == nullptr) {
    return InvalidArgumentError(Format("unknown option {}; choose from {}",
                                       Quoted(option.name),
                                       Join(flags.Names(), ", ")));
  }
  Status status = flag->SetAsPflag(option.value);
  const uint32_t page_bytes = options->btree.page_size;
  if (status.ok() && page_bytes != 0 && !std::has_single_bit(page_bytes)) {
    status = InvalidArgumentError("expected a power of two, such as 16KiB");
  }
  return status.WithContext(option.name + "=" + option.value);
}

class StrataDbReader : public WalkingReader<StrataDbReader> {
 public:
  // Revision 0 is the current one.
  StrataDbReader(Db* db, Revision revision) : db_(db), revision_(revision) {}

  StatusOr<std::optional<std::string_view>> Get(std::string_view key) override {
    ASSIGN_OR_RETURN(record_, db_->Get(key, revision_));
    if (!record_.has_value()) return std::optional<std::string_view>();
    return std::optional((*record_)->value);
  }

  Status GetMany(std::span<const std::string_view> keys,
                 const Visit& visit) override {
    ASSIGN_OR_RETURN(const FoundRecords found, db_->GetMany(keys, revision_));
    for (const auto& record : found) {
      if (record.has_value()) visit((*record)->key, (*record)->value);
    }
    return Status::Ok();
  }

  Status Walk(std::string_view from, bool reverse, uint64_t limit,
              const auto& visit) {
    Iterator at = db_->NewIterator({.revision = revision_});
    reverse ? at.SeekForPrev(from) : at.Seek(from);
    for (; at.Valid(); reverse ? at.Prev() : at.Next()) {
      visit(at.key(), at.value());
      if (--limit == 0) break;
    }
    return at.status();
  }

 private:
  Db* const db_;
  const Revision revision_;
  std::optional<strata::Record> record_;
};

class StrataDbStore : public Store {
 public:
  explicit StrataDbStore(std::unique_ptr<Db> db) : db_(std::move(db)) {}

  Status Write(std::span<const Change> changes) override {
    if (changes.size() == 1) {
      const Change& change = changes[0];
      return change.erase ? db_->Delete(change.key).status()
                          : db_->Put(change.key, change.value).status();
    }
    WriteBatch batch;
    for (const Change& change : changes) {
      change.erase ? batch.Delete(change.key)
                   : batch.Put(change.key, change.value);
    }
    return db_->Write(batch).status();
  }

  Status LoadSorted(uint64_t count, const SortedPuts& put_at) override {
    BulkLoader loader(db_.get());
    for (uint64_t i = 0; i < count; ++i) {
      const Change put = put_at(i);
      RETURN_IF_ERROR(loader.Put(put.key, put.value));
    }
    return loader.Finish().status();
  }

  Status Add(std::span<const Addend> addends) override {
    if (addends.size() == 1) {
      return db_->Increment(addends[0].key, addends[0].amount).status();
    }
    const auto body = [addends](Transaction& txn) -> Status {
      for (const auto& [key, amount] : addends) {
        RETURN_IF_ERROR(txn.Increment(key, amount).status());
      }
      return Status::Ok();
    };
    return Transact(db_.get(), body).status();
  }

  StatusOr<std::unique_ptr<StoreReader>> NewReader() override {
    return std::make_unique<StrataDbReader>(db_.get(), Revision());
  }
  std::unique_ptr<StoreReader> NewHistoryReader() override {
    return std::make_unique<StrataDbReader>(db_.get(), db_->revision());
  }

  Status DiscardHistory(bool wait) override {
    RETURN_IF_ERROR(db_->Compact(db_->revision()));
    return wait ? AwaitCompaction(db_.get()) : Status::Ok();
  }

 private:
  const std::unique_ptr<Db> db_;
};

}  // namespace

StatusOr<std::unique_ptr<Db>> OpenTunedDb(BackendKind backend,
                                          const StoreOptions& options) {
  DbOptions db_options;
  db_options.backend = backend;
  db_options.durability.mode =
      options.sync ? DurabilityMode::kEachWrite : DurabilityMode::kNone;
  if (options.zstd) db_options.compression = Compression::kZstd;
  db_options.shared = options.shared;
  db_options.read_only = options.read_only;
  db_options.quota_bytes = -1;
  db_options.max_request_bytes = 512 << 20;
  db_options.max_txn_ops = 1'000'000;
  for (const Setting& option : options.tuning) {
    RETURN_IF_ERROR(SetStrataOption(option, &db_options));
  }
  return Db::Open(options.directory, std::move(db_options));
}

StatusOr<std::unique_ptr<Store>> OpenStrataDb(BackendKind backend,
                                              const StoreOptions& options) {
  ASSIGN_OR_RETURN(auto db, OpenTunedDb(backend, options));
  return std::make_unique<StrataDbStore>(std::move(db));
}

Status AwaitCompaction(Db* db) {
  // Only Shrink waits for a compaction. It is canceled after its first step.
  const auto shrunk = db->Shrink([](const ShrinkProgress&) { return false; });
  return shrunk.status().code() == Code::kCanceled ? Status::Ok()
                                                   : shrunk.status();
}

std::vector<std::string> StrataOptionNames(BackendKind backend) {
  DbOptions options;
  options.backend = backend;
  return TunableOptions(&options).Names();
}

Status CheckStrataOption(const Setting& option) {
  DbOptions options;
  return SetStrataOption(option, &options);
}

}  // namespace strata::bench
