#include "base/bytes.h"
#include "cmd/utl/commands.h"
#include "cmd/utl/reading/db_reader.h"
#include "cmd/utl/reading/output.h"
#include "cmd/utl/reading/target.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/image.h"

namespace strata::utl {
namespace {

struct CopyArguments {
  Target target;
  std::string out;
};

struct Sizes {
  uint64_t before = 0;
  uint64_t after = 0;
};

bool IsTable(const std::string& bucket) {
  for (int i = 0; i < engine::kTableCount; ++i) {
    if (bucket == engine::TableName(static_cast<engine::Table>(i))) return true;
  }
  return false;
}

// That the newest state of the file is whole, and that a copy of its tables is
// a copy of all there is. Metas may be damaged, if one is left.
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
    return FailedPreconditionError(file.path() + ": bucket '" +
                                   Printable(bucket) +
                                   "' is not an etcd bucket and would be lost");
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

// Writes the newest state of `from`, packed, to `to`, which `mode` opens. The
// lock on `from` is shared, so the lock on `to` keeps a second run out. Both
// are held until `finish`, which is called when all is on disk, has returned.
StatusOr<Sizes> Copy(Env* env, const std::string& from, bool accept_one_meta,
                     const std::string& to, OpenMode mode,
                     const std::function<Status()>& finish) {
  Sizes sizes;
  BtreeOptions options;
  options.read_only = true;
  options.initial_mmap_bytes = 0;
  options.accept_one_meta = accept_one_meta;
  {
    ASSIGN_OR_RETURN(const auto file,
                     engine::btree::Inspection::Open(env, from));
    if (!accept_one_meta && !file->faults().empty()) {
      return file->faults().front();
    }
    RETURN_IF_ERROR(CheckCopyable(*file));
    sizes.before = file->file_bytes();
    options.page_size = file->page_size();
  }
  ASSIGN_OR_RETURN(const auto file, env->Open(to, mode));
  RETURN_IF_ERROR(file->Lock());
  // Fails if another run has renamed `file` to `from` since it was opened.
  const auto backend =
      engine::OpenBtreeBackend(env, from, options, Logger::Null());
  const Status written = !backend.ok()
                             ? backend.status()
                             : WriteImageTo(file.get(), backend->get(),
                                            options.page_size, &sizes.after);
  if (!written.ok()) {
    env->Remove(to).IgnoreError();  // the first error is the one to tell
    return written;
  }
  RETURN_IF_ERROR(finish());
  return sizes;
}

Status CopyFile(const Context& context, const CopyArguments& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  Env* const env = context.env;
  ASSIGN_OR_RETURN(const Sizes sizes,
                   Copy(env, path, /*accept_one_meta=*/true, options.out,
                        OpenMode::kCreateNew,
                        [&] { return env->SyncDir(DirName(options.out)); }));
  PrintFields(context, {{"file", path},
                        {"bytes", sizes.before},
                        {"copy", options.out},
                        {"copy_bytes", sizes.after}});
  return Status::Ok();
}

Status Defrag(const Context& context, const CopyArguments& options) {
  const std::string& data_dir = options.target.data_dir;
  const std::string path = DatabaseIn(data_dir);
  const std::string copy = path + ".tmp";
  Env* const env = context.env;
  ASSIGN_OR_RETURN(const Sizes sizes,
                   Copy(env, path, /*accept_one_meta=*/false, copy,
                        OpenMode::kCreate, [&]() -> Status {
                          RETURN_IF_ERROR(env->Rename(copy, path));
                          return env->SyncDir(SnapIn(data_dir));
                        }));
  if (context.format == Format::kSimple) {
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

}  // namespace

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
