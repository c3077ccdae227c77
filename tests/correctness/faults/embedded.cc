// The programs that use the public Db and WriteAheadLog.

#include <chrono>
#include <string>
#include <utility>

#include "strata/db.h"
#include "strata/restore.h"
#include "strata/wal.h"
#include "tests/correctness/faults/program.h"

namespace strata::faults {
namespace {

constexpr char kStoreLog[] = "data/member/wal";
// With history rules, the keys of this prefix keep their past.
constexpr char kKeptPrefix[] = "key1";

struct StoreVariant {
  DbOptions options = {};
  bool keeps_history = false;
};

class EmbeddedProgram final : public Program {
 public:
  static StatusOr<std::unique_ptr<Program>> Open(Env* env,
                                                 StoreVariant variant) {
    variant.options.env = env;
    variant.options.batch_changes = 25;
    variant.options.on_fatal = [](const Status&) {};
    if (variant.options.backend == BackendKind::kBtree) {
      variant.options.btree.initial_mmap_bytes = 1 << 20;
    }
    auto program = std::make_unique<EmbeddedProgram>(variant);
    ASSIGN_OR_RETURN(program->db_, Db::Open(kDirectory, variant.options));
    return program;
  }
  explicit EmbeddedProgram(StoreVariant variant)
      : variant_(std::move(variant)) {}

  Status Write(Workload* workload) override {
    return Write(workload, !is_unsynced() || workload->random()->OneIn(20));
  }

  Status Discard(Workload* workload) override {
    if (variant_.keeps_history) {
      RETURN_IF_ERROR(
          db_->Keep({.prefix = kKeptPrefix, .age = Duration::max()}));
    }
    // A compaction may be durable while a write before it is not.
    RETURN_IF_ERROR(Write(workload, /*sync=*/true));
    RETURN_IF_ERROR(db_->Compact(db_->revision()));
    std::vector<std::string> compacted;
    for (const auto& [name, values] : workload->allowed()) {
      const bool kept = variant_.keeps_history && name.starts_with(kKeptPrefix);
      if (name.contains(kAtRevision) && !kept) compacted.push_back(name);
    }
    for (const std::string& name : compacted) workload->Forget(name);
    // Every trial copies the file, and so pays for its free pages.
    ASSIGN_OR_RETURN(const DbStats stats, db_->GetStats());
    return stats.file_bytes < (2 << 20) ? Status::Ok() : db_->Shrink().status();
  }

  // Starts a burst, in which the log is not synced at all (wal/format.md).
  Status PrepareForKill(Workload* workload) override {
    if (!is_unsynced()) return Status::Ok();
    RETURN_IF_ERROR(Write(workload, /*sync=*/true));
    workload->set_padding(64 << 10);
    while (!variant_.options.env->Exists(JoinPath(kStoreLog, "unsynced"))) {
      RETURN_IF_ERROR(Write(workload, /*sync=*/false));
    }
    workload->set_padding(0);
    for (int i = 0; i < 40; ++i) {
      RETURN_IF_ERROR(Write(workload, /*sync=*/false));
    }
    return Status::Ok();
  }

  std::vector<Reading> Read(const Workload& workload) override {
    std::vector<Reading> readings = ReadingsOfScan(workload, Scan());
    for (const auto& [name, values] : workload.allowed()) {
      readings.push_back({name, Get(name)});
    }
    return readings;
  }

  Status Close() override { return db_->Close(); }

 private:
  bool is_unsynced() const {
    return variant_.options.durability.mode == DurabilityMode::kNone;
  }

  Status Write(Workload* workload, bool sync) {
    const auto [key, value] = workload->NextWrite();
    WriteBatch batch;
    value ? batch.Put(key, *value) : batch.Delete(key);
    workload->Attempt(key, value);
    ASSIGN_OR_RETURN(const WriteResult result,
                     db_->Write(batch, {.sync = sync}));
    if (!sync) return Status::Ok();
    workload->Attempt(
        key + kAtRevision + std::to_string(result.revision.value()), value);
    workload->Acknowledge();
    return Status::Ok();
  }

  StatusOr<Value> Get(const std::string& name) {
    const size_t at = name.find(kAtRevision);
    const Revision revision(at == name.npos ? 0
                                            : std::stoll(name.substr(at + 1)));
    ASSIGN_OR_RETURN(const auto record, db_->Get(name.substr(0, at), revision));
    return record ? Value((*record)->value) : Value();
  }

