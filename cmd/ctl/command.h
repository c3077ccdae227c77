#pragma once

#include <istream>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/cli/outcome.h"
#include "base/cli/strings.h"
#include "base/env.h"
#include "base/format.h"
#include "base/loop.h"
#include "base/status.h"
#include "cmd/ctl/contexts.h"
#include "cmd/ctl/line.h"
#include "cmd/ctl/output/output.h"
#include "rpc/channel/channel.h"
#include "strata/client_options.h"

namespace strata {
class Db;
}  // namespace strata

namespace strata::ctl {

// The program's environment. Streams are borrowed.
struct World {
  // The name by which the program was invoked, which it uses in messages.
  std::string program = "stratactl";
  std::map<std::string, std::string> variables = {};  // of the environment
  Env* env = nullptr;
  std::istream* in = nullptr;
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
  bool out_is_terminal = false;
  bool err_is_terminal = false;  // progress is shown there
};

// A command's context, which ctl.cc builds from the global flags. Used by the
// main thread.
class Context : public World {
 public:
  Context();
  ~Context();
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  // The words after the command's name, without its flags.
  std::vector<std::string> arguments;
  // The number of arguments before a "--"; nullopt if there is none.
  std::optional<size_t> before_dashes;
  // The command that runs: command->flags.Given("cluster").
  const Command* command = nullptr;
  // Prints responses in the requested format. If that does not support one, the
  // exit status is kBadFeature, whatever the command returns.
  Output* output = nullptr;

  // The cluster, from the global flags. Its call_timeout is --command-timeout,
  // which counts for each call that has no timeout of its own.
  ClientOptions client;
  // Limits a whole streamed response: --command-timeout if it was set, else 0.
  Duration stream_timeout{};
  // Larger requests are not sent.
  uint64_t max_request_bytes = 2 << 20;
  // The user's clusters by name, for the command that lists them.
  ContextsFile contexts;
  // --user without a password: prompt for it before the first call.
  bool ask_password = false;
  // The command line's flags for reaching the cluster, without secrets, to
  // append to a suggested command. Each has a space before it.
  std::string connection_arguments;

  // The channel to the cluster. Created on first use, so that an error in a
  // command's arguments is reported before one in the endpoints.
  StatusOr<client::Channel*> channel();
  // The same cluster through the library's client, which has connections of its
  // own. Created on first use too.
  StatusOr<Db*> db();
  // Whether the options were invalid for a client, which is a usage error.
  bool client_refused() const { return client_refused_; }

  // Like Call, below, with encoded messages.
  StatusOr<std::string> CallBytes(std::string_view method, std::string request,
                                  client::CallSettings settings);

  // Prompts for input without echo: "Password: ". Canceled if the user aborts.
  StatusOr<std::string> AskSecretly(const std::string& prompt);
  // A line of input without a byte order mark and a final \r. Refuses UTF-16.
  StatusOr<std::string> PasswordOf(std::string line) const;

 private:
  Status AskForPassword();

  std::unique_ptr<client::Channel> channel_;
  std::unique_ptr<Db> db_;
  bool client_refused_ = false;
};

// Returns the status with etcdctl's error text, which scripts match. Call
// already does this.
Status AsEtcdctl(const Status& status);

using text::ShellWord;

// Asks on standard error. Fails with Exit::kInterrupted unless the user agrees.
line::Outcome Confirm(const World& world, std::string_view question);

// Adds advice to the error of a call that had no user.
line::Outcome SuggestUser(line::Outcome outcome);

// Decodes the response to a call of `method`.
template <typename Response>
StatusOr<Response> ParseResponse(std::string_view method,
                                 const std::string& bytes) {
  Response response;
  if (!response.ParseFromString(bytes)) {
    return DataLossError(Format("cannot decode the response as {}", method));
  }
  return response;
}

// Makes a unary call with protobuf messages.
//
//   ASSIGN_OR_RETURN(const auto answer,
//                    Call<etcdserverpb::AlarmResponse>(
//                        context, "/etcdserverpb.Maintenance/Alarm", request));
template <typename Response, typename Request>
StatusOr<Response> Call(Context& context, std::string_view method,
                        const Request& request,
                        const client::CallSettings& settings = {}) {
  ASSIGN_OR_RETURN(
      const std::string bytes,
      context.CallBytes(method, request.SerializeAsString(), settings));
  return ParseResponse<Response>(method, bytes);
}

}  // namespace strata::ctl
