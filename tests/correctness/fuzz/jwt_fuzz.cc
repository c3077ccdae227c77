// Fuzzes JSON Web Tokens. An input is a header and claims, on two lines. Signed
// with the right key, it reaches the claims' parser. With any other signature
// it must be refused.

#include <memory>
#include <string>
#include <vector>

#include "base/base64.h"
#include "base/check.h"
#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "node/auth/jwt_tokens.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

constexpr char kSecret[] = "the secret of the members";

std::string Signed(const std::string& text, const std::string& secret) {
  const auto key = node::JwtKey::New("HS256", "", secret).value();
  return text + "." + EncodeBase64Url(key->Sign(text).value());
}

void TestToken(std::string_view input) {
  FakeEnv env;
  CHECK_OK(env.MakeDirs("keys"));
  CHECK_OK(WriteFileAtomically(&env, "keys/secret", kSecret));
  SimWorld world;
  const auto clock = world.NewLoop("clock");
  const auto tokens = node::JwtTokens::New({.method = "HS256",
                                            .private_key_file = "keys/secret"},
                                           &env, clock.get(), Logger::Null())
                          .value();
  const std::string_view head = input.substr(0, input.find('\n'));
  const std::string text =
      EncodeBase64Url(head) + "." + EncodeBase64Url(input.substr(head.size()));

  const std::string token = Signed(text, kSecret);
  const auto caller = tokens->Find(token, 1);
  if (input == Samples().front()) CHECK(caller && caller->user == "root");
  // The second time it comes from the cache.
  CHECK(tokens->Find(token, 1).has_value() == caller.has_value());

  for (const std::string& forged :
       {std::string(input), text + ".", Signed(text, "another secret"),
        token.substr(0, token.size() - 4), token + std::string(head) + "A"}) {
    CHECK(!tokens->Find(forged, 1)) << forged;
  }
}

}  // namespace

std::vector<std::string> Samples() {
  return {
      R"({"alg":"HS256","typ":"JWT"})"
      "\n"
      R"({"exp":9999999999,"revision":3,"username":"root"})",
      R"({"alg":"HS256"})"
      "\n"
      R"({"exp":1.5e18,"nbf":-1,"revision":8e18,"username":"\u00e9","a":[]})",
      "{\"alg\":\"none\"}\n{\"revision\":1,\"username\":\"root\"}",
      "eyJhbGciOiJIUzI1NiJ9.e30.AAAA"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::TestToken(strata::fuzz::BytesOf(data, size));
  return 0;
}
