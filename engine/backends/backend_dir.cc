#include "engine/backends/backend_dir.h"

#include "base/check.h"
#include "base/format.h"
#include "engine/backends/mem_backend.h"

namespace strata::engine {
namespace {

// Bytes of rows copied in one batch.
constexpr uint64_t kCopyBatchBytes = 4 << 20;
constexpr uint64_t kProgressRows = 10000;

constexpr std::string_view kUnfinished = ".converting";
constexpr std::string_view kReplaced = ".replaced";

bool Exists(Env* env, const std::string& snap, BackendKind kind) {
  const std::string path = BackendPath(snap, kind);
  return kind == BackendKind::kLevelDb ? LeveldbExists(env, path)
                                       : env->Exists(path);
}

StatusOr<std::unique_ptr<Backend>> OpenAt(Env* env, const std::string& path,
                                          const BackendOptions& options,
                                          Logger* logger) {
  switch (options.kind) {
    case BackendKind::kBtree:
      return OpenBtreeBackend(env, path, options.btree, logger,
                              options.compression);
    case BackendKind::kLevelDb:
      return OpenLeveldbBackend(env, path, options.leveldb, logger);
    case BackendKind::kMem:
      return NewMemBackend();
  }
  CHECK(false) << "no such backend";
  return Status::Ok();
}

Status RemoveIfThere(Env* env, const std::string& path, BackendKind kind) {
  if (!env->Exists(path)) return Status::Ok();
  return kind == BackendKind::kLevelDb ? env->RemoveAll(path)
                                       : env->Remove(path);
}

// Removes the files of an interrupted `stratautl db rewrite`. The caller holds
// the database's write lock, so no rewrite is running.
void RemoveUnfinishedRewrite(Env* env, const std::string& database,
                             Logger* logger) {
  const std::string copy = database + ".tmp.rewriting";
  if (!env->Exists(copy)) return;
  for (const std::string& path : {database + ".tmp", copy}) {
    const Status removed = RemoveIfThere(env, path, BackendKind::kBtree);
    if (removed.ok()) continue;
    logger->Warn("failed to remove a file of an interrupted rewrite",
                 {{"error", removed}});
  }
}

// One conversion.
class Conversion {
 public:
  Conversion(Env* env, const std::string& snap, const ConvertOptions& options,
             Logger* logger)
      : env_(env), snap_(snap), options_(options), logger_(logger) {
    from_.kind = options.to.kind == BackendKind::kBtree ? BackendKind::kLevelDb
                                                        : BackendKind::kBtree;
    to_.btree.fsync = from_.btree.fsync = true;
    to_.leveldb.fsync = from_.leveldb.fsync = true;
  }

  StatusOr<ConvertResult> Run() {
    if (!Exists(env_, snap_, from_.kind)) return NothingToConvert();
    result_.from = from_.kind;
    RETURN_IF_ERROR(Copy());
    RETURN_IF_ERROR(Replace());
    return result_;
  }

  StatusOr<uint64_t> CopyTo(const View& rows, const std::string& path) {
    RETURN_IF_ERROR(RemoveIfThere(env_, path, to_.kind));
    RETURN_IF_ERROR(CopyRows(rows, path));
    RETURN_IF_ERROR(Compare(rows, "the original", path));
    return result_.new_bytes;
  }

 private:
  std::string OldPath() const { return BackendPath(snap_, from_.kind); }
  std::string NewPath() const { return BackendPath(snap_, to_.kind); }

  Status NothingToConvert() const {
    if (Exists(env_, snap_, to_.kind)) {
      return FailedPreconditionError(Format(
          "{} already exists, and there is no {}", NewPath(), OldPath()));
    }
    return NotFoundError(Format("no database found in {}", snap_));
  }

  // Leaves two equal backends there, both closed.
  Status Copy() {
    ASSIGN_OR_RETURN(auto old, OpenAt(env_, OldPath(), from_, logger_));
    result_.old_bytes = old->Sizes().file_bytes;
    ASSIGN_OR_RETURN(const auto rows, old->NewView());
    if (Exists(env_, snap_, to_.kind)) {
      return Compare(*rows, OldPath(), NewPath());
    }
    const std::string unfinished = NewPath() + std::string(kUnfinished);
    RETURN_IF_ERROR(CopyTo(*rows, unfinished).status());
    // LevelDB leaves a directory with nothing but a lock behind if it refuses.
    RETURN_IF_ERROR(RemoveIfThere(env_, NewPath(), to_.kind));
    RETURN_IF_ERROR(env_->Rename(unfinished, NewPath()));
    return env_->SyncDir(snap_);
  }

  Status CopyRows(const View& rows, const std::string& path) {
    ASSIGN_OR_RETURN(auto copy, OpenAt(env_, path, to_, logger_));
    Batch batch;
    uint64_t bytes = 0;
    uint64_t done = 0;
    for (int i = 0; i < kTableCount; ++i) {
      const auto table = static_cast<Table>(i);
      auto row = rows.NewIterator(table);
      for (row->SeekToFirst(); row->Valid(); row->Next()) {
        batch.Put(table, row->key(), row->value());
        bytes += row->key().size() + row->value().size();
        ReportProgress("copy", ++done);
        if (bytes < kCopyBatchBytes) continue;
        RETURN_IF_ERROR(copy->Write(batch));
        batch.Clear();
        bytes = 0;
      }
      RETURN_IF_ERROR(row->status());
    }
    RETURN_IF_ERROR(copy->Write(batch));
    return copy->Sync();
  }