  StatusOr<std::map<std::string, std::string>> Scan() {
    std::map<std::string, std::string> state;
    Iterator rows = db_->NewIterator();
    for (const KeyValue& row : rows) state.emplace(row.key, row.value);
    RETURN_IF_ERROR(rows.status());
    return state;
  }

  const StoreVariant variant_;
  std::unique_ptr<Db> db_;
};

DirectoryKind StoreKind(std::string name, const StoreVariant& variant) {
  DirectoryKind kind = {
      .name = std::move(name), .log = kStoreLog, .open = [variant](Env* env) {
        return EmbeddedProgram::Open(env, variant);
      }};
  kind.has_large_segments = true;
  kind.needs_real_files = variant.options.shared;
  if (variant.options.backend == BackendKind::kBtree &&
      !variant.options.shared) {
    kind.open_read_only = [](Env* env) {
      return EmbeddedProgram::Open(env, {.options = {.read_only = true}});
    };
  }
  return kind;
}

Status ReplaceByBackup(Env* env) {
  ASSIGN_OR_RETURN(const auto db, Db::Open(kDirectory, {.env = env}));
  RETURN_IF_ERROR(db->Snapshot("backup"));
  RETURN_IF_ERROR(db->Close());
  RETURN_IF_ERROR(env->RemoveAll(kDirectory));
  return RestoreBackup("backup", kDirectory,
                       {.keep_revision = true, .env = env})
      .status();
}

// The names are the positions of the records.
class LogProgram final : public Program {
 public:
  explicit LogProgram(std::unique_ptr<WriteAheadLog> log)
      : log_(std::move(log)) {}

  Status Write(Workload* workload) override {
    for (uint64_t left = workload->random()->Between(1, 3); left > 0; --left) {
      const std::string record = workload->NextValue();
      workload->Attempt(std::to_string(log_->next()), record);
      RETURN_IF_ERROR(log_->Append(record).status());
    }
    RETURN_IF_ERROR(log_->Sync());
    workload->Acknowledge();
    return Status::Ok();
  }

  Status Discard(Workload* workload) override {
    const uint64_t first = log_->first();
    const uint64_t kept = first + (log_->next() - first) / 2;
    for (uint64_t position = first; position < kept; ++position) {
      workload->Attempt(std::to_string(position), std::nullopt);
    }
    RETURN_IF_ERROR(log_->DropBefore(kept));
    workload->Acknowledge();
    return Status::Ok();
  }

  std::vector<Reading> Read(const Workload& workload) override {
    std::map<std::string, std::string> records;
    const Status replayed = log_->Replay(
        log_->first(), [&](uint64_t position, std::string_view record) {
          records.emplace(std::to_string(position), record);
          return Status::Ok();
        });
    if (!replayed.ok()) return ReadingsOfScan(workload, replayed);
    return ReadingsOfScan(workload, std::move(records));
  }

  Status Close() override { return std::exchange(log_, nullptr)->Sync(); }

 private:
  std::unique_ptr<WriteAheadLog> log_;
};

StatusOr<std::unique_ptr<Program>> OpenLogProgram(Env* env) {
  ASSIGN_OR_RETURN(
      auto log,
      WriteAheadLog::Open(kDirectory, {.segment_bytes = 64 << 10, .env = env}));
  return std::make_unique<LogProgram>(std::move(log));
}

}  // namespace

std::vector<DirectoryKind> EmbeddedKinds() {
  DirectoryKind restored = StoreKind("restored", {});
  restored.after_first_life = ReplaceByBackup;
  return {
      StoreKind("btree", {}),
      StoreKind("compressed", {.options = {.compression = Compression::kZstd}}),
      StoreKind("leveldb",
                {.options = {.backend = BackendKind::kLevelDb,
                             .leveldb = {.write_buffer_bytes = 64 << 10}}}),
      StoreKind("shared", {.options = {.shared = true}}),
      StoreKind("history", {.keeps_history = true}),
      StoreKind("burst",
                {.options = {.durability = {.mode = DurabilityMode::kNone}}}),
      std::move(restored)};
}

DirectoryKind ProgramLogKind() {
  return {.name = "log", .log = "data/wal", .open = OpenLogProgram};
}

}  // namespace strata::faults
