#pragma once

#include <cstdint>
#include <string_view>

#include "engine/index/key_record.h"

namespace strata::engine {

// Where a row of the key table was seen. Only a hint: see RowReader.
struct RowPlace {
  // A cache packs a place into one word, and leaves out those beyond these
  // limits. Beside the copy of such a row, a search is cheap.
  static constexpr uint64_t kSizeEnd = uint64_t{1} << 17;
  static constexpr uint64_t kOffsetEnd = uint64_t{1} << 40;

  static RowPlace Unpack(uint64_t packed) {
    return {.offset = packed / kSizeEnd % kOffsetEnd,
            .size = static_cast<uint32_t>(packed % kSizeEnd)};
  }
  // 0, the unknown place, if it does not fit.
  uint64_t Pack() const {
    return size < kSizeEnd && offset < kOffsetEnd ? offset * kSizeEnd + size
                                                  : 0;
  }
  bool known() const { return size > 0; }

  uint64_t offset = 0;         // in the database file, or in the RowCache
  const char* copy = nullptr;  // in the RowCache; null: the row is in the file
  uint32_t size = 0;
};

// What the index knows of a row that is to be read.
struct WantedRow {
  // Borrows `key_copy`.
  WantedRow(std::string_view key_copy, const KeyRecord& record)
      : key(key_copy),
        id(record.newest.id),
        checksum(record.newest.checksum),
        position(record.position) {}

  std::string_view key;
  ChangeId id;
  uint32_t checksum;
  uint32_t position;
  RowPlace place;
};

}  // namespace strata::engine