  // Opens `path` again, as a server would, and reads it all.
  Status Compare(const View& rows, const std::string& source,
                 const std::string& path) {
    ASSIGN_OR_RETURN(auto copy, OpenAt(env_, path, to_, logger_));
    ASSIGN_OR_RETURN(const auto copied, copy->NewView());
    result_.rows = 0;
    for (int i = 0; i < kTableCount; ++i) {
      const auto table = static_cast<Table>(i);
      auto a = rows.NewIterator(table);
      auto b = copied->NewIterator(table);
      for (a->SeekToFirst(), b->SeekToFirst(); a->Valid() && b->Valid();
           a->Next(), b->Next()) {
        if (a->key() != b->key() || a->value() != b->value()) break;
        ReportProgress("compare", ++result_.rows);
      }
      RETURN_IF_ERROR(a->status());
      RETURN_IF_ERROR(b->status());
      if (a->Valid() || b->Valid()) {
        return FailedPreconditionError(
            Format("{} and {} differ in table {}; neither was changed. Move "
                   "the outdated one away",
                   source, path, TableName(table)));
      }
    }
    result_.new_bytes = copy->Sizes().file_bytes;
    return Status::Ok();
  }

  Status Replace() {
    const std::string replaced = OldPath() + std::string(kReplaced);
    RETURN_IF_ERROR(RemoveIfThere(env_, replaced, from_.kind));
    RETURN_IF_ERROR(env_->Rename(OldPath(), replaced));
    RETURN_IF_ERROR(env_->SyncDir(snap_));
    if (options_.keep_old) return Status::Ok();
    RETURN_IF_ERROR(RemoveIfThere(env_, replaced, from_.kind));
    return env_->SyncDir(snap_);
  }

  void ReportProgress(std::string_view phase, uint64_t rows) const {
    if (options_.progress != nullptr && rows % kProgressRows == 0) {
      options_.progress(phase, rows);
    }
  }

  Env* const env_;
  const std::string snap_;
  const ConvertOptions& options_;
  Logger* const logger_;
  BackendOptions to_ = options_.to;
  BackendOptions from_ = options_.to;
  ConvertResult result_;
};

}  // namespace

std::string_view BackendName(BackendKind kind) {
  switch (kind) {
    case BackendKind::kBtree:
      return "btree";
    case BackendKind::kLevelDb:
      return "leveldb";
    case BackendKind::kMem:
      return "mem";
  }
  CHECK(false) << "no such backend";
  return "";
}

std::string BackendPath(const std::string& snap, BackendKind kind) {
  CHECK(kind != BackendKind::kMem) << "the mem backend has no path";
  return JoinPath(snap, kind == BackendKind::kBtree ? "db" : "leveldb");
}

StatusOr<std::optional<BackendKind>> FindBackend(Env* env,
                                                 const std::string& snap) {
  const bool btree = Exists(env, snap, BackendKind::kBtree);
  const bool leveldb = Exists(env, snap, BackendKind::kLevelDb);
  if (btree && leveldb) {
    return FailedPreconditionError(
        Format("{} has both db and leveldb: a conversion did not finish; run "
               "`stratautl db convert` again",
               snap));
  }
  std::optional<BackendKind> found;
  if (btree) found = BackendKind::kBtree;
  if (leveldb) found = BackendKind::kLevelDb;
  return found;
}

StatusOr<std::unique_ptr<Backend>> OpenBackend(Env* env,
                                               const std::string& snap,
                                               const BackendOptions& options,
                                               Logger* logger) {
  ASSIGN_OR_RETURN(const auto found, FindBackend(env, snap));
  if (found.has_value() && *found != options.kind) {
    const std::string there(BackendName(*found));
    const std::string wanted(BackendName(options.kind));
    std::string text =
        Format("{} exists: the backend is {}, not {}; start with --backend={}",
               BackendPath(snap, *found), there, wanted, there);
    if (options.kind != BackendKind::kMem) {
      text += Format(", or convert it: stratautl db convert --to {}", wanted);
    }
    return FailedPreconditionError(text);
  }
  if (options.kind == BackendKind::kMem) return NewMemBackend();
  RETURN_IF_ERROR(env->MakeDirs(snap));
  const std::string path = BackendPath(snap, options.kind);
  auto backend = OpenAt(env, path, options, logger);
  if (backend.ok() && options.kind == BackendKind::kBtree &&
      !options.btree.read_only) {
    RemoveUnfinishedRewrite(env, path, logger);
  }
  return backend;
}

StatusOr<ConvertResult> ConvertBackend(Env* env, const std::string& snap,
                                       const ConvertOptions& options,
                                       Logger* logger) {
  CHECK(options.to.kind != BackendKind::kMem);
  return Conversion(env, snap, options, logger).Run();
}

StatusOr<uint64_t> CopyToBackend(Env* env, const View& rows,
                                 const std::string& path,
                                 const ConvertOptions& options,
                                 Logger* logger) {
  return Conversion(env, DirName(path), options, logger).CopyTo(rows, path);
}

}  // namespace strata::engine
