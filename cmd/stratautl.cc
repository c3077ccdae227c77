// stratautl: explains and checks the files of a data directory.

#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "base/cli/process.h"
#include "base/env.h"
#include "cmd/utl/utl.h"

int main(int argc, char** argv) {
  strata::line::CheckedOutput output;
  strata::utl::Context context;
  context.env = strata::Env::Posix();
  context.out = &std::cout;
  context.err = &std::cerr;
  context.in = &std::cin;
  context.out_is_terminal = isatty(STDOUT_FILENO) != 0;
  context.err_is_terminal = isatty(STDERR_FILENO) != 0;
  context.variables = strata::line::Environment();
  return output.Finish(
      strata::utl::Run(strata::line::TakeArguments(argc, argv), context));
}
