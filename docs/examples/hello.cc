// The README's example: writes a key twice and reads both values.
//
//   bazel run //docs/examples:hello -- /tmp/strata-hello
#include <iostream>
#include <string>

#include "strata/db.h"

namespace {

strata::Status Run(const std::string& directory) {
  STRATA_ASSIGN_OR_RETURN(auto db, strata::Db::Open(directory));

  // Each write is durable when it returns, and gets a revision.
  STRATA_ASSIGN_OR_RETURN(auto first, db->Put("color", "blue"));
  STRATA_RETURN_IF_ERROR(db->Put("color", "red").status());

  STRATA_ASSIGN_OR_RETURN(auto now, db->Get("color"));
  STRATA_ASSIGN_OR_RETURN(auto before, db->Get("color", first.revision));
  if (now) std::cout << (*now)->value << "\n";        // red
  if (before) std::cout << (*before)->value << "\n";  // blue
  return db->Close();
}

}  // namespace

int main(int argc, char** argv) {
  const strata::Status status = Run(argc > 1 ? argv[1] : "strata-hello");
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
