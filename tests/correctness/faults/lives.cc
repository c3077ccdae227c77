#include "tests/correctness/faults/lives.h"

#include <unistd.h>

#include <cstdlib>
#include <memory>
#include <utility>

#include "base/check.h"

namespace strata::faults {
namespace {

// The start of each segment in `image`.
std::string LogBytes(const DirectoryImage& image) {
  std::string bytes;
  for (const auto& [path, file] : image) {
    if (!path.ends_with(".wal")) continue;
    bytes += file.used.substr(0, 32 << 10);
    bytes.resize((bytes.size() + 7) / 8 * 8);
  }
  return bytes;
}

// The log of another directory of this kind.
std::string OtherLog(const DirectoryKind& kind, uint64_t seed) {
  Disk disk(kind);
  Workload workload(~seed);
  const auto program = kind.open(disk.env()).value();
  for (int i = 0; i < 30; ++i) CHECK_OK(program->Write(&workload));
  CHECK_OK(program->Close());
  return LogBytes(disk.Image());
}

class Lives {
 public:
  Lives(const DirectoryKind& kind, uint64_t seed)
      : kind_(kind),
        other_log_(OtherLog(kind, seed)),
        disk_(kind),
        workload_(seed) {}

  void Open() {
    program_ = kind_.open(disk_.env()).value();
    workload_.Acknowledge();  // an open makes durable what it has found
    Remember();
  }

  // Writes, and now and then discards or takes an image.
  void Work(uint64_t writes) {
    for (uint64_t i = 1; i <= writes; ++i) {
      CHECK_OK(program_->Write(&workload_));
      if (i == writes * 3 / 4) CHECK_OK(program_->Discard(&workload_));
      // The last image lacks only one write.
      if (i == writes / 2 || i == writes - 1) Remember();
    }
  }

  // Writes over 4 MiB, so that an embedded store's close drops its log.
  void Flood() {
    workload_.set_padding(80 << 10);
    for (int i = 0; i < 80; ++i) CHECK_OK(program_->Write(&workload_));
    workload_.set_padding(0);
    CHECK_OK(program_->Discard(&workload_));
  }

  // Leaves the program running.
  Remains AsIfKilled() {
    CHECK_OK(program_->PrepareForKill(&workload_));
    return {"killed", disk_.Image(), workload_};
  }

  Remains Close() {
    CHECK_OK(std::exchange(program_, nullptr)->Close());
    workload_.Acknowledge();
    Remember();
    return {"closed", older_.back(), workload_};
  }

  void CloseOrKill() {
    if (workload_.random()->OneIn(2)) return void(Close());
    const DirectoryImage killed = AsIfKilled().files;
    CHECK_OK(std::exchange(program_, nullptr)->Close());
    CHECK_OK(disk_.env()->RemoveAll(kDirectory));
    CHECK_OK(RestoreImage(disk_.env(), killed));
    Remember();
  }

  // Without the image of the last close, which is newer than the last kill.
  std::vector<DirectoryImage> TakeOlder() {
    older_.pop_back();
    return std::exchange(older_, {});
  }

  Env* env() { return disk_.env(); }
  Random* random() { return workload_.random(); }

 private:
  void Remember() {
    older_.push_back(disk_.Image());
    workload_.CopyFrom(other_log_ + LogBytes(older_.back()));
  }

  const DirectoryKind& kind_;
  const std::string other_log_;
  Disk disk_;
  Workload workload_;
  std::vector<DirectoryImage> older_;
  std::unique_ptr<Program> program_;
};

}  // namespace

Disk::Disk(const DirectoryKind& kind) {
  if (!kind.needs_real_files) return;
  // Syncs prove nothing here, and on a disk they take most of the time.
  const char* base = "/dev/shm";
  if (access(base, W_OK) != 0) base = std::getenv("TEST_TMPDIR");
  std::string name = std::string(base ? base : "/tmp") + "/faults-XXXXXX";
  CHECK(mkdtemp(name.data()) != nullptr) << name;
  real_ = std::filesystem::absolute(name);
  previous_ = std::filesystem::current_path();
  std::filesystem::current_path(real_);
}

Disk::~Disk() {
  if (real_.empty()) return;
  std::filesystem::current_path(previous_);
  std::filesystem::remove_all(real_);
}

DirectoryImage Disk::Image() {
  if (real_.empty()) {
    const auto frozen = fake_.AfterPowerLoss(PowerLoss::Everything());
    return TakeImage(frozen.get(), kDirectory).value();
  }
  // Background threads may be writing. Two equal images show a state that the
  // files really had.
  for (StatusOr<DirectoryImage> last = DirectoryImage();;) {
    StatusOr<DirectoryImage> image = TakeImage(env(), kDirectory);
    if (image.ok() && last.ok() && *image == *last) return *std::move(image);
    last = std::move(image);
  }
}

History LiveLives(const DirectoryKind& kind, uint64_t seed) {
  Lives lives(kind, seed);
  lives.Open();
  lives.Work(lives.random()->Between(20, 80));
  lives.CloseOrKill();
  if (kind.after_first_life) {
    CHECK_OK(kind.after_first_life(lives.env()));
    lives.TakeOlder();  // they are another store's files (README.md)
  }
  // With an odd seed, such a log can still rebuild the whole database.
  if (kind.has_large_segments && seed % 2 == 0) {
    lives.Open();
    lives.Flood();
    lives.Close();
  }
  for (uint64_t left = lives.random()->Between(1, 2); left > 0; --left) {
    lives.Open();
    lives.Work(lives.random()->Between(100, 300));
    lives.CloseOrKill();
  }
  lives.Open();
  lives.Work(lives.random()->Between(10, 120));
  History history;
  history.endings.push_back(lives.AsIfKilled());
  history.endings.push_back(lives.Close());
  history.older = lives.TakeOlder();
  return history;
}

}  // namespace strata::faults
