// Fuzzes a port's protocol detection and HTTP/1. Whatever a client sends, the
// server closes the connection after it, and serves the next client.

#include <string>
#include <vector>

#include "base/check.h"
#include "tests/correctness/fuzz/echo_port.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {

std::vector<std::string> Samples() {
  const std::string post = "POST /echo HTTP/1.1\r\nHost: a\r\n";
  return {
      post + "Content-Length: 5\r\n\r\nhello",
      post +
          "Transfer-Encoding: chunked\r\n\r\n2;x=y\r\nhi\r\n0\r\nT: v\r\n\r\n",
      post + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\nx" + post +
          "\r\n",
      "GET http://a/%65cho?add=a%20b+c&add HTTP/1.1\r\nHost: a:80\r\n\r\n",
      "HEAD //x/../echo?q HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
      "OPTIONS /echo HTTP/1.1\r\nHost: [::1]:1\r\nOrigin: http://a\r\n\r\n",
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nno SETTINGS",
      "\x16\x03\x01\x02\x01\x01"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using strata::fuzz::TalkToEchoPort;
  const std::string_view bytes = strata::fuzz::BytesOf(data, size);
  // The port waits for the rest of HTTP/2's first bytes until its timeout.
  constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  if (size < kPreface.size() + 9 &&
      kPreface.starts_with(bytes.substr(0, kPreface.size()))) {
    return 0;
  }
  const std::string response = TalkToEchoPort(
      size % 2 == 0 ? std::vector{bytes} : strata::fuzz::Pieces(bytes));
  CHECK(response.empty() || response.starts_with("HTTP/1.") ||
        bytes.starts_with("PRI "))
      << response;
  const std::string next =
      TalkToEchoPort({"GET /echo?add=alive HTTP/1.1\r\nHost: a\r\n\r\n"});
  CHECK(next.ends_with("\r\n\r\nalive")) << next;
  return 0;
}
