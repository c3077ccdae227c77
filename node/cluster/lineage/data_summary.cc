#include "node/cluster/lineage/data_summary.h"

#include "base/bytes.h"
#include "base/format.h"

namespace strata::node {
namespace {

// A leader that had lost its identity has given the same log a new one.
bool WasAdoptedFrom(const Lineage& later, const Lineage& earlier) {
  return later.origin == Origin::kAdopted && later.parent == earlier.id;
}

// Before its first election, a restored member has only a base and a parent.
bool WasRestoredApart(const Lineage& restored, const Lineage& other) {
  return restored.id == 0 && restored.origin == Origin::kRestored &&
         other.id != 0 &&
         (restored.base != other.base || restored.parent == other.id);
}

}  // namespace

std::optional<DataSummary> DataSummary::FromNumbers(
    const std::vector<uint64_t>& numbers) {
  if (numbers.size() < 8) return std::nullopt;
  return DataSummary{.lineage = {.id = numbers[0],
                                 .parent = numbers[1],
                                 .origin = static_cast<Origin>(numbers[2]),
                                 .base = numbers[3],
                                 .family = numbers[4],
                                 .forcings = numbers[5]},
                     .revision = Revision(static_cast<int64_t>(numbers[6])),
                     .keys = numbers[7]};
}

std::vector<uint64_t> DataSummary::ToNumbers() const {
  return {lineage.id,
          lineage.parent,
          static_cast<uint64_t>(lineage.origin),
          lineage.base,
          lineage.family,
          lineage.forcings,
          static_cast<uint64_t>(revision.value()),
          keys};
}

std::string DataSummary::Text() const {
  const std::string name =
      Format("{} ({})",
             lineage.id == 0 ? "a new lineage"
                             : Format("lineage {}", HexId(lineage.id)),
             OriginName(lineage.origin));
  if (revision == Revision())
    return Format("{}, whose keys are not counted yet", name);
  return Format("{} at revision {}, with {}{}", name, revision, keys,
                keys == 1 ? " key" : " keys");
}

bool LineagesDiffer(const Lineage& a, const Lineage& b) {
  if (a.id != 0 && b.id != 0) {
    return a.id != b.id && !WasAdoptedFrom(a, b) && !WasAdoptedFrom(b, a);
  }
  return (a.base != 0 && b.base != 0 && a.base != b.base) ||
         WasRestoredApart(a, b) || WasRestoredApart(b, a);
}

bool WasRecoveredFrom(const Lineage& later, const Lineage& earlier) {
  return earlier.id != 0 &&
         (Supersedes(later, earlier) ||
          (later.origin == Origin::kCloned && later.parent == earlier.id));
}

}  // namespace strata::node
