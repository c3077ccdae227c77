#include "extras/archive/writer/testing/sim_member.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "wal/wal.h"

namespace strata::archive {
namespace {

// One member's connection to the bucket.
class Link final : public ObjectStore {
 public:
  Link(MemoryBucket* bucket, const bool* cut, bool* lists_early)
      : store_(bucket->NewStore()), cut_(cut), lists_early_(lists_early) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(Check());
    *lists_early_ = false;
    return store_->Put(name, bytes);
  }
  StatusOr<std::string> Get(const std::string& name) override {
    RETURN_IF_ERROR(Check());
    return store_->Get(name);
  }
  StatusOr<std::vector<ObjectInfo>> List(const std::string& folder,
                                         const std::string& after,
                                         size_t limit) override {
    RETURN_IF_ERROR(Check());
    if (*lists_early_) return std::vector<ObjectInfo>();
    return store_->List(folder, after, limit);
  }
  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(Check());
    return store_->Delete(name);
  }
  void Cancel() override { store_->Cancel(); }
  std::string UrlOf(std::string_view name) const override {
    return store_->UrlOf(name);
  }

 private:
  Status Check() const {
    return *cut_ ? UnavailableError("cut off") : Status::Ok();
  }

  const std::unique_ptr<ObjectStore> store_;
  const bool* const cut_;
  bool* const lists_early_;
};

class SimImage final : public engine::StoreImage {
 public:
  SimImage(LogIndex applied, uint64_t state)
      : applied_(applied), state_(state) {}

  LogIndex applied() const override { return applied_; }
  StatusOr<std::vector<std::pair<std::string, std::string>>> List(
      engine::Table /*table*/) const override {
    return UnimplementedError("a simulated image has no tables");
  }
  Status Write(const engine::Backend::Sink& sink) const override {
    return sink(std::to_string(state_));
  }

 private:
  const LogIndex applied_;
  const uint64_t state_;
};

}  // namespace

uint64_t StateAfter(uint64_t state, const raft::Entry& entry) {
  return state * 0x9e3779b97f4a7c15 + EntryChecksum(entry);
}

uint64_t StateOf(const SimLog& log, uint64_t entries) {
  uint64_t state = 0;
  for (uint64_t i = 0; i < entries; ++i) state = StateAfter(state, log[i]);
  return state;
}

class SimMember::SkewedLoop final : public Loop {
 public:
  SkewedLoop(std::unique_ptr<SimLoop> loop, const Duration* error)
      : loop_(std::move(loop)), error_(error) {}

  Time Now() const override { return loop_->Now(); }
  int64_t WallNow() const override {
    return loop_->WallNow() + error_->count();
  }
  void Post(Function function) override { loop_->Post(std::move(function)); }
  TimerId After(Duration delay, Function function) override {
    return loop_->After(delay, std::move(function));
  }
  void Cancel(TimerId timer) override { loop_->Cancel(timer); }
  bool InLoop() const override { return loop_->InLoop(); }
  void Halt() { loop_->Halt(); }

 private:
  const std::unique_ptr<SimLoop> loop_;
  const Duration* const error_;
};

SimMember::SimMember(SimWorld* world, MemoryBucket* bucket, const SimLog* log,
                     uint64_t seed)
    : world_(world),
      bucket_(bucket),
      log_(log),
      random_(seed),
      applied_(log->size()) {
  CHECK_OK(env.MakeDirs("data/member"));
}

SimMember::~SimMember() { Kill(); }

node::AppliedPoint SimMember::Point() const {
  return {
      .index = applied(),
      .term = log_->at(applied_ - 1).term,
      .revision = Revision(static_cast<int64_t>(applied_) + revision_offset),
      .checksum = has_checksums ? StateOf(*log_, applied_) : 0};
}

void SimMember::Start() {
  if (env.Exists("wal")) CHECK_OK(env.RemoveAll("wal"));
  const auto wal =
      Wal::Create(&env, "wal", "", {.segment_bytes = 64 << 10}, Logger::Null());
  CHECK_OK(wal);
  if (log_after_ > 0) {
    (*wal)->AppendSnapshot({LogIndex(log_after_), Term(1)});
  }
  (*wal)->Append(std::span(*log_).subspan(log_after_, applied_ - log_after_),
                 {.term = Point().term, .commit = applied()});
  CHECK_OK((*wal)->Sync());
  loop_ =
      std::make_unique<SkewedLoop>(world_->NewLoop("archive"), &clock_error);
  worker_ =
      std::make_unique<SkewedLoop>(world_->NewLoop("worker"), &clock_error);
  store_ = std::make_unique<Link>(bucket_, &cut_off_, &lists_early_);
  archive_.emplace(store_.get(), keys, [this](std::span<char> bytes) {
    for (char& byte : bytes) byte = static_cast<char>(random_.Next());
  });
  backlog_.emplace(options.max_backlog_bytes, loop_.get());
  backlog_->OnReset(Point());
  barriers_.emplace(this, backlog_->commit_clock(), loop_.get());
  archiver_ = std::make_unique<Archiver>(
      options, Archiver::Deps{.backlog = &*backlog_,
                              .source = this,
                              .loop = loop_.get(),
                              .archive = &*archive_,
                              .worker = worker_.get(),
                              .worker_archive = &*archive_,
                              .env = &env,
                              .data_dir = "data",
                              .wal_dir = "wal",
                              .force_new_cluster = forced,
                              .recovering = recovering,
                              .logger = Logger::Null(),
                              .random_seed = random_.Next()});
}

void SimMember::Kill() {
  if (!running()) return;
  loop_->Halt();
  worker_->Halt();
  archiver_.reset();
}

void SimMember::Stop() {
  archiver_->Hurry();
  world_->RunUntilIdle();
  loop_->Post([this] { archiver_->Close(/*upload=*/true); });
  world_->RunUntilIdle();
  Kill();
}

void SimMember::Apply() {
  if (!running() || partitioned) return;
  while (applied_ < log_->size()) {
    const raft::Entry& entry = (*log_)[applied_++];
    backlog_->OnApplied(Point(), entry.type, entry.data);
  }
  backlog_->OnBatchEnd();
}

void SimMember::InstallSnapshot() {
  log_after_ = applied_ = log_->size();
  backlog_->OnReset(Point());
}

void SimMember::SetLog(const SimLog* log, uint64_t applied) {
  log_ = log;
  applied_ = applied;
  log_after_ = std::min(log_after_, applied);
}

void SimMember::CatchUp(Done done) {
  if (partitioned) return done(UnavailableError("no leader"));
  Apply();
  done(Status::Ok());
}

StatusOr<std::shared_ptr<const engine::StoreImage>> SimMember::Image() const {
  return std::shared_ptr<const engine::StoreImage>(
      std::make_shared<SimImage>(applied(), StateOf(*log_, applied_)));
}

}  // namespace strata::archive
