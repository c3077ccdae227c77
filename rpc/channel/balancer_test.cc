#include "rpc/channel/balancer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/testing/sim_loop.h"
#include "base/wire.h"

namespace strata::client {
namespace {

// The status that the member at `host` returns for a request with `token`.
// Logins succeed.
using Verdict =
    std::function<Status(const std::string& host, const std::string& token)>;

struct Script {
  Loop* loop = nullptr;
  Verdict verdict = nullptr;
  int logins = 0;       // the latest token is this number
  Duration delay = {};  // of the response to a call
};

// Echoes the first request of a call or a stream, unless the verdict refuses.
class EchoConnection : public Connection {
 public:
  EchoConnection(Script* script, std::string host)
      : script_(script), host_(std::move(host)) {}

  CallId Call(const CallHeaders& head, std::string_view request,
              Done done) override {
    StatusOr<std::string> answer = std::string(request);
    if (head.method.ends_with("Authenticate")) {
      answer->clear();
      wire::AppendBytes(&*answer, 2, std::to_string(++script_->logins));
    } else if (Status verdict = Judge(head); !verdict.ok()) {
      answer = verdict;
    }
    script_->loop->After(script_->delay, [done = std::move(done), answer] {
      done({.answer = answer, .answered = true});
    });
    return 0;
  }
  void Cancel(CallId) override {}
  std::unique_ptr<Stream> Open(const CallHeaders& head,
                               std::shared_ptr<StreamReader> reader) override {
    auto stream = std::make_unique<EchoStream>();
    stream->write = [loop = script_->loop, reader,
                     verdict = Judge(head)](const std::string& message) {
      loop->Post([=] {
        if (verdict.ok()) reader->OnMessage(message);
        reader->OnEnd(verdict);
      });
    };
    return stream;
  }

 private:
  struct EchoStream : Stream {
    bool Writable() const override { return true; }
    void Write(std::string message) override { write(message); }
    void EndWrites() override {}
    void ReadMore() override {}

    std::function<void(const std::string&)> write;
  };

  Status Judge(const CallHeaders& head) const {
    const Status sent = script_->verdict(host_, std::string(head.token));
    return ReceivedError(sent.code(), sent.message());
  }

  Script* const script_;
  const std::string host_;
};

// The parameter says whether requests are sent as streams.
class BalancerTest : public testing::TestWithParam<bool>, public Connector {
 protected:
  std::shared_ptr<Connection> Connect(const rpc::Endpoint& endpoint,
                                      ConnectionEvents events) override {
    // The learner is connected first.
    const int delay_ms = endpoint.host == "learner" ? 1 : 200;
    if (endpoint.host != "down")
      loop_->After(std::chrono::milliseconds(delay_ms), std::move(events.up));
    return std::make_shared<EchoConnection>(&script_, endpoint.host);
  }

  void Start(const ClientOptions& options, Verdict verdict) {
    script_.verdict = std::move(verdict);
    balancer_ = *Balancer::New(options, loop_.get(), this, /*random_seed=*/1);
  }

  // The echo of a write, or the error's message.
  std::string Put() {
    struct Reader : StreamReader {
      bool OnMessage(std::string_view bytes) override {
        text += bytes;
        return true;
      }
      void OnEnd(const Status& status) override { text += status.message(); }
      std::string text;
    };
    const auto reader = std::make_shared<Reader>();
    std::unique_ptr<Stream> stream;
    if (GetParam()) {
      stream = balancer_->Open("/Put", {}, reader);
      stream->Write("echo");
    } else {
      balancer_->Call("/Put", "echo", {}, [reader](const auto& answer) {
        reader->text = answer.ok() ? *answer : answer.status().message();
      });
    }
    world_.RunFor(std::chrono::seconds(5));
    return reader->text;
  }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("channel");
  Script script_{.loop = loop_.get()};
  std::unique_ptr<Balancer> balancer_;
};

constexpr char kLearner[] = "etcdserver: rpc not supported for learner";
constexpr char kOldRevision[] = "etcdserver: revision of auth store is old";

TEST_P(BalancerTest, SkipsALearner) {
  // The code is Unavailable up to etcd 3.5.
  for (const Code code : {Code::kUnavailable, Code::kFailedPrecondition}) {
    Start({.endpoints = {"http://learner:1", "http://voter:1"}},
          [code](const std::string& host, const std::string&) {
            return host == "learner" ? Status(code, kLearner) : Status::Ok();
          });
    for (int i = 0; i < 4; ++i) EXPECT_EQ(Put(), "echo");
  }
}

TEST_P(BalancerTest, ReportsTheRefusalIfAllEndpointsAreLearners) {
  Start({.endpoints = {"http://learner:1", "http://learner:2"}},
        [](auto&&...) { return FailedPreconditionError(kLearner); });
  EXPECT_EQ(Put(), kLearner);
}

TEST_P(BalancerTest, LogsInAgainWhileUsersKeepChanging) {
  Start({.user = "ann"}, [](const std::string&, const std::string& token) {
    return token == "10" ? Status::Ok() : InvalidArgumentError(kOldRevision);
  });
  EXPECT_EQ(Put(), "echo");
  EXPECT_EQ(script_.logins, 10);
}

TEST_P(BalancerTest, ReportsTheRefusalIfNoTokenIsAccepted) {
  const auto refuse = [](auto&&...) {
    return InvalidArgumentError(kOldRevision);
  };
  Start({.token = "fixed"}, refuse);
  EXPECT_EQ(Put(), kOldRevision);
  EXPECT_EQ(script_.logins, 0);
  Start({.user = "ann"}, refuse);
  EXPECT_EQ(Put(), kOldRevision);
}

TEST_P(BalancerTest, ACallWaitsOutARateBeyondItsTimeoutIfAskedTo) {
  using std::chrono::seconds;
  static constexpr char kRate[] = "etcdserver: too many requests";
  for (const int wait : {0, 2, 4}) {
    Start({.call_timeout = seconds(1), .rate_limit_wait = seconds(wait)},
          [this, until = loop_->Now() + seconds(3)](auto&&...) {
            return loop_->Now() < until ? ResourceExhaustedError(kRate)
                                        : Status::Ok();
          });
    EXPECT_EQ(Put(), wait > 3 && !GetParam() ? "echo" : kRate);
  }
}

TEST_P(BalancerTest, WithoutATimeoutACallOutwaitsASlowMemberButNotADeadOne) {
  using std::chrono::seconds;
  Start({.endpoints = {"http://down:1"}, .call_timeout = seconds(1)},
        [](auto&&...) { return Status::Ok(); });
  script_.delay = seconds(3);
  const auto call = [this](const std::string& endpoint) {
    const auto end = std::make_shared<std::optional<Code>>();
    balancer_->Call(
        "/Put", "", {.timeout = kNoTimeout, .endpoint = endpoint},
        [end](const auto& answer) { *end = answer.status().code(); });
    world_.RunFor(seconds(5));
    return *end;
  };
  EXPECT_EQ(call("http://slow:1"), Code::kOk);
  EXPECT_EQ(call("http://down:1"), Code::kUnavailable);
  EXPECT_EQ(call(""), std::nullopt) << "any member may still come up";
}

INSTANTIATE_TEST_SUITE_P(CallsAndStreams, BalancerTest, testing::Bool());

}  // namespace
}  // namespace strata::client
