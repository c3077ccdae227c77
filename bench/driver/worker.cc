#include "bench/driver/worker.h"

#include <algorithm>
#include <chrono>

#include "bench/driver/verified_call.h"

namespace strata::bench {

void Tally::Merge(const Tally& other) {
  for (size_t i = 0; i < by_operation.size(); ++i) {
    by_operation[i].Merge(other.by_operation[i]);
  }
  service.Merge(other.service);
  keys += other.keys;
  last_completion = std::max(last_completion, other.last_completion);
  operations += other.operations;
  put_bytes += other.put_bytes;
}

Recorder Tally::All() const {
  Recorder all;
  for (const Recorder& one : by_operation) all.Merge(one);
  return all;
}

class Worker::Slot final : public VerifiedCall {
 public:
  explicit Slot(Worker* worker)
      : VerifiedCall(worker->phase_->dataset, worker->phase_->ledger),
        worker_(worker) {}

  void Done(const Status& status) override { worker_->Complete(this, status); }

  Operation operation = Operation::kRead;
  Clock::time_point due;
  Clock::time_point sent;

 private:
  Worker* const worker_;
};

Worker::Worker(const WorkloadSpec* spec, const Options& options, Phase* phase)
    : spec_(*spec),
      options_(options),
      phase_(phase),
      random_(Random(phase->seed).Next() + options.index),
      chooser_(spec, phase->seed),
      scan_lengths_(spec->scan_lengths, spec->min_scan_length,
                    spec->scan_length) {
  for (uint64_t i = 0; i < options.depth; ++i) {
    idle_.push_back(slots_.emplace_back(std::make_unique<Slot>(this)).get());
  }
}

Worker::~Worker() = default;

Status Worker::Run(TargetSession* session) {
  constexpr std::chrono::milliseconds kLongestWait(50);
  bool ending = false;
  while (!ending || idle_.size() < slots_.size()) {
    if (!modifying_.empty()) {
      Slot* const slot = modifying_.back();
      modifying_.pop_back();
      numbers_.assign(1, slot->number());
      slot->PrepareWrite(numbers_, /*erase=*/false);
      session->Start(slot);
      continue;
    }
    const Clock::time_point now = Clock::now();
    const Clock::time_point due = NextDue(now);
    if (!ending && (phase_->stop || TimeIsUp(now, due))) {
      ending = true;
    } else if (ending || idle_.empty()) {
      session->Wait(now + kLongestWait);
    } else if (due > now) {
      session->Wait(std::min(due, now + kLongestWait));
    } else if (Slot* const slot = idle_.back(); Prepare(slot)) {
      idle_.pop_back();
      ++sent_;
      slot->sent = Clock::now();
      slot->due = options_.rate > 0 ? due : slot->sent;
      session->Start(slot);
    } else {
      ending = true;
    }
  }
  return status_;
}

Clock::time_point Worker::NextDue(Clock::time_point now) const {
  if (options_.rate == 0) return now;
  const uint64_t turn = sent_ * options_.workers + options_.index;
  return phase_->start + FromSeconds(static_cast<double>(turn) /
                                     static_cast<double>(options_.rate));
}

bool Worker::TimeIsUp(Clock::time_point now, Clock::time_point due) const {
  if (options_.rate > 0 && due >= phase_->end) return true;
  // A short run on a busy machine may be over before its threads are scheduled.
  // It still measures one operation.
  const bool measured_none = options_.index == 0 &&
                             idle_.size() == slots_.size() &&
                             tally_.last_completion == Clock::time_point();
  return !measured_none && (due >= phase_->end || now >= phase_->give_up);
}

Operation Worker::ChooseOperation() {
  double left = random_.Fraction();
  size_t chosen = 0;
  for (size_t i = 0; i < spec_.shares.size() && left >= 0; ++i) {
    if (spec_.shares[i] > 0) chosen = i;
    left -= spec_.shares[i];
  }
  return static_cast<Operation>(chosen);
}

uint64_t Worker::TakePositions(uint64_t count) {
  return chooser_.ordered() || spec_.one_pass
             ? phase_->position.fetch_add(count)
             : 0;
}

uint32_t Worker::ChooseKey(uint64_t position) {
  return phase_->dataset->NumberOfRecord(
      chooser_.Next(position, phase_->inserts_done, &random_));
}

bool Worker::Prepare(Slot* slot) {
  if (spec_.operations > 0 && phase_->started++ >= spec_.operations) {
    return false;
  }
  slot->operation = ChooseOperation();
  switch (slot->operation) {
    case Operation::kRead:
    case Operation::kReadModifyWrite:
      slot->PrepareGet(ChooseKey(TakePositions(1)));
      return true;
    case Operation::kReadMissing:
      slot->PrepareMissingGet(ChooseKey(TakePositions(1)));
      return true;
    case Operation::kScan: {
      const uint64_t length = spec_.fixed_scan_length
                                  ? spec_.scan_length
                                  : scan_lengths_.Next(&random_);
      const uint64_t position = TakePositions(length) % spec_.keys;
      slot->PrepareScan(
          ChooseKey(spec_.reverse ? spec_.keys - 1 - position : position),
          length, spec_.reverse,
          std::min(spec_.keys + phase_->inserts_started, spec_.capacity()));
      return true;
    }
    default:
      return PrepareWrite(slot);
  }
}

bool Worker::PrepareWrite(Slot* slot) {
  const bool insert = slot->operation == Operation::kInsert;
  uint64_t count = std::min(spec_.batch, spec_.keys);
  const uint64_t first =
      insert ? phase_->inserts_started.fetch_add(count) : TakePositions(count);
  if (phase_->ledger->exhausted() || (insert && first + count > kMaxInserts)) {
    Fail(OutOfRangeError(
        "a round can verify at most 100 million inserts and 2 billion writes; "
        "use a shorter --duration"));
    return false;
  }
  if (spec_.one_pass && spec_.operations == 0) {
    if (first >= spec_.keys) return false;
    count = std::min(count, spec_.keys - first);
  }
  numbers_.clear();
  for (uint64_t i = first; i < first + count; ++i) {
    uint32_t number =
        insert ? phase_->dataset->NumberOfRecord(spec_.keys + i) : ChooseKey(i);
    // A batch must not have a key twice.
    while (!insert && !chooser_.ordered() &&
           std::ranges::find(numbers_, number) != numbers_.end()) {
      number = static_cast<uint32_t>(random_.Below(spec_.keys));
    }
    numbers_.push_back(number);
  }
  slot->PrepareWrite(numbers_, slot->operation == Operation::kDelete);
  return true;
}

void Worker::Complete(Slot* slot, const Status& status) {
  const Clock::time_point now = Clock::now();
  if (const Status result = status.ok() ? slot->Finish() : status;
      !result.ok()) {
    Fail(result);
  } else if (slot->operation == Operation::kReadModifyWrite &&
             slot->kind == Call::Kind::kGet) {
    modifying_.push_back(slot);
    return;
  }
  idle_.push_back(slot);
  completed_.store(++tally_.operations, std::memory_order_relaxed);
  if (slot->operation == Operation::kInsert) {
    phase_->inserts_done += slot->changes.size();
  }
  for (const Change& change : slot->changes) {
    tally_.put_bytes += change.key.size() + change.value.size();
  }
  if (now < phase_->measure_from) return;
  const Duration at = now - phase_->measure_from;
  tally_.by_operation[static_cast<size_t>(slot->operation)].Add(
      at, now - slot->due);
  if (options_.rate > 0) tally_.service.Add(at, now - slot->sent);
  tally_.keys += slot->keys();
  tally_.last_completion = now;
}

void Worker::Fail(const Status& status) {
  if (status_.ok()) status_ = status;
  phase_->stop = true;
}

}  // namespace strata::bench
