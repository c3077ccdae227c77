#include "tests/correctness/sim/member.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/backends/btree_backend.h"
#include "snapshot/snap_file.h"
#include "tests/correctness/sim/stopped_disk.h"

namespace strata::sim {
namespace {

constexpr char kDatabase[] = "data/member/snap/db";
constexpr char kLogDirectory[] = "data/member/wal";

// A byte of a file, 0 if it cannot be read.
char ByteAt(Env* env, const std::string& path, uint64_t offset) {
  char byte = 0;
  const auto file = env->Open(path, OpenMode::kReadOnly);
  if (file.ok()) (*file)->ReadAt(offset, 1, &byte).IgnoreError();
  return byte;
}

// A single byte may happen to be the same in a rewritten page.
std::string Around(Env* env, const std::string& path, uint64_t offset) {
  constexpr uint64_t kBytes = 8;
  constexpr uint64_t kPageBytes = 4096;
  std::string bytes;
  if (path == kDatabase) {  // its pages are rewritten with few differences
    bytes.resize(kPageBytes);
    const auto file = env->Open(path, OpenMode::kReadOnly);
    const uint64_t page = offset / kPageBytes * kPageBytes;
    if (file.ok())
      (*file)->ReadAt(page, kPageBytes, bytes.data()).IgnoreError();
    return bytes;
  }
  for (uint64_t at = offset - std::min(offset, kBytes); at <= offset + kBytes;
       ++at) {
    bytes += ByteAt(env, path, at);
  }
  return bytes;
}

// The files that a start reads.
std::vector<std::string> FilesThatCount(Env* env) {
  std::vector<std::string> files;
  for (const std::string directory : {"data/member/wal", "data/member/snap"}) {
    const auto names = env->List(directory);
    if (!names.ok()) continue;
    for (const std::string& name : *names) {
      const std::string_view end =
          std::string_view(name).substr(name.rfind('.') + 1);
      if (name == "db" || end == "wal" || end == "snap") {
        files.push_back(directory + "/" + name);
      }
    }
  }
  return files;
}

}  // namespace

Member::Member(SimWorld* world, Network* network, MemberId id,
               node::NodeOptions options, uint64_t seed)
    : world_(world),
      network_(network),
      id_(id),
      options_(std::move(options)),
      seed_(seed) {
  options_.data_dir = "data";
  options_.btree.initial_mmap_bytes = 1 << 20;
  Wipe();
}

Member::~Member() { Kill(); }

void Member::Wipe() {
  Kill();
  env_ = std::make_unique<FakeEnv>(
      FakeEnvOptions{.file_bytes_max = uint64_t{64} << 20});
  flipped_.reset();
  log_fault_.reset();
  rot_met_ = false;
  if (std::exchange(has_run_, false)) lost_ids_.insert(id_);
  progress_.set_rejoining(options_.auto_rejoin);
}

std::unique_ptr<FakeEnv> Member::CopyDisk() const {
  return env_->AfterPowerLoss(PowerLoss::Random(seed_ + lives_));
}

void Member::ReplaceDisk(const FakeEnv& disk) {
  Wipe();
  env_ = disk.AfterPowerLoss(PowerLoss::Random(seed_ + lives_));
}

bool Member::Rot(Random* random) {
  const std::vector<std::string> files = FilesThatCount(env_.get());
  if (files.empty()) return false;
  Unflip();
  const std::string path = files[random->Below(files.size())];
  const std::optional<uint64_t> offset = AnyOffset(path, random);
  if (offset) Flip(path, *offset, random);
  return offset.has_value();
}

std::optional<uint64_t> Member::AnyOffset(const std::string& path,
                                          Random* random) {
  const auto file = env_->Open(path, OpenMode::kReadOnly);
  const auto size = file.ok() ? (*file)->Size() : file.status();
  if (!size.ok() || *size == 0) return std::nullopt;
  // Most of a file is zeros, where a flip has little effect.
  uint64_t offset = random->Below(*size);
  for (int i = 0; i < 50 && ByteAt(env_.get(), path, offset) == 0; ++i) {
    offset = random->Below(*size);
  }
  return offset;
}

void Member::Flip(const std::string& path, uint64_t offset, Random* random) {
  const int bit = static_cast<int>(random->Below(8));
  env_->FlipBit(path, offset, bit);
  flipped_ = Flipped{.path = path,
                     .offset = offset,
                     .bit = bit,
                     .around = Around(env_.get(), path, offset)};
}

// The last byte of a key's record; perhaps of an old copy in a free page.
std::optional<uint64_t> Member::OffsetOfAValue(Random* random) {
  const std::string_view all("\0", 1);
  const auto found = node_->store()->Range({.range = {all, all}});
  const auto file = ReadFile(env_.get(), kDatabase, UINT64_MAX);
  if (!found.ok() || found->kvs.empty() || !file.ok()) return std::nullopt;
  const std::string_view kv = found->kvs[random->Below(found->kvs.size())];
  const size_t at = random->OneIn(2) ? file->find(kv) : file->rfind(kv);
  if (at == std::string::npos) return std::nullopt;
  return at + kv.size() - 1;
}

bool Member::RotOpenDatabase(Random* random) {
  if (rot_met_ || ReportsDamage() || powered_off()) return false;
  Unflip();
  const std::optional<uint64_t> offset =
      random->OneIn(2) ? OffsetOfAValue(random) : AnyOffset(kDatabase, random);
  if (offset) Flip(kDatabase, *offset, random);
  return offset.has_value();
}

DirectoryImage Member::ImageOfLog() {
  StatusOr<DirectoryImage> image = TakeImage(env_.get(), kLogDirectory);
  return image.ok() ? *std::move(image) : DirectoryImage();
}

std::string Member::DamageLog(const DirectoryImage& older, Random* random) {
  if (flipped_ || powered_off()) return "";
  env_->Crash(PowerLoss::Everything());  // cancels a pending power loss
  env_->SetCapacity(UINT64_MAX);
  log_fault_ = DamageOneFile(env_.get(), kLogDirectory, {&older, 1}, random);
  return log_fault_->description;
}

void Member::WithoutRot(const std::function<void()>& look) {
  if (rot_hidden_ || !flipped_ ||
      Around(env_.get(), flipped_->path, flipped_->offset) !=
          flipped_->around) {
    return;
  }
  rot_hidden_ = true;
  env_->FlipBit(flipped_->path, flipped_->offset, flipped_->bit);
  look();
  env_->FlipBit(flipped_->path, flipped_->offset, flipped_->bit);
  rot_hidden_ = false;
}

void Member::UndoUnnoticedRot() {
  if (up() && !rot_met_ && !ReportsDamage() && !powered_off()) Unflip();
}

bool Member::RotOpenIndex(Random* random) {
  const std::string directory = "data/member/index";
  const auto names = env_->List(directory);
  if (!names.ok() || names->empty()) return false;
  const std::string path =
      JoinPath(directory, (*names)[random->Below(names->size())]);
  const std::optional<uint64_t> offset = AnyOffset(path, random);
  if (offset) env_->FlipBit(path, *offset, static_cast<int>(random->Below(8)));
  return offset.has_value();
}

bool Member::ReportsDamage() const {
  return std::ranges::count(node_->alarms(),
                            node::AlarmRecord{id_, etcdserverpb::CORRUPT}) > 0;
}

bool Member::SpoilMembersTable(bool ghosts) {
  const std::string path = kDatabase;
  if (flipped_ || powered_off() || !env_->Exists(path)) return false;
  const auto backend = engine::OpenBtreeBackend(env_.get(), path,
                                                options_.btree, Logger::Null());
  if (!backend.ok()) return false;
  engine::Batch batch;
  if (ghosts) {
    for (const uint64_t id : {0xdead1, 0xdead2}) {
      const snapshot::MemberRecord ghost{
          .id = MemberId(id),
          .peer_urls = {"http://ghost" + HexId(id)},
          .name = "ghost"};
      batch.Put(engine::Table::kMembers, HexId(id),
                snapshot::EncodeMemberJson(ghost));
    }
  } else {
    const auto view = (*backend)->NewView();
    if (!view.ok()) return false;
    const auto rows = (*view)->NewIterator(engine::Table::kMembers);
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
      const auto member = snapshot::DecodeMemberJson(rows->value());
      if (!member.ok()) continue;
      batch.Put(engine::Table::kMembers, rows->key(),
                snapshot::EncodeMemberJson({.id = member->id,
                                            .peer_urls = member->peer_urls,
                                            .is_learner = true}));
    }
  }
  return (*backend)->Write(batch).ok() && (*backend)->Sync().ok();
}

