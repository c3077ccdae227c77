#include <atomic>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/output/text.h"
#include "cmd/ctl/tools/http_get.h"
#include "cmd/ctl/tools/load.h"
#include "cmd/utl/common/progress.h"

namespace strata::ctl {
namespace {

constexpr Duration kCleanUpTimeout = std::chrono::seconds(30);
constexpr char kMemory[] = "process_resident_memory_bytes";

struct CheckOptions {
  std::string load = "s";
  std::string prefix = {};
  bool auto_compact = false;
  bool auto_defrag = false;
};

// etcdctl's workloads.
struct Workload {
  const char* name;
  const char* long_name;
  uint64_t clients;
  uint64_t per_second;  // of perf, for a minute
  uint64_t keys;        // of datascale
};
constexpr Workload kWorkloads[] = {{"s", "small", 50, 150, 10'000},
                                   {"m", "medium", 200, 1000, 100'000},
                                   {"l", "large", 500, 8000, 1'000'000},
                                   {"xl", "xLarge", 1000, 15000, 3'000'000}};
constexpr uint64_t kPerfSeconds = 60;

const Workload* FindWorkload(const std::string& name) {
  for (const Workload& workload : kWorkloads) {
    if (name == workload.name || name == workload.long_name) return &workload;
  }
  return nullptr;
}

// The check deletes its prefix afterwards, so that must not contain other keys.
line::Outcome CheckEmpty(Context& context, const std::string& prefix) {
  etcdserverpb::RangeRequest request;
  SetPrefix(prefix, &request);
  request.set_limit(1);
  const auto answer = Call<etcdserverpb::RangeResponse>(
      context, "/etcdserverpb.KV/Range", request);
  if (!answer.ok()) return answer.status();
  if (answer->kvs().empty()) return {};
  return {FailedPreconditionError(Format(
              "prefix {} has keys. Delete with '{} del --prefix {}' first",
              Quoted(prefix), context.program, prefix)),
          line::Exit::kInvalidInput};
}

Status Compact(Context& context, int64_t revision) {
  *context.out << "Compacting with revision " << revision << std::endl;
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(true);
  const auto answer = Call<etcdserverpb::CompactionResponse>(
      context, "/etcdserverpb.KV/Compact", request,
      {.timeout = kCleanUpTimeout});
  if (!answer.ok()) return answer.status();
  *context.out << "Compacted with revision " << revision << std::endl;
  return Status::Ok();
}

Status Defragment(Context& context, const std::string& endpoint) {
  *context.out << "Defragmenting " << Quoted(endpoint) << std::endl;
  const auto answer = Call<etcdserverpb::DefragmentResponse>(
      context, "/etcdserverpb.Maintenance/Defragment",
      etcdserverpb::DefragmentRequest(),
      {.timeout = kCleanUpTimeout, .endpoint = endpoint});
  if (!answer.ok()) return answer.status();
  *context.out << "Defragmented " << Quoted(endpoint) << std::endl;
  return Status::Ok();
}

Status CleanUp(Context& context, const CheckOptions& options) {
  etcdserverpb::DeleteRangeRequest request;
  SetPrefix(options.prefix, &request);
  const auto answer = Call<etcdserverpb::DeleteRangeResponse>(
      context, "/etcdserverpb.KV/DeleteRange", request,
      {.timeout = kCleanUpTimeout});
  if (!answer.ok()) {
    *context.out << "FAIL: Cleanup failed during key deletion: ERROR("
                 << answer.status().message() << ")\n";
    return Status::Ok();
  }
  if (options.auto_compact) {
    RETURN_IF_ERROR(Compact(context, answer->header().revision()));
  }
  if (!options.auto_defrag) return Status::Ok();
  for (const std::string& endpoint : context.client.endpoints) {
    RETURN_IF_ERROR(Defragment(context, endpoint));
  }
  return Status::Ok();
}

// Runs the load and deletes its keys. Canceled if interrupted.
StatusOr<LoadResult> Run(Context& context, const CheckOptions& options,
                         const Load& load, const std::string& unit,
                         uint64_t total) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  std::atomic<bool> stop = false;
  const Interrupts interrupts([&stop] { stop = true; });
  utl::Context shown;
  shown.err = context.err;
  shown.err_is_terminal = context.err_is_terminal;
  std::optional<utl::Progress> progress(std::in_place, shown, "checking", unit,
                                        total);
  uint64_t reported = 0;
  LoadResult result = MakeLoad(channel, load, stop, [&](uint64_t answered) {
    const bool counts_time = load.total == 0;
    progress->Add(counts_time ? 1 : answered - reported);
    reported = answered;
  });
  progress.reset();
  if (stop) {
    RETURN_IF_ERROR(CleanUp(context, options));
    return Status(Code::kCanceled, "interrupted");
  }
  return result;
}

// "0.012300s", as Go's %fs.
std::string SecondsText(double seconds) {
  char text[32];
  std::snprintf(text, sizeof text, "%fs", seconds);
  return text;
}

bool ReportErrors(Context& context, const LoadResult& result) {
  if (result.errors.empty()) return false;
  *context.out << "FAIL: too many errors\n";
  for (const auto& [error, count] : result.errors) {
    *context.out << "FAIL: ERROR(" << error << ") -> " << count << "\n";
  }
  return true;
}

line::Outcome Judge(Context& context, const LoadResult& result,
                    const Workload& workload) {
  bool failed = ReportErrors(context, result);
  const auto say = [&](bool good, const std::string& pass,
                       const std::string& fail) {
    *context.out << (good ? "PASS: " + pass : fail) << "\n";
    failed = failed || !good;
  };
  const std::string rate =
      Format("{} writes/s", static_cast<uint64_t>(result.per_second()) + 1);
  say(result.per_second() > 0.9 * static_cast<double>(workload.per_second),
      Format("Throughput is {}", rate),
      Format("FAIL: Throughput too low: {}", rate));
  const std::string slowest = SecondsText(result.slowest_s);
  say(result.slowest_s <= 0.5, Format("Slowest request took {}", slowest),
      Format("Slowest request took too long: {}", slowest));
  const std::string deviation = SecondsText(result.deviation_s);
  say(result.deviation_s <= 0.1, Format("Stddev is {}", deviation),
      Format("Stddev too high: {}", deviation));
  *context.out << (failed ? "FAIL" : "PASS") << "\n";
  return failed ? line::Outcome::Silently(1) : line::Outcome();
}

line::Outcome UnknownLoad(const std::string& load) {
  return {InvalidArgumentError(Format("unknown load option {}", load)),
          line::Exit::kBadFeature};
}

line::Outcome CheckPerf(Context& context, const CheckOptions& options) {
  const Workload* const workload = FindWorkload(options.load);
  if (workload == nullptr) return UnknownLoad(options.load);
  line::Outcome taken = CheckEmpty(context, options.prefix);
  if (taken.exit_code() != 0) return taken;
  ASSIGN_OR_RETURN(const LoadResult result,
                   Run(context, options,
                       {.prefix = options.prefix,
                        .key_bytes = 256,
                        .value_bytes = 1024,
                        .per_second = workload->per_second,
                        .clients = workload->clients,
                        .duration = std::chrono::seconds(kPerfSeconds),
                        .timeout = kCleanUpTimeout},
                       "seconds", kPerfSeconds));
  RETURN_IF_ERROR(CleanUp(context, options));
  return Judge(context, result, *workload);
}

line::Outcome CheckDatascale(Context& context, const CheckOptions& options) {
  const Workload* const workload = FindWorkload(options.load);
  if (workload == nullptr) return UnknownLoad(options.load);
  line::Outcome taken = CheckEmpty(context, options.prefix);
  if (taken.exit_code() != 0) return taken;
  const std::string& endpoint = context.client.endpoints.at(0);
  ASSIGN_OR_RETURN(const std::string before,
                   HttpGet(context.client, endpoint, "/metrics"));
  *context.out << "Start data scale check for work load [" << workload->keys
               << " key-value pairs, 1024 bytes per key-value, "
               << workload->clients << " concurrent clients]." << std::endl;
  ASSIGN_OR_RETURN(const LoadResult result, Run(context, options,
                                                {.prefix = options.prefix,
                                                 .key_bytes = 512,
                                                 .value_bytes = 512,
                                                 .clients = workload->clients,
                                                 .total = workload->keys,
                                                 .timeout = kCleanUpTimeout},
                                                "keys", workload->keys));
  const auto after = HttpGet(context.client, endpoint, "/metrics");
  RETURN_IF_ERROR(CleanUp(context, options));
  if (!after.ok()) return after.status();
  if (ReportErrors(context, result)) return line::Outcome::Silently(1);
  const double used =
      SumOfMetric(*after, kMemory) - SumOfMetric(before, kMemory);
  char megabytes[32];
  std::snprintf(megabytes, sizeof megabytes, "%.2f", used / (1 << 20));
  *context.out << "PASS: Approximate system memory used : " << megabytes
               << " MB.\n";
  return {};
}

void AddOne(Command* check, const std::string& name, const std::string& about,
            const std::string& prefix,
            line::Outcome (*run)(Context& context,
                                 const CheckOptions& options)) {
  const auto options = std::make_shared<CheckOptions>();
  options->prefix = prefix;
  Command* const command = check->Add(name, about);
  command->flags.Add("load", &options->load, {"s", "m", "l", "xl"},
                     "Workload size: s, m, l or xl");
  command->flags.Add("prefix", &options->prefix,
                     "Prefix of the test keys, which are deleted afterwards");
  command->flags.Add("auto-compact", &options->auto_compact,
                     "Compact the history after the test");
  command->flags.Add("auto-defrag", &options->auto_defrag,
                     "Defragment the members in --endpoints after the test");
  command->run = [options, run](Context& context) {
    return run(context, *options);
  };
}

}  // namespace

void AddCheck(Command* root) {
  Command* const check = root->Add(
      "check <command>", "Runs load tests against a cluster", Group::kTools);
  AddOne(check, "perf", "Checks write throughput and latency for one minute",
         "/etcdctl-check-perf/", CheckPerf);
  AddOne(check, "datascale",
         "Measures the first endpoint's memory use for a workload",
         "/etcdctl-check-datascale/", CheckDatascale);
}

}  // namespace strata::ctl
