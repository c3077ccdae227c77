#include "base/testing/file_faults.h"

#include <algorithm>
#include <format>
#include <iterator>
#include <utility>
#include <vector>

#include "base/check.h"

namespace strata {

namespace {

constexpr uint64_t kFaultSectorBytes = 512;
// A log's records start at multiples of this.
constexpr uint64_t kRecordAlignment = 8;

void TrimZeros(std::string* bytes) {
  bytes->resize(bytes->find_last_not_of('\0') + 1);
}

StatusOr<FileImage> ReadImage(Env* env, const std::string& path) {
  constexpr uint64_t kChunkBytes = 64 << 10;
  static constexpr char kZeros[kChunkBytes] = {};
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
  FileImage image;
  ASSIGN_OR_RETURN(image.size, file->Size());
  std::string chunk;
  for (uint64_t offset = 0; offset < image.size; offset += kChunkBytes) {
    chunk.resize(std::min(kChunkBytes, image.size - offset));
    RETURN_IF_ERROR(file->ReadAt(offset, chunk.size(), chunk.data()));
    if (chunk == std::string_view(kZeros, chunk.size())) continue;
    image.used.resize(offset);
    image.used += chunk;
  }
  TrimZeros(&image.used);
  return image;
}

Status AddImages(Env* env, const std::string& directory,
                 DirectoryImage* image) {
  ASSIGN_OR_RETURN(const auto names, env->List(directory));
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    // An Env has no other way to tell a directory from a file.
    if (env->List(path).ok()) {
      RETURN_IF_ERROR(AddImages(env, path, image));
    } else if (auto file = ReadImage(env, path); file.ok()) {
      image->emplace(path, *std::move(file));
    } else if (file.status().code() != Code::kNotFound) {
      return file.status();
    }
  }
  return Status::Ok();
}

Status WriteImage(Env* env, const std::string& path,
                  const std::optional<FileImage>& image) {
  if (image.has_value()) {
    ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kCreate));
    RETURN_IF_ERROR(file->Resize(0));
    RETURN_IF_ERROR(file->WriteAt(0, image->used));
    RETURN_IF_ERROR(file->Resize(image->size));
    RETURN_IF_ERROR(file->Sync());
  } else {
    RETURN_IF_ERROR(env->Remove(path));
  }
  return env->SyncDir(DirName(path));
}

// An offset in the used part, or rarely anywhere. Headers are at the start of
// a file and the newest records at its end, so both get a larger share.
// REQUIRES: file.size > 0
uint64_t ChooseOffset(const FileImage& file, Random* random) {
  const uint64_t used = file.used.size();
  if (used == 0 || random->OneIn(16)) return random->Below(file.size);
  const uint64_t near = std::min(used, uint64_t{16} << random->Below(10));
  switch (random->Below(4)) {
    case 0:
      return random->Below(near);
    case 1:
      return used - 1 - random->Below(near);
    default:
      return random->Below(used);
  }
}

// The first byte from `offset` on that is not zero; the search wraps around.
// REQUIRES: !file.used.empty()
uint64_t NextNonZero(const FileImage& file, uint64_t offset) {
  return file.used.find_first_not_of('\0',
                                     offset < file.used.size() ? offset : 0);
}

// Each of the next four changes `file` and describes the change, or returns "".

std::string FlipSomeBit(FileImage* file, Random* random) {
  if (file->size == 0) return "";
  uint64_t offset = ChooseOffset(*file, random);
  // Pages and values have long runs of zeros, which would take most flips.
  if (!file->used.empty() && random->OneIn(2)) {
    offset = NextNonZero(*file, offset);
  }
  const uint64_t bit = random->Below(8);
  if (offset >= file->used.size()) file->used.resize(offset + 1);
  file->used[offset] = static_cast<char>(file->used[offset] ^ (1 << bit));
  return std::format("bit {} of byte {} is flipped", bit, offset);
}

std::string ZeroSomeSector(FileImage* file, Random* random) {
  if (file->used.empty()) return "";
  const uint64_t offset = NextNonZero(*file, ChooseOffset(*file, random));
  const uint64_t start = offset - offset % kFaultSectorBytes;
  const uint64_t bytes = std::min(kFaultSectorBytes, file->used.size() - start);
  file->used.replace(start, bytes, bytes, '\0');
  return std::format("the sector at {} is zeroed", start);
}

std::string CutSomewhere(FileImage* file, Random* random) {
  if (file->size == 0) return "";
  constexpr uint64_t kAlignments[] = {1, kRecordAlignment, kRecordAlignment,
                                      kFaultSectorBytes, 4096};
  uint64_t size = random->OneIn(8) ? 0 : ChooseOffset(*file, random);
  size -= size % kAlignments[random->Below(std::size(kAlignments))];
  if (size < file->used.size()) file->used.resize(size);
  const uint64_t before = std::exchange(file->size, size);
  return std::format("cut from {} to {} bytes", before, size);
}

