#include <string>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"

namespace strata::ctl {
namespace {

// The one in use has a star.
line::Outcome ListContexts(Context& context) {
  for (const NamedContext& named : context.contexts.contexts) {
    const bool current = named.name == context.contexts.current;
    *context.out << (current ? "* " : "  ") << named.name;
    for (const auto& [flag, value] : named.flags) {
      if (flag == "endpoints") *context.out << "  " << value;
    }
    *context.out << "\n";
  }
  if (context.contexts.contexts.empty()) {
    *context.err << "There are no contexts in " << context.contexts.path
                 << ". \"" << context.program
                 << " context --help\" shows the file format.\n";
  }
  return {};
}

line::Outcome Use(Context& context) {
  if (context.arguments.size() > 1) {
    return line::Outcome::BadArguments("context use takes at most one name");
  }
  const std::string name =
      context.arguments.empty() ? "" : context.arguments[0];
  if (!name.empty() && context.contexts.Find(name) == nullptr) {
    return NotFoundError(
        Format("there is no context {} in {}", name, context.contexts.path));
  }
  return UseContext(context.env, context.contexts, name);
}

}  // namespace

void AddContext(Command* root) {
  Command* const family =
      root->Add("context <command>", "Manages named sets of connection options",
                Group::kTools);
  family->notes =
      "A context is a named set of global options. Contexts are stored in\n"
      "~/.config/stratactl.yaml, or in the file named by STRATACTL_CONFIG:\n\n"
      "  contexts:\n"
      "    production:\n"
      "      endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379]\n"
      "      cacert: /etc/etcd/ca.crt\n"
      "      user: root\n"
      "    laptop:\n"
      "      endpoints: [http://127.0.0.1:2379]\n\n"
      "Paths may begin with ~/ or be relative to this file.\n"
      "Flags and environment variables override the context. --context "
      "selects\n"
      "another context for one command.";
  Command* const list = family->Add("list", "Lists the contexts");
  list->offline = true;
  list->run = ListContexts;
  Command* const use = family->Add(
      "use [name]", "Sets the current context; without a name, clears it");
  use->offline = true;
  use->run = Use;
}

}  // namespace strata::ctl
