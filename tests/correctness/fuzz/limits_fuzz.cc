// Fuzzes the stored limits of tenants, and the log entries that change them.
// Both must be unchanged by encoding and decoding them again, and applying a
// change twice must equal applying it once.

#include <string>
#include <vector>

#include "node/limits/tenants/limit.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::node {
namespace {

Limits SomeLimits() {
  return {.prefixes = {{"a/", {100, 10, true}}, {"b/", {.keys = 1}}},
          .callers = {{"user:ann", {1, 2, 3, 4, 5, true}}, {"*", {}}}};
}

void TestLimits(std::string_view bytes) {
  const StatusOr<Limits> limits = Limits::Decode(bytes);
  fuzz::CheckError(limits.status(), Code::kInvalidArgument, "limits");
  if (limits.ok()) CHECK(Limits::Decode(limits->Encode()).value() == *limits);
}

void TestLimitChange(std::string_view bytes) {
  fuzz::CheckRoundTrip<LimitChange>(bytes);
  const StatusOr<LimitChange> change = LimitChange::Decode(bytes);
  fuzz::CheckError(change.status(), Code::kInvalidArgument, "limits");
  if (!change.ok() || !change->Check().ok()) return;
  const StatusOr<Limits> limits = change->ApplyTo(SomeLimits());
  fuzz::CheckError(limits.status(), Code::kFailedPrecondition, "limits");
  if (!limits.ok()) return;
  CHECK(!limits->prefixes.contains(""));
  CHECK(change->ApplyTo(*limits).value() == *limits);
}

}  // namespace
}  // namespace strata::node

namespace strata::fuzz {

std::vector<std::string> Samples() {
  const node::Limits limits = node::SomeLimits();
  return {limits.Encode(),
          node::LimitChange{.remove_all = true, .set = limits}.Encode(),
          node::LimitChange{.remove = limits}.Encode()};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::node::TestLimits(strata::fuzz::BytesOf(data, size));
  strata::node::TestLimitChange(strata::fuzz::BytesOf(data, size));
  return 0;
}
