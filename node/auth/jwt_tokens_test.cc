#include "node/auth/jwt_tokens.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>

#include <chrono>
#include <memory>
#include <string>

#include "base/base64.h"
#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

// A new RSA, elliptic-curve or ED25519 key, as the two files that openssl
// writes.
struct KeyPair {
  explicit KeyPair(const std::string& kind) {
    const bool is_curve = kind.starts_with("P-");
    EVP_PKEY* const key =
        is_curve        ? EVP_EC_gen(kind.c_str())
        : kind == "RSA" ? EVP_RSA_gen(2048)
                        : EVP_PKEY_Q_keygen(nullptr, nullptr, kind.c_str());
    BIO* const bio = BIO_new(BIO_s_mem());
    PEM_write_bio_PrivateKey(bio, key, nullptr, nullptr, 0, nullptr, nullptr);
    secret = Take(bio);
    PEM_write_bio_PUBKEY(bio, key);
    shared = Take(bio);
    BIO_free(bio);
    EVP_PKEY_free(key);
  }

  static std::string Take(BIO* bio) {
    std::string text(static_cast<size_t>(BIO_pending(bio)), '\0');
    BIO_read(bio, text.data(), static_cast<int>(text.size()));
    return text;
  }

  std::string secret, shared;
};

class JwtTokensTest : public testing::Test {
 protected:
  StatusOr<std::unique_ptr<Tokens>> Make(const std::string& method,
                                         const std::string& shared,
                                         const std::string& secret) {
    Write("pub", shared);
    Write("priv", secret);
    return JwtTokens::New({.method = method,
                           .public_key_file = shared.empty() ? "" : "d/pub",
                           .private_key_file = secret.empty() ? "" : "d/priv",
                           .ttl = seconds(60)},
                          &env_, clock_.get(), Logger::Null());
  }
  void Write(const std::string& name, const std::string& text) {
    ASSERT_EQ(env_.MakeDirs("d"), Status::Ok());
    ASSERT_EQ(WriteFileAtomically(&env_, "d/" + name, text), Status::Ok());
  }

  FakeEnv env_;
  SimWorld sim_;
  std::unique_ptr<SimLoop> clock_ = sim_.NewLoop("clock");
};

// The example of RFC 7515, A.1.
TEST_F(JwtTokensTest, ChecksAsTheStandardDoes) {
  const std::string secret = *DecodeBase64Url(
      "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUu"
      "TwjAzZr1Z9CAow");
  const auto key = JwtKey::New("HS256", "", secret);
  ASSERT_TRUE(key.ok()) << key.ToString();
  const std::string text =
      "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9."
      "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNv"
      "bS9pc19yb290Ijp0cnVlfQ";
  const std::string signature =
      *DecodeBase64Url("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk");
  EXPECT_TRUE((*key)->Verify(text, signature));
  EXPECT_FALSE((*key)->Verify(text + "x", signature));
}

TEST_F(JwtTokensTest, AHugeHeaderIsNotParsed) {
  const auto tokens = Make("HS256", "", "secret").value();
  const auto key = JwtKey::New("HS256", "", "secret").value();
  const auto accepts = [&](size_t padding) {
    const std::string text =
        EncodeBase64Url(R"({"alg":"HS256","x5c":")" +
                        std::string(padding, 'x') + R"("})") +
        "." + EncodeBase64Url(R"({"username":"ann","revision":7,"exp":1e12})");
    const StatusOr<std::string> signature = key->Sign(text);
    return tokens->Find(text + "." + EncodeBase64Url(*signature), 9)
        .has_value();
  };
  EXPECT_TRUE(accepts(16 << 10));
  EXPECT_FALSE(accepts(64 << 10));
}

TEST_F(JwtTokensTest, SignsAndChecksByEachMethod) {
  const KeyPair rsa("RSA"), p256("P-256"), p384("P-384"), p521("P-521"),
      ed("ED25519");
  const struct {
    std::string method;
    const KeyPair* keys;
  } methods[] = {{"HS256", &rsa},  {"HS512", &rsa},  {"RS256", &rsa},
                 {"RS384", &rsa},  {"RS512", &rsa},  {"PS256", &rsa},
                 {"PS384", &rsa},  {"PS512", &rsa},  {"ES256", &p256},
                 {"ES384", &p384}, {"ES512", &p521}, {"EdDSA", &ed}};
  for (const auto& [method, keys] : methods) {
    const bool shares = !method.starts_with("HS");
    const auto signs = Make(method, "", keys->secret);
    ASSERT_TRUE(signs.ok()) << method << ": " << signs.ToString();
    const auto token =
        (*signs)->Issue("", LogIndex(1), {.user = "ann", .revision = 7});
    ASSERT_TRUE(token.ok()) << method;
    EXPECT_EQ((*signs)->Find(*token, 9)->user, "ann") << method;
    EXPECT_EQ((*signs)->Find(*token, 9)->revision, 7u) << method;
    std::string other = *token;
    other[other.size() / 2] ^= 1;
    EXPECT_FALSE((*signs)->Find(other, 9).has_value()) << method;
    if (!shares) continue;
    // The public key is enough to verify.
    const auto checks = Make(method, keys->shared, "");
    ASSERT_TRUE(checks.ok()) << method << ": " << checks.ToString();
    EXPECT_EQ((*checks)->Find(*token, 9)->user, "ann") << method;
    EXPECT_EQ((*checks)->Issue("", LogIndex(1), {}).status().code(),
              Code::kUnknown);
  }
}

