#include "rpc/grpc/message_reader.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "rpc/http/gzip.h"

namespace strata::rpc {
namespace {

using std::string_literals::operator""s;

std::string Framed(const std::string& message, char flag = 0) {
  const size_t size = message.size();
  return flag +
         std::string{static_cast<char>(size >> 24),
                     static_cast<char>(size >> 16),
                     static_cast<char>(size >> 8), static_cast<char>(size)} +
         message;
}

std::string Error(std::string_view bytes, bool gzip = false) {
  MessageReader reader(/*max_message_bytes=*/1000, gzip);
  std::vector<std::string> messages;
  const Status status = reader.Add(bytes, &messages);
  EXPECT_TRUE(messages.empty());
  return status.ToString();
}

TEST(MessageReaderTest, MessagesInPiecesOfAnySize) {
  const std::vector<std::string> sent = {"one", "", std::string(1000, 'x'),
                                         "\0\0"s, ""};
  std::string bytes;
  for (const std::string& message : sent) bytes += Framed(message);
  for (size_t piece = 1; piece <= bytes.size(); piece += 1 + piece / 8) {
    MessageReader reader(1000, /*gzip=*/true);
    std::vector<std::string> messages;
    for (size_t at = 0; at < bytes.size(); at += piece) {
      ASSERT_TRUE(reader.Add(bytes.substr(at, piece), &messages).ok());
    }
    EXPECT_EQ(messages, sent) << "in pieces of " << piece;
    EXPECT_EQ(reader.kept_bytes(), 0);
  }
}

TEST(MessageReaderTest, KeepsOnlyWhatHasCome) {
  MessageReader reader(1 << 30, /*gzip=*/false);
  std::vector<std::string> messages;
  ASSERT_TRUE(reader.Add("\0\x20\0\0\0abc"s, &messages).ok());
  EXPECT_TRUE(messages.empty());
  EXPECT_EQ(reader.kept_bytes(), 8);
}

TEST(MessageReaderTest, ErrorsInAGoServersWords) {
  EXPECT_EQ(Error(Framed(std::string(1001, 'x')).substr(0, 5)),
            "ResourceExhausted: grpc: received message larger than max (1001 "
            "vs. 1000)");
  EXPECT_EQ(Error("\0\xff\xff\xff\xff"s),
            "ResourceExhausted: grpc: received message larger than max "
            "(4294967295 vs. 1000)");
  EXPECT_EQ(Error(Framed("x", 1)),
            "Internal: grpc: compressed flag set with identity or empty "
            "encoding");
  EXPECT_EQ(Error(Framed("x", 2)),
            "Internal: grpc: received unexpected payload format 2");
}

TEST(MessageReaderTest, Compressed) {
  const std::string large(1000, 'x');
  const std::string packed = GzipCompress(large);
  MessageReader reader(1000, /*gzip=*/true);
  std::vector<std::string> messages;
  // Each message has its own compression flag.
  ASSERT_TRUE(reader
                  .Add(Framed(packed, 1) + Framed("plain") + Framed(packed, 1),
                       &messages)
                  .ok());
  EXPECT_EQ(messages, (std::vector<std::string>{large, "plain", large}));
  EXPECT_EQ(reader.grown_bytes(),
            2 * (int64_t{1000} - static_cast<int64_t>(packed.size())));
  ASSERT_TRUE(reader.Add(Framed("plain"), &messages).ok());
  EXPECT_EQ(reader.grown_bytes(), 0);
}

TEST(MessageReaderTest, CompressedBeyondWhatIsAllowed) {
  std::string packed = GzipCompress(std::string(900'000, 'x'));
  ASSERT_LT(packed.size(), 1000 * kMessageHeadBytes);
  MessageReader reader(5000, /*gzip=*/true);
  std::vector<std::string> messages;
  EXPECT_EQ(reader.Add(Framed(packed, 1), &messages).ToString(),
            "ResourceExhausted: grpc: received message after decompression "
            "larger than max (900000 vs. 5000)");
  // A message that claims to be small.
  packed.replace(packed.size() - 4, 4, "\1\0\0\0"s);
  MessageReader second(5000, /*gzip=*/true);
  EXPECT_EQ(second.Add(Framed(packed, 1), &messages).ToString(),
            "ResourceExhausted: grpc: received message after decompression "
            "larger than max (5001 vs. 5000)");
  EXPECT_EQ(Error(Framed("junk, and no gzip", 1), /*gzip=*/true),
            "Internal: grpc: failed to decompress the received message: gzip: "
            "invalid header");
  EXPECT_TRUE(messages.empty());
}

}  // namespace
}  // namespace strata::rpc
