#include "rpc/channel/login.h"

#include <algorithm>
#include <utility>

#include "base/wire.h"

namespace strata::client {
namespace {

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

bool SplitUser(ClientOptions* options) {
  const size_t colon = options->user.find(':');
  if (!options->password.empty()) return true;
  if (colon == std::string::npos) return false;
  options->password = options->user.substr(colon + 1);
  options->user.resize(colon);
  return true;
}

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
  channel_->Call("/etcdserverpb.Auth/Authenticate", std::move(request),
                 {.timeout = timeout_, .as = CallSettings::As::kNobody},
                 [this](const StatusOr<std::string>& answer) { Took(answer); });
}

void Login::Took(const StatusOr<std::string>& answer) {
  const Status& status = answer.status();
  if (answer.ok()) {
    token_ = TokenIn(*answer);
  } else if (status.reason() == Reason::kAuthNotEnabled) {
    token_.clear();
  } else {
    state_ = State::kNone;
    const auto done = done_;  // it may destroy this object
    return done(status);
  }
  ++number_;
  state_ = State::kReady;
  done_(Status::Ok());
}

bool Login::Drop(uint64_t number) {
  if (user_.empty()) return false;
  // A later token may be valid.
  if (state_ == State::kReady && number == number_) {
    state_ = State::kNone;
    token_.clear();
  }
  return true;
}

}  // namespace strata::client
