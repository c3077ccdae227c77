// Fuzzes `.snap` files behind a valid checksum, and the JSON of the members
// that they hold. An error names the file, and whatever is accepted survives
// being written again.

#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/wire.h"
#include "snapshot/snap_file.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::snapshot {
namespace {

enum class Parser { kFile, kV2Store, kMember, kConfState, kCount };

void TestSnapFile(std::string_view message) {
  constexpr char kPath[] = "given.snap";
  std::string file;
  wire::AppendUint(&file, 1, crc32c::Value(message));
  wire::AppendBytes(&file, 2, message);
  FakeEnv env({.file_bytes_max = 1 << 20});
  CHECK_OK(WriteFileAtomically(&env, kPath, file));
  const StatusOr<RaftSnapshot> snapshot = ReadSnapFile(&env, kPath);
  fuzz::CheckError(snapshot.status(), Code::kDataLoss, kPath);
  if (!snapshot.ok()) return;
  CHECK_OK(env.MakeDirs("snap"));
  CHECK_OK(WriteSnapFile(&env, "snap", *snapshot));
  std::vector<DamagedSnapFile> damaged;
  const auto any = [](Term, LogIndex) { return true; };
  CHECK(LoadNewestSnapFile(&env, "snap", any, &damaged).value() == *snapshot);
}

void TestSnap(fuzz::Input input) {
  const auto parser =
      static_cast<Parser>(input.Below(static_cast<int>(Parser::kCount)));
  const std::string_view bytes = input.TakeRest();
  if (parser == Parser::kFile) {
    TestSnapFile(bytes);
  } else if (parser == Parser::kV2Store) {
    fuzz::CheckRoundTrip(bytes, DecodeV2Store, [](const Membership& members) {
      return EncodeV2Store(members, LogIndex(9));
    });
  } else if (parser == Parser::kMember) {
    fuzz::CheckRoundTrip(bytes, DecodeMemberJson, EncodeMemberJson);
  } else {
    fuzz::CheckRoundTrip(bytes, DecodeConfStateJson, EncodeConfStateJson);
  }
}

std::vector<std::string> SnapSamples() {
  const MemberRecord member = {.id = MemberId(0xa1),
                               .peer_urls = {"http://a:2380"},
                               .is_learner = true,
                               .becomes_voter = true,
                               .name = "<a>",
                               .client_urls = {"http://a:2379"}};
  const Membership members = {{{member.id, member}}, {MemberId(7)}, "3.5.0"};
  // Shorten the sample: the empty event history of etcd's v2 store alone is
  // longer than libFuzzer's inputs.
  std::string v2_store = EncodeV2Store(members, LogIndex(9));
  for (size_t at = 0; (at = v2_store.find("null,null")) != std::string::npos;)
    v2_store.erase(at, sizeof "null");
  CHECK(DecodeV2Store(v2_store).value() == members);
  raft::Snapshot snapshot;
  snapshot.data = "{}";
  snapshot.metadata.index = LogIndex(9);
  snapshot.metadata.term = Term(2);
  const raft::ConfState conf_state = snapshot.metadata.conf_state = {
      {MemberId(1)}, {member.id}, {MemberId(2)}, {MemberId(2)}, true};
  using fuzz::SampleFor;
  return {SampleFor(Parser::kFile, raft::EncodeSnapshot(snapshot)),
          SampleFor(Parser::kV2Store, v2_store),
          SampleFor(Parser::kMember, EncodeMemberJson(member)),
          SampleFor(Parser::kConfState, EncodeConfStateJson(conf_state))};
}

}  // namespace
}  // namespace strata::snapshot

namespace strata::fuzz {

std::vector<std::string> Samples() { return snapshot::SnapSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::snapshot::TestSnap({data, size});
  return 0;
}
