#include "base/bytes.h"
#include "base/format.h"
#include "base/text.h"
#include "base/wire.h"
#include "cmd/utl/readers/describe.h"
#include "cmd/utl/readers/kept_rows.h"
#include "engine/backend.h"
#include "engine/btree/zstd/group.h"
#include "engine/index/time_block.h"
#include "engine/meta.h"
#include "node/cluster/lineage/history.h"

namespace strata::utl {
namespace {

constexpr size_t kFieldBytesShown = 32;

std::string QuotedField(std::string_view bytes) {
  return QuotedShort(bytes, kFieldBytesShown);
}

std::string DescribeKeyValue(std::string_view value) {
  if (engine::btree::IsCompressedElement(value)) {
    uint64_t count = 0;
    uint64_t bytes = 0;
    auto rows = engine::btree::ElementRows::OfGroup(value);
    for (; rows.Valid(); rows.Next(), ++count)
      bytes += rows.row().plain_bytes();
    if (rows.status().ok()) {
      return Format("{}{} of {} bytes, compressed", count,
                    count == 1 ? " KeyValue" : " KeyValues", bytes);
    }
  }
  const StatusOr<KeyValue> kv = engine::DecodeKeyValue(value);
  if (!kv.ok())
    return Format("invalid KeyValue: {}", Printable(value, kFieldBytesShown));
  std::string text = QuotedField(kv->key);
  if (kv->mod_revision == Revision()) return Format("{} deleted", text);
  text += Format(" = {} ({} bytes), create {}, mod {}, version {}",
                 QuotedField(kv->value), kv->value.size(), kv->create_revision,
                 kv->mod_revision, kv->version);
  if (kv->lease != LeaseId()) {
    text +=
        Format(", lease {}", HexId(static_cast<uint64_t>(kv->lease.value())));
  }
  return text;
}

// leasepb.Lease: 1 id, 2 TTL, 3 remaining TTL.
std::string DescribeLease(std::string_view value) {
  wire::Reader reader(value);
  wire::Field field;
  std::string text;
  while (reader.Next(&field)) {
    if (field.number == 1) text += Format("lease {}", HexId(field.varint));
    if (field.number == 2) text += Format(", TTL {} s", field.varint);
    if (field.number == 3) text += Format(", remaining {} s", field.varint);
  }
  return reader.ok()
             ? text
             : Format("invalid lease: {}", Printable(value, kFieldBytesShown));
}

// authpb.User: 1 name, 2 the password's hash, which is not shown, 3 roles.
std::string DescribeUser(std::string_view value) {
  wire::Reader reader(value);
  wire::Field field;
  std::string text = "user";
  while (reader.Next(&field)) {
    if (field.number == 1) text += " " + QuotedField(field.bytes);
    if (field.number == 3)
      text += Format(", role {}", QuotedField(field.bytes));
  }
  return reader.ok() ? text : "invalid user";
}

std::string DescribeMetaValue(std::string_view key, std::string_view value) {
  if (key == engine::meta::kChecksum) return ToHex(value);
  if (key == engine::meta::kHistory) {
    if (const auto history = node::DecodeHistory(value))
      return node::DescribeHistory(*history);
  }
  if (value.size() == sizeof(uint64_t)) {
    return std::to_string(LoadBig64(value.data()));
  }
  engine::ChangeId id;
  bool tombstone = false;
  if (key.ends_with("CompactRev") &&
      engine::ParseRevisionKey(value, &id, &tombstone)) {
    return Format("revision {}", RevisionText(id, tombstone));
  }
  return Printable(value, 4 * kFieldBytesShown);
}

// engine/index/format.md has the rows.
std::string DescribeTimesKey(std::string_view key) {
  if (key == "d") return "next to thin";
  if (key == "e") return "outline of the clock";
  if (key.size() != 1 + sizeof(uint64_t)) return "seal";
  return (key[0] == 'a' ? "summary " : "block ") +
         std::to_string(LoadBig64(key.data() + 1));
}

std::string DescribeTimes(std::string_view key, std::string_view value) {
  const auto span = engine::TimeSpan::Decode(value);
  if (!key.starts_with('a') || !span.has_value()) {
    return Format("{} bytes", value.size());
  }
  return Format("revisions {} to {}, microseconds {} to {}", span->first,
                span->last, span->lowest_time, span->highest_time);
}

}  // namespace

std::string RevisionText(engine::ChangeId id, bool tombstone) {
  return std::to_string(id.main.value()) + "." + std::to_string(id.sub) +
         (tombstone ? "t" : "");
}

std::string DescribeKey(std::string_view bucket, std::string_view key) {
  engine::ChangeId id;
  bool tombstone = false;
  if (bucket == engine::TableName(engine::Table::kKey) &&
      engine::ParseRevisionKey(key, &id, &tombstone)) {
    return Format("revision {}", RevisionText(id, tombstone));
  }
  if (bucket == engine::TableName(engine::Table::kLease) &&
      key.size() == sizeof(uint64_t)) {
    return Format("lease {}", HexId(LoadBig64(key.data())));
  }
  if (bucket == engine::TableName(engine::Table::kTimes)) {
    return DescribeTimesKey(key);
  }
  if (bucket == engine::TableName(engine::Table::kKept))
    return DescribeKeptKey(key);
  return QuotedField(key);
}

std::string DescribeValue(std::string_view bucket, std::string_view key,
                          std::string_view value) {
  if (bucket == engine::TableName(engine::Table::kKey))
    return DescribeKeyValue(value);
  if (bucket == engine::TableName(engine::Table::kLease))
    return DescribeLease(value);
  if (bucket == engine::TableName(engine::Table::kAuthUsers))
    return DescribeUser(value);
  if (bucket == engine::TableName(engine::Table::kMeta))
    return DescribeMetaValue(key, value);
  if (bucket == engine::TableName(engine::Table::kTimes))
    return DescribeTimes(key, value);
  if (bucket == engine::TableName(engine::Table::kKept))
    return DescribeKeptValue(key, value);
  return Printable(value, 4 * kFieldBytesShown);
}

}  // namespace strata::utl
