#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/env.h"
#include "base/status.h"

namespace strata::engine {

// LevelDB's record format, used by its logs and its manifest:
//
//   log      = block*                     ; of 32 KiB; the last may be short
//   block    = fragment* zero*            ; less than 7 bytes left: zeros
//   fragment = crc:u32 bytes:u16 type:u8 payload
//              ; crc: CRC-32C of type and payload, masked
//              ; type 1 a whole record, 2 its first fragment, 3 one between,
//              ;      4 its last; 0 with 0 bytes: space never written
//
// LeveldbLogExtent describes what a power loss left of such a file. Any subset
// of the sectors of unsynced batches may survive, so sound records may follow a
// broken one. Only the records before it form a state that once existed.
struct LeveldbLogExtent {
  uint64_t sound_bytes = 0;  // up to the end of the last sound record
  uint64_t records = 0;      // within sound_bytes
  // Whether something other than zeros follows: a torn or damaged record.
  bool torn = false;
  // Offset of the first sound record after the broken one; 0 if there is none.
  uint64_t sound_after = 0;
};

// Calls `record` for each sound record before the first broken one.
StatusOr<LeveldbLogExtent> MeasureLeveldbLog(
    const File& file,
    const std::function<void(std::string_view)>& record = nullptr);

// A record of the manifest:
//
//   edit = (1 name | 2 log:v | 3 next_file:v | 4 last_sequence:v |
//           5 level:v key | 6 level:v file:v | 9 previous_log:v |
//           7 level:v file:v bytes:v key key)*     ; v and tags are varints
//   name, key = size:v byte*
//
// Returns the number of the oldest log still needed, if the record has it.
std::optional<uint64_t> LogNumberOfManifestEdit(std::string_view record);

// Masks a CRC the way LevelDB does before storing it.
uint32_t LeveldbMaskedCrc(uint32_t crc);

}  // namespace strata::engine
