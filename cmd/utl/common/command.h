#pragma once

#include <memory>
#include <utility>

#include "base/cli/command.h"
#include "cmd/utl/common/context.h"

namespace strata::utl {

using Command = line::CommandOf<const Context>;

// The help's heading for the commands that etcdutl has too.
inline constexpr char kEtcdutlGroup[] = "etcdutl commands";

// Makes `command` call `run` with the options that its flags have set.
template <typename Options, typename Function>
void SetRun(Command* command, std::shared_ptr<Options> options, Function run) {
  command->run = [options = std::move(options), run](const Context& context) {
    return run(context, *options);
  };
}

}  // namespace strata::utl
