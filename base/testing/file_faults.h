#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/random.h"

// Damages the files of a stopped program, as a bad disk or a careless operator
// would. Works on any Env. The same files and the same seed give the same
// fault. No program may have the files open for writing.
//
//   older.push_back(TakeImage(env, "data").value());  // now and then
//   ...
//   const FileFault fault =
//       InjectFileFault(env, "data", older, &random).value();
//   SCOPED_TRACE(fault.description);
namespace strata {

// The content of a file. Most of a log segment is unused zeros, so the zeros at
// the end are not stored.
struct FileImage {
  std::string used;  // does not end with a zero
  uint64_t size = 0;

  friend bool operator==(const FileImage&, const FileImage&) = default;
};

// Files by their paths, which begin with the directory given to TakeImage.
using DirectoryImage = std::map<std::string, FileImage>;

// Reads all files below `directory`. A file that is being written may be read
// in a state that it never had.
StatusOr<DirectoryImage> TakeImage(Env* env, const std::string& directory);
// Durably writes the files, and their directories. Other files stay.
Status RestoreImage(Env* env, const DirectoryImage& image);

enum class FileFaultKind {
  kFlippedBit,
  kZeroedSector,  // of 512 bytes
  kCut,
  kDeletion,
  kOlderCopy,
};

inline constexpr FileFaultKind kFileFaultKinds[] = {
    FileFaultKind::kFlippedBit, FileFaultKind::kZeroedSector,
    FileFaultKind::kCut, FileFaultKind::kDeletion, FileFaultKind::kOlderCopy};

// "flipped bit"
std::string_view FileFaultName(FileFaultKind kind);

// One change of one file.
struct FileFault {
  FileFaultKind kind;
  std::string path;
  std::string description;  // "data/db: bit 3 of byte 4100 is flipped"
  FileImage before;
  std::optional<FileImage> after;  // empty for a deletion
};

// Chooses a fault of this kind for the file `path` of `now`, without applying
// it. Offsets favor the bytes in use, and among them the first and the last.
// An older copy comes from one of `older`. Returns nothing if no such fault
// changes the file: it is empty, has only zeros, or was never different.
// REQUIRES: `now` has `path`
std::optional<FileFault> ChooseFileFault(const DirectoryImage& now,
                                         std::span<const DirectoryImage> older,
                                         const std::string& path,
                                         FileFaultKind kind, Random* random);

// Both sync their change, so that it survives a power loss. UndoFileFault
// restores only the one file, whatever has been written since.
Status ApplyFileFault(Env* env, const FileFault& fault);
Status UndoFileFault(Env* env, const FileFault& fault);

// Applies a fault of any kind to any file below `directory`. NotFound if it has
// no files.
StatusOr<FileFault> InjectFileFault(Env* env, const std::string& directory,
                                    std::span<const DirectoryImage> older,
                                    Random* random);

// A value of at most `bytes_max` bytes that misleads a reader which guesses
// from the shape of the data. It mixes random bytes, whole sectors of zeros and
// pieces of `copied`, such as the used part of another log; `copied` may be
// empty. Sectors of zeros need a `bytes_max` above 1024.
std::string MisleadingValue(std::string_view copied, size_t bytes_max,
                            Random* random);

}  // namespace strata
