// The README's example: writes a key twice and reads its earlier value.
//
//   bazel run //docs/examples:hello -- /tmp/strata-hello
#include <iostream>
#include <string>

#include "strata/db.h"

namespace {

strata::Status Run(const std::string& directory) {
  auto opened = strata::Db::Open(directory);
  if (!opened.ok()) return opened.status();
  strata::Db& db = **opened;
  auto blue = db.Put("color", "blue");  // Durable when it returns.
  if (!blue.ok()) return blue.status();
  auto red = db.Put("color", "red");
  if (!red.ok()) return red.status();
  auto old = db.Get("color", blue->revision);  // Read an earlier revision.
  if (!old.ok()) return old.status();
  if (old->has_value()) std::cout << old->value()->value << "\n";  // blue
  return strata::Status::Ok();
}

}  // namespace

int main(int argc, char** argv) {
  const strata::Status status = Run(argc > 1 ? argv[1] : "strata-hello");
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
