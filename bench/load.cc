#include "bench/load.h"

#include <unistd.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "bench/cluster/servers.h"

namespace strata::bench {
namespace {

using Clock = std::chrono::steady_clock;

// Between two looks at whether to stop.
constexpr std::chrono::milliseconds kLongest(50);

class Load {
 public:
  Load(const LoadOptions& options, Workload* workload)
      : options_(options),
        workload_(workload),
        caller_(NewCaller(options)),
        due_of_(static_cast<size_t>(options.outstanding)) {
    for (int i = 0; i < options.outstanding; ++i) idle_.push_back(i);
  }

  StatusOr<LoadResult> Run() {
    begin_ = Clock::now() + options_.warm_up;
    end_ = begin_ + options_.duration;
    due_ = Clock::now();
    caller_->Run(
        {.begin = [this] { return StartDue(); },
         .ended = [this](int slot,
                         const Status& status) { Ended(slot, status); },
         .over = [this] { return ending_ && running_ == 0; }});
    if (counting_ && !counted_) StopCounting(Clock::now());
    if (!failed_.ok()) return failed_;
    return std::move(result_);
  }

 private:
  void Ended(int slot, const Status& status) {
    --running_;
    if (!status.ok()) Fail(status);
    Count(Clock::now() - due_of_[static_cast<size_t>(slot)]);
    idle_.push_back(slot);
  }

  // Makes the calls whose time has come, as far as slots are free. Returns when
  // to look again.
  Clock::time_point StartDue() {
    if (options_.stop != nullptr && *options_.stop) ending_ = true;
    const Clock::time_point now = Clock::now();
    while (!ending_ && !idle_.empty() && due_ <= now) {
      if (!workload_->Next(&request_)) {
        ending_ = true;
        break;
      }
      const int slot = idle_.back();
      idle_.pop_back();
      ++running_;
      due_of_[static_cast<size_t>(slot)] = options_.rate > 0 ? due_ : now;
      caller_->Start(slot, workload_->method(), request_);
      if (options_.rate > 0) due_ += Interval();
    }
    const bool waits_for_time = !ending_ && !idle_.empty() && due_ > now;
    return waits_for_time ? std::min(due_, now + kLongest) : now + kLongest;
  }

  Clock::duration Interval() const {
    return std::chrono::duration_cast<Clock::duration>(
        std::chrono::duration<double>(1 / options_.rate));
  }

  void Fail(const Status& status) {
    if (options_.keep_going) {
      ++result_.failed;
      return;
    }
    if (failed_.ok()) failed_ = status;
    ending_ = true;
  }

  void Count(std::chrono::nanoseconds took) {
    const Clock::time_point now = Clock::now();
    if (!counting_) {
      if (now < begin_) return;
      counting_ = true;
      result_.began = begin_ = now;
      return ReadCpu(&client_before_, &server_before_);
    }
    if (counted_) return;
    ++result_.calls;
    result_.latency.Add(static_cast<uint64_t>(took.count()));
    if (options_.timeline.count() > 0) AddToTimeline(now, took);
    if (now < end_) return;
    ending_ = true;
    StopCounting(now);
  }

  void AddToTimeline(Clock::time_point now, std::chrono::nanoseconds took) {
    const auto at = static_cast<size_t>((now - begin_) / options_.timeline);
    std::vector<std::chrono::nanoseconds>& slowest = result_.slowest;
    if (slowest.size() <= at) slowest.resize(at + 1);
    slowest[at] = std::max(slowest[at], took);
  }

  void StopCounting(Clock::time_point now) {
    counted_ = true;
    result_.seconds = std::chrono::duration<double>(now - begin_).count();
    std::chrono::nanoseconds client{0}, server{0};
    ReadCpu(&client, &server);
    result_.client_cpu = client - client_before_;
    result_.server_cpu = server - server_before_;
  }

  void ReadCpu(std::chrono::nanoseconds* client,
               std::chrono::nanoseconds* server) {
    const auto read = [&](int pid, std::chrono::nanoseconds* time) {
      const auto used = CpuTime(pid);
      if (used.ok()) *time = *used;
      if (!used.ok() && failed_.ok()) failed_ = used.status();
    };
    read(getpid(), client);
    if (options_.server_pid != 0) read(options_.server_pid, server);
  }

  const LoadOptions options_;
  Workload* const workload_;
  const std::unique_ptr<Caller> caller_;
  std::vector<int> idle_;  // slots without a call
  // By slot: when its call should have been made.
  std::vector<Clock::time_point> due_of_;
  Clock::time_point due_;  // of the next call
  std::string request_;    // reused
  Clock::time_point begin_, end_;
  int running_ = 0;
  bool counting_ = false, counted_ = false, ending_ = false;
  Status failed_;
  std::chrono::nanoseconds client_before_{0}, server_before_{0};
  LoadResult result_;
};

}  // namespace

StatusOr<LoadResult> RunLoad(const LoadOptions& options, Workload* workload) {
  return Load(options, workload).Run();
}

std::unique_ptr<Caller> NewCaller(const LoadOptions& options) {
  CallerOptions caller{.client = options.client,
                       .cluster = {.endpoints = {options.target},
                                   .connections = options.connections,
                                   .tls = {.trust_any_server = options.tls},
                                   .token = options.token},
                       .wait_for_ready = options.wait_for_ready};
  if (options.client == LoadClient::kGrpc) caller.cluster.call_timeout = {};
  return Caller::New(caller).value();
}

}  // namespace strata::bench
