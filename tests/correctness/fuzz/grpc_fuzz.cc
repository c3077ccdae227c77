// Fuzzes gRPC's headers and framing, through a real port. Whatever a client
// sends, the server sends whole frames and closes the connection after it.
//
// An input is a list of HTTP/2 frames in a notation without lengths, so that it
// stays valid when it grows or shrinks. Each frame is its type, flags and
// stream in one byte each, its payload, and kEnd. The payload of HEADERS is
// lines of name=value, unless the stream's high bit asks for raw bytes.

#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "rpc/grpc/message_reader.h"
#include "rpc/http/gzip.h"
#include "tests/correctness/fuzz/echo_port.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

constexpr std::string_view kEnd = "\xfe\xfe";
constexpr size_t kFrameHeadBytes = 9;
enum FrameType : char { kData, kHeaders, kReset = 3, kSettings, kPing = 6 };
enum Flag : char { kEndStream = 1, kEndHeaders = 4 };

std::string BigEndian(size_t number, int bytes) {
  std::string out;
  while (bytes-- > 0) out += static_cast<char>(number >> (8 * bytes));
  return out;
}

std::string_view TakeUntil(std::string_view* text, std::string_view end) {
  const std::string_view taken = text->substr(0, text->find(end));
  text->remove_prefix(std::min(text->size(), taken.size() + end.size()));
  return taken;
}

// HPACK's literal fields without indexing (RFC 7541, 6.2.2).
std::string HeaderBlock(std::string_view lines) {
  constexpr size_t kShortString = 126;
  std::string block;
  while (!lines.empty()) {
    std::string_view value = TakeUntil(&lines, "\n");
    const std::string_view name = TakeUntil(&value, "=");
    block += '\0';
    for (std::string_view text : {name, value}) {
      text = text.substr(0, kShortString);
      block += BigEndian(text.size(), 1) + std::string(text);
    }
  }
  return block;
}

std::string Frames(std::string_view input) {
  std::string frames;
  while (!input.empty()) {
    const std::string_view frame = TakeUntil(&input, kEnd);
    if (frame.size() < 3) continue;
    const auto stream = static_cast<uint8_t>(frame[2]);
    const std::string payload = frame[0] == kHeaders && stream < 128
                                    ? HeaderBlock(frame.substr(3))
                                    : std::string(frame.substr(3));
    frames += BigEndian(payload.size(), 3) + std::string(frame.substr(0, 2)) +
              BigEndian(stream % 128, 4) + payload;
  }
  return frames;
}

std::string Frame(char type, char flags, char stream, const std::string& text) {
  return std::string{type, flags, stream} + text + std::string(kEnd);
}

std::string Call(char stream, const std::string& path,
                 const std::string& more) {
  return Frame(kHeaders, kEndHeaders, stream,
               ":method=POST\n:scheme=http\n:authority=a\n:path=" + path +
                   "\ncontent-type=application/grpc\nte=trailers\n" + more);
}

std::string Message(bool gzip, const std::string& text) {
  const std::string body = gzip ? rpc::GzipCompress(text) : text;
  return BigEndian(gzip ? 1 : 0, 1) + BigEndian(body.size(), 4) + body;
}

void TestPort(std::string_view input) {
  const std::string start =
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frames(Frame(kSettings, 0, 0, ""));
  const std::string frames = Frames(input);
  const std::string response = TalkToEchoPort({start, frames});
  size_t at = 0;
  while (at + kFrameHeadBytes <= response.size()) {
    size_t length = 0;
    for (const char byte : response.substr(at, 3)) {
      length = length << 8 | static_cast<uint8_t>(byte);
    }
    at += kFrameHeadBytes + length;
  }
  CHECK_EQ(at, response.size());
}

// The messages do not depend on how their bytes arrive.
void TestReader(std::string_view bytes) {
  constexpr uint64_t kMaxBytes = 300;
  std::vector<std::string> whole, pieced;
  const Status status = rpc::MessageReader(kMaxBytes, true).Add(bytes, &whole);
  rpc::MessageReader reader(kMaxBytes, true);
  Status last;
  for (const std::string_view piece : Pieces(bytes)) {
    last = reader.Add(piece, &pieced);
    if (!last.ok()) break;
  }
  CHECK(last == status && whole == pieced) << status << " and " << last;
  for (const std::string& message : whole) CHECK_LE(message.size(), kMaxBytes);
}

}  // namespace

std::vector<std::string> Samples() {
  const std::string hello = Message(false, "hello");
  const std::string zipped = Message(true, std::string(200, 'z'));
  const std::string stream = Call(1, "/Echo/Stream", "hasleader=true\n");
  const std::string small_window = BigEndian(4, 2) + BigEndian(3, 4);
  return {
      Call(1, "/Echo/Unary", "grpc-timeout=5S\ntoken=t\n") +
          Frame(kData, kEndStream, 1, hello),
      Call(1, "/Echo/Unary", "grpc-encoding=gzip\nauthorization=Bearer t\n") +
          Frame(kData, kEndStream, 1, zipped),
      stream + Frame(kData, 0, 1, hello + hello) + Call(3, "/No/Such", "") +
          Frame(kData, kEndStream, 1, hello),
      Frame(kSettings, 0, 0, small_window) + stream +
          Frame(kData, 0, 1, hello) + Frame(kPing, 0, 0, "12345678") +
          Frame(kReset, 0, 1, BigEndian(8, 4)),
      Frame(kHeaders, kEndHeaders, 1,
            ":method=POST\n:scheme=http\n:path=/echo?add=b\nhost=a\n"
            "content-length=2\n") +
          Frame(kData, kEndStream, 1, "hi"),
      hello + zipped + hello};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::TestPort(strata::fuzz::BytesOf(data, size));
  strata::fuzz::TestReader(strata::fuzz::BytesOf(data, size));
  return 0;
}
