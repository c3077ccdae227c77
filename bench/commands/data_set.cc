#include "bench/commands/data_set.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <system_error>

#include "base/format.h"
#include "bench/commands/scratch_directory.h"
#include "bench/driver/driver.h"
#include "bench/engines/engines.h"
#include "bench/measure/child_process.h"
#include "bench/measure/format.h"
#include "bench/measure/process_stat.h"
#include "strata/version.h"

namespace strata::bench {
namespace {

// Without the options that leave the files the same.
StoreOptions ForLoading(StoreOptions store) {
  store.sync = false;
  store.tuned_cache_bytes = kTunedCacheBytes;
  std::erase_if(store.tuning, [](const Setting& option) {
    const std::string& name = option.name;
    return name.ends_with("cache-size") || name.ends_with("read-ahead") ||
           name.contains("mmap");
  });
  return store;
}

Status LoadDataSet(const std::string& directory, const std::string& about,
                   const std::string& engine, StoreOptions store,
                   const WorkloadSpec& spec, uint64_t seed, Monitor* monitor) {
  // In the run's scratch directory, so that a failed load leaves nothing.
  ASSIGN_OR_RETURN(const auto scratch,
                   ScratchDirectory::Create(
                       std::filesystem::path(store.directory).parent_path(),
                       SpaceToLoad(spec)));
  store.directory = JoinPath(scratch->path(), "store");
  store.keep = true;
  const auto load = [&]() -> StatusOr<std::string> {
    RETURN_IF_ERROR(LoadTarget(EmbeddedTarget(engine, store, monitor), spec,
                               seed, monitor));
    return std::string();
  };
  RETURN_IF_ERROR(RunInChild(load, *monitor).status());
  RETURN_IF_ERROR(WriteFileAtomically(
      Env::Posix(), JoinPath(scratch->path(), "about"), about));
  if (std::rename(scratch->path().c_str(), directory.c_str()) == 0)
    return Status::Ok();
  return ErrnoError(Format("cannot create the data set {}", directory), errno);
}

// Skips holes, since LMDB's file is mostly one. It does not clone, because a
// write to a shared block would cost more than usual.
Status CopyData(int source, const File& from, File* to,
                const Monitor& monitor) {
  ASSIGN_OR_RETURN(const uint64_t size, from.Size());
  RETURN_IF_ERROR(to->Resize(size));
  std::string buffer(1 << 20, '\0');
  for (off_t at = 0; (at = lseek(source, at, SEEK_DATA)) >= 0;) {
    const off_t hole = lseek(source, at, SEEK_HOLE);
    if (hole < 0)
      return ErrnoError(Format("cannot copy {}", from.path()), errno);
    while (at < hole) {
      RETURN_IF_ERROR(monitor.CheckInterrupt());
      const size_t bytes =
          std::min(buffer.size(), static_cast<size_t>(hole - at));
      RETURN_IF_ERROR(from.ReadAt(at, bytes, buffer.data()));
      RETURN_IF_ERROR(to->WriteAt(at, {buffer.data(), bytes}));
      at += static_cast<off_t>(bytes);
    }
  }
  return errno == ENXIO
             ? Status::Ok()
             : ErrnoError(Format("cannot copy {}", from.path()), errno);
}

Status CopySparseFile(const std::string& path, const std::string& copy,
                      const Monitor& monitor) {
  ASSIGN_OR_RETURN(const auto from,
                   Env::Posix()->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const auto to,
                   Env::Posix()->Open(copy, OpenMode::kCreateNew));
  const int source = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (source < 0) return ErrnoError(Format("cannot open {}", path), errno);
  Status status = CopyData(source, *from, to.get(), monitor);
  close(source);
  return status;
}

Status CopyStore(const std::filesystem::path& from,
                 const std::filesystem::path& to, const Monitor& monitor) {
  std::error_code error;
  std::filesystem::create_directory(to, from, error);
  if (error)
    return ErrnoError(Format("cannot create {}", to.string()), error.value());
  for (std::filesystem::directory_iterator at(from, error), end;
       !error && at != end; at.increment(error)) {
    const std::filesystem::path copy = to / at->path().filename();
    RETURN_IF_ERROR(at->is_directory(error)
                        ? CopyStore(at->path(), copy, monitor)
                        : CopySparseFile(at->path(), copy, monitor));
  }
  return error ? ErrnoError(Format("cannot copy {}", from.string()),
                            error.value())
               : Status::Ok();
}

}  // namespace

uint64_t SpaceToLoad(const WorkloadSpec& spec) {
  // The data, its log, and a copy for compaction.
  return 3 * spec.keys * (spec.key_bytes + spec.value_bytes) +
         2 * kReservedBytes;
}

StatusOr<DataSet> DataSet::Open(const std::string& parent,
                                const std::string& engine,
                                const StoreOptions& store,
                                const WorkloadSpec& spec, uint64_t seed,
                                Monitor* monitor) {
  const StoreOptions loading = ForLoading(store);
  // The descriptions round sizes, so the exact ones follow.
  const std::string about = Format(
      "{}\n{}\nstratabench {}, seed {}, {} bytes, {}\n",
      DescribeStore(engine, loading), DescribeData(spec), strata::kVersion,
      seed, spec.value_bytes, std::to_string(spec.compressibility));
  const std::string directory = JoinPath(
      parent, engine + "-" + std::to_string(std::hash<std::string>()(about)));
  std::error_code ignored;  // the load reports it
  std::filesystem::create_directory(parent, ignored);
  if (!Env::Posix()->Exists(directory)) {
    RETURN_IF_ERROR(
        LoadDataSet(directory, about, engine, loading, spec, seed, monitor));
  }
  auto lock =
      Env::Posix()->Open(JoinPath(directory, "about"), OpenMode::kReadWrite);
  const Status locked = lock.ok() ? (*lock)->Lock() : lock.status();
  if (locked.ok()) return DataSet(directory, *std::move(lock));
  return locked.WithMessage(
      Format("cannot use the data set {}: {}; wait for the run that uses it, "
             "or remove it",
             directory, locked.message()));
}

StatusOr<StoreOptions> DataSet::ForRound(StoreOptions store, bool writes,
                                         Monitor* monitor) const {
  const std::string original = JoinPath(directory_, "store");
  store.loaded = true;
  store.keep = !writes;
  if (!writes) {
    store.directory = original;
    return store;
  }
  ASSIGN_OR_RETURN(const uint64_t free, Env::Posix()->FreeBytes(directory_));
  if (const uint64_t needed = AllocatedBytes(original) + kReservedBytes;
      free < needed) {
    return ResourceExhaustedError(
        Format("a copy of the data set needs {} in --dir; free some space",
               FormatBytes(needed)));
  }
  monitor->Show("copying");
  RETURN_IF_ERROR(CopyStore(original, store.directory, *monitor));
  return store;
}

}  // namespace strata::bench
