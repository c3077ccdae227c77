#include "rpc/client/login.h"

#include <algorithm>
#include <utility>

#include "base/wire.h"

namespace strata::client {
namespace {

constexpr std::string_view kNotEnabled =
    "etcdserver: authentication is not enabled";
constexpr std::string_view kNobody = "etcdserver: user name is empty";
constexpr std::string_view kOldRevision =
    "etcdserver: revision of auth store is old";
// The calls of Maintenance say it so, with the code Unknown.
constexpr std::string_view kInvalidToken = "auth: invalid auth token";

// Field 2 of AuthenticateResponse.
std::string TokenIn(std::string_view answer) {
  std::string token;
  wire::Reader reader(answer);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == 2) token = std::string(field.bytes);
  }
  return token;
}

}  // namespace

Login::Login(Channel* channel, const ClientOptions& options,
             std::function<void(const Status&)> done)
    : channel_(channel),
      user_(options.user),
      password_(options.password),
      timeout_(options.call_timeout),
      done_(std::move(done)),
      state_(user_.empty() || !options.token.empty() ? State::kReady
                                                     : State::kNone),
      token_(options.token) {}

void Login::Begin() {
  if (state_ != State::kNone) return;
  state_ = State::kAsking;
  std::string request;
  wire::AppendBytes(&request, 1, user_);
  wire::AppendBytes(&request, 2, password_);
  channel_->Call(
      "/etcdserverpb.Auth/Authenticate", std::move(request),
      {.timeout = timeout_, .is_read = true, .as = CallTerms::As::kNobody},
      [this](const StatusOr<std::string>& answer) { Took(answer); });
}

void Login::Took(const StatusOr<std::string>& answer) {
  const Status& status = answer.status();
  if (answer.ok()) {
    token_ = TokenIn(*answer);
  } else if (status.message() == kNotEnabled) {
    token_.clear();
  } else {
    state_ = State::kNone;
    const auto done = done_;  // it may end all of this
    return done(status);
  }
  ++number_;
  state_ = State::kReady;
  done_(Status::Ok());
}

void Login::Drop(uint64_t number) {
  // Without a user there is no other token; a later one may be good.
  if (user_.empty() || state_ != State::kReady || number != number_) return;
  state_ = State::kNone;
  token_.clear();
}

bool Login::MayHelp(const Status& refusal) const {
  return !user_.empty() &&
         (refusal.code() == Code::kUnauthenticated ||
          refusal.message() == kInvalidToken || refusal.message() == kNobody ||
          refusal.message() == kOldRevision);
}

}  // namespace strata::client
