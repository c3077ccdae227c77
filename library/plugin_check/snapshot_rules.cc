// The rules for snapshots and trimming.
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/format.h"
#include "library/plugin_check/rules.h"
#include "library/plugin_check/tasks.h"

namespace strata::kit {
namespace {

// Each index has its own length and bytes, so that any mixture is noticed.
std::string SnapshotOf(uint64_t index) {
  std::string bytes(2'500'000 - 1001 * index, '\0');
  uint64_t state = index;
  for (char& byte : bytes) {
    state = state * 6364136223846793005u + 1442695040888963407u;
    byte = static_cast<char>(state >> 56);
  }
  return bytes;
}

// An error from `halfway` becomes that of the `write` callback.
Status Store(Replication& log, uint64_t index, const Task& halfway = nullptr) {
  const std::string bytes = SnapshotOf(index);
  const std::string_view view = bytes;
  const auto write = [&](const Replication::Sink& sink) {
    RETURN_IF_ERROR(sink(view.substr(0, 1)));
    RETURN_IF_ERROR(sink(view.substr(1, 0)));
    RETURN_IF_ERROR(sink(view.substr(1, 1'299'999)));
    if (halfway) RETURN_IF_ERROR(halfway());
    return sink(view.substr(1'300'000));
  };
  return log.StoreSnapshot(index, write).WithContext("StoreSnapshot");
}

struct Fetched {
  StatusOr<uint64_t> index = uint64_t{0};
  std::string bytes;
};

Fetched Fetch(Replication& log, const Task& at_first_piece = nullptr) {
  Fetched fetched;
  bool first = true;
  fetched.index = log.FetchSnapshot([&](std::string_view piece) {
    fetched.bytes += piece;
    const bool call = first && at_first_piece != nullptr;
    first = false;
    return call ? at_first_piece() : Status::Ok();
  });
  return fetched;
}

// Checks for a whole snapshot with an index in [oldest, newest].
Status ExpectWhole(const Fetched& fetched, uint64_t oldest, uint64_t newest) {
  RETURN_IF_ERROR(fetched.index.status().WithContext("FetchSnapshot"));
  const std::string what =
      Format("FetchSnapshot returned snapshot {}", *fetched.index);
  if (*fetched.index < oldest || *fetched.index > newest) {
    return Violation(Format("{} instead of {}", what, newest));
  }
  if (fetched.bytes == SnapshotOf(*fetched.index)) return Status::Ok();
  return Violation(
      Format("{} torn or altered, with {} bytes", what, fetched.bytes.size()));
}

Status ExpectSnapshot(Replication& log, uint64_t index) {
  return ExpectWhole(Fetch(log), index, index);
}

// Runs `call`, and `other` on another thread when `call` pauses. The pause is
// limited, because the plug-in may block `other` until `call` returns.
Status Overlap(const Trial& trial,
               const std::function<Status(const Task& pause)>& call,
               const Task& other) {
  Tasks tasks;
  RETURN_IF_ERROR(call([&] {
    tasks.Start(other);
    tasks.AwaitAll(trial.options().patience / 10);
    return Status::Ok();
  }));
  return tasks.Join();
}

// A position that may be trimmed yields OutOfRange, or else the right entry.
Status ExpectTrimmedOrKept(Replication& log, uint64_t after, const Texts& all) {
  const auto entries = log.Read(after, 1, std::chrono::seconds(1));
  if (entries.status().code() == Code::kOutOfRange) return Status::Ok();
  if (entries.ok() && !entries->empty() && (*entries)[0].index == after + 1 &&
      (*entries)[0].bytes == all[after]) {
    return Status::Ok();
  }
  return Violation(Format(
      "Read after {} returned neither the next entry nor OutOfRange, but {}",
      after, entries.ToString()));
}

Status GiveUp() { return UnavailableError("the callback failed on purpose"); }

}  // namespace

Status CheckSnapshot(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  const Texts all = NumberedEntries(12);
  RETURN_IF_ERROR(AppendTexts(*logs[0], all));
  for (const uint64_t index : {9, 10, 10}) {
    RETURN_IF_ERROR(Store(*logs[index % 2], index));
    RETURN_IF_ERROR(ExpectSnapshot(*logs[1 - index % 2], index));
  }
  // The contract leaves open what a superseded call returns.
  Store(*logs[1], 8).IgnoreError();
  RETURN_IF_ERROR(ExpectSnapshot(*logs[0], 10));
  if (Fetch(*logs[0], GiveUp).index.ok()) {
    return Violation("FetchSnapshot ignored an error of its sink");
  }
  RETURN_IF_ERROR(ExpectSnapshot(*logs[0], 10));
  return trial.ExpectEntries(*logs[1], 0, all);
}

Status CheckAtomicSnapshot(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  Replication &one = *logs[0], &other = *logs[1];
  RETURN_IF_ERROR(AppendTexts(one, NumberedEntries(6)));
  RETURN_IF_ERROR(Store(one, 1));
  if (Store(one, 2, GiveUp).ok()) {
    return Violation("StoreSnapshot ignored an error of `write`");
  }
  RETURN_IF_ERROR(ExpectSnapshot(other, 1).WithContext("after a failed write"));
  RETURN_IF_ERROR(Overlap(
                      trial,
                      [&](const Task& pause) { return Store(one, 3, pause); },
                      [&] { return ExpectWhole(Fetch(other), 1, 3); })
                      .WithContext("during a StoreSnapshot"));
  // This fetch may fail, as the store fetches again. It must not be torn.
  const auto fetch = [&](const Task& pause) {
    const Fetched fetched = Fetch(one, pause);
    return fetched.index.ok() ? ExpectWhole(fetched, 3, 4) : Status::Ok();
  };
  RETURN_IF_ERROR(Overlap(trial, fetch, [&] {
                    return Store(other, 4);
                  }).WithContext("while the snapshot was replaced"));
  const auto store_older = [&](const Task& pause) {
    Store(one, 5, pause).IgnoreError();
    return Status::Ok();
  };
  RETURN_IF_ERROR(Overlap(trial, store_older, [&] { return Store(other, 6); }));
  return ExpectSnapshot(one, 6).WithContext("after concurrent StoreSnapshots");
}

Status CheckTrim(Trial& trial) {
  ASSIGN_OR_RETURN(const auto logs, trial.Connect(2));
  const Texts all = NumberedEntries(12);
  RETURN_IF_ERROR(AppendTexts(*logs[0], all));
  RETURN_IF_ERROR(Store(*logs[0], 12));
  int trimmed = 0;
  for (const int index : {5, 5, 2, 11, 12}) {
    RETURN_IF_ERROR(logs[index % 2]->Trim(index).WithContext("Trim"));
    if (index > trimmed) trimmed = index;
    const std::string context = Format("after Trim({})", index);
    for (const Instance& log : logs) {
      const Texts kept(all.begin() + trimmed, all.end());
      RETURN_IF_ERROR(
          trial.ExpectEntries(*log, trimmed, kept).WithContext(context));
      for (const int after : {0, trimmed - 1}) {
        RETURN_IF_ERROR(
            ExpectTrimmedOrKept(*log, after, all).WithContext(context));
      }
    }
  }
  const auto at_end = logs[0]->Read(12, 1, Duration::zero());
  RETURN_IF_ERROR(at_end.status().WithContext("Read of a fully trimmed log"));
  RETURN_IF_ERROR(AppendTexts(*logs[1], {"next"}));
  RETURN_IF_ERROR(trial.ExpectEntries(*logs[0], 12, {"next"}));
  return ExpectSnapshot(*logs[1], 12);
}

Status CheckDurability(Trial& trial) {
  const Texts all = NumberedEntries(5);
  {
    ASSIGN_OR_RETURN(const Instance first, trial.Connect());
    RETURN_IF_ERROR(AppendTexts(*first, all));
    RETURN_IF_ERROR(Store(*first, 3));
    first->Stop();
  }
  ASSIGN_OR_RETURN(const Instance second, trial.Connect());
  RETURN_IF_ERROR(trial.ExpectEntries(*second, 0, all));
  return ExpectSnapshot(*second, 3);
}

}  // namespace strata::kit
