#include "node/cluster/lineage/history.h"

#include <array>

#include "base/bytes.h"
#include "base/format.h"
#include "node/cluster/lineage/numbers.h"

namespace strata::node {
namespace {

// An InternalRaftRequest: an empty header, an empty AlarmRequest, and the tag
// of field 9000. No client's request begins so, because protobuf libraries
// write the header, field 100, after the alarm.
constexpr std::string_view kMarkPrefix("\xa2\x06\x00\x52\x00\xc2\xb2\x04", 8);

void AppendLineage(std::string* out, const Lineage& lineage) {
  AppendNumbers(
      out, {lineage.id, lineage.parent, static_cast<uint64_t>(lineage.origin),
            lineage.since.value(), lineage.base, lineage.family,
            lineage.forcings, lineage.forced_millis});
}

bool ConsumeLineage(std::string_view* in, Lineage* lineage) {
  std::array<uint64_t, 8> numbers = {};
  if (!ConsumeNumbers(in, &numbers, /*required=*/7)) return false;
  *lineage = {.id = numbers[0],
              .parent = numbers[1],
              .origin = static_cast<Origin>(numbers[2]),
              .since = LogIndex(numbers[3]),
              .base = numbers[4],
              .family = numbers[5],
              .forcings = numbers[6],
              .forced_millis = numbers[7]};
  return true;
}

Epoch AppliedEpoch(const History& history, LogIndex index) {
  Epoch found;
  if (index > history.applied) return found;
  for (const Epoch& epoch : history.epochs) {
    if (epoch.first <= index) found = epoch;
  }
  return found;
}

}  // namespace

std::string_view OriginName(Origin origin) {
  switch (origin) {
    case Origin::kAdopted:
      return "adopted";
    case Origin::kFounded:
      return "founded";
    case Origin::kRestored:
      return "restored";
    case Origin::kForced:
      return "forced";
    case Origin::kCloned:
      return "cloned";
  }
  return "unknown";
}

bool Supersedes(const Lineage& later, const Lineage& earlier) {
  return later.family == earlier.family && later.forcings > earlier.forcings;
}

uint64_t History::EpochAt(LogIndex index) const {
  return AppliedEpoch(*this, index).nonce;
}

Term History::TermAt(LogIndex index) const {
  return index == applied ? term : AppliedEpoch(*this, index).term;
}

std::string EncodeHistory(const History& history) {
  std::string bytes;
  AppendLineage(&bytes, history.lineage);
  AppendNumbers(&bytes, {history.applied.value(), history.term.value(),
                         static_cast<uint64_t>(history.revision.value()),
                         history.checksum, history.epochs.size()});
  for (const Epoch& epoch : history.epochs) {
    AppendNumbers(&bytes, {epoch.term.value(), epoch.first.value(), epoch.nonce,
                           epoch.checksum_before});
  }
  return bytes;
}

std::optional<History> DecodeHistory(std::string_view bytes) {
  History history;
  std::array<uint64_t, 5> state = {};
  if (!ConsumeLineage(&bytes, &history.lineage) ||
      !ConsumeNumbers(&bytes, &state) || state[4] > 2 * kMaxEpochs) {
    return std::nullopt;
  }
  history.applied = LogIndex(state[0]);
  history.term = Term(state[1]);
  history.revision = Revision(static_cast<int64_t>(state[2]));
  history.checksum = state[3];
  history.epochs.resize(state[4]);
  for (Epoch& epoch : history.epochs) {
    std::array<uint64_t, 4> numbers = {};
    if (!ConsumeNumbers(&bytes, &numbers)) return std::nullopt;
    epoch = {Term(numbers[0]), LogIndex(numbers[1]), numbers[2], numbers[3]};
  }
  return history;
}

std::string DescribeHistory(const History& history) {
  const Lineage& lineage = history.lineage;
  std::string text = lineage.id == 0 ? "a lineage without identity"
                                     : Format("lineage {}", HexId(lineage.id));
  text += " (" + std::string(OriginName(lineage.origin));
  if (lineage.parent != 0) text += Format(" from {}", HexId(lineage.parent));
  return Format("{}) at entry {} of term {}, revision {}", text,
                history.applied, history.term, history.revision);
}

std::string EncodeMark(const HistoryMark& mark) {
  std::string field;
  AppendLineage(&field, mark.lineage);
  AppendNumbers(&field, {mark.nonce});
  std::string data(kMarkPrefix);
  AppendVarint64(&data, field.size());
  return data + field;
}

bool IsMark(std::string_view entry_data) {
  return entry_data.starts_with(kMarkPrefix);
}

std::optional<HistoryMark> DecodeMark(std::string_view entry_data) {
  if (!IsMark(entry_data)) return std::nullopt;
  entry_data.remove_prefix(kMarkPrefix.size());
  HistoryMark mark;
  uint64_t length = 0;
  std::array<uint64_t, 1> nonce = {};
  if (!ConsumeVarint64(&entry_data, &length) ||
      !ConsumeLineage(&entry_data, &mark.lineage) ||
      !ConsumeNumbers(&entry_data, &nonce)) {
    return std::nullopt;
  }
  mark.nonce = nonce[0];
  return mark;
}

}  // namespace strata::node
