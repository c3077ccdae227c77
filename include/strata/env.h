#ifndef STRATA_INCLUDE_STRATA_ENV_H_
#define STRATA_INCLUDE_STRATA_ENV_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "strata/status.h"

namespace strata {

// The file system interface. Strata does all file I/O through an Env, so a
// program can substitute its own, for example to inject faults in tests.
//
// A file's contents survive a power loss after File::Sync() returned OK. A
// file's name (created, renamed or removed) survives after SyncDir() of its
// directory returned OK. Of other writes, any subset of the 512-byte sectors
// may survive.
//
// After a failed Sync() or SyncDir() the state on disk is unknown: the caller
// must stop, not retry.

// A shared memory mapping of a file: reads see writes made through any handle.
// It stays valid until it is destroyed, even after the File is closed.
class Mapping {
 public:
  virtual ~Mapping() = default;
  virtual const char* data() const = 0;
  virtual size_t size() const = 0;
  // A hint that these bytes will be read soon: starts read-ahead and returns
  // immediately.
  virtual void Prefetch(size_t /*offset*/, size_t /*bytes*/) const {}
  // Keeps the first `bytes` in memory once they are read (mlock), and releases
  // the rest. For a mapping with MapOptions::lock whose file changes its size.
  virtual Status LockFirst(size_t /*bytes*/) const { return Status::Ok(); }
};

struct MapOptions {
  bool populate = false;  // read the whole range in before returning
  bool lock = false;      // keep the file's bytes in memory (mlock)
  bool random = true;     // no read-ahead: pages are used one by one
  // Unreadable pages read as zeros. For a reader that verifies every byte.
  bool zero_on_fault = false;
};

// An open file. Thread-safe, as pread and pwrite are. Closed by its destructor.
class File {
 public:
  virtual ~File() = default;

  // Reads exactly `size` bytes at `offset` into `out`; fewer before the end of
  // the file is OutOfRange, with the file's name and the offset.
  virtual Status ReadAt(uint64_t offset, size_t size, char* out) const = 0;

  // Writes all of `data` at `offset`, growing the file where needed. On an
  // error a prefix may have been written.
  virtual Status WriteAt(uint64_t offset, std::string_view data) = 0;

  // Sets the length; new bytes read as zero.
  virtual Status Resize(uint64_t size) = 0;

  // Allocates blocks for [0, size), so that later writes inside that range do
  // not run out of space, unless the file system copies on write. The length
  // becomes at least `size`.
  virtual Status Allocate(uint64_t size) = 0;

  // Makes content and length durable (fdatasync).
  virtual Status Sync() = 0;
  // A hint to start writing dirty pages. Makes nothing durable; the next Sync()
  // reports any failure.
  virtual void StartWriteback() {}
  // A hint that data read from `offset` on need not stay in memory.
  virtual void DropCache(uint64_t /*offset*/) {}

  virtual StatusOr<uint64_t> Size() const = 0;

  // Maps [0, size) for reading; `size` may go beyond the end of the file, for a
  // file that will grow into it.
  virtual StatusOr<std::unique_ptr<Mapping>> Map(size_t size,
                                                 const MapOptions& options) = 0;

  // Takes an advisory lock, held until the File is closed or the process exits:
  // shared if the file is open read-only, else exclusive. Unavailable if
  // another File, of any process, holds a lock that conflicts; the error names
  // that process if it can be found. Excludes both users of flock(2), as bbolt
  // is, and of open-file-description locks, as etcd's log is.
  virtual Status Lock() = 0;

  // Whether the file has no name left, and no process has it open or mapped
  // except through this File. False if that cannot be determined.
  virtual bool IsLastReference() const { return false; }

  virtual const std::string& path() const = 0;

  // The next four methods let readers share a file with its writer
  // (DbOptions::read_only). Override all of them or none. With the defaults a
  // writer excludes readers, and a read-only open fails. None of them waits.

  // Like Lock(), but does not conflict with read marks.
  virtual Status LockAllowingReaders() { return Lock(); }
  // Publishes a number below 2^60 until this File and its mappings are closed,
  // or the process exits. Unavailable while a writer holds Lock(); and a
  // writer's Lock() fails while a mark exists. REQUIRES: opened read-only.
  virtual Status AddReadMark(uint64_t /*mark*/) {
    return UnimplementedError(path() + ": this Env has no read marks");
  }
  // The read marks of all other Files, of any process: sorted and distinct.
  virtual StatusOr<std::vector<uint64_t>> ReadMarks() const {
    return std::vector<uint64_t>();
  }
  // Whether another File holds either kind of lock for writing.
  virtual StatusOr<bool> HasWriter() const { return false; }
};

enum class OpenMode {
  kReadOnly,   // NotFound if missing
  kReadWrite,  // NotFound if missing
  kCreate,     // created if missing
  kCreateNew,  // AlreadyExists if it exists
};

// Thread-safe.
class Env {
 public:
  virtual ~Env() = default;

  virtual StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                               OpenMode mode) = 0;
  virtual bool Exists(const std::string& path) = 0;
  // Names (not paths) in a directory, sorted; without "." and "..".
  virtual StatusOr<std::vector<std::string>> List(const std::string& path) = 0;
  // Creates a directory and its missing parents with mode 0700, and syncs the
  // parent of each. OK if it exists.
  virtual Status MakeDirs(const std::string& path) = 0;
  // Atomic; replaces `to` if it exists.
  virtual Status Rename(const std::string& from, const std::string& to) = 0;
  virtual Status Remove(const std::string& path) = 0;
  // Removes a directory and its contents; OK if it is missing.
  virtual Status RemoveAll(const std::string& path) = 0;
  // Makes the names in a directory durable.
  virtual Status SyncDir(const std::string& path) = 0;

  // The bytes that can still be written on the file system that holds the
  // existing `path`. Unimplemented if this Env cannot know.
  virtual StatusOr<uint64_t> FreeBytes(const std::string& path) {
    return UnimplementedError("the free space of " + path + " is not known");
  }

  // The real file system. Lives as long as the process.
  static Env* Posix();
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_ENV_H_
