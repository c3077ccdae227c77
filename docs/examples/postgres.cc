// Counts its runs in a store that is replicated through PostgreSQL. Runs with
// different directories, on any machines, share the count.
//
//   bazel run //docs/examples:postgres -- /tmp/strata-a "host=db dbname=app"
#include "strata/postgres.h"

#include <iostream>
#include <optional>
#include <string>
#include <string_view>

#include "strata/db.h"

namespace {

strata::Status Run(const std::string& dir, const std::string& connection) {
  auto log = strata::NewPostgresReplication(connection);
  STRATA_ASSIGN_OR_RETURN(auto db, strata::Db::Open(dir, {.replication = log}));

  std::string visits;
  const auto increment = [&](std::optional<std::string_view> now) {
    visits = std::to_string(now ? std::stoll(std::string(*now)) + 1 : 1);
    return visits;
  };
  STRATA_RETURN_IF_ERROR(db->Update("visits", increment).status());
  std::cout << "visit " << visits << "\n";
  return db->Close();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: postgres DIRECTORY CONNECTION_STRING\n";
    return 2;
  }
  const strata::Status status = Run(argv[1], argv[2]);
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
