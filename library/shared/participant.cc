#include "library/shared/participant.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "base/host/interrupt.h"
#include "base/host/threads.h"
#include "base/random.h"
#include "library/embedded/db_options.h"
#include "library/embedded/directory.h"
#include "library/shared/common_options.h"
#include "library/shared/plain_calls.h"
#include "library/shared/process_locks.h"
#include "node/directory/data_dir.h"

namespace strata::embed::shared {
namespace {

constexpr Duration kLockPoll = std::chrono::milliseconds(2);
// A process that exits releases its locks one after another.
constexpr Duration kExitTime = std::chrono::seconds(1);
// A writer that lacks memory or threads this often in a row makes way for
// another.
constexpr int kShortagePolls = 5;
// A writer that runs, but is slow, gets this many times the shared_timeout.
constexpr int kSlowWriterFactor = 12;
constexpr char kHadNoEffect[] = "The call had no effect";

}  // namespace

// Measures for how long another process has given no sign of life.
class Participant::Patience {
 public:
  // `is_long`: the work may take any time, as long as that process runs.
  Patience(SharedMemory* memory, Duration timeout, bool is_long)
      : memory_(memory),
        timeout_(timeout),
        is_long_(is_long),
        pongs_(memory->pongs) {}

  // The program's handlers do not run inside a call that takes its usual time.
  Status CheckInterruptIfLate() const {
    return MonotonicNow() - began_ < kPollInterval ? Status::Ok()
                                                   : CheckInterrupt();
  }

  // Call after each wait of up to kPollInterval. A longer one means that this
  // process was stopped, and does not count in full.
  bool IsOver(bool pongs_count) {
    const Time before = std::exchange(now_, MonotonicNow());
    const Duration step = std::min(now_ - before, 2 * kPollInterval);
    silence_ += step;
    waited_ += step;
    const uint32_t pongs = memory_->pongs;
    if (std::exchange(pongs_, pongs) != pongs && pongs_count) silence_ = {};
    ++memory_->pings;
    return silence_ >= timeout_ ||
           (!is_long_ && waited_ / kSlowWriterFactor >= timeout_);
  }
  // Whether it has responded, and only took too long. REQUIRES: IsOver
  bool was_slow() const { return silence_ < timeout_; }

