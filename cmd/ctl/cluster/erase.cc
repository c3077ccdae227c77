#include "library/client/erase.h"

#include <ostream>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/history/purge.h"

namespace strata::ctl {
namespace {

line::Outcome EraseCompacted(Context& context) {
  if (!context.arguments.empty()) {
    return line::Outcome::BadArguments(
        "erase takes no arguments. It removes what has been compacted; to "
        "delete a key, use del, and to forget its past, purge");
  }
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  const StatusOr<EraseResult> erased =
      client::EraseCluster(channel, context.client.call_timeout,
                           history::NewErasePrinter(context.err));
  if (!erased.ok()) return AsEtcdctl(erased.status());
  if (erased->revision == Revision()) {
    return FailedPreconditionError(
        Format("nothing has been compacted, so all history remains; run `{} "
               "compaction REVISION` first",
               context.program));
  }
  *context.out << "Erased the history before revision " << erased->revision;
  history::PrintRemnants(*erased, "all members", *context.out);
  if (erased->keeps_deleted_keys) {
    *context.out
        << "The keys that revision " << erased->revision
        << " deleted remain, without their values. To erase them, write to any "
           "key, compact, and erase again.\n";
  }
  return line::Outcome::Silently(static_cast<int>(
      erased->remnants.empty() ? line::Exit::kOk : line::Exit::kError));
}

}  // namespace

void AddErase(Command* root) {
  Command* const erase = root->Add(
      "erase", "Removes compacted keys and values from all members' files",
      Group::kHistory);
  erase->notes =
      "Delete or overwrite the keys and compact first. The members keep\n"
      "serving, and are erased one at a time. The exit status is 1 if a place\n"
      "was out of reach, such as a member that is down, the archive, or kept\n"
      "history, which only `purge` removes. The output lists each. Repeating\n"
      "the command is safe. Example\n"
      "  erase --endpoints m1:2379";
  erase->run = [](Context& context) {
    return SuggestUser(EraseCompacted(context));
  };
  AddPurge(root);
}

}  // namespace strata::ctl
