#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// A filler is archived in place of an entry of a shared log that applies no
// request. A replay reads it as a mark (node/cluster/lineage/history.h).
//
// Each instance builds its fillers itself, and compares their checksums with
// those that other releases have archived. So these bytes must never change,
// even if the encoding of marks does.
namespace strata::archive {

// A timeline may have both forms, even of one entry in segments that overlap,
// so EntryChecksums takes them as equal. The values are stored.
enum class FillerForm : uint8_t {
  kShort = 7,  // only read; 1.4.0 still writes it where 1.0.0 has begun
  kLong = 8,
};

struct Filler {
  std::string Encode() const;
  // Returns nullopt for any other entry.
  static std::optional<Filler> Decode(std::string_view data);

  uint64_t nonce = 0;
  FillerForm form = FillerForm::kLong;
};

}  // namespace strata::archive
