// Fuzzes the envelope, which is the header that Strata wraps around each entry
// of a shared log, with and without a valid checksum. An error must name the
// entry, and a decoded envelope must be unchanged by encoding and decoding it
// again.

#include <string>
#include <vector>

#include "node/replication/shared/envelope.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::node {
namespace {

constexpr LogIndex kIndex(7);

// Returns the entry as this release would write it.
StatusOr<std::string> Rewritten(std::string_view bytes) {
  const Replication::Entry entry = {.index = kIndex.value(),
                                    .bytes = std::string(bytes)};
  std::string_view payload;
  ASSIGN_OR_RETURN(const Envelope header,
                   DecodeEnvelope(entry, kIndex, &payload));
  CHECK(bytes.ends_with(payload));
  CHECK(!header.has_request() || !header.is_quiet());
  return EncodeEnvelope(header, header.announcement.empty() ? payload : "");
}

void TestEnvelope(std::string_view bytes) {
  const StatusOr<std::string> entry = Rewritten(bytes);
  if (entry.ok()) {
    CHECK_LE(entry->size(), bytes.size());
    CHECK(Rewritten(*entry).value() == *entry);
    return;
  }
  const bool is_newer = entry.status().code() == Code::kUnimplemented;
  fuzz::CheckError(entry.status(),
                   is_newer ? Code::kUnimplemented : Code::kDataLoss,
                   SharedEntryName(kIndex));
}

}  // namespace
}  // namespace strata::node

namespace strata::fuzz {

std::vector<std::string> Samples() {
  using Kind = node::Envelope::Kind;
  const auto body = [](const node::Envelope& header, const char* payload) {
    return node::EncodeEnvelope(header, payload).substr(sizeof(uint32_t));
  };
  return {body({Kind::kExpire, true, 1, 300, LeaseId(-1), LogIndex(5)}, "data"),
          body({.kind = Kind::kProbe, .announcement = "\x08\x01"}, "")};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes = strata::fuzz::BytesOf(data, size);
  strata::node::TestEnvelope(bytes);
  strata::node::TestEnvelope(strata::fuzz::WithChecksum(bytes));
  return 0;
}
