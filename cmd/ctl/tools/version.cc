#include "strata/version.h"

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"

namespace strata::ctl {
namespace {

const char* ApiVersion(Release release) {
  switch (release) {
    case Release::k3_4:
      return "3.4";
    case Release::k3_5:
      return "3.5";
    case Release::k3_6:
      return "3.6";
    case Release::k3_7:
      return "3.7";
  }
  return "3.7";
}

}  // namespace

void AddVersion(Command* root) {
  Command* const version =
      root->Add("version", "Prints this program's version", Group::kTools);
  version->offline = true;
  version->run = [](Context& context) -> line::Outcome {
    // When run as etcdctl, report an etcdctl version, because scripts check it.
    const std::string api = ApiVersion(context.output->options().release);
    const std::string own =
        context.program == "etcdctl" ? api + ".0" : std::string(kVersion);
    *context.out << context.program << " version: " << own
                 << "\nAPI version: " << api << "\n";
    if (context.program != "etcdctl") {
      *context.out << "Git SHA: " << SourceCommit() << "\n";
    }
    return {};
  };
}

}  // namespace strata::ctl
