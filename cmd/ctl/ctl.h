#ifndef STRATA_CMD_CTL_CTL_H_
#define STRATA_CMD_CTL_CTL_H_

#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "base/env.h"
#include "cmd/ctl/settings.h"

namespace strata::ctl {

// Where the program runs. Streams are borrowed.
struct World {
  // By which it was called. As "etcdctl" it calls itself so.
  std::string program = "stratactl";
  Variables variables = {};
  Env* env = nullptr;
  std::istream* in = nullptr;
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
  bool out_is_terminal = false;
  bool err_is_terminal = false;  // progress is shown there
};

// Runs one command line, without the program's name. Returns the exit status,
// one of cmd/line/outcome.h; what went wrong is then said on `err`.
int Run(const std::vector<std::string>& words, const World& world);

}  // namespace strata::ctl

#endif  // STRATA_CMD_CTL_CTL_H_