std::string RevertToOlder(std::span<const DirectoryImage> older,
                          const std::string& path, FileImage* file,
                          Random* random) {
  std::vector<size_t> different;
  for (size_t i = 0; i < older.size(); ++i) {
    const auto copy = older[i].find(path);
    if (copy != older[i].end() && copy->second != *file) different.push_back(i);
  }
  if (different.empty()) return "";
  const size_t chosen = different[random->Below(different.size())];
  *file = older[chosen].at(path);
  return std::format("replaced by older copy {} of {}", chosen + 1,
                     older.size());
}

}  // namespace

StatusOr<DirectoryImage> TakeImage(Env* env, const std::string& directory) {
  DirectoryImage image;
  RETURN_IF_ERROR(AddImages(env, directory, &image));
  return image;
}

Status RestoreImage(Env* env, const DirectoryImage& image) {
  for (const auto& [path, file] : image) {
    RETURN_IF_ERROR(env->MakeDirs(DirName(path)));
    RETURN_IF_ERROR(WriteImage(env, path, file));
  }
  return Status::Ok();
}

std::string_view FileFaultName(FileFaultKind kind) {
  switch (kind) {
    case FileFaultKind::kFlippedBit:
      return "flipped bit";
    case FileFaultKind::kZeroedSector:
      return "zeroed sector";
    case FileFaultKind::kCut:
      return "cut";
    case FileFaultKind::kDeletion:
      return "deletion";
    case FileFaultKind::kOlderCopy:
      return "older copy";
  }
  std::unreachable();
}

std::optional<FileFault> ChooseFileFault(const DirectoryImage& now,
                                         std::span<const DirectoryImage> older,
                                         const std::string& path,
                                         FileFaultKind kind, Random* random) {
  CHECK(now.contains(path)) << path;
  std::optional<FileImage> after = now.at(path);
  std::string change;
  switch (kind) {
    case FileFaultKind::kFlippedBit:
      change = FlipSomeBit(&*after, random);
      break;
    case FileFaultKind::kZeroedSector:
      change = ZeroSomeSector(&*after, random);
      break;
    case FileFaultKind::kCut:
      change = CutSomewhere(&*after, random);
      break;
    case FileFaultKind::kDeletion:
      change = "deleted";
      after.reset();
      break;
    case FileFaultKind::kOlderCopy:
      change = RevertToOlder(older, path, &*after, random);
      break;
  }
  if (change.empty()) return std::nullopt;
  if (after.has_value()) TrimZeros(&after->used);
  return FileFault{.kind = kind,
                   .path = path,
                   .description = std::format("{}: {}", path, change),
                   .before = now.at(path),
                   .after = std::move(after)};
}

Status ApplyFileFault(Env* env, const FileFault& fault) {
  return WriteImage(env, fault.path, fault.after);
}

Status UndoFileFault(Env* env, const FileFault& fault) {
  return WriteImage(env, fault.path, fault.before);
}

StatusOr<FileFault> InjectFileFault(Env* env, const std::string& directory,
                                    std::span<const DirectoryImage> older,
                                    Random* random) {
  ASSIGN_OR_RETURN(const DirectoryImage now, TakeImage(env, directory));
  if (now.empty()) return NotFoundError(directory + " has no files to damage");
  // The loop ends, because every file can be deleted.
  for (;;) {
    const auto file = std::next(
        now.begin(), static_cast<std::ptrdiff_t>(random->Below(now.size())));
    const auto kind =
        kFileFaultKinds[random->Below(std::size(kFileFaultKinds))];
    if (auto fault = ChooseFileFault(now, older, file->first, kind, random)) {
      RETURN_IF_ERROR(ApplyFileFault(env, *fault));
      return *std::move(fault);
    }
  }
}

std::string MisleadingValue(std::string_view copied, size_t bytes_max,
                            Random* random) {
  std::string value;
  for (uint64_t pieces = random->Between(1, 3); pieces > 0; --pieces) {
    const uint64_t choice = random->Below(4);
    if (choice == 0) {
      // Two sectors' worth covers a whole sector wherever the value is stored.
      value.append(random->Between(2, 4) * kFaultSectorBytes, '\0');
    } else if (choice == 1 && !copied.empty()) {
      const uint64_t start =
          random->OneIn(2) ? 0 : random->Below(copied.size());
      value += copied.substr(start - start % kRecordAlignment,
                             random->Between(64, 4096));
    } else {
      for (uint64_t bytes = random->Between(1, 100); bytes > 0; --bytes) {
        value += static_cast<char>(random->Next());
      }
    }
  }
  if (value.size() > bytes_max) value.resize(bytes_max);
  return value;
}

}  // namespace strata
