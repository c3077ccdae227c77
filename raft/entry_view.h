#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/wire.h"
#include "raft/types.h"

namespace strata::raft {

// The fields of raftpb.Entry.
enum EntryField : uint32_t {
  kEntryType = 1,
  kEntryTerm = 2,
  kEntryIndex = 3,
  kEntryData = 4,
};

// An Entry whose data points into its encoded form.
struct EntryView {
  Term term = {};
  LogIndex index = {};
  EntryType type = EntryType::kNormal;
  std::string_view data = {};
};

// Like DecodeEntry, but copies nothing. Returns nothing for invalid bytes.
inline std::optional<EntryView> ViewEntry(std::string_view bytes) {
  EntryView entry;
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.Next(&field)) {
    const bool number = field.type == wire::Type::kVarint;
    if (field.number == kEntryType && number && field.varint <= 2) {
      entry.type = static_cast<EntryType>(field.varint);
    } else if (field.number == kEntryTerm && number) {
      entry.term = Term(field.varint);
    } else if (field.number == kEntryIndex && number) {
      entry.index = LogIndex(field.varint);
    } else if (field.number == kEntryData && field.type == wire::Type::kBytes) {
      entry.data = field.bytes;
    } else {
      return std::nullopt;
    }
  }
  if (!reader.ok()) return std::nullopt;
  return entry;
}

}  // namespace strata::raft
