#include <chrono>
#include <memory>
#include <thread>

#include "base/cli/strings.h"
#include "base/text.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/hints.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/history/suggest.h"

namespace strata::ctl {
namespace {

// A second argument that was meant as another key deletes all keys between the
// two. Since 3.6, etcdctl pauses so that the user can abort.
void WarnOfRange(const Context& context) {
  if (context.output->options().release <= Release::k3_4) return;
  if (context.output->options().release == Release::k3_5) {
    *context.err << "In etcd v3.6, the operation will be suspended for a few "
                    "seconds to provide the user time to verify range.\n";
    return;
  }
  *context.err << "Warning: Keys between " << Quoted(context.arguments[0])
               << " and " << Quoted(context.arguments[1])
               << " will be deleted. Please interrupt the command within next "
                  "2 seconds to cancel. You can provide `--range` flag to "
                  "avoid the delay.\n"
               << std::flush;
  std::this_thread::sleep_for(std::chrono::seconds(2));
}

line::Outcome Del(Context& context, const DelOptions& options) {
  etcdserverpb::DeleteRangeRequest request;
  line::Outcome wrong = MakeDel(options, context.arguments, &request);
  if (wrong.exit_code() != 0) return wrong;
  if (context.arguments.size() > 1 && !options.range) WarnOfRange(context);
  const auto answer = Call<etcdserverpb::DeleteRangeResponse>(
      context, "/etcdserverpb.KV/DeleteRange", request);
  if (!answer.ok()) return answer.status();
  RETURN_IF_ERROR(context.output->Delete(*answer));
  if (answer->deleted() == 0 && IsReadByPerson(context)) {
    context.out->flush();
    history::NoteNoKey(
        DbForHints(context),
        KeyBounds::Of(KeyRange{request.key(), request.range_end()}), "",
        context.err);
  }
  return {};
}

}  // namespace

void AddDel(Command* root) {
  const auto options = std::make_shared<DelOptions>();
  Command* const del = root->Add(
      "del <key> [range_end]",
      "Deletes a key, or a range that excludes range_end", Group::kKeys);
  AddDelFlags(options.get(), &del->flags);
  del->notes =
      "Examples\n"
      "  del greeting\n"
      "  del --prefix /sessions/ --prev-kv";
  del->run = [options](Context& context) { return Del(context, *options); };
}

}  // namespace strata::ctl