void Member::FlipBack() {
  if (!flipped_) return;
  ++rots_found_;
  Unflip();
}

// Reverts the flip, unless the unread data has been rewritten since.
void Member::Unflip() {
  if (!flipped_) return;
  const Flipped flipped = *std::exchange(flipped_, std::nullopt);
  if (Around(env_.get(), flipped.path, flipped.offset) == flipped.around) {
    env_->FlipBit(flipped.path, flipped.offset, flipped.bit);
  }
}

bool Member::IsOfRot(const Status& status) {
  if (!flipped_ || status.code() != Code::kDataLoss) return false;
  rot_met_ = true;
  return true;
}

Status Member::Start() {
  Kill();
  // First, because a disk without power cannot be read.
  if (env_->powered_off()) env_->Crash(PowerLoss::Random(seed_ + lives_));
  if (options_.auto_rejoin) {
    StartRejoin(start_flags_);
    return Status::Ok();
  }
  if (rot_met_) FlipBack();
  const Status started = StartOnce();
  if (const auto fault = std::exchange(log_fault_, std::nullopt);
      fault && !started.ok()) {
    CHECK_OK(UndoFileFault(env_.get(), *fault));
    return StartOnce();
  }
  if (started.ok() || !flipped_ || powered_off()) return started;
  FlipBack();
  return StartOnce();
}

