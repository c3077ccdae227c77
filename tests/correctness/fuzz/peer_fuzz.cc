// Fuzzes what members send each other. The first byte of an input selects the
// decoder. A stream's messages do not depend on how its bytes arrive, and what
// decodes can be encoded again.

#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "node/cluster/lineage/greeting.h"
#include "node/cluster/rejoin/protocol.h"
#include "node/cluster/rejoin/recovery_call.h"
#include "rpc/members/members_json.h"
#include "rpc/peer/codec.h"
#include "rpc/peer/identity.h"
#include "rpc/peer/zstd_stream.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

namespace peer = rpc::peer;
namespace rejoin = node::rejoin;

enum Kind : char {
  kMessages,
  kAppends,
  kZstd,
  kGreeting,
  kJson,
  kPeerHeaders,
  kKinds
};

void TestContents(const raft::Message& message) {
  const auto again = raft::DecodeMessage(raft::EncodeMessage(message));
  CHECK_OK(again);
  CHECK(again->entries == message.entries && again->index == message.index);
  for (const raft::Entry& entry : message.entries) {
    if (entry.type != raft::EntryType::kNormal) {
      raft::DecodeConfChangeEntry(entry).status().IgnoreError();
    } else if (const auto mark = node::DecodeMark(entry.data)) {
      CHECK(node::IsMark(node::EncodeMark(*mark)));
    }
  }
}

template <typename Decoder>
void TestStream(Decoder whole, std::string_view bytes) {
  Decoder pieced = whole;
  std::vector<raft::Message> first, second;
  const Status status = whole.Decode(bytes, &first);
  CHECK(status.ok() || status.code() == Code::kDataLoss) << status;
  Status last;
  for (const std::string_view piece : Pieces(bytes)) {
    last = pieced.Decode(piece, &second);
    if (!last.ok()) break;
  }
  CHECK(last.ok() == status.ok() && first == second);
  for (const raft::Message& message : first) TestContents(message);
}

void TestZstd(std::string_view bytes) {
  size_t total = 0;
  peer::ZstdReader reader([&total](std::string_view plain) {
    total += plain.size();
    return total > 1 << 20 ? ResourceExhaustedError("enough") : Status::Ok();
  });
  for (const std::string_view piece : Pieces(bytes)) {
    if (!reader.Write(piece).ok()) return;
  }
}

void TestGreeting(std::string_view bytes) {
  const auto a = node::DecodeGreeting(bytes);
  if (!a) return;
  CHECK(node::DecodeGreeting(node::EncodeGreeting(*a)) == a);
  node::DescribeHistory(a->history);
  const auto b = node::DecodeGreeting(bytes.substr(0, bytes.size() / 2));
  if (!b) return;
  CHECK(node::Relate(*a, *b) == node::Relate(*b, *a));
  node::Overwrites(a->history, b->history);
}

template <typename Decode>
void TestRoundTrip(Decode decode, const std::string& text) {
  const auto decoded = decode(text);
  if (decoded.ok()) CHECK_OK(decode(rejoin::Encode(*decoded)));
}

void TestJson(const std::string& text) {
  TestRoundTrip(rejoin::DecodePeerState, text);
  TestRoundTrip(rejoin::DecodeApplication, text);
  TestRoundTrip(rejoin::DecodeAdmission, text);
  TestRoundTrip(rejoin::DecodeRecoverRequest, text);
  TestRoundTrip(rejoin::DecodeSurvivor, text);
  peer::DecodeVersionsJson(text).status().IgnoreError();
  if (const auto members = peer::DecodeMembersJson(text); members.ok()) {
    CHECK_OK(peer::DecodeMembersJson(peer::EncodeMembersJson(*members)));
  }
}

const peer::PeerIdentity& Self() {
  static const peer::PeerIdentity kSelf{.member = MemberId(1),
                                        .cluster = ClusterId(0xabc),
                                        .version = "3.6.0",
                                        .peer_urls = {"http://a:1"}};
  return kSelf;
}

