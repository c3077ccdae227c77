// stratactl: the command line of a cluster, with etcdctl's commands.

#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "base/cli/process.h"
#include "base/env.h"
#include "cmd/ctl/ctl.h"

namespace {

// If run through a link named etcdctl, help and messages use that name.
std::string ProgramName(const std::string& called) {
  const std::string name = called.substr(called.rfind('/') + 1);
  return name == "etcdctl" ? name : "stratactl";
}

}  // namespace

int main(int argc, char** argv) {
  strata::line::CheckedOutput output;
  const strata::ctl::World world = {
      .program = ProgramName(argv[0]),
      .variables = strata::line::Environment(),
      .env = strata::Env::Posix(),
      .in = &std::cin,
      .out = &std::cout,
      .err = &std::cerr,
      .out_is_terminal = isatty(STDOUT_FILENO) != 0,
      .err_is_terminal = isatty(STDERR_FILENO) != 0};
  return output.Finish(
      strata::ctl::Run(strata::line::TakeArguments(argc, argv), world));
}