Status Member::StartOnce() {
  StartLoops();
  return OpenNode(options_);
}

void Member::StartLoops() {
  Kill();
  rot_met_ = false;
  ++lives_;
  fatal_ = Status::Ok();
  const auto new_loop = [&](const char* name) {
    return std::make_unique<MemberLoop>(world_, name, &clock_);
  };
  loop_ = new_loop("node");
  log_ = new_loop("log");
  flusher_ = new_loop("flusher");
  background_ = new_loop("background");
  SetDiskDelay(log_delay_, backend_delay_);
}

Status Member::OpenNode(const node::NodeOptions& options) {
  transport_ = urls_ != nullptr ? urls_->NewTransport(url())
                                : network_->NewTransport(id_);
  leader_client_ = urls_ != nullptr ? urls_->NewLeaderClient(url())
                                    : network_->NewLeaderClient(id_);
  const node::NodeDeps world{
      .env = env_.get(),
      .loop = loop_.get(),
      .flusher = flusher_.get(),
      .background = background_.get(),
      .transport = transport_.get(),
      .log = log_.get(),
      .leader_client = leader_client_.get(),
      .random_seed = seed_ + lives_,
      .logger = Logger::Null(),
      .on_fatal = [this](const Status& status) { Fail(status); }};
  auto opened = node::Node::Open(options, world);
  if (!opened.ok()) {
    fatal_ = opened.status();
    Kill();
    return opened.status();
  }
  node_ = std::move(*opened);
  network_->SetNode(id_, node_.get());
  if (urls_ != nullptr) urls_->Serve(url(), node_.get());
  return Status::Ok();
}