TEST_F(JwtTokensTest, ATokenThatExpiresBeyondInt64StaysValid) {
  const auto tokens = Make("HS256", "", "secret").value();
  const std::string text =
      EncodeBase64Url(R"({"alg":"HS256"})") + "." +
      EncodeBase64Url(R"({"exp":1e19,"revision":1,"username":"ann"})");
  const auto key = JwtKey::New("HS256", "", "secret").value();
  const std::string token = text + "." + EncodeBase64Url(*key->Sign(text));
  EXPECT_TRUE(tokens->Find(token, 1).has_value());
  EXPECT_TRUE(tokens->Find(token, 1).has_value()) << "from the cache";
}

TEST_F(JwtTokensTest, ADeeplyNestedHeaderDoesNotOverflowTheStack) {
  const auto tokens = Make("HS256", "", "secret").value();
  const std::string head =
      R"({"a":)" + std::string(500'000, '[') + std::string(500'000, ']') + "}";
  EXPECT_FALSE(tokens->Find(EncodeBase64Url(head) + ".e30.AA", 1).has_value());
}

TEST_F(JwtTokensTest, SaysWhatIsWrongWithAKey) {
  const KeyPair rsa("RSA"), other("RSA"), p256("P-256");
  EXPECT_FALSE(Make("RS257", "", rsa.secret).ok());
  EXPECT_FALSE(Make("XS256", "", rsa.secret).ok());
  EXPECT_FALSE(Make("HS256", rsa.shared, "").ok());
  EXPECT_FALSE(Make("RS256", "", "").ok());
  EXPECT_FALSE(Make("RS256", "", "no key").ok());
  EXPECT_FALSE(Make("RS256", "", p256.secret).ok());
  EXPECT_FALSE(Make("ES384", "", p256.secret).ok());
  EXPECT_FALSE(Make("RS256", other.shared, rsa.secret).ok());
  EXPECT_TRUE(Make("RS256", rsa.shared, rsa.secret).ok());
}

TEST_F(JwtTokensTest, EndsWithItsTimeAndWithItsKey) {
  const KeyPair before("P-256"), after("P-256");
  const auto tokens = Make("ES256", "", before.secret);
  ASSERT_TRUE(tokens.ok());
  const Caller ann{.user = "ann", .revision = 1};
  const std::string token = *(*tokens)->Issue("", LogIndex(1), ann);
  sim_.RunFor(seconds(50));
  EXPECT_TRUE((*tokens)->Find(token, 1).has_value());
  sim_.RunFor(seconds(11));
  EXPECT_FALSE((*tokens)->Find(token, 1).has_value());
  const std::string next = *(*tokens)->Issue("", LogIndex(1), ann);
  // An invalid key file has no effect.
  Write("priv", "half a ke");
  sim_.RunFor(seconds(2));
  EXPECT_TRUE((*tokens)->Find(next, 1).has_value());
  Write("priv", after.secret);
  sim_.RunFor(seconds(2));
  EXPECT_FALSE((*tokens)->Find(next, 1).has_value());
}

// A token cannot choose its algorithm.
TEST_F(JwtTokensTest, AnotherMethodIsNobodys) {
  const KeyPair rsa("RSA");
  const auto tokens = Make("RS256", rsa.shared, "");
  ASSERT_TRUE(tokens.ok());
  const auto forger = Make("HS256", "", rsa.shared);
  ASSERT_TRUE(forger.ok());
  const std::string forged =
      *(*forger)->Issue("", LogIndex(1), {.user = "root", .revision = 1});
  EXPECT_FALSE((*tokens)->Find(forged, 1).has_value());
  EXPECT_FALSE((*tokens)->Find("eyJhbGciOiJub25lIn0.e30.", 1).has_value());
}

}  // namespace
}  // namespace strata::node
