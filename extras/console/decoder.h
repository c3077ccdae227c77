#pragma once

#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "extras/console/answer.h"
#include "extras/readable/object_change.h"
#include "extras/readable/value.h"
#include "node/limits/load/budget.h"

namespace strata::console {

// Decodes what users have stored or sent, for one request of the console.
// Decoding can take a hundred times the size of the input. So each method first
// reserves that memory from the budget for clients' requests, and skips the
// decoding if the reservation fails. The reservation lasts until the object is
// destroyed. Used by one thread.
//
// tests/checks/ban_check.py keeps the rest of a member from calling the
// decoders of extras/readable/ directly.
class Decoder {
 public:
  // If `account` is null, the memory is not limited.
  explicit Decoder(std::shared_ptr<node::ConnectionBudget> account)
      : budget_(std::move(account)) {}

  // Fails unless `body` is a JSON object.
  StatusOr<nlohmann::json> ParseRequest(const std::string& body);
  // Returns the value's format, and a readable text if the web page cannot show
  // the raw bytes. If the memory cannot be reserved, the value is not decoded.
  Json DescribeValue(const std::string& value, readable::Reveal reveal);
  // Returns the first lines of readable::Patch as "patch", and the number of
  // omitted lines as "more_lines". If the memory cannot be reserved, the patch
  // is one line that says so.
  Json DescribePatch(readable::OptionalValue before,
                     readable::OptionalValue after, readable::Reveal reveal);
  // Compare and IsTerminating return nullopt if the memory cannot be reserved.
  std::optional<readable::ObjectChange> Compare(readable::OptionalValue before,
                                                readable::OptionalValue after);
  std::optional<bool> IsTerminating(std::string_view value);

 private:
  bool Reserve(uint64_t bytes);

  node::CallBudget budget_;
  uint64_t kept_bytes_ = 0;  // memory for the results returned so far
};

}  // namespace strata::console
