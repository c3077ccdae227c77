#include "base/posix/timed_reader.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/loop/detached.h"
#include "base/mutex.h"
#include "base/posix/posix_env.h"

namespace strata {
namespace {

// One call of Read. Guarded by the reader's mutex.
struct TimedRead {
  std::optional<StatusOr<TimedReader::Contents>> result;
  bool abandoned = false;
};

}  // namespace

struct TimedReader::State {
  StatusOr<Contents> ReadAll(Env* env);
  void Run(TimedRead* read);
  // Returns the time until the oldest read in progress has lasted `timeout`.
  Duration TimeLeft(Duration timeout) const REQUIRES(mutex) {
    return starts.empty() ? timeout
                          : *starts.begin() + timeout - MonotonicNow();
  }

  const std::vector<std::string> paths;
  const ReadOne read_one;
  // The index in `paths` of the file whose read began last, which an error
  // names.
  std::atomic<size_t> last_begun = 0;

  Mutex mutex = {};
  CondVar finished = {};
  // The start times of the reads in progress. Each reading thread records its
  // own, so that a thread that starts late on a busy machine does not count as
  // a stalled read.
  std::multiset<Duration> starts GUARDED_BY(mutex) = {};
  std::optional<Contents> late GUARDED_BY(mutex) = {};
};

StatusOr<TimedReader::Contents> TimedReader::State::ReadAll(Env* env) {
  Contents contents(paths.size());
  for (size_t i = 0; i < paths.size(); ++i) {
    if (paths[i].empty()) continue;
    last_begun = i;
    ASSIGN_OR_RETURN(contents[i], read_one(env, paths[i]));
  }
  return contents;
}

void TimedReader::State::Run(TimedRead* read) {
  MutexLock lock(&mutex);
  const auto start = starts.insert(MonotonicNow());
  lock.Unlock();
  // This thread may outlive the reader and its `env`, so it uses Env::Posix(),
  // which is never destroyed.
  StatusOr<Contents> result = ReadAll(Env::Posix());
  lock.Lock();
  starts.erase(start);
  late.reset();
  if (!read->abandoned) {
    read->result = std::move(result);
  } else if (result.ok()) {
    late = *std::move(result);
  }
  finished.NotifyAll();
}

TimedReader::TimedReader(Env* env, std::vector<std::string> paths,
                         ReadOne read_one)
    : env_(env),
      state_(new State{.paths = std::move(paths),
                       .read_one = std::move(read_one)}) {}

StatusOr<TimedReader::Contents> TimedReader::ReadAndWait() const {
  return state_->ReadAll(env_);
}

bool TimedReader::IsStalled(Duration timeout) const {
  const MutexLock lock(&state_->mutex);
  return state_->TimeLeft(timeout) <= Duration::zero();
}

StatusOr<TimedReader::Contents> TimedReader::Read(Duration timeout) {
  if (!IsPosixEnv(env_) ||
      std::ranges::all_of(state_->paths,
                          [](const auto& path) { return path.empty(); })) {
    return ReadAndWait();
  }
  const auto read = std::make_shared<TimedRead>();
  const auto run = [state = state_, read] { state->Run(read.get()); };
  const bool stalled = IsStalled(timeout);
  if (!stalled && !TryRunDetached(run).ok()) return ReadAndWait();
  const MutexLock lock(&state_->mutex);
  // If the caller's FaultDomain is broken, its threads are stopped, so the
  // reading thread may never run, and the caller does not wait.
  while (!stalled && !read->result && !FaultDomain::CurrentIsBroken()) {
    const Duration left = state_->TimeLeft(timeout);
    if (left <= Duration::zero()) break;
    state_->finished.WaitFor(&state_->mutex, left);
  }
  if (read->result) return *std::move(read->result);
  read->abandoned = true;
  if (state_->late) return *std::exchange(state_->late, std::nullopt);
  return Status(Code::kDeadlineExceeded,
                Format("{}: the file system does not respond",
                       state_->paths[state_->last_begun]));
}

}  // namespace strata
