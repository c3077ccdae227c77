#include "rpc/net/endpoint.h"

#include <gtest/gtest.h>

#include <string>

#include "rpc/net/address.h"

namespace strata::rpc {
namespace {

// "https host port authority", or why not.
std::string Parsed(const std::string& text, bool tls = false) {
  const auto endpoint = ParseEndpoint(text, tls);
  if (!endpoint.ok()) return endpoint.status().message();
  if (!endpoint->socket.empty()) {
    return std::string(endpoint->tls ? "unixs " : "unix ") + endpoint->socket;
  }
  return std::string(endpoint->tls ? "https " : "http ") + endpoint->host +
         " " + std::to_string(endpoint->port) + " " + endpoint->authority;
}

TEST(EndpointTest, AsPeopleTypeThem) {
  EXPECT_EQ(Parsed("http://10.0.0.1:2379"), "http 10.0.0.1 2379 10.0.0.1:2379");
  EXPECT_EQ(Parsed(" HTTPS://db.example.com:23790/ \n"),
            "https db.example.com 23790 db.example.com:23790");
  EXPECT_EQ(Parsed("localhost"), "http localhost 2379 localhost:2379");
  EXPECT_EQ(Parsed("localhost:1", /*tls=*/true),
            "https localhost 1 localhost:1");
  EXPECT_EQ(Parsed("[::1]:2380"), "http ::1 2380 [::1]:2380");
  EXPECT_EQ(Parsed("http://[fe80::1]"), "http fe80::1 2379 [fe80::1]:2379");
  EXPECT_EQ(Parsed("::1"), "http ::1 2379 [::1]:2379");
  EXPECT_EQ(Parsed("unix:///run/etcd.sock"), "unix /run/etcd.sock");
  EXPECT_EQ(Parsed("unix:relative.sock", /*tls=*/true), "unixs relative.sock");
  EXPECT_EQ(Parsed("unixs://localhost:2379"), "unixs localhost:2379");
  EXPECT_EQ(Parsed("unixs:relative.sock"), "unixs relative.sock");
  for (const char* text :
       {":1", "http://:1", "[127.0.0.1]:1", "http://127.0.0.1:1/v3?a#b",
        "http://user:password@127.0.0.1:1"}) {
    EXPECT_EQ(Parsed(text), "http 127.0.0.1 1 127.0.0.1:1") << text;
  }
}

TEST(EndpointTest, ASocketsCertificateIsForTheNameOfItsFile) {
  EXPECT_EQ(ParseEndpoint("unixs:///run/localhost:2379", false)->host,
            "localhost");
}

TEST(EndpointTest, TheZoneOfAnAddressMayBeEscaped) {
  for (const char* host : {"fe80::1%lo", "fe80::1%25lo"}) {
    EXPECT_EQ(Resolve(host, "1", /*numeric_only=*/true)->front().ToString(),
              "[fe80::1%lo]:1");
  }
}

TEST(EndpointTest, SaysWhatIsWrong) {
  EXPECT_EQ(
      Parsed("ftp://a:1"),
      "endpoint \"ftp://a:1\": the scheme must be http, https, unix or unixs");
  EXPECT_EQ(Parsed("a:70000"),
            "endpoint \"a:70000\": the port must be a number from 1 to 65535");
  for (const char* text : {"", "http://", "a:", "[::1", "a b", "a:1,b:1",
                           "a:1/path", "user@a:1"}) {
    EXPECT_EQ(Parsed(text),
              "endpoint \"" + std::string(text) + "\": expected HOST:PORT");
  }
  const std::string long_name = Parsed("unix://" + std::string(200, 'a'));
  EXPECT_TRUE(long_name.ends_with("a socket path must be 1 to 107 bytes long"))
      << long_name;
}

}  // namespace
}  // namespace strata::rpc
