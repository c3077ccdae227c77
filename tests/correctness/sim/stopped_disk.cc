#include "tests/correctness/sim/stopped_disk.h"

#include <iterator>
#include <optional>
#include <utility>

#include "base/check.h"

namespace strata::sim {
namespace {

// The names of segments sort by their age.
const std::string& NewestSegment(const DirectoryImage& image) {
  const std::string* newest = nullptr;
  for (const auto& [path, file] : image) {
    if (path.ends_with(".wal")) newest = &path;
  }
  CHECK(newest != nullptr) << "there is no log segment";
  return *newest;
}

}  // namespace

FileFault DamageOneFile(Env* env, const std::string& directory,
                        std::span<const DirectoryImage> older, Random* random) {
  if (random->OneIn(2)) {
    return InjectFileFault(env, directory, older, random).value();
  }
  const DirectoryImage now = TakeImage(env, directory).value();
  std::optional<FileFault> fault;
  while (!fault) {
    const FileFaultKind kind =
        kFileFaultKinds[random->Below(std::size(kFileFaultKinds))];
    fault = ChooseFileFault(now, older, NewestSegment(now), kind, random);
  }
  CHECK_OK(ApplyFileFault(env, *fault));
  return *std::move(fault);
}

void TearLog(Env* env, const std::string& directory) {
  constexpr uint64_t kSectorBytes = 512;
  const DirectoryImage now = TakeImage(env, directory).value();
  const std::string& path = NewestSegment(now);
  const uint64_t sector = now.at(path).used.size() / kSectorBytes + 2;
  const auto file = env->Open(path, OpenMode::kCreate).value();
  CHECK_OK(file->WriteAt(sector * kSectorBytes, "the end of a record"));
  CHECK_OK(file->Sync());
}

void WriteFiles(Env* env, const DirectoryImage& image) {
  for (const auto& [path, content] : image) {
    CHECK_OK(env->MakeDirs(DirName(path)));
    const auto file = env->Open(path, OpenMode::kCreate).value();
    CHECK_OK(file->WriteAt(0, content.used));
    CHECK_OK(file->Resize(content.size));
  }
}

std::string ValueLikeALog(const DirectoryImage& image, Random* random) {
  constexpr size_t kMaxBytes = 3000;
  return MisleadingValue(image.at(NewestSegment(image)).used, kMaxBytes,
                         random);
}

}  // namespace strata::sim
