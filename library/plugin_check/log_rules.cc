// The rules for entries, leadership and Stop, with one call at a time.
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/threads.h"
#include "library/plugin_check/rules.h"
#include "library/plugin_check/tasks.h"

namespace strata::kit {
namespace {

// Long enough for a call that was started on another thread to block.
constexpr Duration kMoment = std::chrono::milliseconds(200);

Status ExpectNothingAfter(Replication& log, uint64_t after, Duration wait) {
  const auto entries = log.Read(after, 1 << 20, wait);
  RETURN_IF_ERROR(entries.status().WithContext("Read at the end of the log"));
  if (entries->empty()) return Status::Ok();
  return Violation("Read returned an entry after the last one");
}

// Polls all instances until exactly one leads, and returns its position.
StatusOr<size_t> AwaitOneLeader(Trial& trial, const std::vector<Instance>& all,
                                const std::string& otherwise) {
  size_t leader = 0;
  const auto poll = [&]() -> StatusOr<bool> {
    int leaders = 0;
    for (size_t i = 0; i < all.size(); ++i) {
      const StatusOr<bool> leads = all[i]->IsLeader();
      RETURN_IF_ERROR(leads.status().WithContext("IsLeader"));
      if (!*leads) continue;
      leader = i;
      ++leaders;
    }
    return leaders == 1;
  };
  RETURN_IF_ERROR(trial.Eventually(poll, otherwise));
  return leader;
}

Status ExpectAllCallsFail(Replication& log) {
  const auto write = [](const Replication::Sink& sink) { return sink("x"); };
  const auto discard = [](std::string_view) { return Status::Ok(); };
  const std::pair<std::string_view, Status> results[] = {
      {"Append", AppendTexts(log, {"late"})},
      {"Read", log.Read(0, 1, Duration::zero()).status()},
      {"LastIndex", log.LastIndex().status()},
      {"IsLeader", log.IsLeader().status()},
      {"StoreSnapshot", log.StoreSnapshot(1, write)},
      {"FetchSnapshot", log.FetchSnapshot(discard).status()},
      {"Trim", log.Trim(1)}};
  for (const auto& [method, status] : results) {
    if (status.ok()) {
      return Violation(Format("{} succeeded after Stop", method));
    }
  }
  return Status::Ok();
}

}  // namespace

Status CheckEmpty(Trial& trial) {
  ASSIGN_OR_RETURN(const Instance log, trial.Connect());
  RETURN_IF_ERROR(ExpectNothingAfter(*log, 0, Duration::zero()));
  const auto snapshot =
      log->FetchSnapshot([](std::string_view) { return Status::Ok(); });
  if (snapshot.status().code() == Code::kNotFound) return Status::Ok();
  return Violation(
      Format("FetchSnapshot of a new log returned {} instead of NotFound",
             snapshot.ToString()));
}

Status CheckOrder(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(3));
  // More than 100, for a plug-in that sorts indexes as text.
  const Texts all = NumberedEntries(105);
  auto next = all.begin();
  for (int size = 1; next != all.end(); next += size++) {
    RETURN_IF_ERROR(AppendTexts(*logs[size % 2], Texts(next, next + size)));
  }
  for (const Instance& log : logs) {
    for (const int after : {0, 104, 50, 0}) {
      RETURN_IF_ERROR(trial.ExpectEntries(
          *log, after, Texts(all.begin() + after, all.end())));
    }
    RETURN_IF_ERROR(ExpectNothingAfter(*log, all.size(), Duration::zero()));
  }
  return Status::Ok();
}

Status CheckBytes(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  std::string every_byte;
  for (int byte = 0; byte < 256; ++byte) every_byte += static_cast<char>(byte);
  const Texts all = {every_byte, "",     " '\"\\\r\n",
                     "same",     "same", std::string(2 << 20, 'x') + "end"};
  RETURN_IF_ERROR(AppendTexts(*logs[0], all));
  return trial.ExpectEntries(*logs[1], 0, all);
}

Status CheckReadLimit(Trial& trial) {
  ASSIGN_OR_RETURN(const Instance log, trial.Connect());
  const Texts all(10, std::string(100, 'x'));
  RETURN_IF_ERROR(AppendTexts(*log, all));
  RETURN_IF_ERROR(trial.ExpectEntries(*log, 0, all));
  for (const uint64_t max_bytes : {1, 100, 250}) {
    ASSIGN_OR_RETURN(const auto entries, log->Read(0, max_bytes, kMoment));
    if (entries.empty() || (entries.size() - 1) * 100 >= max_bytes) {
      return Violation(
          Format("Read returned {} entries of 100 bytes for a max_bytes of {}",
                 entries.size(), max_bytes));
    }
  }
  return Status::Ok();
}

Status CheckReadWait(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  const Duration patience = trial.options().patience;
  Time start = trial.Now();
  RETURN_IF_ERROR(ExpectNothingAfter(*logs[0], 0, kMoment));
  const Duration waited = trial.Now() - start;
  if (waited < kMoment / 2) return Violation("Read does not wait for entries");
  if (waited > kMoment + patience) return Violation("Read exceeds its `wait`");
  // The appender is first another instance, and then the reader itself.
  for (const uint64_t last : {0, 1}) {
    Tasks appender;
    appender.Start([&] {
      SleepFor(kMoment);
      return AppendTexts(*logs[1 - last], {"awaited"});
    });
    start = trial.Now();
    const auto entries = logs[0]->Read(last, 1 << 20, 2 * patience);
    RETURN_IF_ERROR(appender.Join());
    RETURN_IF_ERROR(entries.status().WithContext("Read"));
    if (entries->empty() || trial.Now() - start > kMoment + patience) {
      return Violation("a waiting Read did not return a new entry");
    }
  }
  return Status::Ok();
}

Status CheckBarrier(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(3));
  for (uint64_t last = 1; last <= 30; ++last) {
    RETURN_IF_ERROR(AppendTexts(*logs[last % 3], {"entry"}));
    for (const Instance& log : logs) {
      RETURN_IF_ERROR(ExpectLastIndex(*log, last));
    }
  }
  return Status::Ok();
}

Status CheckLeader(Trial& trial) {
  ASSIGN_OR_RETURN(auto logs, trial.Connect(3));
  std::string otherwise = "IsLeader does not settle on one instance";
  while (!logs.empty()) {
    ASSIGN_OR_RETURN(const size_t leader,
                     AwaitOneLeader(trial, logs, otherwise));
    logs[leader]->Stop();
    logs.erase(logs.begin() + leader);
    otherwise = "no single instance took over from a leader that is gone";
  }
  return Status::Ok();
}

Status CheckStop(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  const Duration patience = trial.options().patience;
  RETURN_IF_ERROR(AppendTexts(*logs[0], {"first"}));
  RETURN_IF_ERROR(logs[0]->StoreSnapshot(
      1, [](const Replication::Sink& sink) { return sink("state"); }));
  Tasks reader;
  reader.Start([&] {
    if (!logs[0]->Read(1, 1, 2 * patience).ok()) return Status::Ok();
    return Violation("a Read in progress returned no error after Stop");
  });
  SleepFor(kMoment);
  logs[0]->Stop();
  if (!reader.AwaitAll(patience)) {
    return Violation("Stop did not interrupt a waiting Read");
  }
  RETURN_IF_ERROR(reader.Join());
  RETURN_IF_ERROR(ExpectAllCallsFail(*logs[0]));
  return AppendTexts(*logs[1], {"second"})
      .WithContext("after Stop of another instance");
}

}  // namespace strata::kit
