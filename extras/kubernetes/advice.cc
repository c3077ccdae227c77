#include "extras/kubernetes/advice.h"

#include "base/cli/strings.h"
#include "extras/readable/object_selector.h"

namespace strata::kubernetes {
namespace {

using text::ShellWord;

constexpr char kThroughKubectl[] = " --manifest | kubectl replace -f -";

std::string UndoCommand(const Object& object, Revision past,
                        const CommandLine& line) {
  const std::string_view space = object.place.space;
  const bool has_default_root =
      object.root == readable::RootOf(readable::kDefaultEtcdPrefix);
  return "stratactl undo " +
         (space.empty() ? "--kubernetes" : "--namespace " + ShellWord(space)) +
         " " + ShellWord(readable::KubectlName(object.place)) + " --to " +
         std::to_string(past.value()) +
         (has_default_root ? "" : " --etcd-prefix " + ShellWord(object.root)) +
         line.archive + line.connection;
}

}  // namespace

std::string CommandFor(Verdict::Kind kind, const Object& object, Revision past,
                       const CommandLine& line) {
  using enum Verdict::Kind;
  if (kind == kUpdate && !line.revert.empty())
    return line.revert + line.connection + kThroughKubectl;
  if (kind == kUpdate || kind == kRisky)
    return UndoCommand(object, past, line) + kThroughKubectl;
  if (kind == kName) return UndoCommand(object, past, line);
  if (kind != kCreate) return "";
  return "stratactl get " + ShellWord(object.key) + " --at " +
         std::to_string(past.value()) + " --manifest" +
         (line.archive.empty() ? line.connection : line.archive) +
         " | kubectl create -f -";
}

}  // namespace strata::kubernetes
