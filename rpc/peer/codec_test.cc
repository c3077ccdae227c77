#include "rpc/peer/codec.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>

#include "base/bytes.h"

namespace strata::rpc::peer {
namespace {

// Streams captured from etcd by testdata/capture.py. Those of 3.4.23 are in
// testdata, those of later releases in its subfolders.
std::string Captured(const std::string& name) {
  std::ifstream file("rpc/peer/testdata/" + name, std::ios::binary);
  EXPECT_TRUE(file.is_open()) << name;
  return {std::istreambuf_iterator<char>(file), {}};
}

// Decodes `bytes` given in pieces of `piece`.
std::vector<raft::Message> DecodeAll(Decoder* decoder, std::string_view bytes,
                                     size_t piece) {
  std::vector<raft::Message> messages;
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, piece);
    const Status status = decoder->Decode(part, &messages);
    EXPECT_TRUE(status.ok()) << status;
    if (!status.ok()) return messages;
    bytes.remove_prefix(part.size());
  }
  return messages;
}

std::string EncodeAll(Encoder* encoder,
                      const std::vector<raft::Message>& messages) {
  std::string out;
  for (const raft::Message& message : messages) encoder->Encode(message, &out);
  return out;
}

// Strips the link heartbeats from a message stream.
std::string WithoutHeartbeats(std::string_view stream) {
  std::string heartbeat;
  MessageEncoder().EncodeHeartbeat(&heartbeat);
  std::string kept;
  while (!stream.empty()) {
    const std::string_view frame = stream.substr(0, 8 + LoadBig64(&stream[0]));
    if (frame != heartbeat) kept += frame;
    stream.remove_prefix(frame.size());
  }
  return kept;
}

// The same for an append stream, whose frames are parsed here.
std::string AppendsWithoutHeartbeats(std::string_view stream) {
  std::string kept;
  while (!stream.empty()) {
    size_t length = 1;
    if (stream[0] == 2) length += 8 + LoadBig64(&stream[1]);
    if (stream[0] == 1) {
      const uint64_t count = LoadBig64(&stream[1]);
      length += 8;
      for (uint64_t i = 0; i < count; ++i) {
        length += 8 + LoadBig64(&stream[length]);
      }
      length += 8;
    }
    if (stream[0] != 0) kept += stream.substr(0, length);
    stream.remove_prefix(length);
  }
  return kept;
}

// Decodes a stream, and checks that the size of the pieces does not matter.
std::vector<raft::Message> DecodeMessages(std::string_view stream) {
  std::vector<raft::Message> first;
  for (const size_t piece : {size_t{1}, size_t{7}, size_t{100000}}) {
    MessageDecoder decoder;
    const auto messages = DecodeAll(&decoder, stream, piece);
    EXPECT_GT(messages.size(), 30U);
    if (first.empty()) first = messages;
    EXPECT_EQ(first, messages);
  }
  return first;
}

std::vector<raft::Message> DecodeAppends(std::string_view stream) {
  std::vector<raft::Message> first;
  for (const size_t piece : {size_t{1}, size_t{7}, size_t{100000}}) {
    AppendDecoder decoder(MemberId(1), MemberId(2));
    const auto messages = DecodeAll(&decoder, stream, piece);
    EXPECT_GT(messages.size(), 10U);
    if (first.empty()) first = messages;
    EXPECT_EQ(first, messages);
  }
  return first;
}

TEST(CodecTest, MessageStreamOfEtcd) {
  for (const char* name : {"leader_message.bin", "follower_message.bin"}) {
    const std::string stream = Captured(name);
    MessageEncoder encoder;
    EXPECT_EQ(ToHex(EncodeAll(&encoder, DecodeMessages(stream))),
              ToHex(WithoutHeartbeats(stream)));
  }
}

TEST(CodecTest, AppendStreamOfEtcd) {
  const std::string stream = Captured("leader_msgapp.bin");
  const std::vector<raft::Message> first = DecodeAppends(stream);
  // Each continues the log where the one before has ended.
  for (size_t i = 1; i < first.size(); ++i) {
    if (first[i].from != MemberId(2)) continue;
    EXPECT_EQ(first[i].to, MemberId(1));
    EXPECT_EQ(first[i].term, first[i].log_term);
    LogIndex index = first[i].index;
    for (const raft::Entry& entry : first[i].entries) {
      EXPECT_EQ(entry.index, ++index);
    }
  }
  EXPECT_GT(std::ranges::count(first, MemberId(2), &raft::Message::from), 5);
  AppendEncoder encoder;
  EXPECT_EQ(ToHex(EncodeAll(&encoder, first)),
            ToHex(AppendsWithoutHeartbeats(stream)));
}

TEST(CodecTest, SnapshotAndPipelineOfEtcd) {
  const std::string snapshot = Captured("snapshot_head.bin");
  const uint64_t length = LoadBig64(snapshot.data());
  const auto message = raft::DecodeMessage(snapshot.substr(8, length));
  ASSERT_TRUE(message.ok()) << message.status();
  EXPECT_EQ(message->type, raft::MessageType::kSnapshot);
  ASSERT_TRUE(message->snapshot.has_value());
  EXPECT_GT(message->snapshot->metadata.index, LogIndex(0));
  EXPECT_EQ(ToHex(raft::EncodeMessage(*message)),
            ToHex(snapshot.substr(8, length)));
  const auto posted = raft::DecodeMessage(Captured("pipeline.bin"));
  ASSERT_TRUE(posted.ok()) << posted.status();
  EXPECT_EQ(raft::EncodeMessage(*posted), Captured("pipeline.bin"));
}

