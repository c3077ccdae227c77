#ifndef STRATA_MEMBER_CONSOLE_KEY_CHANGE_H_
#define STRATA_MEMBER_CONSOLE_KEY_CHANGE_H_

#include <optional>
#include <string>

#include "base/status.h"
#include "engine/store/past_changes.h"
#include "member/console/answer.h"
#include "readable/value.h"

namespace strata::console {

// The time, the user and the deadline are left out where there is none.
Json DescribeChange(const engine::PastChange& change);
// Also says how to keep more.
std::string DescribeGap(const HistoryGap& gap);

// The value at a recent or kept revision (0: now), if the key existed.
StatusOr<std::optional<std::string>> ValueAt(const engine::Store& store,
                                             const std::string& key,
                                             Revision at);
// Its form, and its text if the page cannot show the bytes themselves.
Json DescribeValue(const std::string& value, readable::Reveal reveal);

// A key's values around one of its changes.
struct ChangedValues {
  // REQUIRES: it was read with its previous value
  static ChangedValues Of(const engine::PastChange& change);
  static StatusOr<ChangedValues> Read(const engine::Store& store,
                                      const std::string& key,
                                      Revision revision);
  // The beginning of the patch, and the manager of a Kubernetes object.
  Json Describe(readable::Reveal reveal) const;

  std::optional<std::string> before = std::nullopt;
  std::optional<std::string> after = std::nullopt;
  bool before_unknown = false;
};

}  // namespace strata::console

#endif  // STRATA_MEMBER_CONSOLE_KEY_CHANGE_H_
