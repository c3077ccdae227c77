#include "extras/kubernetes/advice.h"

#include "base/cli/strings.h"
#include "base/format.h"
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
  return Format("stratactl undo {} {} --to {}{}{}{}",
                space.empty() ? "--kubernetes"
                              : Format("--namespace {}", ShellWord(space)),
                ShellWord(readable::KubectlName(object.place)), past,
                has_default_root
                    ? ""
                    : Format(" --etcd-prefix {}", ShellWord(object.root)),
                line.archive, line.connection);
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
  return Format("stratactl get {} --at {} --manifest{} | kubectl create -f -",
                ShellWord(object.key), past,
                line.archive.empty() ? line.connection : line.archive);
}

}  // namespace strata::kubernetes