// Later releases omit an empty snapshot (3.6) and zero fields (3.7), so Strata
// encodes different but equivalent bytes.
class LaterEtcdTest : public testing::TestWithParam<std::string> {
 protected:
  static std::string Of(const std::string& name) {
    return Captured(GetParam() + "/" + name);
  }
};

TEST_P(LaterEtcdTest, MessageStreams) {
  std::map<raft::MessageType, int> kinds;
  for (const char* name : {"leader_message.bin", "follower_message.bin"}) {
    const auto messages = DecodeMessages(Of(name));
    MessageEncoder encoder;
    EXPECT_EQ(DecodeMessages(EncodeAll(&encoder, messages)), messages);
    for (const raft::Message& message : messages) {
      ++kinds[message.type];
      for (const raft::Entry& entry : message.entries) {
        EXPECT_FALSE(entry.data.empty());
      }
    }
  }
  EXPECT_GT(kinds[raft::MessageType::kHeartbeat], 0);
  EXPECT_GT(kinds[raft::MessageType::kAppendResponse], 0);
  EXPECT_GT(kinds[raft::MessageType::kPropose], 0);
}

TEST_P(LaterEtcdTest, AppendStream) {
  const auto messages = DecodeAppends(Of("leader_msgapp.bin"));
  AppendEncoder encoder;
  EXPECT_EQ(DecodeAppends(EncodeAll(&encoder, messages)), messages);
  int entries = 0;
  for (const raft::Message& message : messages) {
    LogIndex index = message.index;
    for (const raft::Entry& entry : message.entries) {
      EXPECT_EQ(entry.index, ++index);
      EXPECT_GT(entry.term, Term(0));
      ++entries;
    }
  }
  EXPECT_GT(entries, 5);
}

TEST_P(LaterEtcdTest, SnapshotAndPipeline) {
  const std::string snapshot = Of("snapshot_head.bin");
  const uint64_t length = LoadBig64(snapshot.data());
  const auto message = raft::DecodeMessage(snapshot.substr(8, length));
  ASSERT_TRUE(message.ok()) << message.status();
  ASSERT_TRUE(message->snapshot.has_value());
  EXPECT_FALSE(message->snapshot->metadata.conf_state.voters.empty());
  EXPECT_GT(message->snapshot->metadata.index, LogIndex(0));
  const auto posted = raft::DecodeMessage(Of("pipeline.bin"));
  ASSERT_TRUE(posted.ok()) << posted.status();
  EXPECT_NE(posted->from, MemberId());
}

INSTANTIATE_TEST_SUITE_P(Releases, LaterEtcdTest, testing::Values("3.6", "3.7"),
                         [](const auto& release) {
                           return release.param == "3.6" ? "Etcd36" : "Etcd37";
                         });

raft::Message Append(uint64_t term, uint64_t log_term, uint64_t index,
                     std::vector<raft::Entry> entries) {
  return {.type = raft::MessageType::kAppend,
          .to = MemberId(1),
          .from = MemberId(2),
          .term = Term(term),
          .log_term = Term(log_term),
          .index = LogIndex(index),
          .entries = std::move(entries),
          .commit = LogIndex(4)};
}

// format.md's example.
TEST(CodecTest, AppendsThatFollowHaveNoHead) {
  AppendEncoder encoder;
  std::string first;
  encoder.Encode(Append(3, 2, 4, {{Term(3), LogIndex(5), {}, "a"}}), &first);
  EXPECT_EQ(first[0], 2);
  std::string second;
  encoder.Encode(Append(3, 3, 5, {{Term(3), LogIndex(6), {}, "b"}}), &second);
  EXPECT_EQ(ToHex(second),
            "01"
            "0000000000000001"
            "0000000000000009"
            "080010031806220162"
            "0000000000000004");
  // An append that does not follow the previous one: it starts again at 5.
  std::string third;
  encoder.Encode(Append(3, 3, 5, {}), &third);
  EXPECT_EQ(third[0], 2);
  // A new term, at the right index.
  std::string fourth;
  encoder.Encode(Append(4, 3, 5, {}), &fourth);
  EXPECT_EQ(fourth[0], 2);
  // Nothing but a commit index.
  std::string fifth;
  encoder.Encode(Append(4, 4, 5, {}), &fifth);
  EXPECT_EQ(fifth[0], 1);
  AppendDecoder decoder(MemberId(1), MemberId(2));
  const auto messages =
      DecodeAll(&decoder, first + second + third + fourth + fifth, 3);
  ASSERT_EQ(messages.size(), 5U);
  EXPECT_EQ(messages[1], Append(3, 3, 5, {{Term(3), LogIndex(6), {}, "b"}}));
  EXPECT_EQ(messages[4], Append(4, 4, 5, {}));
}

TEST(CodecTest, DamageIsRefused) {
  std::vector<raft::Message> messages;
  AppendDecoder unknown(MemberId(1), MemberId(2));
  EXPECT_EQ(unknown.Decode("\x07", &messages).code(), Code::kDataLoss);
  AppendDecoder too_many(MemberId(1), MemberId(2));
  EXPECT_EQ(too_many.Decode("\x01" + std::string(8, '\x7f'), &messages).code(),
            Code::kDataLoss);
  MessageDecoder too_long;
  EXPECT_EQ(too_long.Decode(std::string(8, '\x7f'), &messages).code(),
            Code::kDataLoss);
  MessageDecoder no_message;
  EXPECT_EQ(no_message.Decode(std::string(7, '\0') + "\x02\xff\xff", &messages)
                .code(),
            Code::kDataLoss);
  EXPECT_TRUE(messages.empty());
}

}  // namespace
}  // namespace strata::rpc::peer
