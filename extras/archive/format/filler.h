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

// Each of these releases leaves a timeline in which it finds the other's form.
// The values are stored.
enum class FillerForm : uint8_t {
  kShort = 7,  // 1.0.0
  kLong = 8,   // 1.1.0, and timelines that a later release begins
};

struct Filler {
  std::string Encode() const;
  // Returns nullopt for any other entry.
  static std::optional<Filler> Decode(std::string_view data);

  uint64_t nonce = 0;
  FillerForm form = FillerForm::kLong;
};

}  // namespace strata::archive
