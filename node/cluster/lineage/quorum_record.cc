#include "node/cluster/lineage/quorum_record.h"

#include <array>

#include "base/crc32c.h"
#include "node/cluster/lineage/numbers.h"

namespace strata::node {

std::string EncodeQuorumRecord(const QuorumRecord& record) {
  std::string bytes;
  AppendNumbers(
      &bytes,
      {record.member.value(), record.saved, record.last_index.value(),
       record.wrote, record.disproved, record.spans.size(), record.clock_lead});
  for (const QuorumRecord::Span& span : record.spans)
    AppendNumbers(&bytes, {span.begin, span.end});
  AppendNumbers(&bytes, {crc32c::Value(bytes)});
  return bytes;
}

std::optional<QuorumRecord> DecodeQuorumRecord(std::string_view bytes) {
  std::string_view rest = bytes;
  std::array<uint64_t, 7> head = {};
  if (!ConsumeNumbers(&rest, &head, 6) || head[5] > QuorumRecord::kMaxSpans)
    return std::nullopt;
  QuorumRecord record{.member = MemberId(head[0]),
                      .saved = head[1],
                      .last_index = LogIndex(head[2]),
                      .wrote = head[3],
                      .disproved = head[4],
                      .clock_lead = head[6]};
  for (uint64_t i = 0; i < head[5]; ++i) {
    std::array<uint64_t, 2> span = {};
    if (!ConsumeNumbers(&rest, &span)) return std::nullopt;
    record.spans.push_back({span[0], span[1]});
  }
  bytes.remove_suffix(rest.size());
  std::array<uint64_t, 1> crc = {};
  if (!ConsumeNumbers(&rest, &crc) || crc[0] != crc32c::Value(bytes))
    return std::nullopt;
  return record;
}

}  // namespace strata::node
