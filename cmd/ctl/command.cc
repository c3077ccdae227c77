#include "cmd/ctl/command.h"

#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <iostream>

#include "base/bytes.h"
#include "base/cli/confirm.h"
#include "base/cli/encoding.h"
#include "base/format.h"
#include "base/strings.h"
#include "strata/client.h"

namespace strata::ctl {
namespace {

constexpr char kInterrupt = 3;  // Ctrl-C

// Disables terminal echo while it exists. Ctrl-C then ends the line instead of
// the process, which would leave echo off.
class Unseen {
 public:
  Unseen() {
    if (tcgetattr(STDIN_FILENO, &before_) != 0) return;
    termios silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
    silent.c_cc[VEOL] = kInterrupt;
    changed_ = tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent) == 0;
  }
  ~Unseen() {
    if (changed_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
  }
  Unseen(const Unseen&) = delete;
  Unseen& operator=(const Unseen&) = delete;

 private:
  termios before_ = {};
  bool changed_ = false;
};

}  // namespace

Context::Context() = default;
Context::~Context() = default;

Status Context::AskForPassword() {
  if (!ask_password) return Status::Ok();
  ASSIGN_OR_RETURN(client.password, AskSecretly("Password: "));
  ask_password = false;
  return Status::Ok();
}

StatusOr<Db*> Context::db() {
  if (db_ != nullptr) return db_.get();
  RETURN_IF_ERROR(AskForPassword());
  auto made = Client::Connect(client);
  client_refused_ = !made.ok();
  ASSIGN_OR_RETURN(db_, std::move(made));
  return db_.get();
}

StatusOr<client::Channel*> Context::channel() {
  if (channel_ != nullptr) return channel_.get();
  RETURN_IF_ERROR(AskForPassword());
  auto made = client::Channel::New(client);
  client_refused_ = !made.ok();
  if (!made.ok()) return made.status();
  channel_ = std::move(made).value();
  return channel_.get();
}

Status AsEtcdctl(const Status& status) {
  const std::string& message = status.message();
  if (status.code() == Code::kDeadlineExceeded ||
      status.reason() == Reason::kNoMemberAvailable) {
    return status.WithMessage(
        Format("context deadline exceeded ({})", message));
  }
  // etcd's clients recognize errors that begin with "etcdserver:", and report
  // others in gRPC's format.
  if (!message.starts_with("auth: ")) return status;
  return status.WithMessage(Format("rpc error: code = {} desc = {}",
                                   CodeName(status.code()), message));
}

line::Outcome Confirm(const World& world, std::string_view question) {
  return line::Confirm(world.in, world.err, question);
}

line::Outcome SuggestUser(line::Outcome outcome) {
  const Status& status = outcome.status();
  if (status.reason() != Reason::kUserEmpty) return outcome;
  return status.WithMessage(Format(
      "{}; authentication is enabled, so pass --user", status.message()));
}

StatusOr<std::string> Context::CallBytes(std::string_view method,
                                         std::string request,
                                         client::CallSettings settings) {
  if (request.size() > max_request_bytes) {
    return ResourceExhaustedError(
               Format("rpc error: code = ResourceExhausted desc = trying to "
                      "send message larger than max ({} vs. {})",
                      request.size(), max_request_bytes))
        .WithReason(Reason::kRequestTooLarge);
  }
  ASSIGN_OR_RETURN(client::Channel* const to, channel());
  if (settings.timeout == Duration::zero())
    settings.timeout = client.call_timeout;
  auto answer = to->CallAndWait(method, std::move(request), settings);
  if (answer.ok()) return answer;
  return AsEtcdctl(answer.status());
}

StatusOr<std::string> Context::AskSecretly(const std::string& prompt) {
  // Disable echo before the prompt, so that no input is shown.
  std::optional<Unseen> unseen;
  if (in == &std::cin && isatty(STDIN_FILENO) != 0) unseen.emplace();
  *out << prompt << std::flush;
  std::string answer;
  for (char c = 0; in->get(c) && c != '\n';) {
    if (unseen && c == kInterrupt) {
      return Status(Code::kCanceled, "interrupted");
    }
    answer += c;
  }
  *out << "\n";
  return PasswordOf(std::move(answer));
}

StatusOr<std::string> Context::PasswordOf(std::string line) const {
  if (text::IsWideText(line)) {
    return InvalidArgumentError(
        "the password on standard input is in UTF-16; save it as UTF-8");
  }
  if (line.starts_with(text::kUtf8ByteOrderMark)) {
    *err << "Warning: ignoring the byte order mark before the password\n";
    line.erase(0, text::kUtf8ByteOrderMark.size());
  }
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

}  // namespace strata::ctl
