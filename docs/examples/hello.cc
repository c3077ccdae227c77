// The README's example: reads a key as it is, and as it was at a time.
//
//   bazel run //docs/examples:hello -- /tmp/strata-hello
#include <chrono>
#include <iostream>
#include <string>

#include "strata/db.h"

namespace {

strata::Status Run(const std::string& directory) {
  STRATA_ASSIGN_OR_RETURN(auto db, strata::Db::Open(directory));

  // Each write is durable when it returns, and gets a revision and a time.
  STRATA_RETURN_IF_ERROR(db->Put("color", "blue").status());
  const auto earlier = std::chrono::system_clock::now();
  STRATA_RETURN_IF_ERROR(db->Put("color", "red").status());

  STRATA_ASSIGN_OR_RETURN(auto past, db->NewViewAt(earlier));
  STRATA_ASSIGN_OR_RETURN(auto now, db->Get("color"));
  STRATA_ASSIGN_OR_RETURN(auto before, past.Get("color"));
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
