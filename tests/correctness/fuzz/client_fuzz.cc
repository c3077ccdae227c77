// Fuzzes the client's decoders of a member's responses. A result has only
// key-values that can be read, and Strata's own messages are unchanged by
// encoding and decoding them again. No nesting overflows the stack.

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/wire.h"
#include "engine/key_value.h"
#include "rpc/api/diff_call.h"
#include "rpc/api/erase_call.h"
#include "rpc/api/history_call.h"
#include "rpc/api/keep_call.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/watches.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::client {
namespace {

// The fields of TxnResponse and of ResponseOp that nest a transaction.
constexpr uint32_t kResponsesField = 3;
constexpr uint32_t kNestedTxnField = 4;

void CheckResult(const RangeResult& result) {
  for (const std::string_view kv : result.kvs)
    CHECK_OK(engine::DecodeKeyValue(kv));
}
void CheckResult(const PutResult& result) { CheckResult(result.prev); }
void CheckResult(const DeleteRangeResult& result) { CheckResult(result.prev); }
void CheckResult(const TxnResult& result) {
  for (const OpResult& response : result.responses) {
    std::visit(
        [](const auto& each) {
          if constexpr (requires { *each; }) {
            CheckResult(*each);
          } else {
            CheckResult(each);
          }
        },
        response);
  }
}

template <auto kDecode>
void TestResult(std::string_view bytes) {
  const auto result = kDecode(std::string(bytes));
  fuzz::CheckError(result.status(), Code::kDataLoss, "response");
  if (result.ok()) CheckResult(*result);
}

void TestRange(std::string_view bytes) {
  TestResult<DecodeRange>(bytes);
  CHECK_EQ(DecodeWithDeadline(std::string(bytes)).ok(),
           DecodeRange(std::string(bytes)).ok());
}

// Puts the response in `bytes` into nested transactions, as deep as a power of
// two that its first byte selects. Each level has the size of all inner ones,
// so the message is built backwards.
void TestNesting(std::string_view bytes) {
  if (bytes.empty()) return;
  const size_t depth = size_t{1} << static_cast<uint8_t>(bytes[0]) % 16;
  std::string message(bytes.rbegin(), bytes.rend() - 1);
  for (size_t i = 0; i < 2 * depth; ++i) {
    std::string header;
    wire::AppendLength(&header, i % 2 == 0 ? kNestedTxnField : kResponsesField,
                       message.size());
    message.append(header.rbegin(), header.rend());
  }
  std::ranges::reverse(message);
  TestResult<DecodeTxn>(message);
  // A caller may nest this deep (library/db/txn_shape.h).
  if (depth <= 256 && bytes.size() == 1) CHECK_OK(DecodeTxn(message));
}

void TestMembers(std::string_view bytes) {
  CHECK_LE(DecodeMembers(bytes).size(), bytes.size());
}

// A page of history encodes its events as a watch does.
void TestHistoryPage(std::string_view bytes) {
  const auto page = rpc::HistoryPage::Decode(bytes);
  if (!page.ok()) return;
  for (const std::string_view event : page->events) {
    const auto change = WatchUpdate::Event::Decode(event).ToChange(nullptr);
    CHECK(!change.ok() || change->kv->key.size() <= event.size());
  }
}

template <auto kDecode, auto kEncode>
void TestMessage(std::string_view bytes) {
  fuzz::CheckRoundTrip(bytes, kDecode, kEncode);
}

// The first byte of the fuzzer's input selects one of these tests.
constexpr std::array<void (*)(std::string_view), 13> kTests = {
    TestRange,
    TestResult<DecodePut>,
    TestResult<DecodeDeleteRange>,
    TestResult<DecodeTxn>,
    TestNesting,
    TestMembers,
    TestHistoryPage,
    fuzz::CheckRoundTrip<rpc::DiffReply>,
    fuzz::CheckRoundTrip<rpc::GapList>,
    fuzz::CheckRoundTrip<rpc::EraseCall>,
    TestMessage<rpc::DecodeTimeBounds, rpc::EncodeTimeBounds>,
    TestMessage<rpc::DecodeKeptPrefixes, rpc::EncodeKeptPrefixes>,
    TestMessage<rpc::DecodePurgeResult, rpc::EncodePurgeResult>};

std::string Field(uint32_t number, std::string_view content) {
  std::string bytes;
  wire::AppendBytes(&bytes, number, content);
  return bytes;
}

std::vector<std::string> ClientSamples() {
  using fuzz::SampleFor;
  const std::string kv =
      engine::EncodeKeyValue({"a", Revision(2), Revision(5), 2, "value"});
  const std::string header = Field(1, "\x18\x05");
  const std::string range = header + Field(2, kv) + "\x18\x01\x20\x02";
  const std::string put = header + Field(2, kv);
  const std::string deletion = header + "\x10\x01" + Field(3, kv);
  const std::string txn = header + Field(3, Field(1, range)) +
                          Field(3, Field(2, put)) +
                          Field(3, Field(3, deletion)) + Field(3, Field(4, ""));
  std::string event = Field(2, kv) + Field(3, kv);
  rpc::AppendEventStamp({10, "user", "author"}, &event);
  wire::AppendUint(&event, rpc::kEventDeadlineField, 99);
  EraseResult erased;
  erased.remnants.emplace_back();
  erased.purged.unmatched = {"a"};
  return {SampleFor(0, range),
          SampleFor(1, put),
          SampleFor(2, deletion),
          SampleFor(3, txn),
          SampleFor(4, "\x08"),
          SampleFor(4, "\x0f"),
          SampleFor(5, Field(2, "\x08\x01" + Field(2, "a") + Field(4, "url"))),
          SampleFor(6, Field(1, event) + Field(6, "token")),
          SampleFor(7, rpc::DiffReply{Revision(5), {{kv, kv}}, "b"}.Encode()),
          SampleFor(8, rpc::GapList{{HistoryGap()}, Revision(3)}.Encode()),
          SampleFor(9, rpc::EraseCall{.ticket = 1, .result = erased}.Encode()),
          SampleFor(10, "\x08\x02\x10\x05\x18\x01"),
          SampleFor(11, rpc::EncodeKeptPrefixes({KeptPrefix()})),
          SampleFor(12, rpc::EncodePurgeResult(erased))};
}

}  // namespace
}  // namespace strata::client

namespace strata::fuzz {

std::vector<std::string> Samples() { return client::ClientSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using strata::client::kTests;
  strata::fuzz::Input input(data, size);
  const auto test = kTests[input.Below(kTests.size())];
  test(input.TakeRest());
  return 0;
}
