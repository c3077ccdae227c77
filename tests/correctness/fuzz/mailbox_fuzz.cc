// Fuzzes the messages between processes that share a store. A message must be
// refused, or be unchanged by encoding and decoding it again. No nesting
// overflows the stack.

#include <array>
#include <string>
#include <vector>

#include "library/shared/messages.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::embed::shared {
namespace {

template <typename Message>
StatusOr<std::string> Rewritten(std::string_view bytes) {
  Decoder decoder{std::string(bytes)};
  Message message = {};
  decoder(message);
  RETURN_IF_ERROR(decoder.Finish());
  return Encode(message);
}

template <typename Message>
void TestMessage(std::string_view bytes) {
  const StatusOr<std::string> encoded = Rewritten<Message>(bytes);
  fuzz::CheckError(encoded.status(), Code::kInternal, "invalid message");
  if (encoded.ok()) CHECK(Rewritten<Message>(*encoded).value() == *encoded);
}

void TestReply(std::string_view bytes) {
  const auto reply = DecodeReply<WriteReply>(std::string(bytes));
  CHECK(!reply.status().ToString().empty());
  const std::string encoded = EncodeReply(reply);
  CHECK(EncodeReply(DecodeReply<WriteReply>(encoded)) == encoded);
}

// Puts the result in `bytes` into nested transactions, as deep as a power of
// two that its first byte selects.
void TestNesting(std::string_view bytes) {
  if (bytes.empty()) return;
  constexpr int kNestedTxn = 3;  // its index in OpResult
  const std::string level = Encode(Revision(), true, 1, kNestedTxn);
  const size_t depth = size_t{1} << static_cast<uint8_t>(bytes[0]) % 18;
  std::string message;
  for (size_t i = 0; i < depth; ++i) message += level;
  const std::string_view inner = bytes.substr(1);
  TestMessage<TxnResult>(message.append(inner));
  // A caller may nest this deep (library/db/txn_shape.h).
  if (depth <= 256 && inner == Encode(TxnResult()))
    CHECK_OK(Rewritten<TxnResult>(message));
}

// The first byte of the fuzzer's input selects one of these tests.
constexpr std::array kTests = {TestReply,
                               TestNesting,
                               TestMessage<Request>,
                               TestMessage<LeaseStatus>,
                               TestMessage<std::vector<LeaseId>>,
                               TestMessage<DbStats>,
                               TestMessage<ArchiveStatus>,
                               TestMessage<ShrinkProgress>,
                               TestMessage<KeepRule>,
                               TestMessage<PurgeRequest>,
                               TestMessage<PurgeReply>};

std::vector<std::string> MailboxSamples() {
  using fuzz::SampleFor;
  const RangeResult range = {.kvs = {"\x0a\x01k"}, .count = 1, .pin = nullptr};
  TxnResult txn;
  txn.responses.emplace_back(range);
  txn.responses.emplace_back(PutResult{Revision(5), range});
  txn.responses.emplace_back(DeleteRangeResult{Revision(5), 1, range});
  txn.responses.emplace_back(std::make_unique<TxnResult>());
  LeaseStatus lease;
  lease.keys = {"a", "b"};
  PurgeReply purge;
  purge.result.remnants.emplace_back();
  return {SampleFor(0, Encode(Status::Ok(), WriteReply(std::move(txn)))),
          SampleFor(0, Encode(NotFoundError("no lease").WithHint("a hint"))),
          SampleFor(1, SampleFor(8, Encode(TxnResult()))),
          SampleFor(1, SampleFor(17, Encode(TxnResult()))),
          SampleFor(2, Encode(Request{Method::kKeep, 1, "write", true})),
          SampleFor(3, Encode(lease)),
          SampleFor(4, Encode(std::vector{LeaseId(1), LeaseId(-1)})),
          SampleFor(5, Encode(DbStats())),
          SampleFor(6, Encode(ArchiveStatus())),
          SampleFor(7, Encode(ShrinkProgress())),
          SampleFor(8, Encode(KeepRule{"a/", Duration(9), 100})),
          SampleFor(9, Encode(PurgeRequest{.key = "a", .keys = {"b"}})),
          SampleFor(10, Encode(purge))};
}

}  // namespace
}  // namespace strata::embed::shared

namespace strata::fuzz {

std::vector<std::string> Samples() { return embed::shared::MailboxSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using strata::embed::shared::kTests;
  strata::fuzz::Input input(data, size);
  const auto test = kTests[input.Below(kTests.size())];
  test(input.TakeRest());
  return 0;
}
