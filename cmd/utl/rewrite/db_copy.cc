#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "base/bytes.h"
#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/rewrite/commands.h"
#include "engine/backends/backend_dir.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/image.h"
#include "engine/btree/zstd/catalog.h"
#include "node/common/layout.h"

namespace strata::utl {
namespace {

struct CopyArguments {
  Target target;
  std::string out;
  std::string compression;
};

struct CopyPlan {
  std::string from;
  std::string to;
  OpenMode mode;  // of `to`
  bool accept_one_meta = false;
  std::optional<Compression> compression = std::nullopt;  // unset: as `from`
};

struct Sizes {
  uint64_t before = 0;
  uint64_t after = 0;
  bool compressed = false;
};

bool IsTable(const std::string& bucket) {
  for (int i = 0; i < engine::kTableCount; ++i) {
    if (bucket == engine::TableName(static_cast<engine::Table>(i))) return true;
  }
  return false;
}

// Checks that the file's newest state is intact, and that copying its tables
// copies all data. One meta page may be damaged.
Status CheckCopyable(const engine::btree::Inspection& file) {
  const int newest = file.metas().Newest();
  if (newest < 0) return file.faults().front();
  Status first;
  const engine::btree::PageMap map = engine::btree::MapPages(
      file.TreeOf(newest),
      [&](const Status& fault) {
        first = fault;
        return false;
      },
      nullptr);
  RETURN_IF_ERROR(first);
  for (const std::string& bucket : map.buckets) {
    if (bucket.empty() || IsTable(bucket)) continue;
    if (engine::btree::IsCatalogBucket(bucket)) continue;
    return FailedPreconditionError(
        Format("{}: bucket '{}' is not an etcd bucket and would be lost",
               file.path(), Printable(bucket)));
  }
  return Status::Ok();
}

Status WriteImageTo(File* file, engine::Backend* from, uint32_t page_size,
                    uint64_t* bytes) {
  ASSIGN_OR_RETURN(const auto view, from->NewView());
  RETURN_IF_ERROR(file->Resize(0));
  *bytes = 0;
  const auto sink = [&](std::string_view piece) -> Status {
    RETURN_IF_ERROR(file->WriteAt(*bytes, piece));
    *bytes += piece.size();
    return Status::Ok();
  };
  RETURN_IF_ERROR(engine::btree::WriteImage(view.get(), page_size, sink));
  return file->Sync();
}

// Copies row by row, and verifies the result. A backend locks its own file, so
// this writes another one, which then replaces `*file` and is locked in turn.
Status WriteRowsTo(std::unique_ptr<File>* file, engine::Backend* from,
                   const Context& context, const engine::BackendOptions& to,
                   uint64_t* bytes) {
  Env* const env = context.env;
  const std::string path = (*file)->path() + ".rewriting";
  Progress shown(context, "rewriting", "rows", 0);
  const auto progress = [&](std::string_view phase, uint64_t rows) {
    shown.Say(Format("{}: {} rows", phase, rows));
  };
  ASSIGN_OR_RETURN(const auto view, from->NewView());
  const auto copied = engine::CopyToBackend(
      env, *view, path, {.to = to, .progress = progress}, Logger::Null());
  if (!copied.ok()) env->Remove(path).IgnoreError();  // report the first error
  ASSIGN_OR_RETURN(*bytes, copied);
  ASSIGN_OR_RETURN(auto written, env->Open(path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(written->Lock());
  RETURN_IF_ERROR(written->Resize(*bytes));
  RETURN_IF_ERROR(written->Sync());
  RETURN_IF_ERROR(env->Rename(path, (*file)->path()));
  *file = std::move(written);
  return Status::Ok();
}

// Writes the newest state of `from`, packed, to `to`. The lock on `from` is
// shared, so the lock on `to` keeps a second run out. Both are held until
// `finish`, which is called when all is on disk, has returned.
StatusOr<Sizes> Copy(const Context& context, CopyPlan plan,
                     const std::function<Status()>& finish) {
  Env* const env = context.env;
  Sizes sizes;
  BtreeOptions options;
  options.read_only = true;
  options.initial_mmap_bytes = 0;
  options.accept_one_meta = plan.accept_one_meta;
  {
    ASSIGN_OR_RETURN(const auto file,
                     engine::btree::Inspection::Open(env, plan.from));
    if (!plan.accept_one_meta && !file->faults().empty()) {
      return file->faults().front();
    }
    RETURN_IF_ERROR(CheckCopyable(*file));
    sizes.before = file->file_bytes();
    options.page_size = file->page_size();
    const engine::btree::MetaPair& pair = file->metas();
    if (!plan.compression && pair.metas[pair.Newest()].compressed()) {
      plan.compression = Compression::kZstd;
    }
  }
  ASSIGN_OR_RETURN(auto file, env->Open(plan.to, plan.mode));
  RETURN_IF_ERROR(file->Lock());
  // Fails if another run has renamed `file` to `from` since it was opened.
  const auto backend =
      engine::OpenBtreeBackend(env, plan.from, options, Logger::Null());
  Status written = backend.status();
  if (written.ok() && plan.compression) {
    const engine::BackendOptions to = {
        .btree = {.page_size = options.page_size, .initial_mmap_bytes = 0},
        .compression = *plan.compression};
    written = WriteRowsTo(&file, backend->get(), context, to, &sizes.after);
  } else if (written.ok()) {
    written = WriteImageTo(file.get(), backend->get(), options.page_size,
                           &sizes.after);
  }
  if (!written.ok()) {
    env->Remove(plan.to).IgnoreError();  // return the original error
    return written;
  }
  RETURN_IF_ERROR(finish());
  sizes.compressed = plan.compression == Compression::kZstd;
  return sizes;
}

// Gives `to` the owner and mode of `from`. If this user may not change the
// owner, `to` stays as it is.
Status KeepOwnerAndMode(const std::string& from, const std::string& to) {
  struct stat old = {};
  if (stat(from.c_str(), &old) != 0)
    return ErrnoError(Format("stat {}", from), errno);
  const int fd = open(to.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return ErrnoError(Format("open {}", to), errno);
  const bool kept = fchown(fd, old.st_uid, old.st_gid) == 0 &&
                    fchmod(fd, old.st_mode & 0777) == 0 && fsync(fd) == 0;
  const int error = errno;
  close(fd);
  if (kept || error == EPERM || error == ENOTSUP) return Status::Ok();
  return ErrnoError(Format("keep the owner and mode of {}", from), error);
}

// Replaces the file at `path` with its copy. Removes the directory
// `stale_index`, if given, while the database is still locked.
StatusOr<Sizes> CopyInPlace(const Context& context, const std::string& path,
                            std::optional<Compression> compression,
                            const std::string& stale_index = "") {
  const CopyPlan plan = {.from = path,
                         .to = path + ".tmp",
                         .mode = OpenMode::kCreate,
                         .compression = compression};
  auto sizes = Copy(context, plan, [&]() -> Status {
    if (context.env == Env::Posix()) {
      RETURN_IF_ERROR(KeepOwnerAndMode(path, plan.to));
    }
    if (!stale_index.empty()) {
      RETURN_IF_ERROR(context.env->RemoveAll(stale_index));
      RETURN_IF_ERROR(context.env->SyncDir(DirName(stale_index)));
    }
    return engine::ReplaceBtreeFile(context.env, plan.to, path);
  });
  // An open copies the new dictionaries, also that of a server that was
  // quicker.
  if (sizes.ok() && sizes->compressed)
    engine::OpenBtreeBackend(context.env, path, {.initial_mmap_bytes = 0},
                             Logger::Null())
        .status()
        .IgnoreError();
  return sizes;
}

Status CopyFile(const Context& context, const CopyArguments& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  Env* const env = context.env;
  const CopyPlan plan = {.from = path,
                         .to = options.out,
                         .mode = OpenMode::kCreateNew,
                         .accept_one_meta = true};
  ASSIGN_OR_RETURN(const Sizes sizes, Copy(context, plan, [&] {
                     return env->SyncDir(DirName(options.out));
                   }));
  PrintFields(context, {{"file", path},
                        {"bytes", sizes.before},
                        {"copy", options.out},
                        {"copy_bytes", sizes.after}});
  return Status::Ok();
}

Status Defrag(const Context& context, const CopyArguments& options) {
  const std::string& data_dir = options.target.data_dir;
  RETURN_IF_ERROR(RefuseBackupFile(context.env, data_dir));
  const std::string path = DatabaseIn(data_dir);
  ASSIGN_OR_RETURN(const Sizes sizes, CopyInPlace(context, path, std::nullopt));
  if (context.format == OutputFormat::kSimple) {
    *context.out << "Finished defragmenting directory " << data_dir << ": "
                 << HumanBytes(sizes.before) << " to "
                 << HumanBytes(sizes.after) << "\n";
  } else {
    PrintFields(context, {{"file", path},
                          {"before_bytes", sizes.before},
                          {"after_bytes", sizes.after}});
  }
  return Status::Ok();
}

Status RewriteFile(const Context& context, const CopyArguments& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  const Compression compression =
      options.compression == "zstd" ? Compression::kZstd : Compression::kNone;
  // Only the index of an uncompressed store has copies of small values.
  const std::string index =
      node::layout::InMember(options.target.data_dir, node::layout::kIndex);
  ASSIGN_OR_RETURN(const Sizes sizes,
                   CopyInPlace(context, path, compression, index));
  PrintFields(context, {{"file", path},
                        {"compression", options.compression},
                        {"before_bytes", sizes.before},
                        {"after_bytes", sizes.after}});
  return Status::Ok();
}

}  // namespace

void AddDbRewrite(Command* db) {
  auto options = std::make_shared<CopyArguments>();
  Command* command =
      db->Add("rewrite", "CHANGES THE FILE: compress or decompress all values");
  command->flags
      .Add("data-dir", &options->target.data_dir,
           "Data directory, not in use by a server")
      ->required = true;
  command->flags
      .AddChoice("compression", &options->compression, {"none", "zstd"},
                 "Target format: none (etcd's) or zstd (Strata only)")
      ->required = true;
  command->notes =
      "Needs disk space for the new file, which is verified before it "
      "replaces\n"
      "the old one. If the command is interrupted, run it again. Start "
      "stratad\n"
      "with the matching --backend-compression afterwards. Example:\n\n"
      "  stratautl db rewrite --compression none --data-dir /var/lib/strata";
  SetRun(command, options, RewriteFile);
}

void AddDbCopy(Command* db) {
  auto options = std::make_shared<CopyArguments>();
  Command* command =
      db->Add("copy", "Copy a db file to a new file without free space");
  AddTarget(command, &options->target, "FILE");
  command->flags
      .Add("out", &options->out, "The new file, which must not exist")
      ->required = true;
  command->notes =
      "The original is not changed. If one of its meta pages is damaged, the\n"
      "other one's state is copied (see `db advice`). Needs memory for the\n"
      "whole store. Example:\n\n"
      "  stratautl db copy --out new.db data/member/snap/db";
  SetRun(command, options, CopyFile);
}

void AddDefrag(Command* root) {
  auto options = std::make_shared<CopyArguments>();
  Command* command = root->Add(
      "defrag", "CHANGES THE FILE: rewrite the db file without free space",
      kEtcdutlGroup);
  command->flags
      .Add("data-dir", &options->target.data_dir,
           "Data directory, not in use by a server")
      ->required = true;
  command->notes =
      "The old file is kept until the new one is durable. A damaged file is\n"
      "not changed. Needs memory for the whole store. Example:\n\n"
      "  stratautl defrag --data-dir /var/lib/etcd/default";
  SetRun(command, options, Defrag);
}

}  // namespace strata::utl
