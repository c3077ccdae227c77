#include "engine/store/deadline_rows.h"

#include "base/bytes.h"
#include "base/wire.h"

namespace strata::engine {
namespace {

constexpr char kQueuePrefix = 'q';
constexpr char kBlockPrefix = 'r';
constexpr size_t kBlockNameBytes = 16;

void AppendBlockName(std::string* key, ChangeId name) {
  AppendBig64(key, static_cast<uint64_t>(name.main.value()));
  AppendBig64(key, name.sub);
}

ChangeId LoadBlockName(const char* bytes) {
  return {Revision(static_cast<int64_t>(LoadBig64(bytes))),
          static_cast<uint32_t>(LoadBig64(bytes + 8))};
}

uint64_t MillisOf(DeadlineTime time) {
  return static_cast<uint64_t>(time.time_since_epoch().count());
}

bool ParseMillis(uint64_t millis, DeadlineTime* time) {
  if (millis > MillisOf(kLastDeadline)) return false;
  *time = DeadlineTime(std::chrono::milliseconds(static_cast<int64_t>(millis)));
  return true;
}

Status InvalidDeadlineRow() {
  return DataLossError("the table of deadlines has an invalid row");
}

}  // namespace

std::string DeadlineBlockKey(ChangeId name) {
  std::string key(1, kBlockPrefix);
  AppendBlockName(&key, name);
  return key;
}

bool ParseDeadlineBlockKey(std::string_view key, ChangeId* name) {
  if (key.size() != 1 + kBlockNameBytes || key[0] != kBlockPrefix) return false;
  *name = LoadBlockName(key.data() + 1);
  return true;
}

// The arithmetic is unsigned, so that no stored number can overflow it.
std::string EncodeDeadlineBlock(std::span<const PutDeadline> deadlines) {
  constexpr size_t kDeadlineBytesMax = 25;
  std::string value(deadlines.size() * kDeadlineBytesMax, '\0');
  char* at = value.data();
  PutDeadline last = {};
  for (const PutDeadline& next : deadlines) {
    const uint64_t step = MillisOf(next.time) - MillisOf(last.time);
    at = wire::StoreVarint(
        at, static_cast<uint64_t>(next.put.main - last.put.main));
    at = wire::StoreVarint(at, next.put.sub);
    at = wire::StoreVarint(at, (step << 1) ^ (0 - (step >> 63)));
    last = next;
  }
  value.resize(static_cast<size_t>(at - value.data()));
  return value;
}

StatusOr<std::vector<PutDeadline>> DecodeDeadlineBlock(std::string_view value) {
  std::vector<PutDeadline> deadlines;
  deadlines.reserve(value.size() / 3);
  uint64_t main = 0;
  uint64_t millis = 0;
  while (!value.empty()) {
    uint64_t revisions = 0;
    uint64_t sub = 0;
    uint64_t step = 0;
    if (!ConsumeVarint64(&value, &revisions) ||
        !ConsumeVarint64(&value, &sub) || !ConsumeVarint64(&value, &step)) {
      return InvalidDeadlineRow();
    }
    main += revisions;
    millis += (step >> 1) ^ (0 - (step & 1));
    DeadlineTime time;
    if (main > INT64_MAX || sub > UINT32_MAX || !ParseMillis(millis, &time)) {
      return InvalidDeadlineRow();
    }
    deadlines.push_back(
        {{Revision(static_cast<int64_t>(main)), static_cast<uint32_t>(sub)},
         time});
  }
  return deadlines;
}

std::string DeadlineQueueKey(const QueuedBlock& queued) {
  std::string key(1, kQueuePrefix);
  AppendBig64(&key, MillisOf(queued.time));
  AppendBlockName(&key, queued.block);
  return key;
}

bool ParseDeadlineQueueKey(std::string_view key, QueuedBlock* queued) {
  if (key.size() != 9 + kBlockNameBytes || key[0] != kQueuePrefix) return false;
  queued->block = LoadBlockName(key.data() + 9);
  return ParseMillis(LoadBig64(key.data() + 1), &queued->time);
}

std::string DeadlineSummary::Encode() const {
  std::string value;
  wire::AppendUint(&value, 1, count);
  wire::AppendInt(&value, 2, revision.value());
  wire::AppendInt(&value, 3, sweep_from.main.value());
  wire::AppendUint(&value, 4, sweep_from.sub);
  wire::AppendInt(&value, 5, swept.value());
  wire::AppendInt(&value, 6, sweep_credit);
  wire::AppendUint(&value, 7, sweeps_all ? 1 : 0);
  return value;
}

StatusOr<DeadlineSummary> DeadlineSummary::Decode(std::string_view value) {
  DeadlineSummary summary;
  wire::Reader reader(value);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == 1) summary.count = field.varint;
    if (field.number == 2) summary.revision = Revision(number);
    if (field.number == 3) summary.sweep_from.main = Revision(number);
    if (field.number == 4) {
      summary.sweep_from.sub = static_cast<uint32_t>(number);
    }
    if (field.number == 5) summary.swept = Revision(number);
    if (field.number == 6) summary.sweep_credit = number;
    if (field.number == 7) summary.sweeps_all = number != 0;
  }
  if (!reader.ok()) return InvalidDeadlineRow();
  return summary;
}

}  // namespace strata::engine
