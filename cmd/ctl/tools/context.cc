#include <string>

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
                 << " context --help\" shows how it is written.\n";
  }
  return {};
}

line::Outcome Use(Context& context) {
  if (context.arguments.size() > 1) {
    return line::Outcome::BadArguments("context use takes one name, or none");
  }
  const std::string name =
      context.arguments.empty() ? "" : context.arguments[0];
  if (!name.empty() && context.contexts.Find(name) == nullptr) {
    return NotFoundError("there is no context " + name + " in " +
                         context.contexts.path);
  }
  return UseContext(context.env, context.contexts, name);
}

}  // namespace

void AddContext(Command* root) {
  Command* const family =
      root->Add("context <command>", "Clusters by name, in a file of yours",
                Group::kTools);
  family->notes =
      "A context is a set of the options that all commands have. They stand in "
      "\n~/.config/stratactl.yaml, or where STRATACTL_CONFIG says:\n\n"
      "  contexts:\n"
      "    production:\n"
      "      endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379]\n"
      "      cacert: /etc/etcd/ca.crt\n"
      "      user: root\n"
      "    laptop:\n"
      "      endpoints: [http://127.0.0.1:2379]\n\n"
      "Paths may begin with ~/ or be relative to this file.\n"
      "Options and variables of a command go before them. --context takes "
      "another one\nfor one command.";
  Command* const list = family->Add("list", "Lists them");
  list->offline = true;
  list->run = ListContexts;
  Command* const use =
      family->Add("use [name]",
                  "Takes one for all commands from now on; without a name, "
                  "none");
  use->offline = true;
  use->run = Use;
}

}  // namespace strata::ctl
