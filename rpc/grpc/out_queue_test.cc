#include "rpc/grpc/out_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace strata::rpc {
namespace {

using std::string_literals::operator""s;

TEST(OutQueueTest, MessagesWithTheirHeadsInPiecesOfAnySize) {
  const auto shared = std::make_shared<const std::string>(300, 's');
  const std::string expected =
      "\0\0\0\1\x2e<"s + *shared + ">" + "\0\0\0\0\0"s + "\0\0\0\0\3end"s;
  for (size_t piece = 1; piece <= expected.size(); ++piece) {
    OutQueue queue(Framing::kGrpc);
    StreamMessage first("<");
    first.AppendShared(*shared, shared);
    first.Append("");
    first.Append(">");
    queue.Push(std::move(first));
    queue.Push(StreamMessage());
    queue.Push(StreamMessage("end"));
    EXPECT_EQ(queue.bytes(), expected.size());
    std::string taken;
    while (queue.bytes() > 0) {
      queue.Take(std::min(piece, queue.bytes()), &taken);
      EXPECT_EQ(taken.size() + queue.bytes(), expected.size());
    }
    EXPECT_EQ(taken, expected);
    EXPECT_EQ(queue.messages(), 0);
  }
}

TEST(OutQueueTest, SeveralMessagesInOnePiece) {
  StreamBatch batch;
  for (const char* text : {"one", "", "three"}) {
    batch.Begin()->append(text);
    batch.End();
  }
  EXPECT_EQ(batch.size(), 8);
  EXPECT_EQ(batch.Split().size(), 3);
  OutQueue queue(Framing::kGrpc);
  queue.Push(StreamMessage("zero"));
  queue.PushAll(std::move(batch));
  queue.Push(StreamMessage("end"));
  EXPECT_EQ(queue.messages(), 5);
  std::string taken;
  while (queue.bytes() > 0) queue.Take(1, &taken);
  EXPECT_EQ(
      taken,
      "\0\0\0\0\4zero\0\0\0\0\3one\0\0\0\0\0\0\0\0\0\5three\0\0\0\0\3end"s);
  EXPECT_EQ(queue.messages(), 0);
}

TEST(OutQueueTest, LetsGoOfWhatWasTaken) {
  auto value = std::make_shared<const std::string>(100, 'v');
  const std::weak_ptr<const std::string> watched = value;
  OutQueue queue(Framing::kGrpc);
  StreamMessage message;
  message.AppendShared(*value, value);
  value = nullptr;
  message.Append("more");
  queue.Push(std::move(message));
  std::string taken;
  queue.Take(kMessageHeadBytes + 99, &taken);
  EXPECT_FALSE(watched.expired());
  queue.Take(1, &taken);
  EXPECT_TRUE(watched.expired());
  EXPECT_EQ(queue.messages(), 1);
}

TEST(OutQueueTest, OtherFramings) {
  OutQueue compressed(Framing::kGrpcCompressed);
  compressed.Push(StreamMessage("x"));
  std::string taken;
  compressed.Take(compressed.bytes(), &taken);
  EXPECT_EQ(taken, "\1\0\0\0\1x"s);
  OutQueue body(Framing::kNone);
  for (const char* piece : {"a ", "whole ", "body"}) {
    body.Push(StreamMessage(piece));
  }
  taken.clear();
  while (body.bytes() > 0) body.Take(1, &taken);
  EXPECT_EQ(taken, "a whole body");
  EXPECT_EQ(body.messages(), 0);
}

TEST(OutQueueTest, GoesOnAfterItWasCleared) {
  OutQueue queue(Framing::kGrpc);
  queue.Push(StreamMessage("gone"));
  std::string taken;
  queue.Take(7, &taken);
  queue.Clear();
  EXPECT_EQ(queue.bytes(), 0);
  queue.Push(StreamMessage("new"));
  taken.clear();
  queue.Take(queue.bytes(), &taken);
  EXPECT_EQ(taken, "\0\0\0\0\3new"s);
}

}  // namespace
}  // namespace strata::rpc