// Each line is the value of one header.
void TestHeaders(std::string_view lines) {
  rpc::HttpRequest request;
  request.method = "GET";
  request.headers = peer::RequestHeaders(Self());
  for (auto& [name, value] : request.headers) {
    value = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(lines.size(), value.size() + 1));
  }
  peer::CheckRequest(Self(), request, "GET");
  peer::SenderOf(request);
}

template <typename Encoder>
std::string SampleStream(Encoder encoder, const node::Lineage& lineage) {
  std::string out;
  raft::Message append{.type = raft::MessageType::kAppend,
                       .to = MemberId(1),
                       .from = MemberId(2),
                       .term = Term(3),
                       .log_term = Term(3),
                       .index = LogIndex(7)};
  for (const auto type :
       {raft::EntryType::kNormal, raft::EntryType::kConfChange}) {
    append.entries = {{Term(3), append.index + 1, type,
                       type == raft::EntryType::kNormal
                           ? node::EncodeMark({lineage, 5})
                           : raft::EncodeConfChange({})}};
    encoder.Encode(append, &out);
    encoder.EncodeHeartbeat(&out);
    append.index = append.index + 1;
  }
  return out;
}

}  // namespace

std::vector<std::string> Samples() {
  std::string zstd, headers;
  peer::ZstdWriter writer([&zstd](std::string_view bytes) {
    zstd += bytes;
    return Status::Ok();
  });
  CHECK_OK(writer.Write(std::string(1000, 'z') + "a snapshot"));
  CHECK_OK(writer.Finish());
  for (const auto& header : peer::RequestHeaders(Self())) {
    headers += header.second + "\n";
  }
  const std::string nested =
      std::string(100'000, '[') + std::string(100'000, ']');
  const std::string members =
      R"([{"id":1,"peerURLs":["http://a:1"],"name":"a","isLearner":true}])";
  const std::vector records = {
      peer::DecodeMembersJson(members).value().members.begin()->second};
  const std::string greeting = node::EncodeGreeting(
      {.process = 1, .history = {.epochs = {{}, {}}, .applied = LogIndex(9)}});
  const auto sample = [](Kind kind, const std::string& bytes) {
    return static_cast<char>(kind) + bytes;
  };
  return {
      sample(kMessages, SampleStream(peer::MessageEncoder(), {})),
      sample(kAppends, SampleStream(peer::AppendEncoder(), {})),
      sample(kZstd, zstd),
      sample(kGreeting, greeting + greeting),
      sample(kPeerHeaders, headers),
      sample(kJson, members),
      sample(kJson, R"({"a":)" + nested + R"(,"b":1,"c":2})"),
      sample(kJson, peer::EncodeVersionsJson({"3.6.0", "3.5.0"})),
      sample(kJson, rejoin::Encode(rejoin::PeerState{
                        .condition = rejoin::PeerState::Condition::kRunning,
                        .members = records,
                        .founders = {1},
                        .level = Level::V3_5()})),
      sample(kJson, rejoin::Encode(rejoin::Application{.peer_urls = {"u"}})),
      sample(kJson, rejoin::Encode(rejoin::Admission())),
      sample(kJson, rejoin::Encode(rejoin::RecoverRequest{.id = "i"})),
      sample(kJson, rejoin::Encode(rejoin::Survivor{.members = records}))};
}

void TestPeerInput(Input input) {
  const uint64_t kind = input.Below(kKinds);
  const std::string_view bytes = input.TakeRest();
  switch (kind) {
    case kMessages:
      return TestStream(peer::MessageDecoder(), bytes);
    case kAppends:
      return TestStream(peer::AppendDecoder(MemberId(1), MemberId(2)), bytes);
    case kZstd:
      return TestZstd(bytes);
    case kGreeting:
      return TestGreeting(bytes);
    case kJson:
      return TestJson(std::string(bytes));
    default:
      return TestHeaders(bytes);
  }
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::TestPeerInput({data, size});
  return 0;
}
