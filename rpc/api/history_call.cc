#include "rpc/api/history_call.h"

#include "base/wire.h"

namespace strata::rpc {
namespace {

constexpr size_t kStampTagBytes = 3;

size_t StampNameSize(std::string_view name) {
  return name.empty() ? 0
                      : kStampTagBytes + VarintSize(name.size()) + name.size();
}

}  // namespace

void AppendEventStamp(const engine::Stamp& stamp, std::string* out) {
  if (!stamp.known()) return;
  wire::AppendInt(out, kEventTimeField, stamp.micros);
  wire::AppendNonEmpty(out, kEventUserField, stamp.user);
  wire::AppendNonEmpty(out, kEventByField, stamp.by);
}

size_t EventStampSize(const engine::Stamp& stamp) {
  if (!stamp.known()) return 0;
  return kStampTagBytes + VarintSize(static_cast<uint64_t>(stamp.micros)) +
         StampNameSize(stamp.user) + StampNameSize(stamp.by);
}

std::string HistoryCall::Encode() const {
  std::string bytes;
  wire::AppendNonEmpty(&bytes, 1, key);
  wire::AppendNonEmpty(&bytes, 2, range_end);
  wire::AppendNonZero(&bytes, 3, after.value());
  wire::AppendNonZero(&bytes, 4, static_cast<int64_t>(taken));
  wire::AppendNonZero(&bytes, 5, until.value());
  wire::AppendNonZero(&bytes, 6, limit);
  wire::AppendNonZero(&bytes, 7, selection.prev_kv ? 1 : 0);
  wire::AppendNonZero(&bytes, 8, time_nanos);
  wire::AppendNonZero(&bytes, 9, serializable ? 1 : 0);
  wire::AppendNonZero(&bytes, 10, reverse ? 1 : 0);
  if (selection.by) wire::AppendBytes(&bytes, 11, *selection.by);
  if (selection.user) wire::AppendBytes(&bytes, 12, *selection.user);
  wire::AppendNonZero(&bytes, 13, selection.deleted ? 1 : 0);
  wire::AppendNonZero(&bytes, 14, selection.keys_only ? 1 : 0);
  wire::AppendNonZero(&bytes, 15, selection.skip_gaps ? 1 : 0);
  wire::AppendNonEmpty(&bytes, 16, page_token);
  wire::AppendNonEmpty(&bytes, 17, selection.component);
  for (const std::string& prefix : selection.skip_prefixes)
    wire::AppendBytes(&bytes, 18, prefix);
  return bytes;
}

StatusOr<HistoryCall> HistoryCall::Decode(std::string_view bytes) {
  HistoryCall call;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == 1) call.key = field.bytes;
    if (field.number == 2) call.range_end = field.bytes;
    if (field.number == 3) call.after = Revision(number);
    if (field.number == 4) call.taken = field.varint;
    if (field.number == 5) call.until = Revision(number);
    if (field.number == 6) call.limit = number;
    if (field.number == 7) call.selection.prev_kv = number != 0;
    if (field.number == 8) call.time_nanos = number;
    if (field.number == 9) call.serializable = number != 0;
    if (field.number == 10) call.reverse = number != 0;
    if (field.number == 11) call.selection.by = field.bytes;
    if (field.number == 12) call.selection.user = field.bytes;
    if (field.number == 13) call.selection.deleted = number != 0;
    if (field.number == 14) call.selection.keys_only = number != 0;
    if (field.number == 15) call.selection.skip_gaps = number != 0;
    if (field.number == 16) call.page_token = field.bytes;
    if (field.number == 17) call.selection.component = field.bytes;
    if (field.number == 18) {
      call.selection.skip_prefixes.emplace_back(field.bytes);
      RETURN_IF_ERROR(call.selection.CheckLimits());
    }
  }
  if (reader.ok()) return call;
  return InvalidArgumentError("cannot decode the request of strata.History");
}

void HistoryPage::AppendPosition(std::string* out) const {
  wire::AppendNonZero(out, 2, after.value());
  wire::AppendNonZero(out, 3, static_cast<int64_t>(taken));
  wire::AppendNonZero(out, 4, until.value());
  wire::AppendNonZero(out, 5, selected ? 1 : 0);
  wire::AppendNonEmpty(out, 6, next_page_token);
}

StatusOr<HistoryPage> HistoryPage::Decode(std::string_view bytes) {
  HistoryPage page;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const Revision revision(static_cast<int64_t>(field.varint));
    if (field.number == 1) page.events.push_back(field.bytes);
    if (field.number == 2) page.after = revision;
    if (field.number == 3) page.taken = field.varint;
    if (field.number == 4) page.until = revision;
    if (field.number == 5) page.selected = field.varint != 0;
    if (field.number == 6) page.next_page_token = field.bytes;
  }
  if (reader.ok()) return page;
  return InternalError("cannot decode the response of strata.History");
}

std::string EncodeTimeBounds(const engine::TimeBounds& bounds) {
  std::string bytes;
  wire::AppendNonZero(&bytes, 1, bounds.earliest.value());
  wire::AppendNonZero(&bytes, 2, bounds.latest.value());
  wire::AppendNonZero(&bytes, 3, bounds.ambiguous ? 1 : 0);
  wire::AppendNonZero(&bytes, 4, bounds.compacted.value());
  return bytes;
}

StatusOr<engine::TimeBounds> DecodeTimeBounds(std::string_view bytes) {
  engine::TimeBounds bounds;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const Revision revision(static_cast<int64_t>(field.varint));
    if (field.number == 1) bounds.earliest = revision;
    if (field.number == 2) bounds.latest = revision;
    if (field.number == 3) bounds.ambiguous = field.varint != 0;
    if (field.number == 4) bounds.compacted = revision;
  }
  if (reader.ok() && bounds.earliest > Revision()) return bounds;
  return InternalError("cannot decode the response of RevisionAt");
}

}  // namespace strata::rpc
