#include "bench/driver/phase_runner.h"

#include <sys/prctl.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <latch>
#include <memory>
#include <utility>
#include <vector>

#include "base/format.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

class PhaseRunner {
 public:
  PhaseRunner(const Round& round, const WorkloadSpec& spec,
              const DriveOptions& options, std::string activity)
      : round_(round),
        spec_(spec),
        options_(options),
        activity_(std::move(activity)),
        phase_{.dataset = round.dataset,
               .ledger = round.ledger,
               .seed = options.seed} {
    const auto sessions =
        static_cast<uint64_t>(round.target->asynchronous_sessions());
    const uint64_t count =
        sessions == 0 ? spec.concurrency : std::min(sessions, spec.concurrency);
    for (uint64_t i = 0; i < count; ++i) {
      AddWorker(&spec_, {.index = i,
                         .depth = (spec.concurrency + count - 1 - i) / count,
                         .rate = options.rate,
                         .workers = count});
    }
    foreground_ = workers_.size();
    writer_spec_.keys = spec.keys;
    writer_spec_.share(Operation::kUpdate) = 1;
    if (spec.background_writer) AddWorker(&writer_spec_, {.index = count});
  }

  StatusOr<PhaseResult> Run() {
    std::latch connected(static_cast<ptrdiff_t>(workers_.size()));
    std::latch go(1);
    std::vector<std::future<Status>> threads;
    threads.reserve(workers_.size());
    for (const auto& worker : workers_) {
      threads.push_back(std::async(std::launch::async, &PhaseRunner::Work, this,
                                   worker.get(), &connected, &go));
    }
    connected.wait();
    result_.at_start = result_.after_warm_up = round_.target->ReadUsage();
    Schedule();
    go.count_down();
    Status status;
    for (size_t i = 0; i < threads.size(); ++i) {
      if (i == foreground_) phase_.stop = true;
      while (threads[i].wait_until(NextTick()) != std::future_status::ready) {
        Tick();
      }
      if (const Status ended = threads[i].get(); status.ok()) status = ended;
      (i < foreground_ ? result_.tally : result_.background)
          .Merge(workers_[i]->tally());
    }
    RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
    RETURN_IF_ERROR(status);
    Sample();
    const Clock::time_point last = result_.tally.last_completion;
    result_.seconds =
        Seconds((spec_.timed() ? std::max(last, phase_.end) : last) -
                phase_.measure_from);
    return std::move(result_);
  }

 private:
  void AddWorker(const WorkloadSpec* spec, const Worker::Options& options) {
    workers_.push_back(std::make_unique<Worker>(spec, options, &phase_));
  }

  Status Work(Worker* worker, std::latch* connected, std::latch* go) {
    prctl(PR_SET_TIMERSLACK, 1);  // by default a sleep ends 50 µs late
    const auto session = round_.target->NewSession();
    if (!session.ok()) phase_.stop = true;
    connected->count_down();
    go->wait();
    return session.ok() ? worker->Run(session->get()) : session.status();
  }

  void Schedule() {
    phase_.start = phase_.measure_from = sampled_ = Clock::now();
    phase_.end = phase_.give_up = Clock::time_point::max();
    if (spec_.time_limit > Duration::zero()) {
      phase_.end = phase_.give_up = phase_.start + spec_.time_limit;
    }
    if (!spec_.timed()) return;
    warming_up_ = options_.warm_up > Duration::zero();
    phase_.measure_from += options_.warm_up;
    phase_.end = phase_.measure_from + options_.duration;
    phase_.give_up = phase_.end + options_.duration;
  }

  Clock::time_point NextTick() const {
    const Clock::time_point next =
        Clock::now() + std::chrono::milliseconds(100);
    return warming_up_ ? std::min(next, phase_.measure_from) : next;
  }

  void Tick() {
    if (!round_.monitor->CheckInterrupt().ok()) phase_.stop = true;
    const Clock::time_point now = Clock::now();
    if (warming_up_ && now >= phase_.measure_from) {
      warming_up_ = false;
      result_.after_warm_up = round_.target->ReadUsage();
    }
    if (now - sampled_ >= std::chrono::seconds(1)) Sample();
    double done = 0;
    for (size_t i = 0; i < foreground_; ++i) {
      done += static_cast<double>(workers_[i]->completed());
    }
    const double elapsed = Seconds(now - phase_.start);
    const uint64_t all =
        spec_.operations > 0 ? spec_.operations : spec_.keys / spec_.batch + 1;
    const bool counted = spec_.operations > 0 || spec_.one_pass;
    const double part = std::max(elapsed / Seconds(phase_.end - phase_.start),
                                 counted ? done / static_cast<double>(all) : 0);
    round_.monitor->Show(Format("{}, {}%, {} ops/s",
                                warming_up_ ? "warming up" : activity_,
                                std::min(100, static_cast<int>(part * 100)),
                                FormatNumber(done / elapsed)));
  }

  void Sample() {
    sampled_ = Clock::now();
    Usage usage = round_.target->ReadUsage();
    const double at = Seconds(sampled_ - phase_.measure_from);
    if (result_.samples.empty() ? at >= 0
                                : at >= 1.01 * result_.samples.back().first) {
      result_.samples.emplace_back(at, usage);
    }
    usage.memory_bytes =
        std::max(usage.memory_bytes, result_.at_end.memory_bytes);
    usage.mapped_bytes =
        std::max(usage.mapped_bytes, result_.at_end.mapped_bytes);
    result_.at_end = usage;
  }

  const Round round_;
  const WorkloadSpec& spec_;
  const DriveOptions options_;
  const std::string activity_;
  WorkloadSpec writer_spec_;
  Phase phase_;
  std::vector<std::unique_ptr<Worker>> workers_;
  size_t foreground_ = 0;  // the workers before the background writer
  bool warming_up_ = false;
  Clock::time_point sampled_;
  PhaseResult result_;
};

}  // namespace

StatusOr<PhaseResult> RunPhase(const Round& round, const WorkloadSpec& spec,
                               const DriveOptions& options,
                               const std::string& activity) {
  return PhaseRunner(round, spec, options, activity).Run();
}

}  // namespace strata::bench
