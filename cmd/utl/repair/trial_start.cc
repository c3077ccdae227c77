#include "cmd/utl/repair/trial_start.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/format.h"
#include "node/directory/data_dir.h"
#include "wal/log_files.h"
#include "wal/synced_file.h"

namespace strata::utl {
namespace {

// A file, opened read-only, that accepts writes and drops them.
class UnchangedFile : public File {
 public:
  explicit UnchangedFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Status ReadAt(uint64_t offset, size_t size, char* out) const override {
    return file_->ReadAt(offset, size, out);
  }
  Status WriteAt(uint64_t, std::string_view) override { return Status::Ok(); }
  Status Resize(uint64_t) override { return Status::Ok(); }
  Status Allocate(uint64_t) override { return Status::Ok(); }
  Status Sync() override { return Status::Ok(); }
  StatusOr<uint64_t> Size() const override { return file_->Size(); }
  StatusOr<std::unique_ptr<Mapping>> Map(size_t size,
                                         const MapOptions& options) override {
    return file_->Map(size, options);
  }
  Status Lock() override { return file_->Lock(); }
  const std::string& path() const override { return file_->path(); }

 private:
  const std::unique_ptr<File> file_;
};

// Changes nothing on the disk. A renamed file is found under its new name,
// because a start installs a received database by renaming it.
class UnchangedEnv : public Env {
 public:
  UnchangedEnv(Env* env, std::vector<std::string> hidden)
      : env_(env), hidden_(std::move(hidden)) {}

  StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                       OpenMode mode) override {
    if (mode == OpenMode::kCreate || mode == OpenMode::kCreateNew) {
      // The log opens without its auxiliary files, as it does on a full disk.
      if (path.ends_with(wal::kSyncedFile) ||
          path.ends_with(wal::kTornExtension)) {
        return ResourceExhaustedError(
            Format("{}: not created in a trial start", path));
      }
      return UnimplementedError(
          Format("{}: a trial start creates no file", path));
    }
    ASSIGN_OR_RETURN(auto file, env_->Open(OnDisk(path), OpenMode::kReadOnly));
    return std::make_unique<UnchangedFile>(std::move(file));
  }
  bool Exists(const std::string& path) override {
    return env_->Exists(OnDisk(path));
  }
  StatusOr<std::vector<std::string>> List(const std::string& path) override {
    ASSIGN_OR_RETURN(auto names, env_->List(path));
    std::erase_if(names, [&](const std::string& name) {
      return std::ranges::count(hidden_, JoinPath(path, name)) > 0;
    });
    return names;
  }
  Status MakeDirs(const std::string&) override { return Status::Ok(); }
  Status Rename(const std::string& from, const std::string& to) override {
    renamed_from_[to] = from;
    return Status::Ok();
  }
  Status Remove(const std::string&) override { return Status::Ok(); }
  Status RemoveAll(const std::string&) override { return Status::Ok(); }
  Status SyncDir(const std::string&) override { return Status::Ok(); }

 private:
  std::string OnDisk(const std::string& path) const {
    const auto renamed = renamed_from_.find(path);
    return renamed == renamed_from_.end() ? path : renamed->second;
  }

  Env* const env_;
  const std::vector<std::string> hidden_;  // paths that List omits
  std::map<std::string, std::string> renamed_from_;
};

}  // namespace

Status TrialStart(Env* env, const std::string& data_dir,
                  const std::string& wal_dir,
                  const std::vector<std::string>& moved_away) {
  UnchangedEnv unchanged(env, moved_away);
  node::NodeOptions options;
  options.data_dir = data_dir;
  options.wal_dir = wal_dir;
  options.btree.read_only = true;
  options.btree.initial_mmap_bytes = 0;
  // Lets a member of a cluster be opened without a connection to the others.
  options.force_new_cluster = true;
  node::NodeDeps world;
  world.env = &unchanged;
  world.logger = Logger::Null();
  return node::OpenDataDir(options, world).status();
}

}  // namespace strata::utl
