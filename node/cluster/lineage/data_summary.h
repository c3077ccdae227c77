#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "node/cluster/lineage/history.h"

namespace strata::node {

// Which data a member has, for a recovery to choose by. A plain value.
struct DataSummary {
  // The wire format: id, parent, origin, base, family, forcings, revision and
  // keys. Nothing if there are too few numbers.
  static std::optional<DataSummary> FromNumbers(
      const std::vector<uint64_t>& numbers);
  std::vector<uint64_t> ToNumbers() const;

  // "lineage 5be1f0 (founded) at revision 9, with 4 keys"
  std::string Text() const;

  Lineage lineage = {};
  Revision revision = {};  // 0: it and `keys` are not known
  uint64_t keys = 0;
};

// Whether the two are known not to share one log, so that their terms and
// indexes cannot be compared.
bool LineagesDiffer(const Lineage& a, const Lineage& b);

// Whether an operator has made `later` from `earlier` by a recovery.
bool WasRecoveredFrom(const Lineage& later, const Lineage& earlier);

}  // namespace strata::node