void Member::Fail(const Status& failure) {
  if (!fatal_.ok()) return;
  fatal_ = failure;
  if (!options_.auto_rejoin || !node::rejoin::MayHeal(failure)) return;
  Soon([this, failure] {
    if (on_close_) on_close_(this);
    StartRejoin({.failure = failure, .was_running = true});
  });
}

void Member::Soon(std::function<void()> function) {
  if (supervisor_ == nullptr) supervisor_ = world_->NewLoop("supervisor");
  supervisor_->Post([this, life = lives_, function = std::move(function)] {
    if (life == lives_ && running()) function();
  });
}

// As server/rejoin.cc does it.
void Member::StartRejoin(node::rejoin::Start start) {
  StartLoops();
  rejoin_network_ = network_->NewRejoinNetwork(id_);
  rejoin_ = std::make_unique<node::rejoin::Rejoin>(
      options_, node::rejoin::Deps{.env = env_.get(),
                                   .loop = background_.get(),
                                   .network = rejoin_network_.get(),
                                   .logger = rejoin_logger_,
                                   .progress = &progress_,
                                   .random_seed = (seed_ << 20) + lives_});
  network_->SetRejoin(options_.initial_advertise_peer_urls[0], id_,
                      rejoin_.get());
  start.may_found = may_found_;
  rejoin_->Prepare(start, [this](const StatusOr<node::NodeOptions>& options) {
    Soon([this, options] { Prepared(options); });
  });
}

void Member::Prepared(const StatusOr<node::NodeOptions>& options) {
  if (!options.ok()) {
    fatal_ = options.status();
    return Kill();
  }
  if (options->join && options->join->self != id_) {
    if (has_run_) lost_ids_.insert(id_);
    network_->SetSuccessor(id_, options->join->self);
    id_ = options->join->self;
    flipped_.reset();  // in a file that is set aside
  }
  if (const Status opened = OpenNode(*options); !opened.ok()) {
    if (node::rejoin::MayHeal(opened)) StartRejoin({.failure = opened});
    return;
  }
  has_run_ = true;
  reused_id_ |= lost_ids_.contains(node_->member_id());
  rejoin_->Attach({.node = node_.get(),
                   .transport = transport_.get(),
                   .client = leader_client_.get(),
                   .worker = background_.get()},
                  [this](const Status& reason) { Fail(reason); });
}

bool Member::Repair() {
  if (!flipped_ || powered_off()) return false;
  FlipBack();
  return true;
}

void Member::Kill() {
  if (rejoin_ != nullptr) {
    network_->SetRejoin(options_.initial_advertise_peer_urls[0], id_, nullptr);
  }
  rejoin_.reset();
  network_->SetNode(id_, nullptr);
  for (auto* loop : {&loop_, &log_, &flusher_, &background_}) {
    if (*loop != nullptr) (*loop)->Halt();
  }
  node_.reset();
  transport_.reset();
  leader_client_.reset();
  background_.reset();
  flusher_.reset();
  log_.reset();
  loop_.reset();
  clock_.paused = false;
}

void Member::LosePower(uint64_t seed) {
  Kill();
  env_->Crash(PowerLoss::Random(seed));
}

void Member::Resume(bool timers_first) {
  clock_.paused = false;
  for (auto* loop : {&loop_, &log_, &flusher_, &background_}) {
    if (*loop != nullptr) (*loop)->Resume(timers_first);
  }
}

void Member::SetDiskDelay(Duration log, Duration backend) {
  log_delay_ = log;
  backend_delay_ = backend;
  if (log_ != nullptr) log_->SetDelay(log);
  if (flusher_ != nullptr) flusher_->SetDelay(backend);
}

void Member::StallDisk(Duration duration) {
  const Time until = world_->Now() + duration;
  if (log_ != nullptr) log_->StallUntil(until);
  if (flusher_ != nullptr) flusher_->StallUntil(until);
}

}  // namespace strata::sim
