#include <memory>

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/ctl/keys/ttl.h"

namespace strata::ctl {
namespace {

line::Outcome Put(Context& context, const PutOptions& options) {
  // etcdctl ignores the other words, and stores a part of the value.
  if (context.arguments.size() > 2 && !options.ignore_value) {
    return line::Outcome::BadArguments(
        "put takes one key and one value; put quotes around a key or value "
        "that has spaces");
  }
  etcdserverpb::PutRequest request;
  line::Outcome wrong =
      MakePut(options, context.arguments, context.in, &request);
  if (wrong.exit_code() != 0) return wrong;
  const auto answer = CallPut(context, request);
  if (!answer.ok()) return answer.status();
  return context.output->Put(*answer);
}

}  // namespace

void AddPut(Command* root) {
  const auto options = std::make_shared<PutOptions>();
  Command* const put = root->Add(
      "put <key> [value]", "Puts the given key into the store", Group::kKeys);
  AddPutFlags(options.get(), &put->flags);
  put->notes =
      "If the value is omitted, it is read from standard input. Put \"--\" "
      "before a key\n"
      "or value that begins with a dash.\n\n"
      "Examples\n"
      "  put greeting hello\n"
      "  put session/17 alice --ttl 30m\n"
      "  put certificate < server.crt\n"
      "  put -- temperature -5";
  put->run = [options](Context& context) { return Put(context, *options); };
}

}  // namespace strata::ctl