 private:
  SharedMemory* const memory_;
  const Duration timeout_;
  const bool is_long_;
  uint32_t pongs_;
  const Time began_ = MonotonicNow();
  Time now_ = began_;
  Duration silence_ = {};
  Duration waited_ = {};
};

Participant::Participant(std::string directory, DbOptions options,
                         DirectoryEnv* env)
    : directory_(std::move(directory)),
      paths_(directory_),
      env_(env),
      options_(std::move(options)) {}

Participant::~Participant() {
  if (memory_ != nullptr) StopWriting().IgnoreError();
  stops_pulse_ = 1;
  FutexWake(&stops_pulse_);
}

// --- Joining ---

Status Participant::Join() {
  ASSIGN_OR_RETURN(const auto node, ToNodeOptions(directory_, options_));
  RETURN_IF_ERROR(CheckExistence(env_, node, options_));
  RETURN_IF_ERROR(node::CheckDirectoryKind(env_, node));
  env_->SetModes(ModesOf(options_));  // an earlier Join may have adopted others
  RETURN_IF_ERROR(env_->MakeDirs(paths_.folder));
  ASSIGN_OR_RETURN(state_,
                   SharedFile::Open(env_, paths_.state, OpenMode::kCreate));
  ASSIGN_OR_RETURN(void* const memory, state_->Map(sizeof(SharedMemory)));
  memory_ = static_cast<SharedMemory*>(memory);
  mailbox_.emplace(&memory_->mailbox, env_, paths_.folder);
  writer_loop_ = NewThreadedLoop("strata-writer");
  pulse_loop_ = NewThreadedLoop("strata-pulse");
  pulse_loop_->Post([this] { Pulse(); });

  RETURN_IF_ERROR(Enter());
  RETURN_IF_ERROR(CheckExistence(env_, node, options_));
  // Locked first, so that no other program gets in if the others leave now.
  RETURN_IF_ERROR(LockDatabase(/*is_first=*/false));
  ASSIGN_OR_RETURN(const int other, state_->Holder(kFirstCallerLock, kCallers));
  RETURN_IF_ERROR(other == 0 ? Found() : Adopt(other));
  for (bool is_free = false; !is_free;) {
    self_ = ++memory_->last_caller % kCallers;
    ASSIGN_OR_RETURN(is_free, state_->TryLock(kFirstCallerLock + self_));
  }
  SignLock(memory_, kFirstCallerLock + self_);
  state_->Unlock(kEntranceLock);
  options_.create_if_missing = options_.error_if_exists = false;
  writer_loop_->Post([this] { StandBy(); });
  return Status::Ok();
}

// Only a process that opens the store stays in the entrance for long.
Status Participant::Enter() {
  std::optional<Patience> patience;
  for (std::string waited_for;; SleepFor(kLockPoll)) {
    ASSIGN_OR_RETURN(const bool entered, state_->TryLock(kEntranceLock));
    if (entered) {
      if (memory_->version == kStateVersion) SignLock(memory_, kEntranceLock);
      return Status::Ok();
    }
    ASSIGN_OR_RETURN(const std::string holder,
                     NameHolder(*state_, *memory_, kEntranceLock));
    ASSIGN_OR_RETURN(const std::string writer,
                     NameHolder(*state_, *memory_, kWriterLock));
    if (std::exchange(waited_for, holder) != holder || !patience.has_value()) {
      patience.emplace(memory_, options_.shared_timeout, /*is_long=*/false);
    }
    if (patience->IsOver(/*pongs_count=*/holder == writer)) {
      return Timeout(*patience, kEntranceLock, "It is opening the store");
    }
  }
}

Status Participant::LockDatabase(bool is_first) {
  if (database_ == nullptr) {
    node::NodeOptions node;
    node.data_dir = directory_;
    auto file = SharedFile::Open(env_, node::DataPaths(node).database,
                                 OpenMode::kReadWrite);
    if (file.status().code() == Code::kNotFound) return Status::Ok();
    ASSIGN_OR_RETURN(database_, std::move(file));
  }
  // The first process proves that no others use a state file that was deleted.
  const Time deadline = MonotonicNow() + kExitTime;
  while (is_first) {
    const Status alone = database_->LockWhole(/*exclusive=*/true);
    if (alone.ok()) break;
    if (MonotonicNow() > deadline) {
      return alone.WithHint("close the store in that process");
    }
    SleepFor(kLockPoll);
  }
  return database_->LockWhole(/*exclusive=*/false)
      .WithHint("every process must open the store with DbOptions::shared");
}

// The files may be from before a reboot or a copy, or another program may have
// written to the store since.
Status Participant::Found() {
  ASSIGN_OR_RETURN(holds_writer_lock_, state_->TryLock(kWriterLock));
  if (!holds_writer_lock_)
    return UnavailableError(Format("{} is locked", paths_.state));
  RETURN_IF_ERROR(LockDatabase(/*is_first=*/true));
  if (env_->Exists(paths_.leases)) RETURN_IF_ERROR(env_->Remove(paths_.leases));
  memory_->version = kStateVersion;
  SignLock(memory_, kEntranceLock);
  ASSIGN_OR_RETURN(const std::string common, EncodeCommonOptions(options_));
  if (common.size() > memory_->options.size()) {
    return InvalidArgumentError("the archive's URL and paths are too long");
  }
  memory_->options_size = static_cast<uint32_t>(
      common.copy(memory_->options.data(), common.size()));
  mailbox_->Reset(Random::SeedFromSystem());
  memory_->feed.Reset();
  RETURN_IF_ERROR(
      ExcludeOtherCreators(env_, directory_, [this] { return StartWriter(); }));
  return LockDatabase(/*is_first=*/false);  // it may be new
}

Status Participant::Adopt(int other_process) {
  ASSIGN_OR_RETURN(std::string other,
                   NameHolder(*state_, *memory_, kWriterLock));
  if (other.empty()) other = Format("process {}", other_process);
  const std::string open = Format("{} is open in {} with ", directory_, other);
  if (database_ == nullptr) {
    return FailedPreconditionError(
        Format("{}another database, which was deleted", open));
  }
  if (memory_->version != kStateVersion) {
    return FailedPreconditionError(Format(
        "{}another version of Strata; close it in all processes first", open));
  }
  const size_t size =
      std::min<size_t>(memory_->options_size, memory_->options.size());
  const Status adopted =
      AdoptCommonOptions({memory_->options.data(), size}, &options_);
  if (!adopted.ok()) return adopted.WithMessage(open + adopted.message());
  env_->SetModes(ModesOf(options_));
  return Status::Ok();
}

// --- Being the writer ---

Status Participant::StartWriter() {
  SignLock(memory_, kWriterLock);
  Status started;
  try {
    writer_ = std::make_unique<Writer>(directory_, options_, memory_);
    started = writer_->Start();
  } catch (const std::system_error& no_thread) {
    started = ExceptionError(no_thread);
  }
  memory_->takeover_failed = started.ok() ? 0 : 1;
  if (started.ok()) return started;
  writer_.reset();
  holds_writer_lock_ = false;
  state_->Unlock(kWriterLock);
  return started;
}

void Participant::StandBy() {
  while (writer_ == nullptr) {
    const uint32_t seen = memory_->writer_left.Read();
    if (stops_writing_ || FaultDomain::Current()->failed()) return;
    if (const auto won = state_->TryLock(kWriterLock); won.ok() && *won) {
      holds_writer_lock_ = true;
      const Status started = StartWriter();
      MutexLock lock(&mutex_);
      const bool repeats = std::exchange(takeover_error_, started) == started;
      lock.Unlock();
      if (started.ok()) break;
      // Unavailable: the old writer may not have released all its locks yet.
      if (!repeats && started.code() != Code::kUnavailable) {
        options_.logger->Warn("cannot take over as the writer; retrying",
                              {{"data-dir", directory_}, {"error", started}});
      }
    }
    memory_->writer_left.Wait(seen, kPollInterval);
  }
  options_.logger->Info("this process is the writer of the shared store",
                        {{"data-dir", directory_}});
  serving_ = writer_.get();
  writer_->Serve(stops_writing_, is_gone_);
}

Status Participant::StopWriting() {
  if (stops_writing_.exchange(true)) return Status::Ok();
  // Otherwise the memory may have the layout of another version.
  if (memory_->version == kStateVersion) {
    memory_->writer_left.Notify();
    memory_->mailbox.posted.Notify();
  }
  writer_loop_.reset();
  serving_ = nullptr;
  if (writer_ == nullptr) return Status::Ok();
  const StatusOr<int> other = state_->Holder(kFirstCallerLock, kCallers);
  Status closed = writer_->Close(/*has_successor=*/other.ok() && *other != 0);
  writer_.reset();
  holds_writer_lock_ = false;
  state_->Unlock(kWriterLock);
  memory_->writer_left.Notify();
  return closed;
}

// This thread waits for no other, and so survives the failure of its domain.
// The other processes cannot wait until the program's next call notices that.
void Participant::Pulse() {
  FaultDomain* const domain = FaultDomain::Current();
  int refusals = 0;
  for (; stops_pulse_ == 0; FutexWait(&stops_pulse_, 0, kPollInterval)) {
    if (domain->failed()) {
      domain->Break(OutOfMemoryError());
      return domain->Abandon();
    }
    const uint32_t pings = memory_->pings;
    if (!holds_writer_lock_ || memory_->pongs == pings) continue;
    const FaultDomain::Scope without_waiting(nullptr, FaultDomain::Role::kCall);
    Status admitted = domain->Admit(/*needs_threads=*/true);
    refusals = admitted.ok() ? 0 : refusals + 1;
    if (refusals == 0) memory_->pongs = pings;
    if (refusals == kShortagePolls) domain->Fail(std::move(admitted));
  }
}

// --- Calling the writer ---

StatusOr<std::string> Participant::Call(
    const Request& request, const std::function<Status(CallId)>& check) {
  // Keeps the caller's lock, without which another process may take the slot.
  const FaultDomain::Effect effect;
  Patience patience(memory_, options_.shared_timeout,
                    /*is_long=*/request.method == Method::kShrink ||
                        request.method == Method::kErase);
  if (effect.refused()) return AbandonedError();
  ASSIGN_OR_RETURN(const CallId call, Send(request, &patience));
  const auto cancel = [&](Mailbox* mailbox) { mailbox->Cancel(self_, call); };
  std::unique_ptr<Mailbox, decltype(cancel)> unfinished(&*mailbox_, cancel);
  const auto give_up = [&] {
    return unfinished.release()->Cancel(self_, call)
               ? kHadNoEffect
               : "The call may still take effect";
  };
  if ((TraitsOf(request) & Mailbox::kQuick) == 0 || !AwaitBriefly(call))
    mailbox_->posted()->Notify();
  for (;;) {
    mailbox_->Await(self_, call, kPollInterval);
    if (auto reply = mailbox_->Receive(self_, call)) {
      std::ignore = unfinished.release();
      if (reply->ok() || !IsWrite(request.method)) return *std::move(reply);
      return UnavailableError(Format("{}; the write may have been applied",
                                     reply->status().message()));
    }
    if (check != nullptr) RETURN_IF_ERROR(check(call));
    if (const Status interrupt = patience.CheckInterruptIfLate();
        !interrupt.ok()) {
      return interrupt.WithMessage(
          Format("{}. {}", interrupt.message(), give_up()));
    }
    FaultDomain::CheckProgress();
    if (patience.IsOver(/*pongs_count=*/memory_->takeover_failed == 0)) {
      return Timeout(patience, kWriterLock, give_up());
    }
  }
}

bool Participant::AwaitBriefly(CallId call) {
  Writer* const writer = serving_;
  const auto answered = [&] {
    if (writer != nullptr && !mailbox_->IsAnswered(self_, call))
      writer->TryServeQuickCalls();
    return mailbox_->IsAnswered(self_, call);
  };
  return answered() || spinner_.Until(answered);
}

StatusOr<CallId> Participant::Send(const Request& request, Patience* patience) {
  const std::string message = Encode(request);
  const LeaseId renews(request.method == Method::kRenewLease ? request.argument
                                                             : 0);
  for (;;) {
    const uint32_t seen = mailbox_->freed()->Read();
    ASSIGN_OR_RETURN(
        const std::optional<CallId> call,
        mailbox_->Send(self_, is_gone_, message, renews, TraitsOf(request)));
    if (call.has_value()) return *call;
    mailbox_->freed()->Wait(seen, kPollInterval);
    RETURN_IF_ERROR(patience->CheckInterruptIfLate());
    FaultDomain::CheckProgress();
    // That the writer runs is no help if it cannot free a slot.
    const std::optional<Caller> hoarder = mailbox_->Hoarder(self_);
    if (patience->IsOver(/*pongs_count=*/!hoarder &&
                         memory_->takeover_failed == 0)) {
      return Timeout(*patience,
                     hoarder ? kFirstCallerLock + *hoarder : kWriterLock,
                     kHadNoEffect);
    }
  }
}

StatusOr<bool> Participant::WipeMailbox(const std::function<Status()>& check) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  const Time deadline = MonotonicNow() + std::chrono::seconds(30);
  bool wiped_all = true;
  for (size_t slot = 0; slot < Mailbox::kSlots;) {
    const uint32_t seen = mailbox_->freed()->Read();
    const bool wiped = mailbox_->Wipe(slot, self_, is_gone_);
    if (wiped || MonotonicNow() >= deadline) {
      wiped_all &= wiped;
      ++slot;
      continue;
    }
    RETURN_IF_ERROR(check());
    mailbox_->freed()->Wait(seen, kPollInterval);
  }
  wiped_all &= mailbox_->RemoveParked(is_gone_);
  ASSIGN_OR_RETURN(const auto file,
                   env_->Open(paths_.state, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(env_->SyncDir(paths_.folder));
  return wiped_all;
}

bool Participant::HasLeft(Caller caller) const {
  if (caller == self_) return false;
  const StatusOr<int> holder = state_->Holder(kFirstCallerLock + caller);
  return holder.ok() && *holder == 0;
}

Status Participant::Timeout(const Patience& patience, uint32_t lock,
                            const std::string& outcome) {
  ASSIGN_OR_RETURN(const std::string holder,
                   NameHolder(*state_, *memory_, lock));
  const int64_t timeout_ms =
      options_.shared_timeout / std::chrono::milliseconds(1);
  const std::string time = Format(
      "{} ms", timeout_ms * (patience.was_slow() ? kSlowWriterFactor : 1));
  std::string why =
      Format("{} has not responded for {}; continue or kill it", holder, time);
  if (holder.empty()) {
    why = Format("no process has served as the writer for {}", time);
  } else if (patience.was_slow()) {
    why = Format(
        "{} runs, but has not finished after {}; check its disk and its load, "
        "or raise DbOptions::shared_timeout",
        holder, time);
  }
  const MutexLock locked(&mutex_);
  if (memory_->takeover_failed != 0 && !takeover_error_.ok()) {
    why += Format(". This process could not take over: {}",
                  takeover_error_.message());
  }
  return Status(Code::kDeadlineExceeded,
                Format("{}: {}. {}", directory_, why, outcome));
}

}  // namespace strata::embed::shared
