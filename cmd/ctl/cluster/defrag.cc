#include <chrono>
#include <memory>
#include <string>

#include "base/cli/numbers.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/ctl/cluster/endpoints.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/utl/utl.h"

namespace strata::ctl {
namespace {

line::Outcome Defrag(Context& context, bool cluster) {
  ASSIGN_OR_RETURN(const auto endpoints, Endpoints(context, cluster));
  const bool with_time = context.output->options().release >= Release::k3_6;
  bool failed = false;
  for (const std::string& endpoint : endpoints) {
    const auto start = std::chrono::steady_clock::now();
    const auto answer = Call<etcdserverpb::DefragmentResponse>(
        context, "/etcdserverpb.Maintenance/Defragment",
        etcdserverpb::DefragmentRequest(), {.endpoint = endpoint});
    std::string member = Format(" etcd member[{}]", endpoint);
    if (with_time) {
      member += Format(". took {}",
                       DurationText(std::chrono::steady_clock::now() - start));
    }
    if (answer.ok()) {
      context.output->Say(Format("Finished defragmenting{}", member));
    } else {
      *context.err << "Failed to defragment" << member
                   << (with_time ? ". (" : " (") << answer.status().message()
                   << ")\n";
      failed = true;
    }
  }
  return line::Outcome::Silently(
      static_cast<int>(failed ? line::Exit::kError : line::Exit::kOk));
}

}  // namespace

void AddDefrag(Command* root) {
  const auto cluster = std::make_shared<bool>(false);
  Command* const defrag = root->Add(
      "defrag", "Returns free space in the database to the file system",
      Group::kCluster);
  AddClusterFlag(cluster.get(), &defrag->flags);
  const auto data_dir = std::make_shared<std::string>();
  defrag->flags.Add(
      "data-dir", data_dir.get(),
      "Defragment this data directory of a stopped member instead");
  defrag->notes =
      "An etcd member blocks requests while it defragments. Defragment one\n"
      "member at a time, and raise the timeout for large databases. Example\n"
      "  defrag --endpoints 10.0.0.1:2379 --command-timeout 2m";
  defrag->run = [cluster, data_dir](Context& context) {
    if (data_dir->empty()) return Defrag(context, *cluster);
    return line::Outcome::Silently(
        utl::Run({"defrag", "--data-dir=" + *data_dir},
                 {.env = context.env, .out = context.out, .err = context.err}));
  };
}

}  // namespace strata::ctl
